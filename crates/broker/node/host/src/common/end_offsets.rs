//! End offsets of partitions that other brokers lead. The lag of a group needs them, and only the leader of a partition
//! knows how far consumers may read.

use std::collections::BTreeMap;

use klamm_wire::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use klamm_wire::{ListOffsetsRequest, ListOffsetsResponse};

use crate::Common;
use crate::peers::{Channel, Peer};

/// Maximum time until the response of a leader: shorter than the timeouts of scrapers.
const TIMEOUT_MS: u32 = 3_000;
/// Replica id of consumers, whose end is the high watermark.
const CONSUMER: i32 = -1;
/// Timestamp in ListOffsets that asks for the end.
const LATEST: i64 = -1;

/// Topic and number of a partition.
pub type PartitionName = (String, i32);

impl Common {
    /// The high watermarks of partitions, from their leaders, with one request to each broker. Partitions are missing that
    /// have no leader, are led by this broker, or whose leader has not responded.
    pub async fn end_offsets(&self, partitions: Vec<PartitionName>) -> BTreeMap<PartitionName, i64> {
        let requests = self.end_offset_requests(partitions);
        let peers = &self.host.peers;
        let calls = requests.into_iter().map(|(leader, topics)| {
            let topics =
                topics.into_iter().map(|(name, partitions)| ListOffsetsTopic { name, partitions }).collect();
            let request = ListOffsetsRequest { replica_id: CONSUMER, topics, ..Default::default() };
            peers.call(leader, Channel::Metrics, TIMEOUT_MS, request)
        });
        // All are sent before the first response is awaited.
        let calls: Vec<_> = calls.collect();
        let mut ends = BTreeMap::new();
        for call in calls {
            if let Ok(response) = call.await {
                ends.extend(ends_in(response));
            }
        }
        ends
    }

    /// Groups the partitions that other brokers lead by leader and topic, for ListOffsets requests.
    fn end_offset_requests(
        &self,
        partitions: Vec<PartitionName>,
    ) -> BTreeMap<Peer, BTreeMap<String, Vec<ListOffsetsPartition>>> {
        let settings = self.settings();
        let image = self.image.get();
        let mut requests: BTreeMap<Peer, BTreeMap<String, Vec<_>>> = BTreeMap::new();
        for (topic, partition_index) in partitions {
            let listener = &settings.listeners.inter_broker;
            let leader = image.current_leader(image.topic_id(&topic), partition_index, listener);
            let Some((host, port, _)) = leader.endpoint.filter(|_| leader.leader_id != self.node_id) else {
                continue;
            };
            let Ok(port) = u16::try_from(port) else { continue };
            let asked = ListOffsetsPartition {
                partition_index,
                current_leader_epoch: leader.leader_epoch,
                timestamp: LATEST,
            };
            requests.entry(Peer { host, port }).or_default().entry(topic).or_default().push(asked);
        }
        requests
    }
}

fn ends_in(response: ListOffsetsResponse) -> impl Iterator<Item = (PartitionName, i64)> {
    response.topics.into_iter().flat_map(|topic| {
        let known = topic.partitions.into_iter().filter(|of| of.error_code == 0 && of.offset >= 0);
        known.map(move |of| ((topic.name.clone(), of.partition_index), of.offset))
    })
}
