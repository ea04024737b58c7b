//! The bytes of each stored object. Backups outlive releases, so the files in `tests/data/backup` must not change.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use bytes::Bytes;
use klamm_base::{TopicIdPartition, Uuid};
use klamm_log::Retention;
use serde_json::{Value, json};

use super::erasures::Erasures;
use super::hold::Hold;
use super::journal::Journal;
use super::log::{Chunk, Chunks, Head};
use super::owner::Owner;
use super::pack::{self, Entry};
use super::point::Point;
use super::sealing::Key;
use super::settings::{SavedCredential, SavedKeys, SavedQuota, SavedSetting, SavedSettings};
use super::tests::head;
use super::writer::Writer;
use super::{BackupFault, SavedAcl, SavedCluster, SavedOffset, SavedOffsets, SavedTopic};
use crate::StoreRequest;
use crate::testing::bucket::plain;
use crate::testing::sample;

const TIME_MS: i64 = 7;
const TAIL: &[u8] = b"tail";
/// It is less than [`Uuid::ONE`], but its text is greater.
const NEGATIVE_ID: Uuid = Uuid([0x80; 16]);

fn recorded(name: &str) -> Bytes {
    sample(&format!("backup/{name}"))
}

/// A recorded object in which the member of the content at this JSON pointer is set or removed.
fn changed(name: &str, pointer: &str, value: Option<&Value>) -> Vec<u8> {
    let object = recorded(name);
    let line = object.split(|byte| *byte == b'\n').next().unwrap();
    let mut json: Value = serde_json::from_slice(line).unwrap();
    let (parent, member) = pointer.rsplit_once('/').unwrap();
    let parent = json["content"].pointer_mut(parent).unwrap().as_object_mut().unwrap();
    match value {
        Some(value) => parent.insert(member.to_owned(), value.clone()),
        None => Some(parent.remove(member).unwrap()),
    };
    json.to_string().into_bytes()
}

/// The object without a member, with a null in its place, and with a value of another type.
fn unusable(name: &str, pointer: &str) -> [Vec<u8>; 3] {
    [None, Some(&Value::Null), Some(&json!(0.5))].map(|value| changed(name, pointer, value))
}

fn content_of(request: StoreRequest) -> Bytes {
    let StoreRequest::Put { mut content, .. } = request else { panic!("the request writes nothing") };
    Bytes::copy_from_slice(&content.next_part(1_000).unwrap())
}

fn cluster() -> SavedCluster {
    let topic = SavedTopic {
        settings: BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]),
        retention: Retention { ms: 60_000, bytes: -1 },
        ..head().topic
    };
    let acl = SavedAcl {
        resource_type: 2,
        name: "t".to_owned(),
        pattern_type: 3,
        principal: "User:\"zoë\"".to_owned(),
        host: "*".to_owned(),
        operation: 4,
        permission: 1,
    };
    SavedCluster {
        cluster_id: "c".to_owned(),
        next_producer_id: 2_000,
        metadata_offset: 50,
        incarnations: vec![Uuid::ONE, NEGATIVE_ID],
        schemas_topic: "_schemas".to_owned(),
        topics: vec![topic],
        acls: vec![acl],
        defaults: BTreeMap::new(),
    }
}

#[test]
fn the_list_of_topics_keeps_its_bytes() {
    assert_eq!(cluster().encode().into_object(TIME_MS), recorded("cluster.json"));
    assert_eq!(SavedCluster::decode(&recorded("cluster.json")), Ok((cluster(), TIME_MS)));
}

#[test]
fn the_checksum_of_the_list_of_topics_ignores_only_the_metadata_offset() {
    let checksum = cluster().encode().checksum;
    assert_eq!(SavedCluster { metadata_offset: 51, ..cluster() }.encode().checksum, checksum);
    assert_ne!(SavedCluster { next_producer_id: 3_000, ..cluster() }.encode().checksum, checksum);
}

