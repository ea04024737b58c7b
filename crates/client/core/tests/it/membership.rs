//! Joining, heartbeats and leaving of a member, by the responses of the coordinator.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use klamm_base::ErrorCode;
use klamm_client_core::consumer::{ConsumerOptions, OffsetReset, StartAt};
use klamm_client_core::group::consumer_protocol::{Subscription as MemberMetadata, encode_assignment};
use klamm_client_core::group::{
    Assignor, Committed, GroupConsumer, GroupOptions, OnRebalance, Rebalance, RebalanceListener,
    RebalancingMember, Subscription,
};
use klamm_client_core::{Consumer, TopicPartition};
use klamm_testing::timing::with_growing_limit;
use klamm_wire::join_group::JoinGroupResponseMember;
use klamm_wire::offset_commit::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use klamm_wire::offset_fetch::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use klamm_wire::{
    ApiKey, FetchRequest, FetchResponse, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse,
    LeaveGroupRequest, LeaveGroupResponse, OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest,
    OffsetFetchResponse, SyncGroupRequest, SyncGroupResponse,
};

use crate::broker::{Asked, Broker, Reply, id_of};

const GROUP_APIS: [ApiKey; 6] = [
    ApiKey::FindCoordinator,
    ApiKey::JoinGroup,
    ApiKey::SyncGroup,
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::LeaveGroup,
];

/// The coordinator of a group with one member. The first responses of each kind have these codes, later ones no error.
#[derive(Default)]
pub struct Coordinator {
    join: Vec<ErrorCode>,
    sync: Vec<ErrorCode>,
    heartbeat: Vec<ErrorCode>,
    generation_id: i32,
    /// Assignments of the first generations; in later ones the member gets the partitions that it has assigned to itself.
    shares: Vec<Vec<TopicPartition>>,
}

fn next(codes: &mut Vec<ErrorCode>) -> i16 {
    if codes.is_empty() { 0 } else { codes.remove(0).code() }
}

impl Coordinator {
    pub fn answer(&mut self, asked: &Asked) -> Option<Reply> {
        Some(match asked.api {
            ApiKey::JoinGroup => self.join(asked),
            ApiKey::SyncGroup => self.sync(asked),
            ApiKey::Heartbeat => {
                let error_code = next(&mut self.heartbeat);
                asked.answer(&HeartbeatResponse { error_code, ..HeartbeatResponse::default() })
            }
            ApiKey::LeaveGroup => asked.answer(&LeaveGroupResponse::default()),
            ApiKey::OffsetFetch => asked.answer(&offsets(&asked.read())),
            ApiKey::OffsetCommit => asked.answer(&committed(&asked.read())),
            ApiKey::Fetch => {
                std::thread::sleep(Duration::from_millis(5));
                asked.answer(&FetchResponse::default())
            }
            _ => return None,
        })
    }

    fn join(&mut self, asked: &Asked) -> Reply {
        let request: JoinGroupRequest = asked.read();
        let error_code = next(&mut self.join);
        let is_named = !request.member_id.is_empty();
        let member_id = if is_named { request.member_id } else { format!("m-{}", self.generation_id) };
        if error_code != 0 {
            let named =
                if error_code == ErrorCode::MemberIdRequired.code() { member_id } else { String::new() };
            return asked.answer(&JoinGroupResponse {
                error_code,
                member_id: named,
                ..JoinGroupResponse::default()
            });
        }
        self.generation_id += 1;
        let protocol = request.protocols.into_iter().next().expect("one at least");
        let member = JoinGroupResponseMember {
            member_id: member_id.clone(),
            metadata: protocol.metadata,
            ..JoinGroupResponseMember::default()
        };
        asked.answer(&JoinGroupResponse {
            generation_id: self.generation_id,
            protocol_type: Some("consumer".to_owned()),
            protocol_name: Some(protocol.name),
            leader: member_id.clone(),
            member_id,
            members: vec![member],
            ..JoinGroupResponse::default()
        })
    }

