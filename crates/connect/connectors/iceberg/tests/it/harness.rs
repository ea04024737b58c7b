//! Runs tasks of the sink, and reads their tables.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::future::ready;
use std::rc::Rc;
use std::sync::Arc;

use arrow_array::{ArrayRef, StructArray};
use futures::TryStreamExt;
use iceberg::TableIdent;
use iceberg::arrow::{arrow_schema_to_schema, arrow_struct_to_literal};
use iceberg::io::FileIO;
use iceberg::spec::{DataFile, SnapshotRef, TableMetadata, Type};
use iceberg::table::{StaticTable, Table};
use klamm_base::Uuid;
use klamm_connect_api::plugin::{Host, MemoryHost};
use klamm_connect_api::{
    Connector, Context, Failure, Fields, LocalFuture, Origin, Record, SchemaAndValue, Settings, Sink,
    SinkOffset, SinkOffsets, SinkRecord, TopicPartition,
};
use klamm_connect_converters::json::read_in_order;
use klamm_connect_iceberg::IcebergSink;
use serde_json::Value;

use crate::catalog::{self, State, Trouble};

pub const TABLE: &str = "shop.orders";
pub const UPSERTS: [(&str, &str); 2] =
    [("iceberg.tables.upsert-mode-enabled", "true"), ("iceberg.tables.default-id-columns", "id")];

/// What the worker knows about the topic.
#[derive(Default)]
pub struct Topic {
    pub memory: MemoryHost,
    pub id: Cell<u8>,
    pub end: Cell<Option<i64>>,
    pub partitions: Cell<Option<usize>>,
}

impl Host for Topic {
    fn offsets<'a>(
        &'a self,
        partitions: &'a [Fields],
    ) -> LocalFuture<'a, Result<Vec<Option<Fields>>, Failure>> {
        self.memory.offsets(partitions)
    }

    fn reject<'a>(&'a self, origin: &'a Origin, cause: Failure) -> LocalFuture<'a, Result<(), Failure>> {
        self.memory.reject(origin, cause)
    }

    fn commit<'a>(&'a self, offsets: &'a SinkOffsets) -> LocalFuture<'a, Result<(), Failure>> {
        self.memory.commit(offsets)
    }

    fn end_offset<'a>(&'a self, _: &'a TopicPartition) -> LocalFuture<'a, Option<i64>> {
        Box::pin(ready(self.end.get()))
    }

    fn topic_id<'a>(&'a self, _: &'a str) -> LocalFuture<'a, Option<Uuid>> {
        Box::pin(ready(Some(Uuid([self.id.get() + 1; 16]))))
    }

    fn partition_count<'a>(&'a self, _: &'a str) -> LocalFuture<'a, Option<usize>> {
        Box::pin(ready(self.partitions.get()))
    }
}

pub struct Lake {
    pub state: Rc<RefCell<State>>,
    pub url: String,
    pub topic: Rc<Topic>,
    pub folder: tempfile::TempDir,
}

/// Runs a test with a new catalog.
pub fn with_lake(test: impl AsyncFnOnce(&Lake)) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    tokio::task::LocalSet::new().block_on(&runtime, async {
        let folder = tempfile::tempdir().unwrap();
        let state = Rc::new(RefCell::new(State::default()));
        state.borrow_mut().warehouse = format!("file://{}", folder.path().display());
        Box::pin(test(&Lake {
            url: catalog::start(state.clone()).await,
            state,
            topic: Rc::default(),
            folder,
        }))
        .await;
    });
}

pub struct Task {
    pub sink: IcebergSink,
    pub context: Context,
}

impl Task {
    pub async fn commit(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        self.sink.put(records).await?;
        self.sink.finish().await
    }

    /// The offset that the group gets when the consumer is at `position` in partition 0.
    pub async fn flush(&mut self, position: i64) -> Option<i64> {
        let partition = TopicPartition::new("orders", 0);
        let mut offsets: SinkOffsets =
            [(partition.clone(), SinkOffset { offset: position, metadata: String::new() })].into();
        self.sink.flush(&mut offsets).await.unwrap();
        offsets.get(&partition).map(|committed| committed.offset)
    }

