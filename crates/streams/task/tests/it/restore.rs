//! What a restorer keeps, discards and refuses.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_streams_task::plan::{StoreLog, TopicId};
use klamm_streams_task::storage::{Batch, Checkpoint, KEY_BYTES_MAX, MemoryStorage, View};
use klamm_streams_task::{InputRecord, Options, Plan, Restorer, Storage};

use crate::common::{STORE, application, plan, record};

fn change(offset: i64, key: &[u8], value: &'static [u8]) -> InputRecord {
    InputRecord { key: Some(Bytes::copy_from_slice(key)), value: Some(value.into()), ..record(offset, 0) }
}

fn restorer(plan: Plan, storage: &Arc<MemoryStorage>, topic_id: Uuid) -> Restorer {
    Restorer::open(application(plan, Options::default()), STORE, storage.clone(), Some(topic_id)).unwrap()
}

#[test]
fn state_of_another_topic_or_layout_is_discarded() {
    let storage = Arc::new(MemoryStorage::default());
    restorer(plan(1), &storage, Uuid::ONE).apply(&[change(3, b"k", b"v")], 5, None).unwrap();
    assert_eq!(restorer(plan(1), &storage, Uuid::ONE).checkpoint().position, 5);
    assert_eq!(restorer(plan(1), &storage, Uuid::ZERO).checkpoint().position, 0);
    assert_eq!(storage.get(b"k").unwrap(), None);

    let layout = "windows".to_owned();
    let checkpoint = Checkpoint { layout, topic_id: Some(Uuid::ONE), position: 5, ..Checkpoint::default() };
    storage.write(&Batch::default(), &checkpoint).unwrap();
    assert_eq!(restorer(plan(1), &storage, Uuid::ONE).checkpoint().position, 0);
}

#[test]
fn a_long_key_in_a_changelog_is_an_error_that_names_its_offset() {
    let storage = Arc::new(MemoryStorage::default());
    let records = [change(0, b"k", b"v"), change(1, &[0; KEY_BYTES_MAX + 1], b"v")];
    let error = restorer(plan(1), &storage, Uuid::ONE).apply(&records, 2, None).unwrap_err().to_string();
    assert!(error.contains("offset 1 of topic app-store-changelog"), "{error}");
    assert_eq!(storage.checkpoint().unwrap(), None);
}

#[test]
fn a_table_without_changelog_skips_the_records_that_its_task_has_skipped() {
    let (storage, mut plan) = (Arc::new(MemoryStorage::default()), plan(1));
    plan.stores[0].log = StoreLog::Source(TopicId(0));
    let long = [0; KEY_BYTES_MAX + 1];
    let negative = InputRecord { timestamp_ms: -1, ..change(1, b"k", b"bad") };
    let records = [change(0, b"k", b"v"), negative, change(2, &long, b"v"), record(3, 0)];
    restorer(plan, &storage, Uuid::ONE).apply(&records, 4, None).unwrap();
    assert!(storage.get(b"k").unwrap().unwrap().ends_with(b"\0v"));
    assert_eq!(storage.get(&long).unwrap(), None);
}
