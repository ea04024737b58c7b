//! The objects of a backup, and their names. The seeds are the objects whose bytes the crate's tests record.

use std::fmt::Debug;
use std::sync::LazyLock;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_records::crc::crc32c;
use klamm_recovery::topics::has_source_offsets;
use klamm_remote::backup::connectors::has_connector_settings;
use klamm_remote::backup::erasures::Erasures;
use klamm_remote::backup::hold::Hold;
use klamm_remote::backup::journal::Journal;
use klamm_remote::backup::log::{self, CHUNK, Compacted, Head, Names};
use klamm_remote::backup::owner::Owner;
use klamm_remote::backup::pack;
use klamm_remote::backup::point::Point;
use klamm_remote::backup::sealing::Key;
use klamm_remote::backup::settings::SavedSettings;
use klamm_remote::backup::writer::Writer;
use klamm_remote::backup::{BackupFault, SavedCluster, SavedOffsets};
use klamm_remote::{Layout, StoreRequest};
use klamm_settings::remote::LayoutSettings;

use super::records::seal_all;
use crate::Target;
use crate::input::{Input, seed, seeds_of};
use crate::parts::{self, Accepted, Part};
use crate::seeds::files;

pub const TARGET: Target = Target {
    name: "backups",
    meaning: "every object of a backup: read, written, read again the same",
    run: |input| parts::run(PARTS, input),
    seeds: || parts::seeds(PARTS),
};

pub const PARTS: &[Part] = &[
    Part::new("a backup's topics", cluster, || recorded(&["cluster.json"])),
    Part::new("a backup's settings", settings, || recorded(&["settings.json", "settings-sealed.json"])),
    Part::new("a backup's points", point, || recorded(&["point.json"])),
    Part::new("a backup's offsets", offsets, || recorded(&["offsets.json"])),
    Part::new("a restore's journal", journal, || recorded(&["restore.json", "restore-empty.json"])),
    Part::new("a backup's hold", hold, || recorded(&["hold.json"])),
    Part::new("a topic's owner", owner, || recorded(&["owner.json"])),
    Part::new("a backup's heads", head, head_seeds).with_memory_mib(16),
    Part::new("lists of chunks", list, || recorded(&["chunks.list"])),
    Part::new("the index of a pack", pack_index, pack_seeds).with_memory_mib(32),
    Part::new("a backup's erasures", erasures, || recorded(&["erasures.json"])),
    Part::new("a broker's key", writer, || recorded(&["broker.json"])),
    Part::new("sealed objects", sealed, || vec![seed(&[0, 20], &[b"name"], b"content")]),
    Part::new("names of chunks", names, || seeds_of(&[], &[KEY_OF_CHUNK])),
    Part::new("Connect's records in a backup", connectors, connector_seeds).with_memory_mib(512),
];

const KEY_OF_CHUNK: &str =
    "AAAAAAAAAAAAAAAAAAAAAQ/3/0000000002-0000000007-gICAgICAgICAgICAgICAgA-0000000001.batches";
/// Maximum sizes of a tail that is decompressed, and of batches. Four bytes of Zstandard can stand for 128 KiB.
const COMPRESSED_BYTES_MAX: usize = 100;
const BATCH_BYTES_MAX: usize = 500;

/// The key of the recorded settings.
static KEY: LazyLock<Key> = LazyLock::new(|| klamm_remote::backup::fuzzing::quick_key("secret", Uuid::ONE));

fn recorded(names: &[&str]) -> Vec<Vec<u8>> {
    names.iter().map(|name| files::read(&format!("crates/broker/tiered/tests/data/backup/{name}"))).collect()
}

fn layout() -> Layout {
    Layout { settings: LayoutSettings::LocalTieredStorage, root: String::new() }
}

fn content_of(request: StoreRequest) -> Bytes {
    let StoreRequest::Put { mut content, .. } = request else { panic!("the request writes nothing") };
    Bytes::copy_from_slice(&content.next_part(usize::MAX).expect("it is in memory"))
}

fn round_trip<T: Debug + PartialEq>(
    object: &[u8],
    decode: fn(&[u8]) -> Result<T, BackupFault>,
    encode: fn(&T) -> Bytes,
) -> Accepted {
    let read = decode(object).ok()?;
    assert_eq!(decode(&encode(&read)), Ok(read));
    Some(())
}

fn cluster(input: Input<'_>) -> Accepted {
    round_trip(input.rest(), SavedCluster::decode, |(cluster, time_ms)| {
        cluster.encode().into_object(*time_ms)
    })
}

