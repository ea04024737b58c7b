//! Streams groups through frames: internal topics, settings from the metadata, and a restart.

use klamm_base::ErrorCode;
use klamm_wire::streams_group_heartbeat::request::{KeyValue, Subtopology, TopicInfo, Topology};
use klamm_wire::update_features::FeatureUpdateKey;
use klamm_wire::{
    ApiKey, Request, StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse, StreamsGroupTopologyDescriptionUpdateRequest, UpdateFeaturesRequest,
};

use crate::configs::alter;
use crate::coordinators::group_requests::Groups;

const GROUP_RESOURCE: i8 = 32;
const AT_ONCE: [(&str, &str); 2] =
    [("group.streams.initial.rebalance.delay.ms", "0"), ("group.streams.assignment.interval.ms", "0")];

/// A member of group `s` that reads topic `t`, with a changelog.
pub fn join(member_id: &str, changelog: TopicInfo) -> StreamsGroupHeartbeatRequest {
    let subtopology = Subtopology {
        subtopology_id: "0".to_owned(),
        source_topics: vec!["t".to_owned()],
        state_changelog_topics: vec![changelog],
        ..Subtopology::default()
    };
    StreamsGroupHeartbeatRequest {
        rebalance_timeout_ms: 60_000,
        topology: Some(Topology { epoch: 0, subtopologies: vec![subtopology] }),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some(member_id.to_owned()),
        ..stay(member_id, 0)
    }
}

pub fn changelog(name: &str) -> TopicInfo {
    let config = KeyValue { key: "cleanup.policy".to_owned(), value: "compact".to_owned() };
    TopicInfo { name: name.to_owned(), topic_configs: vec![config], ..TopicInfo::default() }
}

fn stay(member_id: &str, member_epoch: i32) -> StreamsGroupHeartbeatRequest {
    let (group_id, member_id) = ("s".to_owned(), member_id.to_owned());
    StreamsGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }
}

fn call<Q: Request>(groups: &mut Groups, version: i16, request: &Q) -> Q::Response {
    let response = groups.client.call(&mut groups.sim, Q::KEY, version, request);
    groups.sim.advance(1);
    groups.sim.background();
    response
}

pub fn status(response: &StreamsGroupHeartbeatResponse) -> String {
    assert_eq!(response.error_code, 0, "{response:?}");
    response.status.iter().flatten().map(|status| status.status_detail.as_str()).collect()
}

#[test]
fn internal_topics_are_created_with_their_settings_and_the_group_survives_a_kill() {
    let mut groups = Groups::ready(1, &AT_ONCE);
    let first = call(&mut groups, 1, &join("m", changelog("log")));
    assert_eq!(
        (status(&first).as_str(), first.topology_description_required),
        ("Internal topics are missing: log", true)
    );
    let image = groups.sim.node().image();
    assert_eq!(image.topics.by_name("log").map(|topic| topic.num_partitions()), Some(3));
    assert_eq!(image.configs.topic("log")["cleanup.policy"], "compact");
    let second = call(&mut groups, 0, &stay("m", first.member_epoch));
    assert_eq!(
        (status(&second), &second.active_tasks.expect("tasks")[0].partitions[..]),
        (String::new(), &[0, 1, 2][..])
    );

    let describe = StreamsGroupDescribeRequest { group_ids: vec!["s".to_owned()], ..Default::default() };
    let before = call(&mut groups, 1, &describe).groups;
    assert_eq!(before[0].group_state, "Stable");
    groups.sim.kill();
    groups.start();
    assert_eq!(call(&mut groups, 1, &describe).groups, before);
    let third = call(&mut groups, 1, &stay("m", second.member_epoch));
    assert_eq!(
        (third.member_epoch, third.active_tasks, third.topology_description_required),
        (second.member_epoch, None, true)
    );

    let (group_id, member_id) = ("s".to_owned(), "m".to_owned());
    let update = StreamsGroupTopologyDescriptionUpdateRequest { group_id, member_id, ..Default::default() };
    assert_eq!(call(&mut groups, 0, &update).error_code, 0);
    let describe = StreamsGroupDescribeRequest { include_topology_description: true, ..describe };
    assert!(call(&mut groups, 1, &describe).groups[0].topology_description.is_some());
}

#[test]
fn members_learn_why_an_internal_topic_cannot_be_created() {
    let mut groups = Groups::ready(2, &AT_ONCE);
    let epoch = call(&mut groups, 1, &join("m", TopicInfo { replication_factor: 3, ..changelog("log") }))
        .member_epoch;
    let detail = status(&call(&mut groups, 1, &stay("m", epoch)));
    assert!(detail.starts_with("Internal topics are missing: log; Creation failed: log ("), "{detail}");
    groups.sim.advance(11_000);
    assert_eq!(
        status(&call(&mut groups, 1, &stay("m", epoch))),
        "Internal topics are missing: log",
        "it is tried again"
    );
    for name in ["__consumer_offsets", "a b", &"x".repeat(32_000)] {
        let refused = call(&mut groups, 1, &join("n", changelog(name))).error_code;
        assert_eq!(ErrorCode::from_code(refused), ErrorCode::StreamsInvalidTopology);
    }
}

#[test]
fn settings_of_a_group_and_its_feature_apply_at_once() {
    let mut groups = Groups::ready(3, &AT_ONCE);
    let epoch = call(&mut groups, 1, &join("m", changelog("u"))).member_epoch;
    for (name, value) in [("streams.heartbeat.interval.ms", "6000"), ("streams.num.standby.replicas", "1")] {
        let Groups { sim, client } = &mut groups;
        assert_eq!(alter(sim, client, GROUP_RESOURCE, "s", name, Some(value)), ErrorCode::None);
    }
    let response = call(&mut groups, 1, &stay("m", epoch));
    assert_eq!((response.heartbeat_interval_ms, response.member_epoch), (6_000, epoch + 1));
    assert_eq!(
        call(&mut groups, 1, &join("n", changelog("u"))).standby_tasks.map(|tasks| tasks.len()),
        Some(1)
    );

    let (feature, upgrade_type) = ("streams.version".to_owned(), 2);
    let feature_updates =
        vec![FeatureUpdateKey { feature, max_version_level: 0, upgrade_type, ..Default::default() }];
    assert_eq!(
        call(
            &mut groups,
            1,
            &UpdateFeaturesRequest { timeout_ms: 1_000, feature_updates, validate_only: false }
        )
        .error_code,
        0
    );
    let refused: StreamsGroupHeartbeatResponse =
        groups.client.call(&mut groups.sim, ApiKey::StreamsGroupHeartbeat, 1, &stay("m", epoch + 1));
    assert_eq!(ErrorCode::from_code(refused.error_code), ErrorCode::UnsupportedVersion);
}