#[test]
fn a_list_of_topics_needs_only_the_members_of_the_first_release() {
    let topics = vec![SavedTopic { has_records: false, ..cluster().topics.remove(0) }];
    for (pointer, expected) in [
        ("/metadata_offset", Ok(SavedCluster { metadata_offset: 0, ..cluster() })),
        ("/incarnations", Ok(SavedCluster { incarnations: Vec::new(), ..cluster() })),
        ("/topics/0/records", Ok(SavedCluster { topics, ..cluster() })),
        ("/topics/0/id", Err(BackupFault::Malformed)),
        ("/topics/0/tiered", Err(BackupFault::Malformed)),
        ("/topics/0/retention_ms", Err(BackupFault::Malformed)),
        ("/acls", Err(BackupFault::Malformed)),
    ] {
        for object in unusable("cluster.json", pointer) {
            assert_eq!(SavedCluster::decode(&object).map(|(cluster, _)| cluster), expected, "{pointer}");
        }
    }
    for pointer in ["/later", "/topics/0/later", "/acls/0/later"] {
        let object = changed("cluster.json", pointer, Some(&json!([1])));
        assert_eq!(SavedCluster::decode(&object), Ok((cluster(), TIME_MS)), "{pointer}");
    }
}

fn settings() -> SavedSettings {
    let keys = SavedKeys {
        iterations: 4_096,
        salt: "salt".into(),
        stored_key: "a?>".into(),
        server_key: "b".into(),
    };
    let quota = |value| SavedQuota {
        entity: BTreeMap::from([("client-id".into(), None), ("user".into(), Some("ann".into()))]),
        name: "request_percentage".into(),
        value,
    };
    let setting = |name: &str, value: &str| SavedSetting {
        resource_type: 4,
        resource: "1".into(),
        name: name.into(),
        value: Some(value.into()),
    };
    SavedSettings {
        credentials: vec![SavedCredential { user: "ann".into(), mechanism: 1, keys: Some(keys) }],
        quotas: vec![quota(0.1), quota(100.0), quota(f64::INFINITY)],
        settings: vec![setting("log.retention.ms", "5"), setting("ssl.key.password", "secret")],
        delegation_tokens: 2,
        features: BTreeMap::from([("metadata.version".into(), 30)]),
        is_locked: false,
    }
}

fn public_settings() -> SavedSettings {
    let mut public = settings();
    public.credentials[0].keys = None;
    public.settings[1].value = None;
    public
}

#[test]
fn settings_keep_their_bytes() {
    let key = Key::derive("secret", Uuid::ONE, NonZeroU32::MIN);
    assert_eq!(settings().encode(None, Uuid::ONE).into_object(TIME_MS), recorded("settings.json"));
    assert_eq!(SavedSettings::decode(&recorded("settings.json"), None), Ok((public_settings(), TIME_MS)));

    let sealed = recorded("settings-sealed.json");
    let locked = SavedSettings { is_locked: true, ..public_settings() };
    assert_eq!(settings().encode(Some(&key), Uuid::ONE).into_object(TIME_MS), sealed);
    assert_eq!(SavedSettings::decode(&sealed, Some(&key)), Ok((settings(), TIME_MS)));
    assert_eq!(SavedSettings::decode(&sealed, None), Ok((locked, TIME_MS)));
}

#[test]
fn settings_may_lack_their_secrets_and_have_unknown_members() {
    for (pointer, value) in [
        ("/credentials/0/keys", None),
        ("/settings/1/value", None),
        ("/later", Some(&json!(1))),
        ("/quotas/0/later", Some(&json!(1))),
    ] {
        let object = changed("settings.json", pointer, value);
        assert_eq!(SavedSettings::decode(&object, None), Ok((public_settings(), TIME_MS)), "{pointer}");
    }
    for object in unusable("settings.json", "/quotas/0/value") {
        assert_eq!(SavedSettings::decode(&object, None), Err(BackupFault::Malformed));
    }
}

fn offsets() -> SavedOffsets {
    let mut offsets = SavedOffsets::default();
    for (topic_id, partition) in [(Uuid::ONE, 1), (Uuid::ONE, 0), (NEGATIVE_ID, 0)] {
        offsets.add("g", topic_id, SavedOffset { partition, offset: 5, metadata: "m".to_owned() });
    }
    offsets
}

/// As texts, the partitions 2 and 10 have another order.
fn point() -> Point {
    Point {
        time_ms: TIME_MS,
        interval_ms: 9,
        offsets: BTreeMap::from([(2, offsets()), (10, SavedOffsets::default())]),
        share_offsets: BTreeMap::from([(2, offsets())]),
        watermarks: BTreeMap::from([(Uuid::ONE, vec![Some(5), None]), (NEGATIVE_ID, vec![Some(6)])]),
    }
}

