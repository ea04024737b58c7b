//! The rows that a task has collected for a table, and their commit.

use std::collections::HashMap;
use std::mem::take;
use std::rc::Rc;

use klamm_connect_api::change::Operation;
use klamm_connect_api::placeholder::Placeholders;
use klamm_connect_api::{Failure, FailureKind, Schema, SinkOffsets, Value};

use super::appends::{Appends, upload};
use super::changes::Changes;
use super::event::Event;
use super::gaps;
use super::ids::Ids;
use super::lookup::{Lookup, compare};
use super::offsets::Offsets;
use crate::maintenance;
use crate::options::RowOptions;
use crate::rows::{Encoder, Partitioner, Shape, aliases};
use crate::table::{Change, NewFile, Outcome, Retries, Table};

/// It keeps the schema and the partitioning that the table had when it began. Files with these stay valid.
pub struct Batch {
    pub shape: Shape,
    partitioner: Partitioner,
    /// It has no key without upserts.
    pub ids: Ids,
    placeholders: Option<Placeholders>,
    appends: Appends,
    changes: Changes,
    /// The data files that have been uploaded.
    files: Vec<Rc<NewFile>>,
    row: Vec<u8>,
    partition: Vec<u8>,
}

impl Batch {
    /// # Errors
    /// A fatal failure if the sink cannot write the table's partitioning.
    pub fn new(table: &Table) -> Result<Batch, Failure> {
        let options = &table.lake.options;
        let schema = table.metadata.current_schema();
        Ok(Batch {
            shape: Shape::new(
                schema.clone(),
                &aliases(table.metadata.properties()),
                options.rows.ignores_case,
            ),
            partitioner: Partitioner::new(table.metadata.default_partition_spec().clone(), schema)?,
            ids: Ids::default(),
            placeholders: options.upserts.then(|| Placeholders::new(&options.placeholder)),
            appends: Appends::default(),
            changes: Changes::default(),
            files: Vec::new(),
            row: Vec::new(),
            partition: Vec::new(),
        })
    }

    /// The approximate memory of the rows, and of the descriptions of the files.
    pub fn bytes(&self) -> usize {
        let columns = self.shape.schema.field_id_to_fields().len();
        self.appends.bytes() + self.changes.bytes() + self.files.len() * (1000 + 300 * columns)
    }

    /// Adds an event, and returns the name of a field that the table has no column for.
    ///
    /// # Errors
    /// A bad record. The batch is unchanged then.
    pub fn add(&mut self, event: &Event, table: &Table) -> Result<Option<String>, Failure> {
        let options = table.lake.options.rows;
        match event.operation {
            Operation::Truncate => self.changes.truncate(),
            Operation::Delete | Operation::Tombstone => {
                let missing =
                    "it deletes a row, but its key lacks values for the id columns; check key.converter";
                let key = self.deleted_key(event, options).ok_or_else(|| Failure::bad_record(missing))?;
                self.changes.delete(key);
            }
            _ => return self.write(event, options),
        }
        Ok(None)
    }

