//! One log directory: its identity, its one writer, and whether it is still good.
//!
//! * `space` – whether it is full; `stall_detector` – whether it is slow or stalled
//! * [`checkpoints`] – its offset files; [`deletion_queue`] – removes deleted files
//! * [`placement`] – in which directory a new log is created; [`planned`] – replicas that do not exist yet
//! * [`moves`] – replicas that move between log directories; [`moving`] – copies one; [`balancer`] – chooses some
//! * [`strays`] – directories that are set aside, and their way back

pub mod balancer;
pub mod checkpoints;
pub mod deletion_queue;
pub mod moves;
pub mod moving;
pub mod placement;
pub(crate) mod planned;
mod space;
mod stall_detector;
pub mod strays;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use klamm_base::owned::{Mutex, MutexGuard};
use klamm_base::{Mono, TopicIdPartition, Uuid};
use klamm_log::{Checkpoint, Done, LogDir, LogFault, Writer, Writes};
use klamm_node_host::waiting::slow_work::SlowWorkQueue;
use klamm_replica::Acknowledge;

pub use self::space::Claim;
use self::space::Space;
use super::Partition;
pub use stall_detector::CHECK_MS;
use stall_detector::StallDetector;

/// The owner of the log that a write belongs to.
#[derive(Clone)]
pub enum LogOwner {
    Partition(Arc<Partition>),
    /// The metadata log.
    Metadata,
}

/// A log directory in use.
pub struct Directory {
    pub log_dir: LogDir,
    pub id: Uuid,
    pub writer: Writer<LogOwner>,
    pub space: Space,
    pub writes: StallDetector,
    pub syncs: StallDetector,
    /// The number of threads that complete the requests of a sync, and will look for the next one in a moment.
    pub ending_syncs: AtomicUsize,
    /// Maximum number of bytes that wait for slow writes.
    pub waiting_bytes_max: AtomicU64,
    /// Partitions in which a read has failed since the last check.
    pub failed_reads: Mutex<BTreeMap<TopicIdPartition, LogFault>>,
    /// Reads of fetches that have to wait for this disk.
    pub reads: Arc<SlowWorkQueue>,
    /// The checkpoints may name deleted partitions, because they could not be written.
    pub has_old_names: AtomicBool,
    /// The checkpoint of topic ids may lack partitions.
    pub has_new_logs: AtomicBool,
    /// Number of logs in the directory: new logs are created where there are fewest.
    logs: AtomicUsize,
    /// DeleteRecords wants log starts of its partitions to move.
    starts_claimed: AtomicBool,
    /// Whether an offset of a partition has moved since each checkpoint was last written.
    has_moved: [AtomicBool; CHECKPOINTS.len()],
    checkpoints: Mutex<()>,
}

/// The checkpoints that are written from what the partitions know; the cleaner writes its own.
pub const CHECKPOINTS: [Checkpoint; 3] =
    [Checkpoint::RecoveryPoint, Checkpoint::LogStart, Checkpoint::HighWatermark];

impl Directory {
    pub fn new(log_dir: LogDir, id: Uuid) -> Directory {
        Directory {
            log_dir,
            id,
            writer: Writer::new(),
            space: Space::default(),
            writes: StallDetector::default(),
            syncs: StallDetector::default(),
            ending_syncs: AtomicUsize::new(0),
            waiting_bytes_max: AtomicU64::new(u64::MAX),
            failed_reads: Mutex::default(),
            reads: Arc::default(),
            has_old_names: AtomicBool::new(false),
            has_new_logs: AtomicBool::new(false),
            logs: AtomicUsize::new(0),
            starts_claimed: AtomicBool::new(false),
            has_moved: Default::default(),
            checkpoints: Mutex::new(()),
        }
    }

    /// This new directory with a writer for the number of threads in the settings.
    pub fn for_workers(self, workers: usize) -> Directory {
        Directory { writer: Writer::for_workers(workers), ..self }
    }

    pub fn path(&self) -> &Path {
        self.log_dir.path()
    }

    /// A partition wants its log to begin later than it does.
    pub fn claim_start(&self) {
        self.starts_claimed.store(true, Ordering::Release);
    }

