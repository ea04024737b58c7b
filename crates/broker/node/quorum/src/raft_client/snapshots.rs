//! Decides when the next metadata snapshot is written, and which old snapshots are deleted (Kafka: `SnapshotGenerator`,
//! `KafkaRaftLog.maybeClean`, KIP-630). [`upkeep`](super::upkeep) writes and deletes the files.
//!
//! ```text
//! enough bytes or time since the last snapshot ─► the published image is due ─► its file is written ─► known
//! retention is exceeded, and there is a newer snapshot ─► the log start moves to the newer snapshot
//!   ─► segments below it are deleted ─► older snapshots are deleted
//! ```
//! In this order, every crash leaves a snapshot at or above the log start.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::Mono;
use klamm_log::SnapshotId;
use klamm_metadata::MetadataImage;
use klamm_metadata::image::Provenance;
use klamm_metadata::snapshot::SnapshotContent;
use klamm_raft::ControlRecord;
use klamm_settings::MetadataSettings;

/// Time between two checks of the retention limits (Kafka: `RaftMetadataLogCleanerManager`).
const CLEANING_INTERVAL_MS: i64 = 60_000;

/// Size of the log after the newest snapshot from which on a stop writes another one. Each stop and start of a broker changes
/// all its partitions, and the next start would replay these records.
const BYTES_AT_STOP: u64 = 2 << 20;

/// The limits of `metadata.*`.
#[derive(Clone, Copy, Debug)]
struct Limits {
    bytes_between: u64,
    /// Maximum time between snapshots; 0: no limit.
    interval_ms: i64,
    /// Maximum size of log and snapshots together; negative: no limit.
    retention_bytes: i64,
    retention_ms: i64,
}

/// A snapshot whose file is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Known {
    pub bytes: u64,
    /// Append time of its last record; `None` until it is read from the file.
    pub log_time_ms: Option<i64>,
}

/// The schedule of metadata snapshots and of their deletion.
#[derive(Debug)]
pub struct Snapshots {
    limits: Limits,
    known: BTreeMap<SnapshotId, Known>,
    /// Size of the batches that were appended after the newest snapshot.
    bytes_since: u64,
    /// When the writing of the last snapshot began.
    last: Mono,
    /// The image whose snapshot is due.
    due: Option<Arc<MetadataImage>>,
    is_writing: bool,
    /// When the retention limits are checked next.
    next_cleaning: Mono,
    cleaning_is_due: bool,
    /// Number of attempts to write a snapshot.
    attempts: u64,
}

impl Snapshots {
    /// `bytes_since` is the size of the batches after the newest snapshot.
    pub fn new(
        settings: &MetadataSettings,
        known: BTreeMap<SnapshotId, Known>,
        bytes_since: u64,
    ) -> Snapshots {
        let limits = Limits {
            bytes_between: settings.max_record_bytes_between_snapshots.max(1) as u64,
            interval_ms: settings.max_snapshot_interval_ms,
            retention_bytes: settings.max_retention_bytes,
            retention_ms: settings.max_retention_ms,
        };
        Snapshots::with_limits(limits, known, bytes_since)
    }

    fn with_limits(limits: Limits, known: BTreeMap<SnapshotId, Known>, bytes_since: u64) -> Snapshots {
        Snapshots {
            limits,
            known,
            bytes_since,
            last: Mono::ZERO,
            due: None,
            is_writing: false,
            next_cleaning: Mono::ZERO,
            cleaning_is_due: false,
            attempts: 0,
        }
    }

    pub fn oldest(&self) -> Option<SnapshotId> {
        self.known.first_key_value().map(|(id, _)| *id)
    }

    pub fn newest(&self) -> Option<SnapshotId> {
        self.known.last_key_value().map(|(id, _)| *id)
    }

    pub fn contains(&self, id: SnapshotId) -> bool {
        self.known.contains_key(&id)
    }

    /// Begins the measurement of the intervals.
    pub fn start(&mut self, now: Mono) {
        self.last = now;
        self.next_cleaning = now.plus_ms(CLEANING_INTERVAL_MS);
    }

    /// Counts the size of an appended batch.
    pub fn appended(&mut self, bytes: u64) {
        self.bytes_since += bytes;
    }

