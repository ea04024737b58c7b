//! Rounds that are aborted or fail.

use klamm_records::crc::crc32c;
use klamm_records::header::position;

use super::*;
use crate::fault::Malformed;
use crate::format::file_name::FileKind;
use crate::segment::scan::BatchHead;

#[test]
fn an_aborted_round_does_not_change_the_log() {
    let mut subject = compacted();
    (0..6).for_each(|n| subject.append(&format!("v{n}")));
    subject.log.close().unwrap();
    let before = subject.file_names();
    let end = subject.log.ends().written;
    let cleanable = subject.log.view().cleanable(&rules(), None, end.offset, NOW_MS).unwrap().unwrap();
    let cleaning = subject.log.cleaning(cleanable, end.offset);
    let is_over = AtomicBool::new(false);
    let mut groups = cleaning.start(&rules(), NOW_MS, &is_over).unwrap();
    assert!(write_next(&mut groups).unwrap().is_some());
    is_over.store(true, Ordering::Relaxed);
    assert!(write_next(&mut groups).unwrap().is_none());
    assert_eq!(subject.values().len(), 6);
    // The next start removes the files of the aborted round.
    let (subject, _) = subject.reopen(true);
    assert_eq!((subject.file_names(), subject.values().len()), (before, 6));
}

#[test]
fn a_batch_that_cannot_be_rewritten_is_a_fault() {
    let mut subject = compacted();
    let mut builder = BatchBuilder::new(BatchOptions::default());
    ["a", "b"].iter().for_each(|key| builder.append(NOW_MS, Some(key.as_bytes()), None, &[]).unwrap());
    let mut bytes = builder.build(&mut Scratch::default()).to_vec();
    // The second record gets the offset of the first one. Kafka accepts such a batch when it is not compressed.
    let second = position::RECORDS + (bytes.len() - position::RECORDS) / 2;
    bytes[second + 3] = 0;
    let crc = crc32c(&bytes[position::ATTRIBUTES..]);
    bytes[position::CRC..position::ATTRIBUTES].copy_from_slice(&crc.to_be_bytes());
    submit(&mut subject, bytes.into(), AppendOrigin::Client);
    overwrite(&mut subject, "c", 12);
    let (before, end) = (read(&subject.log.view()), subject.log.ends().written.offset);
    let cleanable = subject.log.view().cleanable(&rules(), None, end, NOW_MS).unwrap().unwrap();
    let cleaning = subject.log.cleaning(cleanable, end);
    let is_over = AtomicBool::new(false);
    let cleaned = write_next(&mut cleaning.start(&rules(), NOW_MS, &is_over).unwrap()).map(|_| ());
    assert!(matches!(cleaned, Err(LogFault::Malformed { .. })), "{cleaned:?}");
    assert_eq!(read(&subject.log.view()), before);
}

/// Adds `shift` to the base offset of a segment's batch with this number. Its checksum stays valid.
fn shift_base_offset(subject: &Subject, segment: &Segment, number: usize, shift: i64) {
    let mut heads = Vec::new();
    let note = |head: &BatchHead| {
        heads.push(*head);
        Ok(true)
    };
    segment.walk(0, segment.size(), note).unwrap();
    assert_eq!(heads.len(), 3);
    let at = heads[number].position as usize + position::BASE_OFFSET;
    let damaged = (heads[number].base_offset + shift).to_be_bytes();
    subject.disk.corrupt(&segment.path(FileKind::Log), |bytes| bytes[at..at + 8].copy_from_slice(&damaged));
}

#[test]
fn a_damaged_base_offset_is_a_fault_in_the_dirty_and_in_the_clean_part() {
    // The batch lies before its segment, in the batch before, in the next batch, in the next segment, or far behind.
    for (number, shift) in [(0, -4), (1, -1), (1, 1), (2, 1), (1, 1 << 40)] {
        for is_dirty in [true, false] {
            let subject = filled();
            let view = subject.log.view();
            shift_base_offset(&subject, &view.segments()[1], number, shift);
            let checkpoint = (!is_dirty).then(|| view.segments()[2].base_offset());
            let end = view.written().offset;
            let cleanable = view.cleanable(&rules(), checkpoint, end, NOW_MS).unwrap().unwrap();
            let is_over = AtomicBool::new(false);
            let started = subject.log.cleaning(cleanable, end).start(&rules(), NOW_MS, &is_over);
            assert_eq!(started.is_err(), is_dirty, "batch {number} by {shift}");
            let fault = match started {
                Ok(mut groups) => {
                    std::iter::from_fn(|| write_next(&mut groups).transpose()).find_map(Result::err)
                }
                Err(fault) => Some(fault),
            };
            let is_found =
                matches!(fault, Some(LogFault::Malformed { why: Malformed::BadOffset { .. }, .. }));
            assert!(is_found, "batch {number} by {shift}: {fault:?}");
            assert!(!subject.log.is_offline());
        }
    }
}

#[test]
fn a_batch_above_the_maximum_decompressed_size_is_a_fault() {
    let mut subject = Subject::with(LogConfig { segment_bytes: 5_000, ..compacted().config });
    (0..12).for_each(|_| append(&mut subject, By::default(), &[("a", Some(&"x".repeat(2_000)))]));
    let end = subject.log.ends().written.offset;
    let small = CleanRules { batch_bytes_max: 100, ..rules() };
    let cleanable = subject.log.view().cleanable(&small, None, end, NOW_MS).unwrap().unwrap();
    let is_over = AtomicBool::new(false);
    let groups = subject.log.cleaning(cleanable, end).start(&small, NOW_MS, &is_over);
    assert!(matches!(groups.map(|_| ()), Err(LogFault::Malformed { .. })));
}

#[test]
fn a_failed_sync_takes_the_log_offline() {
    let subject = filled();
    let end = subject.log.ends().written.offset;
    let cleanable = subject.log.view().cleanable(&rules(), None, end, NOW_MS).unwrap().unwrap();
    let fail_at = [subject.disk.operations() + 1].into();
    subject.disk.set_faults(Faults { fail_at, ..Faults::default() });
    let is_over = AtomicBool::new(false);
    let groups = subject.log.cleaning(cleanable, end).start(&rules(), NOW_MS, &is_over);
    assert!(matches!(groups.map(|_| ()), Err(LogFault::Disk(_))));
    assert!(subject.log.is_offline());
}

#[test]
fn a_round_without_enough_space_fails_and_leaves_no_files() {
    let subject = filled();
    let (before, end) = (subject.file_names(), subject.log.ends().written.offset);
    subject.disk.set_faults(Faults { space_left: Some(1 << 20), ..Faults::default() });
    let rules = CleanRules { free_bytes_min: 1 << 20, ..rules() };
    let cleanable = subject.log.view().cleanable(&rules, None, end, NOW_MS).unwrap().unwrap();
    let is_over = AtomicBool::new(false);
    let mut groups = subject.log.cleaning(cleanable, end).start(&rules, NOW_MS, &is_over).unwrap();
    let fault = std::iter::from_fn(|| write_next(&mut groups).transpose()).find_map(Result::err);
    assert!(fault.is_some_and(|fault| fault.is_out_of_space()));
    assert_eq!((subject.file_names(), subject.log.is_offline()), (before, false));
}
