//! Cases that send small records at a fixed rate, alone or next to other work, and measure their latency.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use super::turn::{FLOWS, Figures, Turn, percentile};
use crate::load::batches::filled;
use crate::load::flow::{self, Amount};
use crate::load::paced::{self, Paced};
use crate::server::Failure;

/// 1,000 records per second, which Kafka sustains on two cores.
const PACE: Duration = Duration::from_millis(1);
/// 100 records per second, which three nodes of Kafka sustain there.
const PACE_OF_CLUSTERS: Duration = Duration::from_millis(10);
/// `busy-disk` writes this many times the usual amount, because Linux keeps the first gigabytes in memory.
const BUSY_FACTOR: usize = 3;
/// Number of records that are sent before the load checks whether the copy is complete.
const PACED_AT_ONCE: usize = 100;
/// Time for which a node that misses data may copy it.
const CATCH_UP_MAX: Duration = Duration::from_secs(300);

pub fn end_to_end(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let record = filled(1024, 0);
    let (pace, count) = pace(turn);
    turn.with_topic(1, |leaders| {
        begin(leaders[0], turn.topic)?;
        let work = || {
            paced::end_to_end(Paced {
                port: leaders[0],
                topic: turn.topic,
                batch: &record,
                first: 1,
                every: pace,
                count,
            })
        };
        let (mut latencies, cpu) = turn.with_cpu(work)?;
        let p50 = percentile(&mut latencies, 50);
        let p99 = percentile(&mut latencies, 99);
        Ok(vec![("CPU us", cpu * 1e6 / count as f64), ("p50 ms", p50), ("p99 ms", p99)])
    })
}

/// Measures the acknowledgements of small records while other producers write large batches at full speed.
pub fn busy_disk(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let batch = filled(1024, 1 << 20);
    let amount = Amount { times: turn.times(&batch) * BUSY_FACTOR, within: turn.effort.produce_max };
    let (produced, mut latencies) = turn.with_topic(FLOWS, |leaders| {
        with_small_records(turn, || flow::produce_to_each(leaders, turn.topic, &batch, amount))
    })?;
    let p50 = percentile(&mut latencies, 50);
    let p99 = percentile(&mut latencies, 99);
    Ok(vec![("s/GB", produced.seconds_per_gigabyte()), ("p50 ms", p50), ("p99 ms", p99)])
}

/// Runs `work`, and returns the times until small records of another topic are acknowledged meanwhile.
pub fn with_small_records<T>(
    turn: &Turn<'_>,
    work: impl FnOnce() -> io::Result<T>,
) -> io::Result<(T, Vec<Duration>)> {
    let record = filled(1024, 0);
    let topic = paced_topic(turn);
    let (pace, _) = pace(turn);
    let leader = turn.create(&topic, 1)?[0];
    begin(leader, &topic)?;
    let done = beside(work, |is_done| paced::acknowledgements(leader, &topic, &record, pace, is_done))?;
    turn.delete(&topic)?;
    Ok(done)
}

/// Stops a node while data is written, and measures how long it takes to copy them when it is back. Meanwhile records of
/// another topic measure the latency that clients notice.
pub fn catch_up(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let record = filled(1024, 0);
    let paced_topic = paced_topic(turn);
    let (pace, count) = pace(turn);
    turn.create(&paced_topic, 1)?;
    let (missing, gigabytes) = write_without_a_node(turn)?;
    let others = turn.server.ports().len() - 1;
    let leader = turn.connect()?.wait_for_replicas(&paced_topic, others, CATCH_UP_MAX)?[0];
    begin(leader, &paced_topic)?;
    let run = |first, count| {
        paced::end_to_end(Paced {
            port: leader,
            topic: &paced_topic,
            batch: &record,
            first,
            every: pace,
            count,
        })
    };
    let mut before = run(1, count)?;
    let meanwhile = |is_copied: &AtomicBool| {
        let mut sent = Vec::new();
        while !is_copied.load(Ordering::Acquire) {
            let began = Instant::now();
            let latencies = run(1 + count + sent.len(), PACED_AT_ONCE)?;
            sent.extend((0..).zip(latencies).map(|(number, latency)| (began + pace * number, latency)));
        }
        Ok(sent)
    };
    let (copying, sent) = beside(|| copy(turn, missing), meanwhile)?;
    let during = sent.into_iter().filter(|(sent, _)| copying.contains(sent));
    let mut during: Vec<Duration> = during.map(|(_, latency)| latency).collect();
    [turn.topic, &paced_topic].into_iter().try_for_each(|topic| turn.delete(topic))?;
    let took = copying.end.duration_since(copying.start).as_secs_f64();
    let before = percentile(&mut before, 99);
    let during = percentile(&mut during, 99);
    Ok(vec![("s/GB", took / gigabytes), ("p99 ms before", before), ("p99 ms", during)])
}

/// Returns the port of the node that was stopped, and the gigabytes that it misses.
fn write_without_a_node(turn: &mut Turn<'_>) -> io::Result<(u16, f64)> {
    let batch = filled(1024, 1 << 20);
    let ports = turn.server.ports();
    turn.create(turn.topic, FLOWS)?;
    let missing = ports[ports.len() - 1];
    turn.server.fail(missing, Failure::Stop)?;
    let leaders = turn.connect()?.wait_for_replicas(turn.topic, ports.len() - 1, CATCH_UP_MAX)?;
    let produced = flow::produce_to_each(&leaders, turn.topic, &batch, Amount::exactly(turn.times(&batch)))?;
    Ok((missing, produced.gigabytes))
}

/// Starts the missing node. Returns the time from its first response until it is in sync.
fn copy(turn: &mut Turn<'_>, missing: u16) -> io::Result<Range<Instant>> {
    turn.server.bring_back(missing)?;
    let from = Instant::now();
    turn.connect()?.wait_for_replicas(turn.topic, turn.server.ports().len(), CATCH_UP_MAX)?;
    Ok(from..Instant::now())
}

/// Runs `work`, and on another thread `meanwhile`, whose flag is set when `work` is done.
pub fn beside<T, U: Send>(
    work: impl FnOnce() -> io::Result<T>,
    meanwhile: impl FnOnce(&AtomicBool) -> io::Result<U> + Send,
) -> io::Result<(T, U)> {
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let running = scope.spawn(|| meanwhile(&is_done));
        let done = work();
        is_done.store(true, Ordering::Release);
        let other = running.join().expect("no load panics");
        Ok((done?, other?))
    })
}

/// Writes the first record. Kafka's followers may begin to copy a new partition only after a second.
pub fn begin(leader: u16, topic: &str) -> io::Result<()> {
    flow::produce_to_each(&[leader], topic, &filled(1024, 0), Amount::exactly(1)).map(drop)
}

pub fn paced_topic(turn: &Turn<'_>) -> String {
    format!("{}-paced", turn.topic)
}

/// Interval and number of the records of `e2e`.
pub fn pace(turn: &Turn<'_>) -> (Duration, usize) {
    let pace = if turn.server.ports().len() == 1 { PACE } else { PACE_OF_CLUSTERS };
    (pace, (turn.effort.paced_for.as_nanos() / pace.as_nanos()) as usize)
}
