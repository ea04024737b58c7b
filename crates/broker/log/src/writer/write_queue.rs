//! The ops that wait to be written, in one queue for each lane and stripe. One thread at a time writes a queue.
//!
//! The queues share no lock. Threads find those with ops by bits, which they change only under the lock of that queue.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};

use klamm_base::owned::{Mutex, MutexGuard};

use super::lane::{CATCH_UP, LANES, Writes};
use super::log_queue::LogQueueKey;
use super::stripes::{in_turn, stripe_of};
use super::{WriteOp, bytes_of};

pub(super) struct WriteQueues<T> {
    /// The queues of one lane follow each other.
    slots: Vec<Slot<T>>,
    stripes: usize,
    ready: Ready,
}

/// The stripes that wait for a turn, by lane. It has a cache line of its own, because all threads change it.
#[derive(Default)]
#[repr(align(64))]
struct Ready {
    /// They have urgent ops, and no thread writes them.
    urgent: [AtomicU64; LANES],
    /// They have old records. A thread that writes them now may leave these to others.
    deferred: [AtomicU64; LANES],
    /// Where the search for the next turn begins, so that each queue gets one.
    next_stripe: [AtomicU8; LANES],
    next_lane: AtomicU8,
}

#[repr(align(64))]
struct Slot<T> {
    lane: usize,
    /// The bit of its stripe.
    bit: u64,
    submitted: Mutex<Submitted<T>>,
    /// It is locked during a turn.
    queue: Mutex<WriteQueue<T>>,
}

/// Ops that no turn has taken, in the order of submission.
struct Submitted<T> {
    ops: Vec<(WriteOp, T)>,
    /// The number of those that are urgent.
    urgent: usize,
    /// The number of threads that have the lock of the queue, or wait for it.
    writers: usize,
    /// Whether its bits in [`Ready::urgent`] and [`Ready::deferred`] are set.
    published: [bool; 2],
}

/// Ops of some logs: those that a turn has taken, and those held back by earlier turns.
pub(super) struct WriteQueue<T> {
    pub number: usize,
    pub ops: Vec<(WriteOp, T)>,
    pub held: BTreeMap<LogQueueKey, Vec<(WriteOp, T)>>,
}

impl Ready {
    #[inline]
    fn stripes(&self, lane: usize, writes: Writes) -> u64 {
        let deferred = if writes == Writes::All { self.deferred[lane].load(Ordering::SeqCst) } else { 0 };
        self.urgent[lane].load(Ordering::SeqCst) | deferred
    }
}

impl<T> WriteQueues<T> {
    pub fn new(stripes: usize) -> WriteQueues<T> {
        let slot = |number: usize| Slot {
            lane: number / stripes,
            bit: 1u64 << (number % stripes),
            submitted: Mutex::new(Submitted {
                ops: Vec::new(),
                urgent: 0,
                writers: 0,
                published: [false; 2],
            }),
            queue: Mutex::new(WriteQueue { number, ops: Vec::new(), held: BTreeMap::new() }),
        };
        WriteQueues { slots: (0..LANES * stripes).map(slot).collect(), stripes, ready: Ready::default() }
    }

    pub fn numbers(&self) -> Range<usize> {
        0..self.slots.len()
    }

    pub fn submit(&self, op: WriteOp, owner: T) {
        let slot =
            &self.slots[op.log_queue.lane() * self.stripes + stripe_of(op.log_queue.key().0, self.stripes)];
        let mut submitted = slot.submitted.lock();
        submitted.urgent += usize::from(op.is_urgent());
        submitted.ops.push((op, owner));
        self.publish(slot, &mut submitted);
    }

    pub fn has_ready(&self, writes: Writes) -> bool {
        writes.lanes().any(|lane| self.ready.stripes(lane, writes) != 0)
    }

    pub fn count_ready(&self, writes: Writes) -> usize {
        writes.lanes().map(|lane| self.ready.stripes(lane, writes).count_ones() as usize).sum()
    }

    pub fn submitted_bytes(&self) -> usize {
        self.slots.iter().map(|slot| bytes_of(&slot.submitted.lock().ops)).sum()
    }

    /// Calls `write` with the next queue that has such ops and no writer, after moving its submitted ops into it.
    pub fn with_next<R>(&self, writes: Writes, write: impl FnOnce(&mut WriteQueue<T>) -> R) -> Option<R> {
        let (slot, mut queue) = self.take_next(writes)?;
        let written = write(&mut queue);
        self.leave(slot, queue);
        Some(written)
    }

