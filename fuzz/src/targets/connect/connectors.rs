//! Server-sent events, lines of files, responses of search engines, MirrorMaker's records, and objects in a bucket.

use std::collections::VecDeque;

use klamm_base::{TopicPartition, Uuid};
use klamm_connect_basic::fuzzing::{Item, Line, Lines, Operation, Parser, ServerError, item_errors};
use klamm_connect_mirror::fuzzing::{Checkpoint, OffsetPair, OffsetSync};
use klamm_connect_s3::fuzzing::{Codec, Object, Packing};

use crate::input::{Cuts, Input, seed, seeds_of};
use crate::parts::{Accepted, Part};

pub const EVENTS: Part = Part::new("server-sent events", events, || seeds_of(&[1, 2, 7, 30], &[STREAM]));
pub const LINES: Part =
    Part::new("lines", lines, || seeds_of(&[1, 2, 7, 3], &["one\r\n\r\ntwo\rä\n\nrest\r"]));
pub const BULK: Part = Part::new("bulk responses", bulk, || seeds_of(&[2], &[ITEMS, r#"{"errors":false}"#]));
pub const MIRROR: Part = Part::new("MirrorMaker's records", mirror, mirror_seeds);
/// The compressors have buffers of their own.
pub const OBJECTS: Part = Part::new("objects", object, object_seeds).with_memory_mib(4);

/// Maximum size of an event or a line. It is small, so that inputs exceed it.
const BYTES_MAX: usize = 32;
const STREAM: &str = "\u{feff}retry: 50\n: comment\r\nevent: edit\rid: 1\ndata: {\"a\":\"ä\"}\r\n\r\n\
    data:one\ndata\ndata:  two\nid\n\nid: 2\n\nevent: message\ndata: 0123456789012345678901234567\n\n";
const ITEMS: &str = r#"{"errors":true,"items":[{"index":{"status":201}},{"update":{"status":400,"error":
    {"type":"illegal_argument_exception","reason":"mapper [a]","caused_by":{"reason":"current version [7]"}}}}]}"#;

fn items(bytes: &[u8], cuts: Cuts, bytes_max: usize) -> VecDeque<Item> {
    let mut parser = Parser::new("".into(), bytes_max);
    let mut items = VecDeque::new();
    cuts.split(bytes).for_each(|read| parser.push(read, &mut items));
    items
}

/// The events are the same however the bytes are cut, are within the limit, and can be sent again.
fn events(mut input: Input<'_>) -> Accepted {
    let cuts = input.cuts();
    let bytes = input.rest();
    let whole = items(bytes, Cuts::NONE, BYTES_MAX);
    assert_eq!(items(bytes, cuts, BYTES_MAX), whole);
    for item in &whole {
        let Item::Event { kind, data, id } = item else { continue };
        assert!(data.chars().count() <= BYTES_MAX, "{data:?}");
        let kind = kind.as_deref().unwrap_or_default();
        let data = data.replace('\n', "\ndata: ");
        let sent = format!("event: {kind}\nid: {id}\ndata: {data}\n\n");
        assert_eq!(items(sent.as_bytes(), Cuts::NONE, sent.len()).front(), Some(item));
    }
    whole.front().map(drop)
}

/// The lines, and the position after them; `None` for that if a line is too long.
fn lines_of(bytes: &[u8], cuts: Cuts) -> (Vec<Line>, Option<u64>) {
    let mut reader = Lines::new(0, BYTES_MAX);
    let mut lines = Vec::new();
    for read in cuts.split(bytes) {
        reader.push(read);
        loop {
            match reader.next_line() {
                Ok(Some(line)) => lines.push(line),
                Ok(None) => break,
                Err(_) => return (lines, None),
            }
        }
    }
    (lines, Some(reader.position()))
}

