//! The producer state at an offset: the newest usable snapshot, and the batches behind it (Kafka:
//! `UnifiedLog.rebuildProducerState`). For a log being loaded, and for one whose end was taken back.

use std::ops::Range;
use std::sync::Arc;

use klamm_records::{BatchView, NO_PRODUCER_ID};

use crate::fault::{LogFault, Malformed};
use crate::files::log_files::{LogFiles, read_counted_file, write_file};
use crate::format::file_name::{FileKind, FileName};
use crate::format::producer_snapshot::{self, ProducerSnapshotEntry};
use crate::format::transaction_index::AbortedTxn;
use crate::offset::LogOffset;
use crate::producer::check::Strictness;
use crate::producer::marker::read_marker;
use crate::producer::{Checked, ProducerState};
use crate::segment::Segment;
use crate::segment::scan::BatchHead;
use crate::writer::LogQueue;

/// A state to be loaded, with what it is loaded from.
pub(crate) struct ProducerLoad<'a> {
    pub producers: &'a mut ProducerState,
    pub log_queue: &'a LogQueue,
    pub segments: &'a [Arc<Segment>],
    pub log_start: i64,
    pub now_ms: i64,
    /// `producer.id.expiration.ms`.
    pub expiration_ms: i64,
    /// Maximum number of producers that are remembered.
    pub producers_max: usize,
    /// The directory was left clean.
    pub clean: bool,
}

impl ProducerLoad<'_> {
    /// Brings the producer state to `end`: newest usable snapshot at or before it, then the batches in between. Snapshots
    /// that cannot be true (behind the end, at or before the log start) or that no segment needs are forgotten.
    /// Returns how many snapshots could not be used.
    pub fn load(&mut self, end: i64) -> Result<u32, LogFault> {
        self.load_with(end, None)
    }

    /// `at_end` is the content of the snapshot at `end`, which is not read then.
    pub fn load_with(&mut self, end: i64, at_end: Option<&[u8]>) -> Result<u32, LogFault> {
        let log_start = self.log_start;
        let mut bad_snapshots = 0;
        let out_of_range = self.producers.drop_snapshots(|offset| offset > end || offset <= log_start);
        self.log_queue.snapshots_are_stale(&out_of_range);
        self.drop_stray_snapshots();
        let mut from = log_start;
        self.producers.reset(from);
        self.producers.forgotten.set_producers_max(self.producers_max);
        while let Some(offset) = self.producers.snapshots().last().copied() {
            let snapshot = match at_end.filter(|_| offset == end) {
                Some(bytes) => producer_snapshot::decode(bytes),
                None => read_snapshot(self.log_queue.home(), offset)?,
            };
            match snapshot {
                Ok(entries) => {
                    assert!(
                        offset <= end,
                        "invariant 24: a log that ends at {end} loads the producers at {offset}"
                    );
                    self.producers.load(offset, &entries, self.now_ms, self.expiration_ms);
                    from = offset;
                    break;
                }
                Err(_damage) => {
                    bad_snapshots += 1;
                    self.producers.drop_snapshots(|other| other == offset);
                    self.log_queue.snapshots_are_stale(&[offset]);
                }
            }
        }
        // A directory that was left clean without any snapshot is older than producers.
        let never_any = self.producers.snapshots().is_empty() && bad_snapshots == 0;
        let nothing_to_know = self.clean && never_any;
        if from < end && !nothing_to_know {
            self.replay_producers(from, end)?;
        }
        self.producers.set_end_offset(end);
        Ok(bad_snapshots)
    }

    /// Writes a snapshot at the producer state's end, unless one exists. It is not synced, because its checksum shows
    /// whether it has survived a crash.
    pub fn write_snapshot(&mut self) -> Result<(), LogFault> {
        let Some((offset, bytes)) = self.producers.take_snapshot() else { return Ok(()) };
        self.log_queue.write_forgotten(self.producers.forgotten.take_change())?;
        let name = FileName::new(offset, FileKind::ProducerSnapshot);
        let home = self.log_queue.home();
        // If a file of an earlier history were overwritten instead, a power cut could bring its content back.
        home.remove_file(&name.to_string())?;
        write_file(&**home.disk(), &home.dir().join(name.to_string()), &bytes, false)?;
        self.log_queue.snapshot_is_new(offset);
        self.log_queue.names_changed();
        Ok(())
    }

    /// Drops all snapshots except those at the base offsets of segments, and the newest one if it lies behind all of
    /// them.
    fn drop_stray_snapshots(&mut self) {
        let bases: Vec<i64> = self.segments.iter().map(|segment| segment.base_offset()).collect();
        let newest = self.producers.snapshots().last().copied();
        let last_base = bases.last().copied().unwrap_or(0);
        let stray = self.producers.drop_snapshots(|offset| {
            let at_end = newest == Some(offset) && offset >= last_base;
            !at_end && bases.binary_search(&offset).is_err()
        });
        self.log_queue.snapshots_are_stale(&stray);
    }

    /// Takes note of all batches from one offset to another. Segments in between get the snapshot that they lack.
    fn replay_producers(&mut self, from: i64, end: i64) -> Result<(), LogFault> {
        let below = self.segments.partition_point(|segment| segment.base_offset() <= from);
        for index in below.saturating_sub(1)..self.segments.len() {
            let segment = self.segments[index].clone();
            if (from + 1..=end).contains(&segment.base_offset()) {
                self.producers.set_end_offset(segment.base_offset());
                self.write_snapshot()?;
            }
            if segment.base_offset() >= end {
                break;
            }
            take_segment(self.producers, &segment, from..end, self.producers_max)?;
        }
        Ok(())
    }
}

