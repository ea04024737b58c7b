//! The new offsets of a group, with the order, exceptions and warnings of Kafka's `GroupOffsetsResetter`.

use std::collections::BTreeMap;

use klamm_base::TopicPartition;
use klamm_client_core::admin::plans::offsets::{Position, Target};
use klamm_java::JavaHashMap;

use klamm_tool_base::exception::Exception;

/// An offset for each partition, in the order in which Kafka's tool prints them.
pub type Offsets = JavaHashMap<TopicPartition, i64>;

const ILLEGAL_STATE: &str = "java.lang.IllegalStateException";

pub type Positions = BTreeMap<TopicPartition, Position>;

/// The offset that `target` names in each partition. It may be outside the log.
///
/// # Errors
/// A partition is named twice, or has no offset that could be shifted.
pub fn requested(
    partitions: &[TopicPartition],
    target: Target,
    positions: &Positions,
) -> Result<Offsets, Exception> {
    let mut offsets = Offsets::default();
    let mut later = Offsets::default();
    for partition in partitions {
        let Some(position) = positions.get(partition) else { continue };
        // The sum of a shift wraps, as in Java.
        let offset = position.requested(target).map(|offset| offset as i64).ok_or_else(|| {
            Exception::illegal_argument(format!(
                "Cannot shift offset for partition {partition} since there is no current committed offset"
            ))
        })?;
        // Kafka adds the partitions without a current offset last, which affects their order.
        let plan =
            if target == Target::Current && position.committed.is_none() { &mut later } else { &mut offsets };
        if let Some(other) = plan.get(partition) {
            let text = format!("Duplicate key {partition} (attempted merging values {other} and {offset})");
            return Err(Exception::new(ILLEGAL_STATE, text));
        }
        plan.insert(partition.clone(), offset);
    }
    for (partition, offset) in later {
        offsets.insert(partition, offset);
    }
    Ok(offsets)
}

/// Limits the offsets of a plan to the range of each partition, and returns warnings about changed ones.
pub fn clamp(requested: &Offsets, positions: &Positions) -> (Offsets, Vec<String>) {
    let mut warnings = Vec::new();
    let clamped = requested.iter().map(|(partition, &offset)| {
        let limited = positions.get(partition).map_or(offset, |position| position.limited(offset.into()));
        if limited != offset {
            let what = if limited < offset { "higher than latest" } else { "lower than earliest" };
            warnings.push(format!(
                "New offset ({offset}) is {what} offset for topic partition {partition}. Value will be set to {limited}."
            ));
        }
        (partition.clone(), limited)
    });
    (clamped.collect(), warnings)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(index: i32) -> TopicPartition {
        TopicPartition::new("t", index)
    }

    /// Two partitions that begin at 5. The group has an offset only in the first.
    fn positions() -> Positions {
        let position = |end, committed| Position { start: 5, end, committed, at_time: None };
        Positions::from([(place(0), position(10, Some(7))), (place(1), position(20, None))])
    }

    fn sorted(offsets: Offsets) -> Vec<(i32, i64)> {
        let mut offsets: Vec<_> =
            offsets.into_iter().map(|(partition, offset)| (partition.partition, offset)).collect();
        offsets.sort_unstable();
        offsets
    }

    #[test]
    fn plans_have_the_requested_offsets() {
        let partitions = [place(0), place(1)];
        let plan = |count: usize, target| requested(&partitions[..count], target, &positions()).map(sorted);
        assert_eq!(plan(2, Target::Offset(3)), Ok(vec![(0, 3), (1, 3)]));
        assert_eq!(plan(2, Target::Latest), Ok(vec![(0, 10), (1, 20)]));
        assert_eq!(plan(1, Target::Shift(-9)), Ok(vec![(0, -2)]));
        assert_eq!(plan(1, Target::Shift(i64::MAX)), Ok(vec![(0, i64::MIN + 6)]));
        assert_eq!(plan(2, Target::Current), Ok(vec![(0, 7), (1, 20)]));
    }

    #[test]
    fn impossible_plans() {
        let twice = [place(0), place(0)];
        let refused = requested(&twice, Target::Offset(5), &positions()).expect_err("twice");
        assert_eq!(refused.message(), "Duplicate key t-0 (attempted merging values 5 and 5)");
        let refused = requested(&[place(1)], Target::Shift(1), &positions()).expect_err("nothing committed");
        assert_eq!(
            refused.to_string(),
            "java.lang.IllegalArgumentException: Cannot shift offset for partition t-1 since there is no current \
             committed offset"
        );
    }

    #[test]
    fn offsets_stay_within_the_log() {
        let plan = |a, b| Offsets::from_iter([(place(0), a), (place(1), b)]);
        let (inside, warnings) = clamp(&plan(5, 20), &positions());
        assert_eq!((sorted(inside), warnings), (vec![(0, 5), (1, 20)], Vec::new()));
        let (clamped, mut warnings) = clamp(&plan(4, 21), &positions());
        warnings.sort();
        assert_eq!(sorted(clamped), [(0, 5), (1, 20)]);
        assert_eq!(
            warnings,
            [
                "New offset (21) is higher than latest offset for topic partition t-1. Value will be set to 20.",
                "New offset (4) is lower than earliest offset for topic partition t-0. Value will be set to 5.",
            ]
        );
    }
}
