//! Cases that measure the acknowledgements of small records while the server compacts or deletes another topic.

use std::time::{Duration, Instant};
use std::{fs, io, thread};

use super::latency::with_small_records;
use super::turn::{FLOWS, Figures, Turn, percentile};
use crate::load::batches::{filled, keyed};
use crate::load::connection::Setting;
use crate::load::flow::{self, Amount};
use crate::load::requests::produce;

const COMPACTED: [Setting; 2] = [("cleanup.policy", "compact"), ("segment.ms", "600000")];
/// Records of this age are beyond `segment.ms`.
const OLD: Duration = Duration::from_secs(1_200);
/// Number of records in a batch of `compaction`. The next batch repeats half of their keys.
const KEYS: usize = 512;
const COMPACTION_MAX: Duration = Duration::from_secs(120);

/// Fills one segment. A newer record completes it, and the cleaner copies half of it.
pub fn compaction(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let mut producer = turn.connect()?;
    let settings = [&COMPACTED, turn.setting.as_slice()].concat();
    producer.create(turn.topic, 1, 1, &settings)?;
    let mut write = |first: usize, age: Duration| {
        producer.send(&produce(turn.topic, &[0], &keyed(first..first + KEYS, age).bytes))?;
        producer.produced()
    };
    (0..turn.effort.flow_bytes >> 20).try_for_each(|batch| write(batch * KEYS / 2, OLD))?;
    let size = || fs::metadata(turn.server.first_segment(turn.topic)).map(|found| found.len());
    let before = size()?;
    let mut took = Duration::ZERO;
    let mut figures = measure(turn, || {
        write(0, Duration::ZERO)?;
        let began = Instant::now();
        // The file is missing for a moment while it is replaced.
        while !size().is_ok_and(|size| size < before) {
            if began.elapsed() > COMPACTION_MAX {
                return Err(io::Error::other(format!("not compacted after {COMPACTION_MAX:?}")));
            }
            thread::sleep(Duration::from_millis(20));
        }
        took = began.elapsed();
        Ok(())
    })?;
    figures.push(("s/GB", took.as_secs_f64() * 1e9 / before as f64));
    turn.delete(turn.topic)?;
    Ok(figures)
}

pub fn deletion(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let batch = filled(1024, 1 << 20);
    let leaders = turn.create(turn.topic, FLOWS)?;
    flow::produce_to_each(&leaders, turn.topic, &batch, Amount::exactly(turn.times(&batch)))?;
    measure(turn, || turn.delete(turn.topic))
}

fn measure(turn: &Turn<'_>, work: impl FnOnce() -> io::Result<()>) -> io::Result<Figures> {
    let ((), mut latencies) = with_small_records(turn, work)?;
    Ok(vec![("p50 ms", percentile(&mut latencies, 50)), ("p99 ms", percentile(&mut latencies, 99))])
}
