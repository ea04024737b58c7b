//! The word count, with caches and crashes.

use klamm_streams::{Builder, CommitStep, Record, TestDriver, Topic, Topology};

const LINES: Topic<(), String> = Topic::new("lines");
const COUNTS: Topic<String, i64> = Topic::new("word-counts");

fn word_count() -> Topology {
    let app = Builder::new();
    app.stream(&LINES)
        .flat_map(|line| line.split_whitespace().map(str::to_lowercase).collect::<Vec<_>>())
        .key_by(|word| word.clone())
        .count("counts")
        .to(&COUNTS);
    app.build().unwrap()
}

fn counts(driver: &mut TestDriver) -> String {
    let counts = driver.take(&COUNTS).unwrap();
    counts.iter().map(|(word, count)| format!("{word}={count}")).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_cache_forwards_the_last_update_of_each_commit() {
    for (driver, expected) in [
        (TestDriver::new(word_count()), "a=1 b=1 a=2"),
        (TestDriver::new(word_count()).commit_every(100), "b=1 a=2"),
        (TestDriver::new(word_count()).commit_every(100).without_cache(), "a=1 b=1 a=2"),
    ] {
        let mut driver = driver;
        driver.send(&LINES, (), "a b A").unwrap();
        driver.commit().unwrap();
        assert_eq!(counts(&mut driver), expected);
    }
}

#[test]
fn a_crash_in_a_commit_counts_no_word_twice() {
    for step in [CommitStep::Sent, CommitStep::Committed] {
        let mut driver = TestDriver::new(word_count()).partitions(3).commit_every(100);
        driver.send(&LINES, (), "a a").unwrap();
        driver.commit().unwrap();
        driver.send(&LINES, (), "a").unwrap();
        driver.crash_in_commit(step).unwrap();
        driver.commit().unwrap();
        driver.crash_and_restore().unwrap();
        driver.send(&LINES, (), "a").unwrap();
        driver.commit().unwrap();
        assert_eq!(counts(&mut driver), "a=2 a=3 a=4");
    }
}

#[test]
fn a_repartition_topic_divides_the_topology() {
    let expected = "\
Subtopology 0
  source-0 reads lines -> flat-map-1
  flat-map-1 -> key-by-2
  key-by-2 -> sink-3
  sink-3 writes <application.id>-counts-repartition
Subtopology 1
  source-4 reads <application.id>-counts-repartition -> count-5
  count-5 [counts] -> changes-6
  changes-6 -> sink-7
  sink-7 writes word-counts
";
    assert_eq!(word_count().to_string(), expected);
}

#[test]
fn a_table_with_times_in_its_values_drops_null_keys() {
    const PRICES: Topic<String, i64> = Topic::new("prices").time(|_, time| *time);
    let app = Builder::new();
    app.table("prices", &PRICES).to(&COUNTS);
    let mut driver = TestDriver::new(app.build().unwrap());
    driver.send_bytes("prices", Record::new(None, Some(vec![0; 8].into()), 0)).unwrap();
    assert_eq!((counts(&mut driver), driver.counts().null), (String::new(), 1));
}
