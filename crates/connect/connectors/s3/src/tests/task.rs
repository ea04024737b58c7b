//! The sink between a worker in memory and a directory as its store.

use std::path::Path;
use std::rc::Rc;

use klamm_config::store::Backend;
use klamm_connect_api::plugin::MemoryHost;
use klamm_connect_api::{Context, FailureKind, SchemaAndValue, Sink};
use klamm_store::Environment;

use super::fixtures::{Pairs, numbered, partition, position, record_in, row, settings};
use crate::settings::AVRO;
use crate::sink::S3Sink;

async fn open(host: &Rc<MemoryHost>, folder: &Path, flush_size: &str) -> S3Sink {
    open_with(host, folder, &[("flush.size", flush_size)]).await
}

pub async fn open_with(host: &Rc<MemoryHost>, folder: &Path, pairs: Pairs<'_>) -> S3Sink {
    let (context, backend) = (Context::new("c", host.clone()), Backend::Directory(folder.to_owned()));
    let mut sink = S3Sink::new(&settings(pairs), &context, &backend, Environment::default()).unwrap();
    let mut committed = host.sink_offsets.borrow().clone();
    sink.assigned(&[partition(0)], &mut committed).await.unwrap();
    sink
}

pub fn first_object(folder: &Path) -> String {
    std::fs::read_to_string(folder.join("topics/t/partition=0/t+0+0000000000.json")).unwrap()
}

#[tokio::test]
async fn a_successor_completes_the_upload_that_an_outage_has_interrupted() {
    let (host, parent) = (Rc::new(MemoryHost::default()), tempfile::tempdir().unwrap());
    host.skips_bad_records.set(true);
    let folder = parent.path().join("missing");
    for (existing, commits) in [("fail", 0), ("replace", 1)] {
        let mut sink =
            open_with(&host, &folder, &[("flush.size", "2"), ("klamm.existing.objects", existing)]).await;
        assert_eq!(sink.put((0..3).map(numbered).collect()).await.unwrap_err().kind, FailureKind::Transient);
        let mut offsets = position(3);
        sink.flush(&mut offsets).await.unwrap();
        assert!(offsets.is_empty() && host.rejected.borrow().is_empty());
        assert_eq!(host.sink_offsets.borrow().len(), commits);
    }
    assert_eq!(host.sink_offsets.borrow()[&partition(0)].metadata, "klamm-s3:2:0");

    std::fs::create_dir(&folder).unwrap();
    let (mut sink, mut offsets) = (open(&host, &folder, "100").await, position(3));
    sink.put((0..3).map(numbered).collect()).await.unwrap();
    sink.flush(&mut offsets).await.unwrap();
    assert_eq!((first_object(&folder), offsets), ("0\n1\n".to_owned(), position(2)));
    assert_eq!(*host.sink_offsets.borrow(), position(2));
}

#[tokio::test]
async fn a_bad_record_is_skipped_or_stops_the_task() {
    let (host, folder) = (Rc::new(MemoryHost::default()), tempfile::tempdir().unwrap());
    let records = || vec![numbered(0), record_in(0, 1, SchemaAndValue::NULL), numbered(2)];
    assert_eq!(
        open(&host, folder.path(), "2").await.put(records()).await.unwrap_err().kind,
        FailureKind::BadRecord
    );
    assert_eq!((first_object(folder.path()), host.sink_offsets.take()), ("0\n".to_owned(), position(1)));
    host.skips_bad_records.set(true);
    let folder = tempfile::tempdir().unwrap();
    open(&host, folder.path(), "2").await.put(records()).await.unwrap();
    assert_eq!((first_object(folder.path()), host.rejected.borrow()[0].0.offset), ("0\n2\n".to_owned(), 1));
}

#[tokio::test]
async fn the_records_of_a_revoked_partition_are_dropped() {
    let (host, folder) = (Rc::new(MemoryHost::default()), tempfile::tempdir().unwrap());
    let mut sink = open(&host, folder.path(), "2").await;
    sink.put(vec![numbered(0)]).await.unwrap();
    sink.revoked(&[partition(0)]).await.unwrap();
    sink.assigned(&[partition(0)], &mut position(0)).await.unwrap();
    sink.put(vec![numbered(0), numbered(1)]).await.unwrap();
    assert_eq!(first_object(folder.path()), "0\n1\n");
}

#[tokio::test]
async fn offsets_that_go_back_stop_the_task_and_its_successor() {
    let (host, folder) = (Rc::new(MemoryHost::default()), tempfile::tempdir().unwrap());
    host.skips_bad_records.set(true);
    for offsets in [&[0, 1, 0][..], &[0]] {
        let records = offsets.iter().copied().map(numbered).collect();
        let failure = open(&host, folder.path(), "5").await.put(records).await.unwrap_err();
        assert_eq!((failure.kind, first_object(folder.path())), (FailureKind::Fatal, "0\n1\n".to_owned()));
    }
}

#[tokio::test]
async fn draining_stores_the_records_before_one_that_a_converter_has_refused() {
    let (host, folder) = (Rc::new(MemoryHost::default()), tempfile::tempdir().unwrap());
    let (mut sink, mut offsets) = (open(&host, folder.path(), "5").await, position(2));
    sink.put((0..2).map(numbered).collect()).await.unwrap();
    sink.drain().await.unwrap();
    sink.flush(&mut offsets).await.unwrap();
    assert_eq!((first_object(folder.path()), offsets), ("0\n1\n".to_owned(), position(2)));
}

#[tokio::test]
async fn avro_without_a_schema_causes_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let context = Context::new("c", Rc::new(MemoryHost::default()));
    let backend = Backend::Directory(folder.path().to_owned());
    let avro = settings(&[("format.class", AVRO)]);
    for (record, warnings) in [(row(0, "a"), 0), (numbered(0), 1)] {
        let mut sink = S3Sink::new(&avro, &context, &backend, Environment::default()).unwrap();
        sink.put(vec![record]).await.unwrap();
        assert_eq!(context.warnings.all().len(), warnings);
    }
}
