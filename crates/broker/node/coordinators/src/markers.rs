//! Markers that end transactions in partitions (Kafka: `TransactionMarkerChannelManager`,
//! `KafkaApis.handleWriteTxnMarkersRequest`).
//!
//! ```text
//! coordinator here ─────────┬► partitions led here ─► appended ─► committed ──┬► coordinator: `markers_written`
//!                           └► other leaders ─► WriteTxnMarkers ─► response ──┘
//! coordinator elsewhere ─► WriteTxnMarkers ─► appended ─► committed ─► response
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::{ErrorCode, Now};
use klamm_coordinator::txn::contract::{Producer, RefusedMarker};
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_coordinator::txn::transitions::WITH_EPOCH_BUMP;
use klamm_node_data::partitions::{Partition, Partitions, TransactionCheck};
use klamm_node_host::current::Version;
use klamm_node_host::events::EventLog;
use klamm_node_host::image::ImageCell;
use klamm_node_host::peers::{Channel, Peer, PeerFault, Peers, REQUEST_TIMEOUT_MS};
use klamm_node_host::waiting::tasks::Boxed;
use klamm_records::{EndTxnMarker, end_txn_batch};
use klamm_settings::Settings;
use klamm_settings::topic::LinkRole;
use klamm_wire::write_txn_markers::{WritableTxnMarker, WritableTxnMarkerTopic};
use klamm_wire::{ApiKey, WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use super::batch::MarkerBatch;
use super::groups::{GROUP_METADATA_TOPIC, GroupCoordinators};

/// Parts of the broker that are needed to write markers.
pub struct MarkerWriter<'a> {
    pub node_id: i32,
    pub image: &'a ImageCell,
    pub partitions: &'a Partitions,
    pub groups: &'a GroupCoordinators,
    pub peers: &'a Peers,
    pub connections_per_broker: u32,
    pub settings: Version<Settings>,
    pub now: Now,
}

/// One marker for several partitions.
#[derive(Clone, Debug)]
pub struct Marker {
    pub producer: Producer,
    pub is_commit: bool,
    /// `transaction.version` of the producer: from 2 on, the marker has a higher epoch than the records.
    pub version: i16,
    pub coordinator_epoch: i32,
    pub partitions: Vec<PartitionsSchema>,
}

type Response = Result<WriteTxnMarkersResponse, PeerFault>;

/// A marker until each partition has committed or refused it.
#[derive(Default)]
pub struct WrittenMarker {
    appended: Vec<Appended>,
    /// The partitions of each other leader, and its response.
    sent: Vec<(Vec<PartitionsSchema>, Boxed<'static, Response>)>,
    refused: Vec<RefusedMarker>,
}

struct Appended {
    partition: Arc<Partition>,
    led_since: i32,
    /// The offset after the marker.
    end: i64,
}

impl MarkerWriter<'_> {
    /// Writes a marker into all partitions of a transaction, also those that other brokers lead.
    pub(super) fn write_everywhere(&self, marker: &Marker) -> WrittenMarker {
        let batch = batch(marker, self.now);
        let mut written = WrittenMarker::default();
        let mut elsewhere: BTreeMap<Peer, Vec<PartitionsSchema>> = BTreeMap::new();
        for (topic, partition) in each(&marker.partitions) {
            match self.leader(topic, partition) {
                Leader::Gone => {}
                Leader::Here => {
                    let appended = self.append(marker, batch.clone(), topic, partition);
                    written.take(topic, partition, appended);
                }
                Leader::Elsewhere(peer) => add(elsewhere.entry(peer).or_default(), topic, partition),
                Leader::Missing => written.take(topic, partition, Err(ErrorCode::LeaderNotAvailable)),
            }
        }
        let channel = Channel::Markers(marker.producer.id as u32 % self.connections_per_broker);
        for (peer, partitions) in elsewhere {
            let request = WriteTxnMarkersRequest { markers: vec![request(marker, &partitions)] };
            written
                .sent
                .push((partitions, Box::pin(self.peers.call(peer, channel, REQUEST_TIMEOUT_MS, request))));
        }
        written
    }

