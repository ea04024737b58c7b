//! Rules for combinations of group settings, and for a group's own settings within the broker's bounds.
//! Kafka: `GroupCoordinatorConfig`, `ShareGroupConfig`, `GroupConfig.validate`.

use std::collections::{BTreeMap, BTreeSet};

use klamm_config::Properties;
use klamm_config::value::Value;

use crate::fault::{Conflict, GroupFault, Relation, Rule, SettingsFault};
use crate::settings::Settings;
use crate::settings::share_groups::QueueConfig;
use crate::settings::values::Values;
use crate::table;

/// Kinds of groups with the prefixes of their properties.
const KINDS: [Kind; 3] = [
    Kind { own: "consumer", of_broker: "group.consumer" },
    Kind { own: "share", of_broker: "group.share" },
    Kind { own: "streams", of_broker: "group.streams" },
];

struct Kind {
    own: &'static str,
    of_broker: &'static str,
}

impl Kind {
    /// The broker's property; the table has it.
    fn broker(&self, rest: &str) -> &'static str {
        let name = format!("{}.{rest}", self.of_broker);
        table::broker().get(name.as_str()).unwrap_or_else(|| panic!("no broker property {name}")).name
    }

    /// The group's property; the table has it.
    fn group(&self, rest: &str) -> &'static str {
        let name = format!("{}.{rest}", self.own);
        table::group().get(name.as_str()).unwrap_or_else(|| panic!("no group property {name}")).name
    }
}

/// Bounds of share groups, in the order of Kafka's checks.
const OF_SHARE: [(&str, Relation, &str); 7] = [
    ("group.share.max.delivery.count.limit", Relation::AtLeast, "group.share.delivery.count.limit"),
    ("group.share.delivery.count.limit", Relation::AtLeast, "group.share.min.delivery.count.limit"),
    (
        "group.share.max.partition.max.record.locks",
        Relation::AtLeast,
        "group.share.partition.max.record.locks",
    ),
    (
        "group.share.partition.max.record.locks",
        Relation::AtLeast,
        "group.share.min.partition.max.record.locks",
    ),
    ("group.share.record.lock.duration.ms", Relation::AtLeast, "group.share.min.record.lock.duration.ms"),
    ("group.share.max.record.lock.duration.ms", Relation::AtLeast, "group.share.record.lock.duration.ms"),
    ("group.share.max.share.sessions", Relation::AtLeast, "group.share.max.size"),
];

const OF_STREAMS: [(&str, Relation, &str); 3] = [
    ("group.streams.num.standby.replicas", Relation::AtMost, "group.streams.max.standby.replicas"),
    ("group.streams.task.offset.interval.ms", Relation::AtLeast, "group.streams.min.task.offset.interval.ms"),
    ("group.streams.num.warmup.replicas", Relation::AtMost, "group.streams.max.warmup.replicas"),
];

/// Checks the broker's group settings as Kafka does at its start.
pub(in crate::settings) fn check(values: &Values) -> Result<(), SettingsFault> {
    check_codec(values, "offsets.topic.compression.codec")?;
    for kind in &KINDS {
        check_between(values, kind, "heartbeat.interval.ms")?;
        check_between(values, kind, "session.timeout.ms")?;
        let heartbeat = kind.broker("heartbeat.interval.ms");
        let session = kind.broker("session.timeout.ms");
        check_order(values, heartbeat, Relation::Less, session)?;
        if kind.own == "share" && values.list("group.share.assignors").len() != 1 {
            let found = values.list("group.share.assignors").len();
            return Err(Conflict::OneShareAssignor { found }.into());
        }
        check_between(values, kind, "assignment.interval.ms")?;
    }
    check_orders(values, &OF_STREAMS)?;
    if has_duplicates(values.originals().get("group.streams.rack.aware.assignment.tags")) {
        return Err(Rule::RackTagTwice.into());
    }
    check_orders(values, &OF_SHARE)?;
    check_codec(values, "share.coordinator.state.topic.compression.codec")
}

/// Kafka: `CompressionType.forId`.
fn check_codec(values: &Values, name: &str) -> Result<(), SettingsFault> {
    match values.int(name) {
        0..=4 => Ok(()),
        id => Err(Conflict::UnknownCodec { id }.into()),
    }
}

