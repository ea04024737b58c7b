//! One connection: sends requests and receives their responses in order.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::time::{Duration, Instant};

use super::requests::{fetch, framed, request};
use super::socket::Socket;
use crate::words::{Take, api, malformed};

/// Maximum time without a response; then the benchmark fails.
const RESPONSE_MAX: Duration = Duration::from_secs(30);
/// Maximum time until a new topic can be used.
const CREATE_MAX: Duration = Duration::from_secs(240);
/// Time between two tries.
const PAUSE: Duration = Duration::from_millis(5);
const INVALID_REPLICATION_FACTOR: i16 = 38;

/// Name and value of a setting of a topic.
pub type Setting = (&'static str, &'static str);

pub struct Connection {
    pub socket: Socket,
    buffer: Vec<u8>,
}

impl Connection {
    pub fn open(port: u16) -> io::Result<Connection> {
        Ok(Connection { socket: Socket::open(port, RESPONSE_MAX)?, buffer: Vec::new() })
    }

    /// A second handle of the socket, to receive on another thread.
    pub fn try_clone(&self) -> io::Result<Connection> {
        Ok(Connection { socket: self.socket.try_clone()?, buffer: Vec::new() })
    }

    pub fn send(&mut self, frame: &[u8]) -> io::Result<()> {
        self.socket.write_all(frame)
    }

    /// Receives the next response; returns what follows its correlation id.
    pub fn receive(&mut self) -> io::Result<Take<'_>> {
        let mut len = [0; 4];
        self.socket.read_exact(&mut len)?;
        self.buffer.resize(u32::from_be_bytes(len) as usize, 0);
        self.socket.read_exact(&mut self.buffer)?;
        Ok(Take(self.buffer.get(4..).ok_or_else(malformed)?))
    }

    pub fn ask(&mut self, frame: &[u8]) -> io::Result<Take<'_>> {
        self.send(frame)?;
        self.receive()
    }

    /// Receives the next response to Produce.
    pub fn produced(&mut self) -> io::Result<()> {
        let mut take = self.receive()?;
        for _ in 0..take.len()? {
            take.text()?;
            for _ in 0..take.len()? {
                // Index; then offset, time, log start.
                take.i32()?;
                check(take.i16()?)?;
                take.skip("qqq")?;
            }
        }
        Ok(())
    }

    /// Receives the next response to Fetch up to its records, which stay in the socket. Returns their length.
    pub fn fetched(&mut self) -> io::Result<usize> {
        let mut head = [0; 8 + 4 + 4 + 2];
        self.socket.read_exact(&mut head)?;
        let name = Take(&head[16..]).i16()?;
        // One topic, one partition, no aborted transactions.
        self.buffer.resize(name as usize + 4 + 4 + 2 + 8 + 8 + 4 + 4, 0);
        self.socket.read_exact(&mut self.buffer)?;
        let mut take = Take(&self.buffer[name as usize + 8..]);
        check(take.i16()?)?;
        take.skip("qqi")?;
        take.len()
    }

    /// Creates a topic, and waits as [`Connection::wait_for_replicas`] does.
    pub fn create(
        &mut self,
        topic: &str,
        partitions: usize,
        replicas: usize,
        settings: &[Setting],
    ) -> io::Result<Vec<u16>> {
        let mut put = request(api::CREATE_TOPICS);
        put.i32(1).text(topic).i32(partitions as i32).i16(replicas as i16).i32(0);
        // Frees the disk space of deleted topics at once.
        put.i32(1 + settings.len() as i32).text("file.delete.delay.ms").text("0");
        for (name, value) in settings {
            put.text(name).text(value);
        }
        put.i32(30_000).i8(0);
        let create = framed(put);
        let began = Instant::now();
        loop {
            let mut take = self.ask(&create)?;
            take.skip("iit")?;
            match take.i16()? {
                // Some brokers of a new cluster are not registered yet.
                INVALID_REPLICATION_FACTOR if began.elapsed() < RESPONSE_MAX => std::thread::sleep(PAUSE),
                code => break check(code)?,
            }
        }
        self.wait_for_replicas(topic, replicas, CREATE_MAX)
    }

    /// Waits until each partition has `replicas` replicas in sync, and can be written and read. Returns the ports of
    /// the leaders.
    pub fn wait_for_replicas(&mut self, topic: &str, replicas: usize, max: Duration) -> io::Result<Vec<u16>> {
        let began = Instant::now();
        while began.elapsed() < max {
            match self.partitions(topic) {
                Ok(known) if known.iter().all(|it| it.in_sync == replicas) && serves(topic, &known) => {
                    return Ok(known.into_iter().map(|partition| partition.leader).collect());
                }
                Ok(_) | Err(_) => std::thread::sleep(PAUSE),
            }
        }
        Err(io::Error::other(format!("the replicas of {topic} are not in sync after {max:?}")))
    }

    /// The partitions of a topic; an error unless all have leaders.
    pub fn partitions(&mut self, topic: &str) -> io::Result<Vec<Partition>> {
        let mut put = request(api::METADATA);
        put.i32(1).text(topic);
        partitions(&mut self.ask(&framed(put))?)
    }

    /// An error unless the partition can be read.
    fn probe(&mut self, topic: &str, partition: usize) -> io::Result<()> {
        self.send(&fetch(topic, partition, 0, 0, Duration::ZERO))?;
        self.fetched().map(drop)
    }

    pub fn delete(&mut self, topic: &str) -> io::Result<()> {
        let mut put = request(api::DELETE_TOPICS);
        put.i32(1).text(topic).i32(30_000);
        let mut take = self.ask(&framed(put))?;
        take.skip("iit")?;
        check(take.i16()?)
    }
}

pub fn check(code: i16) -> io::Result<()> {
    match code {
        0 => Ok(()),
        code => Err(io::Error::other(format!("answered with error code {code}"))),
    }
}

/// Whether the leaders respond as such: brokers learn of their partitions at different times.
fn serves(topic: &str, partitions: &[Partition]) -> bool {
    let is_served = |(index, partition): (usize, &Partition)| {
        Connection::open(partition.leader).and_then(|mut leader| leader.probe(topic, index)).is_ok()
    };
    !partitions.is_empty() && partitions.iter().enumerate().all(is_served)
}

/// A partition as Metadata describes it.
pub struct Partition {
    /// Port of its leader.
    pub leader: u16,
    /// Size of the ISR.
    pub in_sync: usize,
}

fn partitions(take: &mut Take<'_>) -> io::Result<Vec<Partition>> {
    let mut ports = BTreeMap::new();
    for _ in 0..take.len()? {
        let id = take.i32()?;
        take.text()?;
        ports.insert(id, take.i32()? as u16);
        take.text()?;
    }
    take.i32()?;
    let mut partitions = BTreeMap::new();
    for _ in 0..take.len()? {
        take.skip("htb")?;
        for _ in 0..take.len()? {
            check(take.i16()?)?;
            let index = take.i32()?;
            let leader = take.i32()?;
            let mut ids = || {
                let count = take.len()?;
                take.bytes(4 * count).map(|_| count)
            };
            let _replicas = ids()?;
            let in_sync = ids()?;
            let leader = *ports.get(&leader).ok_or_else(malformed)?;
            partitions.insert(index, Partition { leader, in_sync });
        }
    }
    Ok(partitions.into_values().collect())
}
