//! `klamm balance` and `klamm broker`

use serde_json::Value;

use crate::harness::Dev;

/// The disk may be full of other files.
const CLUSTER: &str = "--nodes 3 --override klamm.balance.disk.max.percent=100";

fn replicas_on(dev: &Dev, broker: i64) -> usize {
    let described = dev.json("topic describe orders");
    let partitions = described["partitions"].as_array().unwrap().iter();
    let replicas = partitions.flat_map(|partition| partition["replicas"].as_array().unwrap());
    replicas.filter(|replica| replica["broker"] == broker).count()
}

#[test]
fn a_broker_is_emptied_and_gets_its_share_again() {
    let dev = Dev::with(&format!("{CLUSTER} --registry-port off"));
    dev.ok("cluster health --wait --fail-on critical");
    dev.ok("topic create orders --partitions 6 --replication-factor 2");
    dev.ok("record produce orders first");
    assert!(dev.ok("broker decommission 3 --dry-run").contains("Would change 4 partitions"));
    assert_eq!(replicas_on(&dev, 3), 4);

    let ran = dev.run("broker decommission 3 --wait");
    assert!(ran.status == 0 && ran.stderr.contains("broker 3 is safe to stop"), "{ran:?}");
    assert!(ran.stderr.contains("Node 3 is also a controller"), "{ran:?}");
    dev.until("topic describe orders -o json", |_| replicas_on(&dev, 3) == 0);

    dev.ok("balance pause");
    dev.ok("broker recommission 3");
    dev.until("balance", |text| text.contains("Balancing would change"));
    dev.ok("balance start");
    dev.until("balance status", |text| text.contains("balancing, paused"));
    assert_eq!(replicas_on(&dev, 3), 0);
    dev.ok("balance resume");
    dev.ok("balance status --wait");
    dev.until("topic describe orders -o json", |_| replicas_on(&dev, 3) == 4);
    dev.until("reassignment unthrottle --dry-run -o json", |text| {
        let outcome = &serde_json::from_str::<Value>(text).unwrap()["outcome"];
        ["brokers", "topics"].iter().all(|list| outcome[list].as_array().unwrap().is_empty())
    });
    assert!(dev.ok("record consume orders").contains("first"));
}

#[test]
fn an_impossible_request_is_refused_with_its_reason() {
    let dev = Dev::with(CLUSTER);
    dev.ok("cluster health --wait --fail-on critical");
    dev.ok("topic create orders --partitions 1 --replication-factor 3");
    for (line, reason) in [
        ("broker decommission 3", "-0 cannot move: it has 3 replicas"),
        ("broker decommission 1 2 3", "no running broker would be left"),
        ("broker decommission 9", "there is no broker 9"),
        ("broker decommission 1 --log-dir /missing", "has no log directory /missing"),
        ("balance start --setting klamm.balance.tolerance.percent=0", "klamm.balance.tolerance.percent"),
        ("balance cancel", "is not being balanced"),
    ] {
        let refusal = dev.fails(line);
        assert!(refusal.contains(reason), "{line}: {refusal}");
    }
    assert_eq!(dev.json("balance status")["state"], "idle");
    assert!(!dev.ok("cluster disks").contains("cordoned"));
}

#[test]
fn controllers_that_the_quorum_needs_are_not_safe_to_stop() {
    let dev = Dev::with(&format!("{CLUSTER} --registry-port off"));
    dev.ok("cluster health --wait --fail-on critical");
    let refusal = dev.fails("broker decommission 1 2 --wait");
    assert!(refusal.contains("lose its majority") && refusal.contains("remove-controller"), "{refusal}");
    assert!(!dev.ok("cluster disks").contains("cordoned"));

    dev.until("cluster quorum -o json", |text| text.matches("in_sync").count() == 2);
    dev.ok("broker decommission 1 --wait");
    dev.until("balance status", |text| text.contains("safe to stop"));
    let refusal = dev.fails("broker decommission 2");
    assert!(refusal.contains("node 1 is decommissioned too"), "{refusal}");

    let ran = dev.run("broker decommission 2 --keep-controllers --wait");
    assert!(ran.status == 0 && ran.stderr.contains("keep the node running"), "{ran:?}");
    let status = dev.ok("balance status");
    assert!(status.contains("keep it running") && !status.contains("safe to stop"), "{status}");
}

#[test]
fn a_user_without_rights_moves_nothing() {
    let dev = Dev::with("--secure");
    for line in
        ["balance", "balance start", "balance pause", "broker decommission 1", "broker recommission 1"]
    {
        assert!(dev.app().fails(line).contains("on the cluster"), "{line}");
    }
}
