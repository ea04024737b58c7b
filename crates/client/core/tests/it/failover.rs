//! Brokers that fail, hang or move: one of them must not delay requests to the others.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU16, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use klamm_base::codec::Records;
use klamm_base::{ErrorCode, Uuid};
use klamm_client_core::admin::quorum::remove_voter;
use klamm_client_core::admin::topics::list_topics;
use klamm_client_core::consumer::{ConsumerOptions, OffsetReset, OffsetSpec, StartAt};
use klamm_client_core::group::{GroupConsumer, GroupOptions, Subscription};
use klamm_client_core::{
    Address, ClientFault, Cluster, ClusterOptions, Consumer, OnUnreachable, TopicPartition,
};
use klamm_records::{BatchBuilder, BatchOptions, Scratch};
use klamm_testing::timing::with_growing_limit;
use klamm_wire::fetch::{FetchableTopicResponse, PartitionData};
use klamm_wire::find_coordinator::Coordinator;
use klamm_wire::metadata::MetadataResponseBroker;
use klamm_wire::{
    ApiKey, FetchRequest, FetchResponse, FindCoordinatorResponse, MetadataRequest, MetadataResponse,
    RemoveRaftVoterResponse,
};

use crate::broker::{Asked, Broker, Reply, closed_port, metadata, versions};
use crate::membership::Coordinator as Group;

/// Far below every timeout and far above every pause.
const SOON: Duration = Duration::from_secs(5);

/// A port that accepts connections and never answers.
async fn silent_port() -> u16 {
    let listener = tokio::net::TcpListener::bind(("127.0.0.1", 0)).await.expect("a port");
    let port = listener.local_addr().expect("an address").port();
    tokio::spawn(async move {
        let mut kept = Vec::new();
        while let Ok((stream, _)) = listener.accept().await {
            kept.push(stream);
        }
    });
    port
}

/// One record for each partition that is read from its beginning.
fn fetched(asked: &Asked) -> Reply {
    let request: FetchRequest = asked.read();
    let responses = request.topics.iter().map(|topic| FetchableTopicResponse {
        topic: topic.topic.clone(),
        topic_id: topic.topic_id,
        partitions: topic
            .partitions
            .iter()
            .map(|partition| PartitionData {
                partition_index: partition.partition,
                records: Records::Bytes(match partition.fetch_offset {
                    0 => {
                        let mut builder = BatchBuilder::new(BatchOptions::default());
                        builder.append(5, None, Some(b"v"), &[]).expect("small");
                        builder.build(&mut Scratch::default())
                    }
                    _ => Default::default(),
                }),
                ..PartitionData::default()
            })
            .collect(),
    });
    std::thread::sleep(Duration::from_millis(1));
    asked.answer(&FetchResponse { responses: responses.collect(), ..FetchResponse::default() })
}

/// The metadata of topic `t`, with changes.
fn changed_metadata(
    asked: &Asked,
    port: u16,
    partitions: i32,
    change: impl FnOnce(&mut MetadataResponse),
) -> Reply {
    let request: MetadataRequest = asked.read();
    let mut response = metadata(&request, port, &BTreeMap::from([("t".to_owned(), partitions)]));
    change(&mut response);
    asked.answer(&response)
}

fn node(node_id: i32, port: u16) -> MetadataResponseBroker {
    let host = "127.0.0.1".to_owned();
    MetadataResponseBroker { node_id, host, port: port.into(), ..MetadataResponseBroker::default() }
}

fn earliest() -> ConsumerOptions {
    ConsumerOptions { offset_reset: OffsetReset::To(OffsetSpec::Earliest), ..ConsumerOptions::default() }
}

/// A member of a group that reads topic `t`.
fn member(broker: &Broker) -> GroupConsumer {
    let topics = Subscription::Topics(["t".to_owned()].into());
    GroupConsumer::new(Consumer::new(broker.cluster(), earliest()), GroupOptions::new("g"), topics)
}

async fn poll_until_assigned(member: &mut GroupConsumer, partitions: usize) {
    let started = Instant::now();
    while member.assignment().len() < partitions {
        assert!(started.elapsed() < SOON, "{:?}", member.assignment());
        member.poll(Duration::from_millis(100)).await.expect("no fatal fault");
    }
}

/// A broker that answers each RemoveRaftVoter with this error.
async fn forwarding_broker(error: ErrorCode) -> Broker {
    let response = RemoveRaftVoterResponse { error_code: error.code(), ..RemoveRaftVoterResponse::default() };
    Broker::start(&[], move |asked| (asked.api == ApiKey::RemoveRaftVoter).then(|| asked.answer(&response)))
        .await
}

