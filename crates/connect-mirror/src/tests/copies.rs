//! The records, offsets, settings and ACLs of copies.

use klamm_base::{Uuid, rng};
use klamm_client_core::admin::acls::{
    AclBinding, AclEntry, Operation, PatternType, Permission, ResourcePattern, ResourceType,
};
use klamm_client_core::consumer::{ConsumedRecord, StartAt};
use klamm_connect_api::{Batch, Bytes, Connector, Fields, Receipt, TopicPartition, Value};

use super::{consumed, settings};
use crate::source::MirrorSource;
use crate::source::copier::{Copier, Shared};
use crate::source::selection::{Selection, TopicConfig};

fn selection(pairs: &[(&str, &str)]) -> Selection {
    Selection::new(&settings(MirrorSource::SETTINGS, pairs)).expect("valid patterns")
}

fn copier() -> Copier {
    Copier::new(&selection(&[]).policy, &TopicPartition::new("t", 0))
}

fn copy(copier: &mut Copier, shared: &mut Shared, records: Vec<ConsumedRecord>) -> Batch {
    let mut batch = Batch::default();
    copier.copy(records.into_iter(), shared, &mut batch);
    batch
}

#[test]
fn a_copy_has_the_partition_time_and_headers_of_its_original() {
    let bytes = |text: &'static str| Bytes::from(text);
    let with_headers = |keys: &[&'static str]| keys.iter().map(|key| (bytes(key), None)).collect();
    let records = vec![
        ConsumedRecord {
            timestamp_ms: 5,
            key: Some(bytes("k")),
            headers: with_headers(&["a", "b"]),
            ..consumed(3)
        },
        ConsumedRecord { value: Some(bytes("v")), headers: with_headers(&["b", "b", "c"]), ..consumed(9) },
    ];
    let batch = copy(&mut copier(), &mut Shared::new(None), records);
    let [first, second] = &batch.records[..] else { panic!("two records") };
    assert_eq!(
        (&*first.topic, first.partition, first.timestamp_ms, second.timestamp_ms),
        ("A.t", Some(0), Some(5), None)
    );
    assert_eq!([&first.key.value, &first.value.value], [&Value::Bytes(bytes("k")), &Value::Null]);
    assert_eq!([&second.key.value, &second.value.value], [&Value::Null, &Value::Bytes(bytes("v"))]);
    let keys: Vec<&str> = first.headers.iter().chain(&second.headers).map(|header| &*header.key).collect();
    assert_eq!(keys, ["a", "b", "b", "b", "c"]);
    assert_eq!(batch.offsets[0].offset, Some(Fields::default().with("offset", 9)));
    assert!(batch.tracked.is_empty());
}

#[test]
fn the_first_every_few_and_the_newest_record_get_syncs() {
    let (mut copier, mut shared, mut downstream) = (copier(), Shared::new(Some(2)), 100);
    for offsets in [0..5, 5..8, 8..9] {
        let batch = copy(&mut copier, &mut shared, offsets.map(consumed).collect());
        let receipt = |&(place, token): &(usize, u64)| Receipt {
            token,
            partition: 0,
            offset: downstream + place as i64,
        };
        // The record with offset 3 is filtered.
        let receipts = batch.tracked.iter().map(receipt).filter(|receipt| receipt.offset != 103);
        shared.syncs.delivered(&Vec::from_iter(receipts));
        downstream += batch.records.len() as i64;
    }
    let syncs: Vec<_> =
        shared.syncs.take().iter().map(|sync| (sync.offsets.upstream, sync.offsets.downstream)).collect();
    assert_eq!(syncs, [(0, 100), (6, 106), (8, 108)]);
    assert!(shared.syncs.take().is_empty());
}

#[test]
fn a_stored_offset_reveals_a_new_topic_and_a_truncated_log() {
    let [old, new] = [1, 2].map(|seed| rng::random_uuid(&mut rng::SeededRng::new(seed)));
    let mut first = copier();
    assert!(!first.is_created_again(old));
    let batch =
        copy(&mut first, &mut Shared::new(None), vec![ConsumedRecord { leader_epoch: 4, ..consumed(9) }]);
    let resumed = || {
        let mut next = copier();
        let start = next.resume(batch.offsets[0].offset.as_ref().expect("an offset"));
        assert_eq!(start, Some(StartAt::Behind { offset: 10, leader_epoch: 4 }));
        next
    };
    let mut next = resumed();
    assert_eq!([old, Uuid::ZERO, new, new].map(|id| next.is_created_again(id)), [false, false, true, false]);
    assert_eq!(next.truncated_from(0), None);
    assert_eq!([10, 9].map(|offset| resumed().truncated_from(offset)), [None, Some(9)]);
    assert_eq!(
        copier().resume(&Fields::default().with("offset", 9)),
        Some(StartAt::Offset(10)),
        "written by Java"
    );
}

#[test]
fn a_copy_gets_the_settings_that_are_neither_excluded_nor_local() {
    let config = |name: &str, value: &str, config_source| TopicConfig {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        config_source,
        ..TopicConfig::default()
    };
    let original = [
        config("own", "1", 1),
        config("equal", "1", 1),
        config("of.cluster", "1", 3),
        config("of.file", "1", 4),
        config("default", "1", 5),
        config("removed", "1", 5),
        config("min.insync.replicas", "2", 1),
        TopicConfig { is_sensitive: true, ..config("secret", "1", 1) },
    ];
    let changes = |pairs: &[(&str, &str)], copy: &[TopicConfig]| -> Vec<String> {
        let changes = selection(pairs).config_changes(&original, copy).expect("simple patterns");
        changes.iter().map(|change| format!("{:?} {}", change.operation, change.name)).collect()
    };
    assert_eq!(changes(&[], &[]), ["Set own", "Set equal", "Set of.cluster"]);
    let copy = [
        config("own", "2", 1),
        config("equal", "1", 1),
        config("of.cluster", "1", 5),
        config("removed", "2", 1),
    ];
    assert_eq!(changes(&[], &copy), ["Set own", "Set of.cluster", "Delete removed"]);
    let pairs = [("use.defaults.from", "source"), ("config.properties.exclude", "o.*, min.*")];
    assert_eq!(changes(&pairs, &copy), ["Set default", "Set removed"]);
}

#[test]
fn acls_of_copies_do_not_allow_writing() {
    let remote = |name: &str, pattern_type, permission, operation| {
        let pattern =
            ResourcePattern { resource_type: ResourceType::Topic, name: name.to_owned(), pattern_type };
        let entry = AclEntry { principal: "User:a".to_owned(), host: "*".to_owned(), operation, permission };
        let acl = selection(&[]).remote_acl(AclBinding { pattern, entry }).expect("simple patterns");
        acl.map(|acl| (acl.pattern.name, acl.entry.operation))
    };
    let (literal, allow, deny) = (PatternType::Literal, Permission::Allow, Permission::Deny);
    assert_eq!(remote("t", literal, allow, Operation::All), Some(("A.t".to_owned(), Operation::Read)));
    assert_eq!(remote("t", literal, deny, Operation::All), Some(("A.t".to_owned(), Operation::All)));
    assert_eq!(remote("t", literal, deny, Operation::Write), Some(("A.t".to_owned(), Operation::Write)));
    assert_eq!(remote("t", literal, allow, Operation::Write), None);
    assert_eq!(remote("t", PatternType::Prefixed, allow, Operation::Read), None);
    assert_eq!(remote("B.t", literal, allow, Operation::Read), None);
}
