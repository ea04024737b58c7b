//! Decides which offset syncs of one partition may be written (Kafka: `OffsetSyncWriter`, which writes them all).
//!
//! A sync is safe if each later record that the copy has before it is also after it. Then it stays safe, whenever it is
//! written and whichever other syncs are lost. That is not so while a task repeats records that another one has copied: its
//! predecessor, or its successor if it is a zombie. Their records are all before the end that the original has afterwards.
//!
//! | A sync is | Event | Next |
//! |---|---|---|
//! | new | a survey begins | in question |
//! | in question | a cluster does not answer | new |
//! | in question | the copy or the original has another id than when the record was read | dropped |
//! | in question | others may have written to the copy since the last survey | held, as all later ones, until the original's end |
//! | in question | otherwise | held as long as the one before it |
//! | held | the task has copied that far | written |
//! | any | the task jumps in the original | dropped |

use klamm_base::Uuid;

use crate::described::may_be_same;
use crate::formats::OffsetPair;

/// How a task notices that others have written to a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Others {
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
    pub number: u32,
}

/// A record that gets a receipt.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    pub stretch: Stretch,
    pub upstream: i64,
    /// Number of records after the previous one with a receipt, up to this one.
    pub count: u32,
    /// Otherwise it is only the last of a batch, and the next sync may replace its own.
    pub is_periodic: bool,
}

#[derive(Clone, Copy)]
struct Pending {
    offsets: OffsetPair,
    copy_id: Uuid,
    is_periodic: bool,
    /// The offset of the original up to which the task must have copied.
    barrier: i64,
}

/// Syncs that wait for a survey.
#[derive(Default)]
pub struct Question {
    stretch: Stretch,
    syncs: Vec<Pending>,
    /// Whether others may have written to the copy.
    pub needs_end: bool,
}

/// The syncs of one partition that are not written yet.
pub struct Syncs {
    others: Others,
    /// Maximum number of new syncs, and of held ones.
    count_max: usize,
    /// The id of the copy when the last record with a receipt was sent, and that record's offset in it.
    last: Option<(Option<Uuid>, i64)>,
    /// All records of the stretch before this offset are acknowledged.
    copied: i64,
    barrier: i64,
    new: Question,
    held: Vec<Pending>,
}

impl Syncs {
    pub fn new(others: Others, count_max: usize) -> Syncs {
        Syncs {
            others,
            count_max,
            last: None,
            copied: 0,
            barrier: 0,
            new: Question::default(),
            held: Vec::new(),
        }
    }

    /// All records before `offset` are acknowledged.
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
        let last = self.last.replace((copy_id, downstream)).filter(|(id, _)| *id == copy_id);
        self.new.needs_end |= match (self.others, last) {
            (_, None) => downstream > 0,
            (Others::Counted, Some((_, last))) => downstream - last != i64::from(sent.count),
            (Others::Hidden, _) => true,
            (Others::Fenced, _) => false,
        };
        let Some(copy_id) = copy_id else { return };
        let offsets = OffsetPair { upstream: sent.upstream, downstream };
        self.new.syncs.pop_if(|last| !last.is_periodic);
        self.new.syncs.push(Pending { offsets, copy_id, is_periodic: sent.is_periodic, barrier: 0 });
        thin(&mut self.new.syncs, self.count_max);
    }

    /// Takes the new syncs. The survey must begin afterwards, and end before the next call.
    pub fn ask(&mut self) -> Option<Question> {
        let next = Question { stretch: self.new.stretch, ..Question::default() };
        (!self.new.syncs.is_empty()).then(|| std::mem::replace(&mut self.new, next))
    }

    /// Leaves the syncs to the next survey.
    pub fn put_back(&mut self, mut question: Question) {
        if question.stretch == self.new.stretch {
            question.syncs.append(&mut self.new.syncs);
            question.needs_end |= self.new.needs_end;
            thin(&mut question.syncs, self.count_max);
            self.new = question;
        }
    }

    /// Applies a survey: the id of the copy if it exists, and the id and the end of the original.
    pub fn answer(&mut self, question: Question, copy_id: Option<Uuid>, original: Option<(Uuid, i64)>) {
        if question.stretch != self.new.stretch {
            return;
        }
        match original {
            _ if !question.needs_end => {}
            Some((id, end)) if may_be_same(id, question.stretch.topic_id) => {
                self.barrier = self.barrier.max(end)
            }
            // With another id, the task is going to jump.
            _ => return self.put_back(question),
        }
        let valid = question.syncs.into_iter().filter(|sync| Some(sync.copy_id) == copy_id);
        self.held.extend(valid.map(|sync| Pending { barrier: self.barrier, ..sync }));
        thin(&mut self.held, self.count_max);
    }

    /// Takes the safe syncs, each with the id of its copy.
    pub fn release(&mut self) -> impl Iterator<Item = (OffsetPair, Uuid)> {
        let count = self.held.partition_point(|sync| sync.barrier <= self.copied);
        self.held.drain(..count).map(|sync| (sync.offsets, sync.copy_id))
    }
}

/// Drops every second sync if there are too many. It keeps the last one, and the first: during a lasting backlog, none
/// would otherwise stay until the task has reached its barrier.
fn thin(syncs: &mut Vec<Pending>, count_max: usize) {
    if syncs.len() > count_max {
        let last = syncs.len() - 1;
        let mut left = syncs.len();
        syncs.retain(|_| {
            left -= 1;
            left == last || left.is_multiple_of(2)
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
            (1..20).flat_map(|count| [(Others::Hidden, count), (Others::Counted, count)])
        {
            let (mut syncs, mut released) = (Syncs::new(others, 64), 0);
            for upstream in 0..5 * LAG {
                // Every second record of the copy is another producer's.
                let sent = Sent { stretch: Stretch::default(), upstream, count: 1, is_periodic: true };
                syncs.written(&sent, Some(Uuid::ZERO), upstream * 2);
                if upstream % per_survey == 0 {
                    let question = syncs.ask().expect("a new sync");
                    syncs.answer(question, Some(Uuid::ZERO), Some((Uuid::ZERO, upstream + LAG)));
                    released = syncs.release().last().map_or(released, |(offsets, _)| offsets.upstream);
                }
                assert!(upstream - released < 3 * LAG, "{others:?}, {per_survey}: {released} at {upstream}");
                assert!(syncs.held.len() <= 64);
            }
        }
    }
}
