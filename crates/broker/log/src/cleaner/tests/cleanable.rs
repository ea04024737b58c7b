//! Which part of a log is compacted, and when.

use super::*;

#[test]
fn a_log_is_due_by_its_dirty_ratio_or_its_oldest_dirty_record() {
    let subject = filled();
    let view = subject.log.view();
    let end = subject.log.ends().written.offset;
    let bases: Vec<i64> = subject.log.segment_base_offsets().collect();
    let [_, _, third, .., last_closed, active] = bases[..] else { panic!("{bases:?}") };
    let look = |rules: &CleanRules, checkpoint, last_stable, now_ms| {
        view.cleanable(rules, checkpoint, last_stable, now_ms).unwrap()
    };
    let all = look(&rules(), None, end, NOW_MS).unwrap();
    assert_eq!((all.first_dirty, all.dirty_ratio), (0, 1.0));
    let half = CleanRules { min_cleanable_dirty_ratio: 0.5, ..rules() };
    assert!(look(&half, Some(third), end, NOW_MS).is_some());
    assert!(look(&half, Some(last_closed), end, NOW_MS).is_none());
    let due = CleanRules { max_compaction_lag_ms: DAY_MS, ..half };
    assert!(look(&due, Some(last_closed), end, NOW_MS + DAY_MS).is_none());
    assert!(look(&due, Some(last_closed), end, NOW_MS + DAY_MS + 1).is_some());
    // The segment that holds the first dirty offset is dirty.
    let within = look(&rules(), Some(last_closed + 1), end, NOW_MS).unwrap();
    assert_eq!((within.first_dirty, within.first_uncleanable), (last_closed + 1, active));
    assert_eq!(look(&rules(), Some(active), end, NOW_MS), None);
    assert_eq!(look(&rules(), Some(active + 1), end, NOW_MS), None);
    // An open transaction.
    assert_eq!(look(&rules(), None, third, NOW_MS).unwrap().first_uncleanable, third);
    // Young records.
    let late = CleanRules { min_compaction_lag_ms: DAY_MS, ..rules() };
    assert!(look(&late, None, end, NOW_MS + DAY_MS - 1).is_none());
    assert_eq!(look(&late, None, end, NOW_MS + DAY_MS + 1).unwrap().first_uncleanable, active);
    // A checkpoint behind the end of the log.
    assert_eq!(look(&rules(), Some(end + 100), end, NOW_MS).unwrap().first_dirty, 0);
}
