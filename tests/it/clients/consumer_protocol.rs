//! Members of the consumer protocol (KIP-848): shares, commits, fencing, static members.

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_client_core::group::{GroupConsumer, GroupOptions, GroupProtocol, Subscription};
use klamm_client_core::{Consumer, ConsumerOptions};

use super::{
    cluster, cluster_with, counts, create, from_the_beginning, member_of, poll_until, shares, write_numbers,
};
use crate::process::{Node, dev_in};

/// A node whose groups change quickly.
pub fn quick() -> (tempfile::TempDir, Node) {
    let dir = tempfile::tempdir().expect("a folder");
    let mut command = dev_in(dir.path().join("data"));
    for setting in [
        "group.consumer.min.heartbeat.interval.ms=100",
        "group.consumer.heartbeat.interval.ms=100",
        "group.consumer.assignment.interval.ms=0",
    ] {
        command.args(["--override", setting]);
    }
    let node = Node::start(&mut command);
    (dir, node)
}

fn options() -> GroupOptions {
    GroupOptions { protocol: GroupProtocol::Consumer, ..GroupOptions::new("g") }
}

/// A member that reads in small steps, so that partitions change while there are records left.
fn slow(node: &Node, topic: &str) -> GroupConsumer {
    let consumer = ConsumerOptions { max_poll_records: 5, ..from_the_beginning() };
    let topics = Subscription::Topics([topic.to_owned()].into());
    GroupConsumer::new(Consumer::new(cluster(node.port), consumer), options(), topics)
}

fn add(all: &mut BTreeMap<i32, usize>, read: BTreeMap<i32, usize>) {
    for (number, times) in read {
        *all.entry(number).or_default() += times;
    }
}

#[tokio::test]
async fn no_record_is_lost_or_read_twice_while_members_come_and_go() {
    let (_dir, node) = quick();
    create(&cluster(node.port), "shared", 4).await;
    write_numbers(&cluster(node.port), "shared", 4, 1000).await;
    let mut first = slow(&node, "shared");
    let mut read = poll_until(&mut [&mut first], |_, read| read.len() >= 100).await;
    let mut second = slow(&node, "shared");
    let is_shared = |members: &[&mut GroupConsumer], _: &_| counts(members) == Some(vec![2, 2]);
    add(&mut read, poll_until(&mut [&mut first, &mut second], is_shared).await);
    assert!(read.len() < 1000, "partitions change while records are read");
    add(&mut read, poll_until(&mut [&mut first, &mut second], |_, read| read.len() >= 100).await);
    first.close().await.expect("commits and leaves");
    let missing = 1000 - read.len();
    add(&mut read, poll_until(&mut [&mut second], |_, read| read.len() >= missing).await);
    assert_eq!(counts(&[&mut second]), Some(vec![4]));
    let wrong: Vec<_> = read.iter().filter(|(_, times)| **times != 1).collect();
    assert!(read.len() == 1000 && wrong.is_empty(), "{} records, {wrong:?}", read.len());
}

/// Sends the heartbeat with which a member leaves group `g`.
fn leave_as(node: &Node, member_id: &str) {
    const CONSUMER_GROUP_HEARTBEAT: u8 = 68;
    let text = |text: &str| [&[text.len() as u8 + 1], text.as_bytes()].concat();
    let (leave, not_set) = ((-1_i32).to_be_bytes(), (-1_i32).to_be_bytes());
    // Tagged fields of the header; group, member, epoch; no instance id, rack, timeout, topics, assignor, partitions.
    let body = [&[0], &*text("g"), &*text(member_id), &leave, &[0, 0], &not_set, &[0, 0, 0], &[0]].concat();
    let response = node.connect().ask(CONSUMER_GROUP_HEARTBEAT, 0, &body).expect("an answer");
    // Tagged fields of the header and the throttle time come before the error code.
    assert_eq!(response[5..7], [0, 0]);
}

/// The group removes a member whose process was stopped. Here another client leaves in its name.
#[tokio::test]
async fn a_member_that_the_group_has_removed_joins_again() {
    let (_dir, node) = quick();
    create(&cluster(node.port), "fenced", 2).await;
    let mut member = member_of(cluster(node.port), options(), "fenced");
    poll_until(&mut [&mut member], |members, _| counts(members) == Some(vec![2])).await;
    let (member_id, epoch) = (member.member_id(), member.generation_id());
    leave_as(&node, member_id.as_deref().expect("a member"));
    write_numbers(&cluster(node.port), "fenced", 2, 10).await;
    let is_back = |members: &[&mut GroupConsumer], read: &BTreeMap<i32, usize>| {
        read.len() == 10 && counts(members) == Some(vec![2]) && members[0].generation_id() > epoch
    };
    poll_until(&mut [&mut member], is_back).await;
    assert_eq!(member.member_id(), member_id, "the client keeps its member id");
}

