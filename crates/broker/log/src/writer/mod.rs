//! The one writer of a log directory. It starts no thread: the thread that calls a turn does the work.
//!
//! ```text
//! under a partition's lock:   log.append(..) -> op;  writer.submit(op, owner)
//! anywhere, no lock held:     for done in writer.turn() { lock the owner; log.advance(&done.progress) }
//! ```
//! Three kinds of turns run side by side:
//!
//! | Turn | Does | Takes |
//! |---|---|---|
//! | [`Writer::try_turn`] | writes what was appended to some of the logs | a copy into the page cache: the thread that appended may do it |
//! | [`Writer::sync_turn`] | one sync of the write-ahead log, of one log, or of logs that need one before their next segment | a sync: a thread for each directory |
//! | [`Writer::flush_turn`] | what a rolled segment still needs: sync, index files, producer snapshot | some syncs: one thread |
//!
//! Each log belongs to one of a few write queues ([`WriteQueue`]). One thread at a time writes the logs of a queue, which
//! keeps the order inside a log. Several queues are written at the same time, because the kernel may block a thread that
//! writes (dirty pages, a block of the journal), and one core copies less than clients can send. Small batches, large ones
//! and old records that a replica copies have separate queues (`lane`).
//!
//! After a failed write or sync the log is offline: nothing is written to its files again, its queued ops fail, and
//! its ends do not change.

mod forgotten_file;
mod lane;
mod log_queue;
mod sync;
mod turn;
mod write_queue;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use bytes::Bytes;
use klamm_base::owned::Mutex;

pub(crate) use self::forgotten_file::ForgottenChange;
pub use self::lane::Writes;
use self::lane::{CATCH_UP, WRITE_QUEUES};
pub(crate) use self::log_queue::{LogQueue, Roll};
use self::sync::{SyncTurns, Syncs};
use self::write_queue::WriteQueue;
use crate::fault::LogFault;
use crate::files::first_fault::FirstFault;
use crate::offset::LogOffset;
use crate::segment::Segment;

/// An operation on the files of one log, created by [`Log`](crate::Log) and executed by [`Writer`].
#[derive(Debug)]
pub struct WriteOp {
    pub(crate) log_queue: Arc<LogQueue>,
    pub(crate) kind: OpKind,
}

#[derive(Debug)]
pub(crate) enum OpKind {
    Append(Append),
    /// The log has begun a new segment, still without a batch. `Roll` describes the previous one.
    Roll(Box<Roll>),
    /// Syncs everything before this op. `end` is the end of the log when it was created.
    Sync {
        end: LogOffset,
    },
}

/// One batch for the end of a segment.
#[derive(Debug)]
pub(crate) struct Append {
    pub segment: Arc<Segment>,
    pub position: u32,
    /// The first bytes of the batch with offset and leader epoch stamped; `batch` has the bytes after them.
    pub head: [u8; STAMPED_BYTES],
    pub batch: Bytes,
    /// The end of the log after this batch.
    pub end: LogOffset,
    pub sync: AppendSync,
    /// A request may wait for the batch.
    pub is_urgent: bool,
    /// The previous segment, if the batch is the first of a new one.
    pub rolled: Option<Box<Roll>>,
}

/// What must be durable after an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AppendSync {
    None,
    /// The batch; earlier syncs cover everything before it.
    Batch,
    /// The log's directory and all its batches.
    Log,
}

/// Base offset, length, partition leader epoch: the CRC does not cover what a leader stamps.
pub(crate) const STAMPED_BYTES: usize = 16;

/// Progress of a log; empty for a log whose directory was given up. See [`Log::advance`](crate::Log::advance).
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// Number of truncations of the log before this op: results from before the last one are ignored.
    pub(crate) generation: u32,
    /// New written end.
    pub written: Option<LogOffset>,
    /// New durable end.
    pub durable: Option<LogOffset>,
    /// New recovery point.
    pub recovery_point: Option<i64>,
    /// The log is offline from now on: nothing beyond the last reported ends is ever acknowledged.
    pub fault: Option<LogFault>,
}

