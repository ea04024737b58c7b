//! Keeps each catalogue in a file of the first usable log directory. The file only saves time: the leader of the metadata
//! partition confirms its position and epoch like those of any reader, and without it the partition is replayed.

use std::path::PathBuf;
use std::sync::Arc;

use klamm_log::files::log_files::{read_file, write_file};
use klamm_remote::Catalogue;
use klamm_remote::catalogue::snapshot::Snapshot;

use crate::broker::ReplicaManager;
use crate::host::events::RemoteEvent;
use crate::partitions::Directory;
use crate::partitions::remote::Feed;

/// A snapshot follows this number of records, and one more for every four segments in the last one.
const RECORDS_MIN: i64 = 32;
const SEGMENTS_PER_RECORD: usize = 4;
const FILE_BYTES_MAX: u64 = 1 << 30;

/// Fills a feed that has not read anything. `leader_epoch` is that of its partition.
pub async fn load(replicas: &ReplicaManager, feed: &Feed, leader_epoch: i32) {
    feed.state.lock().snapshot_due = RECORDS_MIN;
    let Some((directory, path)) = place(replicas, feed) else { return };
    let (disk, own_path) = (directory.log_dir.disk().clone(), path.clone());
    let read =
        move || read_file(&*disk, &own_path, FILE_BYTES_MAX).map(|it| it.map(|file| Snapshot::decode(&file)));
    let cause = match directory.reads.run_own(read).await {
        Ok(Some(Some(it))) if it.of == feed.id && it.last_epoch > leader_epoch => {
            format!("{} has a later leader epoch than the cluster's metadata", path.display())
        }
        Ok(Some(Some(Snapshot { of, position, last_epoch, catalogue }))) if of == feed.id => {
            let mut state = feed.state.lock();
            state.snapshot_due = position.saturating_add(interval(&catalogue));
            (state.catalogue, state.position, state.last_epoch) = (catalogue, position, Some(last_epoch));
            return;
        }
        // There is none, or it belongs to a deleted topic.
        Ok(None | Some(Some(_))) => return,
        Ok(Some(None)) => format!("{} is incomplete or has an unknown format", path.display()),
        Err(fault) => fault.to_string(),
    };
    replicas.common.log(RemoteEvent::NoSnapshot { cause });
}

/// Begins to write the file if that is due. It is not synced, because it has a checksum.
pub fn save(replicas: &ReplicaManager, feed: &Feed) {
    let snapshot = {
        let mut state = feed.state.lock();
        let Some(last_epoch) = state.last_epoch.filter(|_| state.position >= state.snapshot_due) else {
            return;
        };
        state.snapshot_due = state.position.saturating_add(interval(&state.catalogue));
        Snapshot { of: feed.id, position: state.position, last_epoch, catalogue: state.catalogue.clone() }
    };
    let Some((directory, path)) = place(replicas, feed).filter(|(it, _)| !it.space.is_full()) else { return };
    let (common, disk) = (replicas.common.clone(), directory.log_dir.disk().clone());
    replicas.common.host.tasks.spawn(Box::pin(async move {
        let write = move || write_file(&*disk, &path, &snapshot.encode(), false);
        if let Err(fault) = directory.reads.run_own(write).await {
            common.log(RemoteEvent::NoSnapshot { cause: fault.to_string() });
        }
    }));
}

fn interval(catalogue: &Catalogue) -> i64 {
    let segments: usize = catalogue.partitions().map(|it| it.iter().len()).sum();
    RECORDS_MIN + (segments / SEGMENTS_PER_RECORD) as i64
}

fn place(replicas: &ReplicaManager, feed: &Feed) -> Option<(Arc<Directory>, PathBuf)> {
    let directory = replicas.directories.iter().find(|it| !it.is_offline() && !it.is_stalled())?;
    Some((directory.clone(), directory.path().join(format!("remote-catalogue-{}", feed.id.partition))))
}
