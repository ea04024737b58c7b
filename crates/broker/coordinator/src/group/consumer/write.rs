//! Records of consumer groups (Kafka: `GroupCoordinatorRecordHelpers`).

use std::collections::BTreeSet;

use klamm_base::Uuid;

use super::assignor::Partitions;
use super::group::ConsumerGroup;
use super::member::Current;
use super::record::ConsumerRecord;
use crate::group::records::consumer::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupMemberMetadataKey,
    ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataKey, ConsumerGroupMetadataValue,
    ConsumerGroupPartitionMetadataKey, ConsumerGroupRegularExpressionKey,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberKey,
    ConsumerGroupTargetAssignmentMemberValue, ConsumerGroupTargetAssignmentMetadataKey,
    ConsumerGroupTargetAssignmentMetadataValue, TopicPartition,
};

pub fn group(group_id: &str, epoch: i32, metadata_hash: i64) -> ConsumerRecord {
    let key = ConsumerGroupMetadataKey { group_id: group_id.to_owned() };
    ConsumerRecord::Group(key, Some(ConsumerGroupMetadataValue { epoch, metadata_hash }))
}

pub fn without_partition_metadata(group_id: &str) -> ConsumerRecord {
    let key = ConsumerGroupPartitionMetadataKey { group_id: group_id.to_owned() };
    ConsumerRecord::PartitionMetadata(key, None)
}

pub fn member(group_id: &str, member_id: &str, metadata: ConsumerGroupMemberMetadataValue) -> ConsumerRecord {
    ConsumerRecord::Member(member_key(group_id, member_id), Some(Box::new(metadata)))
}

fn member_key(group_id: &str, member_id: &str) -> ConsumerGroupMemberMetadataKey {
    ConsumerGroupMemberMetadataKey { group_id: group_id.to_owned(), member_id: member_id.to_owned() }
}

pub fn target_epoch(group_id: &str, assignment_epoch: i32, assignment_timestamp: i64) -> ConsumerRecord {
    let key = ConsumerGroupTargetAssignmentMetadataKey { group_id: group_id.to_owned() };
    let value = ConsumerGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp };
    ConsumerRecord::TargetEpoch(key, Some(value))
}

pub fn target(group_id: &str, member_id: &str, partitions: &Partitions) -> ConsumerRecord {
    let topic = |(topic_id, partitions): (&Uuid, &BTreeSet<i32>)| TopicPartition {
        topic_id: *topic_id,
        partitions: partitions.iter().copied().collect(),
    };
    let topic_partitions = partitions.iter().map(topic).collect();
    let value = ConsumerGroupTargetAssignmentMemberValue { topic_partitions };
    ConsumerRecord::Target(target_key(group_id, member_id), Some(value))
}

fn target_key(group_id: &str, member_id: &str) -> ConsumerGroupTargetAssignmentMemberKey {
    ConsumerGroupTargetAssignmentMemberKey { group_id: group_id.to_owned(), member_id: member_id.to_owned() }
}

pub fn current(group_id: &str, member_id: &str, current: &Current) -> ConsumerRecord {
    ConsumerRecord::Current(current_key(group_id, member_id), Some(current.to_record()))
}

fn current_key(group_id: &str, member_id: &str) -> ConsumerGroupCurrentMemberAssignmentKey {
    ConsumerGroupCurrentMemberAssignmentKey { group_id: group_id.to_owned(), member_id: member_id.to_owned() }
}

/// The topics that an expression matches; `None` removes it.
pub fn regex(
    group_id: &str,
    regex: &str,
    matched: Option<ConsumerGroupRegularExpressionValue>,
) -> ConsumerRecord {
    let group_id = group_id.to_owned();
    let regular_expression = regex.to_owned();
    let key = ConsumerGroupRegularExpressionKey { group_id, regular_expression };
    ConsumerRecord::RegularExpression(key, matched)
}

/// Removes a member. Readers expect the tombstones in this order.
pub fn without_member(group_id: &str, member_id: &str) -> [ConsumerRecord; 3] {
    [
        ConsumerRecord::Current(current_key(group_id, member_id), None),
        ConsumerRecord::Target(target_key(group_id, member_id), None),
        ConsumerRecord::Member(member_key(group_id, member_id), None),
    ]
}

/// Removes a group with its members. Readers expect the tombstones in this order.
pub fn without_group(group: &ConsumerGroup) -> Vec<ConsumerRecord> {
    let group_id = group.group_id.clone();
    let members = || group.members().keys();
    let target = ConsumerGroupTargetAssignmentMetadataKey { group_id: group_id.clone() };
    let mut records = Vec::with_capacity(3 * group.members().len() + group.regexes().len() + 3);
    records.extend(members().map(|id| ConsumerRecord::Current(current_key(&group_id, id), None)));
    records.extend(members().map(|id| ConsumerRecord::Target(target_key(&group_id, id), None)));
    records.push(ConsumerRecord::TargetEpoch(target, None));
    records.extend(members().map(|id| ConsumerRecord::Member(member_key(&group_id, id), None)));
    records.extend(group.regexes().keys().map(|known| regex(&group_id, known, None)));
    records.push(without_partition_metadata(&group_id));
    records.push(ConsumerRecord::Group(ConsumerGroupMetadataKey { group_id }, None));
    records
}

/// Names of topics, sorted and without duplicates.
pub fn sorted(names: &[String]) -> Vec<String> {
    let names: BTreeSet<&String> = names.iter().collect();
    names.into_iter().cloned().collect()
}