#[test]
fn a_point_keeps_its_bytes() {
    assert_eq!(point().encode().into_object(TIME_MS), recorded("point.json"));
    assert_eq!(Point::decode(&recorded("point.json")), Ok(point()));
}

#[test]
fn a_point_may_lack_share_groups_and_have_longer_rows() {
    let earlier = Point { share_offsets: BTreeMap::new(), ..point() };
    assert_eq!(Point::decode(&changed("point.json", "/share_offsets", None)), Ok(earlier));
    let rows = format!("/offsets/2/groups/g/{NEGATIVE_ID}");
    assert_eq!(Point::decode(&changed("point.json", &rows, Some(&json!([[0, 5, "m", 1]])))), Ok(point()));
    let watermarks = format!("/watermarks/{}", Uuid::ONE);
    assert_eq!(Point::decode(&changed("point.json", &watermarks, Some(&json!([5, "?"])))), Ok(point()));
    for object in unusable("point.json", "/offsets") {
        assert_eq!(Point::decode(&object), Err(BackupFault::Malformed));
    }
}

#[test]
fn the_offsets_of_releases_without_points_are_read() {
    assert_eq!(SavedOffsets::decode(&recorded("offsets.json")), Ok((offsets(), TIME_MS)));
}

fn journal() -> Journal {
    Journal {
        source: Some(Uuid::ONE),
        begun: [Uuid::ONE, NEGATIVE_ID].into(),
        finished: [Uuid::ONE].into(),
        is_complete: true,
        has_acls: true,
        has_settings: true,
        is_filling: true,
        filled_ms: 6,
        cut_ms: None,
        at_ms: None,
        deleted: Vec::new(),
        copies: Vec::new(),
        left_out: Default::default(),
        gaps: Vec::new(),
        repaired: [(TopicIdPartition { topic_id: Uuid::ONE, partition: 3 }, 10..20)].into(),
    }
}

#[test]
fn a_journal_keeps_its_bytes() {
    for (name, journal) in [("restore.json", journal()), ("restore-empty.json", Journal::default())] {
        assert_eq!(journal.encode().into_object(TIME_MS), recorded(name));
        assert_eq!(Journal::decode(&recorded(name)), Ok(journal));
    }
}

#[test]
fn a_journal_needs_only_its_lists_of_topics() {
    for (pointer, expected) in [
        ("/source", Ok(Journal { source: None, ..journal() })),
        ("/complete", Ok(Journal { is_complete: false, ..journal() })),
        ("/acls", Ok(Journal { has_acls: false, ..journal() })),
        ("/settings", Ok(Journal { has_settings: false, ..journal() })),
        ("/filling", Ok(Journal { is_filling: false, ..journal() })),
        ("/filled_ms", Ok(Journal { filled_ms: 0, ..journal() })),
        ("/repaired", Ok(Journal { repaired: BTreeMap::new(), ..journal() })),
        ("/begun", Err(BackupFault::Malformed)),
        ("/finished", Err(BackupFault::Malformed)),
    ] {
        for object in unusable("restore.json", pointer) {
            assert_eq!(Journal::decode(&object), expected, "{pointer}");
        }
    }
}

fn full_head() -> Head {
    let chunks = Chunks { current_ms: 6, is_compressed: true, ..head().chunks };
    Head { chunks, ..head() }
}

fn empty_head() -> Head {
    let chunks = Chunks::new(30, None, 5);
    Head { chunks, last_crc: None, last_segment: None, abandoned: Vec::new(), is_withheld: true, ..head() }
}

#[test]
fn a_head_keeps_its_bytes() {
    for (name, head, tail) in [("full.head", full_head(), TAIL), ("empty.head", empty_head(), b"")] {
        assert_eq!(head.encode(tail), recorded(name));
        assert_eq!(Head::decode(&recorded(name)), Ok((head, tail.into())));
    }
}

#[test]
fn a_head_may_lack_its_key_its_compression_and_its_last_records() {
    let with_chunks = |chunks| Ok(Head { chunks, ..full_head() });
    for (pointer, expected) in [
        ("/key_id", with_chunks(Chunks { key_id: None, ..full_head().chunks })),
        ("/compressed", with_chunks(Chunks { is_compressed: false, ..full_head().chunks })),
        ("/last_crc", Ok(Head { last_crc: None, ..full_head() })),
        ("/last_segment", Ok(Head { last_segment: None, ..full_head() })),
        ("/chunks", Err(BackupFault::Malformed)),
        ("/abandoned", Err(BackupFault::Malformed)),
        ("/withheld", Err(BackupFault::Malformed)),
    ] {
        for mut object in unusable("full.head", pointer) {
            object.push(b'\n');
            object.extend(klamm_records::crc::crc32c(&object).to_be_bytes());
            assert_eq!(Head::decode(&object.into()).map(|(head, _)| head), expected, "{pointer}");
        }
    }
}