    fn sync(&mut self, asked: &Asked) -> Reply {
        let request: SyncGroupRequest = asked.read();
        let error_code = next(&mut self.sync);
        let own = request.assignments.into_iter().next().map(|own| own.assignment).unwrap_or_default();
        let told = if self.shares.is_empty() { own } else { encode_assignment(&self.shares.remove(0)) };
        let assignment = if error_code == 0 { told } else { Default::default() };
        asked.answer(&SyncGroupResponse { error_code, assignment, ..SyncGroupResponse::default() })
    }
}

/// Offset 10 for every partition that is asked for.
pub fn offsets(request: &OffsetFetchRequest) -> OffsetFetchResponse {
    let Some(group) = request.groups.first() else { return old_offsets(request) };
    let topics = group.topics.iter().flatten().map(|topic| OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic
            .partition_indexes
            .iter()
            .map(|index| OffsetFetchResponsePartitions {
                partition_index: *index,
                committed_offset: 10,
                ..OffsetFetchResponsePartitions::default()
            })
            .collect(),
    });
    let group = OffsetFetchResponseGroup {
        group_id: group.group_id.clone(),
        topics: topics.collect(),
        ..OffsetFetchResponseGroup::default()
    };
    OffsetFetchResponse { groups: vec![group], ..OffsetFetchResponse::default() }
}

/// As [`offsets`], before version 8.
fn old_offsets(request: &OffsetFetchRequest) -> OffsetFetchResponse {
    let topics = request.topics.iter().flatten().map(|topic| OffsetFetchResponseTopic {
        name: topic.name.clone(),
        partitions: topic
            .partition_indexes
            .iter()
            .map(|index| OffsetFetchResponsePartition {
                partition_index: *index,
                committed_offset: 10,
                ..OffsetFetchResponsePartition::default()
            })
            .collect(),
    });
    OffsetFetchResponse { topics: topics.collect(), ..OffsetFetchResponse::default() }
}

pub fn committed(request: &OffsetCommitRequest) -> OffsetCommitResponse {
    let topics = request.topics.iter().map(|topic| OffsetCommitResponseTopic {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic
            .partitions
            .iter()
            .map(|at| OffsetCommitResponsePartition { partition_index: at.partition_index, error_code: 0 })
            .collect(),
    });
    OffsetCommitResponse { topics: topics.collect(), ..OffsetCommitResponse::default() }
}

