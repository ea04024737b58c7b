//! Logs that wait for a sync of their directory before they begin another segment.
//!
//! A thread that appends may write, but should not wait for the disk. So a write turn stops at such a segment and
//! holds back the log's later writes, and the next sync turn continues with them. This takes one sync for each new
//! segment, while all other logs are written as usual.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::log_queue::LogQueueKey;
use super::turn::{as_append, give_up};
use super::{Done, LogQueue, WriteOp, Writer};

/// Maximum number of bytes that are held back. Beyond it, threads that append wait for the disk themselves, because
/// no other limit covers this memory.
const HELD_BYTES_MAX: usize = 16 << 20;

/// Ops of some logs, which one thread at a time writes: those that a turn has taken, and those held back by earlier turns.
pub(super) struct WriteQueue<T> {
    pub ops: Vec<(WriteOp, T)>,
    held: BTreeMap<LogQueueKey, Vec<(WriteOp, T)>>,
}

impl<T> Default for WriteQueue<T> {
    fn default() -> Self {
        WriteQueue { ops: Vec::new(), held: BTreeMap::new() }
    }
}

impl<T: Clone> Writer<T> {
    /// Holds back the rest of a log's ops.
    pub(super) fn hold(&self, number: usize, queue: &mut WriteQueue<T>, rest: Vec<(WriteOp, T)>) {
        self.held_bytes.fetch_add(bytes_of(&rest), Ordering::Relaxed);
        let before = queue.held.insert(rest[0].0.log_queue.key(), rest);
        assert!(before.is_none(), "a log that is held back was written to");
        self.held[number].fetch_add(1, Ordering::Release);
    }

    /// Bytes of batches that wait for a turn. Costs as much as there are batches.
    pub fn waiting_bytes(&self) -> u64 {
        (bytes_of(&self.submitted.lock().ops) + self.held_bytes.load(Ordering::Relaxed)) as u64
    }

    pub(super) fn has_held(&self) -> bool {
        self.held.iter().any(|logs| logs.load(Ordering::Acquire) > 0)
    }

    /// Adds new ops of logs that are held back to their earlier ones. Returns the number of segments that each log may
    /// begin although it must wait for the disk: 0, or any number when too many bytes were held back and are written now.
    pub(super) fn sort_out(&self, number: usize, queue: &mut WriteQueue<T>) -> u32 {
        if self.held_bytes.load(Ordering::Relaxed) > HELD_BYTES_MAX {
            let newer = std::mem::take(&mut queue.ops);
            queue.ops = std::mem::take(&mut queue.held).into_values().flatten().collect();
            self.held[number].store(0, Ordering::Release);
            self.held_bytes.fetch_sub(bytes_of(&queue.ops), Ordering::Relaxed);
            queue.ops.extend(newer);
            return u32::MAX;
        }
        if !queue.held.is_empty() {
            let is_held = |(op, _): &mut (WriteOp, T)| queue.held.contains_key(&op.log_queue.key());
            let newer: Vec<_> = queue.ops.extract_if(.., is_held).collect();
            self.held_bytes.fetch_add(bytes_of(&newer), Ordering::Relaxed);
            for (op, owner) in newer {
                queue.held.entry(op.log_queue.key()).or_default().push((op, owner));
            }
        }
        0
    }

    /// Syncs the directories of logs that are held back, and writes what they have waiting.
    pub(super) fn release(&self) -> Vec<Done<T>> {
        let mut done = Vec::new();
        for (number, queue) in self.write_queues.iter().enumerate() {
            if self.held[number].load(Ordering::Acquire) == 0 {
                continue;
            }
            let log_queues: Vec<Arc<LogQueue>> =
                queue.lock().held.values().map(|ops| ops[0].0.log_queue.clone()).collect();
            for log_queue in log_queues {
                // No lock is held here, so other threads write the other logs of the queue meanwhile.
                if !log_queue.is_gone()
                    && self.fault_of(&log_queue).is_none()
                    && let Err(fault) = log_queue.sync_file_names()
                {
                    give_up(&log_queue, fault);
                }
                let mut queue = queue.lock();
                if let Some(ops) = queue.held.remove(&log_queue.key()) {
                    self.held_bytes.fetch_sub(bytes_of(&ops), Ordering::Relaxed);
                    self.held[number].fetch_sub(1, Ordering::Release);
                    queue.ops = ops;
                    done.extend(self.run_turn(number, &mut queue, 1));
                }
            }
        }
        done
    }
}

fn bytes_of<T>(ops: &[(WriteOp, T)]) -> usize {
    ops.iter().filter_map(|(op, _)| as_append(op)).map(|append| append.batch.len()).sum()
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
