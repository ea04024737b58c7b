//! A table's metadata, and new snapshots.
//!
//! - `live`: the files of a snapshot, and which deletes apply to which; `manifests`: reads and writes their lists
//! - `adapt`: prepares manifests for the library
//! - `deletes`: reads and writes the deleted rows of a file; `output`: new data files
//! - `snapshot`: commits a change of the files, and finds out whether that has happened

mod adapt;
mod deletes;
mod live;
mod manifests;
mod output;
mod snapshot;

use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

pub use deletes::{Deleted, write_deletes};
use iceberg::spec::{
    FormatVersion, MAIN_BRANCH, NestedFieldRef, SnapshotRef, SnapshotReference, TableMetadata, Transform,
};
use iceberg::{TableRequirement, TableUpdate};
use klamm_connect_api::{Context, Failure};
pub use live::{Live, LiveCache, LiveFile};
pub use manifests::{ENTRIES_MAX, read_list};
pub use output::{NewFile, Output};
use roaring::RoaringTreemap;
pub use snapshot::{Change, Outcome, Retries};
use tokio::time::Instant;

use crate::catalog::{Catalog, Fault, Loaded};
use crate::files::{FileOptions, Reader, Selection, Storage};
use crate::options::{Options, TableName};
use crate::rows::{Fallbacks, aliases, cell};

/// Credentials from the catalog are used for this time. Catalogs hand out those that last much longer.
const CREDENTIALS_TIME: Duration = Duration::from_secs(60);

/// What all tables of a task share.
pub struct Lake {
    pub catalog: Catalog,
    pub options: Options,
    pub context: Context,
}

/// A table as it was last seen.
pub struct Table {
    pub lake: Rc<Lake>,
    pub name: TableName,
    /// The branch that the sink writes to.
    pub branch: String,
    pub metadata: TableMetadata,
    pub refs: HashMap<String, SnapshotReference>,
    pub storage: Storage,
    pub files: FileOptions,
    pub cache: LiveCache,
    loaded_at: Instant,
}

impl Table {
    /// `None` if the table does not exist.
    ///
    /// # Errors
    /// The catalog has failed, or the sink cannot write to this table.
    pub async fn open(lake: &Rc<Lake>, name: &TableName, branch: &str) -> Result<Option<Table>, Failure> {
        let Some(Loaded { metadata, refs, stores }) = lake.catalog.load(name).await? else { return Ok(None) };
        let table = Table {
            lake: lake.clone(),
            name: name.clone(),
            branch: branch.to_owned(),
            storage: Storage::new(stores, lake.context.file_folders.clone()),
            files: file_options(&metadata, &lake.options)?,
            cache: LiveCache::default(),
            loaded_at: Instant::now(),
            metadata,
            refs,
        };
        table.check()?;
        table.storage.resolve(&table.files.data_path(""))?;
        Ok(Some(table))
    }

    fn check(&self) -> Result<(), Failure> {
        let reason = if self.metadata.format_version() == FormatVersion::V1 {
            "it has format version 1; set its property format-version to 2"
        } else if self.metadata.properties().contains_key("encryption.key-id") {
            "it is encrypted by Iceberg, which Klamm does not support"
        } else if self
            .metadata
            .current_schema()
            .field_id_to_fields()
            .values()
            .any(|it| it.field_type.is_variant())
        {
            "it has a column of type variant, which Klamm cannot write"
        } else if self.refs.get(&self.branch).is_some_and(|reference| !reference.is_branch()) {
            "its commit-branch is a tag"
        } else {
            return Ok(());
        };
        Err(Failure::fatal(reason))
    }

