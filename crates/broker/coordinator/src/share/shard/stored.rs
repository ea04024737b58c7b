//! The state of one share partition at its coordinator, and the records that store it.
//!
//! Kafka needs all ranges of a share partition in one record. A larger state has a snapshot in several parts:
//!
//! ```text
//! snapshot, first part ─► update, another part ─► ... ─► update, last part
//! the longest finished    the ranges, packed in a tagged field that Kafka skips
//! ranges, for Kafka
//! ```
//! The parts add to the state and remove nothing, so a crash between them is harmless. The log is pruned below the
//! first part only when the last one is written. Until the state is small again, updates pack their ranges too.
//! Kafka thus always sees a state that it can store, and in which no unfinished record is finished.

use std::collections::BTreeSet;

use klamm_wire::state_extension::StateExtension;

use super::ShareStateRecord;
use super::contract::{NO_START, ShareState, ShareStateLimits};
use crate::share::SharePartitionKey;
use crate::share::extension::{Extra, Room, Totals, field_bytes};
use crate::share::holds::Holds;
use crate::share::ranges::{RECORD_RANGES_MAX, StateRange, StateRanges};
use crate::share::records::{ShareSnapshotValue, ShareUpdateValue};

/// Memory of a share partition without its group id and lists, and of an advanced offset.
pub(super) const PARTITION_BYTES: usize = 500;
const ADVANCED_BYTES: usize = 16;
/// Maximum size of a record and its batch without the group id and the lists, and the size of each range in it.
const RECORD_BYTES: usize = 250;
const RANGE_BYTES: usize = 20;
/// Records stay below the default size of a batch, so that any broker can copy and load them.
const RECORD_BYTES_MAX: usize = 1 << 20;
/// A snapshot is written at most after one update for this many of its entries, which bounds its share of the work.
/// Deliveries wait meanwhile, for millions of ranges almost half a second.
const ENTRIES_PER_UPDATE: usize = 4;

/// Values of [`StateExtension::part`].
const WHOLE: i8 = 0;
const FIRST_PART: i8 = 1;
const MIDDLE_PART: i8 = 2;
const LAST_PART: i8 = 3;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Stored {
    /// The last snapshot with all updates applied, but without its ranges and its extension.
    pub header: ShareSnapshotValue,
    pub ranges: StateRanges,
    pub holds: Holds,
    pub advanced: BTreeSet<i64>,
    pub origin: i64,
    pub totals: Totals,
    /// The highest leader epoch of all records. An initialization does not reset it.
    pub leader_epoch_max: i32,
    /// Offset of the last snapshot that is complete.
    pub snapshot_offset: i64,
    /// Offset of a snapshot whose last part has not been replayed.
    pub open_snapshot_offset: Option<i64>,
    /// Number of updates since the last snapshot.
    pub updates: i32,
    /// Whether Kafka would not see all ranges in the log.
    pub has_packed_ranges: bool,
}

/// How much one record of a share partition can hold.
#[derive(Clone, Copy)]
pub(super) struct Capacity {
    bytes: usize,
    /// Number of ranges in Kafka's form.
    pub ranges: usize,
}

impl Capacity {
    pub fn of(key: &SharePartitionKey, limits: &ShareStateLimits) -> Capacity {
        let record_bytes = limits.record_bytes_max.min(RECORD_BYTES_MAX);
        let bytes = record_bytes.saturating_sub(RECORD_BYTES + key.group_id.len());
        Capacity { bytes, ranges: (bytes / RANGE_BYTES).min(RECORD_RANGES_MAX) }
    }
}

impl Stored {
    pub fn apply_snapshot(&mut self, offset: i64, mut header: ShareSnapshotValue) {
        let batches = std::mem::take(&mut header.state_batches);
        let field = std::mem::take(&mut header.klamm_extension);
        let leader_epoch_max = self.leader_epoch_max.max(header.leader_epoch);
        if field.part == WHOLE {
            *self = Stored { snapshot_offset: offset, ..Stored::default() };
        } else {
            self.open_snapshot_offset = Some(offset);
        }
        self.header = header;
        self.leader_epoch_max = leader_epoch_max;
        self.updates = 0;
        self.has_packed_ranges = false;
        let is_change = false;
        self.add(batches.into_iter().map(StateRange::from).collect(), field, is_change);
    }

