//! Power cuts during a round.

use klamm_testing::random::seeds;

use super::*;

#[test]
fn a_crash_leaves_the_old_or_the_new_segments_randomized() {
    crash_everywhere(i32::MAX as u32, || seeds(0..8));
}

#[test]
fn a_crash_between_new_segments_of_a_group_loses_nothing_randomized() {
    crash_everywhere(150, || seeds(0..8));
}

/// With the first seed, a cut keeps the renaming to `.swap`, and loses every unsynced `.cleaned` name.
#[test]
fn a_swap_file_never_survives_without_the_rest_of_its_group() {
    crash_everywhere(150, || [91_827_811_285_784, 1, 2, 3, 4, 5, 6, 7]);
}

#[test]
fn a_crash_during_recovery_loses_nothing_randomized() {
    let mut subject = durably_filled();
    let before = last_values(&subject.log.view());
    subject.disk.record_crashes();
    clean_into(&mut subject, &rules(), None, NOW_MS, 150).unwrap();
    let mut points = 0;
    for disk in subject.disk.take_crashes() {
        disk.power_cut(1);
        let files = disk.image(Path::new("/data/t-0"));
        if files.keys().filter(|path| path.to_string_lossy().ends_with(".log.swap")).count() < 3 {
            continue;
        }
        disk.record_crashes();
        drop(Subject::opened(disk.clone(), subject.log.config().clone(), false));
        for disk in disk.take_crashes() {
            for seed in seeds(0..4) {
                let subject = Subject::after_cut(&disk, subject.log.config(), seed);
                assert_eq!(last_values(&subject.log.view()), before);
                points += 1;
            }
        }
    }
    assert!(points > 200, "{points} points");
}

/// Like [`filled`], with all batches synced.
fn durably_filled() -> Subject {
    let mut subject = filled();
    subject.work().unwrap();
    subject.log.flush().into_iter().for_each(|op| subject.writer.submit(op, ()));
    subject.work().unwrap();
    subject
}

/// Cuts the power at each operation of a round.
fn crash_everywhere<Seeds: IntoIterator<Item = u64>>(size_max: u32, seeds: impl Fn() -> Seeds) {
    let mut subject = durably_filled();
    let before = last_values(&subject.log.view());
    let old = read(&subject.log.view());
    subject.disk.record_crashes();
    clean_into(&mut subject, &rules(), None, NOW_MS, size_max).unwrap();
    let new = read(&subject.log.view());
    let (mut points, mut changed) = (0, 0);
    for disk in subject.disk.take_crashes() {
        for seed in seeds() {
            let mut subject = Subject::after_cut(&disk, subject.log.config(), seed);
            let found = read(&subject.log.view());
            assert_eq!(last_values(&subject.log.view()), before);
            assert!(found.iter().all(|record| old.contains(record)), "{found:?}");
            assert!(new.iter().all(|record| found.contains(record)), "{found:?}");
            assert!(
                subject
                    .file_names()
                    .iter()
                    .all(|name| !name.ends_with(".swap") && !name.ends_with(".cleaned"))
            );
            changed += usize::from(found.len() < old.len());
            points += 1;
            append(&mut subject, By::default(), &[("k0", Some("after"))]);
            assert_eq!(last_values(&subject.log.view())["k0"], "after");
        }
    }
    assert!(points > 200 && changed > 20 && changed < points, "{changed} of {points}");
}

#[test]
fn a_record_goes_only_when_a_newer_one_is_durable_randomized() {
    let mut subject = durably_filled();
    let before = last_values(&subject.log.view());
    // These batches are written, but not synced. A round replaces the first groups before it reaches them.
    for n in 0..12 {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        let value = format!("{n:-<40}");
        builder.append(NOW_MS, Some(b"all"), Some(value.as_bytes()), &[]).unwrap();
        let bytes = builder.build(&mut Scratch::default());
        let header = BatchHeader::parse(&bytes).unwrap();
        let context =
            AppendContext { origin: AppendOrigin::Client, leader_epoch: 0, now_ms: NOW_MS, sync: false };
        let Ok(Appended::New { op, .. }) = subject.log.append(&header, bytes, &context) else { panic!() };
        subject.writer.submit(op, ());
        subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
    }
    subject.log.on_high_watermark(subject.log.ends().written.offset);
    subject.disk.record_crashes();
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    for disk in subject.disk.take_crashes() {
        for seed in seeds(0..4) {
            let subject = Subject::after_cut(&disk, subject.log.config(), seed);
            let found = last_values(&subject.log.view());
            assert!(found.keys().eq(before.keys()), "{found:?}");
        }
    }
}

#[test]
fn the_write_ahead_log_is_not_replayed_over_compacted_segments() {
    let mut subject = durably_filled();
    for n in 0..12 {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(NOW_MS, Some(b"all"), Some(format!("{n:-<40}").as_bytes()), &[]).unwrap();
        let bytes = builder.build(&mut Scratch::default());
        subject.submit_from(AppendOrigin::Client, (BatchHeader::parse(&bytes).unwrap(), bytes), true);
        subject.work().unwrap();
    }
    subject.log.on_high_watermark(subject.log.ends().written.offset);
    clean_into(&mut subject, &rules(), None, NOW_MS, 150).unwrap();
    let after = Subject::after_cut(&subject.disk, subject.log.config(), 0);
    assert!(after.dir.replayed().is_some());
    assert_eq!(read(&after.log.view()), read(&subject.log.view()));
}

/// Overwrites one key in several segments, and finishes none of their rolls.
fn overwrite_without_syncs(subject: &mut Subject) {
    subject.log.log_queue().sync_names().unwrap();
    for _ in 0..14 {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(NOW_MS, Some(b"key"), Some(&[b'v'; 40]), &[]).unwrap();
        let bytes = builder.build(&mut Scratch::default());
        subject.submit_from(AppendOrigin::Client, (BatchHeader::parse(&bytes).unwrap(), bytes), false);
        subject.writer.turn().iter().for_each(|done| subject.log.advance(&done.progress));
    }
    subject.log.on_high_watermark(14);
}

#[test]
fn segments_that_are_not_synced_yet_can_be_compacted() {
    let mut subject = compacted();
    overwrite_without_syncs(&mut subject);
    clean(&mut subject, &rules(), None, NOW_MS).unwrap();
    let compacted = read(&subject.log.view());
    assert!(compacted.len() < 7, "{compacted:?}");
    for seed in 0..10 {
        let restarted = Subject::after_cut(&subject.disk, &subject.config, seed);
        assert_eq!(read(&restarted.log.view()), compacted, "seed {seed}");
    }
}

#[test]
fn a_value_is_removed_only_when_the_one_that_replaces_it_is_synced() {
    // Segments that are closed before the topic is compacted get no marks.
    let mut subject = compacted();
    subject.log.update_config(LogConfig { compact: false, ..subject.config.clone() });
    overwrite_without_syncs(&mut subject);
    subject.log.update_config(subject.config.clone());

    let cleanable = subject.log.view().cleanable(&rules(), None, 14, NOW_MS).unwrap().unwrap();
    let is_over = AtomicBool::new(false);
    let mut groups = subject.log.cleaning(cleanable, 14).start(&rules(), NOW_MS, &is_over).unwrap();
    write_next(&mut groups).unwrap().unwrap().rename().unwrap();
    assert!(!groups.is_done());
    let newest = format!("{}:key={}", groups.end() - 1, "v".repeat(40));
    for seed in 0..10 {
        let restarted = Subject::after_cut(&subject.disk, &subject.config, seed);
        assert!(read(&restarted.log.view()).contains(&newest), "seed {seed}");
    }
}
