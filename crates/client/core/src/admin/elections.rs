//! Elections of partition leaders (Kafka: `KafkaAdminClient.electLeaders`).

use std::collections::BTreeSet;

use klamm_base::TopicPartition;
use klamm_wire::ElectLeadersRequest;
use klamm_wire::elect_leaders::TopicPartitions;

use crate::{ClientFault, Cluster};

/// Which replica becomes the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionType {
    /// The first one of the assignment, if it is in the ISR.
    Preferred,
    /// Any one that is alive, if there is no leader. Records may be lost.
    Unclean,
}

/// Result of each partition's election.
pub type Elected = Vec<(TopicPartition, Result<(), ClientFault>)>;

/// Elects leaders of partitions; `None`: of all that need one.
///
/// # Errors
/// [`ClientFault`] for the whole request.
pub async fn elect_leaders(
    cluster: &Cluster,
    election: ElectionType,
    partitions: Option<&BTreeSet<TopicPartition>>,
) -> Result<Elected, ClientFault> {
    let timeout_ms = cluster.options().connection.request_timeout.as_millis();
    let request = ElectLeadersRequest {
        election_type: if election == ElectionType::Preferred { 0 } else { 1 },
        topic_partitions: partitions.map(by_topic),
        timeout_ms: i32::try_from(timeout_ms).unwrap_or(i32::MAX),
    };
    let response = cluster.send_to_any(&request).await?;
    ClientFault::check(response.error_code, None)?;
    let results = response.replica_election_results.into_iter().flat_map(|found| {
        let topic = found.topic;
        found.partition_result.into_iter().map(move |result| {
            let partition = TopicPartition::new(topic.as_str(), result.partition_id);
            (partition, ClientFault::check(result.error_code, result.error_message))
        })
    });
    Ok(results.collect())
}

fn by_topic(partitions: &BTreeSet<TopicPartition>) -> Vec<TopicPartitions> {
    let mut topics: Vec<TopicPartitions> = Vec::new();
    for partition in partitions {
        match topics.last_mut().filter(|last| *last.topic == *partition.topic) {
            Some(last) => last.partitions.push(partition.partition),
            None => topics.push(TopicPartitions {
                topic: partition.topic.to_string(),
                partitions: vec![partition.partition],
            }),
        }
    }
    topics
}
