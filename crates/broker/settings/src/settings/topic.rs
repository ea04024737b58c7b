//! The configs of one topic as typed values. Kafka: `LogConfig`.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_config::Properties;
use klamm_config::definition::Definition;
use klamm_config::value::Value;

use crate::fault::{Conflict, Rule, SettingsFault};
use crate::settings::remote::retention::{Retention, RetentionNames, TOPIC_SIZE, TOPIC_TIME};
use crate::settings::values::Values;
use crate::table;

/// `compression.type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompressionType {
    /// Keep the codec that the producer used.
    Producer,
    Uncompressed,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

/// `klamm.durability`: where a record has to be before it is acknowledged and consumers see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// Records are acknowledged when they are in the page cache, as in Kafka.
    Os,
    /// Records are acknowledged when they are on the disk.
    Commit,
}

/// `klamm.link` and `klamm.link.ended`: what a link from another cluster does with the topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum LinkRole {
    #[default]
    None,
    /// Only the link of this name appends. The name is empty if the setting is unreadable.
    Linked(Arc<str>),
    /// The topic is writable, and may contain copied transactions without a marker.
    Ended,
}

impl LinkRole {
    fn from_values(values: &TopicValues) -> LinkRole {
        match values.of("klamm.link").to_text() {
            Some(text) => {
                let name = text.split(' ').find_map(|word| word.strip_prefix("name="));
                LinkRole::Linked(name.unwrap_or_default().into())
            }
            None if *values.of("klamm.link.ended") == Value::Null => LinkRole::None,
            None => LinkRole::Ended,
        }
    }
}

/// `message.timestamp.type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimestampType {
    CreateTime,
    LogAppendTime,
}

/// `*.replication.throttled.replicas`: replicas whose copies are limited.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ThrottledReplicas {
    #[default]
    None,
    All,
    /// Partitions with their brokers.
    Some(Vec<(i32, i32)>),
}

impl ThrottledReplicas {
    pub fn contains(&self, partition: i32, broker: i32) -> bool {
        match self {
            ThrottledReplicas::None => false,
            ThrottledReplicas::All => true,
            ThrottledReplicas::Some(replicas) => replicas.contains(&(partition, broker)),
        }
    }
}

/// The replicas whose replication is limited, in each role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Throttled {
    pub leaders: ThrottledReplicas,
    pub followers: ThrottledReplicas,
}

/// How the subjects of a topic's schemas are named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubjectNameStrategy {
    /// `TOPIC-key` and `TOPIC-value`
    Topic,
    /// The full name of the record's type.
    Record,
    /// `TOPIC-` and that name.
    TopicRecord,
}

impl SubjectNameStrategy {
    /// `class` is one of those that the table allows.
    fn of_class(class: &str) -> SubjectNameStrategy {
        match class.rsplit('.').next() {
            Some("RecordNameStrategy") => SubjectNameStrategy::Record,
            Some("TopicRecordNameStrategy") => SubjectNameStrategy::TopicRecord,
            _ => SubjectNameStrategy::Topic,
        }
    }
}

/// Which parts of a topic's records need the id of a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaValidation {
    pub has_keys: bool,
    pub has_values: bool,
    pub key_strategy: SubjectNameStrategy,
    pub value_strategy: SubjectNameStrategy,
}

impl SchemaValidation {
    fn from_values(values: &TopicValues) -> Option<SchemaValidation> {
        let strategy = |name| SubjectNameStrategy::of_class(&values.of(name).to_text().unwrap_or_default());
        let has_keys = values.boolean("confluent.key.schema.validation");
        let has_values = values.boolean("confluent.value.schema.validation");
        (has_keys || has_values).then(|| SchemaValidation {
            has_keys,
            has_values,
            key_strategy: strategy("confluent.key.subject.name.strategy"),
            value_strategy: strategy("confluent.value.subject.name.strategy"),
        })
    }
}

/// `compression.*.level`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompressionLevels {
    pub gzip: i32,
    pub lz4: i32,
    pub zstd: i32,
}

