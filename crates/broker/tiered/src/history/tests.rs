//! Segments of one log and of others, compared record by record.

use klamm_base::rng::{Rng, SeededRng};

use super::*;
use crate::SegmentState;
use crate::testing::{Leaders, catalogue, epochs, history, id, segment, within};

#[test]
fn a_segment_is_valid_up_to_its_last_record_of_a_common_epoch() {
    let ours = history(&[(1, 10), (3, 20), (4, 30), (6, 30)], 40);
    for (offsets, entries, expected) in [
        (10..25, &[(1, 10), (3, 20)][..], Some(25)),
        // It begins before the log start.
        (0..15, &[(0, 0), (1, 5)], Some(15)),
        (0..10, &[(1, 0)], None),
        // Its leader wrote more than this log has.
        (10..25, &[(1, 10)], Some(20)),
        (10..30, &[(1, 10), (2, 15)], Some(15)),
        (35..50, &[(6, 35)], Some(40)),
        (20..30, &[(1, 20)], None),
        (20..30, &[(2, 20)], None),
        // Epochs without records, on either side.
        (25..35, &[(3, 25), (5, 30), (6, 30), (7, 35)], Some(35)),
        (30..35, &[(4, 30)], None),
        (10..20, &[], None),
    ] {
        let theirs = segment(0, offsets.clone(), entries);
        assert_eq!(ours.valid_end(&theirs), expected, "{offsets:?} {entries:?}");
        assert_eq!(ours.includes(&theirs), expected == Some(offsets.end));
    }
}

#[test]
fn extents_neither_overlap_nor_hide_a_gap() {
    let ours = history(&[(0, 0), (2, 45)], 100);
    let all = catalogue(&[
        segment(0, 0..20, &[(0, 0)]),
        segment(1, 10..30, &[(0, 10)]),
        segment(2, 30..50, &[(0, 30)]),
        segment(3, 45..60, &[(1, 45)]),
        RemoteSegment { state: SegmentState::Copying, ..segment(4, 45..60, &[(2, 45)]) },
        segment(5, 70..80, &[(2, 70)]),
        segment(6, 60..90, &[(2, 60)]),
    ]);
    let extents: Vec<_> = ours.extents(&all, 5).map(|it| (it.segment.id, it.offsets)).collect();
    assert_eq!(extents, [(id(0), 5..20), (id(1), 20..30), (id(2), 30..45), (id(6), 60..90)]);
    assert_eq!([0, 30, 45, 60].map(|offset| ours.copied_end(&all, offset)), [30, 30, 45, 90]);
    assert_eq!((ours.remote_end(&all, 0), newest_segment(&all).unwrap().id), (90, id(6)));
}

#[test]
fn the_remote_end_outlasts_the_deleted_segments() {
    let deleted =
        catalogue(&[RemoteSegment { state: SegmentState::Deleted, ..segment(0, 0..20, &[(0, 0)]) }]);
    let ours = history(&[(0, 25)], 30);
    assert_eq!((ours.remote_end(&deleted, 25), ours.remote_end(&catalogue(&[]), 25)), (20, 0));
    assert!(newest_segment(&deleted).is_none());
}

#[test]
fn missing_epochs_follow_the_segments_that_lead_to_the_known_ones() {
    let (first, lost) = (segment(0, 0..20, &[(0, 0), (1, 10)]), segment(1, 20..40, &[(1, 20), (3, 25)]));
    let (closed, linked) = (segment(2, 20..30, &[(1, 20)]), segment(2, 20..45, &[(1, 20), (5, 30)]));
    for (all, known, expected) in [
        (vec![first.clone(), closed.clone()], &[(5, 30)][..], &[(0, 0), (1, 10)][..]),
        (vec![first.clone(), linked.clone()], &[(5, 35)], &[(0, 0), (1, 10), (5, 30)]),
        (vec![first.clone(), linked.clone()], &[], &[(0, 0), (1, 10), (5, 30)]),
        // Epoch 3 is newer, but the leader of epoch 5 did not have it.
        (vec![first.clone(), lost.clone(), linked], &[(5, 30)], &[(0, 0), (1, 10)]),
        (vec![first.clone(), lost.clone(), closed.clone()], &[(5, 30)], &[(0, 0), (1, 10), (3, 25)]),
        (vec![lost, closed], &[(2, 30)], &[(1, 20)]),
        (vec![first.clone()], &[(5, 30)], &[]),
        (vec![first], &[(0, 0)], &[]),
    ] {
        assert_eq!(history(known, 45).missing_epochs(&catalogue(&all), 0), epochs(expected), "{known:?}");
    }
}

#[test]
fn a_log_reads_and_counts_exactly_the_records_that_equal_its_own_randomized() {
    for mut rng in klamm_testing::random::seeds(0..400).map(SeededRng::new) {
        let leaders = Leaders::random(&mut rng);
        let (all, epoch) = (leaders.catalogue(), rng.below(leaders.logs.len() as u64) as usize);
        let log_start = within(&mut rng, 0..leaders.logs[epoch].len() as i64) * within(&mut rng, 0..2);
        let ours = leaders.history(epoch, log_start);
        let is_remote = |offset: &i64| leaders.holders(epoch, *offset).next().is_some();
        let remote: Vec<i64> = (log_start..ours.log_end).filter(is_remote).collect();
        let extents: Vec<_> = ours.extents(&all, log_start).collect();
        assert_eq!(extents.iter().flat_map(|it| it.offsets.clone()).collect::<Vec<_>>(), remote);
        assert!(
            extents.iter().all(|it| it.offsets.clone().all(|offset| leaders.has(it.segment, epoch, offset)))
        );
        assert_eq!(ours.remote_end(&all, log_start), remote.last().map_or(0, |last| last + 1));
        let is_copied =
            |offset: &i64| leaders.holders(epoch, *offset).any(|it| leaders.has(it, epoch, it.end - 1));
        for offset in log_start..=ours.log_end {
            assert_eq!(ours.extent_at(&all, offset).is_some(), is_remote(&offset));
            assert_eq!(Some(ours.copied_end(&all, offset)), (offset..).find(|it| !is_copied(it)));
        }
    }
}

#[test]
fn the_epochs_of_a_log_are_found_again_in_its_own_segments_randomized() {
    for mut rng in klamm_testing::random::seeds(0..400).map(SeededRng::new) {
        let mut leaders = Leaders::random(&mut rng);
        let epoch = leaders.logs.len() - 1;
        let whole = leaders.history(epoch, 0);
        leaders.segments.retain(|(segment, _)| whole.includes(segment));
        let local_start = within(&mut rng, 0..whole.log_end);
        let ours = leaders.history(epoch, local_start);
        let gap = (0..local_start).rfind(|offset| leaders.holders(epoch, *offset).next().is_none());
        let mut found = klamm_log::epochs::EpochCache::new(ours.epochs.clone());
        found.prepend(&ours.missing_epochs(&leaders.catalogue(), 0));
        assert_eq!(found.entries(), leaders.history(epoch, gap.map_or(0, |gap| gap + 1)).epochs);
    }
}
