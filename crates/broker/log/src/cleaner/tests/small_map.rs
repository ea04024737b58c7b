//! Logs with more keys than the offset map holds: one round is not enough.

use super::*;

#[test]
fn each_round_makes_progress() {
    let mut subject = compacted();
    for n in 0..60 {
        append(&mut subject, By::default(), &[(&format!("key-{}", n % 20), Some(&format!("{n}")))]);
    }
    let before = last_values(&subject.log.view());
    let small = rules_for(7);
    let (mut end, mut rounds) = (None, 0);
    while let Some(next) = clean(&mut subject, &small, end, NOW_MS) {
        assert!(Some(next) > end, "no progress after {end:?}");
        assert_eq!(last_values(&subject.log.view()), before);
        (end, rounds) = (Some(next), rounds + 1);
    }
    assert!(rounds > 3, "{rounds} rounds");
    let records = read(&subject.log.view()).len();
    assert!(records < 40, "{records} records are left");
}

#[test]
fn rounds_can_end_within_a_batch() {
    let mut subject = compacted();
    for value in ["old", "new"] {
        let keys: Vec<String> = (0..10).map(|n| format!("key-{n}")).collect();
        let records: Vec<_> = keys.iter().map(|key| (key.as_str(), Some(value))).collect();
        // Two batches, one in each segment.
        append(&mut subject, By::default(), &records[..5]);
        append(&mut subject, By::default(), &records[5..]);
    }
    overwrite(&mut subject, "last", 12);
    let before = last_values(&subject.log.view());
    let small = rules_for(2);
    let (mut end, mut ends) = (None, Vec::new());
    while let Some(next) = clean(&mut subject, &small, end, NOW_MS) {
        assert_eq!(last_values(&subject.log.view()), before);
        ends.push(next);
        end = Some(next);
    }
    assert_eq!(ends[..3], [2, 4, 6], "two keys in each round; rounds end within a batch");
    assert_no_old_value(&subject);
}

#[test]
fn a_segment_is_compacted_to_its_end() {
    let mut subject = compacted();
    for value in ["old", "new"] {
        (0..2).for_each(|n| append(&mut subject, By::default(), &[(&format!("key-{n}"), Some(value))]));
    }
    // The first segment is the only closed one.
    while subject.log.segment_base_offsets().count() < 2 {
        append(&mut subject, By::default(), &[("last", Some("1"))]);
    }
    let before = last_values(&subject.log.view());
    let active = subject.log.segment_base_offsets().last().unwrap();
    let (mut end, mut ratios) = (None, Vec::new());
    while end != Some(active) {
        let written = subject.log.ends().written.offset;
        let found = subject.log.view().cleanable(&rules_for(1), end, written, NOW_MS).unwrap().unwrap();
        ratios.push(found.dirty_ratio);
        end = clean(&mut subject, &rules_for(1), end, NOW_MS);
        assert_eq!(last_values(&subject.log.view()), before);
    }
    // As in Kafka, a segment that is clean in part counts as clean and as dirty.
    assert_eq!((ratios[0], ratios[1], ratios.len() > 2), (1.0, 0.5, true), "{ratios:?}");
    assert_no_old_value(&subject);
}

fn assert_no_old_value(subject: &Subject) {
    let kept = read(&subject.log.view());
    assert!(!kept.iter().any(|record| record.ends_with("=old")), "{kept:?}");
}
