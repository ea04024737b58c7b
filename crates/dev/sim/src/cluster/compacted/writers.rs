//! The clients of the compacted topic. Each has one request in flight, to the leader in the newest image.
//!
//! Transactions have no coordinator: their writer sends the markers. It keeps its producer id, so that a replica which lacks a
//! marker would let the next one end the transaction. Each marker has the next epoch, so that a late batch is refused.

use std::sync::mpsc::{Receiver, channel};

use klamm_base::Mono;
use klamm_base::codec::Records;
use klamm_base::rng::{Rng, SeededRng};
use klamm_node::PeerResponse;
use klamm_records::{BatchBuilder, BatchOptions, Scratch};
use klamm_wire::WriteTxnMarkersResponse;

use crate::cluster::Cluster;
use crate::cluster::network::Caller;
use crate::cluster::requests::{self, ClientRequest, read, send};
use crate::cluster::streams::{PARTITIONS, TOPIC};
use crate::machine::WALL_MS;
use crate::requests::marker;

/// The first producer id of transactions, above those that the controller gives out.
const FIRST_PRODUCER_ID: i64 = 1 << 40;
/// Number of keys that are in use at a time. Earlier ones are never written again, so a wrong value stays wrong.
const KEYS_IN_USE: u64 = 5;
/// Number of records after which the keys in use move on by one.
const RECORDS_PER_KEY: u64 = 6;
/// Maximum time in milliseconds between two requests of a writer.
const PAUSE_MAX_MS: u64 = 500;

#[derive(Clone, Copy, Debug)]
enum Role {
    Plain,
    /// Begins a transaction next.
    Beginning {
        producer_id: i64,
        epoch: i16,
    },
    /// Repeats the marker until it is acknowledged.
    Ending {
        producer_id: i64,
        epoch: i16,
        commits: bool,
    },
}

struct Writer {
    partition: i32,
    role: Role,
    in_flight: Option<Receiver<PeerResponse>>,
    next: Mono,
}

pub struct Writers {
    all: Vec<Writer>,
    /// Number of records sent to each partition, which is also the value of the next one.
    records: Vec<u64>,
    /// Only markers are sent.
    pub is_ending: bool,
}

impl Writers {
    pub fn new() -> Writers {
        let transactional =
            (0..2).map(|at| Role::Beginning { producer_id: FIRST_PRODUCER_ID + at, epoch: 0 });
        let roles = transactional.chain([Role::Plain]);
        let writer = |partition, role| Writer { partition, role, in_flight: None, next: Mono::ZERO };
        let all = roles.flat_map(|role| (0..PARTITIONS).map(move |partition| writer(partition, role)));
        Writers { all: all.collect(), records: (0..PARTITIONS).map(|_| 0).collect(), is_ending: false }
    }

    /// Whether no request is in flight, and no transaction is open.
    pub fn are_done(&self) -> bool {
        self.all
            .iter()
            .all(|writer| writer.in_flight.is_none() && !matches!(writer.role, Role::Ending { .. }))
    }

    pub fn act(&mut self, cluster: &mut Cluster) {
        for (id, writer) in self.all.iter_mut().enumerate() {
            match writer.in_flight.as_ref().map(Receiver::try_recv) {
                Some(Ok(response)) => writer.answered(cluster, response),
                None if writer.next <= cluster.now.mono => {
                    let records = &mut self.records[writer.partition as usize];
                    let Some(request) = writer.request(cluster, records, self.is_ending) else { continue };
                    let (sender, receiver) = channel();
                    cluster.note(&format!(
                        "writer {id} of {TOPIC}-{} asks node {}",
                        writer.partition, request.to
                    ));
                    writer.in_flight = Some(receiver);
                    cluster.send_for_client(Caller::Worker(id, sender), request);
                }
                _ => {}
            }
        }
    }
}

impl Writer {
    fn request(
        &mut self,
        cluster: &mut Cluster,
        records: &mut u64,
        is_ending: bool,
    ) -> Option<ClientRequest> {
        let partition = cluster.images.newest()?.topics.by_name(TOPIC)?.partition(self.partition)?;
        let leader = Some(partition.leader).filter(|id| *id >= 0)?;
        let options = match self.role {
            Role::Ending { producer_id, epoch, commits } => {
                return Some(send(leader, 1, marker((TOPIC, self.partition), (producer_id, epoch), commits)));
            }
            _ if is_ending => return None,
            Role::Plain => BatchOptions::default(),
            Role::Beginning { producer_id, epoch } => {
                self.role =
                    Role::Ending { producer_id, epoch: epoch + 1, commits: cluster.rng.below(2) == 0 };
                BatchOptions {
                    producer_id,
                    producer_epoch: epoch,
                    base_sequence: 0,
                    transactional: true,
                    ..BatchOptions::default()
                }
            }
        };
        let transactional_id = options.transactional.then(|| "writer".to_owned());
        let mut request = requests::produce(TOPIC, self.partition, batch(options, records, &mut cluster.rng));
        request.transactional_id = transactional_id;
        Some(send(leader, 9, request))
    }

    fn answered(&mut self, cluster: &mut Cluster, response: PeerResponse) {
        self.in_flight = None;
        self.next = cluster.now.mono.plus_ms(cluster.rng.below(PAUSE_MAX_MS) as i64);
        // Only markers are sent in version 1.
        if let (Role::Ending { producer_id, epoch, .. }, Ok((body, 1))) = (self.role, response) {
            let response: WriteTxnMarkersResponse = read(body, 1);
            if response.markers[0].topics[0].partitions[0].error_code == 0 {
                self.role = Role::Beginning { producer_id, epoch };
            }
        }
    }
}

/// One to three records, of which every third one is a tombstone.
fn batch(options: BatchOptions, records: &mut u64, rng: &mut SeededRng) -> Records {
    let mut builder = BatchBuilder::new(options);
    for _ in 0..=rng.below(3) {
        *records += 1;
        let key = *records / RECORDS_PER_KEY + rng.below(KEYS_IN_USE);
        let value = records.to_be_bytes();
        let value = (rng.below(3) > 0).then_some(&value[..]);
        builder.append(WALL_MS, Some(&key.to_be_bytes()), value, &[]).expect("a small record fits");
    }
    Records::Bytes(builder.build(&mut Scratch::new()))
}