    /// Writes a marker of a coordinator on another broker into partitions that this broker should lead.
    pub fn write_here(&self, marker: &Marker) -> WrittenMarker {
        let batch = batch(marker, self.now);
        let mut written = WrittenMarker::default();
        for (topic, partition) in each(&marker.partitions) {
            let appended = self.append(marker, batch.clone(), topic, partition);
            written.take(topic, partition, appended);
        }
        written
    }

    /// The image is published before a new leader has its settings, so both must agree.
    fn is_linked(&self, partition: &Partition) -> bool {
        matches!(partition.config().link, LinkRole::Linked(_))
            && self.image.get().configs.topic(&partition.topic).contains_key(klamm_link::topic::LINKED)
    }

    fn leader(&self, topic: &str, partition: i32) -> Leader {
        let image = self.image.get();
        let Some(topic) = image.topics.by_name(topic).filter(|topic| topic.partition(partition).is_some())
        else {
            return Leader::Gone;
        };
        let listener = &self.settings.listeners.inter_broker;
        let leader = image.current_leader(topic.id, partition, listener);
        match leader.endpoint {
            _ if leader.leader_id == self.node_id => Leader::Here,
            Some((host, port, _)) => match u16::try_from(port) {
                Ok(port) => Leader::Elsewhere(Peer { host, port }),
                Err(_) => Leader::Missing,
            },
            None => Leader::Missing,
        }
    }

    fn append(&self, marker: &Marker, batch: Bytes, topic: &str, index: i32) -> Result<Appended, ErrorCode> {
        let partition = self.partitions.by_name(topic, index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let led_since = partition.led_since().ok_or(ErrorCode::NotLeaderOrFollower)?;
        let check = match marker.version >= WITH_EPOCH_BUMP {
            true => TransactionCheck::HasNewEpoch,
            false => TransactionCheck::Nothing,
        };
        let end = if topic == GROUP_METADATA_TOPIC {
            let batch =
                MarkerBatch { batch, check, producer_id: marker.producer.id, is_commit: marker.is_commit };
            let ended = self.groups.end_transaction(index, batch, &self.settings, self.now);
            ended.map_err(|error| match error {
                ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress => {
                    ErrorCode::NotLeaderOrFollower
                }
                error => error,
            })?
        } else if self.is_linked(&partition) {
            // The transaction has no record here, and its marker would take an offset of the source.
            0
        } else {
            partition.append_as_coordinator(batch, check, led_since, self.now)? + 1
        };
        Ok(Appended { partition, led_since, end })
    }
}

/// The leader of a partition.
enum Leader {
    /// The partition was deleted, and needs no marker.
    Gone,
    Here,
    Elsewhere(Peer),
    Missing,
}

impl WrittenMarker {
    pub(super) fn refused_by(partitions: &[PartitionsSchema], error: ErrorCode) -> WrittenMarker {
        let mut written = WrittenMarker::default();
        each(partitions).for_each(|(topic, partition)| written.take(topic, partition, Err(error)));
        written
    }

    /// Waits until each partition has committed or refused the marker. Returns those that have not committed it.
    pub async fn refusals(mut self, events: &EventLog) -> Vec<RefusedMarker> {
        for Appended { partition, led_since, end } in std::mem::take(&mut self.appended) {
            // Another leader may have replaced the marker, also if this replica is gone: it may have been reassigned. The
            // next attempt skips a deleted topic.
            if let Err(error) = partition.wait_for_commit(led_since, end).await {
                self.take(&partition.topic, partition.id.partition, Err(error));
            }
        }
        for (partitions, response) in std::mem::take(&mut self.sent) {
            let response = response.await;
            self.responded(&partitions, response, events);
        }
        self.refused
    }

    fn take(&mut self, topic: &str, partition: i32, appended: Result<Appended, ErrorCode>) {
        match appended {
            Ok(appended) => self.appended.push(appended),
            Err(error) => self.refused.push(RefusedMarker { topic: topic.to_owned(), partition, error }),
        }
    }