    /// A warning if an update does not show whether it has changed the id columns.
    pub fn doubt(&self, event: &Event, table: &Table) -> Option<&'static str> {
        event.before.as_ref().filter(|before| before.is_null())?;
        let key = &event.sink.record.key;
        self.key_in(&key.value, key.schema.as_ref(), table.lake.options.rows).is_none().then_some(
            "its id columns are not the source's primary key, and events lack the old rows. So deletes, and updates of \
             these columns, leave rows behind; capture the table with REPLICA IDENTITY FULL",
        )
    }

    fn key_in(&self, value: &Value, schema: Option<&Schema>, options: RowOptions) -> Option<Vec<u8>> {
        self.ids.key.as_ref()?.of_value(&self.shape, value, schema, options.ignores_case)
    }

    /// The fields of the key come before the row, because PostgreSQL sends only its primary key and makes up the rest.
    fn deleted_key(&self, event: &Event, options: RowOptions) -> Option<Vec<u8>> {
        let key = &event.sink.record.key;
        let of_key = || self.key_in(&key.value, key.schema.as_ref(), options);
        let of_row = || self.key_in(event.row(), None, options);
        if event.key_fields().next().is_some() { of_key().or_else(of_row) } else { of_row().or_else(of_key) }
    }

    fn write(&mut self, event: &Event, options: RowOptions) -> Result<Option<String>, Failure> {
        let placeholders = self.placeholders.as_ref();
        let mut encoder =
            Encoder { options, placeholders, out: &mut self.row, has_unchanged: false, left_out: None };
        encoder.row(&self.shape, event.row(), event.sink.record.value.schema.as_ref())?;
        let Encoder { has_unchanged, left_out, .. } = encoder;
        self.partitioner.of_row(&self.row, &mut self.partition)?;
        let Some(key) = &self.ids.key else {
            self.appends.push(&self.partition, &self.row);
            return Ok(left_out);
        };
        let key = key.of_row(&self.shape, &self.row)?;
        // An update can change id columns that are not the source's primary key.
        let replaced =
            event.before.as_ref().and_then(|old| self.key_in(old, None, options)).filter(|old| *old != key);
        if has_unchanged {
            let moved = event.old_key().and_then(|old| self.key_in(&old, None, options));
            if moved.as_ref().is_some_and(|old| *old != key) && event.topic.has_several_partitions {
                return Err(Failure::bad_record(gaps::UNORDERED));
            }
            let donor = moved.or_else(|| replaced.clone()).unwrap_or_else(|| key.clone());
            let written = self.changes.write_partly(key, &self.row, donor, &event.sink.origin);
            written.ok_or_else(|| Failure::bad_record(gaps::NO_OLD_VALUE))?;
        } else {
            self.changes.write(key, &self.row);
        }
        if let Some(old) = replaced {
            self.changes.delete(old);
        }
        Ok(left_out)
    }

    /// Frees a quarter of the memory by uploading the largest partitions; false if that needs a commit.
    ///
    /// # Errors
    /// The store or the catalog has failed.
    pub async fn relieve(&mut self, table: &mut Table) -> Result<bool, Failure> {
        let bytes = self.appends.bytes();
        if bytes < self.bytes() / 4 * 3 {
            return Ok(false);
        }
        table.renew().await?;
        self.upload_appends(table, bytes / 4 * 3).await.map(|()| true)
    }

    async fn upload_appends(&mut self, table: &Table, bytes_left: usize) -> Result<(), Failure> {
        let partitions = self.appends.take_largest(bytes_left);
        self.files.extend(upload(table, &self.shape.schema, &self.partitioner, partitions).await?);
        Ok(())
    }

    /// Writes the rows, and commits them together with the offsets. Returns the number of conflicts.
    ///
    /// # Errors
    /// The batch cannot be used again. The table may have it nevertheless, as its offsets then show.
    pub async fn commit(&mut self, table: &mut Table, offsets: &Offsets) -> Result<u64, Failure> {
        table.reload().await?;
        let mut changes = take(&mut self.changes);
        if offsets.properties(table).is_ok() {
            self.upload_changes(table, &mut changes).await?;
            self.upload_appends(table, 0).await?;
            // The offsets must not pass a record whose dead letter can still be lost. Without offsets, this only waits.
            table.lake.context.commit(&SinkOffsets::new()).await?;
            table.renew().await?;
        }
        let keys = changes.rows.keys().map(|key| &**key).collect();
        let lookup = self.ids.key.as_ref().map(|key| Lookup::new(&self.shape.schema, key, keys));
        let mut retries = Retries::default();
        let mut may_be_committed = false;
        let mut conflicts = 0;
        loop {
            let properties = offsets.properties(table);
            if properties.is_err() && !may_be_committed {
                table.storage.discard(self.files.iter().map(|file| file.path())).await;
            }
            let base = table.head().map(|head| head.snapshot_id());
            match self.attempt(table, properties?, lookup.as_ref(), changes.truncates).await {
                Ok(Outcome::Committed) => return Ok(conflicts),
                Ok(outcome) => may_be_committed |= outcome == Outcome::Unknown,
                // With a short retention, the files of a snapshot can be gone soon after the next one.
                Err(failure) if failure.kind == FailureKind::Transient => {
                    may_be_committed = true;
                    if table.reload().await.is_err() || table.head().map(|head| head.snapshot_id()) == base {
                        return Err(failure);
                    }
                }
                Err(failure) => return Err(failure),
            }
            conflicts += 1;
            retries.pause(table).await?;
        }
    }

    async fn attempt(
        &self,
        table: &mut Table,
        properties: HashMap<String, String>,
        lookup: Option<&Lookup<'_>>,
        truncates: bool,
    ) -> Result<Outcome, Failure> {
        let mut change = match lookup {
            _ if truncates => {
                let live = table.latest().await?;
                Change {
                    removed: live.data.iter().chain(live.all_deletes()).cloned().collect(),
                    ..Change::default()
                }
            }
            Some(lookup) => lookup.delete(table, &table.latest().await?).await?,
            None => Change::default(),
        };
        let mut delete_files: Vec<String> = change.added.iter().map(|file| file.path()).collect();
        delete_files.dedup();
        change.added.extend_from_slice(&self.files);
        let outcome =
            table.commit(Change { properties, summary: maintenance::signature(table), ..change }).await?;
        if outcome == Outcome::Refused {
            table.storage.discard(delete_files).await;
        }
        Ok(outcome)
    }

    /// Writes the rows in the order of their keys, which gives narrow bounds. Only the keys stay in `changes`.
    async fn upload_changes(&mut self, table: &Table, changes: &mut Changes) -> Result<(), Failure> {
        let mut complete: Vec<_> = changes.rows.iter_mut().filter(|(_, change)| !change.is_deleted).collect();
        complete.retain(|(key, _)| !changes.gaps.contains_key(*key));
        complete.sort_unstable_by(|a, b| compare(a.0, b.0));
        let mut partitions: HashMap<Vec<u8>, Vec<Vec<u8>>> = HashMap::new();
        for (_, change) in complete {
            self.partitioner.of_row(&change.row, &mut self.partition)?;
            partitions.entry(self.partition.clone()).or_default().push(take(&mut change.row).into());
        }
        self.files.extend(
            upload(table, &self.shape.schema, &self.partitioner, partitions.into_iter().collect()).await?,
        );
        let Some(key) = self.ids.key.as_ref().filter(|_| !changes.gaps.is_empty()) else { return Ok(()) };
        // The values can be large, so the rows are uploaded while they are completed.
        let add = async |row: Vec<u8>| {
            self.partitioner.of_row(&row, &mut self.partition)?;
            self.appends.push(&self.partition, &row);
            if self.appends.bytes() > table.lake.options.buffer_bytes / 4 {
                let partitions = self.appends.take_largest(0);
                self.files.extend(upload(table, &self.shape.schema, &self.partitioner, partitions).await?);
            }
            Ok(())
        };
        for unchanged in gaps::fill(table, &self.shape.schema, key, changes, add).await? {
            changes.rows.remove(&unchanged[..]);
        }
        Ok(())
    }
}
