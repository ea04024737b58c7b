//! One turn of writing.

use std::io::IoSlice;
use std::sync::Arc;

use super::sync::{Sync, Written};
use super::write_queue::WriteQueue;
use super::{AppendSync, Done, LogQueue, OpKind, Progress, Roll, STAMPED_BYTES, WriteOp, Writer, as_append};
use crate::disk::OpenMode;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::format::file_name::FileKind;
use crate::offset::LogOffset;

/// What a turn has done for one log.
struct Outcome<T> {
    log_queue: Arc<LogQueue>,
    owner: T,
    progress: Progress,
    /// Number of ops that are done; the others must wait for a sync.
    done: usize,
}

impl<T: Clone> Outcome<T> {
    fn sync_up_to(&self, end: LogOffset) -> Sync<T> {
        Sync { log_queue: self.log_queue.clone(), owner: self.owner.clone(), end }
    }
}

impl<T: Clone> Writer<T> {
    /// Writes the ops of a write queue. `waits` is the number of segments that each log may begin although it must
    /// wait for the disk first.
    pub(super) fn run_turn(&self, write_queue: &mut WriteQueue<T>, waits: u32) -> Vec<Done<T>> {
        // A stable sort: the order inside a log does not change.
        write_queue.ops.sort_by_key(|(op, _)| op.log_queue.key());
        let mut done = Vec::new();
        let mut left = Vec::new();
        let mut start = 0;
        for ops in write_queue.ops.chunk_by_mut(|(a, _), (b, _)| a.log_queue.key() == b.log_queue.key()) {
            let outcome = self.write_log(ops, waits);
            if outcome.done < ops.len() {
                left.push(start + outcome.done..start + ops.len());
            }
            start += ops.len();
            done.push(Done { owner: outcome.owner, progress: outcome.progress });
        }
        for range in left.into_iter().rev() {
            let rest = write_queue.ops.drain(range).collect();
            self.hold(write_queue, rest);
        }
        write_queue.ops.clear();
        done
    }

    /// Writes the ops of one log, up to one that must wait for a sync.
    fn write_log(&self, ops: &mut [(WriteOp, T)], mut waits: u32) -> Outcome<T> {
        let (last, owner) = &ops[ops.len() - 1];
        let log_queue = last.log_queue.clone();
        let owner = owner.clone();
        let progress = log_queue.no_progress();
        let mut outcome = Outcome { log_queue, owner, progress, done: ops.len() };
        if outcome.log_queue.is_gone() {
            return outcome;
        }
        if let Some(fault) = self.fault_of(&outcome.log_queue) {
            outcome.progress.fault = Some(fault);
            return outcome;
        }
        let mut done = 0;
        while done < ops.len() {
            if let Some(offset) = take_end_mark(&mut ops[done].0)
                && let Err(fault) = outcome.log_queue.write_end_mark(offset)
            {
                outcome.progress.fault = give_up(&outcome.log_queue, fault);
                break;
            }
            if as_append(&ops[done].0).is_some_and(|append| append.position == 0) {
                if waits == 0 && outcome.log_queue.must_sync_names() {
                    outcome.done = done;
                    break;
                }
                waits = waits.saturating_sub(1);
            }
            let run = run_length(&ops[done..]);
            let result = self.write_run(&mut ops[done..done + run], &mut outcome);
            if let Err(fault) = result {
                outcome.progress.fault = give_up(&outcome.log_queue, fault);
                break;
            }
            done += run;
        }
        outcome
    }

    /// Why nothing may be tried on this log any more.
    pub(super) fn fault_of(&self, log_queue: &LogQueue) -> Option<LogFault> {
        if let Some(fault) = self.fault() {
            log_queue.home().fail(fault.clone());
        }
        log_queue.home().fault().cloned()
    }

