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
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Now};
use klamm_coordinator::txn::contract::{Producer, RefusedMarker, TransactionMarkers};
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_coordinator::txn::shard::TransactionShard;
use klamm_coordinator::txn::transitions::WITH_EPOCH_BUMP;
use klamm_records::{EndTxnMarker, end_txn_batch};
use klamm_settings::Settings;
use klamm_wire::write_txn_markers::{WritableTxnMarker, WritableTxnMarkerTopic};
use klamm_wire::{ApiKey, WriteTxnMarkersRequest};

use super::batch::MarkerBatch;
use super::groups::{GROUP_METADATA_TOPIC, GroupCoordinators};
use super::shard::{HostedShard, ShardContext};
use super::waiting::{ResponseFuture, WaitingRequest};
use crate::host::events::EventLog;
use crate::host::peers::{Channel, Peer, PeerFault, PeerResponse, Peers, REQUEST_TIMEOUT_MS, Recipient};
use crate::metadata::image::ImageCell;
use crate::partitions::{Partition, Partitions, TransactionCheck};
use crate::waiting::gather::Wakes;

/// Parts of the broker that are needed to write markers.
#[derive(Clone, Copy)]
pub struct Owners<'a> {
    pub node_id: i32,
    pub image: &'a ImageCell,
    pub partitions: &'a Partitions,
    pub groups: &'a GroupCoordinators,
    pub peers: &'a Peers,
    pub settings: &'a Settings,
    pub events: &'a EventLog,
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

/// A request that waits for the partitions that refuse its marker.
type Waiting = Arc<WaitingRequest<Vec<RefusedMarker>>>;

/// The markers that are being written. Used by the background thread, except where requests and responses arrive.
#[derive(Default)]
pub struct Markers {
    asked: Mutex<Vec<(Marker, Waiting)>>,
    /// Responses of other leaders, by the number of the request.
    responses: Mutex<BTreeMap<u64, PeerResponse>>,
    written: Mutex<Written>,
    /// Some markers wait for their commit.
    is_waiting: AtomicBool,
    has_work: AtomicBool,
}

#[derive(Default)]
struct Written {
    last_request: u64,
    all: Vec<WrittenMarker>,
}

/// A marker until each partition has committed or refused it.
struct WrittenMarker {
    asked_by: AskedBy,
    appended: Vec<Appended>,
    /// Partitions with other leaders, by the number of the request.
    sent: BTreeMap<u64, Vec<PartitionsSchema>>,
    refused: Vec<RefusedMarker>,
}

/// The recipient of the outcome.
enum AskedBy {
    Coordinator {
        coordinator: Arc<HostedShard<TransactionShard>>,
        transactional_id: String,
        producer: Producer,
    },
    Request(Waiting),
}

struct Appended {
    partition: Arc<Partition>,
    led_since: i32,
    /// The offset after the marker.
    end: i64,
}

impl Markers {
    /// The high watermark of any partition may have moved. One atomic read when no marker waits.
    pub fn high_watermark_moved(&self) {
        if self.is_waiting.load(Ordering::Acquire) {
            self.has_work.store(true, Ordering::Release);
        }
    }

    /// Writes a marker of a coordinator on another broker into the partitions that this broker leads. Returns those
    /// that have not committed it.
    pub fn write(&self, marker: Marker) -> ResponseFuture<Vec<RefusedMarker>> {
        let waiting = WaitingRequest::new();
        self.asked.lock().push((marker, waiting.clone()));
        self.has_work.store(true, Ordering::Release);
        ResponseFuture(waiting)
    }

    /// Another leader has responded to a WriteTxnMarkers, or has not.
    pub fn responded(&self, request: u64, response: PeerResponse) {
        self.responses.lock().insert(request, response);
        self.has_work.store(true, Ordering::Release);
    }

    pub fn has_work(&self) -> bool {
        self.has_work.load(Ordering::Acquire)
    }

