//! The clients of the tiered topic besides its idempotent producers. Each has one request in flight, to the leader in the
//! newest image.
//!
//! Each transaction has a producer id of its own, which tells whether it is aborted. Its marker has the next epoch, so that a
//! late copy of its batch is refused.

use std::sync::mpsc::{Receiver, channel};

use klamm_base::codec::Records;
use klamm_base::rng::Rng;
use klamm_base::{ErrorCode, Mono};
use klamm_node::PeerResponse;
use klamm_records::BatchOptions;
use klamm_wire::fetch::PartitionData;
use klamm_wire::{FetchResponse, WriteTxnMarkersResponse};

use super::audit::Audit;
use super::committed::batches_of;
use crate::cluster::Cluster;
use crate::cluster::network::Caller;
use crate::cluster::requests::{self, ClientRequest, read, send};
use crate::cluster::streams::{PARTITIONS, TOPIC};
use crate::requests::marker;

/// The producer id of the first transaction, above those that the controller gives out.
const FIRST_PRODUCER_ID: i64 = 1 << 40;
/// Maximum time in milliseconds for reading all records.
const READING_MAX_MS: i64 = 60_000;

fn is_aborted(producer_id: i64) -> bool {
    producer_id % 3 != 0
}

#[derive(Clone, Copy, Debug)]
enum Role {
    /// With the offset of the next record.
    Reader(i64),
    /// With the producer id, and whether its batch was sent.
    Writer(i64, bool),
    Deleter,
}

struct Actor {
    partition: i32,
    role: Role,
    /// With the broker that was asked.
    in_flight: Option<(i32, Receiver<PeerResponse>)>,
    next: Mono,
}

pub struct Actors {
    all: Vec<Actor>,
    /// Readers stay at the end, and nothing new is written or deleted.
    is_ending: bool,
}

impl Actors {
    pub fn new(deletes_records: bool) -> Actors {
        let roles = [Role::Reader(0), Role::Writer(FIRST_PRODUCER_ID, false)];
        let roles = roles.into_iter().chain(deletes_records.then_some(Role::Deleter));
        let actor = |partition, role| Actor { partition, role, in_flight: None, next: Mono::ZERO };
        let all = roles.flat_map(|role| (0..PARTITIONS).map(move |partition| actor(partition, role)));
        Actors { all: all.collect(), is_ending: false }
    }

    pub fn act(&mut self, cluster: &mut Cluster) {
        for (id, actor) in self.all.iter_mut().enumerate() {
            match actor.in_flight.as_ref().map(|(broker, receiver)| (*broker, receiver.try_recv())) {
                Some((broker, Ok(response))) => actor.answered(cluster, broker, response, self.is_ending),
                None if actor.next <= cluster.now.mono => {
                    let Some(request) = actor.request(cluster, self.is_ending) else { continue };
                    let (sender, receiver) = channel();
                    cluster.note(&format!(
                        "{:?} of {TOPIC}-{} asks node {}",
                        actor.role, actor.partition, request.to
                    ));
                    actor.in_flight = Some((request.to, receiver));
                    cluster.send_for_client(Caller::Worker(id, sender), request);
                }
                _ => {}
            }
        }
    }

    /// Ends the open transactions, and reads all partitions from their log start.
    pub fn read_everything(&mut self, cluster: &mut Cluster) {
        self.is_ending = true;
        self.run_while(cluster, |actor, _| {
            actor.in_flight.is_some() && !matches!(actor.role, Role::Reader(_))
                || matches!(actor.role, Role::Writer(_, true))
        });
        for actor in self.all.iter_mut().filter(|actor| matches!(actor.role, Role::Reader(_))) {
            actor.role = Role::Reader(0);
            actor.in_flight = None;
        }
        self.run_while(cluster, |actor, audit| {
            matches!(actor.role, Role::Reader(at) if at < audit.partitions[actor.partition as usize].committed.end())
        });
    }

    fn run_while(&mut self, cluster: &mut Cluster, is_busy: fn(&Actor, &Audit) -> bool) {
        let end = cluster.now.mono.plus_ms(READING_MAX_MS);
        while let Some(actor) = self.all.iter().find(|actor| is_busy(actor, cluster.audit()))
            && !cluster.outcome.is_over_budget
        {
            assert!(cluster.now.mono < end, "{:?} of {TOPIC}-{} does not end", actor.role, actor.partition);
            cluster.step(false);
            self.act(cluster);
        }
    }
}

impl Cluster {
    fn audit(&mut self) -> &mut Audit {
        self.audit.as_mut().expect("the topic is tiered")
    }
}