/// What tiered storage does with a topic. Negative limits mean no limit. Kafka never tiers its internal topics, which the
/// caller must exclude by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicTiering {
    /// The topic and the broker enable tiered storage.
    pub is_enabled: bool,
    /// The default of the broker asks for compaction, which is left out: it would give up the remote segments.
    pub ignores_compaction: bool,
    /// Closed segments are copied. Otherwise those in the store are only read and expired.
    pub copies: bool,
    /// The remote segments are deleted when the topic is no longer tiered.
    pub deletes_on_disable: bool,
    pub local_retention_ms: i64,
    pub local_retention_bytes: i64,
    /// A segment is copied when it has this age, or `copy_lag_bytes` after it; at once if either is 0.
    pub copy_lag_ms: i64,
    pub copy_lag_bytes: i64,
}

impl TopicTiering {
    fn from_values(values: &TopicValues, has_tiered_storage: bool) -> TopicTiering {
        let is_enabled = has_tiered_storage && values.boolean("remote.storage.enable");
        let time = values.retention(TOPIC_TIME);
        let size = values.retention(TOPIC_SIZE);
        TopicTiering {
            is_enabled,
            ignores_compaction: is_enabled && values.has("cleanup.policy", "compact"),
            copies: is_enabled && !values.boolean("remote.log.copy.disable"),
            deletes_on_disable: has_tiered_storage && values.boolean("remote.log.delete.on.disable"),
            local_retention_ms: time.local_in_effect(),
            local_retention_bytes: size.local_in_effect(),
            copy_lag_ms: time.lag_in_effect(),
            copy_lag_bytes: size.lag_in_effect(),
        }
    }
}

/// A topic's configs, with the broker's where it sets none. Sizes in bytes, times in milliseconds, -1 = no limit.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicConfig {
    /// `cleanup.policy` contains `compact`: every record needs a key.
    pub cleanup_compact: bool,
    /// `cleanup.policy` contains `delete`.
    pub cleanup_delete: bool,
    pub compression_type: CompressionType,
    pub compression_levels: CompressionLevels,
    pub delete_retention_ms: i64,
    /// `flush.messages=1` also means [`Durability::Commit`].
    pub durability: Durability,
    pub file_delete_delay_ms: i64,
    pub flush_messages: i64,
    pub flush_ms: i64,
    pub index_interval_bytes: i32,
    /// `klamm.retention.hold`: `retention_ms` and `retention_bytes` delete nothing.
    pub is_retention_held: bool,
    pub link: LinkRole,
    pub max_compaction_lag_ms: i64,
    pub max_decompressed_message_bytes: i32,
    pub max_message_bytes: i32,
    pub message_timestamp_after_max_ms: i64,
    pub message_timestamp_before_max_ms: i64,
    pub message_timestamp_type: TimestampType,
    pub min_cleanable_dirty_ratio: f64,
    pub min_compaction_lag_ms: i64,
    pub min_insync_replicas: i32,
    pub retention_bytes: i64,
    pub retention_ms: i64,
    /// `None` if neither keys nor values are validated.
    pub schema_validation: Option<SchemaValidation>,
    /// `internal.segment.bytes` where set, else `segment.bytes`.
    pub segment_bytes: i32,
    pub segment_index_bytes: i32,
    pub segment_jitter_ms: i64,
    pub segment_ms: i64,
    pub throttled: Throttled,
    pub tiering: TopicTiering,
    pub unclean_leader_election_enable: bool,
}

/// Every topic property with its value in effect for one topic.
pub(crate) struct TopicValues(BTreeMap<&'static str, Value>);

impl TopicValues {
    /// The broker's level: its synonyms, else the table's default.
    pub fn of_broker(broker: &Values) -> TopicValues {
        TopicValues(table::topic().iter().map(|(name, row)| (*name, broker_value(row, broker))).collect())
    }

    /// Overrides the values with a topic's configs. Leaves out invalid ones; [`check_topic_configs`] refuses them.
    pub fn with(mut self, overrides: &Properties) -> TopicValues {
        for (name, text) in overrides {
            if let Some((name, definition)) = table::topic().get_key_value(name.as_str())
                && let Ok(value) = Value::parse(definition, text)
            {
                self.0.insert(name, value);
            }
        }
        self
    }

    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.get(name)
    }

    pub fn retention(&self, names: RetentionNames) -> Retention {
        let [whole, local, lag] = names.map(|name| self.long(name));
        Retention { names, whole, local, lag }
    }

    fn of(&self, name: &str) -> &Value {
        self.0.get(name).unwrap_or_else(|| panic!("the table has no topic property {name}"))
    }

    fn boolean(&self, name: &str) -> bool {
        *self.of(name) == Value::Boolean(true)
    }

    fn long(&self, name: &str) -> i64 {
        match self.of(name) {
            Value::Number(value) => *value,
            other => panic!("{name} is no number but {other:?}"),
        }
    }

    fn int(&self, name: &str) -> i32 {
        let value = self.long(name);
        i32::try_from(value).unwrap_or_else(|_| panic!("{name} is no int: {value}"))
    }

    fn has(&self, name: &str, element: &str) -> bool {
        matches!(self.of(name), Value::List(elements) if elements.iter().any(|e| e == element))
    }
}

