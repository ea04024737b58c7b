//! State comes back from changelogs.

use klamm_streams::TaskPhase;

use super::harness::{Cluster, INPUT, OUTPUT, counting, wait_for};

/// With transactions the last offset of a changelog is a marker, which no consumer returns.
#[test]
fn a_restore_ends_at_a_transaction_marker() {
    let cluster = Cluster::with_topics(&[(INPUT.name(), 2), (OUTPUT.name(), 1)]);
    let config = |name| cluster.config(name).set("processing.guarantee", "exactly_once_v2");
    let first = cluster.start(counting(), &config("first"));
    cluster.send("input", &[("a", ""), ("d", ""), ("a", "")]);
    wait_for(0, || cluster.lag("input"));
    first.close();

    let second = cluster.start(counting(), &config("second"));
    second.wait_for_tasks(TaskPhase::Running, 2);
    assert_eq!((second.count("a"), second.count("d")), (Some(2), Some(1)));
    cluster.send("input", &[("a", "")]);
    wait_for("a=3 d=1", || cluster.counts("output"));
    second.close();
}
