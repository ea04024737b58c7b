//! Each rule of retention and deletion, and what no leader may ever give up.

use klamm_base::rng::{Rng, SeededRng};

use super::*;
use crate::SegmentState::{Copying, Deleted, Deleting};
use crate::testing::{Leaders, catalogue, history, id, segment, within};

/// A leader in epoch 2 at the time 100, whose log has the offsets 0 to 50, and those from 30 on its disk.
fn leader<'a>(segments: &'a RemoteSegments, history: &'a History) -> Expiry<'a> {
    let retention = Retention::UNLIMITED;
    Expiry { segments, history, leader_epoch: 2, log_start: 0, local_start: 30, retention, now_ms: 100 }
}

fn ours() -> History {
    history(&[(0, 0), (2, 40)], 50)
}

/// A segment of epoch 0 with 100 bytes.
fn tenth(number: usize) -> RemoteSegment {
    let start = 10 * number as i64;
    segment(number, start..start + 10, &[(0, start)])
}

#[test]
fn retention_gives_up_whole_segments_from_the_oldest_on() {
    let (all, ours) = (catalogue(&[0, 1, 2, 3].map(tenth)), ours());
    for (ms, bytes, expected) in [
        (-1, -1, 0),
        (90, -1, 0),
        (89, -1, 10),
        (0, -1, 40),
        (-1, 500, 0),
        (-1, 401, 0),
        (-1, 400, 10),
        (-1, 0, 40),
        (89, 300, 20),
        (69, 400, 30),
    ] {
        let expiry = Expiry { retention: Retention { ms, bytes }, ..leader(&all, &ours) };
        assert_eq!(expiry.retained_start(100), expected, "{ms} ms, {bytes} bytes");
        assert_eq!(expiry.deletable().count(), 0, "the log start comes first");
    }
    let young_first = catalogue(&[RemoteSegment { max_timestamp: 100, ..tenth(0) }, tenth(1), tenth(2)]);
    let retention = Retention { ms: 0, bytes: -1 };
    assert_eq!(Expiry { retention, ..leader(&young_first, &ours) }.retained_start(0), 0);
}

#[test]
fn no_byte_counts_twice() {
    let (ours, retention) = (ours(), Retention { ms: -1, bytes: 401 });
    for other in [
        segment(9, 5..25, &[(0, 5)]),
        segment(9, 0..30, &[(1, 0)]),
        RemoteSegment { state: Copying, ..segment(9, 30..40, &[(0, 30)]) },
        // The next two have records that are counted as local ones.
        segment(9, 30..45, &[(0, 30)]),
        segment(9, 40..50, &[(2, 40)]),
    ] {
        let all = catalogue(&[tenth(0), tenth(1), tenth(2), other.clone()]);
        assert_eq!(Expiry { retention, ..leader(&all, &ours) }.retained_start(200), 0, "{other:?}");
    }
}

#[test]
fn retention_passes_a_gap_unless_its_records_are_local() {
    let (all, ours, retention) = (catalogue(&[0, 3].map(tenth)), ours(), Retention { ms: 0, bytes: -1 });
    for (local_start, start, gap) in [(30, 40, Some(10..30)), (20, 10, Some(10..20)), (10, 10, None)] {
        let expiry = Expiry { retention, local_start, ..leader(&all, &ours) };
        assert_eq!((expiry.retained_start(0), expiry.first_gap()), (start, gap));
    }
}

#[test]
fn the_start_passes_only_records_that_were_deleted_or_never_there() {
    let deleted = |number| RemoteSegment { state: Deleted, ..tenth(number) };
    for (all, first_epoch, expected, gap) in [
        (vec![deleted(0), tenth(1), tenth(2)], 0, 10, Some(0..10)),
        (vec![tenth(0), deleted(1), tenth(2)], 0, 0, Some(10..20)),
        (vec![deleted(0), deleted(3)], 0, 30, Some(0..30)),
        (vec![tenth(2)], 20, 20, Some(0..20)),
        // The catalogue has lost segments, or the log has lost epochs.
        (vec![tenth(2)], 0, 0, Some(0..20)),
        (vec![], 0, 0, Some(0..30)),
        (vec![tenth(0), tenth(1), tenth(2)], 30, 0, Some(0..30)),
    ] {
        let (all, ours) = (catalogue(&all), history(&[(0, first_epoch)], 50));
        assert_eq!((leader(&all, &ours).retained_start(0), leader(&all, &ours).first_gap()), (expected, gap));
    }
}