fn point(input: Input<'_>) -> Accepted {
    round_trip(input.rest(), Point::decode, |point| point.encode().into_object(point.time_ms))
}

/// These objects are no longer written, but a point has the same content.
fn offsets(input: Input<'_>) -> Accepted {
    let (offsets, time_ms) = SavedOffsets::decode(input.rest()).ok()?;
    let point = Point { time_ms, offsets: [(0, offsets)].into(), ..Point::default() };
    assert_eq!(Point::decode(&point.encode().into_object(time_ms)), Ok(point));
    Some(())
}

fn journal(input: Input<'_>) -> Accepted {
    round_trip(input.rest(), Journal::decode, |journal| journal.encode().into_object(0))
}

fn hold(input: Input<'_>) -> Accepted {
    round_trip(input.rest(), Hold::decode, |hold| content_of(hold.put(&layout(), Uuid::ONE)))
}

fn erasures(input: Input<'_>) -> Accepted {
    round_trip(input.rest(), Erasures::decode, |erasures| erasures.encode().into_object(0))
}

fn writer(input: Input<'_>) -> Accepted {
    round_trip(input.rest(), Writer::decode, |(writer, time_ms)| writer.encode().into_object(*time_ms))
}

/// The chunks are then used as a new leader uses them.
fn list(input: Input<'_>) -> Accepted {
    let object = input.rest();
    let mut chunks = log::Chunks::new(0, None, 0);
    chunks
        .add_listed(&log::Chunk { name: String::new(), end: 0, bytes: 0, crc: crc32c(object) }, object)
        .ok()?;
    assert!(chunks.all.is_sorted_by_key(|chunk| chunk.end));
    chunks.drop_small(0);
    assert!(chunks.next_list(0).is_none_or(|(_, kept)| kept == 0));
    Some(())
}

/// The input is the document, because mutations would hardly ever find its frame and its checksum.
fn pack_index(input: Input<'_>) -> Accepted {
    let index = log::compress(input.rest());
    let object = [&(index.len() as u32).to_be_bytes(), &crc32c(&index).to_be_bytes(), &index[..]].concat();
    let mut position = object.len() as u64;
    for (entry, place) in pack::decode(&object).ok()? {
        assert_eq!(place, position..position + u64::from(entry.bytes));
        position = place.end;
    }
    Some(())
}

fn pack_seeds() -> Vec<Vec<u8>> {
    let entries = pack::decode(&recorded(&["one.pack"])[0]).expect("it is intact");
    let object = pack::encode(&[(entries[0].0.clone(), Bytes::new())], 7);
    let mut frames = log::Chunks::new(0, None, 0);
    frames.is_compressed = true;
    vec![frames.batches(object.slice(2 * size_of::<u32>()..)).expect("the index is a frame").into()]
}

fn owner(input: Input<'_>) -> Accepted {
    let read = |object: Bytes| {
        let layout = layout();
        let reading =
            std::pin::pin!(Owner::of(&layout, Uuid::ONE, |_| std::future::ready(Ok(object.clone()))));
        let Poll::Ready(owner) = reading.poll(&mut Context::from_waker(Waker::noop())) else {
            panic!("the store responds at once")
        };
        owner.ok().flatten()
    };
    let owner = read(Bytes::copy_from_slice(input.rest()))?;
    assert_eq!(read(content_of(owner.put(&layout(), Uuid::ONE, 0))), Some(owner));
    Some(())
}

/// With the key, all settings come back. Without it, no secret does.
fn settings(input: Input<'_>) -> Accepted {
    let (settings, time_ms) = SavedSettings::decode(input.rest(), Some(&KEY)).ok()?;
    let encode = |settings: &SavedSettings| settings.encode(Some(&KEY), Uuid::ONE).into_object(time_ms);
    let object = encode(&settings);
    let (opened, _) = SavedSettings::decode(&object, Some(&KEY)).expect("what is written can be read");
    // The bytes are compared, because a quota may be NaN.
    assert_eq!(encode(&opened), object);
    let (locked, _) = SavedSettings::decode(&object, None).expect("what is written can be read");
    assert!(locked.is_locked && !opened.is_locked);
    assert!(locked.credentials.iter().all(|credential| credential.keys.is_none()));
    assert!(locked.settings.iter().all(|setting| !setting.is_secret() || setting.value.is_none()));
    Some(())
}

