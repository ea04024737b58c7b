//! Expired tombstones and markers that other copies of the log may need.

use klamm_testing::random::seeds;

use super::*;
use crate::format::removals::{FILE_NAME, Postponed, Removals};

/// When the tombstones and the marker of [`expiring`] expire.
const HORIZON_MS: i64 = NOW_MS + DAY_MS;
const ID: i64 = 77;

/// A log with the tombstones of `a` at offset 1 and of `b` at offset 5, and between them the marker of an aborted
/// transaction at offset 3. All have their delete horizon. Also returns the first dirty offset.
fn expiring() -> (Subject, Option<i64>) {
    let mut subject = compacted();
    append(&mut subject, By::default(), &[("a", Some("old"))]);
    append(&mut subject, By::default(), &[("a", None)]);
    append(&mut subject, By { producer: Some((7, 0)), transactional: true }, &[("b", Some("aborted"))]);
    end_transaction(&mut subject, 7, false);
    append(&mut subject, By { producer: Some((7, 1)), ..By::default() }, &[("b", Some("old"))]);
    append(&mut subject, By::default(), &[("b", None)]);
    let mut checkpoint = None;
    for _ in 0..2 {
        overwrite(&mut subject, "fill", 10);
        checkpoint = clean(&mut subject, &rules(), checkpoint, NOW_MS);
    }
    assert_eq!(left(&subject), [1, 3, 5]);
    (subject, checkpoint)
}

/// The offsets of the tombstones and markers.
fn left(subject: &Subject) -> Vec<i64> {
    let records = read(&subject.log.view());
    let is_wanted = |record: &&String| !record.contains('=') && !record.ends_with("(0)");
    records.iter().filter(is_wanted).map(|record| offset_of(record)).collect()
}

/// A round without a dirty part.
fn clean_again(subject: &mut Subject, checkpoint: Option<i64>, bounds: RemovalBounds, now_ms: i64) {
    let end = subject.log.ends().written.offset;
    let cleanable = subject.log.view().clean_part(checkpoint, end, 6).expect("the offsets are clean");
    let is_over = AtomicBool::new(false);
    let mut groups = subject.log.cleaning(cleanable, end).start(&rules(), now_ms, &is_over).unwrap();
    while let Some(cleaned) = groups.write_next(bounds, &mut || ID).unwrap() {
        cleaned.rename().unwrap();
        subject.log.exchange(&cleaned).unwrap().remove().unwrap();
    }
    assert_eq!(Some(groups.end()), checkpoint);
    subject.log.set_postponed(groups.finish().unwrap());
}

fn absent_at(end: i64) -> RemovalBounds {
    RemovalBounds { all_copies: end, active_copies: i64::MAX, wait_max_ms: DAY_MS }
}

#[test]
fn only_what_all_copies_have_is_removed() {
    for (copy_end, kept, removals_end) in
        [(1, vec![1, 3, 5], 0), (3, vec![3, 5], 2), (4, vec![5], 4), (6, vec![], 6)]
    {
        let (mut subject, checkpoint) = expiring();
        clean_again(&mut subject, checkpoint, absent_at(copy_end), HORIZON_MS);
        assert_eq!(left(&subject), kept);
        assert_eq!(subject.log.removals().end, removals_end);
        assert_eq!(subject.log.postponed().count, kept.len() as u64);
    }
}

#[test]
fn nothing_is_postponed_or_removed_before_it_has_expired() {
    let (mut subject, checkpoint) = expiring();
    clean_again(&mut subject, checkpoint, absent_at(4), HORIZON_MS - 1);
    assert_eq!(left(&subject), [1, 3, 5]);
    assert!(!subject.file_names().contains(&FILE_NAME.to_owned()));
}

#[test]
fn only_the_wait_for_absent_copies_ends() {
    let (mut subject, checkpoint) = expiring();
    let bounds = RemovalBounds { active_copies: 4, ..absent_at(0) };
    clean_again(&mut subject, checkpoint, bounds, HORIZON_MS + DAY_MS - 1);
    assert_eq!(left(&subject), [1, 3, 5]);
    clean_again(&mut subject, checkpoint, bounds, HORIZON_MS + DAY_MS);
    assert_eq!(left(&subject), [5]);
}

