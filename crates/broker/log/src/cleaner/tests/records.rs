//! Which records stay.

use super::*;

#[test]
fn the_newest_record_of_each_key_keeps_its_offset() {
    let mut subject = filled();
    let (before, size) = (last_values(&subject.log.view()), subject.log.size_in_bytes());
    let old_view = subject.log.view();
    let old = read(&old_view);
    let end = clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    let active = subject.log.segment_base_offsets().last().unwrap();
    assert_eq!(end, active);
    assert_eq!(last_values(&subject.log.view()), before);
    let kept: Vec<String> = read(&subject.log.view());
    let cleaned: Vec<&String> = kept.iter().filter(|record| offset_of(record) < end).collect();
    assert_eq!(cleaned.len(), 6, "one record for each key: {kept:?}");
    assert!(cleaned.iter().all(|record| old.contains(record)), "{kept:?}");
    assert!(subject.log.size_in_bytes() < size / 2);
    assert_eq!(read(&old_view), old, "the old view is still readable");
    // Only new records are dirty.
    assert_eq!(clean(&mut subject, &rules(), Some(end), NOW_MS), None);
    append(&mut subject, By::default(), &[("k0", Some("new"))]);
    assert_eq!(last_values(&subject.log.view())["k0"], "new");
    // After a clean stop, recovery has nothing to do.
    subject.log.close().unwrap();
    let expected = read(&subject.log.view());
    let (subject, recovery) = subject.reopen(true);
    assert_eq!(recovery, Default::default());
    assert_eq!(read(&subject.log.view()), expected);
}

#[test]
fn tombstones_stay_for_delete_retention_ms() {
    let mut subject = filled();
    append(&mut subject, By::default(), &[("k1", None)]);
    overwrite(&mut subject, "other", 8);
    let tombstone =
        |subject: &Subject| read(&subject.log.view()).iter().any(|record| record.ends_with(":k1"));
    let mut end = clean(&mut subject, &rules(), None, NOW_MS);
    assert!(tombstone(&subject) && !last_values(&subject.log.view()).contains_key("k1"));
    for (now_ms, is_there) in [(NOW_MS + DAY_MS - 1, true), (NOW_MS + DAY_MS, false)] {
        overwrite(&mut subject, "other", 8);
        end = clean(&mut subject, &rules(), end, now_ms);
        assert_eq!(tombstone(&subject), is_there, "{}", now_ms - NOW_MS);
    }
    assert!(!last_values(&subject.log.view()).contains_key("k1"));
}
