//! Cases that compare a part of the work with what the machine can do.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::thread;
use std::time::Instant;

use super::throughput::CPU_PER_GB;
use super::turn::{FLOWS, Figures, Turn};
use crate::load::batches::filled;
use crate::load::flow::{self, Amount, IN_FLIGHT};

/// The processor time of a follower for each copied byte. For a server with one node, it is that for each produced byte.
pub fn follower(turn: &Turn<'_>, size: usize) -> io::Result<Figures> {
    let batch = filled(1024, size);
    let ports = turn.server.ports();
    turn.with_topic(FLOWS * ports.len(), |leaders| {
        // Only partitions of the last node get records, so the first node only copies.
        let led = leaders.iter().enumerate().filter(|(_, leader)| Some(*leader) == ports.last());
        let targets: Vec<_> = led.map(|(partition, leader)| (*leader, vec![partition])).collect();
        flow::produce_to(&targets, turn.topic, &batch, Amount::exactly(1))?;
        let before = turn.server.cpu_seconds_of_first()?;
        let amount = Amount { times: turn.times(&batch), within: turn.effort.produce_max };
        let produced = flow::produce_to(&targets, turn.topic, &batch, amount)?;
        Ok(vec![(CPU_PER_GB, (turn.server.cpu_seconds_of_first()? - before) / produced.gigabytes)])
    })
}

/// The time of `produce-1m`, divided by the time in which the benchmark itself writes and syncs the same batches.
pub fn against_disk(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let batch = filled(1024, 1 << 20);
    let times = turn.times(&batch);
    let produce =
        |leaders: &[u16]| flow::produce_to_each(leaders, turn.topic, &batch, Amount::exactly(times));
    let produced = turn.with_topic(FLOWS, produce)?;
    let paths: Vec<_> = (0..FLOWS).map(|number| turn.server.home().join(format!("disk-{number}"))).collect();
    let began = Instant::now();
    thread::scope(|scope| {
        let writers: Vec<_> =
            paths.iter().map(|path| scope.spawn(|| write_synced(path, &batch.bytes, times))).collect();
        writers.into_iter().try_for_each(|writer| writer.join().expect("no load panics"))
    })?;
    let of_disk = began.elapsed().as_secs_f64() / produced.gigabytes;
    paths.iter().try_for_each(fs::remove_file)?;
    Ok(vec![("s/GB of the disk", of_disk), ("time ÷ the disk's", produced.seconds_per_gigabyte() / of_disk)])
}

/// Syncs as rarely as a server could: after all batches that a producer has in flight.
fn write_synced(path: &Path, batch: &[u8], times: usize) -> io::Result<()> {
    let mut file = File::create(path)?;
    for written in 1..=times {
        file.write_all(batch)?;
        if written % IN_FLIGHT == 0 {
            file.sync_data()?;
        }
    }
    file.sync_data()
}
