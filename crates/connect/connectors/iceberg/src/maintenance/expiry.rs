//! Removes expired snapshots, and then the files that only they have used.
//!
//! The store is never listed to find unknown files: a crash leaves few, and a mistake would destroy the table.

use std::collections::{HashMap, HashSet};

use futures::{StreamExt, TryStreamExt, stream};
use iceberg::spec::{ManifestFile, SnapshotRef, TableMetadata};
use iceberg::{TableRequirement, TableUpdate};
use klamm_connect_api::Failure;

use super::retention::{Expired, expired};
use crate::files::REQUESTS_AT_ONCE;
use crate::table::{Retries, Table, ancestors, read_list};

/// While a table gets commits, fewer snapshots than this are not worth another one.
const SNAPSHOTS_MIN: usize = 10;
/// Maximum number of snapshots in one step.
const SNAPSHOTS_MAX: usize = 100;

/// Does one step, and returns whether there was anything to do.
///
/// # Errors
/// The store or the catalog has failed. Files may then stay in the store for ever.
pub async fn expire(table: &mut Table, is_idle: bool) -> Result<bool, Failure> {
    let mut retries = Retries::default();
    loop {
        let Expired { refs, mut snapshots } =
            expired(&table.metadata, &table.refs, &table.branch, klamm_time::now_ms())?;
        if refs.is_empty() && snapshots.len() < if is_idle { 1 } else { SNAPSHOTS_MIN } {
            return Ok(false);
        }
        snapshots.truncate(SNAPSHOTS_MAX);
        // Otherwise a branch that has just been set back to one of these snapshots would be removed with it.
        let unchanged = table.refs.iter().map(|(name, reference)| TableRequirement::RefSnapshotIdMatch {
            r#ref: name.clone(),
            snapshot_id: Some(reference.snapshot_id),
        });
        let requirements: Vec<_> = unchanged.collect();
        let mut updates: Vec<_> =
            refs.into_iter().map(|ref_name| TableUpdate::RemoveSnapshotRef { ref_name }).collect();
        // Older catalogs accept only one id in an update.
        updates.extend(
            snapshots.iter().map(|it| TableUpdate::RemoveSnapshots { snapshot_ids: vec![it.snapshot_id()] }),
        );
        let before = table.metadata.clone();
        let fault = table.update(&requirements, &updates).await.err();
        if fault.as_ref().is_some_and(|fault| fault.status == Some(409)) {
            retries.pause(table).await?;
            continue;
        }
        // What the catalog has stored counts, and not what it has responded.
        table.reload().await?;
        if snapshots.iter().any(|snapshot| table.metadata.snapshot_by_id(snapshot.snapshot_id()).is_some()) {
            let ignored = || Failure::fatal("the catalog has accepted their removal, but still has them");
            return Err(fault.map_or_else(ignored, |fault| fault.failure));
        }
        return delete_files(table, &before, &snapshots).await.map(|()| true);
    }
}

async fn delete_files(table: &Table, before: &TableMetadata, removed: &[SnapshotRef]) -> Result<(), Failure> {
    let kept = manifests_of(table, &witnesses(table, before, removed)).await?;
    let mut dropped = manifests_of(table, removed).await?;
    dropped.retain(|path, _| !kept.contains_key(path));
    let mut paths = statistics(before);
    paths.extend(removed.iter().map(|snapshot| snapshot.manifest_list().to_owned()));
    for (path, manifest) in dropped {
        paths.extend(table.files_of(&manifest).await?.iter().map(|file| file.path.clone()));
        paths.insert(path);
    }
    for manifest in kept.values() {
        table.files_of(manifest).await?.iter().for_each(|file| _ = paths.remove(&file.path));
    }
    statistics(&table.metadata).iter().for_each(|path| _ = paths.remove(path));
    table.metadata.snapshots().for_each(|snapshot| _ = paths.remove(snapshot.manifest_list()));
    table.storage.delete(paths).await
}

/// The remaining snapshots that must be read to know which files of the removed ones are still in use.
///
/// Usually the removed snapshots all precede the rest of the branch. A file that the first one of the rest lacks is then
/// absent from the later ones too, which can be thousands. The latest is read anyway, in case a file was added again.
fn witnesses(table: &Table, before: &TableMetadata, removed: &[SnapshotRef]) -> Vec<SnapshotRef> {
    let rest: Vec<i64> = table.history().map(|snapshot| snapshot.snapshot_id()).collect();
    let earlier: HashSet<i64> = ancestors(before, rest.last().copied()).map(|it| it.snapshot_id()).collect();
    let between: HashSet<i64> = match &rest[..] {
        [_, between @ .., _] if removed.iter().all(|it| earlier.contains(&it.snapshot_id())) => {
            between.iter().copied().collect()
        }
        _ => HashSet::new(),
    };
    table
        .metadata
        .snapshots()
        .filter(|snapshot| !between.contains(&snapshot.snapshot_id()))
        .cloned()
        .collect()
}

async fn manifests_of(
    table: &Table,
    snapshots: &[SnapshotRef],
) -> Result<HashMap<String, ManifestFile>, Failure> {
    let mut lists =
        stream::iter(snapshots).map(|snapshot| read_list(table, snapshot)).buffer_unordered(REQUESTS_AT_ONCE);
    let mut all = HashMap::new();
    while let Some(list) = lists.try_next().await? {
        all.extend(list.into_iter().map(|manifest| (manifest.manifest_path.clone(), manifest)));
    }
    Ok(all)
}

/// The files with statistics that other engines have added to snapshots.
fn statistics(metadata: &TableMetadata) -> HashSet<String> {
    let of_partitions = metadata.partition_statistics_iter().map(|file| file.statistics_path.clone());
    metadata.statistics_iter().map(|file| file.statistics_path.clone()).chain(of_partitions).collect()
}
