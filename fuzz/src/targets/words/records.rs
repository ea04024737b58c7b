//! What the console and `klamm record` read: files of records, the records that they show, filters and cursors.

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_record_operations as records;
use records::content::decode::{Decoder, FormatChoice, Formats};
use records::content::encode::{Draft, Encoder, Encoding};
use records::content::schemas::Schemas;
use records::files::input::{Content, Entries, InputKind, Options};
use records::files::{csv, lines};
use records::read::fuzzing::{Cursor, Matcher};
use records::selection::{Order, Selection};

use crate::input::{Input, seed, seeds_of};
use crate::parts::{Accepted, Part};
use crate::runtime::complete;

/// Each row of CSV repeats the names of the header.
pub const FILES: Part = Part::new("files of records", file, file_seeds).with_memory_mib(64);
pub const EXPORTS: Part = Part::new("exports", export, export_seeds);
pub const FILTERS: Part = Part::new("filters", filter, filter_seeds);
pub const CURSORS: Part = Part::new("cursors", cursor, cursor_seeds);

const KINDS: [Option<InputKind>; 5] =
    [None, Some(InputKind::Lines), Some(InputKind::Json), Some(InputKind::Csv), Some(InputKind::Whole)];
const TOPICS: [&str; 4] = ["orders", "__consumer_offsets", "__transaction_state", "__share_group_state"];
const FORMATS: [FormatChoice; 4] =
    [FormatChoice::Auto, FormatChoice::Protobuf, FormatChoice::Integer, FormatChoice::Text];
const ORDER: &[u8] =
    br#"{"total":12.5,"at":"2026-03-01T14:30:00Z","items":[{"name":"\u00e9"}],"time":"02:00:00.000"}"#;

/// The records of a file, whose entries must be in the order of their lines; `None` if any is refused.
fn read(bytes: &[u8], options: &Options) -> Option<Vec<Draft>> {
    let mut entries = Entries::open(Box::new(std::io::Cursor::new(bytes.to_vec())), options).ok()?;
    let encoder = Encoder::Plain(Encoding::Text);
    let mut drafts = Vec::new();
    let mut line = 0;
    while let Some(group) = entries.available().ok()? {
        for entry in group {
            assert!(entry.line >= line && drafts.len() <= bytes.len());
            line = entry.line;
            drafts.push(entry.content.ok().and_then(|content| match content {
                Content::Value(value) => Some(Draft { value: Some(value), ..Draft::default() }),
                Content::Record(json) => lines::read(&json, &encoder, &encoder).ok(),
            }));
        }
    }
    drafts.into_iter().collect()
}

fn file(mut input: Input<'_>) -> Accepted {
    let kind = input.pick(&KINDS);
    let key_column = input.flag().then(|| "id".to_owned());
    let numbers = Vec::from_iter(input.flag().then(|| "total".to_owned()));
    let options = Options { kind, key_column, numbers, keep_totals: input.flag() };
    read(input.rest(), &options).map(drop)
}

/// A topic, a byte whose bits make parts null, a key, a value, and the name and the value of a header.
fn record(input: &mut Input<'_>) -> ConsumedRecord {
    let partition = TopicPartition::new(input.pick(&TOPICS), 3);
    let nulls = input.byte();
    let [key, value, name, header] =
        [1, 2, 4, 8].map(|bit| Some(Bytes::copy_from_slice(input.piece())).filter(|_| nulls & bit == 0));
    ConsumedRecord {
        partition,
        offset: 7,
        timestamp_type: None,
        timestamp_ms: 1_790_000_000_000,
        leader_epoch: 0,
        key,
        value,
        headers: Vec::from_iter(name.map(|name| (name, header))),
    }
}