    pub fn apply_update(&mut self, update: ShareUpdateValue) {
        if update.start_offset != NO_START {
            self.header.start_offset = update.start_offset;
        }
        if update.leader_epoch != -1 {
            self.header.leader_epoch = update.leader_epoch;
        }
        self.header.delivery_complete_count = update.delivery_complete_count;
        self.leader_epoch_max = self.leader_epoch_max.max(update.leader_epoch);
        let part = update.klamm_extension.part;
        let ranges = update.state_batches.into_iter().map(StateRange::from).collect();
        self.add(ranges, update.klamm_extension, part == WHOLE);
        if part == WHOLE {
            self.updates = self.updates.saturating_add(1);
        } else if part == LAST_PART
            && let Some(offset) = self.open_snapshot_offset.take()
        {
            self.snapshot_offset = offset;
        }
        let start = self.header.start_offset;
        self.ranges.prune(start);
        self.holds.prune(start);
        while self.advanced.first().is_some_and(|offset| *offset < start) {
            self.advanced.pop_first();
        }
    }

    /// Adds the contents of a record. The ranges of a change end the holds of their offsets; those of a snapshot
    /// only repeat what is known.
    fn add(&mut self, ranges: Vec<StateRange>, field: StateExtension, is_change: bool) {
        let (extra, mut packed) = Extra::from_field(field);
        self.has_packed_ranges |= !packed.is_empty();
        // The coordinator that has written a snapshot has all its ranges, and requests wait while it replays them.
        if !is_change {
            self.ranges.remove_known_from(&mut packed);
        }
        for range in ranges.into_iter().filter(StateRange::is_valid).chain(packed) {
            self.ranges.merge(range);
            if is_change {
                self.holds.clear(range.first, range.last);
            }
            while range.is_finished()
                && let Some(&offset) = self.advanced.range(range.first..=range.last).next()
            {
                self.advanced.remove(&offset);
            }
        }
        for hold in extra.holds {
            self.holds.insert(hold);
        }
        self.advanced.extend(extra.advanced);
        self.totals.merge(extra.totals);
        if extra.origin != 0 {
            self.origin = extra.origin;
        }
    }

    pub fn bytes(&self, key: &SharePartitionKey) -> usize {
        let lists = self.ranges.bytes() + self.holds.bytes() + ADVANCED_BYTES * self.advanced.len();
        PARTITION_BYTES + key.group_id.len() + lists
    }

    /// Number of ranges, holds and advanced offsets.
    pub fn entries(&self) -> usize {
        self.ranges.len() + self.holds.len() + self.advanced.len()
    }

    /// Whether the next change comes with a snapshot. A state that has become small gets one at once, so that
    /// Kafka sees all of it again.
    pub fn needs_snapshot(&self, capacity: Capacity, limits: &ShareStateLimits) -> bool {
        let has_shrunk = self.has_packed_ranges && self.ranges.len() <= capacity.ranges / 2;
        let is_worthwhile = self.updates.unsigned_abs() as usize >= self.entries() / ENTRIES_PER_UPDATE;
        has_shrunk || (self.updates >= limits.settings.updates_per_snapshot && is_worthwhile)
    }

    /// The ranges for a broker of Kafka: all if they fit, and otherwise the longest finished ones. These take only
    /// two fifths of a record, because Kafka will add its own.
    pub fn ranges_for_kafka(&self, capacity: Capacity) -> Vec<StateRange> {
        if self.ranges.len() <= capacity.ranges {
            return self.ranges.iter().collect();
        }
        let mut ranges = self.ranges.longest_finished(capacity.ranges * 2 / 5);
        // The first range tells where the unfinished records begin.
        if let Some(first) = self.ranges.iter().next().filter(|first| ranges.first() != Some(first)) {
            ranges.insert(0, first);
        }
        ranges
    }

