//! Requests that only the leaders of partitions answer (Kafka: `PartitionLeaderStrategy`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::{Cluster, TopicsByName};
use crate::runtime::BoxFuture;
use crate::runtime::concurrent::join_all;
use crate::{ClientFault, Connection};

/// The result of each partition.
pub type ByPartition<T> = BTreeMap<TopicPartition, Result<T, ClientFault>>;

impl Cluster {
    /// Sends one request to each leader, concurrently, for all of its partitions. Partitions with a retriable fault,
    /// such as a missing leader, are asked for again until `api_timeout` has passed.
    ///
    /// `ask` sends the request to one leader. A partition that is missing in its result gets UNKNOWN_SERVER_ERROR, so
    /// that the result of this function holds every partition.
    pub async fn send_to_leaders<T, F>(
        &self,
        partitions: BTreeSet<TopicPartition>,
        ask: impl Fn(Connection, BTreeSet<TopicPartition>) -> F,
    ) -> ByPartition<T>
    where
        F: Future<Output = Result<ByPartition<T>, ClientFault>>,
    {
        let mut rounds = Rounds::new(self, partitions);
        let mut results = BTreeMap::new();
        let ask = &ask;
        while let Some(Round { by_leader, mut failed }) = rounds.next().await {
            let mut asked = Vec::new();
            for (leader, partitions) in &by_leader {
                asked.push(async move {
                    let connection = self.node(*leader).await?;
                    ask(connection, partitions.clone()).await
                });
            }
            let responses = join_all(asked).await;
            for (response, (_, mut missing)) in responses.into_iter().zip(by_leader) {
                let (found, fault) = match response {
                    Ok(found) => (found, ClientFault::refused(ErrorCode::UnknownServerError)),
                    Err(fault) => (BTreeMap::new(), fault),
                };
                for (partition, result) in found {
                    if !missing.remove(&partition) {
                        continue;
                    }
                    match result {
                        Ok(value) => drop(results.insert(partition, Ok(value))),
                        Err(fault) => failed.push((partition, fault)),
                    }
                }
                fail_all(missing, &fault, &mut failed);
            }
            for (partition, fault) in failed {
                rounds.failed(&partition, &fault);
                results.insert(partition, Err(fault));
            }
        }
        results
    }
}

/// The rounds of [`Cluster::send_to_leaders`], as far as they do not depend on the request.
struct Rounds<'a> {
    cluster: &'a Cluster,
    deadline: Instant,
    /// Number of rounds that have begun.
    count: u32,
    /// The partitions of the next round.
    wanted: BTreeSet<TopicPartition>,
}

struct Round {
    by_leader: BTreeMap<i32, BTreeSet<TopicPartition>>,
    /// Partitions that have failed in this round; at first, those whose leader is not known.
    failed: Vec<(TopicPartition, ClientFault)>,
}

impl<'a> Rounds<'a> {
    fn new(cluster: &'a Cluster, wanted: BTreeSet<TopicPartition>) -> Rounds<'a> {
        Rounds { cluster, deadline: Instant::now() + cluster.options().api_timeout, count: 0, wanted }
    }

    /// Looks up the leaders for the next round, after a pause. `None` when no partition or no time is left.
    fn next(&mut self) -> BoxFuture<'_, Option<Round>> {
        Box::pin(async move {
            let cluster = self.cluster;
            let wanted = std::mem::take(&mut self.wanted);
            if wanted.is_empty() {
                return None;
            }
            if let Some(earlier_failures) = self.count.checked_sub(1) {
                let pause = cluster.options().backoff().pause(earlier_failures);
                if Instant::now() + pause >= self.deadline {
                    return None;
                }
                wanted.iter().for_each(|partition| cluster.forget_topic(&partition.topic));
                tokio::time::sleep(pause).await;
            }
            self.count += 1;
            let names = wanted.iter().map(|partition| partition.topic.to_string()).collect();
            let topics = cluster.topics(&names, false).await;
            let mut round = Round { by_leader: BTreeMap::new(), failed: Vec::new() };
            for partition in wanted {
                match topics.as_ref().map_err(Clone::clone).and_then(|topics| leader_of(topics, &partition)) {
                    Ok(leader) => drop(round.by_leader.entry(leader).or_default().insert(partition)),
                    Err(fault) => round.failed.push((partition, fault)),
                }
            }
            Some(round)
        })
    }

    /// Adds a partition to the next round if its fault is retriable.
    fn failed(&mut self, partition: &TopicPartition, fault: &ClientFault) {
        if fault.is_retriable() {
            self.wanted.insert(partition.clone());
        }
    }
}

fn leader_of(topics: &TopicsByName, partition: &TopicPartition) -> Result<i32, ClientFault> {
    let unknown = || ClientFault::refused(ErrorCode::UnknownTopicOrPartition);
    let topic = topics.get(&*partition.topic).ok_or_else(unknown)?.as_ref().map_err(Clone::clone)?;
    let leader = topic.partition(partition.partition).ok_or_else(unknown)?.leader;
    leader.ok_or_else(|| ClientFault::refused(ErrorCode::LeaderNotAvailable))
}

fn fail_all(
    partitions: BTreeSet<TopicPartition>,
    fault: &ClientFault,
    failed: &mut Vec<(TopicPartition, ClientFault)>,
) {
    failed.extend(partitions.into_iter().map(|partition| (partition, fault.clone())));
}