#[tokio::test]
async fn all_brokers_are_asked_when_some_forward_to_a_former_controller() {
    let outdated = forwarding_broker(ErrorCode::NotLeaderOrFollower).await;
    let also_outdated = forwarding_broker(ErrorCode::NotLeaderOrFollower).await;
    let current = forwarding_broker(ErrorCode::None).await;
    let bootstrap =
        [&outdated, &also_outdated, &current].map(|broker| Address::new("127.0.0.1", broker.port));
    let cluster = Cluster::new(ClusterOptions::new(bootstrap.to_vec()));
    let removed = tokio::time::timeout(SOON, remove_voter(&cluster, 1, Uuid::ZERO)).await;
    removed.expect("an answer soon").expect("the voter is removed");
    assert_eq!(outdated.asked(&[ApiKey::RemoveRaftVoter]).len(), 1);
}

#[tokio::test]
async fn a_wrong_advertised_address_is_reported_with_its_broker() {
    // A name that is too long for DNS, so that no server is asked.
    let unknown = format!("{}.invalid", "x".repeat(64));
    let (closed, silent) = (closed_port(), silent_port().await);
    let nodes = [
        (1, unknown.clone(), 9092),
        (2, "127.0.0.1".to_owned(), closed),
        (3, "127.0.0.1".to_owned(), silent),
    ];
    let advertised = nodes.clone();
    let broker = Broker::start(&[("t", 3)], move |asked| match asked.api {
        ApiKey::Metadata => Some(changed_metadata(asked, 0, 3, |response| {
            let node = |(node_id, host, port): (i32, String, u16)| MetadataResponseBroker {
                node_id,
                host,
                port: port.into(),
                ..MetadataResponseBroker::default()
            };
            response.brokers = advertised.clone().map(node).into();
            let partitions = response.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
            partitions.for_each(|partition| partition.leader_id = partition.partition_index + 1);
        })),
        _ => None,
    })
    .await;
    let (tell, told) = std::sync::mpsc::channel();
    let mut options = broker.cluster().options().clone();
    options.on_unreachable = OnUnreachable::new(move |_, fault| {
        tell.send((fault.advertised_by(), fault.to_string())).expect("a receiver");
    });
    let mut consumer = Consumer::new(Cluster::new(options), earliest());
    let start = StartAt::Offset(0);
    consumer.assign((0..3).map(|index| (TopicPartition::new("t", index), start)));
    let (started, mut faults) = (Instant::now(), BTreeMap::new());
    while faults.len() < 3 {
        assert!(started.elapsed() < SOON * 4, "{faults:?}");
        consumer.poll(Duration::from_millis(50)).await.expect("no fatal fault");
        faults.extend(told.try_iter());
    }
    let reasons = ["unknown host", "connection refused", "no response"];
    let expected = nodes.iter().zip(reasons).map(|((id, host, port), reason)| {
        let text = format!(
            "Cannot connect to broker {id} at {host}:{port} ({reason}). The broker advertises this address: check \
             advertised.listeners"
        );
        (Some(*id), text)
    });
    assert_eq!(faults, expected.collect());
}

async fn read_partitions(consumer: &mut Consumer, count: usize) -> Vec<i32> {
    let (started, mut partitions) = (Instant::now(), Vec::new());
    while partitions.len() < count {
        assert!(started.elapsed() < SOON, "{partitions:?} {:?}", consumer.positions());
        let records = consumer.poll(Duration::from_millis(100)).await.expect("no fault");
        partitions.extend(records.iter().map(|record| record.partition.partition));
    }
    partitions.sort_unstable();
    partitions
}

#[tokio::test]
async fn one_resolvable_bootstrap_server_is_enough() {
    let broker = Broker::start(&[("t", 1)], |_| None).await;
    // Host names have no empty labels, so that no DNS request is sent.
    let unresolvable = Address::new("no..name", 9092);
    let listed = |port| vec![unresolvable.clone(), Address::new("127.0.0.1", port)];
    assert_eq!(
        list_topics(&Cluster::new(ClusterOptions::new(listed(broker.port)))).await.map(|t| t.len()).ok(),
        Some(1)
    );
}

#[test]
fn an_unresolvable_bootstrap_server_is_a_retriable_fault() {
    #[tokio::main(flavor = "current_thread")]
    async fn attempt(limit: Duration) {
        let mut options = ClusterOptions::new(vec![Address::new("no..name", 9092)]);
        options.api_timeout = limit;
        let fault = list_topics(&Cluster::new(options)).await.expect_err("no broker");
        assert!(matches!(fault, ClientFault::Unresolvable { .. }) && fault.is_retriable(), "{fault}");
    }
    with_growing_limit(Duration::from_millis(300), attempt);
}

