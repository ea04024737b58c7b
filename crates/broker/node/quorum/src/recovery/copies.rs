//! Reads a copy of the metadata log without changing it. Of a damaged copy, the part before the damage is used.

use std::path::{Path, PathBuf};

use klamm_log::directory::metadata_dir::{self, SNAPSHOT_MAX_BYTES};
use klamm_log::directory::segments::Segments;
use klamm_log::files::log_files::{dir_exists, read_file};
use klamm_log::format::snapshot_name::SnapshotFile;
use klamm_log::format::{meta_properties, quorum_state};
use klamm_log::{Disk, DiskFault, DiskOp, LogFault, MetaProperties, SnapshotId};
use klamm_metadata::recovery::{Replica, ReplicaBuilder};
use klamm_metadata::{batch, snapshot};
use klamm_node_host::fault::LoadFault;

use super::fault::RecoveryFault;
use crate::raft_client::snapshots::provenance_of;

/// A copy of the metadata log, and where it is from.
#[derive(Debug)]
pub struct MetadataCopy {
    /// The directory with the segments and snapshots.
    pub dir: PathBuf,
    /// The node that it has belonged to.
    pub node_id: Option<i32>,
    pub replica: Replica,
    /// What could not be read.
    pub damage: Vec<LoadFault>,
}

/// Reads the copy that an operator has named: a log directory, or a directory of the metadata log in one.
pub fn read_named(disk: &dyn Disk, named: &Path, cluster_id: &str) -> Result<MetadataCopy, RecoveryFault> {
    disk.list(named).map_err(|source| LogFault::from(DiskFault::new(DiskOp::List, named, source)))?;
    let (identity, dir) = match read_identity(disk, named)? {
        Some(identity) => (identity, named.join(metadata_dir::DIR_NAME)),
        None => {
            let of_parent = named.parent().map(|parent| read_identity(disk, parent)).transpose()?;
            let identity = of_parent.flatten().ok_or(RecoveryFault::Unidentified { dir: named.into() })?;
            (identity, named.to_owned())
        }
    };
    if identity.cluster_id.as_deref() != Some(cluster_id) {
        let found = identity.cluster_id.unwrap_or_default();
        return Err(RecoveryFault::OtherCluster {
            dir: named.into(),
            found,
            expected: cluster_id.to_owned(),
        });
    }
    let copy = read(disk, &dir, identity.node_id)?;
    match copy.replica.is_empty() && copy.damage.is_empty() {
        true => Err(RecoveryFault::NoMetadata { dir: named.into() }),
        false => Ok(copy),
    }
}

fn read_identity(disk: &dyn Disk, log_dir: &Path) -> Result<Option<MetaProperties>, LogFault> {
    let path = log_dir.join(meta_properties::FILE_NAME);
    let Some(bytes) = read_file(disk, &path, meta_properties::BYTES_MAX)? else { return Ok(None) };
    meta_properties::decode(&bytes).map(Some).map_err(|why| LogFault::malformed(path, why))
}

/// Reads the newest intact snapshot, and the log after it. A missing directory is an empty copy.
pub fn read(disk: &dyn Disk, dir: &Path, node_id: Option<i32>) -> Result<MetadataCopy, LogFault> {
    let mut builder = ReplicaBuilder::default();
    let mut damage = Vec::new();
    let mut snapshot_end = 0;
    if dir_exists(disk, dir)? {
        for id in snapshots(disk, dir)?.into_iter().rev() {
            match read_snapshot(disk, dir, id) {
                Ok(loaded) => {
                    builder = loaded;
                    snapshot_end = id.end_offset;
                    break;
                }
                Err(fault) => damage.push(fault),
            }
        }
        damage.extend(read_log(disk, dir, snapshot_end, &mut builder).err());
    }
    let committed_end = metadata_dir::committed_end(disk, dir);
    let mut replica = builder.finish(committed_end);
    replica.known_epoch = known_epoch(disk, dir).unwrap_or(0);
    if replica.end.offset < committed_end {
        damage.push(LoadFault::Short { end_offset: replica.end.offset, committed_end });
    }
    Ok(MetadataCopy { dir: dir.to_owned(), node_id, replica, damage })
}

/// The epoch in `quorum-state`. A copy is usable without that file.
fn known_epoch(disk: &dyn Disk, dir: &Path) -> Option<i32> {
    let bytes = read_file(disk, &dir.join(quorum_state::FILE_NAME), quorum_state::BYTES_MAX).ok()??;
    Some(quorum_state::decode(&bytes).ok()?.leader_epoch)
}

/// The complete snapshots, oldest first, without the one that formatting writes.
fn snapshots(disk: &dyn Disk, dir: &Path) -> Result<Vec<SnapshotId>, LogFault> {
    let entries = disk.list(dir).map_err(|source| DiskFault::new(DiskOp::List, dir, source))?;
    let whole = entries.iter().filter_map(|entry| match SnapshotFile::parse(&entry.name) {
        Some(SnapshotFile::Whole(id)) if id.end_offset > 0 => Some(id),
        _ => None,
    });
    let mut ids: Vec<SnapshotId> = whole.collect();
    ids.sort();
    Ok(ids)
}

fn read_snapshot(disk: &dyn Disk, dir: &Path, id: SnapshotId) -> Result<ReplicaBuilder, LoadFault> {
    let bytes = read_file(disk, &dir.join(id.file_name()), SNAPSHOT_MAX_BYTES)?.unwrap_or_default();
    let content = snapshot::read(&bytes).map_err(|fault| LoadFault::Snapshot { id, fault })?;
    ReplicaBuilder::with_snapshot(provenance_of(id, &content), content)
        .map_err(|fault| LoadFault::Replay { base_offset: id.end_offset, fault })
}

/// Adds the batches up to the first damage after `snapshot_end`. Earlier batches serve only to compare copies, so their
/// damage does not matter.
fn read_log(
    disk: &dyn Disk,
    dir: &Path,
    snapshot_end: i64,
    builder: &mut ReplicaBuilder,
) -> Result<(), LoadFault> {
    let segments = Segments::open(disk, dir)?;
    segments.each_batch(snapshot_end - 1, |bytes| {
        let base_offset = bytes.first_chunk().map_or(0, |offset| i64::from_be_bytes(*offset));
        match batch::decode(bytes) {
            Ok((batch, _)) => builder.add(batch).map_err(|fault| LoadFault::Replay { base_offset, fault }),
            Err(_) if base_offset < snapshot_end => Ok(()),
            Err(fault) => Err(LoadFault::Batch(fault)),
        }
    })
}
