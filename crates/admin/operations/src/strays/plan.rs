//! Chooses the directories that a restore uses, and the shape of the topic that it creates for them.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::topics::CreatableReplicaAssignment;
use klamm_wire::create_topics::RestoredTopic;

use super::{Stray, Verdict};
use crate::brokers::layout::{Layout, TopicLayout};
use crate::brokers::offsets::{ByPartition, OffsetRange};
use crate::{Fault, FaultKind, Result};

/// The lost topic may have had later leaders and producers than its records show. Clients ignore a leader with a lower
/// epoch than they have seen, and the records of a producer that got a used id would be taken for duplicates.
const EPOCH_MARGIN: i32 = 1_000;
const PRODUCER_ID_MARGIN: i64 = 1_000_000_000;
/// Maximum number of partitions that a controller creates at once.
const PARTITIONS_MAX: i32 = 10_000;

/// Of the directories with the name of a topic, those that belong to the topic that is to be restored.
pub fn candidates(mut strays: Vec<Stray>, names: &[String]) -> Result<Vec<Stray>> {
    if !names.is_empty() {
        strays.retain(|stray| names.contains(&stray.name));
        return Ok(strays);
    }
    strays.retain(|stray| matches!(stray.verdict, Verdict::Keep | Verdict::TopicDeleted) && !stray.is_copied);
    if strays.iter().any(|stray| stray.verdict == Verdict::Keep) {
        strays.retain(|stray| stray.verdict == Verdict::Keep);
    }
    let ids: BTreeSet<_> = strays.iter().map(Stray::id).collect();
    if ids.len() > 1 {
        let fault = Fault::new(FaultKind::Conflict, "the directories have different topic ids");
        return Err(fault
            .with_remedy("Choose some with --directory; `klamm stray list -o wide` shows names and ids."));
    }
    Ok(strays)
}

/// For each partition that has had records, the directory that an election would prefer: the longest of those with the latest
/// leader epoch.
pub fn best_copies(candidates: &[Stray]) -> Vec<Stray> {
    let rank = |stray: &Stray| (stray.found.records.last_leader_epoch, stray.end_offset);
    let mut best: BTreeMap<i32, &Stray> = BTreeMap::new();
    for stray in candidates.iter().filter(|stray| stray.end_offset > 0) {
        if best.get(&stray.partition).is_none_or(|other| rank(stray) > rank(other)) {
            best.insert(stray.partition, stray);
        }
    }
    best.into_values().cloned().collect()
}

/// Why a partition of an existing topic cannot take a directory. The broker checks again, and also epochs and producers.
pub fn obstacle(stray: &Stray, topic: &TopicLayout, ranges: &ByPartition<OffsetRange>) -> Option<String> {
    let id = TopicPartition::new(topic.name.clone(), stray.partition);
    let Some(partition) = topic.partitions.iter().find(|it| it.index == stray.partition) else {
        return Some(format!("{id} does not exist"));
    };
    match ranges.get(&id) {
        Some(Ok(range)) if range.end > 0 => Some(format!("{id} has records of its own")),
        Some(Err(fault)) => Some(format!("{id} is not available: {fault}")),
        _ if partition.replicas != [stray.broker] => {
            Some(format!("{id} is not only on broker {}, which has its directory", stray.broker))
        }
        _ => None,
    }
}

/// The number of partitions of a new topic.
pub fn partition_count(candidates: &[Stray], asked: Option<i32>) -> Result<i32> {
    let found = candidates.iter().map(|stray| stray.partition.saturating_add(1)).max().unwrap_or(1);
    let count = asked.unwrap_or(found);
    if count < found {
        return Err(Fault::invalid(format!("the directories need at least {found} partitions")));
    }
    if count > PARTITIONS_MAX {
        return Err(Fault::invalid(format!("a topic is created with at most {PARTITIONS_MAX} partitions")));
    }
    Ok(count)
}

/// One replica of each partition, on the broker that has its directory. Further replicas would count as in sync before they
/// have the records.
pub fn assignments(copies: &[Stray], count: i32, layout: &Layout) -> Vec<CreatableReplicaAssignment> {
    let mut others = layout.brokers.keys().copied().cycle();
    let assignment = |partition_index| {
        let own = copies.iter().find(|stray| stray.partition == partition_index).map(|stray| stray.broker);
        CreatableReplicaAssignment {
            partition_index,
            broker_ids: Vec::from_iter(own.or_else(|| others.next())),
        }
    };
    (0..count).map(assignment).collect()
}

/// What a new topic takes over from the directories. It keeps their id unless another topic has that, so that the copies which
/// are left can be compared with it.
pub fn inheritance(candidates: &[Stray], layout: &Layout, new_id: klamm_base::Uuid) -> RestoredTopic {
    let is_free =
        |id: &klamm_base::Uuid| !id.is_reserved() && layout.topics.values().all(|topic| topic.id != *id);
    let records = || candidates.iter().map(|stray| &stray.found.records);
    RestoredTopic {
        topic_id: candidates.iter().map(Stray::id).find(is_free).unwrap_or(new_id),
        leader_epoch: records().map(|it| it.last_leader_epoch).fold(0, i32::max).saturating_add(EPOCH_MARGIN),
        next_producer_id: records()
            .map(|it| it.max_producer_id)
            .fold(0, i64::max)
            .saturating_add(PRODUCER_ID_MARGIN),
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::Uuid;

    use super::super::verdict::tests::{ID, layout, stray};
    use super::*;

    const NEW_ID: Uuid = Uuid([8; 16]);

    #[test]
    fn each_partition_is_placed_where_its_best_copy_is() {
        // The longer log of partition 0 ends with records that a later leader has replaced.
        let all = [
            stray(1, 0, 3, 90),
            stray(2, 0, 4, 80),
            stray(1, 2, 0, 7),
            stray(2, 2, 0, 6),
            stray(2, 3, -1, 0),
        ];
        let count = partition_count(&all, None).expect("few");
        let placed = assignments(&best_copies(&all), count, &layout(NEW_ID, &[]));
        assert_eq!(Vec::from_iter(placed.into_iter().map(|it| it.broker_ids)), [[2], [1], [1], [2]]);
        assert!(partition_count(&all, Some(3)).is_err());
    }

    #[test]
    fn a_new_topic_begins_above_all_epochs_and_keeps_a_free_id() {
        let all = [stray(1, 0, 3, 90), stray(2, 1, 4_000, 80)];
        let inherited = inheritance(&all, &layout(Uuid([9; 16]), &[]), NEW_ID);
        assert_eq!((inherited.topic_id, inherited.leader_epoch), (ID, 5_000));
        assert_eq!(inheritance(&all, &layout(ID, &[]), NEW_ID).topic_id, NEW_ID);
    }

    #[test]
    fn directories_of_two_topics_are_not_mixed() {
        let mut all = vec![stray(1, 0, 0, 5), stray(1, 1, 0, 5)];
        all[1].found.topic_id = NEW_ID;
        assert!(candidates(all.clone(), &[]).is_err());
        assert_eq!(candidates(all.clone(), &[all[1].name.clone()]).expect("chosen")[0].partition, 1);
        all[1].verdict = Verdict::TopicDeleted;
        assert_eq!(candidates(all, &[]).expect("one is left").len(), 1);
    }
}