#[tokio::test]
async fn a_silent_bootstrap_server_does_not_hold_up_the_next_one() {
    let broker = Broker::start(&[("t", 1)], |_| None).await;
    let ports = [silent_port().await, broker.port];
    let cluster =
        Cluster::new(ClusterOptions::new(ports.map(|port| Address::new("127.0.0.1", port)).to_vec()));
    let started = Instant::now();
    list_topics(&cluster).await.expect("the second server");
    assert!(started.elapsed() < SOON);
}

#[tokio::test]
async fn a_dead_or_silent_leader_does_not_delay_the_records_of_others() {
    let dead = [closed_port(), silent_port().await];
    let port = Arc::new(AtomicU16::new(0));
    let own_port = port.clone();
    let broker = Broker::start(&[("t", 4)], move |asked| match asked.api {
        ApiKey::Metadata => Some(changed_metadata(asked, own_port.load(Ordering::Relaxed), 4, |response| {
            response.brokers.extend([node(1, dead[0]), node(2, dead[1])]);
            for topic in &mut response.topics {
                topic.partitions[0].leader_id = 1;
                topic.partitions[2].leader_id = 2;
            }
        })),
        ApiKey::ListOffsets => Some(crate::consuming::found(asked, 0)),
        ApiKey::Fetch => Some(fetched(asked)),
        _ => None,
    })
    .await;
    port.store(broker.port, Ordering::Relaxed);
    for start in [StartAt::Offset(0), StartAt::Spec(OffsetSpec::Earliest)] {
        let mut consumer = Consumer::new(broker.cluster(), earliest());
        consumer.assign((0..4).map(|index| (TopicPartition::new("t", index), start)));
        assert_eq!(read_partitions(&mut consumer, 2).await, [1, 3]);
    }
}

/// No error response names the new leader, as the old one is silent.
#[tokio::test]
async fn a_partition_is_read_after_it_has_moved_from_a_silent_leader() {
    let (silent, port, lookups) = (silent_port().await, Arc::new(AtomicU16::new(0)), AtomicU32::new(0));
    let own_port = port.clone();
    let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::Metadata => Some(changed_metadata(asked, own_port.load(Ordering::Relaxed), 1, |response| {
            response.brokers.push(node(1, silent));
            let has_moved = lookups.fetch_add(1, Ordering::Relaxed) > 0;
            response.topics.iter_mut().for_each(|topic| {
                topic.partitions[0].leader_id = i32::from(!has_moved);
                topic.partitions[0].leader_epoch = 5 + i32::from(has_moved);
            });
        })),
        ApiKey::Fetch => Some(fetched(asked)),
        _ => None,
    })
    .await;
    port.store(broker.port, Ordering::Relaxed);
    assert_is_read(&broker).await;
}

#[tokio::test]
async fn a_member_finds_the_coordinator_that_replaces_a_failed_one() {
    for dead in [closed_port(), silent_port().await] {
        let (mut group, port) = (Group::default(), Arc::new(AtomicU16::new(0)));
        let (own_port, mut lookups) = (port.clone(), 0);
        let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
            ApiKey::FindCoordinator => {
                lookups += 1;
                let port = if lookups < 2 { dead } else { own_port.load(Ordering::Relaxed) };
                let coordinator =
                    Coordinator { host: "127.0.0.1".to_owned(), port: port.into(), ..Coordinator::default() };
                let coordinators = vec![coordinator];
                Some(asked.answer(&FindCoordinatorResponse { coordinators, ..Default::default() }))
            }
            ApiKey::Fetch => Some(fetched(asked)),
            _ => group.answer(asked),
        })
        .await;
        port.store(broker.port, Ordering::Relaxed);
        let mut member = member(&broker);
        poll_until_assigned(&mut member, 1).await;
        member.close().await.expect("left");
    }
}

#[tokio::test]
async fn a_broker_with_a_new_address_is_found() {
    // The old port refuses connections; the old name does not resolve.
    for host in ["127.0.0.1", "no..name"] {
        read_from_new_address(host).await;
    }
}

async fn read_from_new_address(old_host: &'static str) {
    let port = Arc::new(AtomicU16::new(0));
    let own_port = port.clone();
    let moved =
        Broker::start(&[("t", 1)], |asked| (asked.api == ApiKey::Fetch).then(|| fetched(asked))).await;
    let (new_port, first) = (moved.port, closed_port());
    let requests = Arc::new(AtomicU32::new(0));
    let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::Metadata => {
            let has_moved = requests.fetch_add(1, Ordering::Relaxed) >= 2;
            let leader = match has_moved {
                true => node(1, new_port),
                false => MetadataResponseBroker { host: old_host.to_owned(), ..node(1, first) },
            };
            Some(changed_metadata(asked, own_port.load(Ordering::Relaxed), 1, |response| {
                response.brokers.push(leader);
                response.topics.iter_mut().for_each(|topic| topic.partitions[0].leader_id = 1);
            }))
        }
        _ => None,
    })
    .await;
    port.store(broker.port, Ordering::Relaxed);
    assert_is_read(&broker).await;
}

