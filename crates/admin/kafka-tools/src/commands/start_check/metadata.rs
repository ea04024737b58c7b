//! The newest metadata in a log directory that another process may be writing (Kafka: `MetadataLoader`).

use std::path::Path;

use klamm_log::directory::metadata_dir;
use klamm_log::directory::segments::{Segments, repeated};
use klamm_log::disk::Disk;
use klamm_log::files::log_files::{dir_exists, read_file};
use klamm_log::format::snapshot_name::SnapshotFile;
use klamm_log::{DiskFault, DiskOp, LogFault, SnapshotId};
use klamm_metadata::batch::{self, MetadataBatchFault};
use klamm_metadata::image::Provenance;
use klamm_metadata::snapshot::{self, SnapshotContent, SnapshotFault};
use klamm_metadata::{ImageHistory, MetadataImage, ReplayFault};

/// Why the metadata cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum MetadataFault {
    #[error("{0}")]
    Log(LogFault),
    #[error("{}: {fault}", .id.file_name())]
    Snapshot { id: SnapshotId, fault: SnapshotFault },
    #[error("{0}")]
    Batch(MetadataBatchFault),
    #[error("record batch at offset {offset}: {fault}")]
    Replay { offset: i64, fault: ReplayFault },
}

impl From<LogFault> for MetadataFault {
    fn from(fault: LogFault) -> MetadataFault {
        MetadataFault::Log(fault)
    }
}

/// The image after the newest snapshot and all records behind it; `None` if `log_dir` has no metadata log.
///
/// # Errors
/// [`MetadataFault`]
pub fn image(disk: &dyn Disk, log_dir: &Path) -> Result<Option<MetadataImage>, MetadataFault> {
    let dir = log_dir.join(metadata_dir::DIR_NAME);
    if !dir_exists(disk, &dir).map_err(LogFault::from)? {
        return Ok(None);
    }
    // The segments come first: those after the newest snapshot are then among them.
    let segments = Segments::open(disk, &dir)?;
    let newest = repeated(|| newest_snapshot(disk, &dir))?;
    let mut images = ImageHistory::default();
    let mut next = 0;
    if let Some((id, bytes)) = newest {
        let content = snapshot::read(&bytes).map_err(|fault| MetadataFault::Snapshot { id, fault })?;
        let replayed = images.load_snapshot(provenance(id), records(content));
        replayed.map_err(|fault| MetadataFault::Replay { offset: id.end_offset, fault })?;
        next = id.end_offset;
    }
    segments.each_batch(next, |bytes| {
        let (batch, _) = batch::decode(bytes).map_err(MetadataFault::Batch)?;
        let offset = batch.stamp.base_offset;
        if batch.last_offset < next {
            return Ok(());
        }
        images.load_decoded(batch).map_err(|fault| MetadataFault::Replay { offset, fault })
    })?;
    Ok(Some(images.settled().clone()))
}

fn newest_snapshot(disk: &dyn Disk, dir: &Path) -> Result<Option<(SnapshotId, Vec<u8>)>, LogFault> {
    let entries = disk.list(dir).map_err(|source| DiskFault::new(DiskOp::List, dir, source))?;
    let ids = entries.iter().filter_map(|entry| match SnapshotFile::parse(&entry.name) {
        Some(SnapshotFile::Whole(id)) => Some(id),
        _ => None,
    });
    let Some(id) = ids.max() else { return Ok(None) };
    let path = dir.join(id.file_name());
    let deleted = || DiskFault::new(DiskOp::Open, &*path, std::io::ErrorKind::NotFound.into());
    let bytes = read_file(disk, &path, metadata_dir::SNAPSHOT_MAX_BYTES)?.ok_or_else(deleted)?;
    Ok(Some((id, bytes)))
}

/// The provenance of a snapshot. That may be the one that formatting writes (end offset 0): a directory that was never
/// started has no other records.
fn provenance(id: SnapshotId) -> Provenance {
    Provenance {
        last_contained_offset: id.end_offset - 1,
        last_contained_epoch: id.epoch,
        last_contained_log_time_ms: -1,
    }
}

fn records(content: SnapshotContent) -> impl Iterator<Item = klamm_metadata::MetadataRecord> {
    content.records.into_iter().map(|versioned| versioned.record)
}

#[cfg(test)]
mod tests {
    use klamm_log::disk::sim::SimDisk;
    use klamm_log::files::log_files::write_file;
    use klamm_metadata::not_applied;
    use klamm_settings::Settings;

    use super::*;

    /// Written by Kafka 4.4.0: crates/broker/metadata/tests/data/README.md.
    const LOG: &[u8] = include_bytes!("../../../../../broker/metadata/tests/data/jvm-4.4.0-kept.log");
    const SNAPSHOTS: [(&str, &[u8]); 2] = [
        (
            "00000000000000000036-0000000001.checkpoint",
            include_bytes!("../../../../../broker/metadata/tests/data/jvm-4.4.0-kept-36.checkpoint"),
        ),
        (
            "00000000000000000064-0000000001.checkpoint",
            include_bytes!("../../../../../broker/metadata/tests/data/jvm-4.4.0-kept-64.checkpoint"),
        ),
    ];

    fn image_of(log: &[u8], snapshots: &[(&str, &[u8])]) -> MetadataImage {
        let disk = SimDisk::new();
        let dir = Path::new("/data").join(metadata_dir::DIR_NAME);
        disk.create_dir(&dir).expect("created");
        for (name, bytes) in [("00000000000000000000.log", log)].iter().chain(snapshots) {
            write_file(&disk, &dir.join(name), bytes, false).expect("written");
        }
        let image = image(&disk, Path::new("/data")).expect("readable").expect("a log");
        MetadataImage { provenance: Provenance::EMPTY, ..image }
    }

    #[test]
    fn the_image_is_the_same_from_each_snapshot_on() {
        let whole = image_of(LOG, &[]);
        assert_eq!(image_of(LOG, &SNAPSHOTS[..1]), whole);
        assert_eq!(image_of(LOG, &SNAPSHOTS), whole);
        let torn = [LOG, &LOG[..100]].concat();
        assert_eq!(image_of(&torn, &SNAPSHOTS), whole, "the last batch is being written");
    }

    #[test]
    fn everything_that_kafka_has_stored_and_klamm_does_not_apply_is_found() {
        let settings = Settings::dev(Path::new("/data"), 0, 0, &[]).expect("valid settings");
        let found = not_applied(&image_of(LOG, &SNAPSHOTS), &settings);
        let told: Vec<String> = found.iter().map(ToString::to_string).collect();
        assert_eq!(told.len(), 3, "{told:?}");
        let expected = [
            "ACLs are not enforced (stored: 4)",
            "SCRAM users cannot log in (stored credentials: 1)",
            "delegation tokens are not accepted (stored: 3)",
        ];
        for (line, expected) in told.iter().zip(expected) {
            assert!(line.starts_with(expected), "{line} is not {expected}");
        }
    }

    #[test]
    fn a_directory_without_metadata_has_no_image() {
        let disk = SimDisk::new();
        disk.create_dir(Path::new("/data")).expect("created");
        assert!(image(&disk, Path::new("/data")).expect("readable").is_none());
    }
}
