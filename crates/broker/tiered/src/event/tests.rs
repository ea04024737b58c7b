//! Records as Kafka has written them, and damaged ones.

use klamm_base::rng::{Rng, SeededRng};

use super::*;
use crate::testing::{Leaders, epochs, partition, sample_records, sample_segment};

fn decode(event: &Event) -> Result<Option<Event>, EventFault> {
    Event::decode(event.encode().into())
}

#[test]
fn a_partition_has_the_metadata_partition_that_kafka_chose() {
    assert_eq!(metadata_partition(partition().id, 7), 4);
    for index in [0, 1, 1000, i32::MAX] {
        let id = TopicIdPartition { partition: index, ..partition().id };
        assert!((0..50).contains(&metadata_partition(id, 50)) && metadata_partition(id, 1) == 0);
    }
}

#[test]
fn the_records_of_kafka_are_read_and_written_again() {
    let copied = Event::change(&partition(), &sample_segment(), SegmentState::Copied, (1, 1_798_364_483_906));
    let events = [Event::Added(partition(), sample_segment()), copied];
    assert_eq!(events.iter().map(Event::encode).collect::<Vec<_>>(), sample_records());
    for (event, record) in events.into_iter().zip(sample_records()) {
        assert_eq!(Event::decode(record), Ok(Some(event)));
    }
}

#[test]
fn every_event_goes_both_ways_randomized() {
    for mut rng in klamm_testing::random::seeds(0..30).map(SeededRng::new) {
        for (mut segment, _) in Leaders::random(&mut rng).segments {
            segment.has_no_aborts = rng.below(2) == 0;
            segment.custom_metadata = rng.below(4).checked_sub(1).map(|len| vec![7; len as usize].into());
            let state = SegmentState::from_code(rng.below(4) as i8).unwrap();
            let changed = Event::change(&partition(), &segment, state, (-1, 5));
            for event in [changed, Event::Added(partition(), segment)] {
                assert_eq!(decode(&event), Ok(Some(event)));
            }
        }
    }
}

#[test]
fn epochs_are_sorted_and_impossible_segments_are_refused() {
    let with = |entries: &[(i32, i64)]| RemoteSegment { epochs: epochs(entries).into(), ..sample_segment() };
    let sorted = Event::Added(partition(), with(&[(1, 0), (2, 9), (17, 9)]));
    assert_eq!(decode(&Event::Added(partition(), with(&[(17, 9), (1, 0), (2, 9)]))), Ok(Some(sorted)));
    for segment in [
        RemoteSegment { start: -1, ..sample_segment() },
        RemoteSegment { start: 132, ..sample_segment() },
        RemoteSegment { size: 1 << 31, ..sample_segment() },
        with(&[(-1, 0)]),
        with(&[(0, -1)]),
        with(&[(0, 9), (1, 0)]),
        with(&[(0, 0), (0, 9)]),
    ] {
        assert_eq!(decode(&Event::Added(partition(), segment)), Err(EventFault::InvalidValue));
    }
}

#[test]
fn other_types_are_skipped_and_unknown_formats_are_refused() {
    let decode = |bytes: &'static [u8]| Event::decode(Bytes::from_static(bytes));
    assert_eq!((decode(&[1, 2, 0]), decode(&[1, 3, 0])), (Ok(None), Ok(None)));
    assert_eq!(decode(&[1, 0, 1]), Err(EventFault::UnknownFormat { frame: 1, kind: 0, version: 1 }));
    assert_eq!(decode(&[0, 4, 0]), Err(EventFault::UnknownFormat { frame: 0, kind: 4, version: 0 }));
    for record in sample_records() {
        assert!((0..record.len()).all(|len| Event::decode(record.slice(..len)).is_err()));
        // One unknown tag instead of none.
        let tagged = [&record[..record.len() - 1], &[1, 9, 1, 0]].concat();
        assert_eq!(Event::decode(tagged.into()), Event::decode(record));
    }
}
