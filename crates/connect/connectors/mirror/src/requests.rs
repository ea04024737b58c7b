//! What the connectors' requests have in common: the kinds of their faults, and the creation of internal
//! topics.

use std::fmt::Display;

use klamm_client_core::admin::topics::{CreatableTopic, CreatableTopicConfig, create_topics};
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::{Failure, Setting, Settings};

/// Maximum number of partitions in one response that describes topics. It is Kafka's default.
pub const RESPONSE_PARTITIONS_MAX: i32 = 2000;

/// Turns a request's fault into a failure. Refused credentials and missing rights are transient: the work
/// continues when an operator has corrected them in the cluster.
pub fn failure(what: impl Display, fault: &ClientFault) -> Failure {
    let is_lasting = match fault {
        ClientFault::UnsupportedVersion { .. } | ClientFault::Malformed { .. } => true,
        _ => matches!(
            fault.error_code(),
            Some(
                ErrorCode::OffsetOutOfRange
                    | ErrorCode::CorruptMessage
                    | ErrorCode::UnsupportedCompressionType
            )
        ),
    };
    let message = format!("{what}: {fault}");
    if is_lasting { Failure::fatal(message) } else { Failure::transient(message) }
}

/// Whether the cluster has answered with this error.
pub fn is_error(fault: &ClientFault, error: ErrorCode) -> bool {
    fault.error_code() == Some(error)
}

/// A topic to create. `replication_factor` is a setting whose values fit into an i16.
pub fn new_topic(
    name: &str,
    partitions: i32,
    replication_factor: i64,
    configs: Vec<(String, String)>,
) -> CreatableTopic {
    let config = |(name, value)| CreatableTopicConfig { name, value: Some(value) };
    CreatableTopic {
        name: name.to_owned(),
        num_partitions: partitions,
        replication_factor: i16::try_from(replication_factor).unwrap_or(-1),
        configs: configs.into_iter().map(config).collect(),
        ..CreatableTopic::default()
    }
}

/// Creates a compacted topic with one partition, unless it exists. A refusal is only logged, because
/// operators may create the topic themselves.
///
/// # Errors
/// The cluster has not answered.
pub async fn create_internal_topic(
    cluster: &Cluster,
    name: &str,
    settings: &Settings,
    replication_factor: &Setting,
) -> Result<(), Failure> {
    let configs = vec![("cleanup.policy".to_owned(), "compact".to_owned())];
    let partitions = 1;
    let topic = new_topic(name, partitions, settings.number(replication_factor), configs);
    let failed = |fault: &ClientFault| failure(format_args!("cannot create the topic {name}"), fault);
    let validate_only = false;
    let mut results =
        create_topics(cluster, vec![topic], validate_only).await.map_err(|fault| failed(&fault))?;
    let Some(Err(fault)) = results.remove(name) else { return Ok(()) };
    if fault.is_retriable() {
        return Err(failed(&fault));
    }
    if is_error(&fault, ErrorCode::TopicAlreadyExists) {
        return Ok(());
    }
    // A client without the right to create topics is refused even if the topic exists.
    let may_create = false;
    let exists = cluster.topic(name, may_create).await.is_ok();
    if !exists {
        let remedy =
            format!("check {} and the connector's rights, or create the topic", replication_factor.name);
        tracing::error!("{}", failed(&fault).remedy(remedy));
    }
    Ok(())
}
