//! The measurements. Each case deletes the topics that it creates.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use crate::load::batches::{Batch, filled};
use crate::load::connection::Connection;
use crate::load::{failover, flow, handshakes, members, paced, transactions};
use crate::server::{Failure, Server};

/// Amount of work in a round.
#[derive(Clone, Copy)]
pub struct Effort {
    /// Bytes of records that all producers of a case send.
    flow_bytes: usize,
    /// Number of requests of `ping`.
    pings: usize,
    /// Number of requests of `spread-1000`.
    spreads: usize,
    /// Number of transactions.
    transactions: usize,
    /// Duration of `e2e`.
    paced_for: Duration,
    /// Duration of `handshakes`.
    handshakes_for: Duration,
}

/// The servers that a case can run on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum On {
    Any,
    OneNode,
    Cluster,
    Tls,
}

impl On {
    pub fn fits(self, nodes: usize, tls: bool) -> bool {
        match self {
            On::Any => true,
            On::OneNode => nodes == 1,
            On::Cluster => nodes > 1,
            On::Tls => tls,
        }
    }
}

impl Effort {
    pub const FULL: Effort = Effort {
        flow_bytes: 1 << 30,
        pings: 120_000,
        spreads: 100,
        transactions: 4_000,
        paced_for: Duration::from_secs(10),
        handshakes_for: Duration::from_secs(4),
    };
    /// Encryption takes time; with these amounts a run next to Kafka should take less than four minutes on two cores.
    pub const TLS: Effort =
        Effort { flow_bytes: 512 << 20, paced_for: Duration::from_secs(5), ..Effort::FULL };
    /// Processor time is reported in hundredths of a second; a shorter round is too inaccurate.
    pub const SHORT: Effort = Effort {
        flow_bytes: 256 << 20,
        pings: 32_000,
        spreads: 40,
        transactions: 1_000,
        paced_for: Duration::from_millis(1_500),
        handshakes_for: Duration::from_secs(1),
    };
}

