//! Names and contents of the objects of a segment, as two plug-ins of Kafka have them.
//!
//! ```text
//! Aiven               {prefix}{topic}-{topic id}/{partition}/{start}-{segment id}.{log,indexes,rsm-manifest}
//! LocalTieredStorage  kafka-tiered-storage/{topic}-{partition}-{topic id}/{start}-{segment id}.{log,index,...}
//! ```
//! The start has 20 digits. The last object of an upload is the first to be deleted, so it shows that the
//! others exist.
//!
//! * [`manifest`] – where the indexes and the compressed chunks are; `chunks` – compression
//! * [`upload`] – the requests that copy a segment; [`load`] – those that read a part of it

mod chunks;
pub mod load;
pub mod manifest;
#[cfg(test)]
mod tests;
pub mod upload;

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Reader};
use klamm_settings::remote::{LayoutSettings, StoreSettings};

use crate::segment::{RemotePartition, RemoteSegment, SegmentState};
use crate::store::StoreRequest;
pub use manifest::IndexKind;

/// The beginning of all keys of `LocalTieredStorage`.
pub const LOCAL_PREFIX: &str = "kafka-tiered-storage/";
pub const LOG: &str = "log";
pub const INDEXES: &str = "indexes";
pub const MANIFEST: &str = "rsm-manifest";

/// The layout of a store.
#[derive(Clone, Debug)]
pub struct Layout {
    pub settings: LayoutSettings,
    /// What precedes a key in messages, such as `s3://archive/`.
    pub root: String,
}

impl Layout {
    pub fn new(store: &StoreSettings) -> Layout {
        let root = store.backend.root();
        Layout { settings: store.layout.clone(), root }
    }

    /// The configured beginning of all keys.
    pub fn prefix(&self) -> &str {
        match &self.settings {
            LayoutSettings::Aiven { key_prefix, .. } => key_prefix,
            LayoutSettings::LocalTieredStorage => "",
        }
    }

    /// The beginning of the keys of a partition's segments, unless they have stored other names.
    pub fn folder(&self, partition: &RemotePartition) -> String {
        match &self.settings {
            LayoutSettings::Aiven { key_prefix, .. } => format!("{key_prefix}{}", aiven_folder(partition)),
            LayoutSettings::LocalTieredStorage => {
                format!("{LOCAL_PREFIX}{partition}-{}/", partition.id.topic_id)
            }
        }
    }

    /// The key of the object with this suffix.
    pub fn key(&self, partition: &RemotePartition, segment: &RemoteSegment, suffix: &str) -> String {
        let name = format!("{:020}-{}", segment.start, segment.id);
        let LayoutSettings::Aiven { key_prefix, .. } = &self.settings else {
            return format!("{}{name}.{suffix}", self.folder(partition));
        };
        let stored = match &segment.custom_metadata {
            // Metadata that another plug-in has written cannot be decoded, and names no objects.
            Some(custom_metadata) => stored_names(custom_metadata).unwrap_or_default(),
            None => StoredNames::default(),
        };
        let prefix = stored.prefix.as_ref().unwrap_or(key_prefix);
        let path = stored.path.unwrap_or_else(|| aiven_folder(partition) + &name);
        format!("{prefix}{path}.{suffix}")
    }

    /// The suffixes of the objects that every segment has.
    pub fn required_suffixes(&self) -> Vec<&'static str> {
        let required = IndexKind::ALL.into_iter().filter(|kind| *kind != IndexKind::Transactions);
        match self.settings {
            LayoutSettings::Aiven { .. } => vec![LOG, INDEXES, MANIFEST],
            LayoutSettings::LocalTieredStorage => required.map(IndexKind::suffix).chain([LOG]).collect(),
        }
    }

    /// The requests that delete a segment, in order.
    pub fn deletions(&self, partition: &RemotePartition, segment: &RemoteSegment) -> Vec<StoreRequest> {
        let suffixes = match self.settings {
            LayoutSettings::Aiven { .. } => vec![MANIFEST, INDEXES, LOG],
            LayoutSettings::LocalTieredStorage => {
                IndexKind::IN_FILES.iter().rev().map(|kind| kind.suffix()).chain([LOG]).collect()
            }
        };
        // A segment in the state `Deleting` may never have been complete.
        let aborts_uploads = segment.state != SegmentState::Copied;
        let request =
            |suffix| StoreRequest::Delete { key: self.key(partition, segment, suffix), aborts_uploads };
        suffixes.into_iter().map(request).collect()
    }
}

fn aiven_folder(RemotePartition { topic, id }: &RemotePartition) -> String {
    format!("{topic}-{}/{}/", id.topic_id, id.partition)
}

/// The parts of a key that Aiven's plug-in may keep in the custom metadata of a segment. They replace the
/// usual ones.
#[derive(Default)]
struct StoredNames {
    prefix: Option<String>,
    path: Option<String>,
}

/// The custom metadata of Aiven's plug-in consists of tagged fields.
fn stored_names(custom_metadata: &[u8]) -> Result<StoredNames, DecodeError> {
    const PREFIX_TAG: u32 = 1;
    const PATH_TAG: u32 = 2;
    let mut reader = Reader::new(Bytes::copy_from_slice(custom_metadata));
    let mut names = StoredNames::default();
    for _ in 0..reader.unsigned_varint()? {
        let tag = reader.unsigned_varint()?;
        let len = reader.unsigned_varint()?;
        let mut field = Reader::new(reader.slice(len as usize)?);
        let name = match tag {
            PREFIX_TAG => &mut names.prefix,
            PATH_TAG => &mut names.path,
            _ => continue,
        };
        if let Ok(Some(len)) = field.compact_length() {
            *name = Some(String::from_utf8_lossy(field.take(len)?).into_owned());
        }
    }
    Ok(names)
}
