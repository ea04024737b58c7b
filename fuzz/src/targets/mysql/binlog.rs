//! The events of the binary log up to their transactions, and sets of GTIDs.

use std::io::Write;

use klamm_connect_debezium_mysql::fuzzing::{Binlog, GtidSet};

use crate::input::{Input, seed, seeds_of};
use crate::parts::{Accepted, Part};

/// A compressed event is much larger than its input.
pub const EVENTS: Part = Part::new("events of the binary log", events, event_seeds).with_memory_mib(256);
pub const GTIDS: Part = Part::new("GTIDs", gtids, || seeds_of(&[], &SETS));

const SETS: [&str; 2] = [
    "0e11fa47-0000-11e1-9e33-c80aa9420001:1-5:7:batch:1-2,\n0e11fa47000011e19e33c80aa9420002:3;\
     0e11fa47-0000-11e1-9e33-c80aa9420001:6",
    "0-1-5,1-2-9,0-2-7;1-1-10",
];

// The types of events.
const QUERY: u8 = 2;
const ROTATE: u8 = 4;
const FORMAT_DESCRIPTION: u8 = 15;
const XID: u8 = 16;
const TABLE_MAP: u8 = 19;
const INSERT: u8 = 23;
const INCIDENT: u8 = 26;
const UPDATE_V2: u8 = 31;
const GTID: u8 = 33;
const PREVIOUS_GTIDS: u8 = 35;
const XA_PREPARE: u8 = 38;
const TRANSACTION_PAYLOAD: u8 = 40;
const TAGGED_GTID: u8 = 42;
const MARIADB_GTID: u8 = 162;
const GTID_LIST: u8 = 163;
const COMPRESSED_INSERT: u8 = 166;

const HEADER_BYTES: usize = 19;
const ZSTD_MAGIC: &[u8] = b"\x28\xb5\x2f\xfd";
/// Maximum size of an event with a frame of Zstandard. Four of its bytes can stand for 128 KiB, and events may have 1 GiB.
const COMPRESSED_BYTES_MAX: usize = 200;

/// A piece has the type, the lower bytes of the flags and of the position, and the data. The event gets its right size.
fn packet(piece: &[u8], has_checksum: bool) -> Vec<u8> {
    let mut piece = Input::new(piece);
    let kind = piece.byte();
    let flags = piece.byte();
    let position = piece.byte();
    let data = piece.rest();
    let size = (HEADER_BYTES + data.len() + 4 * usize::from(has_checksum)) as u32;
    let mut packet =
        [&[0; 4][..], &[kind], &[1, 0, 0, 0], &size.to_le_bytes(), &[position, 0, 0, 0, flags, 0], data]
            .concat();
    if has_checksum {
        let mut crc = flate2::Crc::new();
        crc.update(&packet);
        packet.extend(crc.sum().to_le_bytes());
    }
    packet
}

/// Each piece is an event. No rows are invented, and the GTIDs of the transactions can be read from an offset again.
fn events(mut input: Input<'_>) -> Accepted {
    let has_checksums = input.flag();
    let mut binlog = Binlog::default();
    let description = packet(&[FORMAT_DESCRIPTION, 0, 0, u8::from(has_checksums)], true);
    binlog.push(&description.into()).expect("the description is valid");
    while !input.is_empty() {
        let piece = input.piece();
        if piece.len() > COMPRESSED_BYTES_MAX && piece.windows(4).any(|bytes| bytes == ZSTD_MAGIC) {
            return None;
        }
        binlog.push(&packet(piece, has_checksums).into()).ok()?;
        assert!(binlog.assembled_rows <= binlog.decoded_rows);
    }
    assert_eq!(GtidSet::parse(&binlog.gtids.to_string()), Some(binlog.gtids));
    Some(())
}

fn event(kind: u8, parts: &[&[u8]]) -> Vec<u8> {
    [&[kind, 0, 0][..], &parts.concat()].concat()
}

/// A statement whose variables are the flags, `sql_mode` and the character sets.
fn query(sql: &str) -> Vec<u8> {
    let variables = b"\0\0\0\0\0\x01\0\0\0\0\0\0\0\0\x04\x2d\0\x2d\0\x2d\0";
    event(QUERY, &[&[0; 8], &[4, 0, 0, variables.len() as u8, 0], variables, b"shop\0", sql.as_bytes()])
}

