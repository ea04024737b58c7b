//! Joins of tables with tables and streams.

use std::time::Duration;

use klamm_streams::{BoxError, Builder, Context, Processor, Record, Store, TestDriver, Topic, Windows};

use super::{A, B, OUT, count_by_value, driver, pair, reference, results, send};

const CHANGES: &str = "a:k=1@5 b:k=x@3 a:k@1 b:k@2 b:k=y@4 a:k=2@6 b:k@1";

#[test]
fn each_kind_of_join_forwards_its_rows() {
    let mut inner = driver(|a, b| a.join(b).map(pair).to(&OUT));
    assert_eq!(results(&mut inner, CHANGES), "k=1x@5 k@3 k=2y@6 k@6");
    let mut left = driver(|a, b| a.left_join(b).map(pair).to(&OUT));
    assert_eq!(results(&mut left, CHANGES), "k=1_@5 k=1x@5 k@3 k=2y@6 k=2_@6");
    let mut outer = driver(|a, b| a.outer_join(b).map(pair).to(&OUT));
    assert_eq!(results(&mut outer, CHANGES), "k=1_@5 k=1x@5 k=_x@3 k@2 k=_y@4 k=2y@6 k=2_@6");
}

#[test]
fn changes_of_both_sides_in_one_commit_are_counted_once() {
    let mut driver = driver(|a, b| count_by_value(a.join(b).map(pair))).commit_every(100);
    assert_eq!(results(&mut driver, "a:k=1 b:k=x"), "1x=1");
    assert_eq!(results(&mut driver, "a:k=2 b:k=y"), "1x=0 2x=0 2y=1");
    assert_eq!(results(&mut driver, "a:k b:k"), "2y=0");
}

#[test]
fn a_join_of_a_table_with_itself_deletes_its_rows() {
    let build = || {
        driver(|a, _| count_by_value(a.clone().join(a.map(|value| value + "!")).map(pair).store("joined")))
    };
    assert_eq!(results(&mut build(), "a:k=1 a:k"), "11!=1 11!=0");
    assert_eq!(results(&mut build().without_cache(), "a:k=1 a:k"), "11!=1 11!=1 11!=0");
}

#[test]
fn a_join_of_a_table_with_itself_must_be_stored_before_its_old_rows_are_used() {
    let app = Builder::new();
    let a = app.table("a", &A);
    count_by_value(a.clone().map(|value| value + "!").store("marked").join(a).map(pair));
    let error = app.build().unwrap_err().to_string();
    assert!(error.contains("both sides of a join change with the store a,"), "{error}");
}

#[test]
fn a_stream_finds_the_latest_value_even_in_the_cache() {
    let app = Builder::new();
    let (events, table) = (app.stream(&A), app.table("b", &B).filter(|value| value != "no"));
    events.clone().join_table(&table).map(pair).to(&OUT);
    events.left_join_table(&table).map(|joined| pair(joined) + "?").to(&OUT);
    let mut driver = TestDriver::new(app.build().unwrap()).commit_every(100);
    assert_eq!(results(&mut driver, "a:k=1 b:k=x@9 a:k=2@3 b:k=no a:k=3"), "k=1_? k=2x@3 k=2x?@3 k=3_?");
}

#[test]
fn a_stream_with_new_keys_must_be_repartitioned() {
    let app = Builder::new();
    app.stream(&A).key_by(String::clone).join_table(&app.table("b", &B)).map(pair).to(&OUT);
    let error = app.build().unwrap_err().to_string();
    assert!(error.contains("before the join with the table b; call repartition"), "{error}");
}

#[test]
fn only_a_left_join_lets_null_keys_through_a_repartition_topic() {
    for (is_left, expected) in [(false, "x=xy"), (true, "x=xy -=-_")] {
        let app = Builder::new();
        let table = app.table("b", &Topic::<Option<String>, String>::new("b"));
        let events = app.stream(&A).key_by(|value| reference(value)).repartition("moved");
        let joined = if is_left {
            events.left_join_table(&table).map(pair)
        } else {
            events.join_table(&table).map(pair)
        };
        joined.key_by(|value| value[..1].to_owned()).to(&OUT);
        let mut driver = TestDriver::new(app.build().unwrap()).partitions(3);
        assert_eq!(results(&mut driver, "b:x=y a:k=x a:k=-"), expected);
    }
}

#[test]
fn every_task_finds_every_key_of_a_global_table() {
    let app = Builder::new();
    let (events, table) = (app.stream(&A), app.global_table("b", &B));
    events.clone().join_global(&table, |_, value| value.clone()).map(pair).to(&OUT);
    events.left_join_global(&table, |_, value| reference(value)).map(|joined| pair(joined) + "?").to(&OUT);
    let mut driver = TestDriver::new(app.build().unwrap()).partitions(5);
    send(&mut driver, "b:x=1 b:y=2 b:z=3 b:z");
    driver.crash_and_restore().unwrap();
    assert_eq!(
        results(&mut driver, "a:k=x a:k=y a:l=x a:m=z a:m=-"),
        "k=x1 k=x1? k=y2 k=y2? l=x1 l=x1? m=z_? m=-_?"
    );
}

#[test]
fn a_processor_reads_a_global_table() {
    const NAMES: Store<String, String> = Store::new("names");
    struct Naming;
    impl Processor<String, String> for Naming {
        type Key = String;
        type Value = String;

        fn process(
            &mut self,
            context: &mut Context<String, String>,
            record: Record<String, String>,
        ) -> Result<(), BoxError> {
            let name = context.store(&NAMES).get(&record.value)?;
            context.forward(record.with_value(name.unwrap_or_default()));
            Ok(())
        }
    }
    for stores in [&[][..], &[&NAMES as _]] {
        let app = Builder::new();
        app.global_table(&NAMES, &B);
        app.stream(&A).process(stores, || Naming).to(&OUT);
        let mut driver = TestDriver::new(app.build().unwrap()).partitions(3);
        assert_eq!(results(&mut driver, "b:x=1 a:k=x a:l=x a:l=y"), "k=1 l=1 l=");
    }
}

#[test]
fn a_window_that_closes_in_the_cache_is_joined() {
    for is_stream in [false, true] {
        let app = Builder::new();
        let windows = app.stream(&A).window(Windows::tumbling(Duration::from_millis(10)));
        let other = app.stream(&B).window(Windows::tumbling(Duration::from_millis(10)));
        let (a, b) = (windows.reduce("a", |all, value| *all += &value), other.reduce("b", |_, _| {}));
        let joined = if is_stream { b.updates().join_table(&a) } else { b.join(a).updates() };
        joined.map_entry(|window, values| (window.key, pair(values))).to(&OUT);
        let mut driver = TestDriver::new(app.build().unwrap()).commit_every(100);
        assert_eq!(results(&mut driver, "a:k=1 a:k=2 b:k=x b:l=y a:l=3@20"), "k=x12");
        // This window has expired from `a` before the last commit.
        assert_eq!(results(&mut driver, "b:k=z"), "");
    }
}
