//! A cluster on an older copy of its disks finds a list of topics that is newer than its metadata. It keeps that list, the
//! settings and the copies of unknown topics until `klamm restore` has added them.
//!
//! The next restart of its brokers hides the difference, so the hold is recorded in an object.

use klamm_base::Uuid;
use serde_json::json;

use super::document::{BackupFault, Document, decode_envelope};
use crate::objects::Layout;
use crate::store::StoreRequest;

pub const HOLD_OBJECT: &str = "hold.json";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hold {
    /// The time of the list that it concerns.
    pub time_ms: i64,
    pub is_released: bool,
}

impl Hold {
    /// The request that records it in the backup `id`.
    pub fn put(self, layout: &Layout, id: Uuid) -> StoreRequest {
        let content = Document::new(&json!({ "released": self.is_released })).into_object(self.time_ms);
        StoreRequest::Put { key: super::key(layout, id, HOLD_OBJECT), content: Box::new(content) }
    }

    /// # Errors
    /// [`BackupFault`]
    pub fn decode(object: &[u8]) -> Result<Hold, BackupFault> {
        let (json, time_ms) = decode_envelope(object)?;
        Ok(Hold { time_ms, is_released: json["released"] == true })
    }
}
