//! Each JSON object of a backup is `{"version":1,"time_ms":...,"content":{...}}`. Readers ignore unknown members.

use bytes::Bytes;
use klamm_records::crc::crc32c;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use crate::objects::Layout;
use crate::store::{StoreFault, StoreFaultKind};

const VERSION: i64 = 1;

/// Why an object of a backup cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BackupFault {
    #[error("the object is malformed")]
    Malformed,
    #[error("the object has version {0}, which needs a later release of Klamm")]
    UnknownVersion(i64),
}

/// The content of an object, without its time.
pub struct Document {
    content: String,
    /// Shows whether the content has changed.
    pub checksum: u32,
}

impl Document {
    pub(super) fn new(content: &Value) -> Document {
        let content = content.to_string();
        Document { checksum: crc32c(content.as_bytes()), content }
    }

    pub(super) fn of(content: &impl Serialize) -> Document {
        Document::new(&to_json(content))
    }

    /// The bytes to store: the content, wrapped with the version and the time of the backup.
    pub fn into_object(self, time_ms: i64) -> Bytes {
        format!("{{\"version\":{VERSION},\"time_ms\":{time_ms},\"content\":{}}}\n", self.content).into()
    }
}

/// Checks the version of an object, and returns its members `content` and `time_ms`.
pub(super) fn decode_envelope(object: &[u8]) -> Result<(Value, i64), BackupFault> {
    let mut json: Value = serde_json::from_slice(object).map_err(|_| BackupFault::Malformed)?;
    match (json["version"].as_i64(), json["time_ms"].as_i64()) {
        (Some(VERSION), Some(time_ms)) => Ok((json["content"].take(), time_ms)),
        (Some(VERSION) | None, _) => Err(BackupFault::Malformed),
        (Some(version), _) => Err(BackupFault::UnknownVersion(version)),
    }
}

/// The content and the time of an object.
pub(super) fn decode<T: DeserializeOwned>(object: &[u8]) -> Result<(T, i64), BackupFault> {
    let (content, time_ms) = decode_envelope(object)?;
    Ok((from_json(content)?, time_ms))
}

/// A [`Value`] sorts its members by name, so the bytes of an object do not depend on the order of a struct's fields.
pub(super) fn to_json(content: &impl Serialize) -> Value {
    serde_json::to_value(content).expect("the keys of all maps are texts")
}

/// The message of serde is dropped, because it may quote a secret.
pub(super) fn from_json<T: DeserializeOwned>(content: Value) -> Result<T, BackupFault> {
    serde_json::from_value(content).map_err(|_| BackupFault::Malformed)
}

pub(super) fn object(members: impl Iterator<Item = (String, Value)>) -> Value {
    let mut object = Map::new();
    object.extend(members);
    Value::Object(object)
}

pub(super) fn text(json: &Value) -> Option<String> {
    json.as_str().map(str::to_owned)
}

pub(super) fn number<T: TryFrom<i64>>(json: &Value) -> Option<T> {
    json.as_i64()?.try_into().ok()
}

impl BackupFault {
    /// The fault of the object with this key.
    pub fn at(self, layout: &Layout, key: &str) -> StoreFault {
        let location = format!("{}{key}", layout.root);
        StoreFault { kind: StoreFaultKind::Damaged, location, cause: self.to_string() }
    }
}

/// Reads each element of an array.
pub(super) fn list<T>(json: &Value, read: impl Fn(&Value) -> Option<T>) -> Option<Vec<T>> {
    json.as_array()?.iter().map(read).collect()
}
