//! The partitions to compare, their replicas, and the offsets at which the comparison begins.

use std::collections::BTreeMap;

use klamm_base::{TopicPartition, Uuid};
use klamm_client_core::Cluster;
use klamm_client_core::admin::topics::{self, TopicDescription};
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_java::{JavaHashMap, hash_order_from};
use klamm_tool_base::cluster::connect::PARTITIONS_PER_ANSWER;
use klamm_tool_base::cluster::topic_filter::TopicFilter;
use klamm_tool_base::command_line::pattern;
use klamm_tool_base::exception::{Exception, KAFKA};

use super::TIME;
use super::fetch::Broker;

/// The partitions of the topics that match.
pub struct Selection {
    pub topic_ids: BTreeMap<String, Uuid>,
    /// The partitions, each with the broker ids of its replicas.
    pub partitions: JavaHashMap<TopicPartition, Vec<i32>>,
}

impl Selection {
    /// Asks for all topics, and selects those that match `pattern`.
    ///
    /// # Errors
    /// The exception of the request, or of an invalid pattern.
    pub async fn find(cluster: &Cluster, pattern: &str) -> Result<Selection, Exception> {
        let failed = |call: &'static str| move |fault| Exception::of_fault(fault, call).in_future();
        let listed = topics::list_topics(cluster).await.map_err(failed("listTopics"))?;
        let mut names: Vec<String> = listed.into_iter().map(|topic| topic.name).collect();
        let mut described = topics::describe_topics(cluster, &names, PARTITIONS_PER_ANSWER)
            .await
            .map_err(failed("describeTopics"))?;
        let count = names.len();
        hash_order_from(&mut names, count);
        let described = names.iter().filter_map(|name| described.remove(name));
        let described: Result<Vec<TopicDescription>, _> = described.collect();
        Selection::of(described.map_err(failed("describeTopics"))?, pattern)
    }

    fn of(topics: Vec<TopicDescription>, pattern: &str) -> Result<Selection, Exception> {
        let mut selection = Selection { topic_ids: BTreeMap::new(), partitions: JavaHashMap::default() };
        if topics.is_empty() {
            return Ok(selection);
        }
        pattern::compile(pattern).map_err(|_| {
            Exception::new("java.lang.RuntimeException", format!("{pattern} is an invalid regex"))
        })?;
        let filter = TopicFilter::new(pattern)?;
        for topic in topics {
            if !filter.allows(&topic.name)? {
                continue;
            }
            for partition in topic.partitions {
                let place = TopicPartition::new(topic.name.as_str(), partition.index);
                selection.partitions.insert(place, partition.replicas);
            }
            selection.topic_ids.insert(topic.name, topic.id);
        }
        Ok(selection)
    }

    /// The offset of each partition at `time`: -1 for the end, -2 for the beginning, or a timestamp.
    ///
    /// # Errors
    /// The exception of a partition without such an offset.
    pub async fn offsets(
        &self,
        cluster: &Cluster,
        time: i64,
    ) -> Result<JavaHashMap<TopicPartition, i64>, Exception> {
        let spec = match time {
            -1 => OffsetSpec::Latest,
            -2 => OffsetSpec::Earliest,
            0.. => OffsetSpec::Timestamp(time),
            _ => {
                let first = self.partitions.keys().next().map(TopicPartition::to_string).unwrap_or_default();
                return Err(Exception::illegal_argument(format!(
                    "The target time for partition {first} is {time}. The target time cannot be negative."
                )));
            }
        };
        let wanted = self.partitions.keys().map(|partition| (partition.clone(), spec)).collect();
        let mut found = list_offsets(cluster, &wanted, IsolationLevel::ReadUncommitted).await;
        let mut offsets = JavaHashMap::default();
        for partition in self.partitions.keys() {
            let Some(offset) = found.remove(partition) else { continue };
            let offset = offset
                .map_err(|fault| Exception::of_partition_fault(fault, "listOffsets", partition))?
                .offset;
            if offset < 0 {
                let text = format!(
                    "--{}: partition {partition} has no record with the timestamp {time} or a later one",
                    TIME.name
                );
                return Err(Exception::illegal_argument(text));
            }
            offsets.insert(partition.clone(), offset);
        }
        Ok(offsets)
    }

    /// The brokers that hold the replicas.
    ///
    /// # Errors
    /// One of them is not available.
    pub async fn brokers(&self, cluster: &Cluster) -> Result<Vec<Broker>, Exception> {
        let nodes = cluster.nodes().await.map_err(|fault| Exception::of_fault(fault, "listNodes"))?;
        let mut by_id: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
        for (partition, replicas) in self.partitions.iter() {
            for replica in replicas {
                by_id.entry(*replica).or_default().push(partition.clone());
            }
        }
        let broker = |(id, partitions)| {
            let node = nodes.iter().find(|node| node.id == id);
            let address = node.map(|node| node.address.clone()).ok_or_else(|| {
                let text = format!("Broker {id} has replicas to verify, but it is not available.");
                Exception::new(KAFKA, text)
            })?;
            Ok(Broker { id, address, partitions })
        };
        by_id.into_iter().map(broker).collect()
    }
}
