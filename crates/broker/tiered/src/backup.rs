//! What brokers save in the store besides segments, so that `klamm restore` can bring it back.
//!
//! ```text
//! {prefix}klamm-backup/{id}/cluster.json              topics, ACLs and the next producer id
//! {prefix}klamm-backup/{id}/offsets-{partition}.json  the offsets in one partition of __consumer_offsets
//! ```
//! The id is that of the topic `__remote_log_metadata`, so a new cluster overwrites nothing even if it has
//! the same cluster id. Each object is `{"version":1,"time_ms":...,"content":{...}}`. Readers ignore unknown
//! members.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_log::Retention;
use klamm_records::crc::crc32c;
use klamm_settings::remote::LayoutSettings;
use serde_json::{Map, Value, json};

use crate::objects::Layout;

const VERSION: i64 = 1;
/// Time after which an object is written although it has not changed. Its age shows whether the cluster still
/// runs.
pub const REFRESH_MS: i64 = 3_600_000;
pub const CLUSTER_OBJECT: &str = "cluster.json";

/// The beginning of the keys of all backups.
pub fn prefix(layout: &Layout) -> String {
    match &layout.settings {
        LayoutSettings::Aiven { key_prefix, .. } => format!("{key_prefix}klamm-backup/"),
        LayoutSettings::LocalTieredStorage => "klamm-backup/".to_owned(),
    }
}

/// The key of an object of a backup.
pub fn key(layout: &Layout, id: Uuid, object: &str) -> String {
    format!("{}{id}/{object}", prefix(layout))
}

/// The name of the object for a partition of `__consumer_offsets`.
pub fn offsets_object(partition: i32) -> String {
    format!("offsets-{partition}.json")
}

pub fn is_offsets_object(name: &str) -> bool {
    let partition = name.strip_prefix("offsets-").and_then(|rest| rest.strip_suffix(".json"));
    partition.is_some_and(|digits| digits.parse::<u32>().is_ok())
}

/// The content of `cluster.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedCluster {
    pub cluster_id: String,
    pub next_producer_id: i64,
    /// The topic of the Schema Registry.
    pub schemas_topic: String,
    pub topics: Vec<SavedTopic>,
    pub acls: Vec<SavedAcl>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedTopic {
    pub name: String,
    pub id: Uuid,
    pub partitions: i32,
    pub replication_factor: i16,
    /// The highest leader epoch among its partitions.
    pub leader_epoch: i32,
    pub is_tiered: bool,
    /// The settings that override the defaults of the brokers.
    pub settings: BTreeMap<String, String>,
    /// The retention that is in effect, whether it comes from `settings` or from the defaults.
    pub retention: Retention,
}

/// An ACL with the codes of the protocol.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SavedAcl {
    pub resource_type: i8,
    pub name: String,
    pub pattern_type: i8,
    pub principal: String,
    pub host: String,
    pub operation: i8,
    pub permission: i8,
}

/// Committed offsets in tiered topics, by group and topic id.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedOffsets(pub BTreeMap<String, BTreeMap<Uuid, Vec<SavedOffset>>>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedOffset {
    pub partition: i32,
    pub offset: i64,
    pub metadata: String,
}

/// Why an object of a backup cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackupFault {
    Malformed,
    UnknownVersion(i64),
}

/// The content of an object, without its time.
pub struct Document {
    content: String,
    /// Shows whether the content has changed.
    pub checksum: u32,
}

impl Document {
    fn new(content: &Value) -> Document {
        let content = content.to_string();
        Document { checksum: crc32c(content.as_bytes()), content }
    }

    /// The bytes to store: the content, wrapped with the version and the time of the backup.
    pub fn into_object(self, time_ms: i64) -> Bytes {
        format!("{{\"version\":{VERSION},\"time_ms\":{time_ms},\"content\":{}}}\n", self.content).into()
    }
}

impl SavedCluster {
    pub fn encode(&self) -> Document {
        Document::new(&json!({
            "cluster_id": self.cluster_id,
            "next_producer_id": self.next_producer_id,
            "schemas_topic": self.schemas_topic,
            "topics": Vec::from_iter(self.topics.iter().map(SavedTopic::to_json)),
            "acls": Vec::from_iter(self.acls.iter().map(SavedAcl::to_json)),
        }))
    }

    /// The content and the time of an object.
    ///
    /// # Errors
    /// [`BackupFault`]
    pub fn decode(object: &[u8]) -> Result<(SavedCluster, i64), BackupFault> {
        let (content, time_ms) = decode_envelope(object)?;
        let cluster = SavedCluster::from_json(&content).ok_or(BackupFault::Malformed)?;
        Ok((cluster, time_ms))
    }

    fn from_json(json: &Value) -> Option<SavedCluster> {
        Some(SavedCluster {
            cluster_id: text(&json["cluster_id"])?,
            next_producer_id: json["next_producer_id"].as_i64()?,
            schemas_topic: text(&json["schemas_topic"])?,
            topics: json["topics"].as_array()?.iter().map(SavedTopic::from_json).collect::<Option<_>>()?,
            acls: json["acls"].as_array()?.iter().map(SavedAcl::from_json).collect::<Option<_>>()?,
        })
    }
}