    /// Lets maintenance do a step now, by skipping the pause after the last one.
    pub async fn maintain(&mut self) {
        tokio::time::pause();
        tokio::time::advance(std::time::Duration::from_secs(601)).await;
        tokio::time::resume();
        self.sink.put(Vec::new()).await.unwrap();
    }

    pub fn warnings(&self) -> String {
        self.context.warnings.all().join("\n")
    }
}

impl Lake {
    /// A task that creates and changes [`TABLE`], and commits only when it is told to.
    pub async fn try_task(&self, pairs: &[(&str, &str)]) -> Result<Task, Failure> {
        let defaults = [
            ("iceberg.catalog.type", "rest"),
            ("iceberg.catalog.uri", &self.url),
            ("iceberg.tables", TABLE),
            ("iceberg.tables.auto-create-enabled", "true"),
            ("iceberg.tables.evolve-schema-enabled", "true"),
            ("iceberg.control.commit.interval-ms", "2000000000"),
            ("klamm.iceberg.maintenance", "false"),
        ];
        let settings = Settings::of(IcebergSink::SETTINGS, &[&defaults, pairs].concat()).ok().unwrap();
        assert_eq!(IcebergSink::check(&settings), []);
        let mut context = Context::new("sink", self.topic.clone());
        context.file_folders = vec![self.folder.path().to_owned()];
        context.properties = settings.properties().clone();
        self.topic.memory.skips_bad_records.set(context.properties.contains_key("errors.tolerance"));
        Ok(Task { sink: IcebergSink::open(&settings, &context).await?, context })
    }

    pub async fn task(&self, pairs: &[(&str, &str)]) -> Task {
        self.try_task(pairs).await.unwrap()
    }

    pub fn trouble(&self, trouble: Trouble) {
        self.state.borrow_mut().troubles.push_back(trouble);
    }

    /// The messages of the skipped records since the last call.
    pub fn rejected(&self) -> Vec<String> {
        self.topic.memory.rejected.take().into_iter().map(|(_, failure)| failure.message).collect()
    }

    pub fn metadata(&self) -> TableMetadata {
        self.state.borrow().tables[TABLE].clone()
    }

    /// The columns of [`TABLE`], also nested ones, as `name type`. Required ones end with `!`.
    pub fn columns(&self) -> BTreeSet<String> {
        let schema = self.metadata().current_schema().clone();
        let fields = schema.field_id_to_fields().values().filter(|field| field.field_type.is_primitive());
        let describe = |field: &iceberg::spec::NestedFieldRef| {
            format!(
                "{} {}{}",
                schema.name_by_field_id(field.id).unwrap(),
                field.field_type,
                if field.required { "!" } else { "" }
            )
        };
        fields.map(describe).collect()
    }

    async fn table(&self, name: &str) -> Table {
        let metadata = self.state.borrow().tables[name].clone();
        let identifier = TableIdent::from_strs(name.split('.')).unwrap();
        StaticTable::from_metadata(metadata, identifier, FileIO::new_with_fs()).await.unwrap().into_table()
    }

    /// The rows of a snapshot, or of the latest one, in the order of their column `id`.
    pub async fn read(&self, name: &str, snapshot_id: Option<i64>, columns: Option<&[&str]>) -> Vec<Value> {
        let table = self.table(name).await;
        let mut scan = table.scan();
        if let Some(id) = snapshot_id {
            scan = scan.snapshot_id(id);
        }
        if let Some(columns) = columns {
            scan = scan.select(columns);
        }
        let batches: Vec<_> = scan.build().unwrap().to_arrow().await.unwrap().try_collect().await.unwrap();
        let mut rows = Vec::new();
        for batch in batches {
            let kind = arrow_schema_to_schema(&batch.schema()).unwrap().as_struct().clone();
            let array: ArrayRef = Arc::new(StructArray::from(batch));
            let kind_of_row = Type::Struct(kind.clone());
            for row in arrow_struct_to_literal(&array, &kind).unwrap() {
                rows.push(with_names(row.unwrap().try_into_json(&kind_of_row).unwrap(), &kind_of_row));
            }
        }
        rows.sort_by_key(|row| row["id"].as_i64());
        rows
    }

