//! Offsets that links have copied, and the groups of links.

use std::sync::Arc;

use klamm_base::calendar::DAY_MS;
use klamm_base::codec::Message;
use klamm_base::rng::SeededRng;
use klamm_base::{ErrorCode, Mono, Now, Uuid};
use klamm_coordinator::group::contract::{Caller, GroupAfter, GroupLimits, GroupResponse, GroupResult};
use klamm_coordinator::group::metadata::{GroupMetadata, LinkMetadata, TopicLinkMetadata, TopicMetadata};
use klamm_coordinator::group::record::GroupRecord;
use klamm_coordinator::group::records::offsets::OffsetCommitValue;
use klamm_coordinator::group::shard::{GroupShard, Sweep};
use klamm_coordinator::group::share::record::{ShareRecord, ShareValue};
use klamm_coordinator::shard::{CoordinatorShard, Producer, RequestId};
use klamm_settings::ConsumerGroupOverrides;
use klamm_wire::join_group::JoinGroupRequestProtocol;
use klamm_wire::link::LinkId;
use klamm_wire::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use klamm_wire::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchResponsePartitions};
use klamm_wire::{JoinGroupRequest, OffsetCommitRequest};

const TAG: i32 = 2_097_157;
const CREATED_MS: i64 = 1_000;
const OWN_GROUP: &str = "klamm-link-old";
const OFFSETS: &str = "__consumer_offsets";
const ID: RequestId = RequestId(1);

/// The link `old` with the topic `t`.
#[derive(Clone, Copy, Debug)]
struct Links {
    exists: bool,
    is_active: bool,
    ended_ms: Option<i64>,
}

const ACTIVE: Links = Links { exists: true, is_active: true, ended_ms: None };

impl GroupMetadata for Links {
    fn version(&self) -> i64 {
        0
    }

    fn topics_changed_at(&self) -> i64 {
        0
    }

    fn topics_created_at(&self) -> i64 {
        0
    }

    fn topic_by_name(&self, _name: &str) -> Option<TopicMetadata<'_>> {
        None
    }

    fn topic_by_id(&self, _id: Uuid) -> Option<TopicMetadata<'_>> {
        None
    }

    fn racks(&self, _topic_id: Uuid, _partition: i32) -> Vec<&str> {
        Vec::new()
    }

    fn consumer_group_overrides(&self, _group_id: &str) -> ConsumerGroupOverrides {
        ConsumerGroupOverrides::default()
    }

    fn link(&self, name: &str) -> Option<LinkMetadata> {
        let link = LinkMetadata { tag: TAG, created_ms: CREATED_MS, is_active: self.is_active };
        (self.exists && name == "old").then_some(link)
    }

    fn link_of_group<'a>(&self, group_id: &'a str) -> Option<&'a str> {
        (self.exists && group_id == OWN_GROUP).then_some("old")
    }

    fn topic_link(&self, topic: &str) -> Option<TopicLinkMetadata> {
        (topic == "t").then(|| TopicLinkMetadata {
            name: "old".to_owned(),
            tag: TAG,
            ended_ms: self.ended_ms,
        })
    }
}

struct Target {
    shard: GroupShard,
    links: Links,
    now_ms: i64,
    end: i64,
}

fn caller() -> Caller {
    Caller { client_id: "c".to_owned(), client_host: "/127.0.0.1".to_owned(), version: 3 }
}

fn of_client(group: &str, topic: &str, offset: i64) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition {
        committed_offset: offset,
        committed_leader_epoch: 9,
        ..Default::default()
    };
    let topic =
        OffsetCommitRequestTopic { name: topic.to_owned(), topic_id: Uuid::ONE, partitions: vec![partition] };
    OffsetCommitRequest { group_id: group.to_owned(), topics: vec![topic], ..OffsetCommitRequest::default() }
}

fn of_link(group: &str, topic: &str, offset: i64, metadata: &str) -> OffsetCommitRequest {
    let mut commit = of_client(group, topic, offset);
    commit.klamm_link = LinkId { name: "old".to_owned(), tag: TAG };
    commit.topics[0].partitions[0].committed_metadata = Some(metadata.to_owned());
    commit
}

impl Target {
    fn new() -> Target {
        Target { shard: GroupShard::default(), links: ACTIVE, now_ms: CREATED_MS, end: 0 }
    }

    fn limits(&self) -> GroupLimits {
        GroupLimits { metadata: Arc::new(self.links), ..GroupLimits::default() }
    }

    fn now(&self) -> Now {
        Now { mono: Mono(1), wall_ms: self.now_ms }
    }

    /// Replays the records as a broker would load them. Returns the response, if there is one.
    fn apply(&mut self, result: GroupResult) -> Option<GroupResponse> {
        for (key, value) in result.records.iter().map(GroupRecord::encode) {
            let record = GroupRecord::decode(Some(&key), value.as_ref()).expect("a record");
            self.shard.replay(self.end, result.producer.map(|producer| producer.id), record, self.now_ms);
            self.end += 1;
        }
        self.shard.commit(self.end);
        self.shard.validate();
        let awaited = result.after.into_iter().filter_map(|after| match after {
            GroupAfter::Respond(_, response) => Some(response),
            _ => None,
        });
        result.responses.into_iter().map(|(_, response)| response).chain(awaited).next()
    }

