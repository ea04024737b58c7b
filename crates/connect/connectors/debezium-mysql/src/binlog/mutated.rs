//! Events that servers do not send: damaged ones, and those of unknown types.

use std::io::Write;

use crc_fast::CrcAlgorithm;
use klamm_connect_api::{Bytes, Failure};
use klamm_testing::mutation::Mutator;
use klamm_testing::random::seeds;

use super::event::{Header, kind};
use super::{Assembler, Body, Decoder, Item};

const INSERT: u8 = 23;
const COMPRESSED_INSERT: u8 = 166;
/// The table's number, the flags, and one column with its bitmap.
const ROWS_HEADER: &[u8] = b"\x07\0\0\0\0\0\x01\0\x01\x01";

fn packet(kind: u8, data: &[u8]) -> Bytes {
    let size = (Header::SIZE + data.len()) as u32;
    [&[0; 4][..], &[kind], &[0; 4], &size.to_le_bytes(), &[0; 6], data].concat().into()
}

fn query(sql: &str) -> Bytes {
    packet(kind::QUERY, &[&[0; 11][..], b"\x07\0\x04\x08\0\x08\0\x08\0\0", sql.as_bytes()].concat())
}

fn insert(image: &str) -> Bytes {
    packet(INSERT, &[ROWS_HEADER, image.as_bytes()].concat())
}

/// The images of the committed rows.
fn committed(packets: &[Bytes]) -> Result<Vec<Bytes>, Failure> {
    let mut decoder = Decoder::default();
    let mut events = Vec::new();
    for packet in packets {
        events.extend(decoder.decode(packet)?);
        while let Some(event) = decoder.unpack()? {
            events.push(event);
        }
    }
    let mut assembler = Assembler::default();
    let mut images = Vec::new();
    for event in events {
        let Some(Item::Transaction(transaction)) = assembler.push(event)? else { continue };
        let content = transaction.content;
        for event in content.events.iter().filter(|event| !content.is_rolled_back(event.index)) {
            if let Body::Rows(rows) = &event.body {
                images.push(rows.images.clone());
            }
        }
    }
    Ok(images)
}

fn log() -> Vec<Bytes> {
    let mut zlib = flate2::write::ZlibEncoder::new([ROWS_HEADER, b"\x81\x01"].concat(), Default::default());
    zlib.write_all(b"c").unwrap();
    let inner = [query("BEGIN"), insert("d"), query("COMMIT")].concat();
    let one = 1_u64.to_le_bytes();
    vec![
        packet(kind::ROTATE, b"\x04\0\0\0\0\0\0\0binlog.000001"),
        packet(kind::PREVIOUS_GTIDS, &[&one[..], &[9; 16], &one, &one, &5_u64.to_le_bytes()].concat()),
        packet(kind::GTID_LIST, &[&one[..4], &[1; 16]].concat()),
        packet(kind::MARIADB_GTID, &[0; 19]),
        packet(kind::TABLE_MAP, b"\x07\0\0\0\0\0\0\0\x01d\0\x01t\0\x01\x03\0\0"),
        insert("a"),
        query("SAVEPOINT `p`"),
        insert("b"),
        query("ROLLBACK TO `P`"),
        packet(COMPRESSED_INSERT, &zlib.finish().unwrap()),
        packet(kind::XID, &one),
        packet(kind::GTID, &[&[1; 17][..], &one].concat()),
        packet(
            kind::TRANSACTION_PAYLOAD,
            &[&[2, 1, 0, 0][..], &zstd::encode_all(&*inner, 1).unwrap()].concat(),
        ),
        query("DROP TABLE u"),
        query("BEGIN"),
        insert("e"),
        query("ROLLBACK"),
    ]
}

#[test]
fn only_committed_rows_leave_the_assembler() {
    assert_eq!(committed(&log()).unwrap(), ["a", "c", "d"]);
}

#[test]
fn an_unknown_event_is_refused() {
    assert!(committed(&[packet(99, b"")]).unwrap_err().message.contains("unknown type 99"));
}

#[test]
fn a_gtid_with_the_number_0_is_refused() {
    let gtid = |number: u64| packet(kind::GTID, &[&[1; 17][..], &number.to_le_bytes()].concat());
    assert!(committed(&[gtid(1)]).is_ok());
    assert!(committed(&[gtid(0)]).unwrap_err().message.contains("malformed"));
}

#[test]
fn the_checksum_covers_each_bit() {
    let description = packet(kind::FORMAT_DESCRIPTION, &[1, 0, 0, 0, 0]);
    let mut valid = packet(kind::XID, &[0; 12])[..Header::SIZE + 8].to_vec();
    valid.extend((crc_fast::checksum(CrcAlgorithm::Crc32IsoHdlc, &valid) as u32).to_le_bytes());
    assert!(committed(&[description.clone(), valid.clone().into()]).is_ok());
    for bit in 0..8 * valid.len() {
        let mut damaged = valid.clone();
        damaged[bit / 8] ^= 1 << (bit % 8);
        assert!(committed(&[description.clone(), damaged.into()]).is_err(), "{bit}");
    }
}

#[test]
fn a_damaged_event_is_refused_or_invents_no_rows_randomized() {
    let valid = log();
    let mut refused = 0;
    for seed in seeds(0..10_000) {
        let mut mutator = Mutator::new(seed);
        let mut packets = valid.clone();
        let damaged = &mut packets[seed as usize % valid.len()];
        let other = mutator.pick(&valid);
        let kind = Header::parse(damaged).unwrap().kind;
        *damaged = packet(kind, &mutator.mutated(&damaged[Header::SIZE..], other));
        match committed(&packets) {
            Ok(images) => assert!(images.len() <= 5),
            Err(_) => refused += 1,
        }
    }
    assert!(refused > 1000, "{refused}");
}
