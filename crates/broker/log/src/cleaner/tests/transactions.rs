//! Transactions and producer state of compacted logs.

use super::*;

#[test]
fn aborted_records_are_deleted_first_and_their_marker_later() {
    let mut subject = compacted();
    let in_transaction =
        |producer, sequence| By { producer: Some((producer, sequence)), transactional: true };
    append(&mut subject, By::default(), &[("a", Some("old"))]);
    append(&mut subject, in_transaction(7, 0), &[("a", Some("aborted"))]);
    end_transaction(&mut subject, 7, false);
    append(&mut subject, in_transaction(8, 0), &[("b", Some("committed"))]);
    end_transaction(&mut subject, 8, true);
    // Newer batches of both producers, so that no empty batch must keep their sequence numbers.
    append(&mut subject, By { producer: Some((7, 1)), ..By::default() }, &[("c", Some("7"))]);
    append(&mut subject, By { producer: Some((8, 1)), ..By::default() }, &[("c", Some("8"))]);
    overwrite(&mut subject, "fill", 10);
    let end = clean(&mut subject, &rules(), None, NOW_MS);
    let kept = read(&subject.log.view());
    assert!(kept.contains(&"0:a=old".to_owned()), "the aborted record replaces nothing: {kept:?}");
    assert!(!kept.iter().any(|record| record.contains("aborted")), "{kept:?}");
    assert_eq!(markers(&kept), [2, 4], "{kept:?}");
    // The aborted records are deleted: the delete horizon of their marker begins with this round.
    overwrite(&mut subject, "fill", 10);
    let end = clean(&mut subject, &rules(), end, NOW_MS);
    assert_eq!(markers(&read(&subject.log.view())), [2, 4]);
    overwrite(&mut subject, "fill", 10);
    clean(&mut subject, &rules(), end, NOW_MS + DAY_MS);
    assert_eq!(markers(&read(&subject.log.view())), [4], "the committed transaction still has a record");
}

#[test]
fn records_are_aborted_by_a_marker_behind_the_cleaned_part() {
    let mut subject = compacted();
    append(&mut subject, By::default(), &[("k", Some("committed"))]);
    append(&mut subject, By { producer: Some((7, 0)), transactional: true }, &[("k", Some("aborted"))]);
    overwrite(&mut subject, "other", 9);
    end_transaction(&mut subject, 7, false);
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    let kept = read(&subject.log.view());
    assert!(kept.contains(&"0:k=committed".to_owned()), "{kept:?}");
    assert!(!kept.iter().any(|record| record.contains("=aborted")), "{kept:?}");
}

#[test]
fn open_transactions_are_not_compacted() {
    let mut subject = filled();
    let first = subject.log.ends().assigned.offset;
    append(&mut subject, By { producer: Some((7, 0)), transactional: true }, &[("k0", Some("open"))]);
    overwrite(&mut subject, "k0", 20);
    let end = clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    assert!(end <= first, "{end} beyond {first}");
    assert!(read(&subject.log.view()).iter().any(|record| record.ends_with("=open")));
    // `read_committed` consumers still read up to the open transaction.
    let last_stable = subject.log.last_stable_offset(subject.log.ends().written);
    let stable = read_to(&subject.log.view(), last_stable);
    assert_eq!(offset_of(stable.last().unwrap()), first - 1, "{stable:?}");
}

#[test]
fn a_key_deleted_after_an_aborted_transaction_of_the_same_producer_stays_deleted() {
    let mut subject = compacted();
    let producer = |sequence| By { producer: Some((7, sequence)), transactional: true };
    append(&mut subject, By::default(), &[("k", Some("old"))]);
    append(&mut subject, producer(0), &[("other", Some("aborted"))]);
    end_transaction(&mut subject, 7, false);
    overwrite(&mut subject, "fill", 10);
    let end = clean(&mut subject, &rules(), None, NOW_MS);
    // The aborted transaction is below the first dirty offset.
    append(&mut subject, producer(1), &[("k", None)]);
    end_transaction(&mut subject, 7, true);
    overwrite(&mut subject, "fill", 10);
    let end = clean(&mut subject, &rules(), end, NOW_MS);
    let kept = read(&subject.log.view());
    assert!(!kept.contains(&"0:k=old".to_owned()), "{kept:?}");
    assert!(kept.iter().any(|record| record.ends_with(":k")), "{kept:?}");
    // After the tombstone is deleted, the key is still absent.
    append(&mut subject, producer(2), &[("other", Some("last"))]);
    end_transaction(&mut subject, 7, true);
    overwrite(&mut subject, "fill", 10);
    clean(&mut subject, &rules(), end, NOW_MS + DAY_MS);
    let kept = read(&subject.log.view());
    assert!(!kept.iter().any(|record| record.contains(":k")), "{kept:?}");
}

#[test]
fn sequence_numbers_survive_compaction() {
    let mut subject = compacted();
    append(
        &mut subject,
        By { producer: Some((7, 0)), ..By::default() },
        &[("a", Some("1")), ("b", Some("1"))],
    );
    append(&mut subject, By { producer: Some((7, 2)), ..By::default() }, &[("a", Some("2"))]);
    overwrite(&mut subject, "a", 12);
    let before: Vec<_> = subject.log.producers().map(|(id, entry)| (id, entry.last_sequence())).collect();
    assert_eq!(before, [(7, 2)]);
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    let kept = read(&subject.log.view());
    assert!(kept.contains(&"2:(0)".to_owned()), "an empty batch keeps the last sequence: {kept:?}");
    // After a power cut, producer state is read from the batches.
    let subject = Subject::after_cut(&subject.disk, subject.log.config(), 1);
    let after: Vec<_> = subject.log.producers().map(|(id, entry)| (id, entry.last_sequence())).collect();
    assert_eq!(after, before);
}

#[test]
fn producer_snapshots_are_deleted_with_their_segments() {
    let mut subject = compacted();
    (0..30).for_each(|n| {
        append(&mut subject, By { producer: Some((7, n)), ..By::default() }, &[("k", Some("v"))]);
    });
    let snapshots = |subject: &Subject| -> Vec<i64> {
        let names = subject.file_names();
        names.iter().filter_map(|name| name.strip_suffix(".snapshot")?.parse().ok()).collect()
    };
    assert!(snapshots(&subject).len() > 3);
    subject.log.update_config(LogConfig { segment_bytes: 1 << 20, ..subject.log.config().clone() });
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    subject.log.close().unwrap();
    let active = subject.log.segment_base_offsets().last().unwrap();
    assert_eq!(snapshots(&subject), [active, 30]);
}
