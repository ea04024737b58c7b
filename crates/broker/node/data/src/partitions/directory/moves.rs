//! Replicas that move between the log directories of this broker (Kafka: `ReplicaAlterLogDirsManager`, KIP-113).
//!
//! ```text
//! AlterReplicaLogDirs ─► wanted ─► storage thread: the copy follows the log ─► no role for some milliseconds
//!   ─► the copy gets the partition's name ─► a new Partition takes its role ─► the old directory is deleted
//! ```
//! Produce requests wait while the partition has no role, and those that wait for the ISR continue with the new one.
//! A restart begins the copy again. When a process ends between the last two steps, both directories have the partition's
//! name and its records; the next start takes the one in the directory that the metadata names. For that reason,
//! a copy whose old directory cannot be renamed gets no role while the metadata names that directory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use klamm_base::owned::Mutex;
use klamm_base::{Mono, TopicIdPartition};
use klamm_log::PartitionDir;
use klamm_node_host::events::MoveWait;
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_replica::Throttle;

use crate::partitions::directory::moving::Copy;
use crate::partitions::{Directory, Partition};

/// Pause of a move after a failure, such as a missing file descriptor, and while it waits.
const RETRY_MS: i64 = 1_000;
/// A move is logged when it has paused this number of times without getting further.
const PAUSES_LOGGED: u32 = 10;

/// A move that is not complete.
#[derive(Clone)]
pub struct Wanted {
    pub target: Arc<Directory>,
    /// End and size of the copy.
    pub progress: (i64, u64),
    /// When its next step is allowed.
    due: Mono,
    /// The highest end that one of its copies has reached. After a failure, a new copy begins.
    furthest: i64,
    /// Number of pauses since `furthest` has risen, or since a reason was due to be logged.
    pauses: u32,
    /// The last reason that was logged since `furthest` has risen.
    logged: Option<MoveWait>,
}

impl Wanted {
    fn new(target: Arc<Directory>) -> Wanted {
        Wanted { target, progress: (0, 0), due: Mono::ZERO, furthest: 0, pauses: 0, logged: None }
    }
}

/// The replicas that are moving between log directories.
pub struct Moves {
    wanted: Mutex<BTreeMap<TopicIdPartition, Wanted>>,
    /// Used by the storage thread only.
    pub copies: Mutex<BTreeMap<TopicIdPartition, Copy>>,
    /// Directories of moves that an earlier process has begun.
    left: Mutex<Vec<(Arc<Directory>, PartitionDir)>>,
    /// While a copy takes the place of a log: the requests that wait for that.
    swap: Mutex<Option<Vec<Arc<Gather>>>>,
    pub throttle: Mutex<Throttle>,
    /// Bytes per second that balancing allows while it moves replicas.
    limit: AtomicI64,
    /// The partition of the last step: the next one is that of another.
    last: Mutex<Option<TopicIdPartition>>,
    /// When the next step is allowed, in microseconds.
    next_due: AtomicU64,
    has_work: AtomicBool,
}

impl Default for Moves {
    fn default() -> Moves {
        Moves {
            wanted: Mutex::default(),
            copies: Mutex::default(),
            left: Mutex::default(),
            swap: Mutex::default(),
            throttle: Mutex::default(),
            limit: AtomicI64::new(i64::MAX),
            last: Mutex::default(),
            next_due: AtomicU64::new(Mono::NEVER.0),
            has_work: AtomicBool::new(false),
        }
    }
}

impl Moves {
    /// Moves a partition to another directory, or ends its move if it is there.
    pub fn want(&self, mut partition: &Partition, target: &Arc<Directory>) {
        let mut wanted = self.wanted.lock();
        // The caller may have found the partition just before a move has completed.
        while let Some(successor) = partition.successor.get() {
            partition = successor;
        }
        if Arc::ptr_eq(&partition.directory, target) {
            wanted.remove(&partition.id);
        } else if !wanted.get(&partition.id).is_some_and(|it| Arc::ptr_eq(&it.target, target)) {
            wanted.insert(partition.id, Wanted::new(target.clone()));
        }
        self.has_work.store(true, Ordering::Release);
    }

    /// Makes `moved` the successor of `source`. If the move was cancelled too late, the partition moves back.
    pub fn complete(&self, source: &Partition, moved: &Arc<Partition>) {
        let mut wanted = self.wanted.lock();
        source.successor.get_or_init(|| moved.clone());
        match wanted.get(&source.id).map(|it| Arc::ptr_eq(&it.target, &moved.directory)) {
            Some(true) => drop(wanted.remove(&source.id)),
            Some(false) => {}
            None => drop(wanted.insert(source.id, Wanted::new(source.directory.clone()))),
        }
    }

    pub fn of(&self, id: TopicIdPartition) -> Option<Wanted> {
        self.wanted.lock().get(&id).cloned()
    }

    /// Returns the partition that the next step is for.
    pub fn next(&self, now: Mono) -> Option<(TopicIdPartition, Arc<Directory>)> {
        let wanted = self.wanted.lock();
        let mut last = self.last.lock();
        let after = last.and_then(|last| wanted.range(last..).find(|(id, it)| **id != last && it.due <= now));
        let next = after.or_else(|| wanted.iter().find(|(_, it)| it.due <= now));
        let next = next.map(|(id, wanted)| (*id, wanted.target.clone()));
        *last = next.as_ref().map(|(id, _)| *id);
        next
    }

    pub fn progressed(&self, id: TopicIdPartition, progress: (i64, u64)) {
        if let Some(wanted) = self.wanted.lock().get_mut(&id) {
            wanted.progress = progress;
            if progress.0 > wanted.furthest {
                wanted.furthest = progress.0;
                wanted.pauses = 0;
                wanted.logged = None;
            }
        }
    }

