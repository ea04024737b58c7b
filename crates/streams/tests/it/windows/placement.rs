//! The partitions of keys with windows, and the queries that must find them.

use klamm_base::murmur2;
use klamm_streams::{Builder, JoinWindow, Json, Store, Stream, Table, TestDriver, Topic, Windowed, Windows};

use super::{IN, concat, ms, send, topology};

const PARTITIONS: u16 = 5;
const RECORDS: &str = "a=p@0 b=q@1 c=r@2 a=s@10 b=t@11 c=u@12 a=v@20 b=w@21 c=x@22";
const STORE: Store<Windowed<String>, String> = Store::new("store");

type Key = Windowed<String>;

fn keys() -> impl Iterator<Item = Key> {
    ["a", "b", "c"]
        .into_iter()
        .flat_map(|key| [0, 10, 20].map(|start_ms| Windowed { key: key.into(), start_ms }))
}

fn windows(input: Stream<String, String>, store: &str) -> Table<Key, String> {
    input.window(Windows::tumbling(ms(10)).grace(ms(90))).reduce(store, concat)
}

fn run(build: impl FnOnce(Stream<String, String>)) -> TestDriver {
    let mut driver = TestDriver::new(topology(build)).partitions(PARTITIONS);
    send(&mut driver, RECORDS);
    driver
}

/// The partition of a key for which Kafka's default partitioner receives all bytes.
fn partition_of(key: &Key) -> i32 {
    (murmur2(&[key.key.as_bytes(), &key.start_ms.to_be_bytes()].concat()) & i32::MAX) % i32::from(PARTITIONS)
}

/// Checks that each key is found, and returns the partitions that were read.
fn partitions_read(driver: &mut TestDriver) -> Vec<i32> {
    let reader = driver.read(&STORE).unwrap();
    let answers = keys().map(|key| reader.get(&key).unwrap());
    answers
        .inspect(|answer| assert!(answer.value.is_some()))
        .map(|answer| answer.offsets[0].0.partition)
        .collect()
}

#[test]
fn repartition_topics_place_a_key_with_its_window() {
    let of_stream = run(|input| drop(windows(input, "s").updates().repartition("r").to_table(&STORE)));
    let of_table = run(|input| {
        windows(input, "s").group_by(|key, value| (key.clone(), value)).reduce(&STORE, concat, |_, _| {});
    });
    for mut driver in [of_stream, of_table] {
        assert_eq!(partitions_read(&mut driver), keys().map(|key| partition_of(&key)).collect::<Vec<_>>());
    }
}

#[test]
fn outputs_and_tables_without_a_repartition_keep_the_windows_of_a_key_together() {
    let copied = run(|input| drop(windows(input, "s").store(&STORE)));
    let app = Builder::new();
    windows(app.stream(&IN), "s").to(&Topic::new("through"));
    app.table(&STORE, &Topic::new("through"));
    let mut written = TestDriver::new(app.build().unwrap()).partitions(PARTITIONS);
    send(&mut written, RECORDS);
    for mut driver in [copied, written] {
        assert!(partitions_read(&mut driver).chunks(3).all(|windows| windows == [windows[0]; 3]));
    }
}

#[test]
fn windows_of_windows_are_found() {
    const NESTED: Store<Windowed<Key>, i64> = Store::new("nested");
    for is_repartitioned in [false, true] {
        let mut driver = run(|input| {
            let updates = windows(input, "s").updates();
            let updates = if is_repartitioned { updates.repartition("r") } else { updates };
            updates.window(Windows::tumbling(ms(100))).count(&NESTED);
        });
        let reader = driver.read(&NESTED).unwrap();
        assert!(keys().all(|key| reader.windows_of(&key, ..).unwrap().value.len() == 1));
    }
}

#[test]
fn a_key_is_found_if_its_topic_has_another_format_than_its_store() {
    const COUNTS: Store<String, i64> = Store::new("counts");
    let (app, quoted) = (Builder::new(), IN.keys(Json, Json));
    let input = app.stream(&quoted);
    input.clone().count(&COUNTS);
    windows(input, "store");
    let mut driver = TestDriver::new(app.build().unwrap()).partitions(PARTITIONS);
    for key in keys() {
        driver.send_at(&quoted, key.key, "p", key.start_ms).unwrap();
    }
    partitions_read(&mut driver);
    let reader = driver.read(&COUNTS).unwrap();
    assert!(keys().all(|key| reader.get(&key.key).unwrap().value == Some(3)));
}

#[test]
fn a_join_of_inputs_with_different_formats_of_keys_is_refused() {
    let error = |join: fn(Stream<String, String>, Table<String, String>)| {
        let app = Builder::new();
        join(app.stream(&IN), app.table("t", &Topic::new("quoted").keys(Json, Json)));
        app.build().err().map(|error| error.to_string())
    };
    let text = error(|input, table| drop(input.repartition("r").join_table(&table))).unwrap();
    assert!(
        text.contains("topic quoted have the format of Topic::keys, and those of topic r-repartition"),
        "{text}"
    );

    // The topics of a foreign-key join follow its tables.
    assert_eq!(
        error(|input, table| drop(
            input.to_table("u").join_foreign::<String, _, _>("f", table, |_, it| it.clone())
        )),
        None
    );
    assert_eq!(
        error(|input, table| drop(
            table.join_foreign::<String, _, _>("f", input.to_table("u"), |_, it| it.clone())
        )),
        None
    );
}

#[test]
fn a_foreign_key_join_finds_rows_behind_a_repartition_topic() {
    let mut driver = run(|input| {
        let updates = windows(input, "s").updates();
        let [left, right] = ["left", "right"].map(|name| updates.clone().repartition(name).to_table(name));
        let next =
            |key: &Key, _: &String| Windowed { key: key.key.clone(), start_ms: (key.start_ms + 10) % 30 };
        left.join_foreign::<Key, _, _>("f", right, next).map(|(left, right)| left + &right).store(&STORE);
    });
    assert_eq!(partitions_read(&mut driver), keys().map(|key| partition_of(&key)).collect::<Vec<_>>());
}

#[test]
fn a_join_of_inputs_with_different_placements_is_refused() {
    let build = |repartitions_both: bool| {
        let app = Builder::new();
        let left = windows(app.stream(&IN), "s").updates();
        let right = left.clone().map_entry(|key, value| (key, value));
        let left = if repartitions_both { left.repartition("r") } else { left };
        left.join("j", right, JoinWindow::within(ms(100))).map(|(left, _)| left).to(&Topic::new("out"));
        app.build()
    };
    let error = build(false).unwrap_err().to_string();
    assert!(error.contains("topic j-right-repartition places a key together with its window"), "{error}");

    let mut driver = TestDriver::new(build(true).unwrap()).partitions(PARTITIONS);
    send(&mut driver, RECORDS);
    assert_eq!(driver.take(&Topic::<Key, String>::new("out")).unwrap().len(), keys().count());
}