/// `max >= min`, `value >= min`, `value <= max`.
fn check_between(values: &Values, kind: &Kind, rest: &str) -> Result<(), SettingsFault> {
    let value = kind.broker(rest);
    let min = kind.broker(&format!("min.{rest}"));
    let max = kind.broker(&format!("max.{rest}"));
    check_order(values, max, Relation::AtLeast, min)?;
    check_order(values, value, Relation::AtLeast, min)?;
    check_order(values, value, Relation::AtMost, max)
}

fn check_orders(
    values: &Values,
    orders: &[(&'static str, Relation, &'static str)],
) -> Result<(), SettingsFault> {
    orders.iter().try_for_each(|(name, relation, other)| check_order(values, name, *relation, other))
}

fn check_order(
    values: &Values,
    name: &'static str,
    relation: Relation,
    other: &'static str,
) -> Result<(), SettingsFault> {
    match relation.holds(values.long(name), values.long(other)) {
        true => Ok(()),
        false => Err(Conflict::Order { name, relation, other }.into()),
    }
}

/// Checks the text, because parsing it as a list drops duplicates.
fn has_duplicates(text: Option<&String>) -> bool {
    let Some(text) = text.map(|text| text.trim()).filter(|text| !text.is_empty()) else { return false };
    let mut seen = BTreeSet::new();
    text.split(',').any(|element| !seen.insert(element.trim()))
}

/// Limits the dynamic assignment intervals to the broker's bounds. Kafka:
/// `GroupCoordinatorConfig.clampDynamicConfigs`.
pub(in crate::settings) fn clamp(originals: &mut Properties) {
    let number = |originals: &Properties, name: &str| {
        let row = table::broker()[name];
        let text = originals.get(name).cloned().or_else(|| row.default_text());
        match Value::parse(row, &text?) {
            Ok(Value::Number(number)) => Some(number),
            _ => None,
        }
    };
    for kind in &KINDS {
        let name = kind.broker("assignment.interval.ms");
        let min = number(originals, kind.broker("min.assignment.interval.ms"));
        let max = number(originals, kind.broker("max.assignment.interval.ms"));
        let (Some(min), Some(max)) = (min, max) else { continue };
        if let Some(value) = number(originals, name).filter(|_| originals.contains_key(name))
            && min <= max
            && !(min..=max).contains(&value)
        {
            originals.insert(name.to_string(), value.clamp(min, max).to_string());
        }
    }
}

/// A delay or back-off above its maximum would not have the effect that its value says.
fn check_queue(own: &Properties) -> Result<(), SettingsFault> {
    let Some(queue) = QueueConfig::of_group(own) else { return Ok(()) };
    let pairs = [
        ("klamm.share.delay.ms", "klamm.share.delay.max.ms", queue.delay_ms, queue.delay_max_ms),
        (
            "klamm.share.retry.backoff.ms",
            "klamm.share.retry.backoff.max.ms",
            queue.backoff_ms,
            queue.backoff_max_ms,
        ),
    ];
    match pairs.into_iter().find(|(.., value, max)| value > max) {
        Some((name, bound, _, max)) => Err(GroupFault::AboveSetting { name, bound, max }.into()),
        None => Ok(()),
    }
}

