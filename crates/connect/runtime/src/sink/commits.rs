//! Selects the offsets that are committed after a flush or a failure.

use klamm_connect_api::{SinkOffsets, TopicPartition};

/// Keeps those of `flushed` that change the committed ones, and are not beyond the positions of the consumer.
/// Committing a later offset would lose the records before it, which the sink has never got.
///
/// The same offset without metadata is no change, so that metadata which the sink has committed stays.
pub fn select(positions: &SinkOffsets, committed: &SinkOffsets, mut flushed: SinkOffsets) -> SinkOffsets {
    flushed.retain(|partition, wanted| {
        let was_read =
            positions.get(partition).is_some_and(|position| (0..=position.offset).contains(&wanted.offset));
        let is_known = committed.get(partition).is_some_and(|known| {
            known.offset == wanted.offset && (wanted.metadata.is_empty() || wanted.metadata == known.metadata)
        });
        was_read && !is_known
    });
    flushed
}

/// The offsets to commit after a failure of a sink that has written all records before those in `unwritten`.
///
/// None is below the committed one, because the sink may have committed a part of its last batch.
pub fn before_unwritten(
    mut positions: SinkOffsets,
    committed: &SinkOffsets,
    unwritten: &[(TopicPartition, i64)],
) -> SinkOffsets {
    for (partition, first) in unwritten {
        if let Some(position) = positions.get_mut(partition) {
            position.offset = position.offset.min(*first);
        }
    }
    positions.retain(|partition, wanted| {
        committed.get(partition).is_none_or(|known| known.offset < wanted.offset)
    });
    positions
}

#[cfg(test)]
mod tests {
    use klamm_connect_api::SinkOffset;

    use super::*;

    fn offsets(all: &[(i32, i64, &str)]) -> SinkOffsets {
        let entry = |&(index, offset, metadata): &(i32, i64, &str)| {
            (TopicPartition::new("t", index), SinkOffset { offset, metadata: metadata.to_owned() })
        };
        all.iter().map(entry).collect()
    }

    #[test]
    fn only_changes_within_what_was_read_are_committed() {
        let positions = offsets(&[(0, 9, ""), (1, 9, ""), (2, 9, ""), (3, 9, ""), (4, 9, ""), (5, 9, "")]);
        let committed = offsets(&[(0, 2, ""), (1, 9, "plan"), (2, 9, "plan")]);
        let flushed = offsets(&[(0, 5, ""), (1, 9, ""), (2, 9, "next"), (3, 10, ""), (4, 9, ""), (6, 1, "")]);
        assert_eq!(
            select(&positions, &committed, flushed),
            offsets(&[(0, 5, ""), (2, 9, "next"), (4, 9, "")])
        );
    }

    #[test]
    fn only_the_failed_batch_stays_uncommitted() {
        let positions = offsets(&[(0, 9, ""), (1, 9, ""), (2, 9, "")]);
        let committed = offsets(&[(0, 2, ""), (1, 7, "")]);
        let unwritten =
            [(0, 5), (1, 5), (0, 8)].map(|(index, first)| (TopicPartition::new("t", index), first));
        assert_eq!(before_unwritten(positions, &committed, &unwritten), offsets(&[(0, 5, ""), (2, 9, "")]));
    }
}
