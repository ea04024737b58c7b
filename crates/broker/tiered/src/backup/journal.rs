//! What `klamm restore` has done in a cluster. The command keeps it with that cluster's backup, so that it can tell an
//! interrupted restore, which it continues, from topics that clients use.

use std::collections::BTreeSet;

use klamm_base::Uuid;
use serde_json::{Value, json};

use super::document::{BackupFault, Document, decode_envelope, id, list};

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
}

impl Journal {
    pub fn encode(&self) -> Document {
        let texts = |ids: &BTreeSet<Uuid>| Vec::from_iter(ids.iter().map(Uuid::to_string));
        Document::new(&json!({
            "source": self.source.map(|id| id.to_string()),
            "begun": texts(&self.begun),
            "finished": texts(&self.finished),
            "complete": self.is_complete,
        }))
    }

    /// # Errors
    /// [`BackupFault`]
    pub fn decode(object: &[u8]) -> Result<Journal, BackupFault> {
        let (json, _) = decode_envelope(object)?;
        let ids = |json: &Value| list(json, id).map(BTreeSet::from_iter).ok_or(BackupFault::Malformed);
        Ok(Journal {
            source: id(&json["source"]),
            begun: ids(&json["begun"])?,
            finished: ids(&json["finished"])?,
            is_complete: json["complete"] == true,
        })
    }
}