/// Names with units, and values. Lower is better, except for rates (`per s`).
pub type Figures = Vec<(&'static str, f64)>;

pub struct Case {
    pub name: &'static str,
    pub on: On,
    pub run: fn(&mut Server, &str, Effort) -> io::Result<Figures>,
}

pub const CASES: [Case; 16] = [
    // First, because it restarts the server.
    Case { name: "start", on: On::OneNode, run: start },
    Case { name: "produce-all", on: On::Cluster, run: produce_to_all },
    Case {
        name: "produce-16k",
        on: On::OneNode,
        run: |server, topic, effort| produce(server, topic, effort, 1024, 16 << 10),
    },
    Case {
        name: "produce-1m",
        on: On::Any,
        run: |server, topic, effort| produce(server, topic, effort, 1024, 1 << 20),
    },
    Case {
        name: "small-records",
        on: On::OneNode,
        run: |server, topic, effort| produce(server, topic, effort, 100, 16 << 10),
    },
    Case {
        name: "consume-16k",
        on: On::Any,
        run: |server, topic, effort| consume(server, topic, effort, 16 << 10),
    },
    Case {
        name: "consume-1m",
        on: On::Any,
        run: |server, topic, effort| consume(server, topic, effort, 1 << 20),
    },
    Case { name: "ping", on: On::OneNode, run: ping },
    Case { name: "spread-1000", on: On::OneNode, run: spread },
    Case { name: "e2e", on: On::Any, run: end_to_end },
    Case { name: "handshakes", on: On::Tls, run: handshakes },
    Case { name: "transactions", on: On::Cluster, run: transactions },
    Case { name: "group-1000", on: On::Cluster, run: |server, topic, _| group(server, topic) },
    Case { name: "catch-up", on: On::Cluster, run: catch_up },
    Case {
        name: "stop-leader",
        on: On::Cluster,
        run: |server, topic, _| lose_leader(server, topic, Failure::Stop),
    },
    Case {
        name: "kill-leader",
        on: On::Cluster,
        run: |server, topic, _| lose_leader(server, topic, Failure::Kill),
    },
];

/// The cases that run with TLS unless others are named.
pub const TLS_CASES: [&str; 5] = ["produce-16k", "produce-1m", "consume-16k", "e2e", "handshakes"];

/// Number of producers or consumers, each with its own partition.
const FLOWS: usize = 4;
/// Number of times that consumers read the data, because reading is fast.
const PASSES: usize = 4;
/// Number of producers of `produce-all`, and of the partitions that they write to.
const PRODUCERS: usize = 2;
const PARTITIONS: usize = 30;
/// Number of connections of `ping`.
const PINGERS: usize = 8;
/// Number of clients of `handshakes`.
const CONNECTORS: usize = 8;
/// Number of partitions in a request of `spread-1000`.
const SPREAD: usize = 1000;
/// Number of members of `group-1000`, and of partitions.
const MEMBERS: usize = 1000;
/// 1,000 records per second, which Kafka sustains on two cores.
const PACE: Duration = Duration::from_millis(1);
/// 100 records per second, which three nodes of Kafka sustain there.
const PACE_OF_CLUSTERS: Duration = Duration::from_millis(10);

const CPU_PER_GB: &str = "CPU s/GB";

fn times(effort: Effort, batch: &Batch) -> usize {
    (effort.flow_bytes / FLOWS / batch.bytes.len()).max(1)
}

/// Runs `work` with the ports of the leaders of a new topic, which has a replica on each node.
fn with_topic<T>(
    server: &Server,
    topic: &str,
    partitions: usize,
    work: impl FnOnce(&[u16]) -> io::Result<T>,
) -> io::Result<T> {
    let mut connection = Connection::open(server.port())?;
    let leaders = connection.create(topic, partitions, server.ports().len())?;
    let done = work(&leaders)?;
    connection.delete(topic)?;
    Ok(done)
}

/// Processor time and elapsed time per unit of work.
fn costs(server: &Server, units: f64, work: impl FnOnce() -> io::Result<Duration>) -> io::Result<(f64, f64)> {
    let before = server.cpu_seconds()?;
    let took = work()?;
    Ok(((server.cpu_seconds()? - before) / units, took.as_secs_f64() / units))
}

fn produce(
    server: &mut Server,
    topic: &str,
    effort: Effort,
    record: usize,
    size: usize,
) -> io::Result<Figures> {
    let batch = filled(record, size);
    let times = times(effort, &batch);
    let gigabytes = (FLOWS * times * batch.bytes.len()) as f64 / 1e9;
    with_topic(server, topic, FLOWS, |leaders| {
        let work = || flow::produce_to_each(leaders, topic, &batch, times);
        let (cpu, wall) = costs(server, gigabytes, work)?;
        Ok(vec![(CPU_PER_GB, cpu), ("s/GB", wall)])
    })
}

fn produce_to_all(server: &mut Server, topic: &str, effort: Effort) -> io::Result<Figures> {
    let batch = filled(1024, 16 << 10);
    let times = (effort.flow_bytes / PARTITIONS / batch.bytes.len()).max(PRODUCERS);
    let gigabytes = (PARTITIONS * times * batch.bytes.len()) as f64 / 1e9;
    with_topic(server, topic, PARTITIONS, |leaders| {
        let work = || flow::produce_to_all(leaders, topic, PRODUCERS, &batch, times);
        let (cpu, wall) = costs(server, gigabytes, work)?;
        Ok(vec![(CPU_PER_GB, cpu), ("s/GB", wall)])
    })
}

fn consume(server: &mut Server, topic: &str, effort: Effort, size: usize) -> io::Result<Figures> {
    let batch = filled(1024, size);
    let times = times(effort, &batch);
    let gigabytes = (FLOWS * times * PASSES * batch.bytes.len()) as f64 / 1e9;
    with_topic(server, topic, FLOWS, |leaders| {
        flow::produce_to_each(leaders, topic, &batch, times)?;
        let work = || flow::consume_each(leaders, topic, &batch, times, PASSES);
        let (cpu, wall) = costs(server, gigabytes, work)?;
        Ok(vec![(CPU_PER_GB, cpu), ("s/GB", wall)])
    })
}

fn ping(server: &mut Server, _topic: &str, effort: Effort) -> io::Result<Figures> {
    let units = effort.pings as f64 / 1e6;
    let work = || flow::ping_each(server.port(), PINGERS, effort.pings / PINGERS);
    let (cpu, wall) = costs(server, units, work)?;
    Ok(vec![("CPU us", cpu), ("us", wall)])
}

fn spread(server: &mut Server, topic: &str, effort: Effort) -> io::Result<Figures> {
    let batch = filled(1024, 0);
    with_topic(server, topic, SPREAD, |_| {
        // The first request creates the files.
        flow::spread(server.port(), topic, SPREAD, &batch, 1)?;
        let before = server.cpu_seconds()?;
        let mut took = flow::spread(server.port(), topic, SPREAD, &batch, effort.spreads)?;
        let cpu = (server.cpu_seconds()? - before) * 1e3 / effort.spreads as f64;
        Ok(vec![("CPU ms", cpu), ("ms", percentile(&mut took, 50))])
    })
}

fn end_to_end(server: &mut Server, topic: &str, effort: Effort) -> io::Result<Figures> {
    let batch = filled(1024, 0);
    with_topic(server, topic, 1, |leaders| {
        // Kafka's followers may begin to copy a new partition only after a second.
        flow::produce_to_each(leaders, topic, &batch, 1)?;
        let before = server.cpu_seconds()?;
        let (pace, count) = paced(server, effort.paced_for);
        let mut latencies = paced::end_to_end(leaders[0], topic, &batch, 1, pace, count)?;
        let cpu = (server.cpu_seconds()? - before) * 1e6 / count as f64;
        let (p50, p99) = (percentile(&mut latencies, 50), percentile(&mut latencies, 99));
        Ok(vec![("CPU us", cpu), ("p50 ms", p50), ("p99 ms", p99)])
    })
}

fn handshakes(server: &mut Server, _topic: &str, effort: Effort) -> io::Result<Figures> {
    let (before, began) = (server.cpu_seconds()?, Instant::now());
    let count = handshakes::repeat(server.port(), CONNECTORS, effort.handshakes_for)? as f64;
    let rate = count / began.elapsed().as_secs_f64();
    Ok(vec![("CPU us", (server.cpu_seconds()? - before) * 1e6 / count), ("per s", rate)])
}

fn transactions(server: &mut Server, topic: &str, effort: Effort) -> io::Result<Figures> {
    with_topic(server, topic, FLOWS, |leaders| {
        // The first one creates the topic of the coordinators.
        transactions::commit_each(leaders, topic, 1)?;
        let work = || transactions::commit_each(leaders, topic, effort.transactions / FLOWS);
        let (cpu, wall) = costs(server, effort.transactions as f64 / 1e3, work)?;
        Ok(vec![("CPU ms", cpu), ("ms", wall)])
    })
}

fn group(server: &mut Server, topic: &str) -> io::Result<Figures> {
    let mut connection = Connection::open(server.port())?;
    connection.create(topic, MEMBERS, 1)?;
    let (cpu, wall) = costs(server, 1.0, || members::join(server.port(), topic, MEMBERS))?;
    connection.delete(topic)?;
    Ok(vec![("CPU s", cpu), ("s", wall)])
}

/// Number of records that are sent before the load checks whether the copy is complete.
const PACED_AT_ONCE: usize = 300;
/// Time for which a node that misses data may copy it.
const CATCH_UP_MAX: Duration = Duration::from_secs(300);

/// Stops a node while data is written, and measures how long it takes to copy them when it is back. Meanwhile records of
/// another topic measure the latency that clients notice.
fn catch_up(server: &mut Server, topic: &str, effort: Effort) -> io::Result<Figures> {
    let (batch, record, ports) = (filled(1024, 1 << 20), filled(1024, 0), server.ports());
    let (times, paced_topic) = (times(effort, &batch), format!("{topic}-paced"));
    let gigabytes = (FLOWS * times * batch.bytes.len()) as f64 / 1e9;
    let mut connection = Connection::open(server.port())?;
    connection.create(topic, FLOWS, ports.len())?;
    connection.create(&paced_topic, 1, ports.len())?;
    let missing = ports[ports.len() - 1];
    server.fail(missing, Failure::Stop)?;
    let leaders = connection.wait_for_replicas(topic, ports.len() - 1, CATCH_UP_MAX)?;
    flow::produce_to_each(&leaders, topic, &batch, times)?;
    let leader = connection.wait_for_replicas(&paced_topic, ports.len() - 1, CATCH_UP_MAX)?[0];
    flow::produce_to_each(&[leader], &paced_topic, &record, 1)?;
    let (pace, count) = paced(server, effort.paced_for);
    let run = |first, count| paced::end_to_end(leader, &paced_topic, &record, first, pace, count);
    let mut before = run(1, count)?;
    let is_copied = AtomicBool::new(false);
    let (copying, latencies) = thread::scope(|scope| {
        let running = scope.spawn(|| {
            let (mut sent, mut first) = (Vec::new(), 1 + count);
            while !is_copied.load(Ordering::Acquire) {
                let began = Instant::now();
                let latencies = run(first, PACED_AT_ONCE)?;
                sent.extend((0..).zip(latencies).map(|(number, latency)| (began + pace * number, latency)));
                first += PACED_AT_ONCE;
            }
            Ok::<_, io::Error>(sent)
        });
        let mut copy = || {
            server.bring_back(missing)?;
            let from = Instant::now();
            connection.wait_for_replicas(topic, ports.len(), CATCH_UP_MAX)?;
            Ok::<_, io::Error>(from..Instant::now())
        };
        let copying = copy();
        is_copied.store(true, Ordering::Release);
        (copying, running.join().expect("no load panics"))
    });
    let (copying, latencies) = (copying?, latencies?);
    let during = latencies.into_iter().filter(|(sent, _)| copying.contains(sent));
    let mut during: Vec<Duration> = during.map(|(_, latency)| latency).collect();
    connection.delete(topic)?;
    connection.delete(&paced_topic)?;
    let took = copying.end.duration_since(copying.start).as_secs_f64();
    let (before, during) = (percentile(&mut before, 99), percentile(&mut during, 99));
    Ok(vec![("s/GB", took / gigabytes), ("p99 ms before", before), ("p99 ms", during)])
}

/// Lets the leader of a partition fail, and starts it again.
fn lose_leader(server: &mut Server, topic: &str, failure: Failure) -> io::Result<Figures> {
    let (batch, ports) = (filled(1024, 0), server.ports());
    let mut connection = Connection::open(server.port())?;
    // The first node is the controller.
    let mut number = 0;
    let (topic, leader) = loop {
        let topic = format!("{topic}-{number}");
        let leader = connection.create(&topic, 1, ports.len())?[0];
        if leader != server.port() {
            break (topic, leader);
        }
        connection.delete(&topic)?;
        number += 1;
    };
    let pause = failover::longest_pause(&ports, &topic, &batch, || server.fail(leader, failure))?;
    server.bring_back(leader)?;
    connection.wait_for_replicas(&topic, ports.len(), CATCH_UP_MAX)?;
    connection.delete(&topic)?;
    Ok(vec![("s", pause.as_secs_f64())])
}

/// Interval and number of the records that are sent for some time.
fn paced(server: &Server, time: Duration) -> (Duration, usize) {
    let pace = if server.ports().len() == 1 { PACE } else { PACE_OF_CLUSTERS };
    (pace, (time.as_nanos() / pace.as_nanos()) as usize)
}

fn start(server: &mut Server, _topic: &str, _effort: Effort) -> io::Result<Figures> {
    server.restart()?;
    Ok(vec![("ms", server.start_took.as_secs_f64() * 1e3)])
}

/// A percentile of `times` in milliseconds.
fn percentile(times: &mut [Duration], percent: usize) -> f64 {
    times.sort_unstable();
    let at = (times.len() * percent / 100).min(times.len().saturating_sub(1));
    times.get(at).map_or(0.0, |time| time.as_secs_f64() * 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_one_of_the_times() {
        let mut times: Vec<_> = (1..=100).rev().map(Duration::from_millis).collect();
        assert_eq!((percentile(&mut times, 50), percentile(&mut times, 99)), (51.0, 100.0));
        assert_eq!(percentile(&mut [Duration::from_millis(3)], 99), 3.0);
        assert_eq!(percentile(&mut [], 50), 0.0);
    }
}