/// The lines are the same however the bytes are cut, and each is at its position.
fn lines(mut input: Input<'_>) -> Accepted {
    let cuts = input.cuts();
    let bytes = input.rest();
    let whole = lines_of(bytes, Cuts::NONE);
    assert_eq!(lines_of(bytes, cuts), whole);
    for line in &whole.0 {
        let raw =
            bytes[line.begin as usize..].split(|byte| b"\r\n".contains(byte)).next().unwrap_or_default();
        assert!(raw.len() <= BYTES_MAX && String::from_utf8_lossy(raw) == *line.text, "{line:?}");
    }
    whole.1.map(drop)
}

/// Each item has a result, and each reason is one short line.
fn bulk(mut input: Input<'_>) -> Accepted {
    let count = usize::from(input.byte() % 8);
    let body = input.rest();
    let check = |error: &ServerError| {
        assert!(error.reason.chars().count() <= 500 && !error.reason.contains(char::is_control), "{error:?}");
        drop((error.outcome(Operation::Index, Some(7)), error.outcome(Operation::Delete, None)));
    };
    if let Ok(json) = serde_json::from_slice(body) {
        check(&ServerError::from_json(400, &json));
    }
    let errors = item_errors(body, count)?;
    assert_eq!(errors.len(), count);
    errors.iter().flatten().for_each(check);
    Some(())
}

fn encode_sync(sync: &OffsetSync) -> [Vec<u8>; 2] {
    let mut key = Vec::new();
    let mut value = Vec::new();
    sync.append_key(&mut key).expect("a name that fits");
    sync.append_value(&mut value);
    [key, value]
}

/// A decoded value stays the same when it is encoded and decoded again.
fn mirror(mut input: Input<'_>) -> Accepted {
    let key = input.piece();
    let value = input.rest();
    let sync = OffsetSync::decode(key, value);
    if let Some([key, value]) = sync.as_ref().map(encode_sync) {
        assert_eq!(OffsetSync::decode(&key, &value), sync);
    }
    let checkpoint = Checkpoint::decode(key, value);
    if let Some(read) = &checkpoint {
        let written = read.encode().expect("texts that fit");
        assert_eq!(Checkpoint::decode(&written.key, &written.value), checkpoint);
    }
    (sync.is_some() || checkpoint.is_some()).then_some(())
}

fn packings() -> [Packing; 5] {
    let [null, deflate, snappy] = [Codec::Null, Codec::Deflate, Codec::Snappy].map(Packing::Avro);
    [Packing::Plain, Packing::Gzip(flate2::Compression::fast()), null, deflate, snappy]
}

fn packed(record: &[u8], packing: Packing) -> Vec<u8> {
    let mut object = Object::new("key".to_owned(), "\"bytes\"".into());
    object.append(record);
    object.into_content(packing).expect("a small object")
}

/// The sink reads the first record of an object that exists. It is the same after it was written again.
fn object(mut input: Input<'_>) -> Accepted {
    let packing = input.pick(&packings());
    let len = usize::from(input.byte());
    let record = packing.beginning(input.rest(), len)?;
    assert_eq!(record.len(), len);
    assert_eq!(packing.beginning(&packed(&record, packing), len), Some(record));
    Some(())
}

fn mirror_seeds() -> Vec<Vec<u8>> {
    let partition = TopicPartition::new("orders", 1);
    let offsets = OffsetPair { upstream: 9, downstream: 7 };
    let [key, value] =
        encode_sync(&OffsetSync { partition: partition.clone(), offsets, copy_id: Uuid::ZERO });
    let checkpoint = Checkpoint {
        group: "g".to_owned(),
        partition,
        offsets,
        metadata: "m".to_owned(),
        copy_id: Uuid([7; 16]),
    };
    let checkpoint = checkpoint.encode().expect("short texts");
    vec![seed(&[], &[&key], &value), seed(&[], &[&checkpoint.key], &checkpoint.value)]
}

fn object_seeds() -> Vec<Vec<u8>> {
    let of_packing = |(index, packing)| seed(&[index, 6], &[], &packed(b"record record", packing));
    (0..).zip(packings()).map(of_packing).collect()
}
