//! Requests that only the leaders of partitions answer (Kafka: `PartitionLeaderStrategy`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::Cluster;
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
        let deadline = Instant::now() + self.options().api_timeout;
        let mut failures = 0;
        let (mut wanted, mut responses) = (partitions, BTreeMap::new());
        loop {
            responses.append(&mut self.send_to_leaders_once(&wanted, &ask).await);
            let is_retriable = |partition: &TopicPartition| match responses.get(partition) {
                Some(Err(fault)) => fault.is_retriable(),
                _ => false,
            };
            wanted.retain(is_retriable);
            let pause = self.options().backoff().pause(failures);
            if wanted.is_empty() || Instant::now() + pause >= deadline {
                return responses;
            }
            wanted.iter().for_each(|partition| self.forget_topic(&partition.topic));
            tokio::time::sleep(pause).await;
            failures += 1;
        }
    }

    /// As [`Cluster::send_to_leaders`], without retries.
    pub(crate) async fn send_to_leaders_once<T, F>(
        &self,
        wanted: &BTreeSet<TopicPartition>,
        ask: impl Fn(Connection, BTreeSet<TopicPartition>) -> F,
    ) -> ByPartition<T>
    where
        F: Future<Output = Result<ByPartition<T>, ClientFault>>,
    {
        let (mut responses, mut by_leader) = (BTreeMap::new(), BTreeMap::<i32, BTreeSet<_>>::new());
        for (partition, leader) in self.leaders(wanted).await {
            match leader {
                Ok(leader) => drop(by_leader.entry(leader).or_default().insert(partition)),
                Err(fault) => drop(responses.insert(partition, Err(fault))),
            }
        }
        let ask = &ask;
        let asked = by_leader.into_iter().map(|(leader, partitions)| async move {
            let response = match self.node(leader).await {
                Ok(connection) => ask(connection, partitions.clone()).await,
                Err(fault) => Err(fault),
            };
            (partitions, response)
        });
        for (partitions, response) in join_all(asked.collect()).await {
            match response {
                Ok(mut found) => partitions.into_iter().for_each(|partition| {
                    let unanswered = || Err(ClientFault::refused(ErrorCode::UnknownServerError));
                    let response = found.remove(&partition).unwrap_or_else(unanswered);
                    responses.insert(partition, response);
                }),
                Err(fault) => {
                    responses.extend(partitions.into_iter().map(|partition| (partition, Err(fault.clone()))));
                }
            }
        }
        responses
    }

    /// The leader of each partition.
    async fn leaders(&self, partitions: &BTreeSet<TopicPartition>) -> ByPartition<i32> {
        let names = partitions.iter().map(|partition| partition.topic.to_string()).collect();
        let topics = self.topics(&names, false).await;
        let leader = |partition: &TopicPartition| {
            let topics = topics.as_ref().map_err(Clone::clone)?;
            let unknown = || ClientFault::refused(ErrorCode::UnknownTopicOrPartition);
            let topic = topics.get(&*partition.topic).ok_or_else(unknown)?.as_ref().map_err(Clone::clone)?;
            let leader = topic.partition(partition.partition).ok_or_else(unknown)?.leader;
            leader.ok_or_else(|| ClientFault::refused(ErrorCode::LeaderNotAvailable))
        };
        partitions.iter().map(|partition| (partition.clone(), leader(partition))).collect()
    }
}