    pub fn has_claimed_starts(&self) -> bool {
        self.starts_claimed.load(Ordering::Acquire)
    }

    pub fn take_claimed_starts(&self) -> bool {
        self.starts_claimed.swap(false, Ordering::AcqRel)
    }

    /// A partition's offsets differ from the checkpoints.
    pub fn offsets_moved(&self) {
        // Every append calls this, so it writes to the shared cache line only if it must.
        for has_moved in self.has_moved.iter().filter(|has_moved| !has_moved.load(Ordering::SeqCst)) {
            has_moved.store(true, Ordering::SeqCst);
        }
    }

    /// Whether offsets have changed since the checkpoint was written. Called once before each write.
    pub fn take_moved(&self, which: Checkpoint) -> bool {
        let at = CHECKPOINTS.iter().position(|other| *other == which);
        at.is_some_and(|at| self.has_moved[at].swap(false, Ordering::SeqCst))
    }

    /// Held while a checkpoint is read and replaced. Housekeeping and the deletion of topics both do this, and would
    /// use the same temporary file. It is taken before the lock of a partition.
    pub(crate) fn write_checkpoints_alone(&self) -> MutexGuard<'_, ()> {
        self.checkpoints.lock()
    }

    pub fn logs(&self) -> usize {
        self.logs.load(Ordering::Relaxed)
    }

    /// A partition of this directory has come into the table.
    pub(crate) fn log_added(&self) {
        self.logs.fetch_add(1, Ordering::Relaxed);
        self.has_new_logs.store(true, Ordering::Release);
    }

    /// A partition of this directory has left the table.
    pub(crate) fn log_removed(&self) {
        self.logs.fetch_sub(1, Ordering::Relaxed);
    }

    /// Counts a batch that a leader appends; false when the directory is full, stalled, or slow with a long queue.
    pub fn admits(&self, bytes: usize, claim: Claim, acknowledge: Acknowledge, now: Mono) -> bool {
        let has_long_queue = || self.writer.waiting_bytes() > self.waiting_bytes_max.load(Ordering::Relaxed);
        let is_busy = self.stalls(acknowledge) || (self.writes.is_slow(now) && has_long_queue());
        !is_busy && self.space.take(bytes, claim)
    }

    /// Asks the file system for its free space.
    pub fn measure(&self) {
        let waiting = self.writer.waiting_bytes();
        self.space.measured(self.log_dir.space().ok(), waiting);
    }

    /// A full directory may have no writes, after which it would be measured.
    pub fn waits_for_measurement(&self) -> bool {
        self.space.is_full() && self.space.is_measurement_due()
    }

    pub fn is_slow(&self, now: Mono) -> bool {
        self.writes.is_slow(now) || self.syncs.is_slow(now)
    }

    pub fn is_stalled(&self) -> bool {
        self.stalls(Acknowledge::Durable)
    }

    /// Whether partitions that acknowledge in this way cannot make progress.
    pub(crate) fn stalls(&self, acknowledge: Acknowledge) -> bool {
        self.writes.is_stalled() || (acknowledge == Acknowledge::Durable && self.syncs.is_stalled())
    }

    pub fn is_offline(&self) -> bool {
        self.writer.fault().is_some()
    }

    /// Takes the directory out of use after a failed write, sync or other call: nothing is tried on it again. Returns false
    /// when it already was.
    pub fn fail(&self, fault: LogFault) -> bool {
        self.writer.fail(fault)
    }

    /// Writes some of the appended data, and returns the logs that have progressed. `None` if other threads write all of it.
    pub fn write_turn(&self, writes: Writes, now: Mono) -> Option<Vec<Done<LogOwner>>> {
        let done = self.writes.time(now, || self.writer.try_turn(writes))?;
        if self.space.is_measurement_due() {
            self.measure();
        }
        Some(done)
    }

    /// Syncs logs that need it, and returns them.
    pub fn sync_turn(&self, now: Mono) -> Vec<Done<LogOwner>> {
        if self.waits_for_measurement() {
            self.measure();
        }
        self.syncs.time_each(now, || self.writer.sync_turn())
    }
}