    /// Waits for a queue, and calls `write` with it. The submitted ops stay where they are.
    pub fn with<R>(&self, number: usize, write: impl FnOnce(&mut WriteQueue<T>) -> R) -> R {
        let slot = &self.slots[number];
        let mut submitted = slot.submitted.lock();
        submitted.writers += 1;
        self.publish(slot, &mut submitted);
        drop(submitted);
        let mut queue = slot.queue.lock();
        let written = write(&mut queue);
        self.leave(slot, queue);
        written
    }

    /// Like [`WriteQueues::with`], after moving all submitted ops into the queue.
    pub fn with_all_ops<R>(&self, number: usize, write: impl FnOnce(&mut WriteQueue<T>) -> R) -> R {
        self.with(number, |queue| {
            self.slots[number].submitted.lock().move_all_to(queue);
            write(queue)
        })
    }

    fn take_next(&self, writes: Writes) -> Option<(&Slot<T>, MutexGuard<'_, WriteQueue<T>>)> {
        let lanes = writes.lanes();
        let first = usize::from(self.ready.next_lane.load(Ordering::Relaxed)).clamp(lanes.start, lanes.end);
        for lane in (first..lanes.end).chain(lanes.start..first) {
            let next_stripe = &self.ready.next_stripe[lane];
            for stripe in
                in_turn(self.ready.stripes(lane, writes), next_stripe.load(Ordering::Relaxed).into())
            {
                let slot = &self.slots[lane * self.stripes + stripe];
                let Some(queue) = self.take(slot, writes) else { continue };
                next_stripe.store(stripe as u8 + 1, Ordering::Relaxed);
                if lanes.len() > 1 {
                    self.ready.next_lane.store(lane as u8 + 1, Ordering::Relaxed);
                }
                return Some((slot, queue));
            }
        }
        None
    }

    fn take<'a>(&self, slot: &'a Slot<T>, writes: Writes) -> Option<MutexGuard<'a, WriteQueue<T>>> {
        let mut submitted = slot.submitted.lock();
        if submitted.writers > 0 {
            return None;
        }
        let (oldest, _) = submitted.ops.iter().find(|(op, _)| writes == Writes::All || op.is_urgent())?;
        let log = oldest.log_queue.key();
        // Without writers, this lock is free.
        let mut queue = slot.queue.lock();
        if slot.lane == CATCH_UP {
            // One log at a time, because each may have megabytes.
            queue.ops.extend(submitted.ops.extract_if(.., |(op, _)| op.log_queue.key() == log));
            submitted.urgent -= queue.ops.iter().filter(|(op, _)| op.is_urgent()).count();
        } else {
            submitted.move_all_to(&mut queue);
        }
        submitted.writers = 1;
        self.publish(slot, &mut submitted);
        Some(queue)
    }

    fn leave(&self, slot: &Slot<T>, queue: MutexGuard<'_, WriteQueue<T>>) {
        assert!(queue.ops.is_empty(), "a turn has left {} ops behind", queue.ops.len());
        drop(queue);
        let mut submitted = slot.submitted.lock();
        submitted.writers -= 1;
        self.publish(slot, &mut submitted);
    }

    /// Updates the bits of a queue.
    fn publish(&self, slot: &Slot<T>, submitted: &mut Submitted<T>) {
        let is_urgent = submitted.urgent > 0 && submitted.writers == 0;
        let is_deferred = submitted.ops.len() > submitted.urgent;
        let [was_urgent, was_deferred] =
            std::mem::replace(&mut submitted.published, [is_urgent, is_deferred]);
        if is_urgent != was_urgent {
            self.ready.urgent[slot.lane].fetch_xor(slot.bit, Ordering::SeqCst);
        }
        if is_deferred != was_deferred {
            self.ready.deferred[slot.lane].fetch_xor(slot.bit, Ordering::SeqCst);
        }
    }

    /// The number of the first queue with ops.
    #[cfg(test)]
    pub fn first_ready(&self) -> usize {
        self.slots.iter().position(|slot| slot.submitted.lock().urgent > 0).expect("an op is submitted")
    }
}

impl<T> Submitted<T> {
    fn move_all_to(&mut self, queue: &mut WriteQueue<T>) {
        std::mem::swap(&mut self.ops, &mut queue.ops);
        self.urgent = 0;
    }
}
