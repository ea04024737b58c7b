//! The file connectors on temporary folders.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::rc::Rc;

use klamm_connect_api::plugin::MemoryHost;
use klamm_connect_api::{
    Batch, Connector, Context, Failure, FailureKind, Field, Fields, Schema, SchemaAndValue, Settings, Sink,
    SinkOffsets, Source, SourceOffset, Struct, Type, Value,
};

use super::lines::LINE_BYTES_MAX;
use super::{FileSink, FileSource, source, standard_input};
use crate::mock::sink_record;

/// A worker that allows the folder `allowed` of a temporary folder.
struct Worker {
    root: tempfile::TempDir,
    host: Rc<MemoryHost>,
    context: Context,
}

impl Worker {
    fn new() -> Worker {
        let (root, host) = (tempfile::tempdir().unwrap(), Rc::new(MemoryHost::default()));
        let mut context = Context::new("files", host.clone());
        context.file_folders = vec![root.path().join("allowed")];
        fs::create_dir(root.path().join("allowed")).unwrap();
        Worker { root, host, context }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join("allowed").join(name)
    }

    fn append(&self, name: &str, bytes: impl AsRef<[u8]>) {
        File::options()
            .create(true)
            .append(true)
            .open(self.path(name))
            .unwrap()
            .write_all(bytes.as_ref())
            .unwrap();
    }

    fn settings(&self, name: &str) -> Settings {
        let file = self.path(name);
        let pairs = [("file", file.to_str().unwrap()), ("topic", "lines"), ("batch.size", "3")];
        Settings::of(FileSource::SETTINGS, &pairs).unwrap()
    }

    async fn source(&self, name: &str) -> Result<FileSource, Failure> {
        FileSource::open(&self.settings(name), &self.context).await
    }

    async fn sink(&self, name: &str) -> Result<FileSink, Failure> {
        FileSink::open(&self.settings(name), &self.context).await
    }

    /// Polls once, and commits the offsets.
    async fn poll(&self, source: &mut FileSource) -> Result<Vec<String>, Failure> {
        let mut batch = Batch::default();
        source.poll(&mut batch).await?;
        self.host.source_offsets.borrow_mut().extend(batch.offsets);
        Ok(batch.records.iter().map(|record| record.value.value.to_string()).collect())
    }
}

fn assert_fatal<T>(result: Result<T, Failure>, part: &str) {
    let failure = result.err().expect("a failure");
    assert!(failure.kind == FailureKind::Fatal && failure.message.contains(part), "{failure:?} lacks {part}");
}

#[tokio::test(start_paused = true)]
async fn records_and_offsets_have_the_form_of_java() {
    let worker = Worker::new();
    worker.append("in", "one\r\ntwo");
    let mut batch = Batch::default();
    worker.source("in").await.unwrap().poll(&mut batch).await.unwrap();
    let [record] = &batch.records[..] else { panic!("{batch:?}") };
    assert_eq!((&*record.topic, &record.key, record.partition), ("lines", &SchemaAndValue::NULL, None));
    assert_eq!(record.value, SchemaAndValue::new(&Schema::required(Type::String), "one"));
    assert!(record.timestamp_ms.is_some());
    let partition = Fields::default().with("filename", worker.path("in").to_str());
    let checksum = i64::from(klamm_base::murmur2(b"one\r\none\r\n"));
    let offset = Some(Fields::default().with("position", 5).with("checksum", checksum));
    assert_eq!(batch.offsets, [SourceOffset { partition, offset }]);
}

