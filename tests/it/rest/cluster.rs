//! Receipts at other nodes, and after failures.

use serde_json::{Value, json};

use super::harness::{Api, Queue, receipts, start};
use crate::cluster::kill;
use crate::process::{Node, dev_in, eventually};

#[test]
fn any_node_takes_a_receipt_also_after_its_leader_is_killed() {
    let (dev, apis) = start(&["--nodes", "3"]);
    let queue = Queue::create(&apis[0], "mails/senders", json!({"partitions": 3}));
    let [second, third] = [1, 2].map(|index| queue.through(&apis[index]));
    let job = |number: u32| json!({"key": number.to_string(), "value": number, "delay_ms": 1});
    second.ok("send", json!({"jobs": Vec::from_iter((0..30).map(job))}));
    let jobs = third.take(30, json!({"lock_ms": 3_600_000}));
    let (even, odd): (Vec<&Value>, _) = jobs.iter().partition(|job| job["offset"].as_i64().unwrap() % 2 == 0);
    second.ok("acknowledge", receipts(even));
    kill(&dev.data_file(""), 3);
    eventually("the locks have moved", || queue.post("extend", receipts(odd.clone())).0 == 200);
    assert!(second.receive(json!({"max_jobs": 30})).is_empty());
    queue.ok("release", receipts(odd.clone()));
    let again = second.take(odd.len(), json!({}));
    assert!(again.iter().map(|job| &job["value"]).eq(odd.iter().map(|job| &job["value"])));
    queue.ok("acknowledge", receipts(&again));
}

#[test]
fn a_receipt_outlasts_a_restart_but_is_foreign_in_another_cluster() {
    let dir = tempfile::tempdir().unwrap();
    let run = || {
        let mut node = Node::spawn(&mut dev_in(dir.path()));
        let line = node.line_with("records and queues on ");
        (node, Api::new(line.rsplit(' ').next().unwrap(), None))
    };
    let (node, api) = run();
    let queue = Queue::create(&api, "mails/senders", json!({}));
    queue.send(json!(1));
    let job = queue.next();
    node.stop_and_read();
    let (_node, api) = run();
    assert!(queue.through(&api).receive(json!({})).is_empty());
    queue.through(&api).ok("acknowledge", receipts([&job]));

    let (_other, apis) = start(&[]);
    let other = Queue::create(&apis[0], "mails/senders", json!({}));
    assert!(
        other.refused("acknowledge", receipts([&job]), (400, "receipt_foreign")).contains("another cluster")
    );
}