    pub async fn rows(&self) -> Vec<Value> {
        self.read(TABLE, None, None).await
    }

    pub async fn ids(&self, name: &str) -> Vec<i64> {
        self.read(name, None, None).await.iter().map(|row| row["id"].as_i64().unwrap()).collect()
    }

    /// The paths of the manifests of a snapshot of [`TABLE`], and its data files and delete files.
    pub async fn contents(&self, snapshot: &SnapshotRef) -> (Vec<String>, Vec<DataFile>) {
        let table = self.table(TABLE).await;
        let mut contents = (Vec::new(), Vec::new());
        for manifest in table.manifest_list_reader(snapshot).load().await.unwrap().entries() {
            contents.0.push(manifest.manifest_path.clone());
            let read = table.manifest_reader().read(manifest).await.unwrap();
            contents.1.extend(
                read.entries().iter().filter(|entry| entry.is_alive()).map(|entry| entry.data_file().clone()),
            );
        }
        contents
    }

    pub async fn files(&self) -> Vec<DataFile> {
        self.contents(self.metadata().current_snapshot().unwrap()).await.1
    }

    /// Checks that the warehouse has the files of all snapshots, and returns the number of further ones.
    pub async fn orphans(&self) -> usize {
        let mut stored = BTreeSet::new();
        for folder in ["data", "metadata"] {
            let entries = std::fs::read_dir(self.folder.path().join(TABLE).join(folder)).unwrap();
            stored.extend(entries.map(|entry| format!("file://{}", entry.unwrap().path().display())));
        }
        let mut used = BTreeSet::new();
        for snapshot in self.metadata().snapshots() {
            let (manifests, files) = self.contents(snapshot).await;
            used.extend(files.iter().map(|file| file.file_path().to_owned()).chain(manifests));
            used.insert(snapshot.manifest_list().to_owned());
        }
        assert_eq!(used.difference(&stored).count(), 0, "files are missing");
        stored.len() - used.len()
    }
}

/// The library's JSON has the ids of fields. Nulls are left out here.
fn with_names(value: Value, kind: &Type) -> Value {
    match (value, kind) {
        (Value::Object(entries), Type::Struct(fields)) => {
            let named = entries.into_iter().filter(|(_, value)| !value.is_null()).map(|(id, value)| {
                let field = fields.field_by_id(id.parse().unwrap()).unwrap();
                (field.name.clone(), with_names(value, &field.field_type))
            });
            Value::Object(named.collect())
        }
        (Value::Array(all), Type::List(list)) => {
            all.into_iter().map(|it| with_names(it, &list.element_field.field_type)).collect()
        }
        (value, _) => value,
    }
}

/// A value as `JsonConverter` reads it without a schema.
pub fn plain(value: &Value) -> SchemaAndValue {
    SchemaAndValue::schemaless(read_in_order(&value.to_string()).unwrap())
}

pub fn record(partition: i32, offset: i64, key: SchemaAndValue, value: SchemaAndValue) -> SinkRecord {
    let partition = TopicPartition::new("orders", partition);
    let origin =
        Origin { partition, offset, timestamp_ms: Some(offset), key: None, value: None, headers: Vec::new() };
    SinkRecord { record: Record { key, ..Record::new("orders", value) }, origin }
}

/// Records of partition 0 from the offset `first` on.
pub fn records(first: i64, values: &[Value]) -> Vec<SinkRecord> {
    (first..)
        .zip(values)
        .map(|(offset, value)| record(0, offset, SchemaAndValue::NULL, plain(value)))
        .collect()
}

/// Records of partition 0 whose ids are their offsets.
pub fn numbered(offsets: std::ops::Range<i64>) -> Vec<SinkRecord> {
    records(offsets.start, &offsets.map(|id| serde_json::json!({"id": id})).collect::<Vec<_>>())
}
