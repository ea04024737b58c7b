//! Rounds with the batches of two or three replicas. The expected lines were printed by Kafka's tool.

use klamm_records::{BatchBuilder, BatchOptions, Scratch};

use super::*;

/// A batch with these values, the first at `base_offset`.
fn batch(base_offset: i64, values: &[&str]) -> Bytes {
    let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
    for value in values {
        builder.append(5, None, Some(value.as_bytes()), &[]).expect("small");
    }
    builder.build(&mut Scratch::default())
}

fn fetched(high_watermark: i64, batches: &[Bytes]) -> Fetched {
    Fetched { high_watermark, records: batches.concat().into() }
}

fn partition(index: i32) -> TopicPartition {
    TopicPartition::new("t1", index)
}

/// A comparison of partition 0 from offset 0 on.
fn comparison() -> Comparison {
    Comparison::new(JavaHashMap::from_iter([(partition(0), 0)]))
}

/// A round of partition 0, with the brokers 1, 2 and so on.
fn round(replicas: Vec<Fetched>) -> Round {
    Round::from([(partition(0), (1..).zip(replicas).collect())])
}

fn lines(findings: &[Difference]) -> Vec<String> {
    findings.iter().map(Difference::to_string).collect()
}

#[test]
fn equal_batches_are_verified_up_to_the_high_watermark() {
    let batches = [batch(0, &["a", "b"]), batch(2, &["c"]), batch(3, &["d"])];
    let mut comparison = comparison();
    // The second replica knows of a lower high watermark.
    let found = comparison.compare(&round(vec![fetched(4, &batches), fetched(3, &batches)]));
    assert_eq!(found, []);
    assert_eq!(comparison.offsets()[&partition(0)], 3);
    assert_eq!(comparison.report(), "max lag is 1 for partition t1-0 at offset 3 among 1 partitions");
    comparison.compare(&round(vec![fetched(4, &batches[2..]), fetched(4, &batches[2..])]));
    assert_eq!(comparison.report(), "max lag is 0 for partition t1-0 at offset 4 among 1 partitions");
}

#[test]
fn a_replica_without_a_batch_delays_the_comparison() {
    let batches = [batch(0, &["a"]), batch(1, &["b"])];
    let cut = fetched(2, &[batches[0].clone(), batches[1].slice(..40)]);
    let mut comparison = comparison();
    assert_eq!(comparison.compare(&round(vec![fetched(2, &batches), cut])), []);
    assert_eq!(comparison.offsets()[&partition(0)], 1);
    assert_eq!(comparison.compare(&round(vec![fetched(2, &batches[1..]), Fetched::default()])), []);
    assert_eq!(comparison.offsets()[&partition(0)], 1);
    assert_eq!(comparison.report(), "max lag is 1 for partition t1-0 at offset 1 among 1 partitions");
}

#[test]
fn other_checksums_are_reported_and_the_comparison_goes_on() {
    let end = batch(1, &["c"]);
    let [left, right] = [batch(0, &["a"]), batch(0, &["b"])];
    let crc = |batch: &Bytes| u32::from_be_bytes(*batch[17..].first_chunk().expect("a header"));
    let expected = format!(
        "partition t1-0 has unmatched checksum at offset 0; replica 1's checksum {}; replica 3's checksum {}",
        crc(&left),
        crc(&right)
    );
    let same = fetched(2, &[left, end.clone()]);
    let mut comparison = comparison();
    let found = comparison.compare(&round(vec![same.clone(), same, fetched(2, &[right, end])]));
    assert_eq!(lines(&found), [expected]);
    assert!(!found[0].is_final());
    assert_eq!(comparison.offsets()[&partition(0)], 2);
}

#[test]
fn other_offsets_end_the_comparison() {
    let left = fetched(9, &[batch(0, &["a", "b"])]);
    let right = fetched(9, &[batch(0, &["a"]), batch(1, &["b"])]);
    let found = comparison().compare(&round(vec![left, right]));
    assert_eq!(lines(&found), ["partition t1-0: replica 1's offset 1 doesn't match replica 2's offset 0"]);
    assert!(found[0].is_final());
}

#[test]
fn a_corrupt_batch_ends_the_comparison() {
    let mut broken = batch(0, &["a"]).to_vec();
    const MAGIC: usize = 16;
    broken[MAGIC] = 9;
    let found = comparison().compare(&round(vec![fetched(1, &[broken.into()])]));
    let expected = "Error in processing replica 1 in partition t1-0 at offset 0: unknown magic 9";
    assert_eq!(lines(&found), [expected]);
    assert!(found[0].is_final());
}

#[test]
fn the_first_of_the_largest_lags_is_reported() {
    let mut comparison = Comparison::new(JavaHashMap::from_iter((0..3).map(|index| (partition(index), 5))));
    assert_eq!(comparison.report(), "max lag is -1 for partition null at offset -1 among 3 partitions");
    let behind = |high_watermark: i64| JavaHashMap::from_iter([(1, fetched(high_watermark, &[]))]);
    let mut round = Round::from_iter((0..3).map(|index| (partition(index), behind(5))));
    comparison.compare(&round);
    // Java's hash map has the partitions of this topic in reverse.
    assert_eq!(comparison.report(), "max lag is 0 for partition t1-2 at offset 5 among 3 partitions");
    round.insert(partition(1), behind(8));
    comparison.compare(&round);
    assert_eq!(comparison.report(), "max lag is 3 for partition t1-1 at offset 5 among 3 partitions");
}
