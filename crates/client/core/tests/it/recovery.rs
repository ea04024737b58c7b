//! A client continues after the cluster has lost its fetch session, moved away, or denied its group for a while.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_client_core::consumer::StartAt;
use klamm_client_core::group::{GroupConsumer, GroupOptions, GroupProtocol, Subscription};
use klamm_client_core::{Consumer, ConsumerOptions, TopicPartition};
use klamm_wire::fetch::{FetchableTopicResponse, PartitionData};
use klamm_wire::{
    ApiKey, ConsumerGroupHeartbeatResponse, FetchRequest, FetchResponse, FindCoordinatorResponse,
    JoinGroupResponse, MetadataResponse, SyncGroupResponse,
};

use crate::broker::{Broker, Reply, id_of};

const MOMENT: Duration = Duration::from_millis(10);
const POLLS_MAX: usize = 3000;

#[tokio::test]
async fn a_lost_fetch_session_is_replaced() {
    let mut responses = [(0, 7), (0, 7), (ErrorCode::FetchSessionIdNotFound.code(), 0), (0, 8)].into_iter();
    let broker = Broker::start(&[("t", 2)], move |asked| {
        (asked.api == ApiKey::Fetch).then(|| match responses.next() {
            Some((error_code, session_id)) => {
                let partitions = [0, 1].map(|partition_index| PartitionData {
                    partition_index,
                    preferred_read_replica: -1,
                    ..Default::default()
                });
                let topic = FetchableTopicResponse {
                    topic_id: id_of("t"),
                    partitions: partitions.into(),
                    ..Default::default()
                };
                asked.answer(&FetchResponse {
                    error_code,
                    session_id,
                    responses: vec![topic],
                    ..Default::default()
                })
            }
            None => Reply::Silence,
        })
    })
    .await;
    let mut consumer = Consumer::new(broker.cluster(), ConsumerOptions::default());
    consumer.assign([0, 1].map(|index| (TopicPartition::new("t", index), StartAt::Offset(0))));
    for _ in (0..POLLS_MAX).take_while(|_| broker.asked(&[ApiKey::Fetch]).len() < 5) {
        consumer.poll(MOMENT).await.expect("no fault");
    }
    let requests = broker.asked(&[ApiKey::Fetch]).into_iter().map(|asked| asked.read::<FetchRequest>());
    let seen: Vec<_> = requests.map(|it| (it.session_id, it.session_epoch, it.topics.len())).collect();
    assert_eq!(seen, [(0, 0, 1), (7, 1, 0), (7, 2, 0), (7, 0, 1), (8, 1, 0)]);
}

#[tokio::test]
async fn rebootstrap_required_leads_to_a_new_connection() {
    let connections = Arc::new(AtomicUsize::new(0));
    let broker = Broker::start(&[], {
        let connections = connections.clone();
        move |asked| {
            let count =
                connections.fetch_add(usize::from(asked.api == ApiKey::ApiVersions), Ordering::Relaxed);
            let refusal = MetadataResponse {
                error_code: ErrorCode::RebootstrapRequired.code(),
                ..MetadataResponse::default()
            };
            (asked.api == ApiKey::Metadata && count == 1).then(|| asked.answer(&refusal))
        }
    })
    .await;
    assert_eq!(broker.cluster().nodes().await.expect("the second attempt").len(), 1);
    assert_eq!(connections.load(Ordering::Relaxed), 2);
}

#[tokio::test]
async fn a_member_joins_once_its_group_is_allowed() {
    let denied = ErrorCode::GroupAuthorizationFailed.code();
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer] {
        let (mut lookups, mut joins) = (0, 0);
        let broker = Broker::start(&[("t", 1)], move |asked| {
            let is_join = matches!(asked.api, ApiKey::JoinGroup | ApiKey::ConsumerGroupHeartbeat);
            lookups += usize::from(asked.api == ApiKey::FindCoordinator);
            joins += usize::from(is_join);
            let error_code = if joins == 1 { denied } else { 0 };
            Some(match asked.api {
                ApiKey::FindCoordinator if lookups == 1 => {
                    let coordinators = vec![klamm_wire::find_coordinator::Coordinator {
                        error_code: denied,
                        ..Default::default()
                    }];
                    asked.answer(&FindCoordinatorResponse { coordinators, ..Default::default() })
                }
                ApiKey::JoinGroup => asked.answer(&JoinGroupResponse {
                    error_code,
                    member_id: "m".into(),
                    ..Default::default()
                }),
                ApiKey::SyncGroup => asked.answer(&SyncGroupResponse::default()),
                ApiKey::ConsumerGroupHeartbeat => asked.answer(&ConsumerGroupHeartbeatResponse {
                    error_code,
                    member_epoch: 1,
                    heartbeat_interval_ms: 60_000,
                    ..Default::default()
                }),
                ApiKey::Heartbeat => Reply::Silence,
                _ => return None,
            })
        })
        .await;
        let (consumer, options) = (
            Consumer::new(broker.cluster(), ConsumerOptions::default()),
            GroupOptions { protocol, ..GroupOptions::new("g") },
        );
        let mut member = GroupConsumer::new(consumer, options, Subscription::Topics(["t".to_owned()].into()));
        let mut errors = Vec::new();
        for _ in 0..POLLS_MAX {
            errors.extend(member.poll(MOMENT).await.err().and_then(|fault| fault.error_code()));
            if member.member_id().is_some() {
                break;
            }
        }
        assert!(member.member_id().is_some(), "{protocol:?}");
        assert!(!errors.is_empty() && errors.iter().all(|error| error.code() == denied), "{errors:?}");
    }
}