/// The parsed settings of a group.
struct GroupValues(BTreeMap<&'static str, Value>);

impl GroupValues {
    fn parse(own: &Properties) -> Result<GroupValues, SettingsFault> {
        let group = table::group();
        if let Some(name) = own.keys().find(|name| !group.contains_key(name.as_str())) {
            return Err(SettingsFault::UnknownName { resource: "group", name: name.clone() });
        }
        if has_duplicates(own.get("streams.rack.aware.assignment.tags")) {
            return Err(GroupFault::TagTwice.into());
        }
        let parse = |(name, text): (&String, &String)| {
            let row = group[name.as_str()];
            Value::parse(row, text).map(|value| (row.name, value))
        };
        Ok(GroupValues(own.iter().map(parse).collect::<Result<_, _>>()?))
    }

    fn number(&self, name: &str) -> Option<i64> {
        match self.0.get(name) {
            Some(Value::Number(number)) => Some(*number),
            _ => None,
        }
    }

    fn text(&self, name: &str) -> Option<&str> {
        match self.0.get(name) {
            Some(Value::Text(text)) => Some(text),
            _ => None,
        }
    }
}

impl Settings {
    /// Checks all settings that a group would have; a fault is INVALID_CONFIG.
    pub fn check_group_configs(&self, own: &Properties) -> Result<(), SettingsFault> {
        let group = GroupValues::parse(own)?;
        for kind in &KINDS {
            for rest in ["heartbeat.interval.ms", "session.timeout.ms"] {
                self.check_in_range(&group, kind, rest)?;
            }
            match kind.own {
                "share" => {
                    for rest in
                        ["record.lock.duration.ms", "delivery.count.limit", "partition.max.record.locks"]
                    {
                        self.check_in_range(&group, kind, rest)?;
                    }
                }
                "streams" => self.check_at_most(
                    &group,
                    "streams.num.standby.replicas",
                    "group.streams.max.standby.replicas",
                )?,
                _ => {}
            }
            self.check_in_range(&group, kind, "assignment.interval.ms")?;
        }
        self.check_at_least(
            &group,
            "streams.task.offset.interval.ms",
            "group.streams.min.task.offset.interval.ms",
        )?;
        self.check_at_most(&group, "streams.num.warmup.replicas", "group.streams.max.warmup.replicas")?;
        self.check_assignor(&group)?;
        check_queue(own)?;
        for kind in &KINDS {
            self.check_session(&group, kind)?;
        }
        match group.text("errors.deadletterqueue.topic.name").is_some_and(|name| name.starts_with("__")) {
            true => Err(GroupFault::ReservedTopic.into()),
            false => Ok(()),
        }
    }

    fn check_in_range(&self, group: &GroupValues, kind: &Kind, rest: &str) -> Result<(), SettingsFault> {
        let name = kind.group(rest);
        let Some(value) = group.number(name) else { return Ok(()) };
        let min = self.values.long(kind.broker(&format!("min.{rest}")));
        let max = self.values.long(kind.broker(&format!("max.{rest}")));
        match (min..=max).contains(&value) {
            true => Ok(()),
            false => Err(GroupFault::Range { name, min, max }.into()),
        }
    }

    fn check_at_most(
        &self,
        group: &GroupValues,
        name: &'static str,
        bound: &str,
    ) -> Result<(), SettingsFault> {
        let max = self.values.long(bound);
        match group.number(name) {
            Some(value) if value > max => Err(GroupFault::AtMost { name, max }.into()),
            _ => Ok(()),
        }
    }

    fn check_at_least(
        &self,
        group: &GroupValues,
        name: &'static str,
        bound: &str,
    ) -> Result<(), SettingsFault> {
        let min = self.values.long(bound);
        match group.number(name) {
            Some(value) if value < min => Err(GroupFault::AtLeast { name, min }.into()),
            _ => Ok(()),
        }
    }

    fn check_assignor(&self, group: &GroupValues) -> Result<(), SettingsFault> {
        let known = self.values.list("group.streams.assignors");
        match group.text("streams.assignor.name") {
            Some(name) if !known.iter().any(|known| known == name) => {
                Err(GroupFault::UnknownAssignor { name: name.to_string(), known: known.to_vec() }.into())
            }
            _ => Ok(()),
        }
    }

    /// If the group sets the session timeout or the heartbeat interval, the timeout must be the longer one.
    fn check_session(&self, group: &GroupValues, kind: &Kind) -> Result<(), SettingsFault> {
        let session = kind.group("session.timeout.ms");
        let heartbeat = kind.group("heartbeat.interval.ms");
        let own_session = group.number(session);
        let own_heartbeat = group.number(heartbeat);
        if own_session.is_none() && own_heartbeat.is_none() {
            return Ok(());
        }
        let session_ms = own_session.unwrap_or_else(|| self.values.long(kind.broker("session.timeout.ms")));
        let heartbeat_ms =
            own_heartbeat.unwrap_or_else(|| self.values.long(kind.broker("heartbeat.interval.ms")));
        match session_ms > heartbeat_ms {
            true => Ok(()),
            false => Err(GroupFault::SessionWithinHeartbeat { session, heartbeat }.into()),
        }
    }
}