#[tokio::test(start_paused = true)]
async fn a_missing_file_is_awaited_and_a_new_task_continues_at_the_byte() {
    let worker = Worker::new();
    let mut source = worker.source("later/in").await.unwrap();
    assert_eq!(worker.poll(&mut source).await.unwrap(), [""; 0]);
    fs::create_dir(worker.path("later")).unwrap();
    worker.append("later/in", "é\n😀\n\n4\nhal");
    assert_eq!(worker.poll(&mut source).await.unwrap(), ["é", "😀", ""]);
    let mut source = worker.source("later/in").await.unwrap();
    assert_eq!(worker.poll(&mut source).await.unwrap(), ["4"]);
    worker.append("later/in", b"f\n\xe9!\n");
    assert_eq!(worker.poll(&mut source).await.unwrap(), ["half"]);
    assert_fatal(worker.poll(&mut source).await, "not valid UTF-8");
    let mut properties = worker.settings("later/in").properties().clone();
    properties.insert("klamm.invalid.utf8".to_owned(), "replace".to_owned());
    let settings = Settings::new(FileSource::SETTINGS, properties).unwrap();
    let mut source = FileSource::open(&settings, &worker.context).await.unwrap();
    assert_eq!(worker.poll(&mut source).await.unwrap(), ["\u{fffd}!"]);
}

#[tokio::test(start_paused = true)]
async fn a_file_that_does_not_only_grow_stops_the_task() {
    for (change, text) in
        [("truncated", "a\n"), ("overwritten", "another\nline\n"), ("replaced", "first\nsecond\n")]
    {
        let worker = Worker::new();
        worker.append("in", "first\n");
        let mut source = worker.source("in").await.unwrap();
        assert_eq!(worker.poll(&mut source).await.unwrap(), ["first"]);
        if change == "replaced" {
            fs::rename(worker.path("in"), worker.path("old")).unwrap();
            worker.append("old", "last\n");
            assert_eq!(worker.poll(&mut source).await.unwrap(), ["last"]);
        }
        fs::write(worker.path("in"), text).unwrap();
        assert_fatal(worker.poll(&mut source).await, &format!("was {change}"));
        assert_fatal(worker.poll(&mut source).await, &format!("was {change}"));
        fs::write(worker.path("in"), "a longer file\n").unwrap();
        assert_fatal(worker.source("in").await, "has other content");
        fs::write(worker.path("in"), "").unwrap();
        assert_fatal(worker.source("in").await, "is shorter than the stored position");
    }
}

#[tokio::test(start_paused = true)]
async fn the_lines_before_an_endless_one_are_sent() {
    let worker = Worker::new();
    worker.append("in", "short\n");
    worker.append("in", vec![b'x'; LINE_BYTES_MAX + 1]);
    let mut source = worker.source("in").await.unwrap();
    assert_eq!(worker.poll(&mut source).await.unwrap(), ["short"]);
    assert_fatal(worker.poll(&mut source).await, "the line at position 6 is longer than 16777216 bytes");
}

