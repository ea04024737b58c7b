//! The latency of new records while consumers read old ones, from the page cache and from the disk.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::latency::{begin, beside, pace, paced_topic};
use super::turn::{FLOWS, Figures, Turn, percentile};
use crate::load::batches::filled;
use crate::load::flow::{self, Amount};
use crate::load::paced::{self, Paced};

pub fn reader(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let turn = &*turn;
    let old = filled(1024, 256 << 10);
    let record = filled(1024, 0);
    let times = turn.times(&old);
    let topic = paced_topic(turn);
    let (every, count) = pace(turn);
    let port = turn.create(&topic, 1)?[0];
    begin(port, &topic)?;
    let figures = turn.with_topic(FLOWS, |leaders| {
        let gigabytes = flow::produce_to_each(leaders, turn.topic, &old, Amount::exactly(times))?.gigabytes;
        turn.server.sync_files(turn.topic)?;
        // Returns the p99 of the new records, and the seconds per gigabyte of the old ones.
        let measure = |first: usize, is_cold: bool| -> io::Result<(f64, f64)> {
            let read_old = |is_done: &AtomicBool| {
                let mut took = Duration::ZERO;
                let mut passes = 0.0;
                while passes == 0.0 || !is_done.load(Ordering::Acquire) {
                    if is_cold {
                        turn.server.evict_files(turn.topic)?;
                    }
                    took += flow::consume_each(leaders, turn.topic, &old, times, 1)?;
                    passes += 1.0;
                }
                Ok(took.as_secs_f64() / passes / gigabytes)
            };
            let new = Paced { port, topic: &topic, batch: &record, first, every, count };
            let (mut latencies, rate) = beside(|| paced::end_to_end(new), read_old)?;
            Ok((percentile(&mut latencies, 99), rate))
        };
        let (warm, _) = measure(1, false)?;
        let (cold, rate) = measure(1 + count, true)?;
        Ok(vec![("s/GB", rate), ("p99 ms", cold), ("p99 ms, cached", warm)])
    })?;
    turn.delete(&topic)?;
    Ok(figures)
}
