//! Queries of stores without windows.

use std::ops::Bound;

use klamm_streams::{Builder, ErrorKind, QueryError, Record, Store, TestDriver, Topic};

const PRICES: Topic<String, i64> = Topic::new("prices");
const STORE: Store<String, i64> = Store::new("store");

fn driver<T>(add: impl FnOnce(&Builder) -> T) -> TestDriver {
    let app = Builder::new();
    add(&app);
    TestDriver::new(app.build().unwrap())
}

fn text(entries: &[(String, i64)]) -> String {
    entries.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_query_sees_only_committed_state_and_names_its_offsets() {
    let mut driver = driver(|app| app.stream(&PRICES).count(&STORE)).commit_every(100);
    let (reader, key) = (driver.read(&STORE).unwrap(), "a".to_owned());
    driver.send(&PRICES, "a", 0).unwrap();
    assert_eq!(reader.get(&key).unwrap().value, None);

    driver.commit().unwrap();
    driver.send(&PRICES, "a", 0).unwrap();
    let answer = std::thread::spawn(move || reader.get(&key)).join().unwrap().unwrap();
    assert_eq!(answer.value, Some(1));
    assert_eq!(answer.offsets, [(klamm_client::TopicPartition::new("prices", 0), 1)]);
}

#[test]
fn each_kind_of_table_is_read_across_partitions_after_a_restore() {
    for driver in [
        driver(|app| app.table(&STORE, &PRICES)),
        driver(|app| app.table(STORE.restored_from_source(), &PRICES)),
        driver(|app| app.global_table(&STORE, &PRICES)),
    ] {
        let mut driver = driver.partitions(4);
        for (price, key) in (0..).zip(["f", "a", "", "e", "b", "d", "c"]) {
            driver.send(&PRICES, key, i64::from(price)).unwrap();
        }
        driver.send_record(&PRICES, Record::new("d".to_owned(), None, 0)).unwrap();
        driver.crash_and_restore().unwrap();

        let reader = driver.read(&STORE).unwrap();
        let found = ["", "a", "c", "d", "z"].map(|key| reader.get(&key.to_owned()).unwrap().value);
        assert_eq!(found, [Some(2), Some(1), Some(6), None, None]);
        let all = reader.range(.., usize::MAX).unwrap();
        assert_eq!(text(&all.value), "=2 a=1 b=4 c=6 e=3 f=0");
        assert_eq!((all.offsets.iter().map(|it| it.1).sum::<i64>(), all.elsewhere), (8, Vec::new()));

        let (a, e) = ("a".to_owned(), "e".to_owned());
        assert_eq!(text(&reader.range(&a..&e, 2).unwrap().value), "a=1 b=4");
        let after_a = (Bound::Excluded(&a), Bound::Included(&e));
        assert_eq!(text(&reader.range(after_a, 10).unwrap().value), "b=4 c=6 e=3");
        assert_eq!(reader.range(&e..&a, 10).unwrap().value, []);
        assert_eq!(reader.range(.., 0).unwrap().value, []);
    }
}

#[test]
fn a_key_is_found_behind_a_repartition_topic_with_other_partitions() {
    const COUNTS: Store<i64, i64> = Store::new("counts");
    let mut driver = driver(|app| {
        app.stream(&PRICES).key_by(|price| *price).repartition_into("by-price", 5).count(&COUNTS)
    });
    for price in -3..3_i64 {
        driver.send(&PRICES, "a", price).unwrap();
    }
    let reader = driver.read(&COUNTS).unwrap();
    assert!((-3..3).all(|price| reader.get(&price).unwrap().value == Some(1)));
    let keys: Vec<i64> = reader.range(.., 10).unwrap().value.iter().map(|it| it.0).collect();
    assert_eq!(keys, [0, 1, 2, -3, -2, -1]);
}

#[test]
fn a_wrong_store_or_a_null_key_is_an_error() {
    const OPTIONAL: Topic<Option<String>, i64> = Topic::new("optional");
    let mut driver = driver(|app| app.stream(&OPTIONAL).count("store"));
    for error in [driver.read(&STORE).unwrap_err(), driver.read(&Store::<i64, i64>::new("no")).unwrap_err()] {
        assert_eq!(error.kind(), ErrorKind::Usage);
    }
    let reader = driver.read(&Store::<Option<String>, i64>::new("store")).unwrap();
    assert!(matches!(reader.get(&None), Err(QueryError::Failed(error)) if error.kind() == ErrorKind::Usage));
    assert_eq!(reader.get(&Some("k".repeat(100_000))).unwrap().value, None);
}
