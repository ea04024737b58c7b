//! Completes the rows whose unchanged large values PostgreSQL has left out, from the old rows in the table.

use std::collections::HashMap;

use iceberg::spec::Schema;
use klamm_connect_api::Failure;

use super::changes::{Changes, Gap, filled};
use super::lookup::Lookup;
use crate::rows::{Key, cell};
use crate::table::{Deleted, Table};

pub const NO_OLD_VALUE: &str = "the event leaves out a large value that has not changed, but the table lacks that \
    value. Skip such events with errors.tolerance=all, and then take a new snapshot of the source's table";
pub const UNORDERED: &str = "the event changes a key and leaves out a large value, but the old row is in another \
    partition of the topic; set klamm.reread.on.key.change=true in the source, or use a topic with one partition";

/// The number of snapshots in which the old row of a changed key is searched. Its delete may have been committed just before.
const MOVE_SNAPSHOTS: usize = 20;

/// Passes each completed row to `add`, and rejects the records of the others. Returns the keys whose old rows must
/// therefore stay.
///
/// # Errors
/// A file cannot be read, or the connector does not tolerate bad records. None of the batch can be committed then, because
/// it no longer has the earlier changes of the same keys.
pub async fn fill(
    table: &Table,
    schema: &Schema,
    key: &Key,
    changes: &Changes,
    mut add: impl AsyncFnMut(Vec<u8>) -> Result<(), Failure>,
) -> Result<Vec<Vec<u8>>, Failure> {
    let fields = schema.as_struct().fields();
    let mut by_donor: HashMap<&[u8], Vec<(&[u8], &Gap)>> = HashMap::new();
    for (own, gap) in changes.gaps.iter().filter(|(own, _)| !changes.rows[*own].is_deleted) {
        by_donor.entry(&gap.donor).or_default().push((own, gap));
    }
    let mut missing = Vec::new();
    let mut donor = Vec::new();
    for snapshot in table.history().take(MOVE_SNAPSHOTS) {
        if by_donor.is_empty() || changes.truncates {
            break;
        }
        let lookup = Lookup::new(schema, key, by_donor.keys().copied().collect());
        let live = table.live(Some(snapshot)).await?;
        for file in &live.data {
            let positions = lookup.positions(table, file).await?;
            if positions.is_empty() {
                continue;
            }
            let mut deleted = Deleted::load(table, file, &live.deletes(file), fields).await?;
            let mut reader = table.read(file, fields, Some(positions)).await?;
            while let Some((position, old)) = reader.next().await? {
                if deleted.contains(position, old) {
                    continue;
                }
                cell::select(old, &key.paths, &mut donor);
                for (own, gap) in by_donor.remove(&donor[..]).unwrap_or_default() {
                    match filled(&changes.rows[own].row, old) {
                        Some(row) => add(row).await?,
                        None => missing.push((own, gap)),
                    }
                }
            }
        }
        // An older snapshot has rows that were deleted on purpose, unless the key has changed.
        for rows in by_donor.values_mut() {
            missing.extend(rows.extract_if(.., |(own, gap)| **own == *gap.donor));
        }
        by_donor.retain(|_, rows| !rows.is_empty());
    }
    let mut unchanged = Vec::new();
    for (own, gap) in by_donor.into_values().flatten().chain(missing) {
        let failure = Failure::bad_record(NO_OLD_VALUE)
            .remedy("do not move the offsets instead, because the records before it are not committed");
        table.lake.context.reject(&gap.origin, failure.context(format_args!("table {}", table.name))).await?;
        unchanged.extend((*own == *gap.donor).then(|| own.to_vec()));
    }
    Ok(unchanged)
}
