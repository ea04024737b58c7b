//! Commits a change of a table's files, and finds out whether that has happened.
//!
//! The request asserts the snapshot on which the change is based. So it can be sent twice, and is applied at most once.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::rc::Rc;
use std::time::Duration;

use iceberg::spec::{
    DataContentType, DataFile, FormatVersion, ManifestEntry, ManifestFile, ManifestListWriter,
    ManifestStatus, Operation, Snapshot, SnapshotReference, SnapshotRetention, Summary,
};
use iceberg::{TableRequirement, TableUpdate};
use klamm_connect_api::{Failure, FailureKind};

use super::Table;
use super::live::LiveFile;
use super::manifests::{NewManifests, read_entries, read_list};
use super::output::NewFile;
use crate::files::Scratch;

/// Maximum number of times that one request is sent.
const SENDS_MAX: u32 = 5;
/// Maximum number of times that a change is made again for a table that others have changed.
const CONFLICTS_MAX: u32 = 50;

/// The names of a snapshot's totals, each with those of what was added and removed.
const TOTALS: [[&str; 3]; 6] = [
    ["total-records", "added-records", "deleted-records"],
    ["total-data-files", "added-data-files", "deleted-data-files"],
    ["total-delete-files", "added-delete-files", "removed-delete-files"],
    ["total-position-deletes", "added-position-deletes", "removed-position-deletes"],
    ["total-equality-deletes", "added-equality-deletes", "removed-equality-deletes"],
    ["total-files-size", "added-files-size", "removed-files-size"],
];

/// What a new snapshot changes in the latest one.
#[derive(Default)]
pub struct Change {
    /// Whether the rows stay the same, so that readers of changes skip the snapshot.
    pub keeps_rows: bool,
    pub added: Vec<Rc<NewFile>>,
    pub removed: Vec<Rc<LiveFile>>,
    /// The paths of manifests that are merged, in addition to those of the removed files.
    pub merged: HashSet<String>,
    /// Table properties that are set together with the snapshot.
    pub properties: HashMap<String, String>,
    pub summary: HashMap<String, String>,
}

/// What has become of a change. The table has been reloaded in any case.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Committed,
    /// Another writer was first.
    Refused,
    /// The table has changed, and no longer shows who was first. The files of the change must stay.
    Unknown,
}

/// Counts the conflicts of one change.
#[derive(Default)]
pub struct Retries(u32);

impl Retries {
    /// Waits for a random time that grows with each conflict, and reloads the table.
    ///
    /// # Errors
    /// A transient failure after too many conflicts, or as [`Table::reload`].
    pub async fn pause(&mut self, table: &mut Table) -> Result<(), Failure> {
        self.0 += 1;
        if self.0 > CONFLICTS_MAX {
            return Err(Failure::transient(format!(
                "other writers were first {CONFLICTS_MAX} times; use fewer tasks or a longer commit interval"
            )));
        }
        tokio::time::sleep(Duration::from_millis(random() % (20 << self.0.min(7)))).await;
        table.reload().await
    }
}

/// 63 random bits.
fn random() -> u64 {
    let (high, low) = uuid::Uuid::new_v4().as_u64_pair();
    (high ^ low) >> 1
}

