//! A group or topic that a request names repeatedly is processed once.

use klamm_wire::offset_delete::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use klamm_wire::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use klamm_wire::{
    ApiKey, OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchRequest, OffsetFetchResponse,
};

use super::group_requests::Groups;
use super::no_member;

#[test]
fn repeated_deletions_of_an_offset_are_one_record() {
    let mut groups = Groups::ready(1, &[]);
    assert_eq!(groups.commit("g", &no_member(), "t", 0, 5), 0);
    let partitions = vec![OffsetDeleteRequestPartition { partition_index: 0 }; 30_000];
    let topic = OffsetDeleteRequestTopic { name: "t".to_owned(), partitions };
    let request = OffsetDeleteRequest { group_id: "g".to_owned(), topics: vec![topic.clone(), topic] };
    let response: OffsetDeleteResponse =
        groups.client.call(&mut groups.sim, ApiKey::OffsetDelete, 0, &request);
    assert_eq!((response.error_code, response.topics.len(), response.topics[0].partitions.len()), (0, 1, 1));
    assert_eq!(groups.sim.node().metrics(10).groups.all.offset_deletions, 1);
    assert_eq!(groups.offset("g", "t", 0), None);
}

#[test]
fn a_long_list_of_offsets_has_one_response() {
    let mut groups = Groups::ready(1, &[]);
    for topic in ["t", "u"] {
        assert_eq!(groups.commit("g", &no_member(), topic, 2, 5), 0);
    }
    let topic = |name: &str, partition_indexes| OffsetFetchRequestTopics {
        name: name.to_owned(),
        partition_indexes,
        ..OffsetFetchRequestTopics::default()
    };
    let topics = vec![topic("t", (0..2_500).collect()), topic("u", vec![2, 1]), topic("t", vec![2, 2_500])];
    for require_stable in [false, true] {
        let group = OffsetFetchRequestGroup {
            group_id: "g".to_owned(),
            topics: Some(topics.clone()),
            ..OffsetFetchRequestGroup::default()
        };
        let request =
            OffsetFetchRequest { groups: vec![group], require_stable, ..OffsetFetchRequest::default() };
        let pending = groups.client.send(&mut groups.sim, ApiKey::OffsetFetch, 8, &request);
        groups.sim.run();
        let response: OffsetFetchResponse = groups.received(pending);
        let told = response.groups[0].topics.iter().map(|topic| {
            let found = topic.partitions.iter().filter(|partition| partition.committed_offset == 5);
            (topic.name.as_str(), topic.partitions.len(), found.count())
        });
        assert_eq!(told.collect::<Vec<_>>(), [("t", 2_500, 1), ("u", 2, 1), ("t", 1, 0)]);
    }
}

#[test]
fn a_group_that_is_named_repeatedly_has_one_result() {
    let mut groups = Groups::ready(1, &[]);
    assert_eq!(groups.commit("g", &no_member(), "t", 0, 5), 0);
    let named = |group_id: &str| OffsetFetchRequestGroup {
        group_id: group_id.to_owned(),
        topics: None,
        ..OffsetFetchRequestGroup::default()
    };
    let mut asked = vec![named("g"); 500];
    asked.push(named("h"));
    let request = OffsetFetchRequest { groups: asked, ..OffsetFetchRequest::default() };
    let response: OffsetFetchResponse = groups.client.call(&mut groups.sim, ApiKey::OffsetFetch, 8, &request);
    let told = response.groups.iter().map(|group| (group.group_id.as_str(), group.topics.len()));
    assert_eq!(told.collect::<Vec<_>>(), [("g", 1), ("h", 0)]);
}
