//! The test driver itself: partitions, cycles, bytes, counts, readers and mistakes of a test.

use std::time::Duration;

use klamm_streams::{Builder, CommitStep, ErrorKind, Record, Result, Store, TestDriver, Topic, Windows};

const IN: Topic<String, i64> = Topic::new("in");
const OTHER: Topic<String, i64> = Topic::new("other");
const OUT: Topic<String, i64> = Topic::new("out");
const COUNTS: Store<String, i64> = Store::new("counts");

fn driver(build: impl FnOnce(&Builder)) -> TestDriver {
    let app = Builder::new();
    build(&app);
    TestDriver::new(app.build().unwrap())
}

fn counting() -> TestDriver {
    driver(|app| app.stream(&IN).count(&COUNTS).to(&OUT))
}

fn values(driver: &mut TestDriver) -> Vec<i64> {
    driver.take(&OUT).unwrap().into_iter().map(|(_, value)| value).collect()
}

#[track_caller]
fn assert_fails<T: std::fmt::Debug>(result: Result<T>, kind: ErrorKind, text: &str) {
    let error = result.unwrap_err();
    assert!(error.kind() == kind && error.to_string().contains(text), "{:?}: {error}", error.kind());
}

#[test]
fn joined_topics_need_the_same_number_of_partitions() {
    let joining = |repartitions: bool| {
        let driver = driver(|app| {
            let (table, stream) = (app.table("other", &OTHER), app.stream(&IN));
            let stream = if repartitions { stream.repartition("moved") } else { stream };
            stream.join_table(&table).map(|(one, other)| one + other).to(&OUT);
        });
        driver.partitions(3).partitions_of("other", 5)
    };
    assert_fails(joining(false).send(&IN, "a", 1), ErrorKind::Cluster, "in has 3");
    let mut driver = joining(true);
    for key in 0..20 {
        driver.send(&OTHER, key.to_string(), key).unwrap();
        driver.send(&IN, key.to_string(), 100).unwrap();
    }
    assert_eq!(values(&mut driver), (100..120).collect::<Vec<_>>());
}

#[test]
fn a_task_may_lack_a_partition_of_a_smaller_input() {
    let merging = driver(|app| app.stream(&IN).merge(app.stream(&OTHER)).count(&COUNTS).to(&OUT));
    let mut driver = merging.partitions_of("other", 4);
    let record = || Record::new(Some("a".into()), Some(vec![0; 8].into()), 0);
    driver.send_bytes_to("other", 3, record()).unwrap();
    driver.send_bytes_to("other", 0, record()).unwrap();
    driver.crash_and_restore().unwrap();
    driver.send_bytes_to("other", 3, record()).unwrap();
    driver.send_bytes("in", record()).unwrap();
    assert_eq!(values(&mut driver), [1, 1, 2, 2]);
    assert_fails(driver.send_bytes_to("in", 1, record()), ErrorKind::Usage, "no partition 1");
}

#[test]
fn misspelled_topics_are_errors() {
    assert_fails(counting().send(&OUT, "a", 1), ErrorKind::Usage, "does not read the topic out");
    assert_fails(counting().take(&OTHER), ErrorKind::Usage, "does not use the topic other");
    assert_fails(counting().partitions_of("inn", 2).run(), ErrorKind::Usage, "does not use the topic inn");
    assert_fails(counting().partitions_of("test-counts-changelog", 2).run(), ErrorKind::Usage, "is internal");
    assert_fails(counting().read(&Store::<String, i32>::new("counts")), ErrorKind::Usage, "other types");
}

#[test]
fn an_endless_cycle_is_an_error() {
    let countdown = || driver(|app| app.stream(&IN).filter(|left| *left != 0).map(|left| left - 1).to(&IN));
    assert_fails(countdown().cycle_limit(50).send(&IN, "a", -1), ErrorKind::Topology, "cycle_limit");
    countdown().cycle_limit(50).send(&IN, "a", 140).unwrap();

    let mut cached = driver(|app| app.stream(&IN).count(&COUNTS).to(&IN)).commit_every(1000).cycle_limit(50);
    cached.send(&IN, "a", 1).unwrap();
    assert_fails(cached.commit(), ErrorKind::Topology, "cycle_limit");

    let mut dead = counting().dead_letters("in").cycle_limit(0);
    assert_fails(dead.send_bytes("in", Record::new(None, None, 0)), ErrorKind::Topology, "cycle_limit");
}

#[test]
fn a_topology_without_a_cycle_has_no_limit() {
    let spreading = driver(|app| app.stream(&IN).flat_map(|count| 0..count).repartition("moved").to(&OUT));
    let mut driver = spreading.cycle_limit(0);
    driver.send(&IN, "a", 200).unwrap();
    assert_eq!(values(&mut driver).len(), 200);
}

#[test]
fn a_reader_sees_committed_state_across_crashes() {
    let mut driver = counting().partitions(3).commit_every(100);
    let reader = driver.read(&COUNTS).unwrap();
    let count = || reader.get(&"a".to_owned()).unwrap().value;
    driver.send(&IN, "a", 0).unwrap();
    assert_eq!(count(), None);
    driver.commit().unwrap();
    driver.send(&IN, "a", 0).unwrap();
    driver.crash_and_restore().unwrap();
    assert_eq!(count(), Some(1));
    driver.crash_in_commit(CommitStep::Committed).unwrap();
    driver.commit().unwrap();
    assert_eq!(count(), Some(2));
}

