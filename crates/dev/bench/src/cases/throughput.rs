//! Cases that keep a server busy, and measure its cost per unit of work.

use std::io;
use std::time::Instant;

use klamm_records::CompressionType;

use super::turn::{FLOWS, Figures, Turn, percentile};
use crate::load::batches::{Batch, compressed, filled};
use crate::load::connection::Setting;
use crate::load::flow::{self, Amount, Produced};
use crate::load::{handshakes, members, transactions};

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

pub const CPU_PER_GB: &str = "CPU s/GB";

pub fn produce(turn: &Turn<'_>, record: usize, size: usize) -> io::Result<Figures> {
    produce_batch(turn, &filled(record, size), &[])
}

pub fn produce_compressed(turn: &Turn<'_>, codec: CompressionType) -> io::Result<Figures> {
    produce_batch(turn, &compressed(codec), &[])
}

/// Sends batches with one codec to a topic whose `compression.type` is another.
pub fn recompress(turn: &Turn<'_>, from: CompressionType, to: CompressionType) -> io::Result<Figures> {
    produce_batch(turn, &compressed(from), &[("compression.type", to.name())])
}

fn produce_batch(turn: &Turn<'_>, batch: &Batch, settings: &[Setting]) -> io::Result<Figures> {
    let amount = Amount { times: turn.times(batch), within: turn.effort.produce_max };
    let leaders = turn.create_with(turn.topic, FLOWS, settings)?;
    let (mut produced, cpu) = turn.with_cpu(|| flow::produce_to_each(&leaders, turn.topic, batch, amount))?;
    turn.delete(turn.topic)?;
    let mut figures = per_gigabyte(&produced, cpu);
    figures.push(("p99 ms", percentile(&mut produced.latencies, 99)));
    Ok(figures)
}

pub fn produce_to_all(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let batch = filled(1024, 16 << 10);
    let times = turn.effort.flow_bytes / PARTITIONS / PRODUCERS / batch.bytes.len();
    let amount = Amount { times, within: turn.effort.produce_max };
    turn.with_topic(PARTITIONS, |leaders| {
        // Kafka's followers may begin to copy a new partition only after a second.
        flow::produce_to_each(leaders, turn.topic, &batch, Amount::exactly(1))?;
        let work = || flow::produce_to_all(leaders, turn.topic, PRODUCERS, &batch, amount);
        turn.with_cpu(work).map(|(produced, cpu)| per_gigabyte(&produced, cpu))
    })
}

fn per_gigabyte(produced: &Produced, cpu_seconds: f64) -> Figures {
    vec![(CPU_PER_GB, cpu_seconds / produced.gigabytes), ("s/GB", produced.seconds_per_gigabyte())]
}

pub fn consume(turn: &Turn<'_>, size: usize) -> io::Result<Figures> {
    let batch = filled(1024, size);
    let times = turn.times(&batch);
    turn.with_topic(FLOWS, |leaders| {
        let produced = flow::produce_to_each(leaders, turn.topic, &batch, Amount::exactly(times))?;
        let work = || flow::consume_each(leaders, turn.topic, &batch, times, PASSES);
        let (cpu, wall) = turn.costs(produced.gigabytes * PASSES as f64, work)?;
        Ok(vec![(CPU_PER_GB, cpu), ("s/GB", wall)])
    })
}

pub fn ping(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let work = || flow::ping_each(turn.server.port(), PINGERS, turn.effort.pings / PINGERS);
    let (cpu, wall) = turn.costs(turn.effort.pings as f64 / 1e6, work)?;
    Ok(vec![("CPU us", cpu), ("us", wall)])
}

pub fn spread(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let batch = filled(1024, 0);
    let send = |amount| flow::spread(turn.server.port(), turn.topic, SPREAD, &batch, amount);
    turn.with_topic(SPREAD, |_| {
        // The first request creates the files.
        send(Amount::exactly(1))?;
        let amount = Amount { times: turn.effort.spreads, within: turn.effort.produce_max };
        let (mut took, cpu) = turn.with_cpu(|| send(amount))?;
        Ok(vec![("CPU ms", cpu * 1e3 / took.len() as f64), ("ms", percentile(&mut took, 50))])
    })
}

pub fn handshakes(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let began = Instant::now();
    let work = || handshakes::repeat(turn.server.port(), CONNECTORS, turn.effort.handshakes_for);
    let (count, cpu) = turn.with_cpu(work)?;
    Ok(vec![("CPU us", cpu * 1e6 / count as f64), ("per s", count as f64 / began.elapsed().as_secs_f64())])
}

pub fn transactions(turn: &mut Turn<'_>) -> io::Result<Figures> {
    turn.with_topic(FLOWS, |leaders| {
        // The first one creates the topic of the coordinators.
        transactions::commit_each(leaders, turn.topic, 1)?;
        let work = || transactions::commit_each(leaders, turn.topic, turn.effort.transactions / FLOWS);
        let (cpu, wall) = turn.costs(turn.effort.transactions as f64 / 1e3, work)?;
        Ok(vec![("CPU ms", cpu), ("ms", wall)])
    })
}

pub fn group(turn: &mut Turn<'_>) -> io::Result<Figures> {
    turn.connect()?.create(turn.topic, MEMBERS, 1, turn.setting.as_slice())?;
    let (cpu, wall) = turn.costs(1.0, || members::join(turn.server.port(), turn.topic, MEMBERS))?;
    turn.delete(turn.topic)?;
    Ok(vec![("CPU s", cpu), ("s", wall)])
}