    /// Loads the latest metadata and credentials.
    ///
    /// # Errors
    /// The catalog has failed, or the table is gone.
    pub async fn reload(&mut self) -> Result<(), Failure> {
        let loaded = self.lake.catalog.load(&self.name).await?;
        let Some(loaded) = loaded.filter(|loaded| loaded.metadata.uuid() == self.metadata.uuid()) else {
            return Err(Failure::fatal(
                "it was dropped, renamed or replaced. To write all records to the table of this name, stop the \
                 connector and reset its offsets before it runs again. A restart writes only further records",
            ));
        };
        self.storage.renew(loaded.stores);
        self.loaded_at = Instant::now();
        self.metadata = loaded.metadata;
        self.refs = loaded.refs;
        self.files = file_options(&self.metadata, &self.lake.options)?;
        self.check()
    }

    /// Reloads the table unless its credentials are recent.
    ///
    /// # Errors
    /// As [`Table::reload`].
    pub async fn renew(&mut self) -> Result<(), Failure> {
        if self.loaded_at.elapsed() < CREDENTIALS_TIME { Ok(()) } else { self.reload().await }
    }

    /// Sends updates that apply only to this table, and not to a later one with its name.
    ///
    /// # Errors
    /// As [`Catalog::commit`].
    pub async fn update(
        &mut self,
        requirements: &[TableRequirement],
        updates: &[TableUpdate],
    ) -> Result<(), Fault> {
        let requirements =
            [&[TableRequirement::UuidMatch { uuid: self.metadata.uuid() }], requirements].concat();
        let loaded = self.lake.catalog.commit(&self.name, &requirements, updates).await?;
        self.metadata = loaded.metadata;
        self.refs = loaded.refs;
        Ok(())
    }

    /// The latest snapshot of the branch. A new branch begins at `main`.
    pub fn head(&self) -> Option<&SnapshotRef> {
        let reference = self.refs.get(&self.branch).or(self.refs.get(MAIN_BRANCH))?;
        self.metadata.snapshot_by_id(reference.snapshot_id)
    }

    /// The latest snapshot and those before it, as far as they have not expired.
    pub fn history(&self) -> impl Iterator<Item = &SnapshotRef> {
        ancestors(&self.metadata, self.head().map(|head| head.snapshot_id()))
    }

    /// Opens a data file or a delete file, to read these columns at these positions, or at all.
    ///
    /// # Errors
    /// The store has failed, or the file is not in Parquet.
    pub async fn read<'a>(
        &'a self,
        file: &'a LiveFile,
        fields: &[NestedFieldRef],
        positions: Option<RoaringTreemap>,
    ) -> Result<Reader<'a>, Failure> {
        if !file.is_parquet {
            let message =
                format!("Klamm reads only Parquet, but the table has {}; rewrite its files", file.path);
            return Err(Failure::fatal(message));
        }
        let mut fallbacks =
            Fallbacks { aliases: aliases(self.metadata.properties()), ..Fallbacks::default() };
        let spec = self.metadata.partition_spec_by_id(file.spec_id);
        for (field, value) in spec.iter().flat_map(|spec| spec.fields()).zip(file.partition.iter()) {
            let cells = value.filter(|_| field.transform == Transform::Identity).and_then(cell::of_literal);
            fallbacks.constants.extend(cells.map(|cells| (field.source_id, cells)));
        }
        Reader::open(
            &self.storage,
            &file.path,
            file.bytes,
            Selection { fields: fields.to_vec(), fallbacks, positions },
        )
        .await
    }
}

/// A snapshot and those before it, as far as they have not expired.
pub fn ancestors(metadata: &TableMetadata, id: Option<i64>) -> impl Iterator<Item = &SnapshotRef> {
    let first = id.and_then(|id| metadata.snapshot_by_id(id));
    let all =
        std::iter::successors(first, |snapshot| metadata.snapshot_by_id(snapshot.parent_snapshot_id()?));
    // Damaged metadata could have a cycle.
    all.take(metadata.snapshots().len())
}

fn file_options(metadata: &TableMetadata, options: &Options) -> Result<FileOptions, Failure> {
    let mut properties = metadata.properties().clone();
    properties.extend(options.write_properties.clone());
    FileOptions::new(metadata.location(), &properties, options.buffer_bytes)
}
