//! Keeps each catalogue in a file of the first usable log directory. The file only saves time: the leader of the metadata
//! partition confirms its position and epoch like those of any reader, and without it the partition is replayed.

use std::future::poll_fn;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::Poll;

use klamm_log::files::log_files::{read_file, rename_temporary, write_temporary};
use klamm_log::{DiskFault, DiskOp};
use klamm_remote::Catalogue;
use klamm_remote::catalogue::snapshot::Snapshot;

use crate::broker::ReplicaManager;
use crate::host::events::RemoteEvent;
use crate::partitions::Directory;
use crate::partitions::remote::{Feed, FeedState};

/// A snapshot follows this number of records, and one more for every four segments in the last one.
const RECORDS_MIN: i64 = 32;
const SEGMENTS_PER_RECORD: usize = 4;
const FILE_BYTES_MAX: u64 = 1 << 30;
/// A disk that hangs must not stop the partitions of the others.
const READ_MS_MAX: i64 = 10_000;

/// Fills a feed that has not read anything. `leader_epoch` is that of its partition.
pub async fn load(replicas: &ReplicaManager, feed: &Feed, leader_epoch: i32) {
    feed.state.lock().snapshot_due = RECORDS_MIN;
    let Some((directory, path)) = place(replicas, feed) else { return };
    let disk = directory.log_dir.disk().clone();
    let own_path = path.clone();
    let read =
        move || read_file(&*disk, &own_path, FILE_BYTES_MAX).map(|it| it.map(|file| Snapshot::decode(&file)));
    let mut reading = pin!(directory.reads.run_own(read));
    let mut limit = pin!(replicas.common.sleep(READ_MS_MAX));
    let found = poll_fn(|context| match reading.as_mut().poll(context) {
        Poll::Pending => limit.as_mut().poll(context).map(|()| None),
        ready => ready.map(Some),
    });
    let found = found.await;
    let is_read = matches!(found, Some(Ok(_)));
    let cause = match found {
        None => format!("{} was not read within {READ_MS_MAX} ms", path.display()),
        Some(Err(fault)) => fault.to_string(),
        Some(Ok(None)) => return,
        Some(Ok(Some(None))) => format!("{} is incomplete or has an unknown format", path.display()),
        // The metadata topic was deleted and created again.
        Some(Ok(Some(Some(snapshot)))) if snapshot.of != feed.id => return replace(replicas, feed, None),
        Some(Ok(Some(Some(snapshot)))) if snapshot.last_epoch > leader_epoch => {
            format!("{} has a later leader epoch than the cluster's metadata", path.display())
        }
        Some(Ok(Some(Some(Snapshot { position, last_epoch, catalogue, .. })))) => {
            let mut state = feed.state.lock();
            state.snapshot_due = position.saturating_add(interval(&catalogue));
            state.catalogue = catalogue;
            state.position = position;
            state.last_epoch = Some(last_epoch);
            state.is_from_snapshot = true;
            return;
        }
    };
    replicas.common.log(RemoteEvent::NoSnapshot { cause });
    if is_read {
        replace(replicas, feed, None);
    }
}

/// Begins to write the file if that is due.
pub fn save(replicas: &ReplicaManager, feed: &Feed) {
    let is_due = |state: &FeedState| state.position >= state.snapshot_due;
    if !is_due(&feed.state.lock()) || lacks_space(replicas, feed) {
        return;
    }
    let mut state = feed.state.lock();
    let Some(last_epoch) = state.last_epoch else { return };
    state.snapshot_due = state.position.saturating_add(interval(&state.catalogue));
    let snapshot =
        Snapshot { of: feed.id, position: state.position, last_epoch, catalogue: state.catalogue.clone() };
    drop(state);
    replace(replicas, feed, Some(snapshot));
}

/// Whether the directory is full. Logs the first snapshot that this delays, once for all catalogues.
fn lacks_space(replicas: &ReplicaManager, feed: &Feed) -> bool {
    let (Some(storage), Some((directory, _))) = (&replicas.remote, place(replicas, feed)) else {
        return false;
    };
    let is_full = directory.space.is_full();
    if !storage.delays_snapshots.swap(is_full, Relaxed) && is_full {
        let cause =
            format!("no snapshot of the catalogue is written while {} is full", directory.path().display());
        replicas.common.log(RemoteEvent::NoSnapshot { cause });
    }
    is_full
}

/// Forgets all that was read, also in the file, and continues at `position`.
pub fn reset(replicas: &ReplicaManager, feed: &Feed, position: i64) {
    let mut state = feed.state.lock();
    let snapshot_due = position.saturating_add(RECORDS_MIN);
    *state = FeedState { begun: state.begun, position, snapshot_due, ..FeedState::default() };
    drop(state);
    replace(replicas, feed, None);
}

/// Begins to write or remove the file. It is not synced, because it has a checksum.
fn replace(replicas: &ReplicaManager, feed: &Feed, snapshot: Option<Snapshot>) {
    let Some((directory, path)) = place(replicas, feed) else { return };
    let common = replicas.common.clone();
    let disk = directory.log_dir.disk().clone();
    let work = move || match snapshot {
        Some(snapshot) => write_temporary(&*disk, &path, &snapshot.encode(), false)
            .and_then(|()| rename_temporary(&*disk, &path)),
        None => match disk.remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(DiskFault::new(DiskOp::Remove, path, error))
            }
            _ => Ok(()),
        },
    };
    replicas.common.host.tasks.spawn(Box::pin(async move {
        if let Err(fault) = directory.reads.run_own(work).await {
            common.log(RemoteEvent::NoSnapshot { cause: fault.to_string() });
        }
    }));
}

fn interval(catalogue: &Catalogue) -> i64 {
    let segments: usize = catalogue.partitions().map(|it| it.iter().len()).sum();
    RECORDS_MIN + (segments / SEGMENTS_PER_RECORD) as i64
}

/// Without its suffix, the name could be that of a partition's directory.
fn place(replicas: &ReplicaManager, feed: &Feed) -> Option<(Arc<Directory>, PathBuf)> {
    let directory = replicas.directories.iter().find(|it| !it.is_offline() && !it.is_stalled())?;
    Some((
        directory.clone(),
        directory.path().join(format!("klamm-remote-catalogue-{}.snapshot", feed.id.partition)),
    ))
}