/// The outcome for one log of one turn. Several ops of a log are reported as one, with the owner of the last.
#[derive(Debug)]
pub struct Done<T> {
    pub owner: T,
    pub progress: Progress,
}

/// The writer of one log directory; `T` names the owner of a log (an `Arc` of the partition, say).
pub struct Writer<T> {
    submitted: Mutex<Submitted<T>>,
    /// The write queues, each of which is locked during its turn.
    write_queues: [Mutex<WriteQueue<T>>; WRITE_QUEUES],
    /// Number of logs that are held back, by write queue, and the bytes of their batches.
    held: [AtomicUsize; WRITE_QUEUES],
    held_bytes: AtomicUsize,
    syncs: Mutex<Syncs<T>>,
    /// Held during a sync turn.
    syncing: Mutex<SyncTurns>,
    flushes: Mutex<VecDeque<Flush<T>>>,
    flushing: Mutex<()>,
    fault: FirstFault,
}

/// Ops that no turn has taken, in the order of submission.
struct Submitted<T> {
    ops: Vec<(WriteOp, T)>,
    /// Number of those that are urgent.
    urgent: usize,
}

impl<T> Default for Submitted<T> {
    fn default() -> Self {
        Submitted { ops: Vec::new(), urgent: 0 }
    }
}

/// A rolled segment that waits to be finished.
struct Flush<T> {
    log_queue: Arc<LogQueue>,
    roll: Box<Roll>,
    owner: T,
}

impl<T> Default for Writer<T> {
    fn default() -> Self {
        Writer {
            submitted: Mutex::default(),
            write_queues: Default::default(),
            held: Default::default(),
            held_bytes: AtomicUsize::new(0),
            syncs: Mutex::default(),
            syncing: Mutex::default(),
            flushes: Mutex::default(),
            flushing: Mutex::default(),
            fault: FirstFault::default(),
        }
    }
}

impl<T: Clone> Writer<T> {
    pub fn new() -> Self {
        Writer::default()
    }

    /// Queues an op; cheap, no disk. Ops of one log are carried out in the order of submission, so call it under the
    /// lock that ordered them. A thread must call [`Writer::turn`] or [`Writer::try_turn`] afterwards.
    pub fn submit(&self, op: WriteOp, owner: T) {
        let mut submitted = self.submitted.lock();
        submitted.urgent += usize::from(op.is_urgent());
        submitted.ops.push((op, owner));
    }

    /// Whether there are ops that no turn has taken.
    pub fn has_work(&self, writes: Writes) -> bool {
        let submitted = self.submitted.lock();
        match writes {
            Writes::All => !submitted.ops.is_empty(),
            Writes::Urgent => submitted.urgent > 0,
            Writes::Small | Writes::Large => {
                let is_included =
                    |(op, _): &(WriteOp, T)| writes.includes(op.is_urgent(), write_queue_of(op));
                submitted.urgent > 0 && submitted.ops.iter().any(is_included)
            }
        }
    }

    /// Runs turns, including syncs of directories, until all remaining ops are in turns of other threads.
    pub fn turn(&self) -> Vec<Done<T>> {
        let next = || self.try_turn(Writes::All).or_else(|| self.has_held().then(|| self.release()));
        std::iter::from_fn(next).flatten().collect()
    }

    /// One turn: takes all submitted ops of one write queue, and makes one gathered write per segment. It is the queue of the
    /// oldest op that no other thread is writing. Logs whose ops need a sync wait for
    /// [`Writer::sync_turn`] afterwards. `None` when there is no such op. Ops may arrive while other threads are in
    /// their turns, so check [`Writer::has_work`] again after each turn.
    pub fn try_turn(&self, writes: Writes) -> Option<Vec<Done<T>>> {
        let mut submitted = self.submitted.lock();
        let mut is_busy = [false; WRITE_QUEUES];
        for at in 0..submitted.ops.len() {
            let op = &submitted.ops[at].0;
            let number = write_queue_of(op);
            if is_busy[number] || !writes.includes(op.is_urgent(), number) {
                continue;
            }
            if let Some(mut write_queue) = self.write_queues[number].try_lock() {
                assert!(write_queue.ops.is_empty(), "a turn has left {} ops behind", write_queue.ops.len());
                let log = op.log_queue.key();
                let is_taken = |op: &WriteOp| match number {
                    CATCH_UP.. => op.log_queue.key() == log,
                    _ => write_queue_of(op) == number,
                };
                write_queue.ops.extend(submitted.ops.extract_if(.., |(op, _)| is_taken(op)));
                submitted.urgent -= write_queue.ops.iter().filter(|(op, _)| op.is_urgent()).count();
                drop(submitted);
                let waits = self.sort_out(number, &mut write_queue);
                return Some(self.run_turn(number, &mut write_queue, waits));
            }
            is_busy[number] = true;
        }
        None
    }

