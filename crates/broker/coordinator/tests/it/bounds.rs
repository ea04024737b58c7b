//! How many groups and members there may be, and how much a member may say.

use bytes::Bytes;
use klamm_base::rng::SeededRng;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::group::contract::{Caller, GroupLimits, GroupResponse, GroupResult};
use klamm_coordinator::group::record::GroupRecord;
use klamm_coordinator::group::records::offsets::{OffsetCommitKey, OffsetCommitValue};
use klamm_coordinator::group::shard::GroupShard;
use klamm_coordinator::shard::{CoordinatorShard, RequestId};
use klamm_wire::join_group::JoinGroupRequestProtocol;
use klamm_wire::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use klamm_wire::offset_delete::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use klamm_wire::sync_group::SyncGroupRequestAssignment;
use klamm_wire::{JoinGroupRequest, OffsetCommitRequest, OffsetDeleteRequest, SyncGroupRequest};

use crate::conversation::Conversation;

const NOW: Now = Now { mono: Mono(1), wall_ms: 1 };

fn limits() -> GroupLimits {
    GroupLimits { groups_max: 2, members_max: 3, member_bytes_max: 100, ..GroupLimits::default() }
}

fn caller(version: i16) -> Caller {
    Caller { client_id: "c".to_owned(), client_host: "/127.0.0.1".to_owned(), version }
}

fn consumer(group_id: &str, member_id: &str, protocol: JoinGroupRequestProtocol) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: group_id.to_owned(),
        member_id: member_id.to_owned(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 10_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![protocol],
        ..JoinGroupRequest::default()
    }
}

fn join(shard: &mut GroupShard, seed: u64, group_id: &str, metadata: usize) -> GroupResult {
    join_with(shard, seed, group_id, metadata, "", &limits())
}

fn join_with(
    shard: &mut GroupShard,
    seed: u64,
    group_id: &str,
    metadata: usize,
    member_id: &str,
    limits: &GroupLimits,
) -> GroupResult {
    let protocol =
        JoinGroupRequestProtocol { name: "own".to_owned(), metadata: Bytes::from(vec![0; metadata]) };
    let join = consumer(group_id, member_id, protocol);
    shard.join(RequestId(seed), &caller(4), &join, limits, &mut SeededRng::new(seed), NOW)
}

fn error(result: &GroupResult) -> ErrorCode {
    let [(_, GroupResponse::Join(response))] = result.responses.as_slice() else { panic!("{result:?}") };
    ErrorCode::from_code(response.error_code)
}

fn commit(shard: &mut GroupShard, group_id: &str) -> ErrorCode {
    let topic = OffsetCommitRequestTopic {
        name: "t".to_owned(),
        partitions: vec![OffsetCommitRequestPartition::default()],
        ..OffsetCommitRequestTopic::default()
    };
    let commit = OffsetCommitRequest {
        group_id: group_id.to_owned(),
        generation_id_or_member_epoch: -1,
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    };
    commit_error(&shard.commit_offsets(RequestId(0), &caller(8), &commit, &limits(), NOW))
}

fn commit_error(result: &GroupResult) -> ErrorCode {
    match result.responses.first() {
        Some((_, GroupResponse::OffsetCommit(response))) => {
            ErrorCode::from_code(response.topics[0].partitions[0].error_code)
        }
        _ => ErrorCode::None,
    }
}

#[test]
fn groups_ids_given_out_and_what_a_member_says_are_bounded() {
    let mut shard = GroupShard::default();
    assert_eq!(error(&join(&mut shard, 1, "a", 101)), ErrorCode::GroupMaxSizeReached, "it says too much");
    for seed in 1..=3 {
        assert_eq!(error(&join(&mut shard, seed, "a", 10)), ErrorCode::MemberIdRequired);
    }
    assert_eq!(error(&join(&mut shard, 4, "a", 10)), ErrorCode::GroupMaxSizeReached, "three are to come");
    assert_eq!(commit(&mut shard, "b"), ErrorCode::None, "its record makes the group, when it is replayed");
    assert_eq!(error(&join(&mut shard, 5, "b", 10)), ErrorCode::MemberIdRequired);
    assert_eq!(error(&join(&mut shard, 6, "c", 10)), ErrorCode::GroupMaxSizeReached, "a third group");
    assert_eq!(commit(&mut shard, "c"), ErrorCode::InvalidCommitOffsetSize);
    assert_eq!(
        error(&join(&mut shard, 7, "b", 10)),
        ErrorCode::MemberIdRequired,
        "existing members continue"
    );
}