    /// Runs a sync unless the log is offline. Returns its fault, or that of another sync which has failed meanwhile.
    pub(super) fn attempt(
        &self,
        log_queue: &LogQueue,
        sync: impl FnOnce(&LogQueue) -> Result<(), LogFault>,
    ) -> Option<LogFault> {
        self.fault_of(log_queue).or_else(|| match sync(log_queue) {
            Ok(()) => self.fault_of(log_queue),
            Err(fault) => give_up(log_queue, fault),
        })
    }

    /// Writes appends that lie one behind the other in one segment, or notes a sync.
    fn write_run(&self, run: &mut [(WriteOp, T)], outcome: &mut Outcome<T>) -> Result<(), LogFault> {
        let taken = OpKind::Sync { end: LogOffset::offset_only(0) };
        let kind = std::mem::replace(&mut run[0].0.kind, taken);
        let mut first = match kind {
            OpKind::Append(first) => first,
            OpKind::Roll(roll) => {
                self.queue_flush(outcome, roll);
                outcome.log_queue.unpin_lane();
                return Ok(());
            }
            OpKind::Sync { end } => {
                self.queue_sync(outcome.sync_up_to(end), None);
                outcome.log_queue.unpin_lane();
                return Ok(());
            }
        };
        if let Some(roll) = first.rolled.take() {
            self.queue_flush(outcome, roll);
        }
        let segment = first.segment.clone();
        let position = first.position;
        let mut slices = Vec::with_capacity(2 * run.len());
        let mut end = first.end;
        let mut sync = first.sync;
        for append in std::iter::once(&first).chain(run[1..].iter().filter_map(|(op, _)| as_append(op))) {
            slices.push(IoSlice::new(&append.head));
            slices.push(IoSlice::new(&append.batch[STAMPED_BYTES..]));
            sync = if append.sync == sync { sync } else { AppendSync::Log };
            end = append.end;
        }
        if position == 0 && outcome.log_queue.must_sync_names() {
            outcome.log_queue.sync_file_names()?;
        }
        // A leftover of an earlier life may have the name of a new segment.
        let mode = if position == 0 { OpenMode::CreateOrTruncate } else { OpenMode::ReadWrite };
        let file = segment.file(mode)?;
        file.write_vectored_at(&slices, u64::from(position))
            .map_err(|source| DiskFault::new(DiskOp::Write, segment.path(FileKind::Log), source))?;
        outcome.log_queue.touched(&segment, position == 0);
        segment.set_size(end.position);
        outcome.progress.written = Some(end);
        segment.spill_index()?;
        if segment.has_unwritten_aborted() {
            segment.write_aborted(false)?;
            outcome.log_queue.names_changed();
        }
        if sync != AppendSync::None {
            let written = Written { segment: &segment, position, slices: &slices };
            self.queue_sync(outcome.sync_up_to(end), (sync == AppendSync::Batch).then_some(written));
        }
        Ok(())
    }

    fn queue_flush(&self, outcome: &Outcome<T>, roll: Box<Roll>) {
        self.flushes.add(outcome.log_queue.clone(), roll, outcome.owner.clone());
    }
}

/// Takes a log offline, unless its files are missing because the log was deleted.
pub(super) fn give_up(log_queue: &LogQueue, fault: LogFault) -> Option<LogFault> {
    if log_queue.is_gone() {
        return None;
    }
    log_queue.home().fail(fault.clone());
    Some(fault)
}

/// The mark that must be written before the first batch of a new segment.
fn take_end_mark(op: &mut WriteOp) -> Option<i64> {
    match &mut op.kind {
        OpKind::Append(append) => append.rolled.as_mut()?.end_mark.take(),
        OpKind::Roll(roll) => roll.end_mark.take(),
        OpKind::Sync { .. } => None,
    }
}

/// How many ops from the first one on are one gathered write.
fn run_length<T>(ops: &[(WriteOp, T)]) -> usize {
    let Some(first) = as_append(&ops[0].0) else { return 1 };
    let goes_on = |(op, _): &&(WriteOp, T)| {
        as_append(op).is_some_and(|next| next.rolled.is_none() && Arc::ptr_eq(&next.segment, &first.segment))
    };
    1 + ops[1..].iter().take_while(goes_on).count()
}