    /// A newer image is visible; returns whether a snapshot of it is due.
    pub fn published(&mut self, image: &Arc<MetadataImage>, now: Mono) -> bool {
        let by_bytes = self.bytes_since >= self.limits.bytes_between;
        let by_time = self.limits.interval_ms != 0 && self.last.plus_ms(self.limits.interval_ms) <= now;
        if !self.is_writing && (by_bytes || by_time) && !self.known.contains_key(&id_of(image)) {
            self.due = Some(image.clone());
        }
        self.due.is_some()
    }

    /// The node stops with this image; returns whether a snapshot of it is due.
    pub fn stopping(&mut self, image: Arc<MetadataImage>) -> bool {
        let is_due =
            self.bytes_since >= BYTES_AT_STOP && self.newest().is_none_or(|newest| newest < id_of(&image));
        self.due = (is_due && image.provenance.last_contained_offset >= 0).then_some(image);
        self.due.is_some()
    }

    /// Returns the image to write, and the number of this attempt.
    pub fn take_due(&mut self, now: Mono) -> Option<(Arc<MetadataImage>, u64)> {
        let image = self.due.take()?;
        self.is_writing = true;
        self.attempts += 1;
        self.bytes_since = 0;
        self.last = now;
        Some((image, self.attempts))
    }

    /// The attempt has ended; `written` is the snapshot if its file is synced.
    pub fn done(&mut self, written: Option<(SnapshotId, Known)>) {
        self.is_writing = false;
        self.known.extend(written);
    }

    /// Returns whether [`Snapshots::next_start`] must be checked.
    pub fn advance(&mut self, now: Mono) -> bool {
        if self.next_cleaning <= now {
            self.next_cleaning = now.plus_ms(CLEANING_INTERVAL_MS);
            self.cleaning_is_due = self.known.len() > 1;
        }
        self.cleaning_is_due
    }

    /// When [`Snapshots::advance`] must be called next.
    pub fn next_deadline(&self) -> Mono {
        if self.known.len() > 1 { self.next_cleaning } else { Mono::NEVER }
    }

    /// Returns whether the retention limits must be checked, once for each time.
    pub fn take_cleaning(&mut self) -> bool {
        std::mem::take(&mut self.cleaning_is_due)
    }

    /// Snapshots whose [`Known::log_time_ms`] must be read from their files before the limits are checked.
    pub fn without_time(&self) -> Vec<SnapshotId> {
        let unknown = |(id, known): (&SnapshotId, &Known)| known.log_time_ms.is_none().then_some(*id);
        self.known.iter().filter_map(unknown).collect()
    }

    pub fn set_time(&mut self, id: SnapshotId, log_time_ms: i64) {
        if let Some(known) = self.known.get_mut(&id) {
            known.log_time_ms = Some(log_time_ms);
        }
    }

    /// The snapshot to which the log start must move; `None` when the retention limits are kept, or there is no newer
    /// snapshot.
    pub fn next_start(&self, log_start: i64, log_bytes: u64, wall_ms: i64) -> Option<SnapshotId> {
        let mut ids = self.known.iter();
        let (_, oldest) = ids.next()?;
        let (next, _) = ids.next()?;
        let total = self.known.values().map(|known| known.bytes).sum::<u64>() + log_bytes;
        let Limits { retention_bytes, retention_ms, .. } = self.limits;
        let is_large = retention_bytes >= 0 && total > retention_bytes as u64;
        let age_ms = oldest.log_time_ms.map(|time| wall_ms.saturating_sub(time));
        let is_old = retention_ms >= 0 && age_ms.is_some_and(|age| age > retention_ms);
        ((is_large || is_old) && log_start < next.end_offset).then_some(*next)
    }

    /// Removes and returns all snapshots before `start`. The caller deletes their files.
    pub fn forget_before(&mut self, start: SnapshotId) -> Vec<SnapshotId> {
        let kept = self.known.split_off(&start);
        std::mem::replace(&mut self.known, kept).into_keys().collect()
    }
}

/// Id of the snapshot of an image.
pub fn id_of(image: &MetadataImage) -> SnapshotId {
    let provenance = &image.provenance;
    SnapshotId { end_offset: provenance.last_contained_offset + 1, epoch: provenance.last_contained_epoch }
}

