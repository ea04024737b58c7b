//! Writes the sealed memtable to a table.

use lsm_tree::AbstractTree;

use super::damage::DatabaseFault;
use super::engine::Engine;
use super::journal;
use super::tree::WATERMARK;

/// Returns whether there was a sealed memtable.
pub fn step(engine: &Engine) -> Result<bool, DatabaseFault> {
    let Some(sealed) = engine.sealed.lock().clone() else { return Ok(false) };
    let lsm = engine.tree.lsm();
    lsm.flush(&lsm.get_flush_lock(), WATERMARK)?;
    // Now that its writes and checkpoints are in a table, compactions may rely on them, and the journal is
    // not needed.
    engine.filters.publish(sealed.rules);
    journal::remove_before(engine.tree.stores(), sealed.next_journal)?;
    *engine.sealed.lock() = None;
    Ok(true)
}