#[test]
fn a_log_with_more_groups_than_the_limit_leaves_room_for_a_quarter_more() {
    let mut shard = GroupShard::default();
    let replay = |shard: &mut GroupShard, group: usize| {
        let key = OffsetCommitKey { group: format!("g{group}"), topic: "t".to_owned(), partition: 0 };
        shard.replay(
            group as i64,
            None,
            GroupRecord::OffsetCommit(key, Some(OffsetCommitValue::default())),
            0,
        );
    };
    (0..8).for_each(|group| replay(&mut shard, group));
    let _ = shard.loaded(&limits(), NOW);
    for group in 8..10 {
        assert_eq!(commit(&mut shard, "new"), ErrorCode::None, "{group} groups");
        replay(&mut shard, group);
    }
    assert_eq!(commit(&mut shard, "new"), ErrorCode::InvalidCommitOffsetSize);
}

/// Commits an offset of `t-0` with metadata of this size; the record is replayed at `offset`, and not committed.
fn commit_text(
    shard: &mut GroupShard,
    group_id: &str,
    text: usize,
    offset: i64,
    limits: &GroupLimits,
) -> ErrorCode {
    let topic = OffsetCommitRequestTopic {
        name: "t".to_owned(),
        partitions: vec![OffsetCommitRequestPartition {
            committed_metadata: Some("m".repeat(text)),
            ..OffsetCommitRequestPartition::default()
        }],
        ..OffsetCommitRequestTopic::default()
    };
    let commit = OffsetCommitRequest {
        group_id: group_id.to_owned(),
        generation_id_or_member_epoch: -1,
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    };
    let result = shard.commit_offsets(RequestId(0), &caller(8), &commit, limits, NOW);
    let error = commit_error(&result);
    for record in result.records {
        shard.replay(offset, None, record, 0);
    }
    shard.validate();
    error
}

#[test]
fn offsets_are_refused_beyond_the_memory_but_not_those_that_take_no_more() {
    let mut shard = GroupShard::default();
    assert_eq!(commit_text(&mut shard, "a", 1_000, 0, &GroupLimits::default()), ErrorCode::None);
    let full = GroupLimits { memory_max: shard.memory().kept + 100, ..GroupLimits::default() };
    assert_eq!(commit_text(&mut shard, "a", 1_101, 1, &full), ErrorCode::InvalidCommitOffsetSize);
    assert_eq!(commit_text(&mut shard, "b", 0, 1, &full), ErrorCode::InvalidCommitOffsetSize);
    assert_eq!(commit_text(&mut shard, "a", 1_100, 1, &full), ErrorCode::None);
    let over = GroupLimits { memory_max: 10, ..full };
    assert_eq!(commit_text(&mut shard, "a", 1_100, 2, &over), ErrorCode::None, "it is there already");
    assert_eq!(commit_text(&mut shard, "a", 10, 3, &over), ErrorCode::None);
    assert_eq!(commit_text(&mut shard, "a", 11, 4, &over), ErrorCode::InvalidCommitOffsetSize);
}

#[test]
fn what_uncommitted_offsets_hold_is_refused_for_a_while() {
    let mut shard = GroupShard::default();
    assert_eq!(commit_text(&mut shard, "a", 2_000, 0, &GroupLimits::default()), ErrorCode::None);
    let limits = GroupLimits { uncommitted_max: 5_000, ..GroupLimits::default() };
    assert_eq!(commit_text(&mut shard, "a", 2_000, 1, &limits), ErrorCode::None);
    assert_eq!(commit_text(&mut shard, "a", 2_000, 2, &limits), ErrorCode::CoordinatorNotAvailable);
    shard.commit(2);
    assert_eq!(shard.memory().uncommitted, 0);
    assert_eq!(commit_text(&mut shard, "a", 2_000, 2, &limits), ErrorCode::None);
}

#[test]
fn a_log_that_holds_more_is_read_and_goes_on() {
    let mut shard = GroupShard::default();
    assert_eq!(commit_text(&mut shard, "a", 4_000, 0, &GroupLimits::default()), ErrorCode::None);
    let limits = GroupLimits { memory_max: 1, uncommitted_max: 10_000, ..GroupLimits::default() };
    let _ = shard.loaded(&limits, NOW);
    assert_eq!(commit_text(&mut shard, "a", 4_000, 1, &limits), ErrorCode::None);
    let mut join = |seed, limits: &GroupLimits| {
        let result = join_with(&mut shard, seed, "a", 10, "", limits);
        error(&result)
    };
    assert_eq!(join(1, &limits), ErrorCode::GroupMaxSizeReached);
    let behind = GroupLimits { memory_max: usize::MAX, uncommitted_max: 0, ..limits };
    assert_eq!(join(2, &behind), ErrorCode::MemberIdRequired, "its group is there");
}