#[test]
fn a_copy_keeps_what_has_expired_in_its_source_for_the_whole_time() {
    let (mut subject, _) = expiring();
    // All records of a new copy are dirty.
    let checkpoint = clean(&mut subject, &rules(), None, HORIZON_MS);
    assert_eq!(left(&subject), [1, 3, 5]);
    clean_again(&mut subject, checkpoint, RemovalBounds::NONE, HORIZON_MS + DAY_MS - 1);
    assert_eq!(left(&subject), [1, 3, 5]);
    clean_again(&mut subject, checkpoint, RemovalBounds::NONE, HORIZON_MS + DAY_MS);
    assert_eq!(left(&subject), [0; 0]);
}

#[test]
fn a_power_failure_keeps_what_was_removed_and_postponed() {
    let (mut subject, checkpoint) = expiring();
    clean_again(&mut subject, checkpoint, absent_at(4), HORIZON_MS);
    let after = Subject::after_cut(&subject.disk, subject.log.config(), 1);
    assert_eq!(after.log.removals(), Removals { end: 4, id: ID });
    assert_eq!(after.log.postponed(), Postponed { count: 1, end: 6, horizon_ms: HORIZON_MS });
}

#[test]
fn a_log_never_lacks_more_than_its_file_says_randomized() {
    let (mut subject, checkpoint) = expiring();
    subject.disk.record_crashes();
    clean_again(&mut subject, checkpoint, RemovalBounds::NONE, HORIZON_MS);
    let mut changed = 0;
    for disk in subject.disk.take_crashes() {
        for seed in seeds(0..4) {
            let after = Subject::after_cut(&disk, subject.log.config(), seed);
            let left = left(&after);
            for removed in [1, 3, 5].into_iter().filter(|offset| !left.contains(offset)) {
                assert!(removed < after.log.removals().end, "{removed} of {:?}", after.log.removals());
                changed += 1;
            }
        }
    }
    assert!(changed > 0);
}

fn reopen_with_damaged_file(subject: Subject) -> Subject {
    subject.disk.corrupt(&Path::new("/data/t-0").join(FILE_NAME), |bytes| bytes[7] ^= 4);
    let (subject, recovery) = subject.reopen(false);
    assert!(recovery.reset_removals);
    subject
}

#[test]
fn with_a_damaged_file_the_removals_reach_beyond_the_last_gap() {
    let (mut subject, checkpoint) = expiring();
    clean_again(&mut subject, checkpoint, absent_at(4), HORIZON_MS);
    // These fill several segments, and other replicas may lack them.
    let committed = subject.log.ends().written.offset;
    overwrite(&mut subject, "uncommitted", 20);
    assert!(subject.log.segment_base_offsets().last() > Some(committed));
    let subject = reopen_with_damaged_file(subject);
    let records = read(&subject.log.view());
    let present: Vec<i64> =
        records.iter().filter(|record| !record.ends_with("(0)")).map(|record| offset_of(record)).collect();
    let last_missing = (0..committed).rev().find(|offset| !present.contains(offset)).unwrap();
    assert!(last_missing >= 3, "the marker was removed");
    assert_eq!(subject.log.removals().end, last_missing + 2, "an epoch may have begun in the gap");
    assert!(!subject.reopen(false).1.reset_removals);
}

#[test]
fn with_a_damaged_file_a_gap_within_a_batch_counts() {
    let mut subject = compacted();
    append(&mut subject, By::default(), &[("a", Some("old")), ("b", Some("old"))]);
    append(&mut subject, By::default(), &[("a", Some("new"))]);
    for n in 0..10 {
        let key = format!("k{n}");
        append(&mut subject, By::default(), &[(key.as_str(), Some("only"))]);
    }
    assert!(clean(&mut subject, &rules(), None, NOW_MS).is_some());
    subject.log.set_removals(Removals { end: 1, id: ID }).unwrap();
    assert_eq!(reopen_with_damaged_file(subject).log.removals().end, 2);
}
