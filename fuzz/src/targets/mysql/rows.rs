//! The values of a table: in row images of the binary log, in the cells of a snapshot, and as binary JSON.

use std::rc::Rc;

use klamm_base::base64;
use klamm_connect_api::{Record, Settings};
use klamm_connect_debezium_mysql::fuzzing::{
    Captured, Events, MARIADB_SETTINGS, MYSQL_SETTINGS, Options, RowDecoder, Stamp, json_text,
};
use klamm_connect_mysql_ddl::Session;
use serde_json::Value as Json;

use crate::input::{Input, seed};
use crate::parts::{Accepted, Part};

pub const IMAGES: Part = Part::new("MySQL's row images", images, image_seeds).with_memory_mib(MEMORY_MIB);
pub const CELLS: Part = Part::new("MySQL's cells", cells, cell_seeds).with_memory_mib(MEMORY_MIB);
pub const DOCUMENTS: Part = Part::new("MySQL's JSON", document, document_seeds);

/// The tables of character sets and the list of time zones stay in memory.
const MEMORY_MIB: usize = 64;
/// Maximum size of a seed. The engine makes inputs as long as the longest one.
const SEED_BYTES_MAX: usize = 4_096;
/// The limit of `serde_json` for nested values.
const DEPTH_MAX: usize = 128;

const REQUIRED: [(&str, &str); 6] = [
    ("database.hostname", "database.invalid"),
    ("database.user", "ann"),
    ("database.server.id", "2"),
    ("topic.prefix", "cdc"),
    ("schema.history.internal", "io.debezium.storage.file.history.FileSchemaHistory"),
    ("schema.history.internal.file.filename", "unused"),
];
/// One byte of the input selects the value of each.
const MODES: [(&str, &[&str]); 4] = [
    ("decimal.handling.mode", &["precise", "double", "string"]),
    ("time.precision.mode", &["adaptive_time_microseconds", "connect"]),
    ("bigint.unsigned.handling.mode", &["long", "precise"]),
    ("binary.handling.mode", &["bytes", "base64", "hex"]),
];

struct Table {
    events: Events,
    captured: Captured,
    is_mariadb: bool,
}

/// Reads the kind of server, the modes, and the statement that creates the table.
fn table(input: &mut Input<'_>) -> Option<Table> {
    let is_mariadb = input.flag();
    let modes = MODES.map(|(name, values)| (name, input.pick(values)));
    let mut catalog = super::ddl::catalog(is_mariadb, false);
    catalog.apply(input.text()?, &Session::in_database("shop"));
    let definition = catalog.tables().next()?;
    let properties =
        REQUIRED.into_iter().chain(modes).map(|(name, value)| (name.to_owned(), value.to_owned()));
    let rows = if is_mariadb { MARIADB_SETTINGS } else { MYSQL_SETTINGS };
    let settings = Settings::new(rows, properties.collect()).expect("the settings are valid");
    let options = Options::new(&settings, catalog.server().flavor).expect("the settings are valid");
    let events = Events::new(Rc::new(options));
    let captured = events.table(definition).ok()?;
    Some(Table { events, captured, is_mariadb })
}

fn check(record: &Record) {
    for part in [&record.key, &record.value] {
        if let Some(schema) = &part.schema {
            assert_eq!(schema.validate(&part.value), Ok(()), "{}", record.topic);
        }
    }
}

/// The table is followed by its table map and its images. Each image has bytes, and its record fits its schemas.
fn images(mut input: Input<'_>) -> Accepted {
    let is_partial = input.flag();
    let Table { mut events, captured, is_mariadb } = table(&mut input)?;
    let decoder = RowDecoder::new(&captured.definition, &captured.codecs, input.piece(), is_mariadb).ok()?;
    let mut rest = input.rest();
    let mut records = Vec::new();
    while !rest.is_empty() {
        let length = rest.len();
        let row = if is_partial { decoder.read_partial(&mut rest) } else { decoder.read(&mut rest) }.ok()?;
        assert!(rest.len() < length, "the images never end");
        events.change(&captured, None, Some(row), &Stamp::default(), &mut records);
        records.drain(..).for_each(|record| check(&record));
    }
    Some(())
}

