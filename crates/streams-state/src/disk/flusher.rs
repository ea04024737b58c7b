//! Writes the sealed memtable to a table.

use fjall::AbstractTree;

use super::damage::Trouble;
use super::engine::Engine;
use super::journal;

/// Returns whether there was one.
pub fn step(engine: &Engine) -> Result<bool, Trouble> {
    let Some(sealed) = engine.sealed.lock().clone() else { return Ok(false) };
    let lsm = engine.tree.lsm();
    lsm.flush(&lsm.get_flush_lock(), engine.tree.oldest_snapshot())?;
    engine.filters.publish(sealed.rules);
    journal::remove_before(engine.tree.stores(), sealed.next_journal)?;
    *engine.sealed.lock() = None;
    Ok(true)
}