/// Any record is the same after an export and an import, as a JSON line and as CSV.
fn export(mut input: Input<'_>) -> Accepted {
    let format = input.pick(&FORMATS);
    let decoder = Decoder { formats: Formats { key: format, value: format }, ..Decoder::default() };
    let record = record(&mut input);
    let mut line = String::new();
    let mut table = csv::header(&decoder.columns);
    complete(lines::write(&record, &decoder, &mut line));
    complete(csv::write(&record, &decoder, &mut table));
    let copy = |bytes: &Option<Bytes>| bytes.as_deref().map(<[u8]>::to_vec);
    let expected = Some(vec![Draft {
        partition: Some(record.partition.partition),
        timestamp: Some(record.timestamp_ms),
        key: copy(&record.key),
        value: copy(&record.value),
        headers: record.headers.iter().map(|(name, value)| (name.to_vec(), copy(value))).collect(),
    }]);
    for text in [line, table] {
        assert_eq!(read(text.as_bytes(), &Options::default()), expected, "{text:?}");
    }
    Some(())
}

/// Matching ends, and each column has a cell.
fn filter(mut input: Input<'_>) -> Accepted {
    let selection = Selection {
        value_format: input.pick(&FORMATS),
        filter: Some(input.text()?.to_owned()),
        columns: Some(input.text()?.to_owned()),
        ..Selection::default()
    };
    let record = record(&mut input);
    let matcher = Matcher::new(&selection, Schemas::default()).ok()?;
    drop(matcher.filter_reading());
    complete(matcher.matches(&record));
    assert_eq!(complete(matcher.decoder.cells(&record)).len(), matcher.decoder.columns.names().count());
    Some(())
}

/// A decoded value stays the same when it is encoded and decoded again.
fn cursor(input: Input<'_>) -> Accepted {
    let cursor = Cursor::parse(input.rest_text()?).ok()?;
    assert_eq!(Cursor::parse(&cursor.to_text()).ok(), Some(cursor));
    Some(())
}

fn file_seeds() -> Vec<Vec<u8>> {
    let line = r#"{"key":"k","value":"AAE=","value_encoding":"base64","headers":{"h":1},"timestamp":"2026-03-01T00:00:00Z"}"#;
    let table = "Orders\n\nid;total;note\r\n1;\"1,5\";'=a\n2;3;\"b \"\"c\"\"\nd\"\n";
    let utf16 = Vec::from_iter("\u{feff}id\ttotal\n1\t2\n".encode_utf16().flat_map(u16::to_le_bytes));
    let mut seeds = seeds_of(&[0; 4], &["one\r\n\ntwo", line, &format!("[\n{line},\n{line}]")]);
    seeds.extend(seeds_of(&[3, 1, 0, 0], &[table, "sep=|\nid|total\n1|2\nTotal|2\n"]));
    seeds.push(seed(&[3, 1, 1, 1], &[], &utf16));
    seeds
}

fn export_seeds() -> Vec<Vec<u8>> {
    let connect = br#"{"schema":{"type":"int32","name":"org.apache.kafka.connect.data.Date"},"payload":7}"#;
    let commit = [&[0, 3][..], &[0; 12], b"\0\0", &[0; 8]].concat();
    vec![
        seed(&[0, 0, 0], &[b"=1", ORDER, b"h", b"\xff"], b""),
        seed(&[0, 0, 9], &[b"", connect, b"h", b""], b""),
        seed(&[0, 0, 6], &[b"\0\0\0\0\x01a"], b""),
        seed(&[0, 1, 4], &[b"\0\x01\0\x01g\0\x01t\0\0\0\0", &commit], b""),
        seed(&[1, 0, 4], &[b"\x08\x01", b"\x0a\x05\x0d\0\0\0\0\x12\x01a"], b""),
    ]
}

fn filter_seeds() -> Vec<Vec<u8>> {
    let filters = [
        r#"value.total>=12 AND -key:"a \"b" || header.source='shop'"#,
        "value.items[0].name:é NOT value.at<2026-03-02 OR value.time=7200000",
        r#""id":7 value.at>1772000000 key!=null"#,
    ];
    let record = seed(&[0, 0], &[b"k", ORDER, b"source", b"shop"], b"");
    filters.map(|filter| seed(&[0], &[filter.as_bytes(), b"key, items.name; header.source"], &record)).into()
}

fn cursor_seeds() -> Vec<Vec<u8>> {
    vec![Cursor { order: Order::Newest, topic: 77, marks: vec![None, None] }.to_text().into_bytes()]
}
