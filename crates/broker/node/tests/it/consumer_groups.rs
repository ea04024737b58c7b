//! Consumer groups through frames: topics and settings come from the metadata, and groups survive a restart.

use klamm_base::ErrorCode;
use klamm_sim::calls::create_topic;
use klamm_wire::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use klamm_wire::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use klamm_wire::update_features::FeatureUpdateKey;
use klamm_wire::{
    ApiKey, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
    OffsetCommitRequest, OffsetCommitResponse, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

use crate::coordinators::group_requests::Groups;

const GROUP_RESOURCE: i8 = 32;
/// Level updates of UpdateFeatures that may lose metadata.
const SAFE_DOWNGRADE: i8 = 2;

fn join(member_id: &str, topics: &[&str], regex: Option<&str>) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: "g".to_owned(),
        member_id: member_id.to_owned(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(topics.iter().map(|topic| (*topic).to_owned()).collect()),
        subscribed_topic_regex: regex.map(str::to_owned),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

fn stay(member_id: &str, member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: "g".to_owned(),
        member_id: member_id.to_owned(),
        member_epoch,
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

fn beat(groups: &mut Groups, request: &ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatResponse {
    groups.client.call(&mut groups.sim, ApiKey::ConsumerGroupHeartbeat, 1, request)
}

/// Number of partitions in a response; `None` if it has no assignment.
fn assigned(response: &ConsumerGroupHeartbeatResponse) -> Option<usize> {
    assert_eq!(response.error_code, 0, "{response:?}");
    let assignment = response.assignment.as_ref()?;
    Some(assignment.topic_partitions.iter().map(|topic| topic.partitions.len()).sum())
}

/// State of the group, and of each member its id and number of partitions.
fn described(groups: &mut Groups) -> (String, Vec<(String, usize)>) {
    let request = ConsumerGroupDescribeRequest { group_ids: vec!["g".to_owned()], ..Default::default() };
    let response: ConsumerGroupDescribeResponse =
        groups.client.call(&mut groups.sim, ApiKey::ConsumerGroupDescribe, 1, &request);
    let group = response.groups.into_iter().next().expect("one group");
    let members = group.members.into_iter().map(|member| {
        let topics = member.assignment.topic_partitions.iter();
        (member.member_id, topics.map(|topic| topic.partitions.len()).sum())
    });
    (group.group_state, members.collect())
}

#[test]
fn regular_expressions_find_topics_and_those_that_are_created_later() {
    let mut groups = Groups::ready(1, &[]);
    assert_eq!(assigned(&beat(&mut groups, &join("m", &[], Some("[tv]")))), Some(0));
    assert_eq!(assigned(&beat(&mut groups, &stay("m", 1))), Some(3), "topic t");
    create_topic(&mut groups.sim, &mut groups.client, "v", 2, &[]);
    groups.sim.advance(11_000);
    assert_eq!(assigned(&beat(&mut groups, &stay("m", 2))), None);
    assert_eq!(assigned(&beat(&mut groups, &stay("m", 2))), Some(5), "topics t and v");
    assert_eq!(described(&mut groups), ("Stable".to_owned(), vec![("m".to_owned(), 5)]));
}

#[test]
fn a_group_and_its_member_continue_after_a_kill() {
    let mut groups = Groups::ready(2, &[]);
    assert_eq!(assigned(&beat(&mut groups, &join("m", &["t", "u"], None))), Some(6));
    let commit = |member_epoch| OffsetCommitRequest {
        group_id: "g".to_owned(),
        generation_id_or_member_epoch: member_epoch,
        member_id: "m".to_owned(),
        topics: vec![OffsetCommitRequestTopic {
            name: "t".to_owned(),
            partitions: vec![OffsetCommitRequestPartition { committed_offset: 5, ..Default::default() }],
            ..Default::default()
        }],
        ..OffsetCommitRequest::default()
    };
    let committed = |groups: &mut Groups, epoch| {
        let response: OffsetCommitResponse =
            groups.client.call(&mut groups.sim, ApiKey::OffsetCommit, 9, &commit(epoch));
        ErrorCode::from_code(response.topics[0].partitions[0].error_code)
    };
    assert_eq!(committed(&mut groups, 2), ErrorCode::None);
    assert_eq!(committed(&mut groups, 1), ErrorCode::StaleMemberEpoch);
    let before = described(&mut groups);
    groups.sim.kill();
    groups.start();
    assert_eq!(described(&mut groups), before);
    assert_eq!(assigned(&beat(&mut groups, &stay("m", 2))), None, "nothing has changed");
    assert_eq!(committed(&mut groups, 2), ErrorCode::None);
}

#[test]
fn settings_of_a_group_and_its_feature_apply_at_once() {
    let mut groups = Groups::ready(3, &[("group.consumer.min.session.timeout.ms", "10000")]);
    let interval_ms = beat(&mut groups, &join("m", &["t"], None)).heartbeat_interval_ms;
    assert_eq!(interval_ms, 1_000, "group.consumer.assignment.interval.ms");
    groups.sim.advance(10_000);
    let config = |name: &str, value: &str| AlterableConfig {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        ..Default::default()
    };
    let resource = AlterConfigsResource {
        resource_type: GROUP_RESOURCE,
        resource_name: "g".to_owned(),
        configs: vec![
            config("consumer.session.timeout.ms", "20000"),
            config("consumer.heartbeat.interval.ms", "6000"),
        ],
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
    let response: IncrementalAlterConfigsResponse =
        groups.client.call(&mut groups.sim, ApiKey::IncrementalAlterConfigs, 1, &request);
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
    assert_eq!(beat(&mut groups, &stay("m", 2)).heartbeat_interval_ms, 6_000);
    groups.sim.advance(19_000);
    assert_eq!(described(&mut groups).1.len(), 1);
    groups.sim.advance(2_000);
    assert_eq!(described(&mut groups), ("Empty".to_owned(), Vec::new()), "its session is over");

    let update = FeatureUpdateKey {
        feature: "group.version".to_owned(),
        max_version_level: 0,
        upgrade_type: SAFE_DOWNGRADE,
        ..Default::default()
    };
    let request =
        UpdateFeaturesRequest { timeout_ms: 1_000, feature_updates: vec![update], validate_only: false };
    let response: UpdateFeaturesResponse =
        groups.client.call(&mut groups.sim, ApiKey::UpdateFeatures, 1, &request);
    assert_eq!(response.error_code, 0, "{response:?}");
    let refused = beat(&mut groups, &join("m", &["t"], None)).error_code;
    assert_eq!(ErrorCode::from_code(refused), ErrorCode::UnsupportedVersion);
}