    fn commit(&mut self, commit: &OffsetCommitRequest) -> ErrorCode {
        let result = self.shard.commit_offsets(ID, &caller(), commit, &self.limits(), self.now());
        let Some(GroupResponse::OffsetCommit(response)) = self.apply(result) else { panic!("no response") };
        ErrorCode::from_code(response.topics[0].partitions[0].error_code)
    }

    /// Copies an offset of group `g`, and returns what the group has then.
    fn copy(&mut self, offset: i64) -> Option<i64> {
        assert_eq!(self.commit(&of_link("g", "t", offset, "")), ErrorCode::None);
        self.stored("g").map(|stored| stored.committed_offset)
    }

    fn stored(&self, group: &str) -> Option<OffsetFetchResponsePartitions> {
        let all = OffsetFetchRequestGroup { group_id: group.to_owned(), topics: None, ..Default::default() };
        self.shard.fetch_offsets(&all).topics.pop()?.partitions.pop()
    }

    fn join(&mut self, group: &str) -> GroupResult {
        let join = JoinGroupRequest {
            group_id: group.to_owned(),
            session_timeout_ms: 10_000,
            protocol_type: "consumer".to_owned(),
            protocols: vec![JoinGroupRequestProtocol { name: "range".to_owned(), ..Default::default() }],
            ..JoinGroupRequest::default()
        };
        self.shard.join(ID, &caller(), &join, &self.limits(), &mut SeededRng::new(1), self.now())
    }

    fn has_offset_on_day(&mut self, group: &str, day: i64) -> bool {
        self.now_ms = CREATED_MS + day * DAY_MS;
        let mut sweep = Sweep::default();
        sweep.expire();
        let result = self.shard.sweep(&mut sweep, &self.limits(), self.now());
        self.apply(result);
        self.stored(group).is_some()
    }
}

#[test]
fn a_copy_keeps_its_metadata_and_loses_its_leader_epoch() {
    let mut target = Target::new();
    assert_eq!(target.commit(&of_link("g", "t", 5, "note")), ErrorCode::None);
    let stored = target.stored("g").expect("an offset");
    assert_eq!((stored.committed_offset, stored.committed_leader_epoch), (5, -1));
    assert_eq!(stored.metadata.as_deref(), Some("note"));
    assert_eq!(target.copy(3), Some(3), "the group was reset at the source");
    assert_eq!(target.commit(&of_link("g", "t", 6, &"x".repeat(4_097))), ErrorCode::OffsetMetadataTooLarge);
}

#[test]
fn a_copy_replaces_only_what_clients_committed_before_the_link() {
    let mut target = Target::new();
    target.now_ms = CREATED_MS - 1;
    target.commit(&of_client("g", "t", 1));
    target.now_ms = CREATED_MS;
    assert_eq!(target.copy(5), Some(5));
    target.commit(&of_client("g", "t", 5));
    assert_eq!(target.copy(9), Some(5));
    let mut resynced = of_link("g", "t", 9, "");
    resynced.topics[0].topic_id = Uuid([7; 16]);
    target.commit(&resynced);
    assert_eq!(target.stored("g").map(|stored| stored.committed_offset), Some(9));
}

#[test]
fn a_copy_does_not_overtake_an_open_transaction() {
    let mut target = Target::new();
    target.copy(5);
    let producer = Producer { id: 7, epoch: 0 };
    let commit = of_client("g", "t", 6);
    let result = target.shard.commit_transactional_offsets(
        ID,
        &caller(),
        producer,
        &commit,
        &target.limits(),
        target.now(),
    );
    target.apply(result);
    assert_eq!(target.copy(9), Some(5));
    target.shard.replay_end_transaction_marker(target.end, producer.id, true);
    target.end += 1;
    assert_eq!(target.copy(9), Some(6));
}

#[test]
fn members_do_not_prevent_a_copy_but_a_share_group_does() {
    let mut target = Target::new();
    target.join("g");
    assert_eq!(target.commit(&of_client("g", "t", 1)), ErrorCode::UnknownMemberId);
    let commit = of_link("g", "t", 5, "");
    let result = target.shard.commit_offsets(ID, &caller(), &commit, &target.limits(), target.now());
    assert_eq!(result.records.len(), 1);
    let mut target = Target::new();
    let value = ShareValue::Group(Some(Default::default()));
    let share = ShareRecord { group_id: "g".to_owned(), member_id: String::new(), value };
    target.shard.replay(0, None, GroupRecord::Share(share), 0);
    assert_eq!(target.commit(&commit), ErrorCode::GroupIdNotFound);
}