/// The topic is deleted and created again with more partitions; requests with the old id are refused.
#[tokio::test]
async fn all_partitions_of_a_topic_that_was_created_again_are_assigned() {
    let (old, new) = (Uuid::from_halves(7, 1), Uuid::from_halves(7, 2));
    let current = Arc::new(Mutex::new((old, 1)));
    let (mut group, port) = (Group::default(), Arc::new(AtomicU16::new(0)));
    let (own_port, topic) = (port.clone(), current.clone());
    let broker = Broker::start(&[("t", 1)], move |asked| {
        let (id, partitions) = *topic.lock().expect("no panic");
        match asked.api {
            ApiKey::Metadata => {
                Some(changed_metadata(asked, own_port.load(Ordering::Relaxed), partitions, |response| {
                    response.topics.iter_mut().for_each(|topic| topic.topic_id = id);
                }))
            }
            ApiKey::Fetch => {
                let request: FetchRequest = asked.read();
                let is_old = request.topics.iter().any(|topic| topic.topic_id != id);
                Some(if is_old { refused(asked, ErrorCode::UnknownTopicId) } else { fetched(asked) })
            }
            ApiKey::ListOffsets => Some(crate::consuming::found(asked, 0)),
            _ => group.answer(asked),
        }
    })
    .await;
    port.store(broker.port, Ordering::Relaxed);
    let mut member = member(&broker);
    for partitions in [1, 3] {
        poll_until_assigned(&mut member, partitions).await;
        *current.lock().expect("no panic") = (new, 3);
    }
}

fn refused(asked: &Asked, error: ErrorCode) -> Reply {
    let request: FetchRequest = asked.read();
    let responses = request.topics.iter().map(|topic| FetchableTopicResponse {
        topic_id: topic.topic_id,
        partitions: topic
            .partitions
            .iter()
            .map(|partition| PartitionData {
                partition_index: partition.partition,
                error_code: error.code(),
                ..PartitionData::default()
            })
            .collect(),
        ..FetchableTopicResponse::default()
    });
    asked.answer(&FetchResponse { responses: responses.collect(), ..FetchResponse::default() })
}

/// The versions of Kafka 2.1, the oldest broker that Kafka's clients support.
const KAFKA_2_1: [(ApiKey, i16); 15] = [
    (ApiKey::Produce, 7),
    (ApiKey::Fetch, 10),
    (ApiKey::ListOffsets, 4),
    (ApiKey::Metadata, 7),
    (ApiKey::OffsetCommit, 6),
    (ApiKey::OffsetFetch, 5),
    (ApiKey::FindCoordinator, 2),
    (ApiKey::JoinGroup, 3),
    (ApiKey::Heartbeat, 2),
    (ApiKey::LeaveGroup, 2),
    (ApiKey::SyncGroup, 2),
    (ApiKey::ApiVersions, 2),
    (ApiKey::CreateTopics, 3),
    (ApiKey::InitProducerId, 1),
    (ApiKey::OffsetForLeaderEpoch, 2),
];

#[tokio::test]
async fn a_group_reads_from_the_oldest_supported_broker() {
    let mut group = Group::default();
    let broker = Broker::start(&[("t", 2)], move |asked| match asked.api {
        ApiKey::ApiVersions => Some(versions(asked, &KAFKA_2_1)),
        ApiKey::Fetch => Some(fetched(asked)),
        _ => group.answer(asked),
    })
    .await;
    let mut member = member(&broker);
    poll_until_assigned(&mut member, 2).await;
    member.close().await.expect("left");
}

#[tokio::test]
async fn a_throttled_connection_sends_nothing_until_the_time_has_passed() {
    const THROTTLE: Duration = Duration::from_millis(200);
    let broker = Broker::start(&[("t", 1)], |asked| {
        (asked.api == ApiKey::Metadata).then(|| {
            changed_metadata(asked, 1, 1, |response| response.throttle_time_ms = THROTTLE.as_millis() as i32)
        })
    })
    .await;
    let cluster = broker.cluster();
    let connection = cluster.any().await.expect("a broker");
    let request = MetadataRequest::default();
    let before = Instant::now();
    connection.call(&request).await.expect("a response");
    assert!(connection.throttled_until().is_some() || before.elapsed() >= THROTTLE);
    let second = connection.begin(&request, i16::MAX).expect("queued");
    second.await.expect("a response");
    assert!(before.elapsed() >= THROTTLE);
}

async fn assert_is_read(broker: &Broker) {
    let mut consumer = Consumer::new(broker.cluster(), earliest());
    consumer.assign([(TopicPartition::new("t", 0), StartAt::Offset(0))]);
    assert_eq!(read_partitions(&mut consumer, 1).await, [0]);
}
