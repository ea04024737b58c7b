//! Calculates the new offsets of a group, and their effect.

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::plans::offsets::{Position, Target};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Fault, FaultKind, Result};

/// Where a group continues.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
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
    /// The offsets of this other group; by default in all partitions in which it has some.
    Group(String),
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

/// A partition whose offset is reset.
pub struct Partition {
    pub id: TopicPartition,
    pub position: Position,
}

impl Partition {
    /// # Errors
    /// There is no offset to shift or to copy. The caller replaces a group by its offset, if it has one.
    pub fn toward(&self, target: ResetTarget) -> Result<PartitionReset> {
        let nothing_to_shift = || {
            Fault::invalid(format!("the group has no offset in {} that could be shifted", self.id))
                .with_remedy("Choose other partitions, or reset to a time or to an offset.")
        };
        let target = match target {
            ResetTarget::Earliest => Target::Earliest,
            ResetTarget::Latest => Target::Latest,
            ResetTarget::TimeMs(ms) => Target::TimeMs(ms),
            ResetTarget::Offset(offset) => Target::Offset(offset),
            ResetTarget::Shift(by) => Target::Shift(by),
            ResetTarget::Group(other) => {
                return Err(Fault::invalid(format!("group {other} has no offset in {}", self.id))
                    .with_remedy("Choose other partitions, or none."));
            }
        };
        Ok(self.moved_to(self.position.requested(target).ok_or_else(nothing_to_shift)?))
    }

    /// # Errors
    /// The group has committed another offset since the preview, whose numbers are therefore wrong.
    pub fn as_previewed(&self, previewed: &OffsetMove) -> Result<PartitionReset> {
        if self.position.committed != previewed.from {
            let message = format!("the offset of {} has changed since the preview", self.id);
            return Err(Fault::new(FaultKind::Conflict, message)
                .with_remedy("Stop the clients that commit offsets for the group, and try again."));
        }
        Ok(self.moved_to(previewed.to.into()))
    }

    fn moved_to(&self, wanted: i128) -> PartitionReset {
        let to = self.position.limited(wanted);
        let distance = self.position.committed.map_or(0, |from| to - self.position.limited(from.into()));
        let topic = self.id.topic.to_string();
        let partition = self.id.partition;
        PartitionReset {
            change: OffsetMove { topic, partition, from: self.position.committed, to },
            read_again: (-distance).max(0),
            skipped: distance.max(0),
            lag: self.position.end - to,
            is_limited: wanted != i128::from(to),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::ResetTarget::*;
    use super::*;

    fn at(committed: Option<i64>) -> Partition {
        Partition {
            id: TopicPartition::new("t", 0),
            position: Position { start: 10, end: 100, committed, at_time: None },
        }
    }

    /// (to, read again, skipped, is limited)
    fn plan(committed: Option<i64>, target: ResetTarget) -> (i64, i64, i64, bool) {
        let reset = at(committed).toward(target).unwrap();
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
        let mut with_record = at(Some(40));
        with_record.position.at_time = Some(25);
        assert_eq!(with_record.toward(TimeMs(5)).unwrap().read_again, 15);
    }

    #[test]
    fn records_that_are_not_in_the_log_are_not_counted() {
        assert_eq!(plan(Some(2), Offset(15)), (15, 0, 5, false));
        assert_eq!(plan(Some(500), Offset(90)), (90, 10, 0, false));
        assert_eq!(plan(None, Earliest), (10, 0, 0, false));
        assert_eq!(at(None).toward(Shift(1)).unwrap_err().kind, FaultKind::Invalid);
    }

    #[test]
    fn a_preview_holds_until_the_group_commits() {
        let previewed = OffsetMove { topic: "t".to_owned(), partition: 0, from: Some(40), to: 70 };
        assert_eq!(at(Some(40)).as_previewed(&previewed).unwrap().change, previewed);
        assert_eq!(at(Some(41)).as_previewed(&previewed).unwrap_err().kind, FaultKind::Conflict);
    }
}
