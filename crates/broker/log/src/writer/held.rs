//! Logs that wait for a sync of their directory before they begin another segment.
//!
//! A thread that appends may write, but should not wait for the disk. So a write turn stops at such a segment and
//! holds back the log's later writes, and the next sync turn continues with them. This takes one sync for each new
//! segment, while all other logs are written as usual.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use klamm_base::owned::Mutex;

use super::log_queue::LogQueueKey;
use super::turn::give_up;
use super::write_queue::WriteQueue;
use super::{Done, LogQueue, WriteOp, Writer, bytes_of};

/// Maximum number of bytes that are held back. Beyond it, threads that append wait for the disk themselves, because
/// no other limit covers this memory.
const HELD_BYTES_MAX: usize = 16 << 20;

/// The logs that are held back. Their ops stay in their write queues.
#[derive(Default)]
pub(super) struct HeldLogs {
    /// Those that no sync turn has taken, with the numbers of their write queues.
    waiting: Mutex<BTreeMap<LogQueueKey, (Arc<LogQueue>, usize)>>,
    has_waiting: AtomicBool,
    bytes: AtomicUsize,
}

impl HeldLogs {
    #[inline]
    pub fn has_waiting(&self) -> bool {
        self.has_waiting.load(Ordering::SeqCst)
    }

    /// The size of all batches that are held back.
    pub fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    fn change<R>(&self, change: impl FnOnce(&mut BTreeMap<LogQueueKey, (Arc<LogQueue>, usize)>) -> R) -> R {
        let mut waiting = self.waiting.lock();
        let changed = change(&mut waiting);
        self.has_waiting.store(!waiting.is_empty(), Ordering::SeqCst);
        changed
    }
}

impl<T: Clone> Writer<T> {
    /// Holds back the rest of a log's ops.
    pub(super) fn hold(&self, queue: &mut WriteQueue<T>, rest: Vec<(WriteOp, T)>) {
        self.held.bytes.fetch_add(bytes_of(&rest), Ordering::Relaxed);
        let log_queue = rest[0].0.log_queue.clone();
        let before = queue.held.insert(log_queue.key(), rest);
        assert!(before.is_none(), "a log that is held back was written to");
        self.held.change(|waiting| waiting.insert(log_queue.key(), (log_queue, queue.number)));
    }

    /// Adds new ops of logs that are held back to their earlier ones. Returns the number of segments that each log may
    /// begin although it must wait for the disk: 0, or any number when too many bytes were held back and are written now.
    pub(super) fn sort_out(&self, queue: &mut WriteQueue<T>) -> u32 {
        if self.held.bytes() > HELD_BYTES_MAX {
            self.take_back_held(queue);
            return u32::MAX;
        }
        if !queue.held.is_empty() {
            let is_held = |(op, _): &mut (WriteOp, T)| queue.held.contains_key(&op.log_queue.key());
            let newer: Vec<_> = queue.ops.extract_if(.., is_held).collect();
            self.held.bytes.fetch_add(bytes_of(&newer), Ordering::Relaxed);
            for (op, owner) in newer {
                queue.held.entry(op.log_queue.key()).or_default().push((op, owner));
            }
        }
        0
    }

    /// Puts all ops that a queue holds back in front of those that the turn has taken.
    pub(super) fn take_back_held(&self, queue: &mut WriteQueue<T>) {
        if queue.held.is_empty() {
            return;
        }
        self.held.change(|waiting| waiting.retain(|key, _| !queue.held.contains_key(key)));
        let older: Vec<_> = std::mem::take(&mut queue.held).into_values().flatten().collect();
        self.held.bytes.fetch_sub(bytes_of(&older), Ordering::Relaxed);
        queue.ops.splice(..0, older);
    }

    /// Syncs the directories of logs that are held back, and writes what they have waiting.
    pub(super) fn release(&self) -> Vec<Done<T>> {
        let mut done = Vec::new();
        for (key, (log_queue, number)) in self.held.change(std::mem::take) {
            // No lock is held here, so other threads write the other logs of the queue meanwhile.
            if !log_queue.is_gone()
                && self.fault_of(&log_queue).is_none()
                && let Err(fault) = log_queue.sync_file_names()
            {
                give_up(&log_queue, fault);
            }
            self.write_queues.with(number, |queue| {
                if let Some(ops) = queue.held.remove(&key) {
                    self.held.bytes.fetch_sub(bytes_of(&ops), Ordering::Relaxed);
                    queue.ops = ops;
                    done.extend(self.run_turn(queue, 1));
                }
            });
        }
        done
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::Subject;
    use crate::{Done, LogConfig, Writes};

    #[test]
    fn a_write_turn_waits_for_no_sync_and_a_sync_turn_for_one_a_segment() {
        let mut subject = Subject::new();
        let submit = |subject: &mut Subject, values: std::ops::Range<usize>| {
            values.for_each(|n| subject.submit(&format!("v{n}"), None, false));
        };
        let report = |subject: &mut Subject, done: Vec<Done<()>>| {
            done.iter().for_each(|done| subject.log.advance(&done.progress));
            subject.log.ends().written.offset
        };
        submit(&mut subject, 0..14);
        let bases: Vec<i64> = subject.log.segment_base_offsets().collect();
        assert_eq!(bases.len(), 4);
        let done = subject.writer.try_turn(Writes::All).expect("something can be written");
        assert_eq!(report(&mut subject, done), bases[1]);
        assert!(subject.writer.has_sync_work() && !subject.writer.has_work(Writes::All));
        // Later ops wait behind it.
        submit(&mut subject, 14..15);
        let done = subject.writer.try_turn(Writes::All).expect("something was there");
        assert_eq!(report(&mut subject, done), bases[1]);
        for end in [bases[2], bases[3], 15] {
            let done = subject.writer.sync_turn();
            assert_eq!(report(&mut subject, done), end);
        }
        assert!(!subject.writer.has_sync_work());
        subject.work().unwrap();
        assert_eq!(subject.values(), (0..15).map(|n| format!("v{n}")).collect::<Vec<_>>());
    }

    #[test]
    fn with_too_many_bytes_held_back_appends_wait_for_the_disk() {
        let mut subject = Subject::with(LogConfig { segment_ms: 0, ..LogConfig::default() });
        let value = |n: usize| format!("v{n}").repeat(300_000);
        let submit = |subject: &mut Subject, n: usize| {
            subject.stamp += 1;
            subject.submit(&value(n), None, false);
        };
        (0..24).for_each(|n| submit(&mut subject, n));
        let written = |subject: &mut Subject| {
            let done = subject.writer.try_turn(Writes::All).expect("something was submitted");
            done.iter().for_each(|done| subject.log.advance(&done.progress));
            subject.log.ends().written.offset
        };
        assert_eq!(written(&mut subject), 1);
        submit(&mut subject, 24);
        assert_eq!(written(&mut subject), 25);
        assert!(!subject.writer.has_sync_work());
        assert_eq!(subject.values(), (0..25).map(value).collect::<Vec<_>>());
    }
}
