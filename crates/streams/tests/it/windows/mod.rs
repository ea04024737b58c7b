//! Time windows and sessions. The recordings in `differential` cover the bytes and the order of Java.

mod failures;
mod idle;
mod placement;
mod queries;
mod sessions;
mod time;

use std::time::Duration;

use klamm_streams::{Builder, Data, Session, Stream, TestDriver, Topic, Topology, Windowed};

const IN: Topic<String, String> = Topic::new("in");
const LATE: Topic<String, String> = Topic::new("late");
const WINDOWS: Topic<Windowed<String>, String> = Topic::new("out");
const SESSIONS: Topic<Session<String>, String> = Topic::new("out");

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn topology(build: impl FnOnce(Stream<String, String>)) -> Topology {
    let app = Builder::new();
    build(app.stream(&IN));
    app.build().unwrap()
}

fn concat(total: &mut String, value: String) {
    total.push_str(&value);
}

/// Sends records as `key=value@time`.
fn send(driver: &mut TestDriver, records: &str) {
    for record in records.split(' ') {
        let (key, rest) = record.split_once('=').unwrap();
        let (value, time) = rest.split_once('@').unwrap();
        driver.send_at(&IN, key, value, time.parse().unwrap()).unwrap();
    }
}

/// The new records of a topic as `key=value@time`; `-` is null.
fn take<K: Data>(driver: &mut TestDriver, topic: &Topic<K, String>, key: fn(&K) -> String) -> String {
    let records = driver.take_records(topic).unwrap().into_iter();
    let text = records
        .map(|it| format!("{}={}@{}", key(&it.key), it.value.as_deref().unwrap_or("-"), it.timestamp_ms));
    text.collect::<Vec<_>>().join(" ")
}

fn window_text(window: &Windowed<String>) -> String {
    format!("{}{}", window.key, window.start_ms)
}

fn session_text(session: &Session<String>) -> String {
    format!("{}{}..{}", session.key, session.start_ms, session.end_ms)
}

fn windows(driver: &mut TestDriver) -> String {
    take(driver, &WINDOWS, window_text)
}

fn sessions(driver: &mut TestDriver) -> String {
    take(driver, &SESSIONS, session_text)
}

fn late(driver: &mut TestDriver) -> String {
    take(driver, &LATE, String::clone)
}
