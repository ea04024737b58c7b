//! Indexes, producer snapshots and aborted transactions.

use klamm_log::format::offset_index::OffsetEntry;
use klamm_log::format::producer_snapshot::{self, ProducerSnapshotEntry};
use klamm_log::format::time_index::TimeEntry;
use klamm_log::format::transaction_index::AbortedTxn;

use super::{Folder, small};

fn index(entries: &[(u32, u32)]) -> Vec<u8> {
    let entry = |&(relative_offset, position)| OffsetEntry { relative_offset, position }.to_bytes();
    entries.iter().flat_map(entry).collect()
}

fn time_index(entries: &[(i64, u32)]) -> Vec<u8> {
    let entry = |&(timestamp, relative_offset)| TimeEntry { timestamp, relative_offset }.to_bytes();
    entries.iter().flat_map(entry).collect()
}

/// Ten batches of 69 bytes from offset 100 on, with these indexes.
fn segment(offsets: &[(u32, u32)], times: &[(i64, u32)]) -> Folder {
    let log: Vec<u8> = (100..110).flat_map(|offset| small(offset).to_vec()).collect();
    Folder::new(&[("100.log", &log), ("100.index", &index(offsets)), ("100.timeindex", &time_index(times))])
}

#[test]
fn indexes_that_fit_are_printed() {
    // A broker has filled the files with zeros.
    let directory = segment(&[(2, 138), (5, 345), (0, 0)], &[(1102, 2), (1105, 5), (0, 0)]);
    let offsets = "offset: 102 position: 138\noffset: 105 position: 345\n";
    assert_eq!(directory.prints("--files /d/100.index"), offsets);
    let times = "timestamp: 1102 offset: 102\ntimestamp: 1105 offset: 105\n";
    assert_eq!(directory.prints("--files /d/100.timeindex"), times);
    assert_eq!(directory.prints("--files /d/100.timeindex --verify-index-only"), "");
}

#[test]
fn indexes_that_do_not_fit_are_reported() {
    let directory = segment(&[(2, 138), (5, 276), (7, 552)], &[(1102, 2), (1109, 5), (1106, 6), (1300, 40)]);
    let (out, err, code) = directory.run("--files /d/100.index,/d/100.timeindex --verify-index-only");
    assert_eq!((out.as_str(), code), ("Dumping /d/100.index\nDumping /d/100.timeindex\n", 0));
    assert_eq!(
        err,
        "Mismatches in :/d/100.index\n\
        \x20 Index offset: 107, log offset: 108\n\
        \x20 Index offset: 105, log offset: 104\n\
         Found timestamp mismatch in :/d/100.timeindex\n\
        \x20 Index timestamp: 1109, log timestamp: 1105\n\
         Found out of order timestamp in :/d/100.timeindex\n\
        \x20 Index timestamp: 1106, Previously indexed timestamp: 1109\n\
         The following indexed offsets are not found in :/d/100.timeindex\n\
         Indexed offset: 140, found log offset: -1\n"
    );
}

#[test]
fn brokers_reject_some_indexes() {
    const CORRUPT: &str =
        "Exception in thread \"main\" org.apache.kafka.storage.internals.log.CorruptIndexException: ";
    let directory = segment(&[(2, 138)], &[(1102, 2), (1101, 3)]);
    directory.put("101.log", b"");
    directory.put("101.index", &index(&[(u32::MAX, 0)]));
    directory.put("102.log", b"");
    directory.put("102.index", &[0; 9]);
    for (file, why) in [
        (
            "100.timeindex",
            "Corrupt time index found, time index file (/d/100.timeindex) has non-zero size but the last timestamp is \
             1101 which is less than the first timestamp 1102",
        ),
        (
            "101.index",
            "Corrupt index found, index file /d/101.index has non-zero size but the last offset is 100 which is less than \
             the base offset 101",
        ),
        (
            "102.index",
            "Index file /d/102.index is corrupt, found 9 bytes which is neither positive nor a multiple of 8",
        ),
    ] {
        let (_, err, code) = directory.run(&format!("--files /d/{file} --index-sanity-check"));
        assert_eq!((err, code), (format!("{CORRUPT}{why}\n"), 1));
    }
    let passed = "/d/100.index passed sanity check.\n";
    assert_eq!(directory.prints("--files /d/100.index --index-sanity-check"), passed);
}

#[test]
fn entries_may_point_to_no_batch() {
    let all = "FileRecords(size=690, file=/d/100.log, start=0, end=2147483647)";
    let argument = "java.lang.IllegalArgumentException:";
    for (position, why) in [
        (700, format!("{argument} Slice from position 700 exceeds end position of {all}")),
        (690, "java.util.NoSuchElementException".to_owned()),
        (u32::MAX, format!("{argument} Invalid position: -1 in read from {all}")),
    ] {
        let directory = segment(&[(2, position)], &[]);
        let (_, err, code) = directory.run("--files /d/100.index");
        assert_eq!((err, code), (format!("Exception in thread \"main\" {why}\n"), 1));
    }
}

#[test]
fn a_missing_index_is_not_created() {
    let directory = Folder::new(&[("0.log", b""), ("0.timeindex", b"")]);
    let missing = "Exception in thread \"main\" java.nio.file.NoSuchFileException: /d/0.index\n";
    assert_eq!(directory.run("--files /d/0.index").1, missing);
    assert_eq!(directory.run("--files /d/0.timeindex").1, missing);
    assert_eq!(directory.prints("--files /d/0.txnindex"), "");
}

#[test]
fn producers_and_aborted_transactions() {
    let entry = ProducerSnapshotEntry {
        producer_id: 4,
        epoch: 1,
        last_sequence: 1,
        last_offset: 20,
        offset_delta: 3,
        timestamp: 1000,
        coordinator_epoch: -1,
        current_txn_first_offset: 17,
    };
    let fenced = ProducerSnapshotEntry { last_offset: -1, current_txn_first_offset: -1, ..entry };
    let snapshot = producer_snapshot::encode([entry, fenced].into_iter());
    let aborted = AbortedTxn { producer_id: 4, first_offset: 3, last_offset: 9, last_stable_offset: 10 };
    // The second entry is cut off.
    let aborted = [&aborted.to_bytes()[..], &[0; 20]].concat();
    let directory = Folder::new(&[("21.snapshot", &snapshot), ("0.txnindex", &aborted)]);
    assert_eq!(
        directory.prints("--files /d/21.snapshot"),
        "producerId: 4 producerEpoch: 1 coordinatorEpoch: -1 currentTxnFirstOffset: OptionalLong[17] lastTimestamp: 1000 \
         firstSequence: 2147483646 lastSequence: 1 lastOffset: 20 offsetDelta: 3 timestamp: 1000\n\
         producerId: 4 producerEpoch: 1 coordinatorEpoch: -1 currentTxnFirstOffset: OptionalLong.empty lastTimestamp: 1000\n"
    );
    assert_eq!(
        directory.prints("--files /d/0.txnindex"),
        "version: 0 producerId: 4 firstOffset: 3 lastOffset: 9 lastStableOffset: 10\n"
    );
    for (damage, why) in [
        (1, "Snapshot failed schema validation: Snapshot contained an unknown file version 3\n"),
        (
            20,
            "Snapshot is corrupt (CRC is no longer valid). Stored crc: 2785385653. Computed crc: 1828401021\n",
        ),
    ] {
        let mut bad = snapshot.clone();
        bad[damage] ^= 2;
        directory.put("22.snapshot", &bad);
        let (_, err, code) = directory.run("--files /d/22.snapshot");
        assert_eq!((err.as_str(), code), (why, 0));
    }
}
