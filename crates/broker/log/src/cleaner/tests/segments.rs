//! The segments that a round writes, and readers and recovery of the result.

use super::*;

#[test]
fn a_group_above_the_maximum_size_becomes_several_segments() {
    let mut subject = compacted();
    let aborting = By { producer: Some((7, 0)), transactional: true };
    for n in 0..12 {
        append(&mut subject, By::default(), &[(&format!("k{n}"), Some("v")), ("all", Some("v"))]);
    }
    append(&mut subject, aborting, &[("gone", Some("aborted"))]);
    end_transaction(&mut subject, 7, false);
    (0..8).for_each(|n| append(&mut subject, By::default(), &[(&format!("l{n}"), Some("v"))]));
    let (mut before, old_count) =
        (last_values(&subject.log.view()), subject.log.segment_base_offsets().count());
    before.remove("gone").expect("the aborted record is read as well");
    clean_into(&mut subject, &rules(), None, NOW_MS, 200).unwrap();
    let view = subject.log.view();
    assert_eq!(last_values(&view), before);
    let (_, closed) = view.segments().split_last().unwrap();
    assert!(closed.len() > old_count, "{closed:?} in place of {old_count}");
    assert!(closed.iter().all(|segment| segment.size() <= 200), "{closed:?}");
    let markers = markers(&read(&view));
    let aborted = |segment: &Segment| segment.with_aborted(|aborted| aborted.len()).unwrap();
    let of_abort = closed.iter().rfind(|segment| segment.base_offset() <= markers[0]).unwrap();
    assert_eq!((markers.len(), aborted(of_abort)), (1, 1), "{closed:?}");
    // Recovery has nothing to do, and the next round merges the segments.
    let expected = read(&view);
    subject.log.close().unwrap();
    let (mut subject, recovery) = subject.reopen(true);
    assert_eq!((recovery, read(&subject.log.view())), (Default::default(), expected));
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    assert_eq!(last_values(&subject.log.view()), before);
    assert!(subject.log.segment_base_offsets().count() <= old_count);
}

#[test]
fn a_new_segment_begins_where_relative_offsets_exceed_int32() {
    let mut subject = compacted();
    let far = i64::from(i32::MAX);
    let offsets = (0..5).chain(far - 1..far + 5);
    for (offset, key) in offsets.zip(["a", "a", "a", "a", "a", "b", "c", "d", "e", "f", "g"]) {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset: offset, ..BatchOptions::default() });
        builder.append(NOW_MS, Some(key.as_bytes()), Some(&[b'v'; 40]), &[]).unwrap();
        submit(&mut subject, builder.build(&mut Scratch::default()), AppendOrigin::Replication);
    }
    assert_eq!(subject.log.segment_base_offsets().collect::<Vec<_>>(), [0, far - 1, far + 4]);
    let before = last_values(&subject.log.view());
    // The map is full within the second segment, where offsets still fit into the first one.
    subject.log.update_config(LogConfig { segment_bytes: 6000, ..subject.log.config().clone() });
    let end = clean(&mut subject, &rules_for(2), None, NOW_MS);
    assert_eq!(end, Some(far));
    assert_eq!(subject.log.segment_base_offsets().collect::<Vec<_>>(), [0, far + 1, far + 4]);
    assert_eq!(last_values(&subject.log.view()), before);
}

#[test]
fn an_old_view_is_readable_after_two_rounds() {
    let mut subject = filled();
    let old_view = subject.log.view();
    let old = read(&old_view);
    let mut checkpoint = None;
    let mut replaced = Vec::new();
    for _ in 0..2 {
        let (end, removed) =
            round(&mut subject, &rules(), checkpoint, NOW_MS, i32::MAX as u32).expect("something is dirty");
        replaced.push(removed);
        checkpoint = Some(end);
        overwrite(&mut subject, "k0", 12);
    }
    // The old view has to open its files again.
    subject.dir.set_open_files_max(1);
    let now = read(&subject.log.view());
    assert_eq!(read(&old_view), old);
    // Removing the segments that the first round has replaced removes no other files.
    replaced.remove(0).iter().for_each(|removed| removed.remove().unwrap());
    assert_eq!(read(&subject.log.view()), now);
    replaced.remove(0).iter().for_each(|removed| removed.remove().unwrap());
    assert!(subject.file_names().iter().all(|name| !name.ends_with(".deleted")));
}

#[test]
fn a_rewritten_segment_is_as_old_as_the_last_one_that_it_replaces() {
    let mut subject = compacted();
    overwrite(&mut subject, "k", 30);
    let view = subject.log.view();
    let (_, closed) = view.segments().split_last().unwrap();
    for (minute, segment) in (1..).zip(closed) {
        segment.set_modified(NOW_MS - DAY_MS + minute * 60_000).unwrap();
    }
    let expected = closed.last().unwrap().modified_ms().unwrap();
    subject.log.update_config(LogConfig { segment_bytes: 1 << 20, ..subject.log.config().clone() });
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    let view = subject.log.view();
    assert_eq!(view.segments()[0].modified_ms().unwrap(), expected);
    // Its age is that of the newest record.
    assert_eq!(view.segments()[0].largest_timestamp().unwrap(), NOW_MS);
    append(&mut subject, By::default(), &[("k", Some("last"))]);
    subject.log.update_config(LogConfig { segment_bytes: 600, ..subject.log.config().clone() });
    overwrite(&mut subject, "other", 9);
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    let view = subject.log.view();
    // Without records, its age is that of the file.
    let first = &view.segments()[0];
    assert_eq!((first.size(), first.largest_timestamp().unwrap()), (0, expected));
    let config = LogConfig { delete: true, retention_ms: DAY_MS, ..subject.log.config().clone() };
    let point = |now_ms| view.retention_point(&config, now_ms, view.written().offset).unwrap();
    assert_eq!(point(expected + DAY_MS), None);
    assert_eq!(point(expected + DAY_MS + 1), Some(view.segments()[1].base_offset()));
}

#[test]
fn recovery_accepts_gaps_after_compaction_is_disabled() {
    let mut subject = filled();
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    overwrite(&mut subject, "more", 12);
    subject.log.close().unwrap();
    let before = read(&subject.log.view());
    let second = subject.log.segment_base_offsets().nth(1).unwrap();
    subject.config = LogConfig { compact: false, delete: true, ..subject.config };
    // Without its index, the segment is scanned: a backup may omit index files.
    let index = format!("/data/t-0/{:020}.index", 0);
    crate::Disk::remove_file(&subject.disk, Path::new(&index)).unwrap();
    let (subject, recovery) = subject.reopen(true);
    assert!(recovery.scanned_segments > 1 && recovery.dropped_segments == 0, "{recovery:?}");
    assert_eq!(read(&subject.log.view()), before, "the second segment begins at {second}");
}

#[test]
fn a_log_is_read_to_its_end_while_the_segment_after_a_compacted_one_is_empty() {
    for batches in [3, 12] {
        let mut subject = compacted();
        overwrite(&mut subject, "a", batches);
        let end = subject.log.ends().written;
        let start = subject.log.view().locate(end.offset - 1).unwrap();
        subject.writer.submit(subject.log.roll(end.offset, NOW_MS).unwrap(), ());
        subject.work().unwrap();
        clean(&mut subject, &rules(), None, NOW_MS).unwrap();

        let view = subject.log.view();
        assert_eq!(read_to(&view, end), [format!("{0}:a={0}", batches - 1)]);
        assert!(view.read_from(start, 1 << 20, end).is_none(), "both positions are outdated");
        assert_eq!(view.offset_for_timestamp(NOW_MS + 1).unwrap(), None);
    }
}