#[tokio::test]
async fn files_outside_the_allowed_folders_are_refused() {
    let worker = Worker::new();
    fs::create_dir(worker.path("../allowed-not")).unwrap();
    worker.append("../other", "private\n");
    for (link, target) in
        [("link", "../other"), ("dangling", "../new"), ("up", ".."), ("loop", "loop"), ("near", "ok")]
    {
        symlink(target, worker.path(link)).unwrap();
    }
    for name in [
        "../other",
        "../allowed-not/a",
        "missing/../../other",
        "link",
        "dangling",
        "up/other",
        "up/../allowed/a",
    ] {
        assert_fatal(worker.source(name).await, "klamm.connect.file.folders");
        assert_fatal(worker.sink(name).await, "klamm.connect.file.folders");
        assert_eq!(FileSource::probe(&worker.settings(name), &worker.context).await[0].name, "file");
        assert_eq!(FileSink::probe(&worker.settings(name), &worker.context).await.len(), 1);
    }
    assert!(!worker.path("../new").exists());
    assert_fatal(worker.source("loop").await, "more than 40 symbolic links");
    assert_fatal(worker.source(".").await, "not a regular file");
    assert_fatal(worker.sink("missing/out").await, "cannot create");
    for name in ["near", "up/allowed/ok"] {
        assert!(worker.sink(name).await.is_ok() && worker.source(name).await.is_ok(), "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_link_that_appears_later_is_checked_too() {
    let worker = Worker::new();
    let mut source = worker.source("in").await.unwrap();
    worker.append("../other", "private\n");
    symlink("../other", worker.path("in")).unwrap();
    assert_fatal(worker.poll(&mut source).await, "klamm.connect.file.folders");
}

#[tokio::test]
async fn altered_offsets_are_checked() {
    let worker = Worker::new();
    let (file, settings) = (Fields::default().with("filename", "a"), worker.settings("in"));
    let alter = async |settings: &Settings, partition: &Fields, offset: Option<Fields>| {
        let changes = [SourceOffset { partition: partition.clone(), offset }];
        FileSource::alter_offsets(settings, &worker.context, &changes).await
    };
    let at = |position: Value| Some(Fields::default().with("position", position));
    assert_eq!(alter(&settings, &file, at(7.into())).await, Ok(true));
    assert_eq!(alter(&settings, &Fields::default(), None).await, Ok(true));
    assert_fatal(alter(&settings, &file, Some(Fields::default())).await, "contain the key 'position'");
    assert_fatal(alter(&settings, &file, at("7".into())).await, "a Long value");
    assert_fatal(alter(&settings, &file, at(Value::Int64(-1))).await, "non-negative");
    assert_fatal(alter(&settings, &Fields::default(), at(7.into())).await, "contain the key 'filename'");
    let without_file = Settings::of(FileSource::SETTINGS, &[("topic", "t")]).unwrap();
    assert_fatal(alter(&without_file, &file, None).await, "stdin is used");
    assert!(
        FileSource::supports_exactly_once(&settings) && !FileSource::supports_exactly_once(&without_file)
    );
}

#[tokio::test]
async fn the_next_task_continues_a_shared_input() {
    let (worker, (reader, mut writer)) = (Worker::new(), std::io::pipe().unwrap());
    let input = standard_input::Input::start(Box::new(reader));
    let settings = Settings::of(FileSource::SETTINGS, &[("topic", "t"), ("batch.size", "1")]).unwrap();
    writer.write_all(b"a\nb\n").unwrap();
    for expected in ["a", "b"] {
        let (mut source, mut lines) =
            (FileSource::new(&settings, source::Input::Standard(input.clone())), Vec::new());
        while lines.is_empty() {
            lines = worker.poll(&mut source).await.unwrap();
        }
        assert_eq!(lines, [expected]);
    }
    let stored = worker.context.offset(&Fields::default().with("filename", Value::Null)).await;
    assert_eq!(stored, Ok(Some(Fields::default().with("position", Value::Null))));
}

#[tokio::test]
async fn tasks_append_values_as_java_prints_them() {
    let worker = Worker::new();
    worker.append("out", "old\nincomplete");
    let schema = Schema::required(Type::Struct(vec![Field::new("n", Schema::required(Type::Float64))]));
    let values =
        ["é".into(), Value::Null, Struct::new(schema, vec![1e7.into()]).into(), Value::Array(vec![1.into()])];
    let mut sinks = [worker.sink("out").await.unwrap(), worker.sink("out").await.unwrap()];
    for (index, value) in values.into_iter().enumerate() {
        let record = sink_record("t", 0, Value::Null, SchemaAndValue::schemaless(value));
        sinks[index % 2].put(vec![record]).await.unwrap();
        sinks[index % 2].flush(&mut SinkOffsets::new()).await.unwrap();
    }
    assert_eq!(
        fs::read_to_string(worker.path("out")).unwrap(),
        "old\nincomplete\né\nnull\nStruct{n=1.0E7}\n[1]\n"
    );
}

#[tokio::test]
async fn an_open_task_does_not_continue_the_partial_line_of_another() {
    let worker = Worker::new();
    let mut sink = worker.sink("out").await.unwrap();
    worker.append("out", "part");
    sink.put(vec![sink_record("t", 0, Value::Null, SchemaAndValue::schemaless("whole"))]).await.unwrap();
    assert_eq!(fs::read_to_string(worker.path("out")).unwrap(), "part\nwhole\n");
}

#[tokio::test]
async fn a_deleted_file_is_created_again() {
    let worker = Worker::new();
    let mut sink = worker.sink("out").await.unwrap();
    fs::remove_file(worker.path("out")).unwrap();
    sink.put(vec![sink_record("t", 0, Value::Null, SchemaAndValue::schemaless("kept"))]).await.unwrap();
    assert_eq!(fs::read_to_string(worker.path("out")).unwrap(), "kept\n");
}
