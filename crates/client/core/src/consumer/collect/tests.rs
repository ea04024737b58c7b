//! Records of batches with every codec, of transactions, and of damaged responses.

use klamm_records::{BatchBuilder, BatchOptions, Compression, EndTxnMarker, Header, end_txn_batch};

use super::*;

fn batch(base_offset: i64, producer: Option<i64>, values: &[&str], codec: CompressionType) -> Bytes {
    let mut builder = BatchBuilder::new(BatchOptions {
        base_offset,
        compression: Compression::of(codec),
        producer_id: producer.unwrap_or(-1),
        producer_epoch: producer.map_or(-1, |_| 0),
        base_sequence: producer.map_or(-1, |_| 0),
        transactional: producer.is_some(),
        ..BatchOptions::default()
    });
    for value in values {
        let header = Header { key: b"h", value: None };
        builder.append(5, None, Some(value.as_bytes()), &[header]).expect("small");
    }
    builder.build(&mut Scratch::default())
}

fn marker(base_offset: i64, producer_id: i64, committed: bool) -> Bytes {
    let marker = end_txn_batch(producer_id, 0, 5, committed, EndTxnMarker { coordinator_epoch: 0 });
    let mut marker = marker.to_vec();
    // The broker sets the base offset, which the checksum does not cover.
    marker[..8].copy_from_slice(&base_offset.to_be_bytes());
    marker.into()
}

fn begin(offset: i64, bytes: Bytes, aborted: Vec<AbortedTransaction>) -> Result<Read, ClientFault> {
    Read::new(TopicPartition::new("t", 0), offset, Fetched { bytes, aborted }, true, &mut Scratch::default())
}

fn read(offset: i64, batches: &[Bytes], aborted: Vec<AbortedTransaction>) -> (Vec<String>, i64) {
    let bytes = Bytes::from(batches.concat());
    let mut read = begin(offset, bytes, aborted).expect("whole batches");
    let mut records = Vec::new();
    while let Some(record) = read.next.take() {
        records.push(record);
        read.advance(&mut Scratch::default());
    }
    let text = |record: &ConsumedRecord| {
        let value = record.value.as_deref().unwrap_or_default();
        format!("{}{}", String::from_utf8_lossy(value), record.offset)
    };
    (records.iter().map(text).collect(), read.next_offset)
}

#[test]
fn every_codec_is_read_from_the_middle_of_a_batch_on() {
    for codec in CompressionType::ALL {
        let batches = [batch(0, None, &["a", "b", "c"], codec), batch(3, None, &["d"], codec)];
        assert_eq!(read(1, &batches, vec![]), (vec!["b1".to_owned(), "c2".into(), "d3".into()], 4));
        // The last batch is incomplete.
        let cut = [batches[0].clone(), batches[1].slice(..70)];
        assert_eq!(read(0, &cut, vec![]).1, 3, "{codec:?}");
    }
}

#[test]
fn aborted_transactions_and_markers_are_left_out() {
    let none = CompressionType::None;
    let batches = [
        batch(0, Some(1), &["a"], none),
        batch(1, Some(2), &["b"], none),
        marker(2, 1, false),
        batch(3, Some(1), &["c"], none),
        marker(4, 2, true),
        marker(5, 1, true),
    ];
    let aborted = AbortedTransaction { producer_id: 1, first_offset: 0 };
    assert_eq!(read(0, &batches, vec![aborted]), (vec!["b1".to_owned(), "c3".into()], 6));
    assert_eq!(read(0, &batches, vec![]).0, ["a0", "b1", "c3"], "the response lists no aborted transactions");
}

#[test]
fn corrupt_batches_are_errors_and_decompression_is_limited() {
    let mut broken = BytesMut::from(&batch(0, None, &["abc"], CompressionType::Lz4)[..]);
    let last = broken.len() - 1;
    broken[last] ^= 1;
    let broken = broken.freeze();
    assert!(begin(0, broken, vec![]).is_err());
    let incomplete = batch(0, None, &["abc"], CompressionType::None).slice(..70);
    assert!(begin(0, incomplete, vec![]).is_err());
    let bomb = batch(0, None, &[&"x".repeat(1 << 20)], CompressionType::Zstd);
    let view = BatchView::parse(&bomb).expect("a batch");
    let limits = Limits { decompressed_bytes_max: 1 << 19, ..LIMITS };
    assert_eq!(plain(&bomb, &view, &limits, &mut Scratch::default()), None);
    assert!(plain(&bomb, &view, &LIMITS, &mut Scratch::default()).is_some());
}
