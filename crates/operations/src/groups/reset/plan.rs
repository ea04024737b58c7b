//! Calculates the new offsets of a group, and their effect.

use klamm_client_core::TopicPartition;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::brokers::offsets::OffsetRange;
use crate::{Fault, FaultKind, Result};

/// Where a group continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ResetTarget {
    Earliest,
    Latest,
    /// The first record at or after this time, in milliseconds since 1970; without one, the end.
    TimeMs(i64),
    /// The same offset in each partition.
    Offset(i64),
    /// This many offsets after the committed one; before it, if negative.
    Shift(i64),
}

/// The change of one offset.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OffsetMove {
    pub topic: String,
    pub partition: i32,
    /// Null if the group has no offset in the partition.
    pub from: Option<i64>,
    pub to: i64,
}

/// The change of one offset, and its effect. Numbers of records are differences of offsets: compaction and markers of
/// transactions make the true numbers smaller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PartitionReset {
    #[serde(flatten)]
    pub change: OffsetMove,
    pub read_again: i64,
    pub skipped: i64,
    /// The lag after the change.
    pub lag: i64,
    /// The requested offset is not in the log, so `to` is its start or end.
    pub is_limited: bool,
}

/// What is known about a partition.
pub struct Position {
    pub id: TopicPartition,
    pub committed: Option<i64>,
    pub range: OffsetRange,
}

impl Position {
    /// `at_time` is the offset for [`ResetTarget::TimeMs`], if there is one.
    ///
    /// # Errors
    /// There is no offset to shift.
    pub fn toward(&self, target: ResetTarget, at_time: Option<i64>) -> Result<PartitionReset> {
        let nothing_to_shift = || {
            Fault::invalid(format!("the group has no offset in {} that could be shifted", self.id))
                .with_remedy("Choose other partitions, or reset to a time or to an offset.")
        };
        Ok(self.moved_to(match target {
            ResetTarget::Earliest => self.range.start,
            ResetTarget::Latest => self.range.end,
            ResetTarget::TimeMs(_) => at_time.unwrap_or(self.range.end),
            ResetTarget::Offset(offset) => offset,
            ResetTarget::Shift(by) => self.committed.ok_or_else(nothing_to_shift)?.saturating_add(by),
        }))
    }

    /// # Errors
    /// The group has committed another offset since the preview, whose numbers are therefore wrong.
    pub fn as_previewed(&self, previewed: &OffsetMove) -> Result<PartitionReset> {
        if self.committed != previewed.from {
            let message = format!("the offset of {} has changed since the preview", self.id);
            return Err(Fault::new(FaultKind::Conflict, message)
                .with_remedy("Stop the clients that commit offsets for the group, and try again."));
        }
        Ok(self.moved_to(previewed.to))
    }

    fn moved_to(&self, wanted: i64) -> PartitionReset {
        let in_log = |offset: i64| offset.clamp(self.range.start, self.range.end);
        let to = in_log(wanted);
        let distance = self.committed.map_or(0, |from| to - in_log(from));
        let (topic, partition) = (self.id.topic.to_string(), self.id.partition);
        PartitionReset {
            change: OffsetMove { topic, partition, from: self.committed, to },
            read_again: (-distance).max(0),
            skipped: distance.max(0),
            lag: self.range.end - to,
            is_limited: to != wanted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ResetTarget::*;
    use super::*;

    fn at(committed: Option<i64>) -> Position {
        Position { id: TopicPartition::new("t", 0), committed, range: OffsetRange { start: 10, end: 100 } }
    }

    /// (to, read again, skipped, is limited)
    fn plan(committed: Option<i64>, target: ResetTarget) -> (i64, i64, i64, bool) {
        let reset = at(committed).toward(target, None).unwrap();
        assert_eq!(reset.lag, 100 - reset.change.to);
        (reset.change.to, reset.read_again, reset.skipped, reset.is_limited)
    }

    #[test]
    fn new_offsets_are_in_the_log() {
        assert_eq!(plan(Some(40), Earliest), (10, 30, 0, false));
        assert_eq!(plan(Some(40), Latest), (100, 0, 60, false));
        assert_eq!(plan(Some(40), TimeMs(5)), (100, 0, 60, false));
        assert_eq!(plan(Some(40), Offset(0)), (10, 30, 0, true));
        assert_eq!(plan(Some(40), Shift(-5)), (35, 5, 0, false));
        assert_eq!(plan(Some(40), Shift(i64::MAX)), (100, 0, 60, true));
        assert_eq!(plan(Some(40), Shift(i64::MIN)), (10, 30, 0, true));
        assert_eq!(at(Some(40)).toward(TimeMs(5), Some(25)).unwrap().read_again, 15);
    }

    #[test]
    fn records_that_are_not_in_the_log_are_not_counted() {
        assert_eq!(plan(Some(2), Offset(15)), (15, 0, 5, false));
        assert_eq!(plan(Some(500), Offset(90)), (90, 10, 0, false));
        assert_eq!(plan(None, Earliest), (10, 0, 0, false));
        assert_eq!(at(None).toward(Shift(1), None).unwrap_err().kind, FaultKind::Invalid);
    }

    #[test]
    fn a_preview_holds_until_the_group_commits() {
        let previewed = OffsetMove { topic: "t".to_owned(), partition: 0, from: Some(40), to: 70 };
        assert_eq!(at(Some(40)).as_previewed(&previewed).unwrap().change, previewed);
        assert_eq!(at(Some(41)).as_previewed(&previewed).unwrap_err().kind, FaultKind::Conflict);
    }
}
