//! Every future of producers and consumers is dropped at each of its await points: the first time that it is pending, then
//! the second time, and so on until it completes.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use klamm_client::{KafkaProducer, ProducerRecord};

use super::groups::CommitFirst;
use super::transactions::writer;
use super::{Broker, MOMENT, Numbers, PROTOCOLS, Patience, partition, patiently, take, values};
use crate::process::PATIENCE;

/// Drops the future when it is pending for the `point`th time.
pub async fn until<T>(point: usize, future: impl Future<Output = T>) -> Option<T> {
    let (mut future, mut pending) = (pin!(future), 0);
    let polled = poll_fn(|context| match future.as_mut().poll(context) {
        Poll::Ready(output) => Poll::Ready(Some(output)),
        Poll::Pending => {
            pending += 1;
            if pending == point { Poll::Ready(None) } else { Poll::Pending }
        }
    });
    tokio::time::timeout(PATIENCE, polled).await.expect("progress")
}

/// Runs a scenario for each await point, until it reports that its future has completed.
pub async fn at_every_point(mut scenario: impl AsyncFnMut(usize) -> bool) {
    let mut point = 1;
    while !scenario(point).await {
        point += 1;
    }
    assert!(point > 1, "the future was never pending");
}

#[tokio::test]
async fn a_record_is_queued_only_if_enqueue_completes() {
    let broker = Broker::start();
    broker.create("t", 1, &[]);
    let mut queued = Vec::new();
    at_every_point(async |point| {
        // The first record waits for metadata, the others for memory.
        let config = broker.config().set("buffer.memory", 100).set("batch.size", 100);
        let (producer, mut is_complete) = (KafkaProducer::<(), i32>::new(&config).unwrap(), true);
        for number in (0..6).map(|index| point as i32 * 10 + index) {
            let delivery = until(point, producer.enqueue(ProducerRecord::new("t").value(&number))).await;
            is_complete &= delivery.is_some();
            queued.extend(delivery.map(|delivery| delivery.map(|_| number).unwrap()));
        }
        producer.flush().await.unwrap();
        assert_eq!(producer.statistics().buffered_bytes, 0);
        is_complete
    })
    .await;
    assert_eq!(broker.numbers("t").await, queued);
}

#[tokio::test]
async fn cancelled_sends_flushes_and_closes_duplicate_and_lose_nothing() {
    let broker = Broker::start();
    broker.create("t", 1, &[]);
    let mut certain = Vec::new();
    at_every_point(async |point| {
        let producer = KafkaProducer::<(), i32>::new(&broker.config()).unwrap();
        let [sent, awaited, flushed, closed] = [0, 1, 2, 3].map(|index| point as i32 * 10 + index);
        let record = |number| ProducerRecord::new("t").value(number);
        let is_sent = until(point, producer.send(record(&sent))).await.is_some();
        let mut delivery = producer.enqueue(record(&awaited)).await.unwrap();
        if until(point, &mut delivery).await.is_none() {
            delivery.await.unwrap();
        }
        producer.enqueue(record(&flushed)).await.unwrap();
        let is_flushed = until(point, producer.flush()).await.is_some();
        let last = producer.enqueue(record(&closed)).await.unwrap();
        let is_closed = until(point, producer.close()).await.is_some();
        last.await.unwrap();
        certain.extend(is_sent.then_some(sent).into_iter().chain([awaited, flushed, closed]));
        is_sent && is_flushed && is_closed
    })
    .await;
    let stored = broker.numbers("t").await;
    assert!(
        stored.is_sorted_by(|one, next| one < next) && certain.iter().all(|number| stored.contains(number)),
        "{stored:?}"
    );
}

#[tokio::test]
async fn cancelled_operations_of_transactions_are_completed_by_the_next_call() {
    let broker = Broker::start();
    broker.fill("in", 1, 100).await;
    broker.create("out", 1, &[]);
    drop(writer(&broker, "first").await);
    let mut consumer = Numbers::new(&broker.member("g", PROTOCOLS[0])).unwrap();
    consumer.subscribe(["in"]).unwrap();
    let mut count = 0;
    at_every_point(async |point| {
        let mut producer =
            KafkaProducer::<(), i32>::new(&broker.config().set("transactional.id", "id")).unwrap();
        let mut is_complete = true;
        macro_rules! interrupted {
            ($call:expr) => {
                let first = until(point, $call).await;
                is_complete &= first.is_some();
                match first {
                    Some(result) => result.unwrap(),
                    None => $call.await.unwrap(),
                }
            };
        }
        interrupted!(producer.init_transactions());
        for commits in [false, true] {
            producer.begin_transaction().unwrap();
            producer.send(ProducerRecord::new("out").value(&take(&mut consumer, 1).await[0])).await.unwrap();
            interrupted!(producer.send_offsets_to_transaction(&consumer));
            if commits {
                interrupted!(producer.commit_transaction());
            } else {
                interrupted!(producer.abort_transaction());
                consumer.seek_to_committed();
            }
        }
        count += 1;
        is_complete
    })
    .await;
    patiently(async || broker.numbers("out").await.into_iter().eq(0..count).then_some(())).await;
}