    /// The records of the next snapshot.
    pub fn snapshot(
        &self,
        key: &SharePartitionKey,
        capacity: Capacity,
        now_ms: i64,
    ) -> Vec<ShareStateRecord> {
        let shown = self.ranges_for_kafka(capacity);
        let packed_count = if shown.len() == self.ranges.len() { 0 } else { usize::MAX };
        let extra = Extra { origin: self.origin, totals: self.totals, ..Extra::default() };
        let packed = &mut self.ranges.iter().take(packed_count);
        let mut fields =
            extra.to_fields(packed, &mut self.holds.iter(), &mut self.advanced.iter(), capacity.bytes);
        let mut snapshot = ShareSnapshotValue {
            snapshot_epoch: self.header.snapshot_epoch.wrapping_add(1),
            write_timestamp: now_ms,
            state_batches: shown.iter().map(|range| (*range).into()).collect(),
            ..self.header.clone()
        };
        if fields.len() == 1 && RANGE_BYTES * shown.len() + field_bytes(&fields[0]) <= capacity.bytes {
            snapshot.klamm_extension = fields.remove(0);
            return vec![ShareStateRecord::Snapshot(key.clone(), Some(snapshot))];
        }
        snapshot.klamm_extension.part = FIRST_PART;
        let unchanged = ShareUpdateValue { snapshot_epoch: snapshot.snapshot_epoch, ..self.unchanged() };
        let mut records = vec![ShareStateRecord::Snapshot(key.clone(), Some(snapshot))];
        let count = fields.len();
        for (number, mut klamm_extension) in (1..).zip(fields) {
            klamm_extension.part = if number == count { LAST_PART } else { MIDDLE_PART };
            let part = ShareUpdateValue { klamm_extension, ..unchanged.clone() };
            records.push(ShareStateRecord::Update(key.clone(), part));
        }
        records
    }

    /// The updates for a change whose ranges are ascending and disjoint. They have the numbers of `header`.
    /// `are_earlier_packed` says whether Kafka lacks some of the ranges before them.
    pub fn updates(
        &self,
        header: ShareUpdateValue,
        change: &ShareState,
        are_earlier_packed: bool,
        capacity: Capacity,
    ) -> Vec<ShareUpdateValue> {
        // A new range can split an old one in two. A leader that expects Kafka's coordinator minds the limit itself.
        let growth = if change.extra.room == Room::OneRecord { 0 } else { 2 * change.ranges.len() };
        let fits_record = change.ranges.len() <= capacity.ranges / 2;
        let fits_kafka = fits_record && self.ranges.len() + growth <= capacity.ranges;
        let (shown, packed): (&[StateRange], &[StateRange]) =
            if fits_kafka && !are_earlier_packed { (&change.ranges, &[]) } else { (&[], &change.ranges) };
        // Most updates need no extension, because only what changes is stored.
        let Extra { origin, totals, holds, advanced, .. } = &change.extra;
        let origin = if *origin == self.origin { 0 } else { *origin };
        let totals = if *totals == self.totals { Totals::default() } else { *totals };
        let extra = Extra { origin, totals, ..Extra::default() };
        let packed = &mut packed.iter().copied();
        let fields = extra.to_fields(packed, &mut holds.iter(), &mut advanced.iter(), capacity.bytes / 2);
        let mut shown = shown.iter().map(|range| (*range).into());
        let update = |klamm_extension| {
            // The first update takes all ranges in Kafka's form.
            let state_batches = shown.by_ref().collect();
            ShareUpdateValue { state_batches, klamm_extension, ..header.clone() }
        };
        fields.into_iter().map(update).collect()
    }

    /// An update that changes nothing.
    pub fn unchanged(&self) -> ShareUpdateValue {
        ShareUpdateValue {
            snapshot_epoch: self.header.snapshot_epoch,
            leader_epoch: self.header.leader_epoch,
            start_offset: self.header.start_offset,
            delivery_complete_count: self.header.delivery_complete_count,
            ..ShareUpdateValue::default()
        }
    }
}