#[tokio::test]
async fn a_member_that_does_not_poll_leaves_its_partitions_to_others() {
    let (_dir, node) = quick();
    create(&cluster(node.port), "idle", 2).await;
    let busy = GroupOptions { rebalance_timeout: Duration::from_millis(500), ..options() };
    let mut idle = member_of(cluster(node.port), busy, "idle");
    poll_until(&mut [&mut idle], |members, _| counts(members) == Some(vec![2])).await;
    let mut other = member_of(cluster(node.port), options(), "idle");
    poll_until(&mut [&mut other], |members, _| counts(members) == Some(vec![2])).await;
    assert_eq!(idle.member_id(), None);
    poll_until(&mut [&mut idle, &mut other], |members, _| counts(members) == Some(vec![1, 1])).await;
}

#[tokio::test]
async fn a_static_member_restarts_with_its_partitions() {
    let (_dir, node) = quick();
    create(&cluster(node.port), "static", 4).await;
    let named = || GroupOptions { group_instance_id: Some("one".to_owned()), ..options() };
    let mut first = member_of(cluster(node.port), named(), "static");
    let mut other = member_of(cluster(node.port), options(), "static");
    poll_until(&mut [&mut first, &mut other], |members, _| counts(members) == Some(vec![2, 2])).await;
    let (before, epoch) = (shares(&[&mut first, &mut other]), other.generation_id());
    first.close().await.expect("an answer");
    let mut again = member_of(cluster(node.port), named(), "static");
    poll_until(&mut [&mut again, &mut other], |members, _| shares(members) == before).await;
    assert_eq!(other.generation_id(), epoch, "the group has not rebalanced");
    let mut double = member_of(cluster(node.port), named(), "static");
    let fault = double.poll(crate::process::PATIENCE).await.expect_err("the instance id is in use");
    assert!(fault.to_string().starts_with("UNRELEASED_INSTANCE_ID: "), "{fault}");
}

#[tokio::test]
async fn a_member_goes_on_with_other_topics() {
    let (_dir, node) = quick();
    for topic in ["before", "after"] {
        create(&cluster(node.port), topic, 2).await;
    }
    write_numbers(&cluster(node.port), "before", 2, 10).await;
    for protocol in [GroupProtocol::Consumer, GroupProtocol::Classic] {
        let options = GroupOptions { protocol, ..GroupOptions::new(format!("{protocol:?}")) };
        let mut member = member_of(cluster(node.port), options, "before");
        poll_until(&mut [&mut member], |_, read| read.len() == 10).await;
        member.subscribe(Subscription::Topics(["after".to_owned()].into()));
        let has_changed = |members: &[&mut GroupConsumer], _: &_| {
            let partitions = members[0].assignment();
            partitions.len() == 2 && partitions.iter().all(|partition| &*partition.topic == "after")
        };
        poll_until(&mut [&mut member], has_changed).await;
        write_numbers(&cluster(node.port), "after", 2, 10).await;
        poll_until(&mut [&mut member], |_, read| read.len() == 10).await;
        member.close().await.expect("an answer");
    }
}

#[tokio::test]
async fn the_coordinator_or_the_member_matches_names() {
    let (_dir, node) = quick();
    let impatient =
        || cluster_with(node.port, |options| options.metadata_max_age = Duration::from_millis(200));
    create(&impatient(), "a-first", 1).await;
    create(&impatient(), "b-first", 4).await;
    let of = |group: &str, protocol, subscription| {
        let options = GroupOptions { protocol, ..GroupOptions::new(group) };
        GroupConsumer::new(Consumer::new(impatient(), from_the_beginning()), options, subscription)
    };
    let regex = || Subscription::Regex("a-.*".to_owned());
    let mut remote = of("remote", GroupProtocol::Consumer, regex());
    poll_until(&mut [&mut remote], |members, _| counts(members) == Some(vec![1])).await;
    let pattern = Subscription::Matching(Box::new(|name| name.starts_with("a-")));
    let mut own = of("own", GroupProtocol::Consumer, pattern);
    poll_until(&mut [&mut own], |members, _| counts(members) == Some(vec![1])).await;
    create(&impatient(), "a-second", 2).await;
    poll_until(&mut [&mut own], |members, _| counts(members) == Some(vec![3])).await;
    let mut classic = of("classic", GroupProtocol::Classic, regex());
    let fault = classic.poll(Duration::from_secs(1)).await.expect_err("not in the classic protocol");
    assert!(fault.to_string().contains("RE2/J"), "{fault}");
}

#[tokio::test]
async fn members_of_both_protocols_share_a_group() {
    let (_dir, node) = quick();
    create(&cluster(node.port), "mixed", 4).await;
    let classic = GroupOptions { heartbeat_interval: Duration::from_millis(100), ..GroupOptions::new("g") };
    let mut classic = member_of(cluster(node.port), classic, "mixed");
    poll_until(&mut [&mut classic], |members, _| counts(members) == Some(vec![4])).await;
    let mut new = member_of(cluster(node.port), options(), "mixed");
    poll_until(&mut [&mut classic, &mut new], |members, _| counts(members) == Some(vec![2, 2])).await;
    classic.close().await.expect("an answer");
    poll_until(&mut [&mut new], |members, _| counts(members) == Some(vec![4])).await;
}
