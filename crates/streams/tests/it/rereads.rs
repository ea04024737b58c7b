//! Tables that are filled from their inputs again, because they have no changelog.

use klamm_streams::{Builder, Record, Store, TestDriver, Topic};

/// Each value is the time of its record.
const TIMES: Topic<i64, i64> = Topic::new("times").time(|_, time| *time);
const OTHER: Topic<i64, i64> = Topic::new("other");
const OUT: Topic<i64, i64> = Topic::new("out");
const STORE: Store<i64, i64> = Store::new("times");

#[test]
fn a_restore_from_the_source_has_the_entries_and_times_of_the_task() {
    let app = Builder::new();
    let times = app.table(STORE.restored_from_source(), &TIMES);
    times.join(app.table("other", &OTHER)).map(|(time, _)| time).to(&OUT);
    let mut driver = TestDriver::new(app.build().unwrap()).dead_letters("dead");
    driver.send_at(&TIMES, 1, 500, 9000).unwrap();
    driver.send_at(&TIMES, 1, -7, 9000).unwrap();
    driver.send_at(&Topic::<String, i64>::new("times"), "no number", 3, 9000).unwrap();
    assert_eq!(driver.counts().dead_letters, 2);

    driver.crash_and_restore().unwrap();
    assert_eq!(driver.read(&STORE).unwrap().range(.., 9).unwrap().value, [(1, 500)]);
    driver.send_at(&OTHER, 1, 0, 0).unwrap();
    assert_eq!(driver.take_records(&OUT).unwrap()[0].timestamp_ms, 500);
}

#[test]
fn a_bad_record_of_a_global_table_is_skipped_without_a_dead_letter() {
    let app = Builder::new();
    let _table = app.global_table(STORE, &OTHER);
    app.stream(&TIMES).to(&OUT);
    let mut driver = TestDriver::new(app.build().unwrap()).dead_letters("dead");
    driver.send_bytes("other", Record::new(Some("no number".into()), None, 0)).unwrap();
    assert_eq!((driver.counts().skipped, driver.counts().dead_letters), (1, 0));
}
