//! Members of groups, and their listeners.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use klamm_client::{BoxError, ErrorKind, Member, Offset, RebalanceListener, TopicPartition};
use klamm_testing::timing::with_growing_limit;

use super::{Broker, MOMENT, Numbers, PROTOCOLS, Patience, next, patiently, take, values};

pub struct CommitFirst;

impl RebalanceListener for CommitFirst {
    async fn revoked(&mut self, member: &mut Member<'_>, _: &[TopicPartition]) -> Result<(), BoxError> {
        Ok(member.commit().await?)
    }
}

#[tokio::test]
async fn members_that_join_and_leave_read_each_record_once() {
    const RECORDS: i32 = 6000;
    let broker = Broker::start();
    broker.fill("t", 4, RECORDS).await;
    for protocol in PROTOCOLS {
        let (config, read) =
            (broker.member(protocol.1, protocol).set("max.poll.records", 3), Mutex::new(Vec::new()));
        // Reads slowly, and commits all the time, until it has had this number of partitions and read some more.
        let member = async |shares: &[usize], is_last: bool| {
            let mut consumer = Numbers::new(&config).unwrap();
            consumer.set_rebalance_listener(CommitFirst);
            consumer.subscribe(["t"]).unwrap();
            let (patience, mut shares) = (Patience::new(), shares.iter().peekable());
            while shares.peek().is_some() || (is_last && read.lock().unwrap().len() < RECORDS as usize) {
                patience.check();
                let records = consumer.poll(MOMENT).await.unwrap();
                shares.next_if(|share| **share == consumer.assignment().len() && !records.is_empty());
                read.lock().unwrap().extend(values(records));
                if shares.peek().is_some() {
                    consumer.commit().await.unwrap();
                    tokio::time::sleep(MOMENT).await;
                }
            }
            consumer.close().await.unwrap();
        };
        let later = async {
            patiently(async || (!read.lock().unwrap().is_empty()).then_some(())).await;
            member(&[2; 20], false).await;
        };
        tokio::join!(member(&[4, 2, 4], true), later);
        let mut read = read.into_inner().unwrap();
        read.sort_unstable();
        assert!(read.iter().copied().eq(0..RECORDS), "{protocol:?}: {} records", read.len());
    }
}

/// Offsets in the application's own store, which is unavailable at first.
struct Store {
    failures: u32,
    offsets: BTreeMap<i32, i64>,
}

impl RebalanceListener for Store {
    async fn assigned(
        &mut self,
        member: &mut Member<'_>,
        partitions: &[TopicPartition],
    ) -> Result<(), BoxError> {
        tokio::task::yield_now().await;
        if let Some(left) = self.failures.checked_sub(1) {
            self.failures = left;
            return Err("the database is down".into());
        }
        for partition in partitions {
            match self.offsets.get(&partition.partition) {
                Some(offset) => member.seek(partition, Offset::At(*offset))?,
                None => member.pause(partition)?,
            }
        }
        Ok(())
    }
}

#[tokio::test]
async fn reading_begins_where_the_listener_says_and_not_before_it_has_succeeded() {
    let broker = Broker::start();
    broker.fill("t", 2, 20).await;
    for protocol in PROTOCOLS {
        let mut consumer = Numbers::new(&broker.member(protocol.1, protocol)).unwrap();
        consumer.subscribe(["t"]).unwrap();
        consumer.set_rebalance_listener(Store { failures: 2, offsets: [(1, 7)].into() });
        for _ in 0..2 {
            let error = next(&mut consumer).await.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Listener);
            assert_eq!(
                error.to_string(),
                "the rebalance listener has failed in `assigned`: the database is down"
            );
        }
        assert_eq!(take(&mut consumer, 3).await, [15, 17, 19]);
        assert_eq!(consumer.paused(), [super::partition("t", 0)]);
    }
}