#[test]
fn an_assignment_that_is_too_much_is_refused_for_a_while_and_the_next_is_taken() {
    let mut shard = GroupShard::default();
    let roomy = GroupLimits { initial_rebalance_delay_ms: 0, ..GroupLimits::default() };
    let result = join_with(&mut shard, 1, "a", 10, "", &roomy);
    let [(_, GroupResponse::Join(response))] = result.responses.as_slice() else { panic!("{result:?}") };
    let member_id = response.member_id.clone();
    let _ = join_with(&mut shard, 2, "a", 10, &member_id, &roomy);
    while shard.advance(&roomy, NOW).is_some() {}
    let full = GroupLimits { memory_max: shard.memory().kept + 1_000, ..roomy };
    let mut sync = |assignment: usize| {
        let given = SyncGroupRequestAssignment {
            member_id: member_id.clone(),
            assignment: Bytes::from(vec![0; assignment]),
        };
        let sync = SyncGroupRequest {
            group_id: "a".to_owned(),
            generation_id: 1,
            member_id: member_id.clone(),
            assignments: vec![given],
            ..SyncGroupRequest::default()
        };
        let result = shard.sync(RequestId(3), &sync, &full, NOW);
        shard.validate();
        result
    };
    let result = sync(1_001);
    let [(_, GroupResponse::Sync(response))] = result.responses.as_slice() else { panic!("{result:?}") };
    assert_eq!(ErrorCode::from_code(response.error_code), ErrorCode::CoordinatorNotAvailable);
    assert!(result.records.is_empty());
    let stored = sync(200);
    assert!(matches!(stored.records.as_slice(), [GroupRecord::GroupMetadata(..)]), "{stored:?}");
}

#[test]
fn a_consumer_that_names_fewer_topics_is_taken_however_full_it_is() {
    let mut shard = GroupShard::default();
    let mut join = |topics: std::ops::Range<i32>, member_id: &str, memory_max: usize| {
        let mut words = vec![0, 3];
        words.extend((topics.len() as i32).to_be_bytes());
        topics.for_each(|topic| words.extend(format!("\0\x05t{topic:04}").into_bytes()));
        words.extend((-1_i32).to_be_bytes());
        let protocol = JoinGroupRequestProtocol { name: "range".to_owned(), metadata: Bytes::from(words) };
        let join = consumer("a", member_id, protocol);
        let limits = GroupLimits { memory_max, ..GroupLimits::default() };
        let result = shard.join(RequestId(1), &caller(4), &join, &limits, &mut SeededRng::new(1), NOW);
        shard.validate();
        let refused = result.responses.into_iter().find_map(|(_, response)| match response {
            GroupResponse::Join(response) if response.error_code != ErrorCode::RebalanceInProgress.code() => {
                Some(response)
            }
            _ => None,
        });
        refused.map(|response| (ErrorCode::from_code(response.error_code), response.member_id))
    };
    let (required, id) = join(0..100, "", 10_000).expect("it is given its id");
    assert_eq!(required, ErrorCode::MemberIdRequired);
    assert_eq!(join(0..100, &id, 10_000), Some((ErrorCode::GroupMaxSizeReached, id.clone())));
    assert_eq!(join(0..100, &id, usize::MAX), None, "it waits for the others");
    assert_eq!(join(0..99, &id, 1), None);
    assert_eq!(join(1..99, &id, 1), None);
    assert_eq!(join(1..100, &id, 1), Some((ErrorCode::GroupMaxSizeReached, id.clone())));
    assert_eq!(join(1..99, &id, 1), None, "the same again");
}

/// Each record is encoded there: a string that is too long for it would be a panic.
#[test]
fn a_member_of_the_longest_name_is_written() {
    let name = "c".repeat(i16::MAX as usize);
    let mut conversation = Conversation::new();
    conversation.say(&format!("join {name} v=3"));
    conversation.say("time 3");
    conversation.say("sync M1 generation=1 give=M1:a");
    let described = conversation.say("describe").concat();
    assert!(described.starts_with("Stable") && described.contains(&format!("[M1 {name} ")));
}

#[test]
fn a_static_member_of_the_longest_name_comes_back_without_taking_more() {
    let name = "i".repeat(i16::MAX as usize);
    let mut conversation = Conversation::new();
    conversation.say(&format!("join c instance={name}"));
    conversation.say("time 3");
    conversation.say("sync M1 generation=1 give=M1:a");
    conversation.say("limit memory=1");
    let back = conversation.say(&format!("join c instance={name}")).concat();
    assert!(back.contains("M2") && !back.contains("GROUP_MAX_SIZE_REACHED"));
}