/// A transaction of MySQL in a frame of Zstandard, whose only block is not compressed.
fn compressed_transaction(events: &[Vec<u8>]) -> Vec<u8> {
    let content = Vec::from_iter(events.iter().flat_map(|event| packet(event, false)));
    let last_block = ((content.len() as u32) << 3 | 1).to_le_bytes();
    let frame = [ZSTD_MAGIC, &[0x20, content.len() as u8], &last_block[..3], &content].concat();
    event(TRANSACTION_PAYLOAD, &[&[2, 1, 0, 0], &frame])
}

fn event_seeds() -> Vec<Vec<u8>> {
    let one = &1_u64.to_le_bytes()[..];
    // The number of the table, the flags, and one column with its bitmap.
    let rows = &b"\x07\0\0\0\0\0\x01\0\x01\x01"[..];
    let mut zlib = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    zlib.write_all(b"\0\x05\0\0\0").expect("it is in memory");
    let zlib = zlib.finish().expect("it is in memory");
    let gtid = event(GTID, &[&[1; 17], one, &[2], one, one, &[1; 7], &[9], &80_402_u32.to_le_bytes()]);
    let tagged = event(
        TAGGED_GTID,
        &[
            b"\x02\x4a\x00\x00\x00\x02",
            &[2; 16],
            b"\x04\x04\x06\x02a\x08\x00\x0a\x02\x0c\x02\x10\x02\x12\x02",
        ],
    );
    let map = event(TABLE_MAP, &[b"\x07\0\0\0\0\0\0\0\x04shop\0\x01t\0\x01\x03\0\0"]);
    let insert = event(INSERT, &[rows, b"\0\x05\0\0\0"]);
    let update = event(UPDATE_V2, &[&rows[..8], b"\x02\0\x01\x01\x01\0\x05\0\0\0\0\x06\0\0\0"]);
    let commit = event(XID, &[one]);
    let logs = [
        vec![
            event(ROTATE, &[&4_u64.to_le_bytes(), b"binlog.000001"]),
            event(PREVIOUS_GTIDS, &[one, &[9; 16], one, one, &5_u64.to_le_bytes()]),
            gtid.clone(),
            query("DROP TABLE t"),
        ],
        vec![
            gtid.clone(),
            query("BEGIN"),
            map.clone(),
            query("SAVEPOINT `p`"),
            update,
            query("ROLLBACK TO `p`"),
            commit.clone(),
        ],
        vec![tagged, query("BEGIN"), insert.clone(), query("COMMIT")],
        vec![gtid.clone(), compressed_transaction(&[query("BEGIN"), insert.clone(), commit.clone()])],
        vec![
            gtid,
            query("XA START X'61',X'',1"),
            insert,
            query("XA END X'61',X'',1"),
            event(XA_PREPARE, &[b"\0\x01\0\0\0\x01\0\0\0\0\0\0\0a"]),
            query("XA COMMIT X'61',X'',1"),
        ],
        vec![
            event(GTID_LIST, &[&one[..4], &[1; 16]]),
            event(MARIADB_GTID, &[one, &[0; 11]]),
            map,
            event(COMPRESSED_INSERT, &[rows, b"\x81\x05", &zlib]),
            commit,
        ],
        vec![event(INCIDENT, &[b"\x01\0\x04lost"])],
    ];
    let seed_of = |(log, index): (&Vec<Vec<u8>>, u8)| {
        seed(&[index], &Vec::from_iter(log.iter().map(Vec::as_slice)), b"")
    };
    logs.iter().zip(0..).map(seed_of).collect()
}

/// A semicolon separates two sets. Each is read, written and read again the same, and their union contains both.
fn gtids(input: Input<'_>) -> Accepted {
    let (first, second) = input.rest_text()?.split_once(';')?;
    let sets = [GtidSet::parse(first)?, GtidSet::parse(second)?];
    let union = GtidSet::parse(&format!("{first},{second}")).expect("both parts are valid");
    for set in &sets {
        assert_eq!(GtidSet::parse(&set.to_string()).as_ref(), Some(set));
        assert!(union.contains(set), "{union} lacks {set}");
    }
    let [mut extended, other] = sets;
    extended.extend(&other);
    assert!(extended.origins().eq(union.origins()), "{extended} is not {union}");
    Some(())
}
