//! What users see of one table: warnings, progress and metrics.

use std::collections::HashSet;
use std::ops::Range;

use klamm_base::text::Quoted;
use klamm_connect_api::{Context, Counter, Failure, Gauge, Origin, TopicPartition};
use klamm_time::iso;

use crate::maintenance::{Upkeep, may_delete_files, recent_writers};
use crate::options::TableName;
use crate::table::Table;

/// With more tasks than this, a table gets many small files, and commits often conflict.
const TASKS_MAX: usize = 16;

/// The names of the columns that engines add to each table.
const RESERVED_NAMES: [&str; 7] =
    ["_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number"];

pub struct Report {
    context: Context,
    name: String,
    /// The number of records in the batch, and the time of the newest.
    records: u64,
    newest_ms: Option<i64>,
    /// The partitions whose records are being skipped.
    skipping: HashSet<TopicPartition>,
    /// The kinds of warnings about records that have been given, because each record would repeat them.
    warned: HashSet<&'static str>,
    commits: Counter,
    conflicts: Counter,
    committed_records: Counter,
    skipped_records: Counter,
    maintenance_failures: Counter,
    commit_time: Gauge,
    record_time: Gauge,
    data_files: Gauge,
    delete_files: Gauge,
    snapshots: Gauge,
}

impl Report {
    pub fn new(context: &Context, table: &TableName) -> Report {
        let name = table.to_string();
        let labels = [("table", &*name)];
        let metrics = &context.metrics;
        Report {
            commits: metrics.counter("klamm_connect_iceberg_commits_total", &labels),
            conflicts: metrics.counter("klamm_connect_iceberg_conflicts_total", &labels),
            committed_records: metrics.counter("klamm_connect_iceberg_records_total", &labels),
            skipped_records: metrics.counter("klamm_connect_iceberg_skipped_records_total", &labels),
            maintenance_failures: metrics
                .counter("klamm_connect_iceberg_maintenance_failures_total", &labels),
            commit_time: metrics.gauge("klamm_connect_iceberg_commit_timestamp_seconds", &labels),
            record_time: metrics.gauge("klamm_connect_iceberg_record_timestamp_seconds", &labels),
            data_files: metrics.gauge("klamm_connect_iceberg_data_files", &labels),
            delete_files: metrics.gauge("klamm_connect_iceberg_delete_files", &labels),
            snapshots: metrics.gauge("klamm_connect_iceberg_snapshots", &labels),
            context: context.clone(),
            records: 0,
            newest_ms: None,
            skipping: HashSet::new(),
            warned: HashSet::new(),
            name,
        }
    }

    fn warn(&self, kind: &str, message: impl std::fmt::Display) {
        self.context.warn(&format!("{} {kind}", self.name), format_args!("table {}: {message}", self.name));
    }

    fn clear(&self, kind: &str) {
        self.context.clear_warning(&format!("{} {kind}", self.name));
    }

    pub fn added(&mut self, origin: &Origin) {
        self.records += 1;
        self.newest_ms = self.newest_ms.max(origin.timestamp_ms);
        if !self.skipping.is_empty() {
            self.end_skipping(&origin.partition);
        }
    }

    /// `written` are the offsets of this partition that the connector has written to the table.
    pub fn skipped(&mut self, origin: &Origin, written: &Range<i64>) {
        let next = written.end;
        if origin.offset < written.start {
            self.doubt(
                "the connector has never written some earlier records to it, but skips them, because it has later \
                 ones. To get all records, stop the connector, drop the table, and reset the connector's offsets",
            );
        }
        self.skipped_records.add(1);
        let partition = &origin.partition;
        if self.skipping.insert(partition.clone()) {
            let message = format!(
                "it has the records of partition {} of {} before offset {next}, so the task skips them. To write them \
                 again, use another table, or remove its property klamm.offsets.{}.{}",
                partition.partition, partition.topic, self.context.connector, partition.topic
            );
            self.warn("skipping", message);
        }
        if origin.offset + 1 == next {
            self.end_skipping(partition);
        }
    }