#[test]
fn only_transactions_prevent_repetitions() {
    for (driver, expected) in [(counting(), vec![1]), (counting().at_least_once(), vec![1, 2])] {
        let mut driver = driver.commit_every(100);
        driver.send(&IN, "a", 0).unwrap();
        driver.crash_in_commit(CommitStep::Sent).unwrap();
        driver.commit().unwrap();
        assert_eq!(values(&mut driver), expected);
    }
}

#[test]
fn counts_last_through_a_crash() {
    let nullable = Topic::<Option<String>, i64>::new("in");
    let mut driver = driver(|app| drop(app.stream(&nullable).count("counts"))).dead_letters("dead");
    driver.send(&nullable, None, 1).unwrap();
    driver.crash_and_restore().unwrap();
    driver.send_bytes("in", Record::new(None, Some("odd".into()), 0)).unwrap();
    let counts = driver.counts();
    assert_eq!((counts.processed, counts.null, counts.skipped, counts.dead_letters), (2, 1, 1, 1));
    assert_eq!(driver.written_topics(), ["dead"]);
}

#[test]
fn a_stopped_application_keeps_its_results_and_its_bad_record() {
    let mut driver = counting();
    driver.send(&IN, "a", 0).unwrap();
    assert_fails(driver.send_bytes("in", Record::new(None, None, 0)), ErrorKind::Record, "offset 1");
    assert_fails(driver.send(&IN, "a", 0), ErrorKind::Usage, "has stopped");
    assert_fails(driver.crash_and_restore(), ErrorKind::Record, "offset 1");
    assert_eq!(values(&mut driver), [1]);
}

#[test]
fn take_returns_null_if_the_type_has_it_and_loses_nothing_in_an_error() {
    let mut driver = driver(|app| app.table("latest", &IN).to(&OUT));
    for value in [Some(1), None] {
        driver.send_record(&IN, Record::new("a".to_owned(), value, 0)).unwrap();
    }
    assert_fails(driver.take(&Topic::<String, i32>::new("out")), ErrorKind::Usage, "topic out");
    assert_eq!(driver.take(&Topic::<(), Option<i64>>::new("out")).unwrap(), [((), Some(1)), ((), None)]);
    assert_eq!(driver.take(&Topic::<(), ()>::new("in")).unwrap().len(), 2);
    assert_eq!(driver.take(&Topic::<(), i64>::new("test-latest-changelog")).unwrap(), [((), 1)]);
}

#[test]
fn held_records_are_processed_in_the_order_of_their_times() {
    let mut driver = driver(|app| app.stream(&IN).merge(app.stream(&OTHER)).to(&OUT));
    driver.hold();
    for (topic, time) in [(&IN, 2), (&IN, 4), (&OTHER, 1), (&OTHER, 3)] {
        driver.send_at(topic, "a", time, time).unwrap();
        driver.advance_clock(Duration::from_secs(1)).unwrap();
    }
    assert!(values(&mut driver).is_empty());
    driver.run().unwrap();
    assert_eq!(values(&mut driver), [1, 2, 3, 4]);
}

#[test]
fn a_seed_decides_the_order_of_tasks_randomized() {
    let order = |seed| {
        let mut driver = driver(|app| app.stream(&IN).to(&OUT)).partitions(4).seed(seed);
        driver.hold();
        (0..20).for_each(|key| driver.send(&IN, key.to_string(), key).unwrap());
        driver.run().unwrap();
        values(&mut driver)
    };
    assert_eq!(order(1), order(1));
    assert_ne!(order(1), order(2));
}

#[test]
fn stream_time_follows_the_clock_only_if_the_topology_says_so() {
    let seconds = Duration::from_secs;
    for closes in [false, true] {
        let app = Builder::new();
        let windows = app.stream(&IN).repartition("moved").window(Windows::tumbling(seconds(10)));
        windows
            .final_results()
            .count("counts")
            .updates()
            .map_entry(|window, count| (window.key, count))
            .to(&OUT);
        let topology = app.build().unwrap();
        let topology = if closes { topology.close_when_idle(seconds(5)) } else { topology };
        let mut driver = TestDriver::new(topology).partitions(3).clock_at(60_000);
        for _ in 0..2 {
            driver.send_at(&IN, "a", 0, 1000).unwrap();
            driver.advance_clock(seconds(4)).unwrap();
        }
        for by in [1, 3] {
            driver.advance_clock(seconds(by)).unwrap();
        }
        assert!(values(&mut driver).is_empty());
        driver.advance_clock(seconds(1)).unwrap();
        assert_eq!(values(&mut driver), if closes { vec![2] } else { vec![] });
    }
}

#[test]
fn an_error_continues_the_chain_of_its_cause() {
    let error =
        counting().send_bytes("in", Record::new(Some("a".into()), Some("odd".into()), 0)).unwrap_err();
    let source = std::error::Error::source(&error).unwrap().to_string();
    assert!(error.to_string().ends_with(&source), "{error}");
}
