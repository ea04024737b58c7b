//! `--verify`: how far the changes of a plan are.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::Cluster;
use klamm_client_core::admin::log_dirs::{ReplicaDirectories, describe_replicas};
use klamm_client_core::admin::topics::describe_topics;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::Exception;

use super::plan::{Plan, Replica, name, names};
use super::{PARTITIONS_PER_ANSWER, options, reassignments, throttles};

pub async fn verify(
    cluster: &Cluster,
    plan: &Plan,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let moving = reassignments(cluster).await?;
    let targets: BTreeMap<&TopicPartition, &Vec<i32>> =
        plan.partitions.iter().map(|(partition, replicas)| (partition, replicas)).collect();
    let resting = targets.keys().filter(|partition| !moving.contains_key(partition));
    let topics: BTreeSet<String> = resting.map(|partition| partition.topic.to_string()).collect();
    let current = current(cluster, topics).await?;
    writeln!(env.out, "Status of partition reassignment:")?;
    for (partition, target) in targets {
        let replicas = current.get(partition).map_or(&[][..], Vec::as_slice);
        if moving.contains_key(partition) {
            writeln!(env.out, "Reassignment of partition {partition} is still in progress.")?;
        } else if replicas == *target {
            writeln!(env.out, "Reassignment of partition {partition} is completed.")?;
        } else {
            writeln!(
                env.out,
                "There is no active reassignment of partition {partition}, but replica set is {} rather than {}.",
                names(replicas),
                names(target)
            )?;
        }
    }
    let mut is_moving = false;
    let found = find(cluster, &plan.directories).await?;
    let lines: Vec<String> = plan
        .directories
        .iter()
        .map(|(replica, target)| {
            let (line, is_done) = state(replica, target, &found[replica]);
            is_moving |= !is_done;
            line
        })
        .collect();
    writeln!(env.out, "{}", lines.join("\n"))?;
    if moving.is_empty() && !is_moving && !options.has(&options::PRESERVE_THROTTLES) {
        throttles::clear(cluster, &plan.partitions, env).await?;
    }
    Ok(())
}

/// The replicas of these topics; those of unknown topics are missing.
async fn current(
    cluster: &Cluster,
    topics: BTreeSet<String>,
) -> Result<BTreeMap<TopicPartition, Vec<i32>>, Exception> {
    let topics: Vec<String> = topics.into_iter().collect();
    let described = describe_topics(cluster, &topics, PARTITIONS_PER_ANSWER).await;
    let described = described.map_err(|fault| Exception::of_fault(fault, "describeTopics").in_future())?;
    let mut found = BTreeMap::new();
    for (topic, description) in described {
        match description {
            Ok(description) => found.extend(
                description
                    .partitions
                    .into_iter()
                    .map(|it| (TopicPartition::new(topic.as_str(), it.index), it.replicas)),
            ),
            Err(fault) if fault.error_code() == Some(ErrorCode::UnknownTopicOrPartition) => {}
            Err(fault) => return Err(Exception::of_fault(fault, "describeTopics").in_future()),
        }
    }
    Ok(found)
}

async fn find(
    cluster: &Cluster,
    targets: &BTreeMap<Replica, String>,
) -> Result<BTreeMap<Replica, ReplicaDirectories>, Exception> {
    let found = describe_replicas(cluster, &targets.keys().cloned().collect()).await;
    found.map_err(|fault| Exception::of_fault(fault, "describeReplicaLogDirs").in_future())
}

/// The replicas that move to another directory, with the directory in which they still are.
pub async fn active_moves(
    cluster: &Cluster,
    targets: &BTreeMap<Replica, String>,
) -> Result<BTreeMap<Replica, String>, Exception> {
    let moving = find(cluster, targets).await?.into_iter();
    Ok(moving
        .filter_map(|(replica, found)| {
            found.current.filter(|_| found.future.is_some()).map(|it| (replica, it))
        })
        .collect())
}

/// How far a move to the directory `target` is, and whether it has ended.
fn state(replica: &Replica, target: &str, found: &ReplicaDirectories) -> (String, bool) {
    let (broker, partition) = replica;
    match (&found.current, &found.future) {
        (None, _) => {
            let line = format!(
                "Partition {partition} is not found in any live log dir on broker {broker}. There is likely an offline log \
                 directory on the broker."
            );
            (line, true)
        }
        (Some(current), None) if current == target => {
            (format!("Reassignment of replica {} completed successfully.", name(replica)), true)
        }
        (Some(current), None) => {
            let line = format!(
                "Partition {partition} on broker {broker} is not being moved from log dir {current} to {target}."
            );
            (line, true)
        }
        (Some(_), Some(future)) if future == target => {
            (format!("Reassignment of replica {} is still in progress.", name(replica)), false)
        }
        (Some(_), Some(future)) => {
            let line = format!(
                "Partition {partition} on broker {broker} is being moved to log dir {future} instead of {target}."
            );
            (line, false)
        }
    }
}
