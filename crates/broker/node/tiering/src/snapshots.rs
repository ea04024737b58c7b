//! Keeps each catalogue in a file of the first usable log directory. The file only saves time: the leader of the metadata
//! partition confirms its position and epoch like those of any reader, and without it the partition is
//! replayed.

use std::future::poll_fn;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::Poll;

use klamm_log::files::log_files::{read_file, rename_temporary, write_temporary};
use klamm_log::{DiskFault, DiskOp};
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Directory;
use klamm_node_data::partitions::remote::{CatalogueReader, CatalogueState};
use klamm_node_host::events::RemoteEvent;
use klamm_remote::Catalogue;
use klamm_remote::catalogue::snapshot::Snapshot;

/// A snapshot follows this number of records, and one more for every four segments in the last one.
const RECORDS_MIN: i64 = 32;
const SEGMENTS_PER_RECORD: usize = 4;
const FILE_BYTES_MAX: u64 = 1 << 30;
/// A disk that hangs must not stop the partitions of the others.
const READ_MS_MAX: i64 = 10_000;

/// The result of reading the file.
enum SnapshotFile {
    Missing,
    Unreadable { cause: String },
    Malformed,
    Decoded(Snapshot),
}

/// Fills a reader that has not read anything. `leader_epoch` is that of its partition.
pub async fn load(replicas: &LocalReplicas, reader: &CatalogueReader, leader_epoch: i32) {
    reader.state.lock().snapshot_due = RECORDS_MIN;
    let Some((directory, path)) = location(replicas, reader) else { return };
    let disk = directory.log_dir.disk().clone();
    let path_to_read = path.clone();
    let read = move || match read_file(&*disk, &path_to_read, FILE_BYTES_MAX) {
        Ok(Some(bytes)) => Snapshot::decode(&bytes).map_or(SnapshotFile::Malformed, SnapshotFile::Decoded),
        Ok(None) => SnapshotFile::Missing,
        Err(fault) => SnapshotFile::Unreadable { cause: fault.to_string() },
    };
    let mut reading = pin!(directory.reads.run_own(read));
    let mut timeout = pin!(replicas.common.sleep(READ_MS_MAX));
    let file_unless_timed_out = poll_fn(|context| match reading.as_mut().poll(context) {
        Poll::Ready(file) => Poll::Ready(Some(file)),
        Poll::Pending => timeout.as_mut().poll(context).map(|()| None),
    });
    let file = file_unless_timed_out.await;

    // A file that was read and is useless is removed. One that could not be read may be intact.
    let report = |cause: String| replicas.common.log(RemoteEvent::NoSnapshot { cause });
    match file {
        None => report(format!("{} was not read within {READ_MS_MAX} ms", path.display())),
        Some(SnapshotFile::Unreadable { cause }) => report(cause),
        Some(SnapshotFile::Missing) => {}
        Some(SnapshotFile::Malformed) => {
            report(format!("{} is incomplete or has an unknown format", path.display()));
            replace(replicas, reader, None);
        }
        // The metadata topic was deleted and created again.
        Some(SnapshotFile::Decoded(snapshot)) if snapshot.of != reader.id => replace(replicas, reader, None),
        Some(SnapshotFile::Decoded(snapshot)) if snapshot.last_epoch > leader_epoch => {
            report(format!("{} has a later leader epoch than the cluster's metadata", path.display()));
            replace(replicas, reader, None);
        }
        Some(SnapshotFile::Decoded(snapshot)) => continue_from(reader, snapshot),
    }
}

fn continue_from(reader: &CatalogueReader, snapshot: Snapshot) {
    let Snapshot { position, last_epoch, catalogue, .. } = snapshot;
    let mut state = reader.state.lock();
    state.snapshot_due = position.saturating_add(interval(&catalogue));
    state.catalogue = catalogue;
    state.position = position;
    state.last_epoch = Some(last_epoch);
    state.is_from_snapshot = true;
}

/// Begins to write the file if that is due.
pub fn save(replicas: &LocalReplicas, reader: &CatalogueReader) {
    let state = reader.state.lock();
    let is_due = state.position >= state.snapshot_due;
    drop(state);
    if !is_due || lacks_space(replicas, reader) {
        return;
    }
    let mut state = reader.state.lock();
    let Some(last_epoch) = state.last_epoch else { return };
    state.snapshot_due = state.position.saturating_add(interval(&state.catalogue));
    let snapshot =
        Snapshot { of: reader.id, position: state.position, last_epoch, catalogue: state.catalogue.clone() };
    drop(state);
    replace(replicas, reader, Some(snapshot));
}

/// Whether the directory is full. Logs the first snapshot that this delays, once for all catalogues.
fn lacks_space(replicas: &LocalReplicas, reader: &CatalogueReader) -> bool {
    let Some(storage) = replicas.remote() else { return false };
    let Some((directory, _)) = location(replicas, reader) else { return false };
    let is_full = directory.space.is_full();
    let was_full = storage.delays_snapshots.swap(is_full, Relaxed);
    if is_full && !was_full {
        let cause =
            format!("no snapshot of the catalogue is written while {} is full", directory.path().display());
        replicas.common.log(RemoteEvent::NoSnapshot { cause });
    }
    is_full
}

/// Forgets all that was read, also in the file, and continues at `position`.
pub fn reset(replicas: &LocalReplicas, reader: &CatalogueReader, position: i64) {
    let mut state = reader.state.lock();
    let snapshot_due = position.saturating_add(RECORDS_MIN);
    *state = CatalogueState {
        reads_begun: state.reads_begun,
        position,
        snapshot_due,
        ..CatalogueState::default()
    };
    drop(state);
    replace(replicas, reader, None);
}

/// Begins to write or remove the file. It is not synced, because it has a checksum.
fn replace(replicas: &LocalReplicas, reader: &CatalogueReader, snapshot: Option<Snapshot>) {
    let Some((directory, path)) = location(replicas, reader) else { return };
    let common = replicas.common.clone();
    let disk = directory.log_dir.disk().clone();
    let work = move || match snapshot {
        Some(snapshot) => {
            let is_synced = false;
            write_temporary(&*disk, &path, &snapshot.encode(), is_synced)?;
            rename_temporary(&*disk, &path)
        }
        None => match disk.remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(DiskFault::new(DiskOp::Remove, path, error))
            }
            _ => Ok(()),
        },
    };
    replicas.common.host.tiering_tasks.spawn(Box::pin(async move {
        if let Err(fault) = directory.reads.run_own(work).await {
            common.log(RemoteEvent::NoSnapshot { cause: fault.to_string() });
        }
    }));
}

/// Number of records between a snapshot of this catalogue and the next. Larger catalogues are written less
/// often.
fn interval(catalogue: &Catalogue) -> i64 {
    let segments: usize = catalogue.partitions().map(|segments| segments.iter().len()).sum();
    RECORDS_MIN + (segments / SEGMENTS_PER_RECORD) as i64
}

/// The directory and the path of the file; `None` if no directory is usable.
fn location(replicas: &LocalReplicas, reader: &CatalogueReader) -> Option<(Arc<Directory>, PathBuf)> {
    let directory = replicas.working_directory()?;
    // Without its suffix, the name could be that of a partition's directory.
    let name = format!("klamm-remote-catalogue-{}.snapshot", reader.id.partition);
    Some((directory.clone(), directory.path().join(name)))
}