/// The entries of a snapshot file, or why it is missing or damaged.
pub(crate) fn read_snapshot(
    home: &LogFiles,
    offset: i64,
) -> Result<Result<Vec<ProducerSnapshotEntry>, Malformed>, LogFault> {
    let path = home.dir().join(FileName::new(offset, FileKind::ProducerSnapshot).to_string());
    match read_counted_file(&**home.disk(), &path, producer_snapshot::BYTES_MAX) {
        Ok(bytes) => Ok(producer_snapshot::decode(&bytes.unwrap_or_default())),
        Err(LogFault::Malformed { why, .. }) => Ok(Err(why)),
        Err(fault) => Err(fault),
    }
}

/// Takes note of the batches of a segment within `offsets`.
pub(crate) fn take_segment(
    producers: &mut ProducerState,
    segment: &Segment,
    offsets: Range<i64>,
    producers_max: usize,
) -> Result<(), LogFault> {
    let Some(start) = segment.find(offsets.start, segment.size())? else { return Ok(()) };
    segment.walk(start.position, segment.size(), |head| {
        if head.base_offset >= offsets.end {
            return Ok(false);
        }
        take_head(producers, segment, head, producers_max)?;
        Ok(true)
    })
}

/// Reads a batch and takes note of it, if it has a producer. Most batches have none.
pub(crate) fn take_head(
    producers: &mut ProducerState,
    segment: &Segment,
    head: &BatchHead,
    producers_max: usize,
) -> Result<(), LogFault> {
    if head.magic != 2 || head.producer_id == NO_PRODUCER_ID {
        return Ok(());
    }
    let bytes = segment.read_batch(head)?;
    let view = BatchView::parse(&bytes)
        .map_err(|why| LogFault::corrupt(segment.path(FileKind::Log), head.position, why))?;
    // Its transaction index knows about aborts already.
    take_batch(producers, &view);
    producers.keep(producers_max);
    Ok(())
}

/// Takes note of one batch; returns what it aborts.
pub(crate) fn take_batch(producers: &mut ProducerState, view: &BatchView<'_>) -> Option<AbortedTxn> {
    let header = view.header();
    if !header.has_producer_id() {
        return None;
    }
    let place = LogOffset::offset_only(header.base_offset);
    let update = if header.attributes.is_control() {
        let marker = read_marker(view.bytes()).ok()??;
        producers.check_marker(header, marker, header.base_offset, Strictness::Replication).ok()?
    } else {
        match producers.check_data(header, place, Strictness::Replication).ok()? {
            Checked::New(update) => update,
            Checked::Duplicate(_) => return None,
        }
    };
    producers.apply(update)
}