#[test]
fn each_rule_of_deletion_has_its_limit() {
    let upload = |offsets: Range<i64>, age: i64| RemoteSegment {
        state: Copying,
        upload_ms: 100 - age,
        ..segment(9, offsets.clone(), &[(0, offsets.start)])
    };
    for (other, retention_ms, is_deletable) in [
        (RemoteSegment { state: Deleting, ..segment(9, 60..70, &[(3, 60)]) }, -1, true),
        (segment(9, 0..10, &[(1, 0)]), -1, true),
        (segment(9, 0..11, &[(0, 0)]), 0, false),
        (segment(9, 0..10, &[(3, 0)]), 0, false),
        // Of another history: too old, not too old, partly ours, and of this leader or a later one.
        (segment(9, 20..30, &[(1, 20)]), 69, true),
        (segment(9, 20..30, &[(1, 20)]), 70, false),
        (segment(9, 20..30, &[(0, 20), (1, 21)]), 0, false),
        (segment(9, 50..60, &[(2, 50)]), 0, false),
        (segment(9, 20..30, &[(3, 20)]), 0, false),
        (upload(15..30, UPLOAD_GRACE_MS + 1), -1, true),
        (upload(15..30, UPLOAD_GRACE_MS), -1, false),
        (upload(15..31, UPLOAD_GRACE_MS + 1), -1, false),
    ] {
        let (all, ours) = (catalogue(&[tenth(1), tenth(2), other.clone()]), history(&[(0, 10), (2, 40)], 50));
        let expiry = Expiry {
            log_start: 10,
            retention: Retention { ms: retention_ms, bytes: 0 },
            ..leader(&all, &ours)
        };
        let ids: Vec<_> = expiry.deletable().map(|it| it.id).collect();
        assert_eq!(ids, Vec::from_iter(is_deletable.then_some(id(9))), "{other:?}");
    }
    assert_eq!(
        [UPLOAD_GRACE_MS, UPLOAD_GRACE_MS + 1].map(|now_ms| is_settled(&tenth(0), now_ms)),
        [false, true]
    );
}

/// Leaders whose records have their offset as timestamp, and the choices of one of them.
struct Case {
    leaders: Leaders,
    all: RemoteSegments,
    history: History,
    epoch: usize,
    starts: (i64, i64),
    retention: Retention,
}

impl Case {
    fn random(seed: u64) -> Case {
        let rng = &mut SeededRng::new(seed);
        let leaders = Leaders::random(rng);
        let epoch = rng.below(leaders.logs.len() as u64) as usize;
        let end = leaders.logs[epoch].len() as i64;
        let log_start = within(rng, 0..end) * within(rng, 0..2);
        let starts = (log_start, within(rng, log_start..end + 1));
        let ms = if rng.below(2) == 0 { -1 } else { Case::NOW_MS - within(rng, 0..end) };
        let retention = Retention { ms, bytes: within(rng, -5 * end..10 * end).max(-1) };
        Case {
            all: leaders.catalogue(),
            history: leaders.history(epoch, log_start),
            leaders,
            epoch,
            starts,
            retention,
        }
    }

    const NOW_MS: i64 = 2 * UPLOAD_GRACE_MS;

    fn expiry(&self) -> Expiry<'_> {
        let Case { epoch, starts: (log_start, local_start), retention, .. } = *self;
        let leader_epoch = epoch as i32;
        Expiry {
            leader_epoch,
            log_start,
            local_start,
            retention,
            now_ms: Case::NOW_MS,
            ..leader(&self.all, &self.history)
        }
    }

    fn is_too_old(&self, offset: i64) -> bool {
        self.retention.ms >= 0 && Case::NOW_MS - offset > self.retention.ms
    }
}

#[test]
fn the_start_never_passes_a_record_that_retention_keeps_randomized() {
    let mut raised = 0;
    for case in klamm_testing::random::seeds(0..1500).map(Case::random) {
        let ((log_start, local_start), log_end) = (case.starts, case.history.log_end);
        let exists =
            |offset: &i64| *offset >= local_start || case.leaders.holders(case.epoch, *offset).count() > 0;
        let uncopied = 10 * (log_end - case.history.copied_end(&case.all, local_start));
        let start = case.expiry().retained_start(uncopied as u64);
        assert!((log_start..=log_end).contains(&start));
        for offset in (log_start..start).filter(exists) {
            let later_bytes = 10 * (offset + 1..log_end).filter(exists).count() as i64;
            assert!(
                case.is_too_old(offset) || (0..=later_bytes).contains(&case.retention.bytes),
                "offset {offset}"
            );
            assert!(case.leaders.holders(case.epoch, offset).count() > 0, "offset {offset} was never copied");
        }
        raised += usize::from(start > log_start);
    }
    assert!(raised > 200, "{raised}");
}

#[test]
fn no_leader_deletes_what_it_or_a_later_one_needs_randomized() {
    let mut deleted = 0;
    for case in klamm_testing::random::seeds(0..1500).map(Case::random) {
        for segment in case.expiry().deletable() {
            assert!(segment.last_epoch() <= case.epoch as i32);
            for epoch in case.epoch..case.leaders.logs.len() {
                for offset in (case.starts.0..segment.end).filter(|it| case.leaders.has(segment, epoch, *it))
                {
                    let stays = |other: &RemoteSegment| case.expiry().deletable().all(|it| it.id != other.id);
                    let is_replaced =
                        !segment.is_readable() && case.leaders.holders(epoch, offset).any(stays);
                    // A later leader may have continued a history that this one does not know.
                    let has_expired = epoch > case.epoch && case.is_too_old(offset);
                    assert!(is_replaced || has_expired, "offset {offset} in epoch {epoch} of {segment:?}");
                }
            }
            deleted += 1;
        }
    }
    assert!(deleted > 1000, "{deleted}");
}