#[tokio::test]
async fn cancelled_polls_lose_and_repeat_no_record_in_rebalances() {
    const RECORDS: i32 = 3000;
    const POINTS: usize = 6;
    let broker = Broker::start();
    broker.fill("t", 2, RECORDS).await;
    for protocol in PROTOCOLS {
        let config = broker
            .member(protocol.1, protocol)
            .set("max.poll.records", 2)
            .set("max.partition.fetch.bytes", 100);
        let member = || {
            let mut consumer = Numbers::new(&config).unwrap();
            consumer.set_rebalance_listener(CommitFirst);
            consumer.subscribe(["t"]).unwrap();
            consumer
        };
        let (mut members, mut read, patience) = (vec![member()], Vec::new(), Patience::new());
        let mut is_shared = false;
        for turn in 0.. {
            patience.check();
            for consumer in &mut members {
                let point = 1 + turn / 2 % POINTS;
                match turn % 2 {
                    0 => read.extend(
                        until(point, consumer.poll(MOMENT))
                            .await
                            .into_iter()
                            .flat_map(|it| values(it.unwrap())),
                    ),
                    _ => {
                        let received = until(point, tokio::time::timeout(MOMENT, consumer.recv())).await;
                        read.extend(received.and_then(Result::ok).and_then(|it| it.unwrap().value));
                    }
                }
            }
            is_shared |= members.iter().all(|member| member.assignment().len() == 1);
            if members.len() == 1 && !read.is_empty() {
                members.push(member());
            } else if !is_shared {
                tokio::time::sleep(MOMENT).await;
            } else if read.len() >= RECORDS as usize {
                break;
            }
        }
        read.sort_unstable();
        assert!(read.iter().copied().eq(0..RECORDS), "{protocol:?}: {} records", read.len());
    }
}

#[tokio::test]
async fn a_future_that_is_polled_only_once_still_makes_progress() {
    let broker = Broker::start();
    broker.fill("t", 1, 1).await;
    let mut consumer = Numbers::new(&broker.member("g", PROTOCOLS[0])).unwrap();
    consumer.subscribe(["t"]).unwrap();
    assert_eq!(patiently(async || until(1, consumer.recv()).await).await.unwrap().value, Some(0));
}

#[tokio::test]
async fn the_next_commit_completes_a_cancelled_one() {
    let broker = Broker::start();
    broker.fill("t", 1, 100).await;
    let (mut consumer, only) = (Numbers::new(&broker.member("g", PROTOCOLS[2])).unwrap(), partition("t", 0));
    consumer.subscribe(["t"]).unwrap();
    at_every_point(async |point| {
        let next = i64::from(take(&mut consumer, 1).await[0]) + 1;
        let is_committed = until(point, consumer.commit()).await.is_some();
        consumer.commit().await.unwrap();
        let is_reset = until(point, consumer.commit_offsets([(only.clone(), 0)])).await.is_some();
        consumer.commit().await.unwrap();
        let is_read = until(point, consumer.committed()).await.is_some();
        assert_eq!(consumer.committed().await.unwrap()[&only].offset, next);
        let fresh = Numbers::new(&broker.config()).unwrap();
        let is_listed = until(point, fresh.partitions_for("t")).await.is_some();
        assert_eq!(fresh.partitions_for("t").await.unwrap(), std::slice::from_ref(&only));
        is_committed && is_reset && is_read && is_listed
    })
    .await;
}

#[tokio::test]
async fn after_a_cancelled_close_the_group_continues_without_a_gap() {
    let broker = Broker::start();
    broker.fill("t", 1, 100).await;
    for protocol in [PROTOCOLS[0], PROTOCOLS[2]] {
        let config = broker.member(protocol.1, protocol).set("enable.auto.commit", true);
        let mut end = 0;
        at_every_point(async |point| {
            let mut consumer = Numbers::new(&config).unwrap();
            consumer.subscribe(["t"]).unwrap();
            let first = take(&mut consumer, 2).await[0];
            assert!(first <= end, "{first} follows {end}");
            let has_left = until(point, consumer.unsubscribe()).await.is_some();
            consumer.unsubscribe().await.unwrap();
            consumer.subscribe(["t"]).unwrap();
            let again = take(&mut consumer, 2).await[0];
            assert_eq!(again, first + 2);
            end = again + 2;
            until(point, consumer.close()).await.is_some() && has_left
        })
        .await;
    }
}