#[test]
fn an_equal_copy_waits_for_the_log_and_is_written_once_a_day() {
    let mut target = Target::new();
    target.copy(5);
    target.now_ms += DAY_MS - 1;
    let result =
        target.shard.commit_offsets(ID, &caller(), &of_link("g", "t", 5, ""), &target.limits(), target.now());
    assert_eq!((result.records.len(), result.responses.len(), result.after.len()), (0, 0, 1));
    target.now_ms += 1;
    target.copy(5);
    assert_eq!(target.end, 2);
}

#[test]
fn only_the_active_link_of_a_linked_topic_copies() {
    let mut target = Target::new();
    let mut of_earlier = of_link("g", "t", 5, "");
    of_earlier.klamm_link.tag += 1;
    assert_eq!(target.commit(&of_earlier), ErrorCode::CoordinatorNotAvailable);
    assert_eq!(target.commit(&of_link("g", "other", 5, "")), ErrorCode::UnknownTopicOrPartition);
    for links in [Links { is_active: false, ..ACTIVE }, Links { exists: false, ..ACTIVE }] {
        target.links = links;
        assert_eq!(target.commit(&of_link("g", "t", 5, "")), ErrorCode::CoordinatorNotAvailable);
    }
    target.links = Links { ended_ms: Some(CREATED_MS), ..ACTIVE };
    assert_eq!(target.copy(5), None);
    assert!(target.shard.group_ids().is_empty());
}

#[test]
fn the_retention_of_a_copy_begins_when_its_topic_is_writable() {
    let mut target = Target::new();
    target.copy(5);
    target.commit(&of_client("moved", "t", 5));
    assert!(target.has_offset_on_day("g", 30));
    assert!(!target.has_offset_on_day("moved", 30));
    target.links.ended_ms = Some(target.now_ms);
    assert!(target.has_offset_on_day("g", 36));
    assert!(!target.has_offset_on_day("g", 37));
}

#[test]
fn a_copy_expires_when_the_link_has_long_copied_only_others() {
    let mut target = Target::new();
    target.commit(&of_link("dead", "t", 5, ""));
    for day in 0..=10 {
        assert!(target.has_offset_on_day("dead", day));
        target.copy(5);
    }
    assert!(!target.has_offset_on_day("dead", 10));
    assert!(target.has_offset_on_day("g", 100));
}

#[test]
fn the_first_commit_after_an_outage_lets_no_other_copy_expire() {
    let mut target = Target::new();
    target.commit(&of_link("late", "t", 5, ""));
    target.copy(5);
    assert!(target.has_offset_on_day("late", 30));
    target.copy(6);
    assert!(target.has_offset_on_day("late", 60));
}

#[test]
fn the_recovery_point_lasts_as_long_as_its_link() {
    let mut target = Target::new();
    assert_eq!(target.commit(&of_link(OWN_GROUP, OFFSETS, -1, "17")), ErrorCode::None);
    assert_eq!(target.commit(&of_link(OWN_GROUP, OFFSETS, -1, "18")), ErrorCode::None);
    assert_eq!(target.stored(OWN_GROUP).and_then(|stored| stored.metadata).as_deref(), Some("18"));
    assert_eq!(target.shard.group_offsets(10), []);
    assert!(target.has_offset_on_day(OWN_GROUP, 30));
    target.links.exists = false;
    assert!(!target.has_offset_on_day(OWN_GROUP, 30));
}

#[test]
fn clients_cannot_change_the_group_of_a_link() {
    let invalid = ErrorCode::InvalidGroupId;
    let mut target = Target::new();
    target.commit(&of_link(OWN_GROUP, OFFSETS, -1, "17"));
    assert_eq!(target.commit(&of_client(OWN_GROUP, OFFSETS, 0)), invalid);
    assert_eq!(target.commit(&of_link(OWN_GROUP, "t", 5, "")), invalid);
    let joined = target.join(OWN_GROUP);
    assert!(matches!(target.apply(joined), Some(GroupResponse::Join(it)) if it.error_code == invalid.code()));
    for (exists, error) in [(true, invalid), (false, ErrorCode::None)] {
        target.links.exists = exists;
        let result = target.shard.delete_groups(ID, &[OWN_GROUP.to_owned()], &target.limits());
        let Some(GroupResponse::Delete(response)) = target.apply(result) else { panic!("no response") };
        assert_eq!(response.results[0].error_code, error.code());
    }
}

#[test]
fn the_mark_is_a_tagged_field_and_other_offsets_lack_it() {
    let bytes = |klamm_is_copied| {
        OffsetCommitValue { klamm_is_copied, ..OffsetCommitValue::default() }.to_bytes(4).expect("a value")
    };
    let plain = bytes(false);
    let (no_tags, fields) = plain.split_last().expect("bytes");
    assert_eq!(*no_tags, 0);
    // One field, the tag 19276, its length and its value.
    assert_eq!(bytes(true), [fields, &[1, 0xcc, 0x96, 1, 1, 1]].concat());
}
