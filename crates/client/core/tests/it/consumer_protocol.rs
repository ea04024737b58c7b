//! Members of the consumer protocol (KIP-848), by the responses of the coordinator.

use std::collections::{BTreeSet, VecDeque};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use klamm_base::ErrorCode;
use klamm_client_core::consumer::StartAt;
use klamm_client_core::group::{
    Committed, GroupConsumer, GroupOptions, GroupProtocol, OnRebalance, Rebalance, Subscription,
};
use klamm_client_core::{Consumer, ConsumerOptions, TopicPartition};
use klamm_wire::consumer_group_heartbeat::response::{Assignment, TopicPartitions};
use klamm_wire::{
    ApiKey, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, FetchResponse,
    OffsetCommitRequest, OffsetFetchRequest,
};

use crate::broker::{Asked, Broker, Reply, id_of, versions};
use crate::membership::{Listener, at, committed, offsets};

/// The coordinator of a group with one member and one topic. The first responses have these codes, later ones no error.
struct Coordinator {
    heartbeat: VecDeque<ErrorCode>,
    commit: VecDeque<ErrorCode>,
    /// Assignments of `t`.
    shares: Receiver<Vec<i32>>,
    epoch: i32,
}

impl Coordinator {
    fn answer(&mut self, asked: &Asked) -> Option<Reply> {
        Some(match asked.api {
            ApiKey::ConsumerGroupHeartbeat => asked.answer(&self.heartbeat()),
            ApiKey::OffsetFetch => asked.answer(&offsets(&asked.read())),
            ApiKey::OffsetCommit => {
                let mut response = committed(&asked.read());
                let error = self.commit.pop_front().unwrap_or(ErrorCode::None);
                response.topics[0].partitions[0].error_code = error.code();
                asked.answer(&response)
            }
            ApiKey::Fetch => {
                std::thread::sleep(Duration::from_millis(5));
                asked.answer(&FetchResponse::default())
            }
            _ => return None,
        })
    }

