//! The first batches of leader epochs, from which a copy of the log learns where the epochs begin.

use super::*;

/// Appends a copied batch of a leader epoch, which overwrites the only key.
fn copy_batch(subject: &mut Subject, leader_epoch: i32, options: BatchOptions) {
    copy_batch_at(subject, subject.log.ends().assigned.offset, leader_epoch, options);
}

fn copy_batch_at(subject: &mut Subject, base_offset: i64, leader_epoch: i32, options: BatchOptions) {
    let options = BatchOptions { base_offset, partition_leader_epoch: leader_epoch, ..options };
    let mut builder = BatchBuilder::new(options);
    builder.append(NOW_MS, Some(b"key"), Some(&[b'v'; 40]), &[]).unwrap();
    submit(subject, builder.build(&mut Scratch::default()), AppendOrigin::Replication);
}

fn batches(subject: &Subject) -> Vec<Bytes> {
    let mut batches = Vec::new();
    for segment in subject.log.view().segments() {
        let read = |head: &_| {
            batches.push(Bytes::from(segment.read_batch(head)?));
            Ok(true)
        };
        segment.walk(0, segment.size(), read).unwrap();
    }
    batches
}

/// One round on the whole log, while another copy of it ends at `copy_end`.
fn clean_for_copy(subject: &mut Subject, copy_end: i64) {
    let end = subject.log.ends().written.offset;
    let cleanable = subject.log.view().cleanable(&rules(), None, end, NOW_MS).unwrap().unwrap();
    let is_over = AtomicBool::new(false);
    let mut groups = subject.log.cleaning(cleanable, end).start(&rules(), NOW_MS, &is_over).unwrap();
    // The wait for an absent copy is over, but only for tombstones and markers.
    let bounds = RemovalBounds { all_copies: copy_end, ..RemovalBounds::NONE };
    while let Some(cleaned) = groups.write_next(bounds, &mut || 1).unwrap() {
        cleaned.rename().unwrap();
        subject.log.exchange(&cleaned).unwrap();
    }
}

/// Twelve batches in each epoch.
fn with_epochs(epochs: [i32; 3]) -> Subject {
    let mut subject = compacted();
    for epoch in epochs {
        (0..12).for_each(|_| copy_batch(&mut subject, epoch, BatchOptions::default()));
    }
    subject
}

fn copy_of(source: &Subject) -> Subject {
    let mut copy = compacted();
    batches(source).into_iter().for_each(|batch| submit(&mut copy, batch, AppendOrigin::Replication));
    copy
}

fn placeholder_ends(subject: &Subject) -> Vec<i64> {
    subject.log.view().placeholder_ends(subject.log.ends().written.offset)
}

#[test]
fn a_copy_of_a_compacted_log_knows_where_each_epoch_begins() {
    for epochs in [[0, 1, 4], [2, 3, 7]] {
        let mut source = with_epochs(epochs);
        // The second round finds the empty batches of the first.
        for _ in 0..2 {
            clean_for_copy(&mut source, 0);
        }
        let left = batches(&source).len();
        assert!(left < 12, "{left} batches are left");

        let later_epochs = |subject: &Subject| {
            Vec::from_iter(subject.log.epochs().iter().filter(|entry| entry.epoch > 0).copied())
        };
        let copy = copy_of(&source);
        assert_eq!(later_epochs(&copy), later_epochs(&source));
        assert_eq!(later_epochs(&copy).last().unwrap().start_offset, 24);
        assert_eq!(source.log.removals().end, 0, "no copy has to begin again");
    }
}

#[test]
fn placeholders_are_removed_when_all_copies_have_passed_them() {
    let mut subject = with_epochs([1, 2, 3]);
    clean_for_copy(&mut subject, 0);
    assert_eq!(placeholder_ends(&subject), [1, 13, 25]);
    clean_for_copy(&mut subject, 36);
    assert_eq!(placeholder_ends(&subject), [0; 0]);
    assert!(batches(&subject).iter().all(|batch| batch.len() > BatchHeader::SIZE));
}

/// A returning replica keeps its records up to the offset at which its leader sees the next epoch begin.
#[test]
fn a_replica_that_ends_before_a_late_beginning_of_an_epoch_ends_before_the_removals() {
    for copy_end in 0..=36 {
        let mut source = with_epochs([0, 1, 4]);
        for round in 0..3 {
            // Later rounds have larger groups, and find gaps at the beginnings of segments.
            clean_for_copy(&mut source, copy_end);
            let removed_end = source.log.removals().end;
            assert!(removed_end <= copy_end, "round {round} makes the copy at {copy_end} begin again");
            let copy = copy_of(&source);
            for (epoch, true_end) in [(0, 12), (1, 24)] {
                let (_, end) = copy.log.end_offset_for_epoch(epoch);
                assert!(end == true_end || end < removed_end, "epoch {epoch} ends at {end}, copy {copy_end}");
            }
        }
    }
}