/// A function of a listener, and its partitions.
type Told = (&'static str, BTreeSet<TopicPartition>);

/// Commits before partitions are revoked, and remembers what it was told.
#[derive(Clone, Default)]
pub struct Listener {
    told: Arc<Mutex<Vec<Told>>>,
    /// Result of the last commit.
    committed: Arc<Mutex<Option<Result<(), ErrorCode>>>>,
    /// Position in new partitions, instead of the committed offset.
    start: Option<i64>,
}

impl Listener {
    pub fn told(&self) -> Vec<Told> {
        self.told.lock().expect("no panic").clone()
    }

    fn note(&self, event: &'static str, partitions: &BTreeSet<TopicPartition>) {
        self.told.lock().expect("no panic").push((event, partitions.clone()));
    }
}

impl RebalanceListener for Listener {
    async fn revoked(&mut self, member: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.note("revoked", partitions);
        let committed = member.commit().await.map_err(|fault| fault.error_code().expect("a code"));
        *self.committed.lock().expect("no panic") = Some(committed);
    }

    async fn lost(&mut self, member: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.note("lost", partitions);
        let last = member.positions().into_keys().map(|partition| (partition, at(99)));
        let committed = member.commit_offsets(last.collect()).await;
        *self.committed.lock().expect("no panic") =
            Some(committed.map_err(|fault| fault.error_code().expect("a code")));
    }

    async fn assigned(&mut self, member: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.note("assigned", partitions);
        if let Some(start) = self.start {
            partitions.iter().for_each(|partition| member.seek(partition, StartAt::Offset(start)));
        }
    }
}

pub fn at(offset: i64) -> Committed {
    Committed { offset, leader_epoch: -1, metadata: String::new() }
}

async fn start(mut coordinator: Coordinator, options: GroupOptions) -> (Broker, GroupConsumer) {
    let broker = Broker::start(&[("t", 4)], move |asked| coordinator.answer(asked)).await;
    let reset = ConsumerOptions { offset_reset: OffsetReset::Fail, ..ConsumerOptions::default() };
    let topics = Subscription::Topics(BTreeSet::from(["t".to_owned()]));
    let member = GroupConsumer::new(Consumer::new(broker.cluster(), reset), options, topics);
    (broker, member)
}

fn options() -> GroupOptions {
    GroupOptions { heartbeat_interval: Duration::from_millis(30), ..GroupOptions::new("g") }
}

async fn poll_until(member: &mut GroupConsumer, is_so: impl Fn(&GroupConsumer) -> bool) {
    let end = Instant::now() + Duration::from_secs(20);
    while !is_so(member) {
        assert!(Instant::now() < end, "generation {}", member.generation_id());
        member.poll(Duration::from_millis(10)).await.expect("a member");
    }
}

fn apis(broker: &Broker) -> Vec<ApiKey> {
    broker.asked(&GROUP_APIS).iter().map(|asked| asked.api).collect()
}

fn joins(broker: &Broker) -> Vec<JoinGroupRequest> {
    broker.asked(&[ApiKey::JoinGroup]).iter().map(Asked::read).collect()
}

#[tokio::test]
async fn a_member_joins_and_leaves_with_the_member_id_from_the_coordinator() {
    let script = Coordinator { join: vec![ErrorCode::MemberIdRequired], ..Coordinator::default() };
    let (broker, mut member) = start(script, options()).await;
    poll_until(&mut member, |member| member.assignment().len() == 4).await;
    let names: Vec<String> = joins(&broker).into_iter().map(|join| join.member_id).collect();
    assert_eq!(names, ["", "m-0"]);
    let protocols: Vec<String> = joins(&broker)[0].protocols.iter().map(|own| own.name.clone()).collect();
    assert_eq!(protocols, ["range", "cooperative-sticky"]);
    member.close().await.expect("an answer");
    let leaves = broker.asked(&[ApiKey::LeaveGroup]);
    assert_eq!(leaves[0].read::<LeaveGroupRequest>().members[0].member_id, "m-0");
}

#[tokio::test]
async fn a_member_looks_for_the_coordinator_again_after_an_error() {
    let script = Coordinator {
        join: vec![ErrorCode::NotCoordinator, ErrorCode::CoordinatorLoadInProgress],
        sync: vec![ErrorCode::CoordinatorNotAvailable, ErrorCode::RebalanceInProgress],
        ..Coordinator::default()
    };
    let (broker, mut member) = start(script, options()).await;
    poll_until(&mut member, |member| member.assignment().len() == 4).await;
    use ApiKey::{FindCoordinator as Find, JoinGroup as Join, OffsetFetch, SyncGroup as Sync};
    let expected = [Find, Join, Find, Join, Find, Join, Sync, Find, Sync, Join, Sync, OffsetFetch];
    assert_eq!(apis(&broker), expected);
}

#[tokio::test]
async fn an_eager_member_revokes_all_partitions_and_joins_again_with_its_member_id() {
    let script = Coordinator {
        heartbeat: vec![ErrorCode::None, ErrorCode::RebalanceInProgress],
        ..Coordinator::default()
    };
    let (broker, mut member) = start(script, options()).await;
    poll_until(&mut member, |member| member.generation_id() == 2 && member.assignment().len() == 4).await;
    use ApiKey::{FindCoordinator as Find, JoinGroup as Join, OffsetFetch, SyncGroup as Sync};
    assert_eq!(
        apis(&broker),
        [Find, Join, Sync, OffsetFetch, Join, Sync, OffsetFetch],
        "nothing new to commit"
    );
    let joins = joins(&broker);
    assert_eq!((joins[1].member_id.as_str(), joins.len()), ("m-0", 2));
    let metadata = MemberMetadata::decode(joins[1].protocols[0].metadata.clone()).expect("valid metadata");
    assert!(metadata.owned.is_empty(), "all partitions are revoked");
}

#[tokio::test]
async fn a_cooperative_member_joins_again_after_it_has_revoked_partitions() {
    let all: Vec<TopicPartition> = (0..4).map(|index| TopicPartition::new("t", index)).collect();
    let script = Coordinator {
        heartbeat: vec![ErrorCode::None, ErrorCode::RebalanceInProgress],
        shares: vec![all.clone(), all[..2].to_vec(), all[..2].to_vec()],
        ..Coordinator::default()
    };
    let (changes, told) = std::sync::mpsc::channel();
    #[expect(deprecated, reason = "programs that use the older callback")]
    let on_rebalance = OnRebalance::new(move |change| changes.send(change.clone()).expect("a receiver"));
    let assignors = vec![Assignor::CooperativeSticky];
    let cooperative = GroupOptions { assignors, on_rebalance, ..options() };
    let (broker, mut member) = start(script, cooperative).await;
    poll_until(&mut member, |member| member.generation_id() == 3).await;
    assert_eq!(member.assignment().into_iter().collect::<Vec<_>>(), all[..2]);
    let some = |partitions: &[TopicPartition]| partitions.iter().cloned().collect::<BTreeSet<_>>();
    let expected = [
        Rebalance::Assigned(some(&all)),
        Rebalance::Revoked(some(&all[2..])),
        Rebalance::Assigned(BTreeSet::new()),
        Rebalance::Assigned(BTreeSet::new()),
    ];
    assert_eq!(told.try_iter().collect::<Vec<_>>(), expected);
    let joins = joins(&broker);
    let owned = |join: &JoinGroupRequest| {
        let metadata = MemberMetadata::decode(join.protocols[0].metadata.clone()).expect("valid metadata");
        (metadata.owned.len(), metadata.generation_id)
    };
    assert_eq!(joins.iter().map(owned).collect::<Vec<_>>(), [(0, -1), (4, 1), (2, 2)]);
    assert_eq!(broker.asked(&[ApiKey::OffsetFetch]).len(), 1, "kept partitions keep their positions");
}

fn manual(assignor: Assignor) -> GroupOptions {
    GroupOptions { assignors: vec![assignor], auto_commit_interval: None, ..options() }
}

fn some(indexes: std::ops::Range<i32>) -> BTreeSet<TopicPartition> {
    indexes.map(|index| TopicPartition::new("t", index)).collect()
}

fn commits(broker: &Broker) -> Vec<(i32, Vec<(i32, i64)>)> {
    let read = |asked: &Asked| {
        let commit: OffsetCommitRequest = asked.read();
        let partitions = commit.topics.iter().flat_map(|topic| &topic.partitions);
        let offsets = partitions.map(|partition| (partition.partition_index, partition.committed_offset));
        (commit.generation_id_or_member_epoch, offsets.collect())
    };
    broker.asked(&[ApiKey::OffsetCommit]).iter().map(read).collect()
}

#[tokio::test]
async fn the_listener_of_an_eager_member_commits_before_it_joins_again() {
    let (broker, mut member) = start(Coordinator::default(), manual(Assignor::Range)).await;
    let listener = Listener::default();
    member.set_rebalance_listener(listener.clone());
    poll_until(&mut member, |member| member.assignment().len() == 4).await;
    member.seek(&TopicPartition::new("t", 3), StartAt::Offset(20));
    member.subscribe(Subscription::Topics(["t".to_owned()].into()));
    poll_until(&mut member, |member| member.generation_id() == 2 && member.assignment().len() == 4).await;
    use ApiKey::{FindCoordinator as Find, JoinGroup as Join, OffsetCommit, OffsetFetch, SyncGroup as Sync};
    let expected = [Find, Join, Sync, OffsetFetch, OffsetCommit, Join, Sync, OffsetFetch];
    assert_eq!(apis(&broker), expected);
    assert_eq!(commits(&broker), [(1, vec![(3, 20)])]);
    assert_eq!(
        listener.told(),
        [("assigned", some(0..4)), ("revoked", some(0..4)), ("assigned", some(0..4))]
    );
}

#[tokio::test]
async fn the_listener_of_a_cooperative_member_commits_before_others_get_partitions() {
    let shares = [0..4, 0..2, 0..2].map(|share| some(share).into_iter().collect());
    let script = Coordinator { shares: shares.into(), ..Coordinator::default() };
    let (broker, mut member) = start(script, manual(Assignor::CooperativeSticky)).await;
    let listener = Listener::default();
    member.set_rebalance_listener(listener.clone());
    poll_until(&mut member, |member| member.assignment().len() == 4).await;
    member.seek(&TopicPartition::new("t", 3), StartAt::Offset(20));
    member.subscribe(Subscription::Topics(["t".to_owned()].into()));
    poll_until(&mut member, |member| member.generation_id() == 3).await;
    assert_eq!(commits(&broker), [(2, vec![(3, 20)])]);
    let order = broker.asked(&[ApiKey::JoinGroup, ApiKey::OffsetCommit]);
    let order: Vec<ApiKey> = order.iter().map(|asked| asked.api).collect();
    assert_eq!(order, [ApiKey::JoinGroup, ApiKey::JoinGroup, ApiKey::OffsetCommit, ApiKey::JoinGroup]);
    let none = BTreeSet::new;
    let expected =
        [("assigned", some(0..4)), ("revoked", some(2..4)), ("assigned", none()), ("assigned", none())];
    assert_eq!(listener.told(), expected);
    // A late commit would reset the offset of the next owner.
    let late = [(TopicPartition::new("t", 0), at(7)), (TopicPartition::new("t", 3), at(5))];
    let refused = member.commit_offsets(late.into()).await.expect_err("not its partition");
    let expected = "ILLEGAL_GENERATION: not committed, because other members may read them: t-3";
    assert_eq!(refused.to_string(), expected);
    assert_eq!(commits(&broker)[1..], [(3, vec![(0, 7)])]);
}

#[tokio::test]
async fn a_listener_cannot_commit_lost_partitions() {
    let heartbeat = [[ErrorCode::None; 3].as_slice(), &[ErrorCode::UnknownMemberId]].concat();
    let (broker, mut member) =
        start(Coordinator { heartbeat, ..Coordinator::default() }, manual(Assignor::Range)).await;
    let listener = Listener::default();
    member.set_rebalance_listener(listener.clone());
    poll_until(&mut member, |member| member.generation_id() == 2 && member.assignment().len() == 4).await;
    assert_eq!(listener.told()[..2], [("assigned", some(0..4)), ("lost", some(0..4))]);
    assert_eq!(*listener.committed.lock().expect("no panic"), Some(Err(ErrorCode::IllegalGeneration)));
    assert!(commits(&broker).is_empty());
}

#[tokio::test]
async fn a_listener_seeks_before_records_are_read() {
    let (broker, mut member) = start(Coordinator::default(), manual(Assignor::Range)).await;
    member.set_rebalance_listener(Listener { start: Some(100), ..Listener::default() });
    poll_until(&mut member, |_| broker.asked(&[ApiKey::Fetch]).len() > 3).await;
    for asked in broker.asked(&[ApiKey::Fetch]) {
        let request: FetchRequest = asked.read();
        let partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
        assert!(partitions.map(|partition| partition.fetch_offset).all(|offset| offset == 100));
    }
}

/// A listener that takes long: the application stops waiting for the poll, and polls again.
#[tokio::test]
async fn a_listener_is_called_again_after_a_cancelled_poll() {
    struct Slow(Arc<AtomicUsize>);
    impl RebalanceListener for Slow {
        async fn revoked(&mut self, member: &mut RebalancingMember<'_>, _: &BTreeSet<TopicPartition>) {
            if self.0.fetch_add(1, Ordering::Relaxed) == 0 {
                std::future::pending::<()>().await;
            }
            member.commit().await.expect("a member");
        }
    }
    let (broker, mut member) = start(Coordinator::default(), manual(Assignor::Range)).await;
    let calls = Arc::new(AtomicUsize::new(0));
    member.set_rebalance_listener(Slow(calls.clone()));
    poll_until(&mut member, |member| member.assignment().len() == 4).await;
    member.seek(&TopicPartition::new("t", 3), StartAt::Offset(20));
    member.subscribe(Subscription::Topics(["t".to_owned()].into()));
    while calls.load(Ordering::Relaxed) == 0 {
        let poll = member.poll(Duration::from_secs(20));
        let _ = tokio::time::timeout(Duration::from_millis(50), poll).await;
    }
    poll_until(&mut member, |member| member.generation_id() == 2 && member.assignment().len() == 4).await;
    assert_eq!((calls.load(Ordering::Relaxed), commits(&broker)), (2, vec![(1, vec![(3, 20)])]));
}

#[tokio::test]
async fn a_member_sends_heartbeats_while_the_application_computes() {
    let mut coordinator = Coordinator::default();
    let broker = Broker::start_thread(&[("t", 4)], move |asked| coordinator.answer(asked));
    let topics = Subscription::Topics(["t".to_owned()].into());
    let consumer = Consumer::new(broker.cluster(), ConsumerOptions::default());
    let mut member = GroupConsumer::new(consumer, options(), topics);
    poll_until(&mut member, |member| member.assignment().len() == 4).await;
    broker.compute_until_asked(ApiKey::Heartbeat);
}

#[tokio::test]
async fn a_member_subscribes_to_other_topics_and_commits_what_it_gives_up() {
    let (changes, told) = std::sync::mpsc::channel();
    #[expect(deprecated, reason = "programs that use the older callback")]
    let on_rebalance = OnRebalance::new(move |change| changes.send(change.clone()).expect("a receiver"));
    let assignors = vec![Assignor::CooperativeSticky];
    let cooperative = GroupOptions { assignors, on_rebalance, ..options() };
    let mut coordinator = Coordinator::default();
    let broker = Broker::start(&[("t", 2), ("u", 1)], move |asked| coordinator.answer(asked)).await;
    let topics = |names: &[&str]| Subscription::Topics(names.iter().map(|name| (*name).to_owned()).collect());
    let consumer = Consumer::new(broker.cluster(), ConsumerOptions::default());
    let mut member = GroupConsumer::new(consumer, cooperative, topics(&["t", "u"]));
    poll_until(&mut member, |member| member.assignment().len() == 3).await;
    let given_up = TopicPartition::new("u", 0);
    member.seek(&given_up, StartAt::Offset(20));
    member.subscribe(topics(&["t"]));
    poll_until(&mut member, |member| member.generation_id() == 2).await;
    let kept = BTreeSet::from([TopicPartition::new("t", 0), TopicPartition::new("t", 1)]);
    assert_eq!(member.assignment(), kept);
    let all = kept.iter().chain([&given_up]).cloned().collect();
    let expected = [
        Rebalance::Assigned(all),
        Rebalance::Revoked(BTreeSet::from([given_up])),
        Rebalance::Assigned(BTreeSet::new()),
    ];
    assert_eq!(told.try_iter().collect::<Vec<_>>(), expected);
    let commit: OffsetCommitRequest = broker.asked(&[ApiKey::OffsetCommit])[0].read();
    let topic = &commit.topics[0];
    assert_eq!((topic.topic_id, topic.partitions[0].committed_offset), (id_of("u"), 20));
    let metadata =
        MemberMetadata::decode(joins(&broker)[1].protocols[0].metadata.clone()).expect("valid metadata");
    assert_eq!((metadata.topics, metadata.owned), (BTreeSet::from(["t".to_owned()]), kept));
}

#[tokio::test]
async fn a_member_that_the_group_has_removed_joins_again_and_commits_nothing() {
    let script = Coordinator {
        heartbeat: vec![ErrorCode::UnknownMemberId],
        sync: vec![ErrorCode::None, ErrorCode::IllegalGeneration],
        ..Coordinator::default()
    };
    let (broker, mut member) = start(script, options()).await;
    poll_until(&mut member, |member| member.generation_id() == 3 && member.assignment().len() == 4).await;
    let names: Vec<String> = joins(&broker).into_iter().map(|join| join.member_id).collect();
    assert_eq!(
        names,
        ["", "", "m-1"],
        "a new member id after UNKNOWN_MEMBER_ID, the same one after ILLEGAL_GENERATION"
    );
    assert!(broker.asked(&[ApiKey::OffsetCommit]).is_empty());
}

#[tokio::test]
async fn every_poll_returns_a_fatal_error() {
    let script = Coordinator { heartbeat: vec![ErrorCode::FencedInstanceId], ..Coordinator::default() };
    let (_broker, mut member) =
        start(script, GroupOptions { group_instance_id: Some("i".to_owned()), ..options() }).await;
    let end = Instant::now() + Duration::from_secs(20);
    while member.poll(Duration::from_millis(10)).await.is_ok() {
        assert!(Instant::now() < end, "the heartbeat is refused");
    }
    for _ in 0..2 {
        let fault = member.poll(Duration::from_millis(10)).await.expect_err("fenced");
        assert_eq!(fault.error_code(), Some(ErrorCode::FencedInstanceId));
    }
    let script = Coordinator { join: vec![ErrorCode::InconsistentGroupProtocol], ..Coordinator::default() };
    let (_broker, mut member) = start(script, options()).await;
    let fault = member.poll(Duration::from_secs(5)).await.expect_err("refused");
    assert_eq!(fault.error_code(), Some(ErrorCode::InconsistentGroupProtocol));
}

#[test]
fn a_member_leaves_when_the_application_does_not_poll() {
    #[tokio::main(flavor = "current_thread")]
    async fn attempt(limit: Duration) {
        let stuck = GroupOptions { rebalance_timeout: limit, ..options() };
        let (broker, mut member) = start(Coordinator::default(), stuck).await;
        poll_until(&mut member, |member| member.assignment().len() == 4).await;
        tokio::time::sleep(limit * 5 / 2).await;
        let leaves = broker.asked(&[ApiKey::LeaveGroup]);
        assert_eq!(leaves.len(), 1);
        // The next poll joins again, with a new member id.
        poll_until(&mut member, |member| member.generation_id() == 2).await;
        assert_eq!(joins(&broker)[1].member_id, "");
    }
    with_growing_limit(Duration::from_millis(200), attempt);
}

#[tokio::test(start_paused = true)]
async fn a_poll_may_take_longer_than_the_maximum_poll_interval() {
    const HOUR: Duration = Duration::from_secs(3600);
    let mut coordinator = Coordinator::default();
    let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::Fetch => Some(Reply::Silence),
        _ => coordinator.answer(asked),
    })
    .await;
    let consumer = ConsumerOptions { fetch_max_wait: HOUR, ..ConsumerOptions::default() };
    let consumer = Consumer::new(broker.cluster(), consumer);
    let options = GroupOptions {
        rebalance_timeout: Duration::from_secs(60),
        auto_commit_interval: None,
        ..GroupOptions::new("g")
    };
    let topics = Subscription::Topics(BTreeSet::from(["t".to_owned()]));
    let mut member = GroupConsumer::new(consumer, options, topics);
    // The round runs on another thread, whose clock is not paused.
    while member.generation_id() < 1 {
        member.poll(Duration::from_millis(1)).await.expect("a member");
        std::thread::sleep(Duration::from_millis(1));
    }
    assert!(member.poll(HOUR / 2).await.expect("a member").is_empty());
    assert_eq!(member.generation_id(), 1);
    assert!(broker.asked(&[ApiKey::LeaveGroup]).is_empty());
}

#[tokio::test]
async fn every_poll_returns_that_there_is_no_committed_offset() {
    let mut coordinator = Coordinator::default();
    let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::OffsetFetch => {
            let groups = vec![OffsetFetchResponseGroup::default()];
            Some(asked.answer(&OffsetFetchResponse { groups, ..OffsetFetchResponse::default() }))
        }
        _ => coordinator.answer(asked),
    })
    .await;
    let consumer = ConsumerOptions { offset_reset: OffsetReset::Fail, ..ConsumerOptions::default() };
    let topics = Subscription::Topics(BTreeSet::from(["t".to_owned()]));
    let mut member = GroupConsumer::new(Consumer::new(broker.cluster(), consumer), options(), topics);
    for _ in 0..2 {
        let fault = member.poll(Duration::from_secs(20)).await.expect_err("no offset reset");
        assert!(fault.is_missing_offset());
        assert_eq!(fault.to_string(), "Undefined offset with no reset policy for partitions: [t-0]");
    }
    member.seek(&TopicPartition::new("t", 0), StartAt::Offset(5));
    member.poll(Duration::from_millis(100)).await.expect("a position");
    assert_eq!(member.uncommitted()[&TopicPartition::new("t", 0)], at(5));
}