    fn heartbeat(&mut self) -> ConsumerGroupHeartbeatResponse {
        let error = self.heartbeat.pop_front().unwrap_or(ErrorCode::None);
        if error != ErrorCode::None {
            return ConsumerGroupHeartbeatResponse {
                error_code: error.code(),
                ..ConsumerGroupHeartbeatResponse::default()
            };
        }
        let share = self.shares.try_recv().ok();
        self.epoch += i32::from(share.is_some());
        let assignment = share.map(|partitions| Assignment {
            topic_partitions: vec![TopicPartitions { topic_id: id_of("t"), partitions }],
        });
        ConsumerGroupHeartbeatResponse {
            member_epoch: self.epoch,
            heartbeat_interval_ms: 20,
            assignment,
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }
}

struct Group {
    broker: Broker,
    member: GroupConsumer,
    shares: Sender<Vec<i32>>,
}

async fn start(heartbeat: &[ErrorCode], commit: &[ErrorCode], options: GroupOptions) -> Group {
    let (shares, told) = channel();
    let (heartbeat, commit) = (heartbeat.to_vec().into(), commit.to_vec().into());
    let mut script = Coordinator { heartbeat, commit, shares: told, epoch: 0 };
    let broker = Broker::start(&[("t", 4)], move |asked| script.answer(asked)).await;
    let topics = Subscription::Topics(BTreeSet::from(["t".to_owned()]));
    let consumer = Consumer::new(broker.cluster(), ConsumerOptions::default());
    Group { broker, member: GroupConsumer::new(consumer, options, topics), shares }
}

fn options() -> GroupOptions {
    GroupOptions { protocol: GroupProtocol::Consumer, ..GroupOptions::new("g") }
}

async fn poll_until(member: &mut GroupConsumer, is_so: impl Fn(&GroupConsumer) -> bool) {
    let end = Instant::now() + Duration::from_secs(20);
    while !is_so(member) {
        assert!(Instant::now() < end, "{:?}", member.assignment());
        member.poll(Duration::from_millis(10)).await.expect("a member");
    }
}

fn heartbeats(broker: &Broker) -> Vec<ConsumerGroupHeartbeatRequest> {
    broker.asked(&[ApiKey::ConsumerGroupHeartbeat]).iter().map(Asked::read).collect()
}

fn partitions(indexes: std::ops::Range<i32>) -> BTreeSet<TopicPartition> {
    indexes.map(|index| TopicPartition::new("t", index)).collect()
}

#[tokio::test]
async fn a_member_commits_before_it_acknowledges_that_others_get_partitions() {
    let (changes, told) = channel();
    #[expect(deprecated, reason = "programs that use the older callback")]
    let on_rebalance = OnRebalance::new(move |change| changes.send(change.clone()).expect("a receiver"));
    let Group { broker, mut member, shares } =
        start(&[], &[], GroupOptions { on_rebalance, ..options() }).await;
    shares.send(vec![0, 1, 2, 3]).expect("a coordinator");
    poll_until(&mut member, |member| member.assignment() == partitions(0..4)).await;
    member.seek(&TopicPartition::new("t", 3), StartAt::Offset(20));
    shares.send(vec![0, 1]).expect("a coordinator");
    let acknowledged = || {
        let all = broker.asked(&[ApiKey::ConsumerGroupHeartbeat, ApiKey::OffsetCommit]);
        let is_second = |asked: &Asked| {
            asked.api == ApiKey::ConsumerGroupHeartbeat && {
                let owned =
                    asked.read::<ConsumerGroupHeartbeatRequest>().topic_partitions.unwrap_or_default();
                owned.iter().map(|topic| topic.partitions.len()).sum::<usize>() == 2
            }
        };
        all.iter().position(is_second).map(|place| all[..place].to_vec())
    };
    poll_until(&mut member, |_| acknowledged().is_some()).await;
    let before = acknowledged().expect("a heartbeat with two partitions");
    let commit = before.iter().find(|asked| asked.api == ApiKey::OffsetCommit).expect("a commit");
    let commit: OffsetCommitRequest = commit.read();
    let at = &commit.topics[0].partitions[0];
    assert_eq!((at.partition_index, at.committed_offset), (3, 20));
    let expected = [
        Rebalance::Assigned(partitions(0..4)),
        Rebalance::Revoked(partitions(2..4)),
        Rebalance::Assigned(BTreeSet::new()),
    ];
    assert_eq!(told.try_iter().collect::<Vec<_>>(), expected);
    let member_id = member.member_id().expect("a member");
    let fetch = broker.asked(&[ApiKey::OffsetFetch])[0].read::<OffsetFetchRequest>().groups.remove(0);
    assert_eq!((fetch.member_id, fetch.member_epoch), (Some(member_id.clone()), 1));
    member.close().await.expect("an answer");
    let last = heartbeats(&broker).pop().expect("heartbeats");
    assert_eq!((last.member_id, last.member_epoch), (member_id, -1));
}

#[tokio::test]
async fn the_listener_commits_before_the_member_acknowledges() {
    let manual = GroupOptions { auto_commit_interval: None, ..options() };
    let Group { broker, mut member, shares } = start(&[], &[], manual).await;
    let listener = Listener::default();
    member.set_rebalance_listener(listener.clone());
    shares.send(vec![0, 1, 2, 3]).expect("a coordinator");
    poll_until(&mut member, |member| member.assignment() == partitions(0..4)).await;
    member.seek(&TopicPartition::new("t", 3), StartAt::Offset(20));
    shares.send(vec![0, 1]).expect("a coordinator");
    let owned = |beat: &ConsumerGroupHeartbeatRequest| {
        let topics = beat.topic_partitions.as_ref()?;
        Some(topics.iter().map(|topic| topic.partitions.len()).sum::<usize>())
    };
    poll_until(&mut member, |_| heartbeats(&broker).iter().any(|beat| owned(beat) == Some(2))).await;
    let order = broker.asked(&[ApiKey::ConsumerGroupHeartbeat, ApiKey::OffsetCommit]);
    let commit = order.iter().position(|asked| asked.api == ApiKey::OffsetCommit).expect("a commit");
    let acknowledged =
        |asked: &Asked| asked.api == ApiKey::ConsumerGroupHeartbeat && owned(&asked.read()) == Some(2);
    assert!(!order[..commit].iter().any(acknowledged));
    let expected =
        [("assigned", partitions(0..4)), ("revoked", partitions(2..4)), ("assigned", BTreeSet::new())];
    assert_eq!(listener.told(), expected);
    let late = member.commit_offsets([(TopicPartition::new("t", 3), at(5))].into()).await;
    assert_eq!(late.expect_err("not its partition").error_code(), Some(ErrorCode::IllegalGeneration));
    assert_eq!(broker.asked(&[ApiKey::OffsetCommit]).len(), 1);
}

#[tokio::test]
async fn a_member_sends_heartbeats_while_the_application_computes() {
    let (shares, told) = channel();
    let mut script =
        Coordinator { heartbeat: VecDeque::new(), commit: VecDeque::new(), shares: told, epoch: 0 };
    let broker = Broker::start_thread(&[("t", 4)], move |asked| script.answer(asked));
    let topics = Subscription::Topics(BTreeSet::from(["t".to_owned()]));
    let consumer = Consumer::new(broker.cluster(), ConsumerOptions::default());
    let mut member = GroupConsumer::new(consumer, options(), topics);
    shares.send(vec![0]).expect("a coordinator");
    poll_until(&mut member, |member| member.assignment() == partitions(0..1)).await;
    broker.compute_until_asked(ApiKey::ConsumerGroupHeartbeat);
}

#[tokio::test]
async fn a_fenced_member_joins_with_the_same_id_and_commits_nothing() {
    let none = ErrorCode::None;
    let script = [none, none, ErrorCode::NotCoordinator, none, ErrorCode::FencedMemberEpoch];
    let Group { broker, mut member, shares } = start(&script, &[], options()).await;
    shares.send(vec![0, 1]).expect("a coordinator");
    poll_until(&mut member, |member| member.assignment() == partitions(0..2)).await;
    member.seek(&TopicPartition::new("t", 1), StartAt::Offset(20));
    poll_until(&mut member, |_| heartbeats(&broker).len() > script.len()).await;
    shares.send(vec![3]).expect("a coordinator");
    poll_until(&mut member, |member| member.assignment() == partitions(3..4)).await;
    let sent = heartbeats(&broker);
    let joins: Vec<usize> = (0..sent.len()).filter(|place| sent[*place].member_epoch == 0).collect();
    assert_eq!(joins, [0, 5]);
    assert!(sent.iter().all(|heartbeat| heartbeat.member_id == sent[0].member_id));
    assert!(sent[3].subscribed_topic_names.is_some(), "all fields, since the coordinator may be another one");
    assert!(broker.asked(&[ApiKey::OffsetCommit]).is_empty());
}

#[tokio::test]
async fn a_commit_is_repeated_with_the_newest_epoch() {
    let Group { broker, mut member, shares } = start(&[], &[ErrorCode::StaleMemberEpoch], options()).await;
    shares.send(vec![0]).expect("a coordinator");
    poll_until(&mut member, |member| member.assignment() == partitions(0..1)).await;
    let at = Committed { offset: 5, leader_epoch: -1, metadata: String::new() };
    member.commit_offsets([(TopicPartition::new("t", 0), at)].into()).await.expect("committed");
    let commits = broker.asked(&[ApiKey::OffsetCommit]);
    assert_eq!(commits.len(), 2);
    assert_eq!(
        commits[1].read::<OffsetCommitRequest>().generation_id_or_member_epoch,
        member.generation_id()
    );
}

#[tokio::test]
async fn an_older_broker_does_not_support_the_protocol() {
    let served = [(ApiKey::Metadata, 12), (ApiKey::FindCoordinator, 4)];
    let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::ApiVersions => Some(versions(asked, &served)),
        _ => None,
    })
    .await;
    let topics = Subscription::Topics(BTreeSet::from(["t".to_owned()]));
    let consumer = Consumer::new(broker.cluster(), ConsumerOptions::default());
    let mut member = GroupConsumer::new(consumer, options(), topics);
    for _ in 0..2 {
        let fault = member.poll(Duration::from_secs(20)).await.expect_err("not supported").to_string();
        let text = "UNSUPPORTED_VERSION: The cluster does not support the new CONSUMER group protocol. Set";
        assert!(fault.starts_with(text), "{fault}");
    }
}

#[tokio::test]
async fn a_member_tells_the_coordinator_its_new_subscription() {
    let Group { broker, mut member, shares } = start(&[], &[], options()).await;
    shares.send(vec![0, 1]).expect("a coordinator");
    poll_until(&mut member, |member| member.assignment() == partitions(0..2)).await;
    member.subscribe(Subscription::Regex("t|u".to_owned()));
    let subscribed =
        |is_it: fn(&ConsumerGroupHeartbeatRequest) -> bool| heartbeats(&broker).iter().any(is_it);
    let has_regex = |beat: &ConsumerGroupHeartbeatRequest| {
        beat.subscribed_topic_regex.as_deref() == Some("t|u")
            && beat.subscribed_topic_names == Some(Vec::new())
    };
    poll_until(&mut member, |_| subscribed(has_regex)).await;
    assert_eq!(member.assignment(), partitions(0..2), "until the coordinator assigns others");
}