#[test]
fn no_more_tombstones_are_decided_than_fit_a_batch() {
    let mut shard = GroupShard::default();
    for partition in 0..100 {
        let key = OffsetCommitKey { group: "g".to_owned(), topic: "t".to_owned(), partition };
        let record = GroupRecord::OffsetCommit(key, Some(OffsetCommitValue::default()));
        shard.replay(partition.into(), None, record, 0);
    }
    let limits = GroupLimits { records_bytes_max: 1_000, ..limits() };
    let group = shard.delete_groups(RequestId(1), &["g".to_owned()], &limits);
    let [(_, GroupResponse::Delete(response))] = group.responses.as_slice() else { panic!("{group:?}") };
    assert_eq!(response.results[0].error_code, ErrorCode::UnknownServerError.code());
    let mut delete = |partitions: std::ops::Range<i32>| {
        let partition = |partition_index| OffsetDeleteRequestPartition { partition_index };
        let topic = OffsetDeleteRequestTopic {
            name: "t".to_owned(),
            partitions: partitions.map(partition).collect(),
        };
        let delete = OffsetDeleteRequest { group_id: "g".to_owned(), topics: vec![topic] };
        shard.delete_offsets(RequestId(1), &delete, &limits)
    };
    assert_eq!(delete(0..50).records.len(), 50);
    let refused = delete(0..100);
    let [(_, GroupResponse::OffsetDelete(response))] = refused.responses.as_slice() else {
        panic!("{refused:?}")
    };
    assert_eq!((response.error_code, refused.records.len()), (ErrorCode::UnknownServerError.code(), 0));
}

#[test]
fn offsets_that_do_not_fit_a_batch_are_refused_before_they_are_looked_up() {
    let mut shard = GroupShard::default();
    let topic = OffsetCommitRequestTopic {
        name: "t".to_owned(),
        partitions: vec![OffsetCommitRequestPartition::default(); 100],
        ..OffsetCommitRequestTopic::default()
    };
    let commit = OffsetCommitRequest {
        group_id: "g".to_owned(),
        generation_id_or_member_epoch: -1,
        retention_time_ms: -1,
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    };
    let mut commit = |records_bytes_max| {
        let limits = GroupLimits { records_bytes_max, ..limits() };
        shard.commit_offsets(RequestId(0), &caller(8), &commit, &limits, NOW)
    };
    let taken = commit(usize::MAX).records;
    let size = taken.iter().map(GroupRecord::encoded_size).sum();
    assert_eq!(commit(size).records.len(), 100);
    let refused = commit(size - 1);
    assert_eq!((commit_error(&refused), refused.records.len()), (ErrorCode::UnknownServerError, 0));
}

/// The subscription of a consumer that names `t` this number of times.
fn consumer_of(topics: i32) -> Bytes {
    let mut words = vec![0, 0];
    words.extend(topics.to_be_bytes());
    (0..topics).for_each(|_| words.extend(b"\0\x01t"));
    words.extend([0; 4]);
    Bytes::from(words)
}

#[test]
fn who_names_too_many_topics_may_read_every_one() {
    let limits = GroupLimits { initial_rebalance_delay_ms: 0, ..GroupLimits::default() };
    for (named, error) in [(50_000, ErrorCode::None), (50_001, ErrorCode::GroupSubscribedToTopic)] {
        let mut shard = GroupShard::default();
        let join = JoinGroupRequest {
            group_id: "g".to_owned(),
            session_timeout_ms: 10_000,
            rebalance_timeout_ms: 10_000,
            protocol_type: "consumer".to_owned(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "range".to_owned(),
                metadata: consumer_of(named),
            }],
            ..JoinGroupRequest::default()
        };
        let _ = shard.join(RequestId(1), &caller(3), &join, &limits, &mut SeededRng::new(1), NOW);
        while shard.advance(&limits, NOW).is_some() {}
        shard.validate();
        let topic = |name: &str| OffsetDeleteRequestTopic {
            name: name.to_owned(),
            partitions: vec![OffsetDeleteRequestPartition::default()],
        };
        let delete = OffsetDeleteRequest { group_id: "g".to_owned(), topics: vec![topic("t"), topic("u")] };
        let result = shard.delete_offsets(RequestId(2), &delete, &limits);
        let [(_, GroupResponse::OffsetDelete(response))] = result.responses.as_slice() else {
            panic!("{result:?}")
        };
        let errors = response.topics.iter().map(|topic| ErrorCode::from_code(topic.partitions[0].error_code));
        assert_eq!(errors.collect::<Vec<_>>(), [ErrorCode::GroupSubscribedToTopic, error], "{named}");
    }
}
