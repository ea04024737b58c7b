//! State comes back from changelogs and from the topics of global tables, whatever offsets these have.

use klamm_client::Offset;
use klamm_streams::{Builder, Phase, Store, TaskPhase, Topic, Topology};

use super::harness::{Cluster, INPUT, Link, counting, wait_for};

const NAMES: Store<String, String> = Store::new("names");
const CHANGELOG: &str = "app-names-changelog";

fn table() -> Topology {
    let app = Builder::new();
    let _names = app.table(&NAMES, &INPUT);
    app.build().unwrap()
}

fn global_join() -> Topology {
    let app = Builder::new();
    let names = app.global_table(&NAMES, &Topic::new("names"));
    let joined = app.stream(&INPUT).left_join_global(&names, |key, _| key.clone());
    joined.map(|(_, name)| name.unwrap_or_default()).to(&Topic::new("output"));
    app.build().unwrap()
}

/// With transactions the last offset of a changelog is a marker, which no consumer returns.
#[test]
fn a_restore_ends_at_a_transaction_marker() {
    let cluster = Cluster::with_topics(&[("input", 2), ("output", 1)]);
    cluster.send("input", &[("a", ""), ("d", ""), ("a", "")]);
    cluster.catch_up(counting(), &cluster.exactly_once("first"));

    let second = cluster.start(counting(), &cluster.exactly_once("second"));
    second.wait_for_tasks(TaskPhase::Running, 2);
    assert_eq!((second.count("a"), second.count("d")), (Some(2), Some(1)));
    cluster.send("input", &[("a", "")]);
    wait_for("a=3 d=1", || cluster.counts("output"));
    second.close();
}

#[test]
fn a_restore_ends_in_a_changelog_that_retention_has_emptied() {
    let cluster = Cluster::with_topics(&[("input", 1), (CHANGELOG, 1)]);
    cluster.send(CHANGELOG, &[("a", "expired")]);
    cluster.expire(CHANGELOG, Offset::End);
    cluster.send("input", &[("b", "new")]);
    cluster.catch_up(table(), &cluster.config("only"));
}

/// The open transaction keeps the restore from ending. It must then neither jump to the end nor keep what was deleted.
#[test]
fn a_restore_begins_again_when_retention_overtakes_it() {
    let (cluster, link) = (Cluster::with_topics(&[("input", 1), (CHANGELOG, 1)]), Link::default());
    cluster.send(CHANGELOG, &[("a", "expires")]);
    let mut open = cluster.begin(CHANGELOG, &[("b", "expires")]);
    let config = cluster.config("only").set("auto.offset.reset", "latest").connector(link.clone());
    let instance = cluster.start(table(), &config);
    wait_for(1, || instance.statistics().restored);
    assert_eq!(instance.phase(), Phase::Restoring);

    link.cut();
    cluster.run(open.commit_transaction()).unwrap();
    cluster.send(CHANGELOG, &[("c", "stays")]);
    cluster.expire(CHANGELOG, Offset::At(2));
    link.repair();
    instance.wait_for_tasks(TaskPhase::Running, 1);
    let names = instance.read(&NAMES).unwrap().range(.., 9).unwrap().value;
    assert_eq!(names, [("c".to_owned(), "stays".to_owned())]);
    instance.close();
}

#[test]
fn local_state_of_another_cluster_is_discarded() {
    let [old, new] = [(); 2].map(|()| Cluster::with_topics(&[("input", 1), ("output", 1)]));
    old.send("input", &[("a", ""), ("b", "")]);
    old.catch_up(counting(), &old.exactly_once("state"));
    new.send("input", &[("a", "")]);
    new.catch_up(counting(), &new.exactly_once("state").set("state.dir", old.path("state").display()));
    wait_for("a=1", || new.counts("output"));
}

#[test]
fn tasks_wait_for_a_global_table_with_gaps_and_an_open_transaction() {
    let cluster = Cluster::with_topics(&[("input", 1), ("names", 1), ("output", 1)]);
    cluster.send("names", &[("a", "expired")]);
    cluster.expire("names", Offset::End);
    cluster.run(cluster.begin("names", &[("b", "aborted")]).abort_transaction()).unwrap();
    let mut open = cluster.begin("names", &[("c", "committed")]);
    cluster.send("input", &[("a", ""), ("b", ""), ("c", "")]);

    let instance = cluster.start(global_join(), &cluster.exactly_once("only"));
    instance.wait_for_tasks(TaskPhase::Global, 1);
    assert_eq!(instance.phase(), Phase::Starting);
    cluster.run(open.commit_transaction()).unwrap();
    let names = || cluster.read::<String>("output").into_iter().map(|(_, name)| name).collect::<Vec<_>>();
    wait_for(["", "", "committed"], names);
    instance.close();
}

#[test]
fn an_instance_closes_during_a_restore_and_releases_its_directory() {
    let cluster = Cluster::with_topics(&[("input", 1), (CHANGELOG, 1)]);
    let mut open = cluster.begin(CHANGELOG, &[("a", "")]);
    let instance = cluster.start(table(), &cluster.config("shared"));
    instance.wait_for_tasks(TaskPhase::Restoring, 1);
    assert!(cluster.refusal(table(), &cluster.config("shared")).contains("state.dir"));
    instance.close();

    cluster.run(open.commit_transaction()).unwrap();
    let instance = cluster.start(table(), &cluster.config("shared"));
    instance.wait_for_tasks(TaskPhase::Running, 1);
    instance.close();
}