#[derive(Clone, Default)]
struct Calls(Arc<Mutex<Vec<&'static str>>>);

impl RebalanceListener for Calls {
    async fn revoked(&mut self, _: &mut Member<'_>, _: &[TopicPartition]) -> Result<(), BoxError> {
        self.0.lock().unwrap().push("revoked");
        Ok(())
    }

    async fn lost(&mut self, _: &mut Member<'_>, _: &[TopicPartition]) -> Result<(), BoxError> {
        self.0.lock().unwrap().push("lost");
        Ok(())
    }
}

#[test]
fn a_member_that_does_not_poll_loses_its_partitions_and_joins_again() {
    #[tokio::main(flavor = "current_thread")]
    async fn attempt(limit: std::time::Duration) {
        let broker = Broker::start();
        broker.fill("t", 1, 5).await;
        for protocol in PROTOCOLS {
            let config = broker.member(protocol.1, protocol).set("max.poll.interval.ms", limit.as_millis());
            let (mut consumer, calls) = (Numbers::new(&config).unwrap(), Calls::default());
            consumer.set_rebalance_listener(calls.clone());
            consumer.subscribe(["t"]).unwrap();
            assert_eq!(take(&mut consumer, 2).await, [0, 1]);
            let error =
                patiently(async || consumer.commit_offsets([(super::partition("t", 0), 1)]).await.err())
                    .await;
            assert_eq!((error.kind(), error.is_fatal()), (ErrorKind::Rebalance, false), "{error}");
            assert_eq!(take(&mut consumer, 1).await, [1]);
            consumer.close().await.unwrap();
            let calls = calls.0.lock().unwrap();
            assert_eq!((calls.first(), calls.last()), (Some(&"lost"), Some(&"revoked")), "{calls:?}");
        }
    }
    with_growing_limit(std::time::Duration::from_secs(1), attempt);
}

#[tokio::test]
async fn patterns_select_topics() {
    let broker = Broker::start();
    broker.fill("wanted", 1, 1).await;
    broker.fill("other", 1, 1).await;
    let mut classic = Numbers::new(&broker.member("classic", PROTOCOLS[0])).unwrap();
    assert_eq!(classic.subscribe_regex("w.*").unwrap_err().kind(), ErrorKind::Config);
    classic.subscribe_matching(|topic| topic.starts_with('w')).unwrap();
    let mut modern = Numbers::new(&broker.member("modern", PROTOCOLS[2])).unwrap();
    modern.subscribe_regex("w.*").unwrap();
    for consumer in [&mut classic, &mut modern] {
        take(consumer, 1).await;
        assert_eq!(consumer.assignment(), [super::partition("wanted", 0)]);
    }
}

#[tokio::test]
async fn an_overdue_automatic_commit_does_not_block_a_pattern() {
    let broker = Broker::start();
    broker.fill("a", 1, 1).await;
    broker.fill("b", 1, 1).await;
    let mut consumer =
        Numbers::new(&broker.config().set("group.id", "g").set("auto.commit.interval.ms", 0)).unwrap();
    for topic in ["a", "b"] {
        consumer.subscribe_matching(move |name| name == topic).unwrap();
        tokio::time::sleep(MOMENT * 3).await;
        assert_eq!(&*next(&mut consumer).await.unwrap().partition.topic, topic);
    }
}

#[tokio::test]
async fn a_member_that_closes_during_a_round_commits() {
    let broker = Broker::start();
    broker.fill("t", 1, 10).await;
    for protocol in &PROTOCOLS[..2] {
        let config = broker.member(protocol.1, *protocol).set("enable.auto.commit", true);
        let mut members = [(); 2].map(|()| Numbers::new(&config).unwrap());
        let [first, second] = &mut members;
        first.subscribe(["t"]).unwrap();
        take(first, 3).await;
        first.pause(&super::partition("t", 0)).unwrap();
        first.subscribe(["t", "other"]).unwrap();
        // Begins the round.
        super::cancellation::until(2, first.poll(std::time::Duration::ZERO)).await;
        first.unsubscribe().await.unwrap();
        second.subscribe(["t"]).unwrap();
        assert_eq!(take(second, 1).await, [3], "{protocol:?}");
    }
}
