//! A join of two topics of strings, whose results are lines of text.

use std::time::Duration;

use klamm_streams::{Builder, JoinWindow, Record, Stream, TestDriver, Topic, Topology};

pub type Text = Option<String>;

pub const LEFT: Topic<Text, Text> = Topic::new("left");
pub const RIGHT: Topic<Text, Text> = Topic::new("right");
pub const OUT: Topic<Text, String> = Topic::new("out");

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Inner,
    Left,
    Outer,
}

pub fn window(before: u64, after: u64, grace: u64) -> JoinWindow {
    let [before, after, grace] = [before, after, grace].map(Duration::from_millis);
    JoinWindow::between(before, after).grace(grace)
}

/// The values are `left+right`, with `_` for a missing side.
pub fn join(
    kind: Kind,
    name: &str,
    [left, right]: [Stream<Text, Text>; 2],
    window: JoinWindow,
) -> Stream<Text, String> {
    let pairs = match kind {
        Kind::Inner => left.join(name, right, window),
        Kind::Left => left.left_join(name, right, window).map(|(left, right)| (left, right.flatten())),
        Kind::Outer => {
            left.outer_join(name, right, window).map(|(left, right)| (left.flatten(), right.flatten()))
        }
    };
    pairs.map(|(left, right)| {
        format!("{}+{}", left.as_deref().unwrap_or("_"), right.as_deref().unwrap_or("_"))
    })
}

pub fn topology(kind: Kind, window: JoinWindow) -> Topology {
    let app = Builder::new();
    join(kind, "j", [app.stream(&LEFT), app.stream(&RIGHT)], window).to(&OUT);
    app.build().unwrap()
}

/// Sends `key:value@time`. A value in lower case goes to the left topic, any other to the right one. The key `~` is null,
/// and so are the values `null` and `NULL`. The header `from` is the value.
pub fn send(driver: &mut TestDriver, input: &str) {
    let (key, rest) = input.split_once(':').unwrap();
    let (value, time) = rest.split_once('@').unwrap();
    let stored = (!value.eq_ignore_ascii_case("null")).then(|| Some(value.to_owned()));
    let mut record = Record::new((key != "~").then(|| key.to_owned()), stored, time.parse().unwrap());
    record.headers.push("from", value.as_bytes());
    let topic = if value.starts_with(char::is_lowercase) { LEFT } else { RIGHT };
    driver.send_record(&topic, record).unwrap();
}

/// The new results as `key:left+right@time`.
pub fn results(driver: &mut TestDriver) -> Vec<String> {
    let records = driver.take_records(&OUT).unwrap().into_iter();
    records
        .map(|it| format!("{}:{}@{}", it.key.as_deref().unwrap_or("~"), it.value.unwrap(), it.timestamp_ms))
        .collect()
}

/// Sends inputs that are separated by spaces, and returns the results in the same form.
pub fn play(driver: &mut TestDriver, inputs: &str) -> String {
    inputs.split_whitespace().for_each(|input| send(driver, input));
    results(driver).join(" ")
}
