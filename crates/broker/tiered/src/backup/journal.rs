//! What `klamm restore` has done in a cluster. The command keeps it with that cluster's backup, so that it can tell an
//! interrupted restore, which it continues, from topics that clients use.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use klamm_base::{TopicIdPartition, Uuid};
use serde_json::{Value, json};

use super::document::{BackupFault, Document, decode_envelope, id, list, number};

pub const JOURNAL_OBJECT: &str = "restore.json";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Journal {
    /// The backup that the last run has used.
    pub source: Option<Uuid>,
    /// Topics by their ids in the store.
    pub begun: BTreeSet<Uuid>,
    pub finished: BTreeSet<Uuid>,
    /// A run has restored everything, so the backups of other clusters are out of date.
    pub is_complete: bool,
    /// A run has restored the ACLs, or the users and settings. Another one would bring back what was revoked since.
    pub has_acls: bool,
    pub has_settings: bool,
    /// Topics of another cluster still lack records or group offsets, and so does the backup of this one.
    pub is_filling: bool,
    /// When that has ended.
    pub filled_ms: i64,
    /// The offsets that an unfinished repair adds. A later run could not tell them from those that clients have written.
    pub repaired: BTreeMap<TopicIdPartition, Range<i64>>,
}

impl Journal {
    pub fn encode(&self) -> Document {
        let texts = |ids: &BTreeSet<Uuid>| Vec::from_iter(ids.iter().map(Uuid::to_string));
        let repaired = self
            .repaired
            .iter()
            .map(|(id, offsets)| json!([id.topic_id.to_string(), id.partition, offsets.start, offsets.end]));
        Document::new(&json!({
            "source": self.source.map(|id| id.to_string()),
            "begun": texts(&self.begun),
            "finished": texts(&self.finished),
            "complete": self.is_complete,
            "acls": self.has_acls,
            "settings": self.has_settings,
            "filling": self.is_filling,
            "filled_ms": self.filled_ms,
            "repaired": Vec::from_iter(repaired),
        }))
    }

    /// # Errors
    /// [`BackupFault`]
    pub fn decode(object: &[u8]) -> Result<Journal, BackupFault> {
        let (json, _) = decode_envelope(object)?;
        let ids = |json: &Value| list(json, id).map(BTreeSet::from_iter).ok_or(BackupFault::Malformed);
        let repaired = |row: &Value| {
            let partition = TopicIdPartition { topic_id: id(&row[0])?, partition: number(&row[1])? };
            Some((partition, number(&row[2])?..number(&row[3])?))
        };
        Ok(Journal {
            source: id(&json["source"]),
            begun: ids(&json["begun"])?,
            finished: ids(&json["finished"])?,
            is_complete: json["complete"] == true,
            has_acls: json["acls"] == true,
            has_settings: json["settings"] == true,
            is_filling: json["filling"] == true,
            filled_ms: number(&json["filled_ms"]).unwrap_or(0),
            repaired: list(&json["repaired"], repaired).into_iter().flatten().collect(),
        })
    }
}
