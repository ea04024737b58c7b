//! States and order of the segments in a catalogue.

use klamm_base::rng::{Rng, SeededRng};
use klamm_log::epochs::EpochEntry;

use super::*;
use crate::SegmentState::{Copied, Copying, Deleted, Deleting};
use crate::testing::{catalogue, id, partition, segment, within};

const STATES: [SegmentState; 4] = [Copying, Copied, Deleting, Deleted];

fn added(number: usize, end: i64) -> Event {
    Event::Added(partition(), RemoteSegment { state: Copying, ..segment(number, 0..end, &[(0, 0)]) })
}

fn changed(number: usize, state: SegmentState) -> Event {
    Event::change(&partition(), &segment(number, 0..1, &[]), state, (1, 100 + state as i64))
}

fn replayed(events: impl IntoIterator<Item = Event>) -> Arc<RemoteSegments> {
    let mut catalogue = Catalogue::default();
    events.into_iter().for_each(|event| catalogue.replay(event));
    catalogue.of(partition().id).unwrap().clone()
}

#[test]
fn each_state_becomes_only_what_the_table_allows() {
    let table = [
        (&[][..], [Some(Copying), Some(Copied), Some(Deleting), Some(Copying)]),
        (&[Copied], [Some(Copied), Some(Copied), Some(Deleting), Some(Copied)]),
        (&[Deleting], [Some(Deleting), Some(Deleting), Some(Deleting), None]),
        (&[Copied, Deleting, Deleted], [None; 4]),
    ];
    for (before, expected) in table {
        let after = STATES.map(|next| {
            let changes = before.iter().chain([&next]).map(|state| changed(0, *state));
            replayed([added(0, 10)].into_iter().chain(changes)).get(id(0)).map(|it| it.state)
        });
        assert_eq!(after, expected, "after {before:?}");
    }
}

#[test]
fn repeated_and_misplaced_records_have_no_effect() {
    let complete = Event::Added(partition(), segment(2, 0..10, &[(0, 0)]));
    let all = replayed([
        changed(0, Copied),
        added(0, 10),
        added(1, 10),
        changed(1, Copied),
        added(1, 10),
        complete,
    ]);
    assert_eq!(
        all.iter().map(|it| (it.id, it.state)).collect::<Vec<_>>(),
        [(id(0), Copying), (id(1), Copied)]
    );
}

#[test]
fn only_a_segment_that_was_readable_raises_the_deleted_end() {
    let events = [added(0, 10), added(1, 20), changed(0, Copied), changed(0, Deleting), changed(1, Deleting)];
    let all = replayed(events);
    assert_eq!(all.deleted_end, 10);
    assert_eq!(all.iter().map(|it| it.upload_ms).collect::<Vec<_>>(), [101, 102], "the ends of the uploads");
}

#[test]
fn custom_metadata_stays_and_a_broker_claims_a_restored_partition() {
    let restored = RemoteSegment { state: Copying, broker_id: -1, ..segment(0, 0..10, &[(0, 0)]) };
    let named = RemoteSegment { custom_metadata: Some([7].into()), ..restored.clone() };
    let events = [Event::Added(partition(), restored), Event::change(&partition(), &named, Copied, (-1, 0))];
    assert!(!replayed(events.clone()).is_claimed);
    let all = replayed(events.into_iter().chain([changed(0, Copied)]));
    assert!(all.is_claimed);
    assert_eq!(all.get(id(0)).unwrap().custom_metadata, named.custom_metadata);
}

#[test]
fn a_reader_keeps_its_list_and_an_emptied_partition_is_not_listed() {
    let mut catalogue = Catalogue::default();
    catalogue.replay(added(0, 10));
    let before = catalogue.partitions().next().unwrap().clone();
    [Deleting, Deleted].into_iter().for_each(|state| catalogue.replay(changed(0, state)));
    assert_eq!((before.iter().len(), catalogue.partitions().count()), (1, 0));
}

#[test]
fn any_records_leave_the_segments_of_a_plain_list_in_order_randomized() {
    for mut rng in klamm_testing::random::seeds(0..50).map(SeededRng::new) {
        let ends: Vec<i64> = (0..20).map(|_| within(&mut rng, 1..10)).collect();
        let (mut model, mut events) = ([None; 20], vec![added(0, ends[0])]);
        model[0] = Some(Copying);
        for _ in 0..200 {
            let (number, state) = (rng.below(20) as usize, STATES[rng.below(4) as usize]);
            events.push(if state == Copying { added(number, ends[number]) } else { changed(number, state) });
            model[number] = match (model[number], state) {
                (None, Copying) | (Some(Copying), Copied) | (Some(_), Deleting) => Some(state),
                (Some(Deleting), Deleted) => None,
                (old, _) => old,
            };
        }
        let (all, offset) = (replayed(events), within(&mut rng, 0..10));
        assert!(all.iter().map(|it| it.end).is_sorted());
        assert_eq!(std::array::from_fn(|number| all.get(id(number)).map(|it| it.state)), model);
        assert_eq!(all.iter().len(), model.iter().flatten().count());
        assert!(all.readable_after(offset).eq(all.iter().filter(|it| it.state == Copied && it.end > offset)));
    }
}

#[test]
fn a_segment_takes_less_than_200_bytes() {
    let all: Vec<_> = (0..1000).map(|n| segment(n as usize, n..n + 1, &[(0, n)])).collect();
    let mut segments = catalogue(&[]);
    for segment in all {
        segments.add(RemoteSegment { state: Copying, ..segment });
        // Two epochs, and the header of their allocation.
        let bytes = segments.all.capacity() * size_of::<RemoteSegment>() / segments.all.len();
        assert!(bytes + 2 * size_of::<EpochEntry>() + 16 < 200, "{bytes}");
    }
}
