//! Consumers with read_committed, when a segment or its indexes are lost.

use std::ops::Range;

use super::*;

/// A batch of records, with the offset of its marker and whether that aborts it.
struct Truth {
    offset: i64,
    producer_id: i64,
    marker: Option<(i64, bool)>,
}

fn truth(log: &Log, all: &[Bytes]) -> Vec<Truth> {
    let indexes: Vec<u8> = exports(log).into_iter().flat_map(|it| it.transaction_index).collect();
    let aborts = klamm_log::format::transaction_index::decode(&indexes, 0).unwrap();
    let transactional = all.iter().map(|batch| header(batch)).filter(|it| it.attributes.is_transactional());
    let (markers, records): (Vec<_>, Vec<_>) = transactional.partition(|it| it.attributes.is_control());
    let of = |batch: &klamm_records::BatchHeader| {
        let marker = markers
            .iter()
            .find(|it| it.producer_id == batch.producer_id && it.base_offset > batch.base_offset);
        let marker =
            marker.map(|it| (it.base_offset, aborts.iter().any(|abort| abort.last_offset == it.base_offset)));
        Truth { offset: batch.base_offset, producer_id: batch.producer_id, marker }
    };
    records.iter().map(of).collect()
}

/// Consumes until a fault, and checks the outcome of each batch as a client derives it. Returns the offset reached.
fn consume(broker: &mut Broker, (log, all): (&Log, &[Bytes]), truth: &[Truth], max_bytes: u32) -> i64 {
    let mut offset = 0;
    while offset < broker.local_start
        && let Ok(found) = broker.read(|reader| reader.consume(offset, ReadLimits { max_bytes, ..ALL }, true))
    {
        let RemoteRead { batches, mut aborted, local_markers_from } = found;
        if let Some(from) = local_markers_from {
            log.view().collect_aborted(from, batches.offsets.end, &mut aborted).unwrap();
        }
        let (read, expected) = found_and_expected(&batches, all, offset);
        assert!(expected.starts_with(&read));
        let mut aborting = BTreeSet::new();
        for batch in read.iter().map(|batch| header(batch)) {
            offset = batch.next_offset();
            aborting.extend(aborted.extract_if(.., |it| it.first_offset < offset).map(|it| it.producer_id));
            if batch.attributes.is_control() {
                aborting.remove(&batch.producer_id);
            } else if let Some(it) = truth.iter().find(|it| it.offset == batch.base_offset) {
                let is_aborted = it.marker.is_some_and(|(_, is_abort)| is_abort);
                assert_eq!(aborting.contains(&it.producer_id), is_aborted, "offset {}", it.offset);
            }
        }
        assert_eq!(offset, batches.offsets.end);
    }
    offset
}

/// A broker that has lost one segment: from its catalogue, or all its objects, or the content of its indexes.
fn lose(layout: Layout, log: &Log, number: usize, how: u64) -> (Broker, Range<i64>) {
    let mut copies = exports(log);
    let lost = copies[number].start..copies[number].end;
    copies.retain(|it| how != 0 || it.start != lost.start);
    let mut broker = Broker::with(layout, log, &copies);
    let name = format!("{:020}-", lost.start);
    broker.bucket.0.retain(|key, _| how != 1 || !key.contains(&name));
    for (key, object) in &mut broker.bucket.0 {
        if key.contains(&name) && [INDEXES, "txnindex", "snapshot"].iter().any(|it| key.ends_with(it)) {
            *object = Bytes::from_static(b"damaged");
        }
    }
    (broker, lost)
}

#[test]
fn records_before_a_loss_are_read_if_their_outcome_is_known_and_never_with_a_wrong_one_randomized() {
    for seed in klamm_testing::random::seeds(0..300) {
        let rng = &mut SeededRng::new(seed);
        let all = random_batches(rng, 60, 20, false);
        let log = replica(&all, within(rng, 250..1200) as u32, 200);
        let (truth, copies) = (truth(&log, &all), exports(&log));
        let number = within(rng, 0..copies.len() as i64) as usize;
        let (mut broker, lost) = lose([plain(), files()][seed as usize % 2].clone(), &log, number, seed % 3);
        let last = within(rng, number as i64..copies.len() as i64) as usize;
        broker.local_start = copies[last].end;
        // After the loss, an abort names its transaction. A commit counts once a snapshot has shown it open.
        let is_known = |it: &&Truth| match it.marker {
            Some((marker, _)) if marker < lost.start => true,
            Some((marker, true)) => last > number && marker >= lost.end,
            Some((marker, false)) => last > number && marker >= copies[number + 1].end,
            None => false,
        };
        let known_end =
            truth.iter().find(|it| !is_known(it)).map_or(lost.start, |it| it.offset.min(lost.start));
        for max_bytes in [1, 300, 1 << 20] {
            let reached = consume(&mut broker, (&log, &all), &truth, max_bytes);
            assert!(reached >= known_end, "seed {seed}: {reached} instead of {known_end}, without {lost:?}");
        }
    }
}

#[test]
fn a_missing_snapshot_does_not_count_as_one_without_transactions_randomized() {
    for seed in klamm_testing::random::seeds(0..40) {
        let all = random_batches(&mut SeededRng::new(seed), 60, 20, false);
        let log = replica(&all, 600, 200);
        let mut copies = exports(&log);
        let lost = copies.remove(3);
        copies.iter_mut().for_each(|it| it.snapshot.clear());
        let mut broker = Broker::with(plain(), &log, &copies);
        assert!(consume(&mut broker, (&log, &all), &truth(&log, &all), 1 << 20) <= lost.start);
    }
}