    /// Writes new markers, and reports those that are committed or refused.
    pub fn turn(
        &self,
        new: Vec<(Arc<HostedShard<TransactionShard>>, TransactionMarkers)>,
        owners: Owners<'_>,
        context: &ShardContext<TransactionShard>,
        wakes: &mut Wakes,
    ) {
        self.has_work.store(false, Ordering::Release);
        // Set before the partitions are checked, so that a commit during this turn causes another turn.
        self.is_waiting.store(true, Ordering::Release);
        let mut written = self.written.lock();
        for (coordinator, markers) in new {
            // Without an epoch, another broker coordinates the transaction now.
            let Ok(coordinator_epoch) = coordinator.partition.leader_epoch() else { continue };
            let TransactionMarkers { transactional_id, producer, is_commit, version, partitions } = markers;
            let marker = Marker { producer, is_commit, version, coordinator_epoch, partitions };
            let asked_by = AskedBy::Coordinator { coordinator, transactional_id, producer };
            let marker = owners.write_everywhere(&marker, asked_by, &mut written.last_request, context.now);
            written.all.push(marker);
        }
        for (marker, waiting) in std::mem::take(&mut *self.asked.lock()) {
            written.all.push(owners.write_here(&marker, waiting, context.now));
        }
        for (request, response) in std::mem::take(&mut *self.responses.lock()) {
            let marker = written.all.iter_mut().find(|marker| marker.sent.contains_key(&request));
            marker.into_iter().for_each(|marker| marker.responded(request, &response, owners.events));
        }
        let done = written.all.extract_if(.., |marker| !marker.is_waiting());
        done.for_each(|marker| marker.report(context, wakes));
        self.is_waiting.store(!written.all.is_empty(), Ordering::Release);
    }
}

