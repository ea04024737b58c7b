//! `klamm-recovered-metadata` in a log directory: the snapshot that replaces its metadata log. The file exists only while
//! `klamm quorum recover` runs, or after that was interrupted.
//!
//! It has the snapshot's end offset in eight bytes, its epoch in four, and then its batches.

use super::snapshot_name::SnapshotId;

pub const FILE_NAME: &str = "klamm-recovered-metadata";

pub fn encode(id: SnapshotId, snapshot: &[u8]) -> Vec<u8> {
    [&id.end_offset.to_be_bytes()[..], &id.epoch.to_be_bytes(), snapshot].concat()
}

/// `None` for a file that is too short. The batches have their own checksums.
pub fn decode(bytes: &[u8]) -> Option<(SnapshotId, &[u8])> {
    let (end_offset, rest) = bytes.split_first_chunk()?;
    let (epoch, snapshot) = rest.split_first_chunk()?;
    let id = SnapshotId { end_offset: i64::from_be_bytes(*end_offset), epoch: i32::from_be_bytes(*epoch) };
    Some((id, snapshot))
}
