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

#[test]
fn a_copy_of_a_compacted_log_knows_where_each_epoch_begins() {
    for epochs in [[0, 1, 4], [2, 3, 7]] {
        let mut source = compacted();
        for epoch in epochs {
            (0..12).for_each(|_| copy_batch(&mut source, epoch, BatchOptions::default()));
        }
        // The second round finds the empty batches of the first.
        for _ in 0..2 {
            clean(&mut source, &rules(), None, NOW_MS).unwrap();
        }
        let mut copy = compacted();
        let left = batches(&source);
        assert!(left.len() < 12, "{} batches are left", left.len());
        left.into_iter().for_each(|batch| submit(&mut copy, batch, AppendOrigin::Replication));

        let later_epochs = |subject: &Subject| {
            Vec::from_iter(subject.log.epochs().iter().filter(|entry| entry.epoch > 0).copied())
        };
        assert_eq!(later_epochs(&copy), later_epochs(&source));
        assert_eq!(later_epochs(&copy).last().unwrap().start_offset, 24);
    }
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
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();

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
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    assert_eq!(read(&subject.log.view())[0], "0:(0)");
    assert_eq!(subject.log.view().segments()[0].first_timestamp().unwrap(), Some(NOW_MS));
}
