//! Calculates the lag of a group from its offsets and those of the logs.

use std::collections::BTreeMap;

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::share_groups::SharePartition;

use super::offsets::Offsets;
use crate::brokers::offsets::{ByPartition, OffsetRange, missing};
use crate::groups::group::{
    Group, GroupKind, GroupPartition, GroupTopic, Member, Outside, TopicPartitions, known_sum,
};
use crate::groups::queue::{Blocked, RecordCounts};

/// Adds topics, partitions and all sums to a group.
pub fn add(mut group: Group, offsets: &Offsets, ranges: &ByPartition<OffsetRange>) -> Group {
    let Offsets { commits, shares } = offsets;
    let at = |id: &TopicPartition| {
        let range = ranges.get(id).and_then(|range| range.as_ref().ok());
        let position = position(id.partition, commits.get(id).copied(), range);
        match shares.get(id) {
            Some(Ok(state)) => shared(position, state),
            _ => position,
        }
    };
    let mut positions: BTreeMap<_, _> =
        commits.keys().chain(shares.keys()).map(|id| (id.clone(), at(id))).collect();
    let has_owners = group.kind != GroupKind::Share;
    for member in group.members.iter_mut().flatten() {
        let owned = member.assignment.iter().flat_map(TopicPartitions::ids).map(|id| {
            let position = positions.entry(id.clone()).or_insert_with(|| at(&id));
            position.member_id = has_owners.then(|| member.member_id.clone());
            position.lag.filter(|_| has_owners)
        });
        member.lag = known_sum(owned);
    }
    group.records = positions.values().filter_map(|position| position.records).reduce(RecordCounts::plus);
    let fault_of = |id: &TopicPartition| match shares.get(id) {
        Some(Err(fault)) => Some(fault.clone().into()),
        _ => ranges.get(id)?.clone().err(),
    };
    let failed = positions.keys().filter_map(|id| Some((id.clone(), Err(fault_of(id)?))));
    let failed = missing::<()>(&failed.collect());
    group.is_lag_partial = !failed.is_empty();
    group.missing.extend(failed);
    group.topics = by_topic(positions, group.members());
    for topic in &mut group.topics {
        let first = TopicPartition::new(topic.name.as_str(), 0);
        let all = ranges.range(first..).take_while(|(id, _)| *id.topic == topic.name);
        let others =
            all.filter(|(id, _)| !commits.contains_key(id)).filter_map(|(_, range)| range.as_ref().ok());
        topic.uncommitted = others.map(|range| range.end - range.start).fold(0, i64::saturating_add);
    }
    group.uncommitted = group.topics.iter().map(|topic| topic.uncommitted).fold(0, i64::saturating_add);
    group.is_lag_partial |= group.uncommitted > 0;
    group.lag = known_sum(group.topics.iter().map(|topic| topic.lag));
    group.members.iter_mut().for_each(|members| members.sort_by(by_name));
    group
}

fn position(partition: i32, offset: Option<i64>, range: Option<&OffsetRange>) -> GroupPartition {
    let both = offset.zip(range);
    let outside = both.and_then(|(offset, range)| match offset {
        _ if offset < range.start => Some(Outside::BeforeStart),
        _ if offset > range.end => Some(Outside::AfterEnd),
        _ => None,
    });
    GroupPartition {
        partition,
        offset,
        start_offset: range.map(|range| range.start),
        end_offset: range.map(|range| range.end),
        lag: both.map(|(offset, range)| range.end - offset.clamp(range.start, range.end)),
        outside,
        ..GroupPartition::default()
    }
}

/// Only the broker knows which records after the start offset are finished. It also moves the start offset into the log.
fn shared(position: GroupPartition, state: &SharePartition) -> GroupPartition {
    let counts = state.klamm_counts.first();
    // Until the next fetch, the broker's lag includes deleted records.
    let lag =
        position.offset.filter(|_| state.lag >= 0).map(|_| state.lag.min(position.lag.unwrap_or(i64::MAX)));
    GroupPartition {
        lag: lag.or(position.lag),
        outside: None,
        records: counts.map(RecordCounts::of),
        blocked: counts.and_then(Blocked::of),
        ..position
    }
}

fn by_topic(positions: BTreeMap<TopicPartition, GroupPartition>, members: &[Member]) -> Vec<GroupTopic> {
    let subscribed = members.iter().flat_map(|member| &member.subscription);
    let mut topics: BTreeMap<std::sync::Arc<str>, Vec<GroupPartition>> =
        subscribed.map(|name| (name.as_str().into(), Vec::new())).collect();
    for (id, position) in positions {
        topics.entry(id.topic).or_default().push(position);
    }
    let topic = |(name, partitions): (std::sync::Arc<str>, Vec<GroupPartition>)| GroupTopic {
        name: name.to_string(),
        lag: known_sum(partitions.iter().map(|partition| partition.lag)),
        uncommitted: 0,
        partitions,
    };
    topics.into_iter().map(topic).collect()
}

fn by_name(a: &Member, b: &Member) -> std::cmp::Ordering {
    crate::page::natural(a.name(), b.name()).then_with(|| a.member_id.cmp(&b.member_id))
}

#[cfg(test)]
mod tests {
    use super::super::offsets::Commits;
    use super::*;
    use crate::{Fault, FaultKind};

    #[test]
    fn lag_counts_only_offsets_in_the_log() {
        let at = |offset| {
            let found = position(0, offset, Some(&OffsetRange { start: 10, end: 30 }));
            (found.lag, found.outside)
        };
        assert_eq!([at(Some(10)), at(Some(30)), at(None)], [(Some(20), None), (Some(0), None), (None, None)]);
        assert_eq!(at(Some(9)), (Some(20), Some(Outside::BeforeStart)));
        assert_eq!(at(Some(i64::MAX)), (Some(0), Some(Outside::AfterEnd)));
    }

    #[test]
    fn sums_leave_out_what_is_unknown() {
        let id = |partition| TopicPartition::new("t", partition);
        let member = Member {
            member_id: "m".to_owned(),
            subscription: vec!["t".to_owned(), "unassigned".to_owned()],
            assignment: vec![TopicPartitions { topic: "t".to_owned(), partitions: vec![1, 2] }],
            ..Member::default()
        };
        let mut ranges: ByPartition<_> =
            (0..3).map(|n| (id(n), Ok(OffsetRange { start: 0, end: 10 }))).collect();
        ranges.extend([3, 4].map(|n| (id(n), Err(Fault::new(FaultKind::Unavailable, "no leader")))));
        let commits = Offsets::from(Commits::from([(id(0), 1), (id(1), 6), (id(3), 0)]));
        let group = add(Group { members: Some(vec![member]), ..Group::default() }, &commits, &ranges);
        let partitions = group.topics[0].partitions.iter().map(|at| (at.lag, at.member_id.as_deref()));
        assert_eq!(
            Vec::from_iter(partitions),
            [(Some(9), None), (Some(4), Some("m")), (None, Some("m")), (None, None)]
        );
        assert!(group.is_lag_partial);
        assert_eq!((group.lag, group.members()[0].lag, group.topics[1].lag), (Some(13), Some(4), None));
        assert_eq!(Vec::from_iter(group.missing.iter().map(|missing| &missing.what)), ["offsets of t-3"]);
    }
}