impl SavedTopic {
    fn to_json(&self) -> Value {
        let settings = self.settings.iter().map(|(name, value)| (name.clone(), Value::from(&**value)));
        json!({
            "name": self.name,
            "id": self.id.to_string(),
            "partitions": self.partitions,
            "replication_factor": self.replication_factor,
            "leader_epoch": self.leader_epoch,
            "tiered": self.is_tiered,
            "settings": object(settings),
            "retention_ms": self.retention.ms,
            "retention_bytes": self.retention.bytes,
        })
    }

    fn from_json(json: &Value) -> Option<SavedTopic> {
        let setting = |(name, value): (&String, &Value)| Some((name.clone(), text(value)?));
        Some(SavedTopic {
            name: text(&json["name"])?,
            id: json["id"].as_str()?.parse().ok()?,
            partitions: number(&json["partitions"])?,
            replication_factor: number(&json["replication_factor"])?,
            leader_epoch: number(&json["leader_epoch"])?,
            is_tiered: json["tiered"].as_bool()?,
            settings: json["settings"].as_object()?.iter().map(setting).collect::<Option<_>>()?,
            retention: Retention {
                ms: json["retention_ms"].as_i64()?,
                bytes: json["retention_bytes"].as_i64()?,
            },
        })
    }
}

impl SavedAcl {
    fn to_json(&self) -> Value {
        json!({
            "resource_type": self.resource_type,
            "name": self.name,
            "pattern_type": self.pattern_type,
            "principal": self.principal,
            "host": self.host,
            "operation": self.operation,
            "permission": self.permission,
        })
    }

    fn from_json(json: &Value) -> Option<SavedAcl> {
        Some(SavedAcl {
            resource_type: number(&json["resource_type"])?,
            name: text(&json["name"])?,
            pattern_type: number(&json["pattern_type"])?,
            principal: text(&json["principal"])?,
            host: text(&json["host"])?,
            operation: number(&json["operation"])?,
            permission: number(&json["permission"])?,
        })
    }
}

impl SavedOffsets {
    pub fn add(&mut self, group: &str, topic_id: Uuid, offset: SavedOffset) {
        // `entry` alone would copy the name of the group for each offset.
        let topics = match self.0.get_mut(group) {
            Some(topics) => topics,
            None => self.0.entry(group.to_owned()).or_default(),
        };
        topics.entry(topic_id).or_default().push(offset);
    }

    /// `{"groups":{GROUP:{TOPIC ID:[[partition,offset,metadata],...]}}}`
    pub fn encode(&self) -> Document {
        let row = |saved: &SavedOffset| json!([saved.partition, saved.offset, saved.metadata]);
        let mut groups = Map::new();
        for (group, topics) in &self.0 {
            let mut rows_by_topic = Map::new();
            for (topic_id, offsets) in topics {
                let rows = Value::Array(offsets.iter().map(row).collect());
                rows_by_topic.insert(topic_id.to_string(), rows);
            }
            groups.insert(group.clone(), Value::Object(rows_by_topic));
        }
        let mut content = Map::new();
        content.insert("groups".to_owned(), Value::Object(groups));
        Document::new(&Value::Object(content))
    }

    /// The content and the time of an object.
    ///
    /// # Errors
    /// [`BackupFault`]
    pub fn decode(object: &[u8]) -> Result<(SavedOffsets, i64), BackupFault> {
        let (content, time_ms) = decode_envelope(object)?;
        let offsets = SavedOffsets::from_json(&content).ok_or(BackupFault::Malformed)?;
        Ok((offsets, time_ms))
    }

    fn from_json(json: &Value) -> Option<SavedOffsets> {
        let mut saved = SavedOffsets::default();
        for (group, topics) in json["groups"].as_object()? {
            for (id, rows) in topics.as_object()? {
                let id = id.parse().ok()?;
                for row in rows.as_array()? {
                    let partition = number(&row[0])?;
                    let offset = row[1].as_i64()?;
                    saved.add(group, id, SavedOffset { partition, offset, metadata: text(&row[2])? });
                }
            }
        }
        Some(saved)
    }
}

/// Checks the version of an object, and returns its members `content` and `time_ms`.
fn decode_envelope(object: &[u8]) -> Result<(Value, i64), BackupFault> {
    let mut json: Value = serde_json::from_slice(object).map_err(|_| BackupFault::Malformed)?;
    match (json["version"].as_i64(), json["time_ms"].as_i64()) {
        (Some(VERSION), Some(time_ms)) => Ok((json["content"].take(), time_ms)),
        (Some(VERSION) | None, _) => Err(BackupFault::Malformed),
        (Some(version), _) => Err(BackupFault::UnknownVersion(version)),
    }
}

fn object(members: impl Iterator<Item = (String, Value)>) -> Value {
    let mut object = Map::new();
    object.extend(members);
    Value::Object(object)
}

fn text(json: &Value) -> Option<String> {
    json.as_str().map(str::to_owned)
}

fn number<T: TryFrom<i64>>(json: &Value) -> Option<T> {
    json.as_i64()?.try_into().ok()
}

impl fmt::Display for BackupFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BackupFault::Malformed => f.write_str("the object is malformed"),
            BackupFault::UnknownVersion(version) => {
                write!(f, "the object has version {version}, which needs a later release of Klamm")
            }
        }
    }
}
