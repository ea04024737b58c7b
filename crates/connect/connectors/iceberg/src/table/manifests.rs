//! Reads and writes manifests and their lists.

use std::collections::HashMap;
use std::sync::Arc;

use iceberg::spec::{
    DataContentType, FormatVersion, Manifest, ManifestContentType, ManifestEntry, ManifestFile, ManifestList,
    ManifestStatus, ManifestWriter, ManifestWriterBuilder, Snapshot, StructType,
};
use klamm_connect_api::Failure;

use super::Table;
use super::adapt::{Bound, builder_of, widened};
use crate::files::{Scratch, guarded};

/// Maximum number of files in a new manifest. A manifest is in memory as a whole, with all statistics.
pub const ENTRIES_MAX: usize = 1000;

/// The manifests of a snapshot.
///
/// # Errors
/// The store has failed, or the list is damaged.
pub async fn read_list(table: &Table, snapshot: &Snapshot) -> Result<Vec<ManifestFile>, Failure> {
    let path = snapshot.manifest_list();
    let bytes = table.storage.read(path, None).await?;
    let list = guarded(|| ManifestList::parse_with_version(&bytes, table.metadata.format_version()));
    Ok(list.map_err(|error| Failure::fatal(error).context(path))?.consume_entries().into_iter().collect())
}

/// The live entries of a manifest, with the numbers that they inherit from its list.
///
/// # Errors
/// The store has failed, or the manifest is damaged.
pub async fn read_entries(table: &Table, manifest: &ManifestFile) -> Result<Vec<ManifestEntry>, Failure> {
    let path = &manifest.manifest_path;
    let bytes = table.storage.read(path, None).await?;
    let adapted = Bound::new(&table.metadata, manifest.partition_spec_id)?.with_header(&bytes);
    let adapted = adapted.ok_or_else(|| Failure::fatal(format!("{path} is no manifest")))?;
    let parsed = guarded(|| Manifest::parse_avro(&adapted));
    let (entries, _) = parsed.map_err(|error| Failure::fatal(error).context(path))?.into_parts();
    let mut next_row_id = manifest.first_row_id.filter(|_| manifest.content == ManifestContentType::Data);
    let mut live = Vec::new();
    for mut entry in entries.into_iter().filter(|entry| entry.is_alive()).map(Arc::unwrap_or_clone) {
        entry.snapshot_id.get_or_insert(manifest.added_snapshot_id);
        entry.sequence_number.get_or_insert(manifest.sequence_number);
        entry.file_sequence_number.get_or_insert(manifest.sequence_number);
        if let Some(row_id) = next_row_id.as_mut().filter(|_| entry.data_file.first_row_id().is_none()) {
            let file = builder_of(&entry.data_file).first_row_id(Some(*row_id as i64)).build();
            entry.data_file = file.map_err(Failure::fatal)?;
            *row_id += entry.record_count();
        }
        live.push(entry);
    }
    Ok(live)
}

struct Open {
    scratch: Scratch,
    writer: ManifestWriter,
    partition_type: StructType,
    entries: usize,
}

/// The new manifests of a snapshot. Each has files of one partition spec, and either data or deletes.
pub struct NewManifests<'a> {
    table: &'a Table,
    snapshot_id: i64,
    open: HashMap<(i32, bool), Open>,
    written: Vec<ManifestFile>,
}

impl<'a> NewManifests<'a> {
    pub fn new(table: &'a Table, snapshot_id: i64) -> NewManifests<'a> {
        NewManifests { table, snapshot_id, open: HashMap::new(), written: Vec::new() }
    }

    /// An entry that is not added must have all its numbers.
    ///
    /// # Errors
    /// The store has failed, or the entry does not fit the spec.
    pub async fn add(&mut self, spec_id: i32, entry: ManifestEntry) -> Result<(), Failure> {
        let kind = (spec_id, entry.content_type() == DataContentType::Data);
        let mut open = match self.open.remove(&kind) {
            Some(open) => open,
            None => self.begin(spec_id, kind.1)?,
        };
        let ManifestEntry { status, snapshot_id, sequence_number, file_sequence_number, data_file } = entry;
        let data_file = widened(data_file, &open.partition_type)?;
        // A negative number is inherited from the snapshot.
        let number = sequence_number.unwrap_or(-1);
        let added = match status {
            ManifestStatus::Added => open.writer.add_file(data_file, number),
            ManifestStatus::Deleted => open.writer.add_delete_file(data_file, number, file_sequence_number),
            ManifestStatus::Existing => open.writer.add_existing_file(
                data_file,
                snapshot_id.unwrap_or_default(),
                number,
                file_sequence_number,
            ),
        };
        added.map_err(Failure::fatal)?;
        open.entries += 1;
        if open.entries >= ENTRIES_MAX {
            return self.upload(open).await;
        }
        self.open.insert(kind, open);
        Ok(())
    }

    fn begin(&self, spec_id: i32, is_data: bool) -> Result<Open, Failure> {
        let metadata = &self.table.metadata;
        let scratch =
            Scratch::new(format!("{}/{}-m0.avro", self.table.files.metadata_folder, uuid::Uuid::new_v4()));
        let Bound { spec, schema } = Bound::new(metadata, spec_id)?;
        let partition_type = spec.partition_type(&schema).map_err(Failure::fatal)?;
        let builder = ManifestWriterBuilder::new(scratch.output()?, Some(self.snapshot_id), schema, spec);
        let writer = match (metadata.format_version(), is_data) {
            (FormatVersion::V3, true) => builder.build_v3_data(),
            (FormatVersion::V3, false) => builder.build_v3_deletes(),
            (_, true) => builder.build_v2_data(),
            (_, false) => builder.build_v2_deletes(),
        };
        Ok(Open { scratch, writer, partition_type, entries: 0 })
    }

    async fn upload(&mut self, open: Open) -> Result<(), Failure> {
        self.written.push(open.writer.write_manifest_file().await.map_err(Failure::fatal)?);
        open.scratch.upload(&self.table.storage).await.map(drop)
    }

    /// # Errors
    /// As [`NewManifests::add`].
    pub async fn finish(mut self) -> Result<Vec<ManifestFile>, Failure> {
        for open in std::mem::take(&mut self.open).into_values() {
            self.upload(open).await?;
        }
        Ok(self.written)
    }
}