/// The input lacks the checksum, which mutations would hardly ever find. The head is then used as a new leader uses it.
fn head(input: Input<'_>) -> Accepted {
    let content = input.rest();
    let object = [content, &crc32c(content).to_be_bytes()[..]].concat();
    let (head, tail) = Head::decode(&object.into()).ok()?;
    assert_eq!(Head::decode(&head.encode(&tail)), Ok((head.clone(), tail.clone())));
    let mut chunks = head.chunks;
    let log = Compacted { delete_retention_ms: 1, active_start: head.end, bytes: 0 };
    let is_outdated = chunks.are_wasteful(log, head.time_ms) || chunks.may_miss_removals(log, head.time_ms);
    assert!(!is_outdated || !chunks.all.is_empty(), "a copy without chunks is replaced");
    chunks.raise_start(head.log_start);
    assert!(chunks.end() >= head.log_start);
    if tail.len() <= COMPRESSED_BYTES_MAX {
        // A tail that is no frame is an error, and no fault of the head.
        let _ = chunks.batches(tail);
    }
    Some(())
}

fn head_seeds() -> Vec<Vec<u8>> {
    let mut seeds = recorded(&["full.head", "empty.head", "listed.head"]);
    let (head, tail) = Head::decode(&seeds[0].clone().into()).expect("it is intact");
    let mut longer = head.clone();
    longer.chunks.all = vec![log::Chunk { bytes: i64::MAX as u64 / 10, ..head.chunks.all[0].clone() }; 4];
    seeds.push(longer.encode(&log::compress(&tail)).into());
    seeds.iter_mut().for_each(|object| object.truncate(object.len() - size_of::<u32>()));
    seeds
}

/// An object opens unless a bit of it is changed, and nothing opens that was not sealed.
fn sealed(mut input: Input<'_>) -> Accepted {
    let bit = usize::from(input.short());
    let name = input.text()?;
    let content = input.rest();
    assert_eq!(KEY.open(name, content), None);
    let mut object = KEY.seal(name, content, Uuid::ONE).to_vec();
    assert_eq!(KEY.open(name, &object).as_deref(), Some(content));
    *object.get_mut(bit / 8)? ^= 1 << (bit % 8);
    assert_eq!(KEY.open(name, &object), None);
    Some(())
}

/// The key of a leader's next object leads back to the partition of the key that it has found.
fn names(input: Input<'_>) -> Accepted {
    let (id, found) = log::partition_of(input.rest_text()?)?;
    let name = Names::after(&[found.to_owned()], 0, Uuid::ONE).next(CHUNK, 7);
    assert_eq!(log::time_of(&name), Some(7));
    let key = log::folder(&layout(), Uuid::ONE, id) + &name;
    let rest = key.strip_prefix(&log::prefix_of(&layout(), Uuid::ONE)).expect("the key is in the backup");
    assert_eq!(log::partition_of(rest), Some((id, name.as_str())));
    Some(())
}

/// Further batches never make the backup save records that it would have withheld.
fn connectors(mut input: Input<'_>) -> Accepted {
    let mut first = Some(input.piece()).filter(|batches| batches.len() <= BATCH_BYTES_MAX)?.to_vec();
    seal_all(&mut first);
    let has_offsets = has_source_offsets(&first);
    let has_settings = has_connector_settings(&first);
    let is_whole = klamm_records::Batches::new(&first).all(|batch| batch.is_ok());
    assert!(is_whole || has_settings, "a batch that cannot be read is saved");
    if is_whole && has_settings {
        assert!(has_connector_settings(&[&first, input.rest()].concat()));
    }
    (is_whole && (has_offsets || has_settings)).then_some(())
}

fn connector_seeds() -> Vec<Vec<u8>> {
    let records = [
        ("connector-a", r#"{"properties":{"password":"secret"}}"#),
        ("task-a-0", r#"{"schema":{},"payload":{"properties":{"k":null}}}"#),
        ("session-key", r#"{"key":"AQID","algorithm":"HmacSHA256","creation-timestamp":1}"#),
        (r#"["a",{"file":"f"}]"#, r#"{"position":5}"#),
    ];
    let seed_of = |(key, value): (&str, &str)| {
        let mut batch = klamm_records::BatchBuilder::new(klamm_records::BatchOptions::default());
        batch.append(0, Some(key.as_bytes()), Some(value.as_bytes()), &[]).expect("it is small");
        seed(&[], &[&batch.build(&mut klamm_records::Scratch::new())], b"")
    };
    records.map(seed_of).into()
}
