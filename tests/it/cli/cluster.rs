//! `klamm cluster`

use crate::harness::{Dev, Shell};
use crate::process::{Node, klamm};

#[test]
fn a_cluster_is_described_and_its_problems_decide_the_status() {
    let dev = Dev::with("--nodes 3");
    dev.ok("topic create orders --partitions 3 --replication-factor 1");
    dev.ok("cluster health --wait --fail-on critical");
    let described =
        dev.until("cluster describe", |text| text.matches("running  broker,controller").count() == 3);
    assert!(described.contains("Partitions  3\n"), "{described}");
    assert_eq!(dev.ok("cluster describe -o name"), "1\n2\n3\n");
    dev.until("cluster quorum", |text| text.matches("in_sync").count() == 2 && text.contains("leader"));
    assert_eq!(dev.json("cluster disks")["directories"].as_array().unwrap().len(), 3);
    dev.until("cluster disks 2", |text| text.contains("Largest topics") && text.contains("orders"));
    assert!(dev.fails("cluster disks 9").contains("there is no broker 9"));

    let ran = dev.run("cluster health --fail-on notice --wait 1s");
    assert_eq!(ran.status, 1, "{ran:?}");
    assert!(ran.stdout.contains("notice: 1 topic with replication factor 1"), "{ran:?}");
    let remedy = ran.stdout.lines().find_map(|line| line.strip_prefix("$ klamm reassignment")).unwrap();
    dev.ok(&format!("reassignment{remedy} --yes"));
    dev.until("cluster health --fail-on critical -o name", |codes| !codes.contains("single_replica"));
}

#[test]
fn a_user_without_rights_gets_the_nodes_and_warnings() {
    let dev = Dev::with("--secure");
    let ran = dev.app().run("cluster describe");
    assert!(
        ran.status == 0 && ran.stdout.contains("running") && ran.stderr.contains("the quorum"),
        "{ran:?}"
    );
    for line in ["cluster quorum", "cluster disks", "cluster disks 1"] {
        assert!(dev.app().fails(line).contains("authorization failed"), "{line}");
    }
}

#[test]
fn a_relative_log_directory_stays_online_when_settings_change() {
    let shell = Shell::new();
    let node = Node::start(klamm().current_dir(shell.home()).args(["dev", "--port", "0", "--dir", "data"]));
    shell.ok(&format!("config set broker default log.retention.ms=1d -b localhost:{}", node.port));
    let disks = shell.ok(&format!("cluster disks -b localhost:{}", node.port));
    assert!(disks.contains(shell.home().join("data").to_str().unwrap()), "{disks}");
}

#[test]
fn a_setting_without_effect_fails_the_check_but_not_the_wait_of_a_rolling_restart() {
    let dev = Dev::with("--override klamm.durability=commit");
    let status = dev.run("cluster health --wait 1s").status;
    dev.ok("config set broker default klamm.durability=os --yes");
    dev.until("doctor", |text| text.contains("klamm.durability=commit in the node's file has no effect"));
    let ran = dev.run("cluster health -o name");
    assert!(ran.status == 1 && ran.stdout.contains("settings_failing"), "{ran:?}");
    assert_eq!(dev.run("cluster health --wait 1s --all").status, 1);
    // The machine's disk may be nearly full, so the status is compared with the earlier one.
    assert_eq!(dev.run("cluster health --wait 1s").status, status);

    dev.ok("config set broker default klamm.durability=commit --yes");
    dev.until("doctor", |text| !text.contains("settings_failing"));
}
