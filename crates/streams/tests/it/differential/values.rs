//! What the topologies of several families do with their values.

use klamm_streams::{Builder, Stream, Topic};

use super::harness::topic;

pub type Text = Option<String>;
pub type Texts = Stream<Text, Text>;

pub const TIMED: Topic<Text, Text> = Topic::new("in").time(|_, value| 7 * number(value));
pub const COUNTS: Topic<Text, i64> = Topic::new("out");

pub fn input(app: &Builder) -> Texts {
    app.stream(&topic("in"))
}

/// Null is 0.
pub fn number(value: &Text) -> i64 {
    value.as_ref().map_or(0, |value| value.parse().unwrap())
}

/// One of three new keys, or null.
pub fn key_of(value: &Text) -> Text {
    (number(value) % 4 != 3).then(|| format!("k{}", number(value) % 4))
}
