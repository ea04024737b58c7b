//! Maximum load: each connection has a thread of its own, so that the server is always busy.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Read};
use std::sync::{Barrier, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use super::FETCH_WAIT;
use super::batches::Batch;
use super::connection::Connection;
use super::requests::{fetch, ping, produce};

/// Maximum number of requests in flight, the default of Kafka's producer.
pub const IN_FLIGHT: usize = 5;
/// Four times the default of Kafka's consumer for a partition, so that the server limits the rate.
const FETCH_BYTES: i32 = 4 << 20;

/// Number of requests of a producer. It sends fewer if the time is over before.
#[derive(Clone, Copy)]
pub struct Amount {
    pub times: usize,
    pub within: Duration,
}

impl Amount {
    pub fn exactly(times: usize) -> Amount {
        Amount { times, within: Duration::MAX }
    }

    /// One item for each request.
    fn requests(self) -> impl Iterator<Item = usize> {
        let began = Instant::now();
        (0..self.times).take_while(move |_| began.elapsed() < self.within)
    }
}

/// What all producers of a load have written.
#[derive(Default)]
pub struct Produced {
    took: Duration,
    pub gigabytes: f64,
    /// Time from the first byte of each request until its response was read.
    pub latencies: Vec<Duration>,
}

impl Produced {
    pub fn seconds_per_gigabyte(&self) -> f64 {
        self.took.as_secs_f64() / self.gigabytes
    }
}

/// Runs `work` at the same time on a connection to each of the ports; returns the elapsed time.
pub fn on_each(
    ports: &[u16],
    work: impl Fn(usize, Connection) -> io::Result<()> + Sync,
) -> io::Result<Duration> {
    let opened = ports.iter().map(|port| Connection::open(*port)).collect::<io::Result<Vec<_>>>()?;
    let began = Instant::now();
    // Starting hundreds of threads takes long while the first ones keep the processors busy.
    let work = &work;
    let all_started = &Barrier::new(ports.len());
    thread::scope(|scope| {
        let threads: Vec<_> = opened
            .into_iter()
            .enumerate()
            .map(|(number, connection)| {
                scope.spawn(move || {
                    all_started.wait();
                    work(number, connection)
                })
            })
            .collect();
        let join =
            |thread: thread::ScopedJoinHandle<'_, io::Result<()>>| thread.join().expect("no load panics");
        threads.into_iter().try_for_each(join)
    })?;
    Ok(began.elapsed())
}

/// Sends a frame again and again, with up to [`IN_FLIGHT`] requests in flight. Returns their latencies.
fn pipelined(connection: &mut Connection, frame: &[u8], amount: Amount) -> io::Result<Vec<Duration>> {
    let mut requests = amount.requests();
    let mut in_flight = VecDeque::new();
    let mut latencies = Vec::new();
    loop {
        while in_flight.len() < IN_FLIGHT && requests.next().is_some() {
            in_flight.push_back(Instant::now());
            connection.send(frame)?;
        }
        let Some(sent) = in_flight.pop_front() else { return Ok(latencies) };
        connection.produced()?;
        latencies.push(sent.elapsed());
    }
}

/// Runs a producer for each pair of a port and the partitions that each of its requests has the batch for.
pub fn produce_to(
    targets: &[(u16, Vec<usize>)],
    topic: &str,
    batch: &Batch,
    amount: Amount,
) -> io::Result<Produced> {
    let ports: Vec<u16> = targets.iter().map(|(port, _)| *port).collect();
    let all = Mutex::new(Produced::default());
    let took = on_each(&ports, |number, mut connection| {
        let partitions = &targets[number].1;
        let latencies = pipelined(&mut connection, &produce(topic, partitions, &batch.bytes), amount)?;
        let mut all = all.lock().unwrap_or_else(PoisonError::into_inner);
        all.gigabytes += (latencies.len() * partitions.len() * batch.bytes.len()) as f64 / 1e9;
        all.latencies.extend(latencies);
        Ok(())
    })?;
    Ok(Produced { took, ..all.into_inner().unwrap_or_else(PoisonError::into_inner) })
}

/// Runs one producer per partition, at its leader.
pub fn produce_to_each(leaders: &[u16], topic: &str, batch: &Batch, amount: Amount) -> io::Result<Produced> {
    let targets: Vec<_> = leaders.iter().enumerate().map(|(at, leader)| (*leader, vec![at])).collect();
    produce_to(&targets, topic, batch, amount)
}

/// Runs `producers` producers with a connection to each leader. As Kafka's producer does under load, each request has a
/// batch for every partition of its leader.
pub fn produce_to_all(
    leaders: &[u16],
    topic: &str,
    producers: usize,
    batch: &Batch,
    amount: Amount,
) -> io::Result<Produced> {
    let mut partitions: BTreeMap<u16, Vec<usize>> = BTreeMap::new();
    leaders.iter().enumerate().for_each(|(at, leader)| partitions.entry(*leader).or_default().push(at));
    let targets: Vec<_> = (0..producers).flat_map(|_| partitions.clone()).collect();
    produce_to(&targets, topic, batch, amount)
}

/// Runs one consumer per partition; each reads the records of [`produce_to_each`] `passes` times.
pub fn consume_each(
    leaders: &[u16],
    topic: &str,
    batch: &Batch,
    times: usize,
    passes: usize,
) -> io::Result<Duration> {
    on_each(leaders, |partition, mut connection| {
        let mut sink = vec![0; 1 << 20];
        let end = (times * batch.records) as i64;
        for _ in 0..passes {
            let mut offset = 0;
            while offset < end {
                connection.send(&fetch(topic, partition, offset, FETCH_BYTES, FETCH_WAIT))?;
                let bytes = connection.fetched()?;
                drain(&mut connection, &mut sink, bytes)?;
                // The last batch may be incomplete; the next fetch returns it again.
                offset += (bytes / batch.bytes.len() * batch.records) as i64;
            }
        }
        Ok(())
    })
}

fn drain(connection: &mut Connection, sink: &mut [u8], bytes: usize) -> io::Result<()> {
    let mut left = bytes;
    while left > 0 {
        let most = left.min(sink.len());
        match connection.socket.read(&mut sink[..most])? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            read => left -= read,
        }
    }
    Ok(())
}

/// Sends ApiVersions requests, one at a time on each connection.
pub fn ping_each(port: u16, connections: usize, times: usize) -> io::Result<Duration> {
    on_each(&vec![port; connections], |_, mut connection| {
        let frame = ping();
        (0..times).try_for_each(|_| connection.ask(&frame).map(drop))
    })
}

/// Sends requests with a batch for every partition of a topic, one at a time; returns the time that each took.
pub fn spread(
    port: u16,
    topic: &str,
    partitions: usize,
    batch: &Batch,
    amount: Amount,
) -> io::Result<Vec<Duration>> {
    let mut connection = Connection::open(port)?;
    let all: Vec<usize> = (0..partitions).collect();
    let frame = produce(topic, &all, &batch.bytes);
    let once = |_| {
        let began = Instant::now();
        connection.send(&frame)?;
        connection.produced()?;
        Ok(began.elapsed())
    };
    amount.requests().map(once).collect()
}
