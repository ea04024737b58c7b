//! Retries and timeouts of a producer.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_client_core::producer::{Acks, Delivered, NewRecord, ProduceFault, Producer, ProducerOptions};
use klamm_wire::metadata::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
use klamm_wire::{ApiKey, InitProducerIdResponse, MetadataResponse};
use tokio::time::Instant;

use crate::broker::{Asked, Broker, Reply, id_of};
use crate::producing::answer;

fn no_retries() -> ProducerOptions {
    ProducerOptions { retries: 0, ..ProducerOptions::default() }
}

async fn send(producer: &Producer, partition: Option<i32>) -> Result<Delivered, ProduceFault> {
    let record =
        NewRecord { topic: "t".to_owned(), partition, value: Some("v".into()), ..NewRecord::default() };
    producer.send(record).await?.delivered().await
}

fn producer(broker: &Broker, options: ProducerOptions) -> Producer {
    Producer::start(broker.cluster(), options)
}

/// A broker that accepts every request that `script` does not answer.
async fn broker(mut script: impl FnMut(&Asked) -> Option<Reply> + Send + 'static) -> Broker {
    Broker::start(&[("t", 2)], move |asked| match (script(asked), asked.api) {
        (Some(reply), _) => Some(reply),
        (None, ApiKey::InitProducerId) => Some(
            asked.answer(&InitProducerIdResponse { producer_id: 7, ..InitProducerIdResponse::default() }),
        ),
        (None, ApiKey::Produce) => Some(answer(asked, ErrorCode::None, 40)),
        _ => None,
    })
    .await
}

/// Topic `t` with these leaders of its partitions. Node 0 is at `port`.
fn metadata(asked: &Asked, port: u16, leaders: &[i32]) -> Reply {
    let partition = |(index, leader): (usize, &i32)| MetadataResponsePartition {
        partition_index: index as i32,
        leader_id: *leader,
        leader_epoch: 5,
        ..MetadataResponsePartition::default()
    };
    let topic = MetadataResponseTopic {
        name: Some("t".to_owned()),
        topic_id: id_of("t"),
        partitions: leaders.iter().enumerate().map(partition).collect(),
        ..MetadataResponseTopic::default()
    };
    let node = MetadataResponseBroker {
        host: "127.0.0.1".to_owned(),
        port: port.into(),
        ..MetadataResponseBroker::default()
    };
    asked.answer(&MetadataResponse {
        brokers: vec![node],
        topics: vec![topic],
        ..MetadataResponse::default()
    })
}

#[tokio::test(start_paused = true)]
async fn a_producer_id_is_requested_until_the_broker_assigns_one() {
    let asked = AtomicUsize::new(0);
    let broker = broker(move |request| {
        let errors = [
            ErrorCode::CoordinatorLoadInProgress,
            ErrorCode::CoordinatorNotAvailable,
            ErrorCode::NotCoordinator,
            ErrorCode::RequestTimedOut,
        ];
        let is_asked = request.api == ApiKey::InitProducerId;
        let error =
            errors.get(if is_asked { asked.fetch_add(1, Ordering::Relaxed) } else { errors.len() })?;
        Some(request.answer(&InitProducerIdResponse { error_code: error.code(), ..Default::default() }))
    })
    .await;
    let delivered = send(&producer(&broker, no_retries()), Some(0)).await.expect("appended");
    assert_eq!(delivered.offset, 40);
    assert_eq!(broker.asked(&[ApiKey::Produce]).len(), 1);
}

#[tokio::test]
async fn a_producer_id_that_is_refused_fails_the_records() {
    let broker = broker(|request| {
        let error_code = ErrorCode::ClusterAuthorizationFailed.code();
        let refused = || request.answer(&InitProducerIdResponse { error_code, ..Default::default() });
        (request.api == ApiKey::InitProducerId).then(refused)
    })
    .await;
    let fault = send(&producer(&broker, ProducerOptions::default()), None).await.expect_err("refused");
    assert!(fault.to_string().contains("CLUSTER_AUTHORIZATION_FAILED"), "{fault}");
}