/// The first synonym that is not null, in the topic's unit; any negative retention time means no limit.
fn broker_value(definition: &Definition, broker: &Values) -> Value {
    for synonym in definition.synonyms {
        match broker.get(synonym.name) {
            Value::Null => {}
            Value::Number(value) if definition.name == "retention.ms" => {
                return Value::Number(value.saturating_mul(synonym.factor).max(-1));
            }
            Value::Number(value) => return Value::Number(value.saturating_mul(synonym.factor)),
            other => return other.clone(),
        }
    }
    Value::default_of(definition)
}

impl TopicConfig {
    pub(crate) fn from_values(values: &TopicValues, has_tiered_storage: bool) -> TopicConfig {
        let internal = values.get("internal.segment.bytes").filter(|value| **value != Value::Null);
        let segment_bytes = if internal.is_some() { "internal.segment.bytes" } else { "segment.bytes" };
        let tiering = TopicTiering::from_values(values, has_tiered_storage);
        TopicConfig {
            cleanup_compact: values.has("cleanup.policy", "compact") && !tiering.is_enabled,
            cleanup_delete: values.has("cleanup.policy", "delete"),
            compression_type: compression_type(values.of("compression.type")),
            compression_levels: CompressionLevels {
                gzip: values.int("compression.gzip.level"),
                lz4: values.int("compression.lz4.level"),
                zstd: values.int("compression.zstd.level"),
            },
            delete_retention_ms: values.long("delete.retention.ms"),
            durability: durability(values),
            file_delete_delay_ms: values.long("file.delete.delay.ms"),
            flush_messages: values.long("flush.messages"),
            flush_ms: values.long("flush.ms"),
            index_interval_bytes: values.int("index.interval.bytes"),
            is_retention_held: values.boolean("klamm.retention.hold"),
            link: LinkRole::from_values(values),
            max_compaction_lag_ms: values.long("max.compaction.lag.ms"),
            max_decompressed_message_bytes: values.int("max.decompressed.message.bytes"),
            max_message_bytes: values.int("max.message.bytes"),
            message_timestamp_after_max_ms: values.long("message.timestamp.after.max.ms"),
            message_timestamp_before_max_ms: values.long("message.timestamp.before.max.ms"),
            message_timestamp_type: timestamp_type(values.of("message.timestamp.type")),
            min_cleanable_dirty_ratio: ratio(values.of("min.cleanable.dirty.ratio")),
            min_compaction_lag_ms: values.long("min.compaction.lag.ms"),
            min_insync_replicas: values.int("min.insync.replicas"),
            retention_bytes: values.long("retention.bytes"),
            retention_ms: values.long("retention.ms"),
            schema_validation: SchemaValidation::from_values(values),
            segment_bytes: values.int(segment_bytes),
            segment_index_bytes: values.int("segment.index.bytes"),
            segment_jitter_ms: values.long("segment.jitter.ms"),
            segment_ms: values.long("segment.ms"),
            throttled: Throttled {
                leaders: throttled(values.of("leader.replication.throttled.replicas")),
                followers: throttled(values.of("follower.replication.throttled.replicas")),
            },
            tiering,
            unclean_leader_election_enable: values.boolean("unclean.leader.election.enable"),
        }
    }
}

