//! The topics and ACLs of a cluster.

use std::collections::BTreeMap;

use klamm_base::Uuid;
use klamm_log::Retention;
use serde_json::{Value, json};

use super::document::{BackupFault, Document, decode_envelope, id, list, number, object, text};

/// The content of `cluster.json`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SavedCluster {
    pub cluster_id: String,
    pub next_producer_id: i64,
    /// The last offset of the metadata log that it reflects; 0 if that is unknown.
    pub metadata_offset: i64,
    /// The incarnation ids of the brokers that were registered then; empty if they are unknown.
    pub incarnations: Vec<Uuid>,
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
    /// Whether the backup gets its records that no segment has.
    pub has_records: bool,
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

/// Streams gives such names to the topics between the steps of an application, and deletes their records after its commits.
pub fn is_repartition_topic(name: &str) -> bool {
    ["-repartition", "-subscription-registration-topic", "-subscription-response-topic"]
        .iter()
        .any(|ending| name.ends_with(ending))
        || name.contains("-KTABLE-FK-JOIN-SUBSCRIPTION-") && name.ends_with("-topic")
}

impl SavedCluster {
    /// Whether a metadata log that has reached `offset` has everything that was saved. The log of restored disks soon
    /// passes the saved offset. But its `brokers`, as offsets and incarnation ids, have registered again below it.
    pub fn is_continued_by(&self, offset: i64, mut brokers: impl Iterator<Item = (i64, Uuid)>) -> bool {
        let is_known =
            |(epoch, id): (i64, Uuid)| epoch > self.metadata_offset || self.incarnations.contains(&id);
        self.metadata_offset <= offset && (self.incarnations.is_empty() || brokers.all(is_known))
    }

    pub fn encode(&self) -> Document {
        let mut content = json!({
            "cluster_id": self.cluster_id,
            "next_producer_id": self.next_producer_id,
            "schemas_topic": self.schemas_topic,
            "topics": Vec::from_iter(self.topics.iter().map(SavedTopic::to_json)),
            "incarnations": Vec::from_iter(self.incarnations.iter().map(Uuid::to_string)),
            "acls": Vec::from_iter(self.acls.iter().map(SavedAcl::to_json)),
        });
        // The offset also grows while nothing changes.
        let checksum = Document::new(&content).checksum;
        content["metadata_offset"] = self.metadata_offset.into();
        let mut document = Document::new(&content);
        document.checksum = checksum;
        document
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
            metadata_offset: json["metadata_offset"].as_i64().unwrap_or(0),
            incarnations: list(&json["incarnations"], id).unwrap_or_default(),
            schemas_topic: text(&json["schemas_topic"])?,
            topics: json["topics"].as_array()?.iter().map(SavedTopic::from_json).collect::<Option<_>>()?,
            acls: json["acls"].as_array()?.iter().map(SavedAcl::from_json).collect::<Option<_>>()?,
        })
    }
}

impl SavedTopic {
    pub fn is_compacted(&self) -> bool {
        self.settings.get("cleanup.policy").is_some_and(|policies| policies.contains("compact"))
    }

    pub(super) fn to_json(&self) -> Value {
        let settings = self.settings.iter().map(|(name, value)| (name.clone(), Value::from(&**value)));
        json!({
            "name": self.name,
            "id": self.id.to_string(),
            "partitions": self.partitions,
            "replication_factor": self.replication_factor,
            "leader_epoch": self.leader_epoch,
            "tiered": self.is_tiered,
            "records": self.has_records,
            "settings": object(settings),
            "retention_ms": self.retention.ms,
            "retention_bytes": self.retention.bytes,
        })
    }

    pub(super) fn from_json(json: &Value) -> Option<SavedTopic> {
        let setting = |(name, value): (&String, &Value)| Some((name.clone(), text(value)?));
        Some(SavedTopic {
            name: text(&json["name"])?,
            id: json["id"].as_str()?.parse().ok()?,
            partitions: number(&json["partitions"])?,
            replication_factor: number(&json["replication_factor"])?,
            leader_epoch: number(&json["leader_epoch"])?,
            is_tiered: json["tiered"].as_bool()?,
            has_records: json["records"] == true,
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
