//! Reads all replicas at a limited rate, to find damage while other replicas still have the records.
//!
//! Damage counts as a failed read: see [`super::repairs`].

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use klamm_base::Now;
use klamm_base::owned::Mutex;
use klamm_log::{Scrub, Scrubbed};
use klamm_node_data::partitions::{Directory, Partition, in_directory};

use crate::broker::Broker;

/// Pause between two turns of a pass. Each turn reads the bytes of one second.
pub const TURN_PAUSE_MS: i64 = 1_000;
/// Maximum size of a step. A stop waits for one.
const STEP_BYTES_MAX: i64 = 1 << 20;
/// A smaller step counts as this much, so that the rate also limits the number of files that are opened.
const STEP_BYTES_MIN: i64 = 64 << 10;

/// Reads all replicas in the background to find damage.
#[derive(Default)]
pub struct Scrubber {
    /// One for each directory that is not finished.
    passes: Mutex<Vec<Pass>>,
    bytes: AtomicU64,
    damaged_segments: AtomicU64,
}

/// Totals since the start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScrubCounts {
    pub bytes: u64,
    /// A segment counts once in each pass.
    pub damaged_segments: u64,
}

/// One pass over the replicas that a directory had when it began.
struct Pass {
    directory: Arc<Directory>,
    waiting: Vec<Weak<Partition>>,
    partition: Weak<Partition>,
    scrub: Scrub,
    /// Bytes that may be read; negative after a batch that was larger.
    allowance: i64,
}

impl Scrubber {
    /// Continues the pass, or begins one. Returns true if it is not finished. Blocks on the disk.
    pub fn turn(&self, broker: &Broker, now: Now) -> bool {
        let rate = broker.common.settings().log.scrub_bytes_per_second;
        let mut passes = self.passes.lock();
        if rate == 0 {
            passes.clear();
        } else if passes.is_empty() {
            let partitions = broker.replicas.partitions.all();
            passes.extend(broker.replicas.directories.iter().map(|it| Pass::new(it, &partitions, now)));
        }
        for pass in passes.iter_mut().filter(|it| !it.directory.is_slow(now.mono)) {
            pass.allowance = pass.allowance.min(0) + rate;
            while pass.allowance > 0
                && !broker.common.is_stopping.load(Ordering::Relaxed)
                && let Some(Scrubbed { bytes, damage }) = pass.step()
            {
                self.bytes.fetch_add(bytes.into(), Ordering::Relaxed);
                self.damaged_segments.fetch_add(damage.is_some().into(), Ordering::Relaxed);
            }
        }
        passes.retain(|pass| !pass.is_done());
        !passes.is_empty()
    }

    pub fn counts(&self) -> ScrubCounts {
        ScrubCounts {
            bytes: self.bytes.load(Ordering::Relaxed),
            damaged_segments: self.damaged_segments.load(Ordering::Relaxed),
        }
    }
}

impl Pass {
    fn new(directory: &Arc<Directory>, partitions: &[Arc<Partition>], now: Now) -> Pass {
        let mut waiting: Vec<_> = in_directory(partitions, directory).map(Arc::downgrade).collect();
        // The first partition varies, because restarts may end every pass early.
        let first = (now.wall_ms.unsigned_abs() as usize).checked_rem(waiting.len()).unwrap_or(0);
        waiting.rotate_left(first);
        Pass {
            directory: directory.clone(),
            waiting,
            partition: Weak::new(),
            scrub: Scrub::default(),
            allowance: 0,
        }
    }

    fn is_done(&self) -> bool {
        self.directory.is_offline() || (self.scrub.is_done() && self.waiting.is_empty())
    }

    /// Checks the next batches, and reports damage to the directory. `None` when the pass is finished.
    fn step(&mut self) -> Option<Scrubbed> {
        while self.scrub.is_done() {
            self.partition = self.waiting.pop()?;
            self.scrub =
                self.partition.upgrade().and_then(|it| it.view()).map(|it| it.scrub()).unwrap_or_default();
        }
        if self.directory.is_offline() {
            return None;
        }
        let Scrubbed { bytes, damage } = self.scrub.step(self.allowance.min(STEP_BYTES_MAX) as u32);
        self.allowance -= i64::from(bytes).max(STEP_BYTES_MIN);
        // The files of a replica that was deleted or moved meanwhile are missing, not damaged.
        let Some(partition) = self.partition.upgrade().filter(|it| it.view().is_some()) else {
            self.scrub = Scrub::default();
            return Some(Scrubbed { bytes, damage: None });
        };
        if let Some(fault) = &damage {
            self.directory.failed_reads.lock().insert(partition.id, fault.clone());
        }
        Some(Scrubbed { bytes, damage })
    }
}