    /// Another leader has responded, or has not: then all its partitions may lack the marker.
    fn responded(&mut self, partitions: &[PartitionsSchema], response: Response, events: &EventLog) {
        events.check(ApiKey::WriteTxnMarkers, response.as_ref().map(|_| 0));
        match response {
            Ok(response) => {
                let topics = response.markers.iter().flat_map(|marker| &marker.topics);
                let results = topics
                    .flat_map(|topic| topic.partitions.iter().map(|partition| (&topic.name, partition)));
                for (topic, partition) in results.filter(|(_, partition)| partition.error_code != 0) {
                    let error = ErrorCode::from_code(partition.error_code);
                    events.check_error(ApiKey::WriteTxnMarkers, error);
                    self.take(topic, partition.partition_index, Err(error));
                }
            }
            Err(fault) => {
                let error = match fault {
                    PeerFault::TimedOut => ErrorCode::RequestTimedOut,
                    PeerFault::Unreachable
                    | PeerFault::Disconnected
                    | PeerFault::UnsupportedVersion
                    | PeerFault::Malformed(_) => ErrorCode::NetworkException,
                };
                each(partitions).for_each(|(topic, partition)| self.take(topic, partition, Err(error)));
            }
        }
    }
}

fn each(topics: &[PartitionsSchema]) -> impl Iterator<Item = (&str, i32)> {
    topics.iter().flat_map(|topic| topic.partition_ids.iter().map(|id| (&*topic.topic, *id)))
}

fn add(topics: &mut Vec<PartitionsSchema>, topic: &str, partition: i32) {
    match topics.last_mut().filter(|last| last.topic == topic) {
        Some(last) => last.partition_ids.push(partition),
        None => topics.push(PartitionsSchema { topic: topic.to_owned(), partition_ids: vec![partition] }),
    }
}

fn batch(marker: &Marker, now: Now) -> Bytes {
    let Marker { producer, is_commit, coordinator_epoch, .. } = *marker;
    end_txn_batch(producer.id, producer.epoch, now.wall_ms, is_commit, EndTxnMarker { coordinator_epoch })
}

fn request(marker: &Marker, partitions: &[PartitionsSchema]) -> WritableTxnMarker {
    let topics = partitions.iter().map(|topic| WritableTxnMarkerTopic {
        name: topic.topic.clone(),
        partition_indexes: topic.partition_ids.clone(),
    });
    WritableTxnMarker {
        producer_id: marker.producer.id,
        producer_epoch: marker.producer.epoch,
        transaction_result: marker.is_commit,
        topics: topics.collect(),
        coordinator_epoch: marker.coordinator_epoch,
        transaction_version: i8::try_from(marker.version).unwrap_or(i8::MAX),
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;
    use klamm_node_data::partitions::test_partition::{self, NOW, follow, lead, write};

    #[test]
    fn a_marker_of_an_earlier_leadership_is_written_again() {
        let config = test_partition::settings().topic_defaults;
        let partition = test_partition::partition("t", config);
        let marker = end_txn_batch(7, 0, NOW.wall_ms, true, EndTxnMarker { coordinator_epoch: 0 });
        let check = TransactionCheck::Nothing;
        let end = partition.append_as_coordinator(marker, check, 0, NOW).expect("appended") + 1;
        let appended = vec![Appended { partition: partition.clone(), led_since: 0, end }];
        let events = EventLog::default();
        let mut refusals = pin!(WrittenMarker { appended, ..WrittenMarker::default() }.refusals(&events));
        let context = &mut Context::from_waker(Waker::noop());
        assert!(refusals.as_mut().poll(context).is_pending());
        follow(&partition, 1);
        lead(&partition, 2);
        write(&partition);
        let refused =
            RefusedMarker { topic: "t".to_owned(), partition: 0, error: ErrorCode::NotLeaderOrFollower };
        assert_eq!(refusals.poll(context), Poll::Ready(vec![refused]));
    }
}
