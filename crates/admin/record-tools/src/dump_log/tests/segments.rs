//! Segments and snapshots.

use klamm_records::{BatchOptions, Compression, CompressionType, EndTxnMarker, end_txn_batch};

use super::{Folder, batch, small};

fn crc32(bytes: &[u8]) -> u32 {
    let shift = |crc: u32| (crc >> 1) ^ (0xedb8_8320 * (crc & 1));
    let add = |crc: u32, byte: &u8| (0..8).fold(crc ^ u32::from(*byte), |crc, _| shift(crc));
    !bytes.iter().fold(!0, add)
}

/// A message of magic 1 with the time 7.
fn legacy(offset: i64, codec: u8, key: &[u8], value: &[u8]) -> Vec<u8> {
    let field = |bytes: &[u8]| [&(bytes.len() as i32).to_be_bytes(), bytes].concat();
    let body = [&[1, codec][..], &7i64.to_be_bytes(), &field(key), &field(value)].concat();
    let size = (body.len() as i32 + 4).to_be_bytes();
    [&offset.to_be_bytes()[..], &size, &crc32(&body).to_be_bytes(), &body].concat()
}

/// What a line about a batch says from its position on.
fn positions(out: &str) -> Vec<&str> {
    out.lines().filter_map(|line| line.find("position: ").map(|at| &line[at..])).collect()
}

#[test]
fn transactions_have_markers() {
    let sent = BatchOptions {
        base_offset: 5,
        producer_id: 9,
        producer_epoch: 2,
        base_sequence: i32::MAX,
        transactional: true,
        ..BatchOptions::default()
    };
    let data = batch(sent, &[(Some(b"k"), None), (None, Some(b"v"))]);
    let marker = end_txn_batch(9, 2, 1007, false, EndTxnMarker { coordinator_epoch: 3 });
    let log = Folder::new(&[("5.log", &[&data[..], &marker].concat())]);
    let (out, err, code) = log.run("--files /d/5.log --print-data-log");
    assert_eq!(
        out,
        "Dumping /d/5.log\nLog starting offset: 5\n\
         baseOffset: 5 lastOffset: 6 count: 2 baseSequence: 2147483647 lastSequence: 0 producerId: 9 producerEpoch: 2 \
         partitionLeaderEpoch: -1 isTransactional: true isControl: false deleteHorizonMs: OptionalLong.empty position: 0 \
         CreateTime: 1006 size: 77 magic: 2 compresscodec: none crc: 2151037102 isvalid: true\n\
         | offset: 5 CreateTime: 1005 keySize: 1 valueSize: -1 sequence: 2147483647 headerKeys: [] key: k\n\
         | offset: 6 CreateTime: 1006 keySize: -1 valueSize: 1 sequence: 0 headerKeys: [] payload: v\n\
         baseOffset: 0 lastOffset: 0 count: 1 baseSequence: -1 lastSequence: -1 producerId: 9 producerEpoch: 2 \
         partitionLeaderEpoch: -1 isTransactional: true isControl: true deleteHorizonMs: OptionalLong.empty position: 77 \
         CreateTime: 1007 size: 78 magic: 2 compresscodec: none crc: 468720567 isvalid: true\n\
         | offset: 0 CreateTime: 1007 keySize: 4 valueSize: 6 sequence: -1 headerKeys: [] endTxnMarker: ABORT \
         coordinatorEpoch: 3\n"
    );
    assert_eq!(err, "Non-consecutive offsets in /d/5.log\n  -1 is followed by 5\n  6 is followed by 0\n");
    assert_eq!(code, 0);
}

#[test]
fn old_formats_have_a_checksum_for_each_record() {
    let log = Folder::new(&[("0.log", &legacy(0, 0, b"k", b"v"))]);
    assert_eq!(
        log.prints("--files /d/0.log --print-data-log"),
        "Log starting offset: 0\n\
         offset: 0 position: 0 CreateTime: 7 size: 36 magic: 1 compresscodec: none crc: 665887789 isvalid: true\n\
         | offset: 0 CreateTime: 7 keySize: 1 valueSize: 1 isValid: true crc: 665887789 key: k payload: v\n"
    );
}

#[test]
fn damage_is_shown_where_it_is() {
    let mut log = [small(0), small(1), small(2)].concat();
    log[70 - 2] ^= 1;
    log.truncate(log.len() - 1);
    let directory = Folder::new(&[("0.log", &log)]);
    let out = directory.prints("--files /d/0.log");
    let size = "CreateTime: 100";
    assert_eq!(
        positions(&out),
        [
            format!(
                "position: 0 {size}0 size: 69 magic: 2 compresscodec: none crc: 2925113487 isvalid: false"
            ),
            format!(
                "position: 69 {size}1 size: 69 magic: 2 compresscodec: none crc: 3517035532 isvalid: true"
            ),
        ]
    );
    assert!(out.ends_with("\nFound 68 invalid bytes at the end of 0.log\n"));
    let cut = directory.prints("--files /d/0.log --max-bytes 100");
    assert_eq!((positions(&cut).len(), cut.contains("Found")), (1, false));
}

#[test]
fn zeros_behind_the_last_batch_are_no_batch() {
    let directory = Folder::new(&[("0.log", &[&small(0)[..], &[0; 40]].concat())]);
    let (out, err, code) = directory.run("--files /d/0.log,/d/1.log");
    assert_eq!((positions(&out).len(), out.contains("1.log"), code), (1, false, 1));
    assert_eq!(
        err,
        "Exception in thread \"main\" org.apache.kafka.common.errors.CorruptRecordException: Found record size 0 smaller \
         than minimum record overhead (14) in file /d/0.log.\n"
    );
}

#[test]
fn every_damage_ends_in_a_message() {
    let options =
        BatchOptions { compression: Compression::of(CompressionType::Lz4), ..BatchOptions::default() };
    let compressed = batch(options, &[(Some(b"k"), Some(b"v"))]);
    let good = [&compressed[..], &legacy(1, 0, b"", b"v"), &small(2)].concat();
    for place in 0..good.len() {
        let mut bad = good.clone();
        bad[place] ^= 0xff;
        let directory = Folder::new(&[("0.log", &bad), ("1.log", &good[..place]), ("2.log", &good[place..])]);
        for file in ["0.log", "1.log", "2.log"] {
            let (_, err, code) = directory.run(&format!("--files /d/{file} --print-data-log"));
            assert!(code == 0 || err.starts_with("Exception in thread \"main\" "), "{place}: {err}");
        }
    }
}