    /// True when rolled segments wait for their flush.
    pub fn has_flush_work(&self) -> bool {
        !self.flushes.lock().is_empty()
    }

    /// Finishes one rolled segment: sync, index files, producer snapshot, epochs. `None` when there is none. Waits while
    /// another thread does so.
    pub fn flush_turn(&self) -> Option<Done<T>> {
        let _one_at_a_time = self.flushing.lock();
        let flush = self.flushes.lock().pop_front()?;
        let progress = self.run_flush(&flush);
        Some(Done { owner: flush.owner, progress })
    }

    /// Takes the whole directory offline: all queued and later ops fail with `fault`, without I/O. Returns false if it
    /// was offline before.
    pub fn fail(&self, fault: LogFault) -> bool {
        self.fault.set(fault)
    }

    /// Why the directory is offline, if it is.
    pub fn fault(&self) -> Option<&LogFault> {
        self.fault.get()
    }
}

impl WriteOp {
    fn is_urgent(&self) -> bool {
        match &self.kind {
            OpKind::Append(append) => append.is_urgent,
            OpKind::Roll(_) | OpKind::Sync { .. } => true,
        }
    }
}

fn write_queue_of(op: &WriteOp) -> usize {
    op.log_queue.write_queue()
}

#[cfg(test)]
mod tests {
    use klamm_base::{TopicPartition, Uuid};

    use super::{Writes, write_queue_of};
    use crate::AppendOrigin;
    use crate::testing::{Subject, open};

    #[test]
    fn a_log_is_written_while_the_disk_holds_up_another() {
        let mut subject = Subject::new();
        let neighbour = TopicPartition::new("t", 1);
        let params = open(&subject.config, false);
        let (neighbour, _) = subject.dir.create_log(neighbour, Uuid([2; 16]), params).unwrap();
        subject.submit("held up", None, false);
        let mut held_up = std::mem::replace(&mut subject.log, neighbour);
        subject.submit("continues", None, false);

        let writer = &subject.writer;
        let oldest = write_queue_of(&writer.submitted.lock().ops[0].0);
        let turn_of_another_thread = writer.write_queues[oldest].lock();
        let done = writer.try_turn(Writes::All).expect("one log can be written");
        done.iter().for_each(|done| subject.log.advance(&done.progress));
        assert_eq!(subject.log.ends().written.offset, 1);
        assert!(writer.has_work(Writes::All) && writer.try_turn(Writes::All).is_none());

        drop(turn_of_another_thread);
        let done = writer.try_turn(Writes::All).expect("the other one can be written now");
        done.iter().for_each(|done| held_up.advance(&done.progress));
        assert_eq!(held_up.ends().written.offset, 1);
        assert!(!writer.has_work(Writes::All));
    }

    #[test]
    fn old_records_that_are_copied_wait_for_the_thread_that_copies() {
        let mut subject = Subject::new();
        let batch = subject.batch("old", None);
        subject.submit_from(AppendOrigin::CatchUp, batch, false);
        assert!(!subject.writer.has_work(Writes::Urgent) && subject.writer.has_work(Writes::All));
        assert!(subject.writer.try_turn(Writes::Urgent).is_none());

        // A later append to the same log writes them too.
        subject.submit("new", None, false);
        let done = subject.writer.try_turn(Writes::Urgent).expect("the second one is urgent");
        done.iter().for_each(|done| subject.log.advance(&done.progress));
        assert_eq!(subject.values(), ["old", "new"]);
        assert!(!subject.writer.has_work(Writes::All));
    }
}
