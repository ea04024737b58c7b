//! Rebalances while members read and commit themselves: every record is read once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use klamm_client_core::group::{
    Assignor, GroupConsumer, GroupOptions, GroupProtocol, RebalanceListener, RebalancingMember, Subscription,
};
use klamm_client_core::{Consumer, ConsumerOptions, TopicPartition};

use super::consumer_protocol::quick;
use super::{cluster, counts, create, from_the_beginning, number, write_numbers};
use crate::process::{Node, PATIENCE};

const PARTITIONS: i32 = 12;
const RECORDS: i32 = 40_000;

struct CommitOnRevocation;

impl RebalanceListener for CommitOnRevocation {
    async fn revoked(&mut self, member: &mut RebalancingMember<'_>, _: &BTreeSet<TopicPartition>) {
        member.commit().await.expect("still its partitions");
    }
}

/// Number of times that each record was read.
type Read = BTreeMap<i32, usize>;

async fn poll_all(members: &mut [GroupConsumer], read: &mut Read) {
    for member in members {
        for record in member.poll(Duration::from_millis(1)).await.expect("a member") {
            *read.entry(number(&record)).or_default() += 1;
        }
    }
}

/// Polls, slowly, until the members share all partitions.
async fn settle(members: &mut [GroupConsumer], read: &mut Read) {
    let end = Instant::now() + PATIENCE;
    loop {
        poll_all(members, read).await;
        let shares = counts(&members.iter_mut().collect::<Vec<_>>()).unwrap_or_default();
        if shares.iter().sum::<usize>() == PARTITIONS as usize && !shares.contains(&0) {
            return;
        }
        assert!(Instant::now() < end, "{shares:?}");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

async fn read_once(node: &Node, topic: &str, options: GroupOptions) {
    create(&cluster(node.port), topic, PARTITIONS).await;
    write_numbers(&cluster(node.port), topic, PARTITIONS, RECORDS).await;
    let join = || {
        let consumer = ConsumerOptions { max_poll_records: 5, ..from_the_beginning() };
        let topics = Subscription::Topics([topic.to_owned()].into());
        let mut member =
            GroupConsumer::new(Consumer::new(cluster(node.port), consumer), options.clone(), topics);
        member.set_rebalance_listener(CommitOnRevocation);
        member
    };
    let (mut members, mut read) = (Vec::new(), Read::new());
    for _ in 0..4 {
        members.push(join());
        settle(&mut members, &mut read).await;
    }
    for _ in 0..2 {
        members.remove(0).close().await.expect("commits and leaves");
        settle(&mut members, &mut read).await;
    }
    assert!(read.len() < RECORDS as usize, "{topic}: partitions change while records are read");
    let end = Instant::now() + PATIENCE;
    while read.len() < RECORDS as usize && Instant::now() < end {
        poll_all(&mut members, &mut read).await;
    }
    let twice = read.values().filter(|times| **times > 1).count();
    assert_eq!((read.len(), twice), (RECORDS as usize, 0), "{topic}: records read, and read twice");
}

fn options(group: &str) -> GroupOptions {
    let heartbeat_interval = Duration::from_millis(100);
    GroupOptions { auto_commit_interval: None, heartbeat_interval, ..GroupOptions::new(group) }
}

#[tokio::test]
async fn eager_members_with_manual_commits_read_every_record_once() {
    let (_dir, node) = quick();
    read_once(&node, "eager", GroupOptions { assignors: vec![Assignor::Range], ..options("eager") }).await;
}

#[tokio::test]
async fn cooperative_members_with_manual_commits_read_every_record_once() {
    let (_dir, node) = quick();
    let assignors = vec![Assignor::CooperativeSticky];
    read_once(&node, "cooperative", GroupOptions { assignors, ..options("cooperative") }).await;
}

#[tokio::test]
async fn members_of_the_consumer_protocol_with_manual_commits_read_every_record_once() {
    let (_dir, node) = quick();
    let protocol = GroupProtocol::Consumer;
    read_once(&node, "consumer", GroupOptions { protocol, ..options("consumer") }).await;
}