fn durability(values: &TopicValues) -> Durability {
    let is_named = values.of("klamm.durability").to_text().as_deref() == Some("commit");
    if is_named || values.long("flush.messages") == 1 { Durability::Commit } else { Durability::Os }
}

fn throttled(value: &Value) -> ThrottledReplicas {
    let Value::List(entries) = value else { return ThrottledReplicas::None };
    let replica = |entry: &String| {
        let (partition, broker) = entry.split_once(':')?;
        Some((partition.parse().ok()?, broker.parse().ok()?))
    };
    match entries.iter().any(|entry| entry == "*") {
        true => ThrottledReplicas::All,
        false => Some(entries.iter().filter_map(replica).collect::<Vec<_>>())
            .filter(|replicas| !replicas.is_empty())
            .map_or(ThrottledReplicas::None, ThrottledReplicas::Some),
    }
}

fn ratio(value: &Value) -> f64 {
    match value {
        Value::Double(ratio) => *ratio,
        other => panic!("a ratio is no double but {other:?}"),
    }
}

fn compression_type(value: &Value) -> CompressionType {
    match value.to_text().as_deref() {
        Some("producer") => CompressionType::Producer,
        Some("uncompressed") => CompressionType::Uncompressed,
        Some("gzip") => CompressionType::Gzip,
        Some("snappy") => CompressionType::Snappy,
        Some("lz4") => CompressionType::Lz4,
        Some("zstd") => CompressionType::Zstd,
        other => panic!("the table let the compression type {other:?} pass"),
    }
}

fn timestamp_type(value: &Value) -> TimestampType {
    match value.to_text().as_deref() {
        Some("CreateTime") => TimestampType::CreateTime,
        Some("LogAppendTime") => TimestampType::LogAppendTime,
        other => panic!("the table let the timestamp type {other:?} pass"),
    }
}

pub(crate) fn is_true(properties: &Properties, name: &str) -> bool {
    properties.get(name).is_some_and(|text| text.trim().eq_ignore_ascii_case("true"))
}

/// Refuses to disable remote storage without a decision to delete its data. Kafka:
/// `LogConfig.validateTurningOffRemoteStorageWithDelete`.
pub(crate) fn check_remote_storage_kept(
    existing: &Properties,
    proposed: &Properties,
) -> Result<(), SettingsFault> {
    let turned_off =
        is_true(existing, "remote.storage.enable") && !is_true(proposed, "remote.storage.enable");
    match turned_off && !is_true(proposed, "remote.log.delete.on.disable") {
        true => Err(Rule::RemoteStorageTurnedOff.into()),
        false => Ok(()),
    }
}

/// Checks the names, then the values, then their combination. Kafka: `LogConfig.validate`.
pub(crate) fn check_topic_configs(
    overrides: &Properties,
    broker: TopicValues,
    has_tiered_storage: bool,
) -> Result<(), SettingsFault> {
    let topic = table::topic();
    if let Some(name) = overrides.keys().find(|name| !topic.contains_key(name.as_str())) {
        return Err(SettingsFault::UnknownName { resource: "topic", name: name.clone() });
    }
    for (name, text) in overrides {
        Value::parse(topic[name.as_str()], text)?;
    }
    let values = broker.with(overrides);
    let min_ms = values.long("min.compaction.lag.ms");
    let max_ms = values.long("max.compaction.lag.ms");
    if min_ms > max_ms {
        return Err(Conflict::CompactionLags { min_ms, max_ms }.into());
    }
    match values.boolean("remote.storage.enable") {
        true if has_tiered_storage => check_tiered(&values),
        true => Err(Rule::TieredStorageDisabled.into()),
        false => Ok(()),
    }
}

/// The rules for a tiered topic, in Kafka's order.
fn check_tiered(values: &TopicValues) -> Result<(), SettingsFault> {
    if values.has("cleanup.policy", "compact") {
        return Err(Rule::RemoteStorageCompacted.into());
    }
    let size = values.retention(TOPIC_SIZE);
    let time = values.retention(TOPIC_TIME);
    size.check_local().and(time.check_local()).and(size.check_lag()).and(time.check_lag())?;
    if values.boolean("remote.log.copy.disable") {
        size.check_without_copies().and(time.check_without_copies())?;
    }
    Ok(())
}
