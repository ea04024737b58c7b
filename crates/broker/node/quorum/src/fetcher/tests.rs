//! Where the requests of the fetcher go, and which faults it reports.

use super::*;

fn peer(port: u16) -> Peer {
    Peer { host: "c".to_owned(), port }
}

fn fetcher() -> MetadataFetcher {
    let replica = Replica { cluster_id: "id".to_owned(), node_id: 5, directory_id: Uuid([1; 16]) };
    MetadataFetcher::with_servers(replica, vec![peer(1), peer(2)], 20)
}

const AT: Position = Position {
    epoch: 3,
    end: OffsetAndEpoch { offset: 10, epoch: 2 },
    high_watermark: 8,
    last_committed: None,
};

fn receiver(fetcher: &mut MetadataFetcher, now: Mono) -> Option<u16> {
    fetcher.next_request(AT, now).map(|(to, _)| to.port)
}

#[test]
fn requests_go_to_each_controller_in_turn_until_the_leader_is_known() {
    let mut fetcher = fetcher();
    assert_eq!(receiver(&mut fetcher, Mono(0)), Some(1));
    assert_eq!(receiver(&mut fetcher, Mono(0)), None, "a request is in flight");
    fetcher.failed(Mono(0));
    assert_eq!(receiver(&mut fetcher, Mono(19_999)), None);
    assert_eq!(receiver(&mut fetcher, Mono(20_000)), Some(2));
    assert!(fetcher.set_leader(Some(peer(7))) && !fetcher.set_leader(Some(peer(7))));
    fetcher.answered(Mono(20_000));
    fetcher.copied(Mono(20_000));
    assert_eq!(receiver(&mut fetcher, Mono(20_000)), Some(7));
    fetcher.failed(Mono(20_000));
    assert_eq!(receiver(&mut fetcher, Mono(40_000)), Some(1), "the failed leader is no longer known");
}

#[test]
fn a_missing_leader_is_reported_once_and_only_after_the_time_of_an_election() {
    let mut fetcher = fetcher();
    let mut is_reported = |ms| fetcher.new_fault(Mono::ZERO.plus_ms(ms)).is_some();
    assert_eq!([500, 3_499, 3_500, 9_000].map(&mut is_reported), [false, false, true, false]);
    assert!(fetcher.end_fault() && !fetcher.end_fault());
    assert_eq!(fetcher.new_fault(Mono::ZERO.plus_ms(10_000)), None);
}

#[test]
fn the_leader_gets_the_request_again_when_its_connection_was_closed() {
    let mut fetcher = fetcher();
    assert_eq!(receiver(&mut fetcher, Mono(0)), Some(1));
    assert!(!fetcher.reconnect(Mono(0)), "the leader is unknown");
    fetcher.set_leader(Some(peer(7)));
    fetcher.answered(Mono(0));
    for _ in 0..2 {
        fetcher.copied(Mono(0));
        fetcher.answered(Mono(0));
        assert_eq!(receiver(&mut fetcher, Mono(0)), Some(7));
        assert!(fetcher.reconnect(Mono(0)));
        assert_eq!(receiver(&mut fetcher, Mono(0)), Some(7));
    }
    assert!(!fetcher.reconnect(Mono(0)), "closed again without a response");
    fetcher.failed(Mono(0));
    assert_eq!(receiver(&mut fetcher, Mono(20_000)), Some(2));
}

#[test]
fn only_a_controller_that_leads_an_earlier_epoch_for_long_has_lost_its_metadata() {
    let lost = RegistrationFault::Refused { error: ErrorCode::UnknownLeaderEpoch };
    let mut fetcher = MetadataFetcher { replaced_max_ms: 3_000, ..fetcher() };
    fetcher.copied(Mono(1_000_000));
    assert_eq!(receiver(&mut fetcher, Mono(1_000_000)), Some(1));
    fetcher.earlier_epoch(Some(&peer(1)), Mono(4_000_000));
    assert_ne!(fetcher.fault(), lost, "it has been replaced a moment ago");
    for leader in [None, Some(&peer(2))] {
        fetcher.earlier_epoch(leader, Mono(9_000_000));
        assert_ne!(fetcher.fault(), lost, "it does not lead");
    }
    fetcher.earlier_epoch(Some(&peer(1)), Mono(4_000_001));
    assert_eq!(fetcher.fault(), lost);
}

#[test]
fn a_snapshot_is_assembled_from_several_responses() {
    let (mut fetcher, id) = (fetcher(), SnapshotId { end_offset: 7, epoch: 2 });
    fetcher.begin_snapshot(id);
    assert_eq!(fetcher.add_piece(id, 0, b"ab", 3), None);
    let Some((_, LogRequest::Snapshot(request))) = fetcher.next_request(AT, Mono(0)) else {
        panic!("no FetchSnapshot request")
    };
    assert_eq!(request.topics[0].partitions[0].position, 2);
    assert_eq!(fetcher.add_piece(id, 0, b"ab", 3), None, "a repeated response");
    assert_eq!(fetcher.add_piece(id, 2, b"c", 3), Some((id, Bytes::from_static(b"abc"))));
}
