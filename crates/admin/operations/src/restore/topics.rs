//! Creates the topics of a plan.

use std::collections::BTreeMap;

use klamm_client_core::admin::configs::{Resource, ResourceType, describe_configs};
use klamm_client_core::admin::topics::{CreatableTopic, CreatableTopicConfig, create_topics};
use klamm_client_core::{Cluster, ErrorCode};
use klamm_recovery::topic_settings::RETENTION_HOLD;
use klamm_remote::restore::{Action, Plan, PlannedTopic};
use klamm_wire::create_topics::RestoredTopic;

use super::partition::PlannedPartition;
use crate::brokers::ask::only;
use crate::brokers::permission::refusal;
use crate::brokers::workers::Progress;
use crate::units::time_text;
use crate::{Fault, FaultKind, Mode, Result};

/// Maximum number of metadata records for one request. A controller accepts 10,000.
const RECORDS_MAX: usize = 5_000;
const CLEANUP_POLICY: &str = "cleanup.policy";

/// Creates the topics that are missing, or lets the controller check them.
pub async fn create(cluster: &Cluster, plan: &Plan, mode: Mode, progress: Progress<'_>) -> Result<()> {
    let new =
        plan.topics.iter().filter(|topic| matches!(topic.action, Action::Restore | Action::CreateEmpty));
    let new = Vec::from_iter(new);
    let mut done = 0;
    while done < new.len() {
        let mut records = 0;
        let fits = |topic: &&&PlannedTopic| {
            records += 1 + topic.settings.len() + topic.partitions.unsigned_abs() as usize;
            records <= RECORDS_MAX
        };
        let count = new[done..].iter().take_while(fits).count().max(1);
        send(cluster, &new[done..done + count], plan.next_producer_id, mode).await?;
        done += count;
        progress(
            if mode.is_dry_run() { "checking topics" } else { "creating topics" },
            done,
            Some(new.len()),
        );
    }
    Ok(())
}

/// Fails unless a topic that exists with another id can take the store's records.
pub async fn check_fillable(
    cluster: &Cluster,
    topic: &PlannedTopic,
    partitions: &[PlannedPartition],
    interrupted_at_ms: Option<i64>,
) -> Result<()> {
    let name = &topic.target.name;
    let resource = Resource { kind: ResourceType::Topic, name: name.clone() };
    let settings = only(describe_configs(cluster, &[resource]).await?).map_err(|fault| {
        refusal(fault, format!("cannot check topic {name}"), "DescribeConfigs on the topic")
    })?;
    let policies = |text: Option<&String>| {
        ["compact", "delete"].map(|policy| text.map_or("delete", |it| it).contains(policy))
    };
    let own = settings.iter().find(|it| it.name == CLEANUP_POLICY).and_then(|it| it.value.as_ref());
    let has_records = partitions.iter().any(|it| it.name.id.topic_id == topic.key.id && it.appends_from > 0);
    let is_different = |(name, value): (&String, &String)| {
        name != CLEANUP_POLICY
            && name != RETENTION_HOLD
            && !settings.iter().any(|it| it.name == *name && it.value.as_ref() == Some(value))
    };
    let obstacle = if has_records {
        "other records"
    } else if policies(own) != policies(topic.settings.get(CLEANUP_POLICY)) {
        "another cleanup.policy"
    } else if topic.is_copy && policies(own)[1] && topic.settings.iter().any(is_different) {
        "other settings"
    } else {
        return Ok(());
    };
    let text = format!("nothing has changed: the cluster has a topic {name} with another id and {obstacle}");
    let remedy = match interrupted_at_ms {
        Some(at_ms) => format!("If an interrupted restore has begun it, continue with --at {}.", time_text(at_ms)),
        None if has_records => "--as with a free name restores beside it, and --exclude leaves it out.".to_owned(),
        None => "It is empty, so stop the client or registry that has created it, and delete it. --exclude leaves it out.".to_owned(),
    };
    Err(Fault::new(FaultKind::Conflict, text).with_remedy(remedy))
}

async fn send(cluster: &Cluster, topics: &[&PlannedTopic], next_producer_id: i64, mode: Mode) -> Result<()> {
    let requested = topics.iter().map(|topic| request(topic, next_producer_id)).collect();
    let mut results = BTreeMap::from_iter(create_topics(cluster, requested, mode.is_dry_run()).await?);
    for topic in topics {
        let name = &topic.target.name;
        let missing = || Fault::new(FaultKind::Unavailable, "the response lacks it");
        let result = results.remove(name).ok_or_else(missing).and_then(|result| Ok(result?));
        let created = result.map_err(|fault| refused(fault, name))?;
        if topic.action == Action::Restore && created.topic_id != topic.target.id {
            return Err(Fault::new(
                FaultKind::Unsupported,
                "the active controller cannot create a topic with a given id",
            )
            .with_remedy("Restore into a cluster whose controllers all run this release of Klamm."));
        }
    }
    Ok(())
}

fn request(topic: &PlannedTopic, next_producer_id: i64) -> CreatableTopic {
    let config = |(name, value): (&String, &String)| CreatableTopicConfig {
        name: name.clone(),
        value: Some(value.clone()),
    };
    let restored =
        RestoredTopic { topic_id: topic.target.id, leader_epoch: topic.leader_epoch, next_producer_id };
    CreatableTopic {
        name: topic.target.name.clone(),
        num_partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        assignments: Vec::new(),
        configs: topic.settings.iter().map(config).collect(),
        klamm_restore: if topic.action == Action::Restore { restored } else { RestoredTopic::default() },
    }
}

fn refused(fault: Fault, name: &str) -> Fault {
    let fault = refusal(
        fault,
        format!("cannot create topic {name}"),
        "Create on the topic, and Alter on the cluster",
    );
    match fault.kind {
        _ if fault.code == Some(ErrorCode::InvalidReplicationFactor.name()) => {
            fault.with_remedy("Start more brokers, or add --replication-factor.")
        }
        FaultKind::Invalid => fault.with_remedy("--exclude leaves a topic out."),
        _ => fault,
    }
}
