//! A consumer group in ConsumerGroupDescribe.

use klamm_wire::consumer_group_describe::{Assignment, DescribedGroup, Member, TopicPartitions};

use super::ConsumerGroup;
use super::assignor::Partitions;
use super::member::ConsumerMember;
use crate::group::contract::GroupLimits;
use crate::group::metadata::GroupMetadata;
use crate::group::records::consumer::ConsumerGroupMemberMetadataValue;

/// Types of members.
const CLASSIC_MEMBER: i8 = 0;
const CONSUMER_MEMBER: i8 = 1;

impl ConsumerGroup {
    /// Topics that do not exist are left out.
    pub fn describe(&self, limits: &GroupLimits) -> DescribedGroup {
        let assignor = self.subscriptions().preferred_assignor();
        let mut members = Vec::from_iter(self.members());
        members.sort_by_cached_key(|(id, _)| klamm_java::timeline_place(id));
        DescribedGroup {
            group_id: self.group_id.clone(),
            group_state: self.state().name().to_owned(),
            group_epoch: self.epoch,
            assignment_epoch: self.target_epoch,
            assignor_name: assignor.unwrap_or(limits.consumer.default_assignor().name()).to_owned(),
            members: members
                .into_iter()
                .map(|(id, member)| describe_member(id, member, &*limits.metadata))
                .collect(),
            ..DescribedGroup::default()
        }
    }
}

fn describe_member(member_id: &str, member: &ConsumerMember, metadata: &dyn GroupMetadata) -> Member {
    let ConsumerGroupMemberMetadataValue {
        instance_id,
        rack_id,
        client_id,
        client_host,
        subscribed_topic_names,
        subscribed_topic_regex,
        classic_member_metadata,
        ..
    } = member.metadata.clone();
    let assignment = |partitions: &Partitions| Assignment {
        topic_partitions: partitions
            .iter()
            .filter_map(|(topic_id, partitions)| {
                Some(TopicPartitions {
                    topic_id: *topic_id,
                    topic_name: metadata.topic_by_id(*topic_id)?.name.to_owned(),
                    partitions: partitions.iter().copied().collect(),
                })
            })
            .collect(),
    };
    // A member is responsible for partitions until it has revoked them.
    let mut held = Partitions::new();
    member.current.held().for_each(|(topic, partition)| {
        held.entry(topic).or_default().insert(partition);
    });
    Member {
        member_id: member_id.to_owned(),
        instance_id,
        rack_id,
        member_epoch: member.current.epoch,
        client_id,
        client_host,
        subscribed_topic_names,
        subscribed_topic_regex,
        assignment: assignment(&held),
        target_assignment: assignment(member.target.as_ref().unwrap_or(&Partitions::new())),
        member_type: if classic_member_metadata.is_some() { CLASSIC_MEMBER } else { CONSUMER_MEMBER },
    }
}