impl Owners<'_> {
    /// Writes a marker into all partitions of a transaction, also those that other brokers lead.
    fn write_everywhere(
        &self,
        marker: &Marker,
        asked_by: AskedBy,
        last_request: &mut u64,
        now: Now,
    ) -> WrittenMarker {
        let batch = batch(marker, now);
        let mut written =
            WrittenMarker { asked_by, appended: Vec::new(), sent: BTreeMap::new(), refused: Vec::new() };
        let mut elsewhere: BTreeMap<Peer, Vec<PartitionsSchema>> = BTreeMap::new();
        for (topic, partition) in each(&marker.partitions) {
            match self.leader(topic, partition) {
                Leader::Gone => {}
                Leader::Here => {
                    let appended = self.append(marker, batch.clone(), topic, partition, now);
                    written.take(topic, partition, appended);
                }
                Leader::Elsewhere(peer) => add(elsewhere.entry(peer).or_default(), topic, partition),
                Leader::Missing => written.take(topic, partition, Err(ErrorCode::LeaderNotAvailable)),
            }
        }
        for (peer, partitions) in elsewhere {
            *last_request += 1;
            let request = WriteTxnMarkersRequest { markers: vec![request(marker, &partitions)] };
            let recipient = Recipient::Marker(*last_request);
            self.peers.send(peer, Channel::Markers, REQUEST_TIMEOUT_MS, request, recipient);
            written.sent.insert(*last_request, partitions);
        }
        written
    }

    /// Writes a marker into partitions that this broker should lead.
    fn write_here(&self, marker: &Marker, waiting: Waiting, now: Now) -> WrittenMarker {
        let batch = batch(marker, now);
        let asked_by = AskedBy::Request(waiting);
        let mut written =
            WrittenMarker { asked_by, appended: Vec::new(), sent: BTreeMap::new(), refused: Vec::new() };
        for (topic, partition) in each(&marker.partitions) {
            let appended = self.append(marker, batch.clone(), topic, partition, now);
            written.take(topic, partition, appended);
        }
        written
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

    fn append(
        &self,
        marker: &Marker,
        batch: Bytes,
        topic: &str,
        index: i32,
        now: Now,
    ) -> Result<Appended, ErrorCode> {
        let partition = self.partitions.by_name(topic, index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let led_since = partition.led_since().ok_or(ErrorCode::NotLeaderOrFollower)?;
        let check = match marker.version >= WITH_EPOCH_BUMP {
            true => TransactionCheck::HasNewEpoch,
            false => TransactionCheck::Nothing,
        };
        let end = if topic == GROUP_METADATA_TOPIC {
            let batch =
                MarkerBatch { batch, check, producer_id: marker.producer.id, is_commit: marker.is_commit };
            let ended = self.groups.end_transaction(index, batch, self.settings, now);
            ended.map_err(|error| match error {
                ErrorCode::NotCoordinator | ErrorCode::CoordinatorLoadInProgress => {
                    ErrorCode::NotLeaderOrFollower
                }
                error => error,
            })?
        } else {
            partition.append_as_coordinator(batch, check, led_since, now)? + 1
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
    fn take(&mut self, topic: &str, partition: i32, appended: Result<Appended, ErrorCode>) {
        match appended {
            Ok(appended) => self.appended.push(appended),
            Err(error) => self.refused.push(RefusedMarker { topic: topic.to_owned(), partition, error }),
        }
    }

    /// Another leader has responded, or has not: then all its partitions may lack the marker.
    fn responded(&mut self, request: u64, response: &PeerResponse, events: &EventLog) {
        let Some(partitions) = self.sent.remove(&request) else { return };
        match events.read::<WriteTxnMarkersRequest>(response.clone(), |_| 0) {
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
                each(&partitions).for_each(|(topic, partition)| self.take(topic, partition, Err(error)));
            }
        }
    }

    /// Whether the result is still needed, and some partitions have neither committed nor refused the marker.
    fn is_waiting(&mut self) -> bool {
        let refused = &mut self.refused;
        self.appended.retain(|marker| match marker.partition.committed_end(marker.led_since) {
            Ok(committed) => committed < marker.end,
            // Another leader may have replaced the marker, also if this replica is gone: it may have been reassigned. The
            // next attempt skips a deleted topic.
            Err(error) => {
                let topic = marker.partition.topic.to_string();
                let partition = marker.partition.id.partition;
                refused.push(RefusedMarker { topic, partition, error });
                false
            }
        });
        let is_wanted = match &self.asked_by {
            AskedBy::Coordinator { .. } => true,
            AskedBy::Request(waiting) => Arc::strong_count(waiting) > 1,
        };
        is_wanted && !(self.appended.is_empty() && self.sent.is_empty())
    }

    fn report(self, context: &ShardContext<TransactionShard>, wakes: &mut Wakes) {
        match self.asked_by {
            AskedBy::Coordinator { coordinator, transactional_id, producer } => {
                // Without effect if another broker has taken over the transaction.
                let _ = coordinator.decide(context, wakes, |shard, _| {
                    (shard.markers_written(&transactional_id, producer, self.refused, context.now), ())
                });
            }
            AskedBy::Request(waiting) => waiting.respond(self.refused, wakes),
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
    use super::*;
    use crate::coordinators::transactions::TRANSACTION_STATE_TOPIC;
    use crate::partitions::test_partition::{self, NOW, follow, lead, write};

    #[test]
    fn a_marker_of_an_earlier_leadership_is_written_again() {
        let config = test_partition::settings().topic_defaults;
        let log = test_partition::partition(TRANSACTION_STATE_TOPIC, config.clone());
        let coordinator = Arc::new(HostedShard::new(log, 0, Arc::default()));
        let partition = test_partition::partition("t", config);
        let marker = end_txn_batch(7, 0, NOW.wall_ms, true, EndTxnMarker { coordinator_epoch: 0 });
        let check = TransactionCheck::Nothing;
        let end = partition.append_as_coordinator(marker, check, 0, NOW).expect("appended") + 1;
        let producer = Producer { id: 7, epoch: 0 };
        let mut written = WrittenMarker {
            asked_by: AskedBy::Coordinator { coordinator, transactional_id: "id".to_owned(), producer },
            appended: vec![Appended { partition: partition.clone(), led_since: 0, end }],
            sent: BTreeMap::new(),
            refused: Vec::new(),
        };
        assert!(written.is_waiting());
        follow(&partition, 1);
        lead(&partition, 2);
        write(&partition);
        assert!(!written.is_waiting());
        let error = ErrorCode::NotLeaderOrFollower;
        assert_eq!(written.refused, [RefusedMarker { topic: "t".to_owned(), partition: 0, error }]);
    }
}
