//! The one writer of a log directory. It starts no thread: the thread that calls a turn does the work.
//!
//! ```text
//! under a partition's lock:   log.append(..) -> op;  writer.submit(op, owner)
//! anywhere, no lock held:     for done in writer.turn() { lock the owner; log.advance(&done.progress) }
//! ```
//! Three kinds of turns run side by side, each on any number of threads:
//!
//! | Turn | Does | Takes |
//! |---|---|---|
//! | [`Writer::try_turn`] | writes what was appended to some of the logs | a copy into the page cache: the thread that appended may do it |
//! | [`Writer::sync_turn`] | one sync of the write-ahead log, of one log, or of logs that need one before their next segment | a sync |
//! | [`Writer::flush_turn`] | what a rolled segment still needs: sync, index files, producer snapshot | some syncs |
//!
//! Each log belongs to one *stripe*, by its number. One thread at a time writes the logs of a stripe, and one syncs them, which
//! keeps the order inside a log. Several stripes are written at the same time, because the kernel may block a thread that
//! writes (dirty pages, a block of the journal), and one core copies less than clients can send. A stripe has separate
//! write queues for small batches, large ones and old records that a replica copies (`lane`).
//!
//! After a failed write or sync the log is offline: nothing is written to its files again, its queued ops fail, and
//! its ends do not change.

mod flushes;
mod forgotten_file;
mod held;
mod lane;
mod log_queue;
mod stripes;
mod sync;
mod sync_schedule;
mod turn;
mod write_queue;

use std::sync::Arc;

use bytes::Bytes;

use self::flushes::Flushes;
pub(crate) use self::forgotten_file::ForgottenChange;
use self::held::HeldLogs;
pub use self::lane::Writes;
pub(crate) use self::log_queue::{LogQueue, Roll};
use self::stripes::STRIPES_MAX;
use self::sync::Syncs;
use self::write_queue::WriteQueues;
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
    write_queues: WriteQueues<T>,
    held: HeldLogs,
    syncs: Syncs<T>,
    flushes: Flushes<T>,
    fault: FirstFault,
}

impl<T: Clone> Default for Writer<T> {
    fn default() -> Self {
        Writer::for_workers(1)
    }
}

impl<T: Clone> Writer<T> {
    pub fn new() -> Self {
        Writer::default()
    }

    /// A writer with up to `workers` commits of the write-ahead log at a time, and enough stripes for twice as many
    /// processors. More stripes would only make the turns smaller.
    pub fn for_workers(workers: usize) -> Self {
        let stripes = (4 * workers.min(STRIPES_MAX)).next_power_of_two().clamp(8, STRIPES_MAX);
        Writer {
            write_queues: WriteQueues::new(stripes),
            held: HeldLogs::default(),
            syncs: Syncs::new(stripes, workers),
            flushes: Flushes::default(),
            fault: FirstFault::default(),
        }
    }

    /// Queues an op; cheap, no disk. Ops of one log are carried out in the order of submission, so call it under the
    /// lock that ordered them. A thread must call [`Writer::turn`] or [`Writer::try_turn`] afterwards.
    pub fn submit(&self, op: WriteOp, owner: T) {
        if !matches!(op.kind, OpKind::Append(_)) {
            op.log_queue.pin_lane();
        }
        self.write_queues.submit(op, owner);
    }

    /// Whether ops wait for a turn. Urgent ones do not count while another thread writes their queue. It takes no lock.
    pub fn has_work(&self, writes: Writes) -> bool {
        self.write_queues.has_ready(writes)
    }

    /// The number of write turns that could begin now.
    pub fn ready_turns(&self, writes: Writes) -> usize {
        self.write_queues.count_ready(writes)
    }

    /// Writes all that was submitted before the call, with the syncs of directories that this needs. Waits for the write
    /// turns of other threads.
    pub fn turn(&self) -> Vec<Done<T>> {
        let write_all = |number| {
            self.write_queues.with_all_ops(number, |write_queue| {
                self.take_back_held(write_queue);
                self.run_turn(write_queue, u32::MAX)
            })
        };
        self.write_queues.numbers().flat_map(write_all).collect()
    }

    /// One turn: takes the submitted ops of one write queue, and makes one gathered write per segment. The queues that no
    /// other thread is writing take turns. Logs whose ops need a sync wait for [`Writer::sync_turn`] afterwards. `None` when
    /// there is no such queue. Ops may arrive during a turn, so check [`Writer::has_work`] again after it.
    pub fn try_turn(&self, writes: Writes) -> Option<Vec<Done<T>>> {
        self.write_queues.with_next(writes, |write_queue| {
            let waits = self.sort_out(write_queue);
            self.run_turn(write_queue, waits)
        })
    }

    /// Bytes of batches that wait for a turn. Costs as much as there are batches.
    pub fn waiting_bytes(&self) -> u64 {
        (self.write_queues.submitted_bytes() + self.held.bytes()) as u64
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

fn as_append(op: &WriteOp) -> Option<&Append> {
    match &op.kind {
        OpKind::Append(append) => Some(append),
        OpKind::Roll(_) | OpKind::Sync { .. } => None,
    }
}

fn bytes_of<T>(ops: &[(WriteOp, T)]) -> usize {
    ops.iter().filter_map(|(op, _)| as_append(op)).map(|append| append.batch.len()).sum()
}

#[cfg(test)]
mod tests {
    use klamm_base::{TopicPartition, Uuid};

    use super::Writes;
    use crate::AppendOrigin;
    use crate::testing::{Subject, open};

    #[test]
    fn a_log_is_written_while_the_disk_holds_up_another() {
        let mut subject = Subject::new();
        let neighbour = TopicPartition::new("t", 1);
        let params = open(&subject.config, false);
        let (neighbour, _) = subject.dir.create_log(neighbour, Uuid([2; 16]), params).unwrap();
        subject.submit("held up", None, false);
        let first = subject.writer.write_queues.first_ready();
        let mut held_up = std::mem::replace(&mut subject.log, neighbour);
        subject.submit("continues", None, false);

        let writer = &subject.writer;
        writer.write_queues.with(first, |_turn_of_another_thread| {
            let done = writer.try_turn(Writes::All).expect("one log can be written");
            done.iter().for_each(|done| subject.log.advance(&done.progress));
            assert_eq!(subject.log.ends().written.offset, 1);
            assert!(!writer.has_work(Writes::All) && writer.try_turn(Writes::All).is_none());
        });

        assert!(writer.has_work(Writes::All));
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
