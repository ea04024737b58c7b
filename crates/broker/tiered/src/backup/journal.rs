//! What `klamm restore` has done in a cluster. The command keeps it with that cluster's backup, so that it can tell an
//! interrupted restore, which it continues, from topics that clients use.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use klamm_base::{TopicIdPartition, Uuid};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::document::{self, BackupFault, Document, number};
use super::member::{self, Member, or_default};

pub const JOURNAL_OBJECT: &str = "restore.json";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal {
    /// The backup that the last run has used.
    #[serde(default, with = "member::lenient")]
    pub source: Option<Uuid>,
    /// Topics by their ids in the store. A copy has [another](crate::restore::PlannedTopic::journal_id).
    #[serde(with = "member")]
    pub begun: BTreeSet<Uuid>,
    #[serde(with = "member")]
    pub finished: BTreeSet<Uuid>,
    /// A run has restored everything, so the backups of other clusters are out of date.
    #[serde(rename = "complete", default, deserialize_with = "or_default")]
    pub is_complete: bool,
    /// A run has restored the ACLs, or the users and settings. Another one would bring back what was revoked since.
    #[serde(rename = "acls", default, deserialize_with = "or_default")]
    pub has_acls: bool,
    #[serde(rename = "settings", default, deserialize_with = "or_default")]
    pub has_settings: bool,
    /// Topics of another cluster still lack records or group offsets, and so does the backup of this one.
    #[serde(rename = "filling", default, deserialize_with = "or_default")]
    pub is_filling: bool,
    /// When that has ended.
    #[serde(default, deserialize_with = "or_default")]
    pub filled_ms: i64,
    /// The time of the cut at which the topics of `begun` end.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub cut_ms: Option<i64>,
    /// The time to which the topics of `begun` are restored.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub at_ms: Option<i64>,
    /// When those of `begun` were deleted that come back. Later points have them again, but without their groups.
    #[serde(default, with = "member::lenient", skip_serializing_if = "Vec::is_empty")]
    pub deleted: Vec<(Uuid, i64)>,
    /// For each copy: its id here, and the id of its topic.
    #[serde(default, with = "member::lenient", skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<Vec<Uuid>>,
    /// The topics that the other cluster had deleted. Its window has left their segments in the store.
    #[serde(default, with = "member::lenient", skip_serializing_if = "BTreeSet::is_empty")]
    pub left_out: BTreeSet<Uuid>,
    /// The offsets that an unfinished repair adds. A later run could not tell them from those that clients have written.
    #[serde(default, with = "member::lenient")]
    pub repaired: BTreeMap<TopicIdPartition, Range<i64>>,
    /// The gaps of an unfinished run. Once a log has passed a gap, a later run could not find it.
    #[serde(default, with = "member::lenient", skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<(TopicIdPartition, Range<i64>)>,
}

impl Journal {
    /// Forgets the copies whose topics the cluster lacks. No run can continue them, because a new copy gets another id.
    pub fn forget_copies(&mut self, topics: &BTreeSet<Uuid>) {
        for ids in self.copies.extract_if(.., |ids| !ids.iter().any(|id| topics.contains(id))) {
            self.begun.retain(|id| !ids.contains(id));
            self.finished.retain(|id| !ids.contains(id));
        }
        if self.begun.is_empty() {
            self.at_ms = None;
        }
    }

    pub fn encode(&self) -> Document {
        Document::of(self)
    }

    /// # Errors
    /// [`BackupFault`]
    pub fn decode(object: &[u8]) -> Result<Journal, BackupFault> {
        document::decode(object).map(|(journal, _)| journal)
    }
}

impl Member for (TopicIdPartition, Range<i64>) {
    fn to_json(&self) -> Value {
        let (id, offsets) = self;
        json!([id.topic_id.to_json(), id.partition, offsets.start, offsets.end])
    }

    fn from_json(row: &Value) -> Option<Self> {
        let id = TopicIdPartition { topic_id: Uuid::from_json(&row[0])?, partition: number(&row[1])? };
        Some((id, number(&row[2])?..number(&row[3])?))
    }
}

impl Member for BTreeMap<TopicIdPartition, Range<i64>> {
    fn to_json(&self) -> Value {
        Vec::from_iter(self.clone()).to_json()
    }

    fn from_json(json: &Value) -> Option<Self> {
        Vec::from_json(json).map(BTreeMap::from_iter)
    }
}