/// Append time of the last record in a snapshot, from its header.
pub fn log_time_of(content: &SnapshotContent) -> i64 {
    let header = content.control.iter().find_map(|record| match record {
        ControlRecord::SnapshotHeader(header) => Some(header.last_contained_log_timestamp),
        _ => None,
    });
    header.unwrap_or(-1)
}

/// Offset, epoch and time of the last record in a snapshot.
pub fn provenance_of(id: SnapshotId, content: &SnapshotContent) -> Provenance {
    Provenance {
        last_contained_offset: id.end_offset - 1,
        last_contained_epoch: id.epoch,
        last_contained_log_time_ms: log_time_of(content),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn snapshots(limits: Limits) -> Snapshots {
        let known = |bytes| Known { bytes, log_time_ms: Some(1_000) };
        let ids = [0, 100, 200].map(|end_offset| (id(end_offset), known(10)));
        Snapshots::with_limits(limits, BTreeMap::from(ids), 0)
    }

    const NONE: Limits =
        Limits { bytes_between: 1_000, interval_ms: 0, retention_bytes: -1, retention_ms: -1 };

    fn id(end_offset: i64) -> SnapshotId {
        SnapshotId { end_offset, epoch: 1 }
    }

    fn image(end_offset: i64) -> Arc<MetadataImage> {
        let provenance = Provenance {
            last_contained_offset: end_offset - 1,
            last_contained_epoch: 1,
            last_contained_log_time_ms: 5,
        };
        Arc::new(MetadataImage { provenance, ..MetadataImage::default() })
    }

    #[test]
    fn a_snapshot_is_due_after_enough_bytes_and_one_is_written_at_a_time() {
        let mut snapshots = snapshots(NONE);
        snapshots.appended(999);
        assert!(!snapshots.published(&image(300), Mono::ZERO));
        snapshots.appended(1);
        assert!(snapshots.published(&image(301), Mono::ZERO));
        assert!(snapshots.published(&image(302), Mono::ZERO), "the newest one is written");
        let (taken, _) = snapshots.take_due(Mono::ZERO).expect("due");
        assert_eq!(id_of(&taken), id(302));
        snapshots.appended(5_000);
        assert!(!snapshots.published(&image(303), Mono::ZERO));
        snapshots.done(None);
        assert!(snapshots.published(&image(304), Mono::ZERO), "the next attempt after a failed one");
    }

    #[test]
    fn a_snapshot_is_due_after_the_interval_and_none_is_written_twice() {
        let mut snapshots = snapshots(Limits { interval_ms: 10, ..NONE });
        snapshots.start(Mono(1_000_000));
        assert!(!snapshots.published(&image(300), Mono(1_009_999)));
        assert!(!snapshots.published(&image(200), Mono(1_010_000)), "there is a snapshot of this image");
        assert!(snapshots.published(&image(300), Mono(1_010_000)));
        snapshots.take_due(Mono(1_010_000)).expect("due");
        snapshots.done(Some((id(300), Known { bytes: 1, log_time_ms: Some(5) })));
        assert!(!snapshots.published(&image(301), Mono(1_019_999)));
        assert!(snapshots.published(&image(301), Mono(1_020_000)));
    }

    #[test]
    fn retention_limits_delete_old_snapshots_but_not_the_newest() {
        let by_bytes = |retention_bytes| snapshots(Limits { retention_bytes, ..NONE });
        assert_eq!(by_bytes(130).next_start(0, 100, 0), None);
        assert_eq!(by_bytes(129).next_start(0, 100, 0), Some(id(100)));
        assert_eq!(by_bytes(129).next_start(100, 100, 0), None, "the log starts there already");
        let by_time = |now| snapshots(Limits { retention_ms: 500, ..NONE }).next_start(0, 0, now);
        assert_eq!((by_time(1_500), by_time(1_501)), (None, Some(id(100))));
        let mut last = by_bytes(0);
        assert_eq!(last.forget_before(id(200)), [id(0), id(100)]);
        assert_eq!(last.next_start(0, 100, 0), None);
        assert_eq!(snapshots(NONE).next_start(0, 1 << 40, i64::MAX), None);
    }
}
