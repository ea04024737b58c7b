//! Limits of the traffic between brokers while partitions move: bytes per second of each broker, and the replicas that count.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::TopicPartition;
use klamm_client_core::Cluster;
use klamm_client_core::admin::configs::{Change, Operation, Resource, ResourceType, alter_configs};
use klamm_client_core::admin::reassignments::Reassignment;
use klamm_java::JavaHashMap;

use super::plan::{Replica, Replicas};
use super::{nodes, not_altered, options};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;

const LEADER_RATE: &str = "leader.replication.throttled.rate";
const FOLLOWER_RATE: &str = "follower.replication.throttled.rate";
const DIRECTORY_RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
const LEADER_REPLICAS: &str = "leader.replication.throttled.replicas";
const FOLLOWER_REPLICAS: &str = "follower.replication.throttled.replicas";

/// Brokers that have a partition, and those that copy it.
type Moves = BTreeMap<TopicPartition, (BTreeSet<i32>, BTreeSet<i32>)>;

fn moves(moving: &BTreeMap<TopicPartition, Reassignment>, proposed: &Replicas, current: &Replicas) -> Moves {
    let mut moves = Moves::new();
    for (partition, Reassignment { replicas, adding, .. }) in moving {
        let sources = replicas.iter().filter(|id| !adding.contains(id)).copied().collect();
        moves.insert(partition.clone(), (sources, adding.iter().copied().collect()));
    }
    for (partition, replicas) in proposed {
        let known = moves.remove(partition).map(|(sources, _)| sources);
        let sources =
            known.unwrap_or_else(|| current.get(partition).into_iter().flatten().copied().collect());
        let destinations = replicas.iter().filter(|id| !sources.contains(id)).copied().collect();
        moves.insert(partition.clone(), (sources, destinations));
    }
    moves
}

/// `0:1,0:2` by topic: partition 0 on the brokers 1 and 2.
fn throttled(
    moves: &Moves,
    of: impl Fn(&(BTreeSet<i32>, BTreeSet<i32>)) -> &BTreeSet<i32>,
) -> BTreeMap<String, String> {
    let mut topics: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (partition, brokers) in moves {
        let replicas = of(brokers).iter().map(|broker| format!("{}:{broker}", partition.partition));
        topics.entry(partition.topic.to_string()).or_default().extend(replicas);
    }
    let joined = |replicas: BTreeSet<String>| replicas.into_iter().collect::<Vec<_>>().join(",");
    topics.into_iter().map(|(topic, replicas)| (topic, joined(replicas))).collect()
}

fn set_to(name: &str, value: impl ToString) -> Change {
    Change { name: name.to_owned(), operation: Operation::Set, value: Some(value.to_string()) }
}

fn deleted(name: &&str) -> Change {
    Change { name: (*name).to_owned(), operation: Operation::Delete, value: None }
}

async fn alter(
    cluster: &Cluster,
    kind: ResourceType,
    changes: impl Iterator<Item = (String, Vec<Change>)>,
) -> Result<(), Exit> {
    let changes = changes.map(|(name, changes)| (Resource { kind, name }, changes)).collect();
    let altered = alter_configs(cluster, changes, false).await.map_err(not_altered)?;
    altered.into_values().try_for_each(|result| result.map_err(not_altered))?;
    Ok(())
}

/// Sets the limits that the command line names.
pub async fn set(
    cluster: &Cluster,
    (moving, proposed, current): (&BTreeMap<TopicPartition, Reassignment>, &Replicas, &Replicas),
    directories: &BTreeMap<Replica, String>,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let limit = |option| options.number::<i64>(option).map(|limit| limit.filter(|limit| *limit >= 0));
    let (rate, directory_rate) = (limit(&options::THROTTLE)?, limit(&options::DIRECTORY_THROTTLE)?);
    if rate.or(directory_rate).is_some() {
        writeln!(
            env.out,
            "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is \
             removed."
        )?;
    }
    if let Some(rate) = rate {
        let moves = moves(moving, proposed, current);
        let leaders = throttled(&moves, |(sources, _)| sources);
        let mut followers = throttled(&moves, |(_, destinations)| destinations);
        let topics = leaders.into_iter().map(|(topic, replicas)| {
            let copying = followers.remove(&topic).unwrap_or_default();
            (topic, vec![set_to(LEADER_REPLICAS, replicas), set_to(FOLLOWER_REPLICAS, copying)])
        });
        alter(cluster, ResourceType::Topic, topics).await?;
        let brokers: BTreeSet<i32> =
            moves.values().flat_map(|(sources, destinations)| sources.union(destinations)).copied().collect();
        let rates = || vec![set_to(LEADER_RATE, rate), set_to(FOLLOWER_RATE, rate)];
        let brokers = brokers.into_iter().map(|broker| (broker.to_string(), rates()));
        alter(cluster, ResourceType::Broker, brokers).await?;
        writeln!(env.out, "The inter-broker throttle limit was set to {rate} B/s")?;
    }
    if let Some(rate) = directory_rate {
        let brokers: BTreeSet<i32> = directories.keys().map(|(broker, _)| *broker).collect();
        let brokers =
            brokers.into_iter().map(|broker| (broker.to_string(), vec![set_to(DIRECTORY_RATE, rate)]));
        alter(cluster, ResourceType::Broker, brokers).await?;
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
    let (mut brokers, mut topics) = (JavaHashMap::default(), JavaHashMap::default());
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
    let rates = || [LEADER_RATE, FOLLOWER_RATE, DIRECTORY_RATE].iter().map(deleted).collect();
    alter(cluster, ResourceType::Broker, brokers.into_iter().map(|broker| (broker, rates()))).await?;
    writeln!(env.out, "Clearing topic-level throttles on topic{} {}", plural(&topics), topics.join(","))?;
    let replicas = || [LEADER_REPLICAS, FOLLOWER_REPLICAS].iter().map(deleted).collect();
    alter(cluster, ResourceType::Topic, topics.into_iter().map(|topic| (topic, replicas()))).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_that_copy_are_throttled_apart_from_those_that_are_copied() {
        let partition = TopicPartition::new("a", 0);
        let replicas = |ids: &[i32]| BTreeMap::from([(partition.clone(), ids.to_vec())]);
        let moving = Reassignment { replicas: vec![1, 2, 3], adding: vec![3], removing: vec![] };
        let moving = BTreeMap::from([
            (partition.clone(), moving),
            (TopicPartition::new("a", 1), Reassignment::default()),
        ]);
        let moves = moves(&moving, &replicas(&[2, 4]), &replicas(&[9]));
        assert_eq!(throttled(&moves, |(sources, _)| sources)["a"], "0:1,0:2");
        assert_eq!(throttled(&moves, |(_, destinations)| destinations)["a"], "0:4");
    }
}
