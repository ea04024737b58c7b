//! The loads of `--cores`. Each has a client for each of 96 partitions, which repeats one step as fast as it can.

use std::io;
use std::time::Duration;

use crate::load::batches::{Batch, filled, keyed};
use crate::load::connection::{Connection, Setting, check};
use crate::load::flow::{Amount, IN_FLIGHT, produce_to_each};
use crate::load::requests::{fetch, produce};
use crate::load::shares::ShareConsumer;
use crate::load::{FETCH_WAIT, coordinator, transactions};
use crate::server::{Failure, Server};

const PARTITIONS: usize = 96;
const TOPIC: &str = "load";

/// Small segments limit the disk space. Rolling and deleting them are part of the measured work.
const SEGMENTS: Setting = ("segment.bytes", "8388608");
const RETAINED: Setting = ("retention.bytes", "8388608");
const DURABLE: &[Setting] = &[SEGMENTS, RETAINED, ("klamm.durability", "commit")];
const COMPACTED: &[Setting] = &[SEGMENTS, ("cleanup.policy", "compact")];
const TIERED: &[Setting] = &[
    ("segment.bytes", "2097152"),
    ("remote.storage.enable", "true"),
    ("local.retention.bytes", "1"),
    ("retention.bytes", "33554432"),
];
const STORE: &str = "klamm.remote.storage.url=file://{dir}/store\nremote.log.manager.task.interval.ms=200\n\
                     rlmm.config.remote.log.metadata.topic.replication.factor=1\n\
                     rlmm.config.remote.log.metadata.topic.min.isr=1";

/// Does one step with each call.
pub type Client = Box<dyn FnMut() -> io::Result<()> + Send>;

/// Makes the client of a partition from the port of its leader and its number.
type NewClient = fn(u16, usize) -> io::Result<Client>;

pub struct Load {
    pub name: &'static str,
    pub nodes: usize,
    /// Lines for `server.properties`, in which `{dir}` stands for the node's directory.
    pub node_settings: &'static str,
    topic_settings: &'static [Setting],
    /// `None` if there are no clients, and the measured node copies records that it has missed.
    client: Option<NewClient>,
}

const fn load(name: &'static str, nodes: usize, client: NewClient) -> Load {
    Load { name, nodes, node_settings: "", topic_settings: &[SEGMENTS, RETAINED], client: Some(client) }
}

const SMALL: NewClient = |leader, partition| producer(leader, partition, &filled(1024, 16 << 10));
const LARGE: NewClient = |leader, partition| producer(leader, partition, &filled(1024, 1 << 20));
const KEYED: NewClient = |leader, partition| producer(leader, partition, &keyed(0..16, Duration::ZERO));

pub const LOADS: &[Load] = &[
    load("replicated", 3, SMALL),
    Load { name: "catch-up", nodes: 3, node_settings: "", topic_settings: &[SEGMENTS], client: None },
    Load { topic_settings: DURABLE, ..load("durable", 1, SMALL) },
    Load { topic_settings: DURABLE, ..load("durable-1m", 1, LARGE) },
    Load { topic_settings: COMPACTED, ..load("compacted", 1, KEYED) },
    load("transactional", 3, transactional_producer),
    load("share", 3, queue_worker),
    load("commits", 1, committer),
    Load { node_settings: "log.dirs={dir}/data,{dir}/data-2", ..load("two-dirs", 1, SMALL) },
    Load { node_settings: STORE, topic_settings: TIERED, ..load("tiered", 1, lagging_reader) },
];

impl Load {
    /// Creates the topic, and connects the clients.
    pub fn clients(&self, server: &mut Server) -> io::Result<Vec<Client>> {
        let leaders =
            Connection::open(server.port())?.create(TOPIC, PARTITIONS, self.nodes, self.topic_settings)?;
        let Some(client) = self.client else { return fall_behind(server).map(|()| Vec::new()) };
        leaders.into_iter().enumerate().map(|(partition, leader)| client(leader, partition)).collect()
    }
}

/// Writes records while the first node is stopped, and starts it again.
fn fall_behind(server: &mut Server) -> io::Result<()> {
    const BATCHES: usize = 24;
    const ELECTION_MAX: Duration = Duration::from_secs(60);
    let ports = server.ports();
    server.fail(ports[0], Failure::Stop)?;
    let leaders = Connection::open(ports[1])?.wait_for_replicas(TOPIC, ports.len() - 1, ELECTION_MAX)?;
    produce_to_each(&leaders, TOPIC, &filled(1024, 1 << 20), Amount::exactly(BATCHES))?;
    server.bring_back(ports[0])
}

/// A step is the acknowledgement of a batch, while further ones are in flight.
fn producer(leader: u16, partition: usize, batch: &Batch) -> io::Result<Client> {
    let mut connection = Connection::open(leader)?;
    let frame = produce(TOPIC, &[partition], &batch.bytes);
    let mut missing = IN_FLIGHT;
    Ok(Box::new(move || {
        (0..missing).try_for_each(|_| connection.send(&frame))?;
        missing = 1;
        connection.produced()
    }))
}

/// A step is a transaction with one record.
fn transactional_producer(leader: u16, partition: usize) -> io::Result<Client> {
    let mut producer = transactions::Producer::new(leader, format!("producer-{partition}"))?;
    let mut connection = Connection::open(leader)?;
    Ok(Box::new(move || producer.commit(&mut connection, TOPIC, partition)))
}

/// A step writes a batch, acquires its records in a share group, and accepts those of the step before.
fn queue_worker(leader: u16, partition: usize) -> io::Result<Client> {
    let mut consumer = ShareConsumer::join(leader, TOPIC, partition)?;
    let mut connection = Connection::open(leader)?;
    let frame = produce(TOPIC, &[partition], &filled(1024, 16 << 10).bytes);
    // The group begins at the end of the log, so the first batches may come too early for it.
    const ATTEMPTS: usize = 60;
    Ok(Box::new(move || {
        for _ in 0..ATTEMPTS {
            connection.send(&frame)?;
            connection.produced()?;
            if consumer.poll()? {
                return Ok(());
            }
        }
        Err(io::Error::other("a share consumer gets no records"))
    }))
}

/// A step commits an offset for a group of its own.
fn committer(leader: u16, partition: usize) -> io::Result<Client> {
    let group = format!("group-{partition}");
    let mut connection = coordinator::find(leader, coordinator::GROUP, &group)?;
    Ok(Box::new(move || coordinator::commit(&mut connection, &group, TOPIC, partition)))
}

/// A step writes a batch, and reads an old one, which is soon in the store only.
fn lagging_reader(leader: u16, partition: usize) -> io::Result<Client> {
    let mut connection = Connection::open(leader)?;
    let batch = filled(1024, 64 << 10);
    let frame = produce(TOPIC, &[partition], &batch.bytes);
    /// This number of records is half of what the topic retains.
    const LAG_MAX: i64 = 16 << 10;
    let mut end = 0;
    Ok(Box::new(move || {
        connection.send(&frame)?;
        connection.produced()?;
        end += batch.records as i64;
        let mut response = connection.ask(&fetch(
            TOPIC,
            partition,
            (end / 4).max(end - LAG_MAX),
            batch.bytes.len() as i32,
            FETCH_WAIT,
        ))?;
        // The throttle time, and the one partition of the one topic.
        response.skip("iitii")?;
        check(response.i16()?)
    }))
}