/// The numbers of [`TOTALS`] by their names.
#[derive(Default)]
struct Counts(BTreeMap<&'static str, u64>);

impl Counts {
    fn note(&mut self, file: &DataFile, is_added: bool) {
        let rows = file.record_count();
        let bytes = file.content_size_in_bytes().map_or(file.file_size_in_bytes(), i64::unsigned_abs);
        let amounts = match file.content_type() {
            DataContentType::Data => [rows, 1, 0, 0, 0, bytes],
            DataContentType::PositionDeletes => [0, 0, 1, rows, 0, bytes],
            DataContentType::EqualityDeletes => [0, 0, 1, 0, rows, bytes],
        };
        for ([_, added, removed], amount) in TOTALS.into_iter().zip(amounts).filter(|(_, amount)| *amount > 0)
        {
            *self.0.entry(if is_added { added } else { removed }).or_default() += amount;
        }
    }

    fn get(&self, name: &str) -> u64 {
        self.0.get(name).copied().unwrap_or(0)
    }

    fn summary(&self, change: &Change, parent: Option<&Snapshot>) -> Summary {
        let mut properties = change.summary.clone();
        properties.insert("engine-name".to_owned(), "klamm".to_owned());
        properties.extend(self.0.iter().map(|(name, count)| ((*name).to_owned(), count.to_string())));
        for [total, added, removed] in TOTALS {
            let before = parent
                .map_or(Some(0), |it| it.summary().additional_properties.get(total)?.parse::<u64>().ok());
            let after =
                before.and_then(|before| before.checked_add(self.get(added))?.checked_sub(self.get(removed)));
            properties.extend(after.map(|after| (total.to_owned(), after.to_string())));
        }
        let deletes = !change.removed.is_empty() || self.get("added-delete-files") > 0;
        let operation = match (deletes, self.get("added-data-files")) {
            _ if change.keeps_rows => Operation::Replace,
            (false, _) => Operation::Append,
            (true, 0) => Operation::Delete,
            (true, _) => Operation::Overwrite,
        };
        Summary { operation, additional_properties: properties }
    }
}

/// A snapshot whose files are in the store.
struct Prepared {
    snapshot: Snapshot,
    /// Its new manifests, and their list.
    paths: Vec<String>,
}

impl Table {
    /// Tries to add a snapshot to the table as it was last loaded.
    ///
    /// # Errors
    /// The store or the catalog has failed. The change may have been committed, or may still be.
    pub async fn commit(&mut self, change: Change) -> Result<Outcome, Failure> {
        let Prepared { snapshot, paths } = self.prepare(&change).await?;
        let base = self.refs.get(&self.branch).cloned();
        let base_id = base.as_ref().map(|base| base.snapshot_id);
        let retention = base.map_or(SnapshotRetention::branch(None, None, None), |base| base.retention);
        let id = snapshot.snapshot_id();
        let number = snapshot.sequence_number();
        let requirements =
            [TableRequirement::RefSnapshotIdMatch { r#ref: self.branch.clone(), snapshot_id: base_id }];
        let mut updates = vec![
            TableUpdate::AddSnapshot { snapshot },
            TableUpdate::SetSnapshotRef {
                ref_name: self.branch.clone(),
                reference: SnapshotReference::new(id, retention),
            },
        ];
        if !change.properties.is_empty() {
            updates.push(TableUpdate::SetProperties { updates: change.properties });
        }
        let mut sends = 0;
        loop {
            let Err(fault) = self.update(&requirements, &updates).await else {
                return Ok(Outcome::Committed);
            };
            sends += 1;
            // Even a conflict proves nothing, because a proxy may have repeated a request that had succeeded.
            self.reload().await?;
            if self.metadata.snapshot_by_id(id).is_some() {
                return Ok(Outcome::Committed);
            }
            // A table has each sequence number only once.
            if self.metadata.snapshots().any(|other| other.sequence_number() == number) {
                self.storage.discard(paths).await;
                return Ok(Outcome::Refused);
            }
            let has_moved = self.refs.get(&self.branch).map(|head| head.snapshot_id) != base_id;
            if has_moved || self.metadata.last_sequence_number() >= number {
                return Ok(Outcome::Unknown);
            }
            if fault.failure.kind != FailureKind::Transient || sends == SENDS_MAX {
                return Err(fault.failure);
            }
            tokio::time::sleep(Duration::from_millis(50 << sends)).await;
        }
    }

    async fn prepare(&self, change: &Change) -> Result<Prepared, Failure> {
        let id = random() as i64;
        let parent = self.head().map(|head| &**head);
        let mut counts = Counts::default();
        let (mut manifests, kept) = self.write_manifests(id, change, &mut counts).await?;
        let mut paths: Vec<String> =
            manifests.iter().map(|manifest| manifest.manifest_path.clone()).collect();
        manifests.extend(kept);
        let scratch =
            Scratch::new(format!("{}/snap-{id}-1-{}.avro", self.files.metadata_folder, uuid::Uuid::new_v4()));
        let output = scratch.output()?.writer().await.map_err(Failure::fatal)?;
        let parent_id = parent.map(Snapshot::snapshot_id);
        let number = self.metadata.next_sequence_number();
        let first_row_id = self.metadata.next_row_id();
        let mut list = match self.metadata.format_version() {
            FormatVersion::V3 => ManifestListWriter::v3(output, id, parent_id, number, Some(first_row_id)),
            _ => ManifestListWriter::v2(output, id, parent_id, number),
        };
        list.add_manifests(manifests.into_iter()).map_err(Failure::fatal)?;
        let next_row_id = list.next_row_id();
        list.close().await.map_err(Failure::fatal)?;
        let list_path = scratch.upload(&self.storage).await?;
        paths.push(list_path.clone());
        let builder = Snapshot::builder()
            .with_snapshot_id(id)
            .with_parent_snapshot_id(parent_id)
            .with_sequence_number(number)
            // Readers refuse a history that goes back in time, as it would after a writer whose clock is ahead.
            .with_timestamp_ms(klamm_time::now_ms().max(self.metadata.last_updated_ms()))
            .with_manifest_list(list_path)
            .with_summary(counts.summary(change, parent))
            .with_schema_id(self.metadata.current_schema_id());
        let snapshot = match next_row_id {
            Some(next) => builder.with_row_range(first_row_id, next - first_row_id).build(),
            None => builder.build(),
        };
        Ok(Prepared { snapshot, paths })
    }

    /// Returns the new manifests, and those of the latest snapshot that stay.
    async fn write_manifests(
        &self,
        id: i64,
        change: &Change,
        counts: &mut Counts,
    ) -> Result<(Vec<ManifestFile>, Vec<ManifestFile>), Failure> {
        let mut new = NewManifests::new(self, id);
        for added in &change.added {
            counts.note(&added.file, true);
            let entry = ManifestEntry::builder().status(ManifestStatus::Added).data_file(added.file.clone());
            new.add(added.spec_id, entry.build()).await?;
        }
        let removed: HashSet<_> = change.removed.iter().map(|file| (&*file.manifest, file.id())).collect();
        let changed: HashSet<&str> = removed.iter().map(|(manifest, _)| *manifest).collect();
        let mut kept = Vec::new();
        let Some(parent) = self.head() else { return Ok((new.finish().await?, kept)) };
        for manifest in read_list(self, parent).await? {
            let path = &*manifest.manifest_path;
            if !changed.contains(path) && !change.merged.contains(path) {
                kept.extend(
                    (manifest.has_added_files() || manifest.has_existing_files()).then_some(manifest),
                );
                continue;
            }
            for mut entry in read_entries(self, &manifest).await? {
                let offset = entry.data_file.content_offset().map(|offset| offset as u64);
                let is_removed = removed.contains(&(path, (entry.file_path(), offset)));
                entry.status = if is_removed { ManifestStatus::Deleted } else { ManifestStatus::Existing };
                if is_removed {
                    counts.note(&entry.data_file, false);
                }
                new.add(manifest.partition_spec_id, entry).await?;
            }
        }
        Ok((new.finish().await?, kept))
    }
}