#[test]
fn the_removals_cover_a_gap_that_reaches_into_the_next_segment() {
    let mut subject = compacted();
    (0..17).for_each(|_| copy_batch(&mut subject, 1, BatchOptions::default()));
    clean_for_copy(&mut subject, 0);
    let [placeholder, next] = [0, 1].map(|index| BatchHeader::parse(&batches(&subject)[index]).unwrap());
    assert!(
        placeholder.record_count == 0 && next.base_offset > subject.log.view().segments()[1].base_offset()
    );

    // Only the segment of the placeholder is written again.
    let first_segment_end = subject.log.view().segments()[1].base_offset();
    let cleanable = subject.log.view().clean_part(Some(first_segment_end), 17, 1).unwrap();
    let is_over = AtomicBool::new(false);
    let mut groups = subject.log.cleaning(cleanable, 17).start(&rules(), NOW_MS, &is_over).unwrap();
    let cleaned = write_next(&mut groups).unwrap().unwrap();
    cleaned.rename().unwrap();
    subject.log.exchange(&cleaned).unwrap();
    assert_eq!(subject.log.removals().end, next.base_offset + 1);
}

#[test]
fn placeholders_are_found_after_a_start_and_make_the_log_due_at_any_ratio() {
    let mut subject = with_epochs([0, 1, 2]);
    clean_for_copy(&mut subject, 0);
    subject.log.close().unwrap();
    let (subject, _) = subject.reopen(true);
    let view = subject.log.view();
    view.find_placeholders(subject.log.epochs(), Some(36)).unwrap();
    assert_eq!(placeholder_ends(&subject), [13, 25]);

    let never = CleanRules { min_cleanable_dirty_ratio: 1.0, ..rules() };
    let active = view.segments().last().unwrap().base_offset();
    let round_end = |rules, checkpoint| {
        Some(view.up_to_placeholder(rules, checkpoint, 36, 13, NOW_MS).unwrap()?.first_uncleanable)
    };
    assert_eq!(round_end(&never, Some(20)), Some(20), "the clean part is enough");
    assert_eq!(round_end(&never, Some(5)), Some(active));
    assert_eq!(round_end(&CleanRules { min_compaction_lag_ms: i64::MAX, ..never }, None), None);
}

#[test]
fn the_batch_that_is_left_of_a_transaction_has_no_producer_and_no_timestamp() {
    let mut subject = compacted();
    let producer = BatchOptions { producer_id: 7, producer_epoch: 0, ..BatchOptions::default() };
    for base_sequence in 0..2 {
        copy_batch(&mut subject, 1, BatchOptions { base_sequence, transactional: true, ..producer });
    }
    let marker = end_txn_batch(7, 0, NOW_MS, false, EndTxnMarker { coordinator_epoch: 0 });
    let context =
        AppendContext { origin: AppendOrigin::Coordinator, leader_epoch: 1, now_ms: NOW_MS, sync: false };
    let appended = subject.log.append(&BatchHeader::parse(&marker).unwrap(), marker, &context);
    let Ok(Appended::New { op, .. }) = appended else { panic!("no append: {appended:?}") };
    subject.writer.submit(op, ());
    (0..12).for_each(|_| copy_batch(&mut subject, 1, BatchOptions::default()));
    clean_for_copy(&mut subject, 0);

    let first = BatchHeader::parse(&batches(&subject)[0]).unwrap();
    assert_eq!((first.base_offset, first.partition_leader_epoch, first.record_count), (0, 1, 0));
    assert!(!first.has_producer_id() && !first.attributes.is_transactional());
    assert_eq!(first.max_timestamp, -1);

    // The index of aborted transactions still names that batch, and a start compares the two.
    subject.log.close().unwrap();
    let (subject, _) = subject.reopen(true);
    let aborted = subject.log.view().segments()[0].with_aborted(<[_]>::to_vec).unwrap();
    assert_eq!(Vec::from_iter(aborted.iter().map(|txn| txn.first_offset)), [0]);
}

#[test]
fn a_copy_that_begins_in_a_gap_tells_followers_that_earlier_epochs_end_at_its_start() {
    let mut copy = compacted();
    copy.log.truncate_fully(&crate::LogBeginning::at(150), NOW_MS).unwrap().remove().unwrap();
    copy_batch_at(&mut copy, 200, 2, BatchOptions::default());
    assert_eq!(copy.log.end_offset_for_follower(1), (1, 150));
    assert_eq!(copy.log.end_offset_for_epoch(1), (1, 200));
    assert_eq!(copy.log.end_offset_for_follower(2), (2, 201));
}

#[test]
fn a_placeholder_does_not_hide_the_age_of_its_segment() {
    let mut subject = compacted();
    (0..12).for_each(|_| copy_batch(&mut subject, 1, BatchOptions::default()));
    subject.log.update_config(LogConfig { segment_bytes: 6_000, ..subject.log.config().clone() });
    clean_for_copy(&mut subject, 0);
    assert_eq!(read(&subject.log.view())[0], "0:(0)");
    assert_eq!(subject.log.view().segments()[0].first_timestamp().unwrap(), Some(NOW_MS));
}