#[tokio::test(start_paused = true)]
async fn refused_connections_do_not_count_as_retries() {
    let closed = crate::broker::closed_port();
    let (port, asked) = (Arc::new(AtomicUsize::new(0)), AtomicUsize::new(0));
    let own_port = port.clone();
    let broker = broker(move |request| {
        // The leader is back at its own port after 20 requests for metadata.
        let is_back = request.api != ApiKey::Metadata || asked.fetch_add(1, Ordering::Relaxed) > 20;
        let port = if is_back { own_port.load(Ordering::Relaxed) as u16 } else { closed };
        (request.api == ApiKey::Metadata).then(|| metadata(request, port, &[0, 0]))
    })
    .await;
    port.store(broker.port.into(), Ordering::Relaxed);
    send(&producer(&broker, no_retries()), Some(0)).await.expect("appended");
}

#[tokio::test(start_paused = true)]
async fn only_records_for_a_partition_without_a_leader_wait_for_it() {
    let (port, looks) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
    let (own_port, looked) = (port.clone(), looks.clone());
    let broker = broker(move |request| {
        let response = || {
            let leader = if looked.fetch_add(1, Ordering::Relaxed) < 30 { -1 } else { 0 };
            metadata(request, own_port.load(Ordering::Relaxed) as u16, &[leader, 0])
        };
        (request.api == ApiKey::Metadata).then(response)
    })
    .await;
    port.store(broker.port.into(), Ordering::Relaxed);
    let producer = producer(&broker, ProducerOptions { batch_size: 1, ..no_retries() });
    for _ in 0..8 {
        assert_eq!(send(&producer, None).await.expect("appended").partition, 1);
    }
    assert!(looks.load(Ordering::Relaxed) < 30);
    assert_eq!(send(&producer, Some(0)).await.expect("appended").partition, 0);
}

#[tokio::test(start_paused = true)]
async fn the_delivery_timeout_ends_every_wait() {
    let port = Arc::new(AtomicUsize::new(0));
    let own_port = port.clone();
    let broker = broker(move |request| match request.api {
        ApiKey::Metadata => Some(metadata(request, own_port.load(Ordering::Relaxed) as u16, &[-1, 0])),
        ApiKey::Produce => Some(Reply::Silence),
        _ => None,
    })
    .await;
    port.store(broker.port.into(), Ordering::Relaxed);
    let options = ProducerOptions { delivery_timeout: Duration::from_secs(7), ..ProducerOptions::default() };
    let producer = producer(&broker, options);
    for partition in [0, 1] {
        let began = Instant::now();
        let fault = send(&producer, Some(partition)).await.expect_err("no leader, and no response");
        assert!(matches!(fault, ProduceFault::Expired { .. }), "{fault}");
        assert_eq!(began.elapsed().as_secs(), 7);
    }
}

#[tokio::test]
async fn without_acknowledgements_the_first_record_after_a_disconnect_arrives() {
    let has_closed = Arc::new(Mutex::new(false));
    let closed = has_closed.clone();
    let broker = broker(move |request| {
        // The broker closes the connection after the first record.
        let is_first = request.api == ApiKey::Produce
            && !std::mem::replace(&mut *closed.lock().expect("no panic"), true);
        match request.api {
            ApiKey::Produce if is_first => Some(Reply::HangUp),
            ApiKey::Produce => Some(Reply::Silence),
            _ => None,
        }
    })
    .await;
    let options = ProducerOptions { acks: Acks::None, ..no_retries() };
    let producer = producer(&broker, options);
    send(&producer, Some(0)).await.expect("written");
    while !*has_closed.lock().expect("no panic") {
        tokio::task::yield_now().await;
    }
    // The runtime polls the sockets and runs the client's tasks during each pause, so the client sees the closed connection.
    for _ in 0..5 {
        tokio::time::sleep(Duration::from_millis(4)).await;
    }
    for _ in 0..3 {
        send(&producer, Some(0)).await.expect("written");
    }
    while broker.asked(&[ApiKey::Produce]).len() < 4 {
        tokio::task::yield_now().await;
    }
}
