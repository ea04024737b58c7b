//! Decides which offset syncs of one partition may be written (Kafka: `OffsetSyncWriter`, which writes them
//! all).
//!
//! A group that fails over begins at the downstream offset of a sync, and must find all later records of the
//! original from there on. So a sync is safe if each later record that the copy has before that offset is
//! also after it. Then it stays safe, whenever it is written and whichever other syncs are lost.
//!
//! A sync is not safe while a task repeats records that another task has copied: its predecessor, or its
//! successor if it is a zombie. The other task cannot have copied beyond the end that the original has
//! afterwards. So that end becomes a *barrier*: the sync is held until this task has copied as far. A
//! *survey* asks the clusters for the end of the original and for the id of the copy.
//!
//! | A sync is | Event | Next |
//! |---|---|---|
//! | new | a survey begins | surveyed |
//! | surveyed | a cluster does not answer | new |
//! | surveyed | the copy or the original has another id than when the record was read | dropped |
//! | surveyed | others may have written to the copy since the last survey | held, as all later ones, until the original's end |
//! | surveyed | otherwise | held as long as the one before it |
//! | held | the task has copied that far | written |
//! | any | the task jumps in the original | dropped |

use klamm_base::Uuid;

use crate::described::may_be_same;
use crate::formats::OffsetPair;

/// How a task notices that others have written to a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OtherWriters {
    /// The copy's offsets advance by more than the task's records.
    Counted,
    /// It cannot, because the worker may drop records.
    Hidden,
    /// They were fenced before its first record.
    Fenced,
}

/// A part of the original that a task reads without a jump.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stretch {
    pub topic_id: Uuid,
    /// Number of jumps before it.
    pub number: u32,
}

/// A record that gets a receipt.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    pub stretch: Stretch,
    pub upstream: i64,
    /// Number of records after the previous one with a receipt, up to this one.
    pub count: u32,
    /// If false, the record gets a receipt only because it is the last of a batch, and the next sync may
    /// replace its sync.
    pub is_periodic: bool,
}

/// A sync that is not written yet.
#[derive(Clone, Copy)]
struct Pending {
    offsets: OffsetPair,
    copy_id: Uuid,
    is_periodic: bool,
    /// The offset of the original up to which the task must have copied before the sync is written.
    barrier: i64,
}

/// Syncs that wait for a survey.
#[derive(Default)]
pub struct Candidates {
    stretch: Stretch,
    syncs: Vec<Pending>,
    /// Whether others may have written to the copy, so that the survey must find the end of the original.
    pub needs_end: bool,
}

/// The syncs of one partition that are not written yet.
pub struct Syncs {
    others: OtherWriters,
    /// Maximum number of new syncs, and of held ones.
    count_max: usize,
    /// The id of the copy when the last record with a receipt was sent, and that record's offset in it.
    last: Option<(Option<Uuid>, i64)>,
    /// All records of the stretch before this offset are acknowledged.
    copied: i64,
    /// The barrier of the next syncs that are held. It never decreases within a stretch, so `held` is sorted
    /// by it.
    barrier: i64,
    new: Candidates,
    held: Vec<Pending>,
}

impl Syncs {
    pub fn new(others: OtherWriters, count_max: usize) -> Syncs {
        Syncs {
            others,
            count_max,
            last: None,
            copied: 0,
            barrier: 0,
            new: Candidates::default(),
            held: Vec::new(),
        }
    }

    /// Notes that all records before `offset` are acknowledged. A new stretch drops all syncs of the earlier
    /// one.
    pub fn advance(&mut self, stretch: Stretch, offset: i64) {
        if stretch != self.new.stretch {
            *self = Syncs::new(self.others, self.count_max);
            self.new.stretch = stretch;
        }
        self.copied = offset;
    }