/// The table is followed by a flag and a piece for each cell. The record fits its schemas.
fn cells(mut input: Input<'_>) -> Accepted {
    let Table { events, captured, .. } = table(&mut input)?;
    let cells = std::iter::repeat_with(|| input.flag().then(|| input.piece()));
    let row = captured.read_text(cells).ok()?;
    check(&events.read(&captured, row, &Stamp::default()));
    Some(())
}

/// In both forms, a document becomes JSON or is refused.
fn document(input: Input<'_>) -> Accepted {
    let bytes = input.rest();
    for is_exact in [false, true] {
        let text = json_text(bytes, is_exact, &mut None)?;
        if text.matches(['[', '{']).count() < DEPTH_MAX {
            assert!(serde_json::from_str::<Json>(&text).is_ok(), "{text}");
        }
    }
    Some(())
}

fn document_seeds() -> Vec<Vec<u8>> {
    let documents: [&[u8]; 8] = [
        // {"a": [1, "b"]}
        b"\x00\x01\0\x18\0\x0b\0\x01\0\x02\x0c\0a\x02\0\x0c\0\x05\x01\0\x0c\x0a\0\x01b",
        // [true], in the form of large documents.
        b"\x03\x01\0\0\0\x0d\0\0\0\x04\x01\0\0\0",
        // 1e20, and the largest integer.
        b"\x0b\x40\x8c\xb5\x78\x1d\xaf\x15\x44",
        b"\x0a\xff\xff\xff\xff\xff\xff\xff\xff",
        // A DECIMAL(4,2), a TIME, a DATETIME and a BLOB.
        b"\x0f\xf6\x04\x04\x02\x8c\x22",
        b"\x0f\x0b\x08\0\0\0\x83\x10\0\0\0",
        b"\x0f\x0c\x08\0\0\0\x83\x10\x42\xa5\x19",
        b"\x0f\xfc\x02ab",
    ];
    documents.map(<[u8]>::to_vec).into()
}

fn bytes(json: &Json) -> Option<Vec<u8>> {
    base64::decode(json.as_str()?)
}

/// For the first recorded lines of this kind of each table: the input of [`table`], and what `content` makes of the line.
fn recorded(kind: &str, content: fn(&Json) -> Option<Vec<u8>>) -> Vec<Vec<u8>> {
    /// Number of lines for each table.
    const LINES: usize = 2;
    let mut seeds = Vec::new();
    for (is_mariadb, lines) in super::recordings() {
        for (index, line) in lines.iter().enumerate() {
            let Some(sql) = line["Ddl"]["sql"].as_str().and_then(|sql| sql.strip_prefix("CREATE TABLE "))
            else {
                continue;
            };
            let name = sql.split(['`', ' ', '(']).find(|word| !word.is_empty()).unwrap_or_default();
            let id = serde_json::json!([line["Ddl"]["database"], name]);
            let choices = [&[is_mariadb.into()][..], &[0; MODES.len()]].concat();
            let definition = format!("CREATE TABLE {sql}");
            let own = lines[index..].iter().map(|line| &line[kind]).filter(|line| line["table"] == id);
            seeds.extend(
                own.filter_map(content)
                    .take(LINES)
                    .map(|rest| seed(&choices, &[definition.as_bytes()], &rest)),
            );
        }
    }
    seeds.retain(|seed| seed.len() <= SEED_BYTES_MAX);
    seeds
}

fn image_seeds() -> Vec<Vec<u8>> {
    let seeds = recorded("Rows", |line| Some(seed(&[], &[&bytes(&line["map"])?], &bytes(&line["images"])?)));
    seeds.iter().map(|rest| seed(&[0], &[], rest)).collect()
}

fn cell_seeds() -> Vec<Vec<u8>> {
    fn cell(json: &Json) -> Vec<u8> {
        bytes(json).map_or(vec![0], |bytes| seed(&[1], &[&bytes], b""))
    }
    recorded("Cells", |line| Some(line["cells"].as_array()?.iter().flat_map(cell).collect()))
}
