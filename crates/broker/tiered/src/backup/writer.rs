//! What a broker tells about itself in each round. The other brokers notice a different secret there, and a broker on a
//! copy of its disks notices that the original is running.

use klamm_base::Uuid;
use serde::{Deserialize, Serialize};

use super::document::{self, BackupFault, Document};
use super::member::{self, or_default};

pub fn object_name(broker_id: i32) -> String {
    format!("broker-{broker_id}.json")
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Writer {
    /// The fingerprint of its key; `None` without a secret.
    pub key_id: Option<u64>,
    /// A random id that changes with each start.
    #[serde(default, with = "member::lenient", skip_serializing_if = "Option::is_none")]
    pub process: Option<Uuid>,
    /// The time between two of its writes.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub interval_ms: Option<i64>,
    /// The last offset of the metadata log that it had applied.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Option::is_none")]
    pub metadata_offset: Option<i64>,
}

impl Writer {
    pub fn encode(self) -> Document {
        Document::of(&self)
    }

    /// Also returns when it was written.
    ///
    /// # Errors
    /// [`BackupFault`]
    pub fn decode(object: &[u8]) -> Result<(Writer, i64), BackupFault> {
        document::decode(object)
    }
}
