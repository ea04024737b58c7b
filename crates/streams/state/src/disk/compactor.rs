//! Merges tables and frees disk space.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use lsm_tree::AbstractTree;
use lsm_tree::compaction::Leveled;

use super::damage::DatabaseFault;
use super::engine::Engine;
use super::format;
use super::tree::WATERMARK;

/// A table has the size of a memtable, within these limits.
const TABLE_BYTES_MIN: u64 = 64 << 10;
const TABLE_BYTES_MAX: u64 = 16 << 20;

/// The size of a level, divided by that of the one before.
const LEVEL_RATIO: f32 = 5.0;

pub struct Compactor {
    table_bytes: u64,
}

impl Compactor {
    pub fn new(memtable_bytes: usize) -> Compactor {
        Compactor { table_bytes: (memtable_bytes as u64).clamp(TABLE_BYTES_MIN, TABLE_BYTES_MAX) }
    }

    /// Returns whether it has changed the tables.
    pub fn step(&self, engine: &Engine) -> Result<bool, DatabaseFault> {
        // A compaction keeps the memtables that it began with in memory until it ends, so none begins during
        // a flush.
        if engine.is_flushing() {
            return Ok(false);
        }
        if drop_dead_tables(engine)? {
            return Ok(true);
        }
        let lsm = engine.tree.lsm();
        let runs_wanted = engine.runs_wanted();
        if !self.is_full_compaction_due(engine) {
            let version = lsm.current_version().id();
            let runs = lsm.l0_run_count();
            let strategy = Leveled::default()
                .with_table_target_size(self.table_bytes)
                .with_l0_threshold(runs_wanted)
                .with_level_ratio_policy(vec![LEVEL_RATIO]);
            lsm.compact(Arc::new(strategy), WATERMARK)?;
            let has_changed = lsm.current_version().id() != version;
            // `Leveled` does nothing if the fullest level has no table that it can merge. Writers would then
            // wait for ever, so a full compaction follows.
            let is_stuck = !has_changed && runs >= 2 * usize::from(runs_wanted);
            if !is_stuck {
                return Ok(has_changed);
            }
        }
        lsm.major_compact(self.table_bytes, WATERMARK)?;
        // Only the last level counts, which leaves out the tables that were flushed meanwhile.
        let compacted = lsm.current_version().iter_levels().last().map_or(0, |level| level.size());
        engine.compacted_bytes.store(compacted, Relaxed);
        Ok(true)
    }

    /// With keys that increase, tables move to the last level unchanged, and no merge reaches their expired
    /// entries and tombstones. So all tables are rewritten when their size has doubled.
    fn is_full_compaction_due(&self, engine: &Engine) -> bool {
        let lsm = engine.tree.lsm();
        let size = lsm.disk_space();
        // If the tables have shrunk since the last full compaction, they must double from that smaller size.
        let compacted_bytes = engine.compacted_bytes.fetch_min(size, Relaxed);
        let smallest = compacted_bytes.min(size);
        let has_doubled = size > 2 * smallest.max(4 * self.table_bytes);
        if !has_doubled {
            return false;
        }
        let has_expiring_storage = engine.filters.rules().live.values().any(Option::is_some);
        has_expiring_storage || 4 * lsm.tombstone_count() > lsm.approximate_len() as u64
    }
}

/// Deletes tables that have only entries of removed storages, without reading them. Returns whether there
/// were any.
fn drop_dead_tables(engine: &Engine) -> Result<bool, DatabaseFault> {
    let lsm = engine.tree.lsm();
    let dead = engine.filters.rules().dead_ids();
    let found = lsm.current_version().iter_tables().find_map(|table| {
        let keys = &table.metadata.key_range;
        let first = format::id_of(keys.min())?;
        let last = format::id_of(keys.max())?;
        dead.iter().find(|ids| ids.contains(&first) && ids.contains(&last))
    });
    let Some(ids) = found else { return Ok(false) };
    engine.tree.drop_tables(ids.start.to_be_bytes()..ids.end.to_be_bytes())?;
    Ok(true)
}