    /// Pauses one move; the others continue. True if it has paused so often that `why` must be logged now.
    pub fn pause(&self, id: TopicIdPartition, why: MoveWait, now: Mono) -> bool {
        let mut wanted = self.wanted.lock();
        let Some(wanted) = wanted.get_mut(&id) else { return false };
        wanted.due = now.plus_ms(RETRY_MS);
        wanted.pauses = (wanted.pauses + 1) % PAUSES_LOGGED;
        wanted.pauses == 0 && wanted.logged.replace(why) != Some(why)
    }

    /// When the first move may continue.
    pub fn first_due(&self) -> Mono {
        self.wanted.lock().values().map(|wanted| wanted.due).min().unwrap_or(Mono::NEVER)
    }

    /// Ends a move, unless it has got another target meanwhile.
    pub fn done(&self, id: TopicIdPartition, target: &Arc<Directory>) {
        let mut wanted = self.wanted.lock();
        if wanted.get(&id).is_some_and(|it| Arc::ptr_eq(&it.target, target)) {
            wanted.remove(&id);
        }
    }

    /// A copy begins to take the place of a log.
    pub fn begin_swap(&self) {
        *self.swap.lock() = Some(Vec::new());
    }

    /// Lets [`Moves::end_swap`] count `request` down. False if the swap has ended already.
    pub fn wait_for_swap(&self, request: &Arc<Gather>) -> bool {
        self.swap.lock().as_mut().map(|waiting| waiting.push(request.clone())).is_some()
    }

    pub fn end_swap(&self, wakes: &mut Wakes) {
        let waiting = self.swap.lock().take();
        waiting.into_iter().flatten().for_each(|request| request.arrived(1, wakes));
    }

    /// The start has found the directory of a move that was not complete.
    pub fn found(&self, directory: Arc<Directory>, dir: PartitionDir) {
        self.left.lock().push((directory, dir));
    }

    pub fn take_left(&self) -> Vec<(Arc<Directory>, PartitionDir)> {
        std::mem::take(&mut self.left.lock())
    }

    /// Whether a step is due. One atomic read.
    pub fn has_work(&self) -> bool {
        self.has_work.load(Ordering::Acquire)
    }

    /// Takes the step that is due; false when there is none.
    pub fn take_work(&self) -> bool {
        self.has_work.swap(false, Ordering::AcqRel)
    }

    /// `replica.alter.log.dirs.io.max.bytes.per.second` may have changed.
    pub fn set_rate(&self, rate: i64, now: Mono) {
        self.throttle.lock().set_rate(self.rate(rate), now);
        if self.next_due() < Mono::NEVER {
            self.again_at(now);
        }
    }

    /// Limits all moves to `limit` bytes per second, besides `rate`, the value of Kafka's setting.
    pub fn set_limit(&self, limit: i64, rate: i64, now: Mono) {
        if self.limit.swap(limit, Ordering::Relaxed) != limit {
            self.set_rate(rate, now);
        }
    }

    /// The rate in effect with this value of Kafka's setting.
    pub fn rate(&self, setting: i64) -> i64 {
        setting.min(self.limit.load(Ordering::Relaxed))
    }

    /// The next step is due then.
    pub fn again_at(&self, at: Mono) {
        self.next_due.store(at.0, Ordering::Release);
    }

    pub fn next_due(&self) -> Mono {
        Mono(self.next_due.load(Ordering::Acquire))
    }

    /// Lets time pass.
    pub fn advance(&self, now: Mono) {
        if self.next_due() <= now {
            self.again_at(Mono::NEVER);
            self.has_work.store(true, Ordering::Release);
        }
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::Uuid;
    use klamm_log::LogDir;
    use klamm_log::disk::sim::SimDisk;

    use super::*;
    use crate::partitions::test_partition::{partition, settings};

    fn directory(path: &str) -> Arc<Directory> {
        let log_dir = LogDir::open(Arc::new(SimDisk::new()), path).expect("a new disk");
        Arc::new(Directory::new(log_dir, Uuid([3; 16])))
    }

    #[test]
    fn a_move_that_gets_no_further_is_logged_once_for_each_reason() {
        let (moves, source) = (Moves::default(), partition("t", settings().topic_defaults));
        moves.want(&source, &directory("/other"));
        let is_logged = |end, why| {
            moves.progressed(source.id, (end, 100));
            moves.pause(source.id, why, Mono::ZERO)
        };
        assert_eq!((1..30).filter(|end| is_logged(*end, MoveWait::Starved)).count(), 0);
        for why in [MoveWait::Starved, MoveWait::Full] {
            assert_eq!((1..30).filter(|_| is_logged(5, why)).count(), 1);
        }
    }

    #[test]
    fn the_last_request_counts_on_either_side_of_the_completion() {
        for (is_cancellation, is_after) in [(false, false), (false, true), (true, false), (true, true)] {
            let [source, moved] = [0, 1].map(|_| partition("t", settings().topic_defaults));
            let (moves, last) = (Moves::default(), if is_cancellation { &source } else { &moved });
            moves.want(&source, &moved.directory);
            if !is_after {
                moves.want(&source, &last.directory);
            }
            moves.complete(&source, &moved);
            if is_after {
                moves.want(&source, &last.directory);
            }
            let moves_back = moves.of(source.id).map(|it| Arc::ptr_eq(&it.target, &source.directory));
            assert_eq!(moves_back, is_cancellation.then_some(true));
        }
    }
}
