//! Sets and clears the limits of the traffic between brokers while partitions move.

use std::collections::BTreeMap;

use klamm_base::TopicPartition;
use klamm_client_core::Cluster;
use klamm_client_core::admin::configs::{ResourceType, alter_configs};
use klamm_client_core::admin::plans::throttles::{Changes, Copies, RATES, THROTTLED_REPLICAS, changes};
use klamm_client_core::admin::reassignments::Reassignment;
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;

use super::plan::{Replica, Replicas};
use super::{nodes, not_altered, options};

const DIRECTORY_RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";

async fn alter(cluster: &Cluster, changes: Changes) -> Result<(), Exit> {
    let altered = alter_configs(cluster, changes, false).await.map_err(not_altered)?;
    altered.into_values().try_for_each(|result| result.map_err(not_altered))?;
    Ok(())
}

/// Sets the limits that the command line names.
pub async fn set(
    cluster: &Cluster,
    moving: &BTreeMap<TopicPartition, Reassignment>,
    proposed: &Replicas,
    current: &Replicas,
    directories: &BTreeMap<Replica, String>,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let limit = |option| options.number::<i64>(option).map(|limit| u64::try_from(limit?).ok());
    let rate = limit(&options::THROTTLE)?;
    let directory_rate = limit(&options::DIRECTORY_THROTTLE)?;
    if rate.or(directory_rate).is_some() {
        writeln!(
            env.out,
            "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is \
             removed."
        )?;
    }
    if let Some(rate) = rate {
        let mut copies = Copies::running(moving);
        for (partition, target) in proposed {
            copies.add(partition.clone(), current.get(partition).map_or(&[], Vec::as_slice), target);
        }
        alter(cluster, copies.topic_changes()).await?;
        let brokers = Vec::from_iter(copies.brokers().iter().map(i32::to_string));
        alter(cluster, changes(ResourceType::Broker, &brokers, &RATES, Some(rate))).await?;
        writeln!(env.out, "The inter-broker throttle limit was set to {rate} B/s")?;
    }
    if let Some(rate) = directory_rate {
        let brokers = Vec::from_iter(directories.keys().map(|(broker, _)| broker.to_string()));
        alter(cluster, changes(ResourceType::Broker, &brokers, &[DIRECTORY_RATE], Some(rate))).await?;
        writeln!(env.out, "The replica-alter-dir throttle limit was set to {rate} B/s")?;
    }
    Ok(())
}

/// Removes all limits of the brokers and of these topics.
pub async fn clear(
    cluster: &Cluster,
    partitions: &[(TopicPartition, Vec<i32>)],
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let mut brokers = JavaHashMap::default();
    let mut topics = JavaHashMap::default();
    let named = partitions.iter().flat_map(|(_, replicas)| replicas).copied();
    for broker in nodes(cluster).await?.into_iter().map(|node| node.id).chain(named) {
        brokers.insert(broker, ());
    }
    for (partition, _) in partitions {
        topics.insert(partition.topic.to_string(), ());
    }
    let brokers: Vec<String> = brokers.iter().map(|(broker, ())| broker.to_string()).collect();
    let topics: Vec<String> = topics.iter().map(|(topic, ())| topic.clone()).collect();
    let plural = |names: &[String]| if names.len() == 1 { "" } else { "s" };
    writeln!(env.out, "Clearing broker-level throttles on broker{} {}", plural(&brokers), brokers.join(","))?;
    alter(cluster, changes(ResourceType::Broker, &brokers, &[RATES[0], RATES[1], DIRECTORY_RATE], None))
        .await?;
    writeln!(env.out, "Clearing topic-level throttles on topic{} {}", plural(&topics), topics.join(","))?;
    alter(cluster, changes(ResourceType::Topic, &topics, &THROTTLED_REPLICAS, None)).await
}