    /// Applies a receipt. `copy_id` was seen before the record was sent.
    pub fn written(&mut self, sent: &Sent, copy_id: Option<Uuid>, downstream: i64) {
        self.advance(sent.stretch, sent.upstream.saturating_add(1));
        // An offset in an earlier copy cannot be compared with the new one.
        let previous = match self.last {
            Some((id, offset)) if id == copy_id => Some(offset),
            _ => None,
        };
        self.last = Some((copy_id, downstream));
        let may_others_have_written = match (self.others, previous) {
            (_, None) => downstream > 0,
            (OtherWriters::Counted, Some(previous)) => downstream - previous != i64::from(sent.count),
            (OtherWriters::Hidden, _) => true,
            (OtherWriters::Fenced, _) => false,
        };
        self.new.needs_end |= may_others_have_written;
        let Some(copy_id) = copy_id else { return };
        let offsets = OffsetPair { upstream: sent.upstream, downstream };
        self.new.syncs.pop_if(|last| !last.is_periodic);
        self.new.syncs.push(Pending { offsets, copy_id, is_periodic: sent.is_periodic, barrier: 0 });
        thin(&mut self.new.syncs, self.count_max);
    }

    /// Takes the new syncs. The survey must begin afterwards, and end before the next call.
    pub fn take_candidates(&mut self) -> Option<Candidates> {
        if self.new.syncs.is_empty() {
            return None;
        }
        let next = Candidates { stretch: self.new.stretch, ..Candidates::default() };
        Some(std::mem::replace(&mut self.new, next))
    }

    /// Leaves the syncs to the next survey.
    pub fn put_back(&mut self, mut candidates: Candidates) {
        if candidates.stretch == self.new.stretch {
            candidates.syncs.append(&mut self.new.syncs);
            candidates.needs_end |= self.new.needs_end;
            thin(&mut candidates.syncs, self.count_max);
            self.new = candidates;
        }
    }

    /// Applies a survey: the id of the copy if it exists, and the id and the end of the original.
    pub fn apply_survey(
        &mut self,
        candidates: Candidates,
        copy_id: Option<Uuid>,
        original: Option<(Uuid, i64)>,
    ) {
        if candidates.stretch != self.new.stretch {
            return;
        }
        if candidates.needs_end {
            match original {
                Some((id, end)) if may_be_same(id, candidates.stretch.topic_id) => {
                    self.barrier = self.barrier.max(end);
                }
                // The end is unknown, or it is that of a new topic. Then the task is going to jump, which
                // drops the syncs.
                _ => {
                    self.put_back(candidates);
                    return;
                }
            }
        }
        let valid = candidates.syncs.into_iter().filter(|sync| Some(sync.copy_id) == copy_id);
        self.held.extend(valid.map(|sync| Pending { barrier: self.barrier, ..sync }));
        thin(&mut self.held, self.count_max);
    }

    /// Takes the safe syncs, each with the id of its copy.
    pub fn release(&mut self) -> impl Iterator<Item = (OffsetPair, Uuid)> {
        let count = self.held.partition_point(|sync| sync.barrier <= self.copied);
        self.held.drain(..count).map(|sync| (sync.offsets, sync.copy_id))
    }
}

/// Drops every second sync if there are too many. It keeps the last one, and the first: during a lasting
/// backlog, none would otherwise stay until the task has reached its barrier.
fn thin(syncs: &mut Vec<Pending>, count_max: usize) {
    if syncs.len() > count_max {
        let last = syncs.len() - 1;
        let mut index: usize = 0;
        syncs.retain(|_| {
            let distance_to_last = last - index;
            let stays = index == 0 || distance_to_last.is_multiple_of(2);
            index += 1;
            stays
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syncs_are_released_while_a_backlog_lasts() {
        const LAG: i64 = 500;
        for (others, per_survey) in
            (1..20).flat_map(|count| [(OtherWriters::Hidden, count), (OtherWriters::Counted, count)])
        {
            let (mut syncs, mut released) = (Syncs::new(others, 64), 0);
            for upstream in 0..5 * LAG {
                // Every second record of the copy is another producer's.
                let sent = Sent { stretch: Stretch::default(), upstream, count: 1, is_periodic: true };
                syncs.written(&sent, Some(Uuid::ZERO), upstream * 2);
                if upstream % per_survey == 0 {
                    let candidates = syncs.take_candidates().expect("a new sync");
                    syncs.apply_survey(candidates, Some(Uuid::ZERO), Some((Uuid::ZERO, upstream + LAG)));
                    released = syncs.release().last().map_or(released, |(offsets, _)| offsets.upstream);
                }
                assert!(upstream - released < 3 * LAG, "{others:?}, {per_survey}: {released} at {upstream}");
                assert!(syncs.held.len() <= 64);
            }
        }
    }
}
