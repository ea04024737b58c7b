//! Finds out quickly why the brokers or the config topic cannot be reached. Ordinary requests retry for a
//! minute first.

use std::sync::Arc;
use std::time::Duration;

use klamm_client_core::{ClientFault, Cluster};
use klamm_config::nearest;
use klamm_connect_api::{Failure, FailureKind};
use klamm_connect_runtime::WorkerConfig;
use tokio::time::timeout;

/// Maximum time for a response when a worker or `check` starts.
pub const ANSWER_TIME_MAX: Duration = Duration::from_secs(10);
/// Maximum number of topics that a message suggests.
const SUGGESTIONS_MAX: usize = 5;
const CONFIG_TOPIC: &str = "config.storage.topic";

/// The brokers of a worker's `bootstrap.servers`.
#[derive(Clone)]
pub struct Brokers {
    config: Arc<WorkerConfig>,
    pub cluster: Cluster,
}

impl Brokers {
    /// Does not connect yet.
    pub fn new(config: &Arc<WorkerConfig>) -> Result<Brokers, Failure> {
        Ok(Brokers { cluster: config.cluster("connect-admin")?, config: config.clone() })
    }

    /// Tries each address once, and fails unless a broker responds within `limit`.
    pub async fn reach(&self, limit: Duration) -> Result<(), Failure> {
        let responded = async {
            self.cluster.any().await?;
            self.cluster.refresh().await
        };
        match timeout(limit, responded).await {
            Ok(result) => result.map_err(|fault| self.failure(&fault)),
            Err(_) => Err(self.no_response(limit)),
        }
    }

    /// Fails unless the config topic exists, and its leader accepts a connection.
    pub async fn reach_config_topic(&self) -> Result<(), Failure> {
        self.reach(ANSWER_TIME_MAX).await?;
        let name = self.setting(CONFIG_TOPIC);
        let listed = timeout(ANSWER_TIME_MAX, self.cluster.all_topics()).await;
        let topics = match listed {
            Ok(Ok(topics)) => topics,
            Ok(Err(fault)) => return Err(self.failure(&fault)),
            Err(_) => return Err(self.no_response(ANSWER_TIME_MAX)),
        };
        let Some(topic) = topics.get(name) else {
            let others: Vec<&str> = topics.keys().map(String::as_str).collect();
            return Err(Failure::fatal(self.config.hide(&missing_topic(name, &others))));
        };
        // The config topic has only one partition.
        let leader = topic.as_ref().map(|topic| topic.partition(0).and_then(|first| first.leader));
        let cause = match leader {
            Err(fault) => fault.to_string(),
            Ok(None) => "it has no leader".to_owned(),
            Ok(Some(leader)) => match timeout(ANSWER_TIME_MAX, self.cluster.node(leader)).await {
                Ok(Ok(_)) => return Ok(()),
                Ok(Err(fault)) => fault.to_string(),
                Err(_) => {
                    format!("its leader, broker {leader}, does not respond; check advertised.listeners")
                }
            },
        };
        Err(Failure::transient(self.config.hide(&format!("cannot read the topic {name}: {cause}"))))
    }

    /// Describes a client's fault for the operator, without the worker's secrets.
    pub fn failure(&self, fault: &ClientFault) -> Failure {
        let kind = if fault.is_retriable() { FailureKind::Transient } else { FailureKind::Fatal };
        let cause = match fault {
            // A listener with TLS or SASL closes the connection of a client without them.
            ClientFault::Disconnected { .. } => format!("{fault}; check security.protocol"),
            // The fault's own text gives advice about advertised addresses. It is left out here, because all
            // other addresses have failed too.
            ClientFault::Unreachable { address, source } if fault.authentication().is_none() => {
                format!("{address} is not reachable: {source}")
            }
            _ => fault.to_string(),
        };
        Failure { kind, message: self.config.hide(&format!("cannot reach bootstrap.servers: {cause}")) }
    }

    fn no_response(&self, limit: Duration) -> Failure {
        let servers = self.setting("bootstrap.servers");
        let message = format!("cannot reach bootstrap.servers: no response from {servers} within {limit:?}");
        Failure::transient(self.config.hide(&message))
    }

    fn setting(&self, name: &str) -> &str {
        self.config.properties().get(name).map_or("", |value| value.trim())
    }
}

/// Suggests the most similar topic, or else those whose names are usual for a config topic.
fn missing_topic(name: &str, topics: &[&str]) -> String {
    let usual = topics.iter().copied().filter(|topic| topic.to_ascii_lowercase().contains("config"));
    let candidates: Vec<&str> = match nearest(name, topics.iter().copied()) {
        Some(similar) => vec![similar],
        None => usual.take(SUGGESTIONS_MAX).collect(),
    };
    let advice = if candidates.is_empty() {
        "Use the file of a worker that has run".to_owned()
    } else {
        format!("Did you mean {}?", candidates.join(" or "))
    };
    format!("the topic {name} of {CONFIG_TOPIC} does not exist, or this user may not describe it. {advice}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn existing_topics_are_suggested_for_a_missing_one() {
        let topics = ["connect-configs", "connect-offsets", "my_CONFIG", "orders"];
        assert!(missing_topic("conect-config", &topics).ends_with("Did you mean connect-configs?"));
        assert!(missing_topic("other", &topics).ends_with("Did you mean connect-configs or my_CONFIG?"));
        assert!(missing_topic("other", &["orders"]).ends_with("a worker that has run"));
    }
}