    pub fn end_skipping(&mut self, partition: &TopicPartition) {
        if self.skipping.remove(partition) && self.skipping.is_empty() {
            self.clear("skipping");
        }
    }

    pub fn left_out(&mut self, field: &str, evolves: bool) {
        if self.warned.insert("left out") {
            let remedy = match evolves {
                true => "It is an empty list or object, which shows no type; add its column to keep that",
                false => "Add its column, or set iceberg.tables.evolve-schema-enabled=true",
            };
            self.warn(
                "left out",
                format_args!("the field {} has no column, and is left out. {remedy}", Quoted(field)),
            );
        }
    }

    /// Warns once of something that many records may repeat.
    pub fn doubt(&mut self, message: &'static str) {
        if self.warned.insert(message) {
            self.warn(message, message);
        }
    }

    pub fn committed(&mut self, table: &Table, conflicts: u64) {
        self.commits.add(1);
        self.conflicts.add(conflicts);
        self.committed_records.add(std::mem::take(&mut self.records));
        self.show(table);
        match recent_writers(table).len() {
            count if count > TASKS_MAX => self.warn(
                "tasks",
                format_args!(
                    "more than {TASKS_MAX} tasks commit to it, each with its own files; lower tasks.max"
                ),
            ),
            _ => self.clear("tasks"),
        }
    }

    /// Shows the state of the table. It must be called only while the batch is empty, or for the first time.
    pub fn show(&self, table: &Table) {
        let last_commit = table
            .history()
            .find(|snapshot| snapshot.summary().operation != iceberg::spec::Operation::Replace);
        let mut message = match last_commit {
            Some(snapshot) => {
                self.commit_time.set(snapshot.timestamp_ms() as f64 / 1000.0);
                format!("table {} last got rows at {}", self.name, iso::text(snapshot.timestamp_ms()))
            }
            None => format!("table {} has no recent commit", self.name),
        };
        if let Some(millis) = self.newest_ms {
            self.record_time.set(millis as f64 / 1000.0);
            message += &format!(", and has this task's records until {}", iso::text(millis));
        }
        self.context.report_progress(&self.name, message);
        let columns = table.metadata.current_schema().as_struct().fields();
        match columns.iter().find(|column| RESERVED_NAMES.contains(&&*column.name)) {
            Some(column) => {
                let name = &column.name;
                self.warn(
                    "reserved",
                    format_args!("Spark reserves the name of its column {name}; rename the field"),
                );
            }
            None => self.clear("reserved"),
        }
        self.count_files(table);
    }

    fn count_files(&self, table: &Table) {
        let total = |name: &str| table.head()?.summary().additional_properties.get(name)?.parse().ok();
        self.data_files.set(total("total-data-files").unwrap_or(0.0));
        self.delete_files.set(total("total-delete-files").unwrap_or(0.0));
        self.snapshots.set(table.metadata.snapshots().len() as f64);
    }

    pub fn maintained(&self, table: &Table, result: Result<(), Failure>, upkeep: &Upkeep) {
        self.count_files(table);
        self.maintenance_failures.add(result.is_err().into());
        match result {
            Err(failure) if upkeep.has_lasting_failure() => {
                self.warn("maintenance", format_args!("it gets its records, but maintenance {failure}"));
            }
            // Otherwise the warning still names the last file that could not be read.
            Ok(()) if !upkeep.has_unreadable_files() => self.clear("maintenance"),
            _ => {}
        }
        if may_delete_files(&table.metadata) || table.lake.options.maintains.is_some() {
            return self.clear("gc");
        }
        let message = "its property gc.enabled is false, so no snapshot expires, and merged files stay in the store. If \
                       another program deletes them, as with Nessie, set klamm.iceberg.maintenance=true";
        self.warn("gc", message);
    }
}
