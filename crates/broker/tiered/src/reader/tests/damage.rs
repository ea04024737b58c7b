//! A damaged object gives the right records or a fault, never others.

use klamm_records::patch::set_partition_leader_epoch;

use super::*;

/// No checksum covers the leader epoch of a batch, in a local segment either.
fn without_epoch(batch: &Bytes) -> Vec<u8> {
    let mut bytes = batch.to_vec();
    set_partition_leader_epoch(&mut bytes, 0);
    bytes
}

/// Whether the read has succeeded.
fn check_damaged(broker: &mut Broker, (log, all): (&Log, &[Bytes]), offset: i64) -> bool {
    let read = broker.read(|reader| reader.batches(offset, ALL)).and_then(|found| {
        let (batches, expected) = found_and_expected(&found, all, offset);
        assert!(!batches.is_empty(), "offset {offset} is skipped");
        let is_equal =
            batches.iter().map(without_epoch).eq(expected.iter().take(batches.len()).map(without_epoch));
        assert!(is_equal, "other batches at offset {offset}");
        assert_eq!(aborted(broker, log, &found)?, locally_aborted(log, &found));
        Ok(())
    });
    if let Err(fault) = &read {
        let ReadFault::Store(fault) = fault else { panic!("{fault:?}") };
        assert_eq!(fault.kind, StoreFaultKind::Damaged);
        assert!(fault.location.starts_with(&broker.layout.root), "{fault}");
    }
    read.is_ok()
}

fn flipped(object: &Bytes, bit: usize) -> Bytes {
    let mut bytes = object.to_vec();
    bytes[bit / 8] ^= 1 << (bit % 8);
    bytes.into()
}

#[test]
fn no_bit_outside_the_checksum_of_a_batch_moves_or_skips_records() {
    let all = random_batches(&mut SeededRng::new(3), 6, 20, false);
    for index_interval_bytes in [0, 150] {
        let log = replica(&all, 4096, index_interval_bytes);
        let mut broker = Broker::of(files(), &log);
        let (whole, mut position) = (broker.bucket.object(".log").clone(), 0);
        for batch in &all {
            for bit in 8 * position..8 * (position + 17) {
                *broker.bucket.object(".log") = flipped(&whole, bit);
                broker.clear_cache();
                for offset in 0..broker.local_start {
                    check_damaged(&mut broker, (&log, &all), offset);
                }
            }
            position += batch.len();
        }
    }
}

#[test]
fn flipped_bits_and_truncated_objects_give_no_wrong_records_randomized() {
    let mut outcomes = [0; 2];
    for seed in klamm_testing::random::seeds(0..9) {
        let rng = &mut SeededRng::new(seed);
        let all = random_batches(rng, 40, 50, false);
        let log = replica(&all, 3000, 300);
        let mut broker = Broker::of([plain(), compressed(1000), files()][seed as usize % 3].clone(), &log);
        // Nothing shows that a transaction index without a manifest is complete.
        let is_checked = |key: &String| !key.ends_with(".txnindex") && !broker.bucket.0[key].is_empty();
        let keys: Vec<String> = broker.bucket.0.keys().filter(|key| is_checked(key)).cloned().collect();
        for _ in 0..250 {
            let key = &keys[rng.below(keys.len() as u64) as usize];
            let whole = broker.bucket.0[key].clone();
            let bit = rng.below(8 * whole.len() as u64) as usize;
            broker.bucket.0.insert(
                key.clone(),
                if rng.below(4) == 0 { whole.slice(..bit / 8) } else { flipped(&whole, bit) },
            );
            broker.clear_cache();
            for _ in 0..5 {
                let offset = within(rng, 0..broker.local_start);
                outcomes[usize::from(check_damaged(&mut broker, (&log, &all), offset))] += 1;
            }
            broker.bucket.0.insert(key.clone(), whole);
        }
    }
    assert!(outcomes.iter().all(|count| *count > 1000), "{outcomes:?}");
}

#[test]
fn a_read_succeeds_a_second_after_its_object_is_whole_again() {
    let all = equal_batches(8, 700_000);
    let log = replica(&all, 8 << 20, 4096);
    let mut broker = Broker::of(plain(), &log);
    let whole = broker.bucket.object(LOG).clone();
    // A record, and a length that is too large for the cache but not for the segment.
    for bit in [8 * 100, 8 * 9 + 6] {
        *broker.bucket.object(LOG) = flipped(&whole, bit);
        broker.clear_cache();
        assert!(broker.read(|reader| reader.batches(0, ALL)).is_err());
        *broker.bucket.object(LOG) = whole.clone();
        broker.now = broker.now.plus_ms(1000);
        assert!(broker.read(|reader| reader.batches(0, ALL)).is_err());
        assert_eq!(check_batches(&mut broker, &all, 0, ALL).offsets.start, 0);
    }
}

#[test]
fn a_missing_object_is_a_fault_even_if_it_is_the_transaction_index() {
    let log = sample_log();
    for (layout, suffix) in [(plain(), LOG), (plain(), INDEXES), (plain(), MANIFEST), (files(), "txnindex")] {
        let mut broker = Broker::of(layout, &log);
        broker.bucket.0.retain(|key, _| !key.ends_with(suffix));
        let read =
            broker.read(|reader| reader.batches(0, ALL)).and_then(|found| aborted(&mut broker, &log, &found));
        assert!(
            matches!(read, Err(ReadFault::Store(fault)) if fault.kind == StoreFaultKind::NotFound),
            "{suffix}"
        );
    }
}