#[test]
fn an_owner_keeps_its_bytes() {
    for is_by_transfer in [false, true] {
        let owner = Owner { id: NEGATIVE_ID, cluster_id: "c".to_owned(), is_by_transfer };
        assert_eq!(content_of(owner.put(&plain(), Uuid::ONE, TIME_MS)), recorded("owner.json"));
        assert_eq!(Owner::decode(&recorded("owner.json"), is_by_transfer), Ok(owner));
    }
}

#[test]
fn a_hold_keeps_its_bytes_and_lasts_unless_it_is_released() {
    let hold = Hold { time_ms: TIME_MS, is_released: true };
    assert_eq!(content_of(hold.put(&plain(), Uuid::ONE)), recorded("hold.json"));
    assert_eq!(Hold::decode(&recorded("hold.json")), Ok(hold));
    for object in unusable("hold.json", "/released") {
        assert_eq!(Hold::decode(&object), Ok(Hold { is_released: false, ..hold }));
    }
}

#[test]
fn erasures_and_the_key_of_a_broker_keep_their_bytes() {
    let (erasures, writer) =
        (Erasures([(Uuid::ONE, 6)].into()), Writer { key_id: Some(u64::MAX), ..Writer::default() });
    assert_eq!(erasures.encode().into_object(TIME_MS), recorded("erasures.json"));
    assert_eq!(Erasures::decode(&recorded("erasures.json")), Ok(erasures));
    assert_eq!(writer.encode().into_object(TIME_MS), recorded("broker.json"));
    assert_eq!(Writer::decode(&recorded("broker.json")), Ok((writer, TIME_MS)));
    let with_lease = r#"{"content":{"interval_ms":5,"key_id":null,"metadata_offset":6,"process":"AAAAAAAAAAAAAAAAAAAAAQ"},"time_ms":7,"version":1}"#;
    let writer =
        Writer { key_id: None, process: Some(Uuid::ONE), interval_ms: Some(5), metadata_offset: Some(6) };
    assert_eq!(Writer::decode(with_lease.as_bytes()), Ok((writer, 7)));
    assert_eq!(Writer::decode(&writer.encode().into_object(7)), Ok((writer, 7)));
}

/// Only reading is compared, because another release of Zstandard may write other bytes.
#[test]
fn a_recorded_pack_is_read() {
    let entry = Entry {
        topic_id: Uuid::ONE,
        partition: 3,
        head: "a.head".to_owned(),
        time_ms: 6,
        start: 30,
        end: 33,
        log_start: 1,
        stable_end: 31,
        compacted_end: Some(20),
        last_crc: Some(u32::MAX),
        bytes: TAIL.len() as u32,
        crc: klamm_records::crc::crc32c(TAIL),
    };
    let object = recorded("one.pack");
    let end = object.len() as u64;
    assert_eq!(pack::decode(&object), Ok(vec![(entry, end - TAIL.len() as u64..end)]));
}

#[test]
fn a_final_head_with_a_list_keeps_its_bytes() {
    let mut head = Head { is_final: true, ..head() };
    head.chunks.erased_ms = Some(4);
    head.chunks.all = (11..75).map(|end| Chunk { name: format!("c{end}"), end, bytes: 9, crc: 8 }).collect();
    let (object, _) = head.chunks.next_list(TIME_MS).unwrap();
    let list = Chunk {
        name: "l".to_owned(),
        end: 74,
        bytes: object.len() as u64,
        crc: klamm_records::crc::crc32c(&object),
    };
    head.chunks.lists.push(list.clone());
    head.end = 80;
    assert_eq!((head.encode(TAIL), object), (recorded("listed.head"), recorded("chunks.list")));
    let (mut read, _) = Head::decode(&recorded("listed.head")).unwrap();
    read.chunks.add_listed(&list, &recorded("chunks.list")).unwrap();
    assert_eq!(read, head);
}