impl Actor {
    fn request(&mut self, cluster: &mut Cluster, is_ending: bool) -> Option<ClientRequest> {
        let index = self.partition;
        let choice = cluster.rng.below(1 << 16) as i64;
        let partition = cluster.images.newest()?.topics.by_name(TOPIC)?.partition(index)?;
        let leader = Some(partition.leader).filter(|id| *id >= 0)?;
        let epoch = partition.leader_epoch;
        let known = &mut cluster.audit().partitions[index as usize];
        match self.role {
            Role::Reader(position) if is_ending && position >= known.committed.end() => None,
            Role::Reader(position) => {
                let mut request = requests::fetch(TOPIC, index, position, epoch);
                request.isolation_level = 1;
                if !is_ending {
                    request.topics[0].partitions[0].partition_max_bytes = 50 + choice as i32 % 2_000;
                }
                Some(send(leader, 11, request))
            }
            Role::Writer(id, true) => Some(send(leader, 1, marker((TOPIC, index), (id, 1), !is_aborted(id)))),
            Role::Writer(..) | Role::Deleter if is_ending => None,
            Role::Writer(producer_id, false) => {
                self.role = Role::Writer(producer_id, true);
                let options = BatchOptions {
                    producer_id,
                    producer_epoch: 0,
                    base_sequence: 0,
                    transactional: true,
                    ..Default::default()
                };
                let mut request = requests::produce(TOPIC, index, requests::batch(options, 0..2));
                request.transactional_id = Some("writer".to_owned());
                Some(send(leader, 9, request))
            }
            Role::Deleter => {
                let offset =
                    known.log_start + choice % (1 + (known.committed.end() - known.log_start).max(0) / 2);
                known.deleted_end = known.deleted_end.max(offset);
                Some(send(leader, 2, requests::delete_records(TOPIC, index, offset)))
            }
        }
    }

    fn answered(&mut self, cluster: &mut Cluster, broker: i32, response: PeerResponse, is_ending: bool) {
        self.in_flight = None;
        let mut pause_max_ms = if matches!(self.role, Role::Deleter) { 5_000 } else { 600 };
        match (self.role, response) {
            (Role::Reader(position), Ok((body, version))) => {
                let data = &read::<FetchResponse>(body, version).responses[0].partitions[0];
                let next = self.check_read(cluster.audit(), broker, position, data);
                cluster
                    .note(&format!("{:?} gets error {} and continues at {next}", self.role, data.error_code));
                let is_at_end = data.error_code == 0 && next >= data.last_stable_offset;
                self.role = Role::Reader(if is_at_end && !is_ending { 0 } else { next });
                if next > position && !is_at_end {
                    pause_max_ms = if is_ending { 1 } else { 120 };
                }
            }
            (Role::Writer(id, true), Ok((body, 1))) => {
                let response: WriteTxnMarkersResponse = read(body, 1);
                if response.markers[0].topics[0].partitions[0].error_code == 0 {
                    self.role = Role::Writer(id + 1, false);
                }
            }
            _ => {}
        }
        self.next = cluster.now.mono.plus_ms(cluster.rng.below(pause_max_ms) as i64);
    }

    /// Checks that a response has the next batches and their aborted transactions (invariant 71). Returns the next offset.
    fn check_read(&self, audit: &mut Audit, broker: i32, position: i64, data: &PartitionData) -> i64 {
        let index = self.partition;
        let known = &audit.partitions[self.partition as usize];
        if data.error_code == ErrorCode::OffsetOutOfRange.code() {
            assert!(position < known.log_start, "offset {position} of {TOPIC}-{index} is out of range");
        }
        let (0, Records::Bytes(bytes)) = (data.error_code, &data.records) else {
            return audit.replicas.get(&(broker, index)).map_or(position, |log| log.log_start.max(position));
        };
        let aborted = data.aborted_transactions.as_deref().unwrap_or_default();
        let mut next = position;
        assert!(aborted.is_sorted_by_key(|it| it.first_offset), "{aborted:?}");
        for batch in batches_of(bytes) {
            let header = &batch.0;
            assert!(
                known.committed.has(&batch),
                "node {broker} serves {header:?}, which {TOPIC}-{index} lacks"
            );
            assert!(
                (header.base_offset..header.next_offset()).contains(&next),
                "{header:?} is read for {next}"
            );
            next = header.next_offset();
            if header.attributes.is_transactional() && !header.attributes.is_control() {
                let id = header.producer_id;
                let is_listed = aborted.iter().any(|it| it.producer_id == id && it.first_offset < next);
                assert_eq!(is_listed, is_aborted(id), "{TOPIC}-{index}: {header:?} with {aborted:?}");
            }
        }
        let is_remote = next > position && position < known.local_start;
        audit.counts.remote_reads += u64::from(is_remote);
        audit.counts.aborted_reads += u64::from(is_remote && !aborted.is_empty());
        next
    }
}
