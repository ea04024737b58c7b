//! Changes of the voters.

use super::*;

/// The leader of a dynamic quorum whose only voter it is, with everything committed.
fn only_leader() -> Quorum {
    let mut quorum = dynamic_quorum(node(DIRECTORY, 9093), VoterSet::new([node(DIRECTORY, 9093)]), 2);
    quorum.tell(start(None, 30, 1)).expect("served");
    let early = quorum.change_voters(&VoterChange::Add(other(2)), Mono::ZERO);
    assert_eq!(early, Err(VoterChangeFault::NewLeader));
    commit(&mut quorum, 31);
    quorum
}

fn commit(quorum: &mut Quorum, end_offset: i64) {
    quorum.tell(Event::Appended { end_offset }).expect("served");
    quorum.tell(Event::Durable { end_offset }).expect("served");
}

fn other(id: i32) -> VoterNode {
    VoterNode { key: ReplicaKey::new(id, Uuid([id as u8; 16])), ..node(DIRECTORY, 9093 + id as u16) }
}

fn fetched(quorum: &mut Quorum, id: i32, end_offset: i64) -> Vec<Action> {
    quorum.tell(Event::Fetched { replica: other(id).key, end_offset }).expect("a leader")
}

#[test]
fn a_new_voter_counts_from_its_record_on() {
    let mut quorum = only_leader();
    let add = VoterChange::Add(other(2));
    let actions = quorum.change_voters(&add, Mono::ZERO).expect("a new voter");
    let voters = VoterSet::new([node(DIRECTORY, 9093), other(2)]);
    let record = ControlRecord::KRaftVoters(voters.to_record());
    assert_eq!(actions, [Action::AppendControl { epoch: 2, records: vec![record] }]);
    commit(&mut quorum, 32);
    assert_eq!(quorum.high_watermark(), Some(31), "the new voter has not copied the record");
    let pending = VoterChangeFault::Pending { offset: 31, high_watermark: 31 };
    assert_eq!(quorum.change_voters(&VoterChange::Add(other(3)), Mono::ZERO), Err(pending));
    assert_eq!(fetched(&mut quorum, 2, 32), [Action::HighWatermark { offset: 32 }]);
    let twice = quorum.change_voters(&add, Mono::ZERO).expect_err("it is a voter");
    assert_eq!(twice.error(), ErrorCode::DuplicateVoter);
    assert_eq!(
        twice.to_string(),
        "The voter id for ReplicaKey(id=2, directoryId=AgICAgICAgICAgICAgICAg) is already part of the set of voters \
         [ReplicaKey(id=1, directoryId=BwcHBwcHBwcHBwcHBwcHBw), ReplicaKey(id=2, directoryId=AgICAgICAgICAgICAgICAg)]."
    );
}

#[test]
fn a_leader_that_is_removed_resigns_after_the_commit() {
    let mut quorum = only_leader();
    quorum.change_voters(&VoterChange::Add(other(2)), Mono::ZERO).expect("a new voter");
    commit(&mut quorum, 32);
    fetched(&mut quorum, 2, 32);
    let unknown = quorum.change_voters(&VoterChange::Remove(other(3).key), Mono::ZERO);
    assert_eq!(unknown.map_err(|fault| fault.error()), Err(ErrorCode::VoterNotFound));
    let own = quorum.local().key;
    quorum.change_voters(&VoterChange::Remove(own), Mono::ZERO).expect("a voter");
    commit(&mut quorum, 33);
    assert_eq!(quorum.high_watermark(), Some(32), "only the other one counts now");
    assert_eq!(fetched(&mut quorum, 2, 33), [Action::HighWatermark { offset: 33 }]);
    let end = Mono::ZERO.plus_ms(100);
    let actions = quorum.step(Event::Tick, end).expect("a leader");
    let resignation = ToControllers::EndEpoch { epoch: 2, successors: vec![2] };
    assert_eq!(actions, [Action::Resign { epoch: 2 }, Action::Send(resignation)]);
    let later = end.plus_ms(60_000);
    quorum.step(Event::Tick, later).expect("served");
    assert_eq!((quorum.role(), quorum.next_deadline()), (Role::Unattached { epoch: 3 }, Mono::NEVER));
}

/// Controller 1 after a restart. The record at offset 28 has removed it from the voters 1 and 2, and the next one has
/// changed the address of voter 2.
fn removed_before_the_restart(committed_end: i64) -> Quorum {
    let local = node(DIRECTORY, 9093);
    let moved = VoterNode { listeners: node(DIRECTORY, 1).listeners, ..other(2) };
    let mut quorum = dynamic_quorum(local.clone(), VoterSet::new([local, moved.clone()]), 2);
    for (offset, voter) in [(28, moved), (29, other(2))] {
        let record = ControlRecord::KRaftVoters(VoterSet::new([voter]).to_record());
        quorum.tell(Event::Loaded { offset, record }).expect("loaded");
    }
    let mut quorum = quorum.with_committed_end(committed_end);
    quorum.tell(start(Some(election(2, None, None)), 30, 2)).expect("served");
    quorum
}

#[test]
fn a_removed_voter_remembers_the_commit_after_a_restart() {
    assert_eq!(removed_before_the_restart(29).next_deadline(), Mono::NEVER);
}

#[test]
fn a_voter_with_amnesia_skips_the_epoch_of_a_removed_candidate() {
    let local = node(DIRECTORY, 9093);
    let with_amnesia = || {
        let mut quorum = dynamic_quorum(local.clone(), VoterSet::new([local.clone(), other(2), other(3)]), 2);
        quorum.tell(start(None, 30, 4)).expect("served");
        for id in [2, 3] {
            quorum.hear_fetch(id, 4, OffsetAndEpoch { offset: 30, epoch: 4 });
        }
        quorum
    };
    let mut voter = with_amnesia();
    let end = OffsetAndEpoch { offset: 30, epoch: 4 };
    for (epoch, is_granted) in [(5, false), (6, true)] {
        let request = VoteRequest { candidate: other(2).key, epoch, end, is_pre_vote: false };
        assert_eq!(voter.vote(&request, end, Mono::ZERO).1, Ok(is_granted), "epoch {epoch}");
    }

    let mut candidate = with_amnesia();
    let now = Mono::ZERO.plus_ms(2_000);
    candidate.step(Event::Tick, now).expect("served");
    for voter_id in [2, 3] {
        let voted = Event::Voted { voter_id, epoch: 4, is_pre_vote: true, is_granted: true };
        candidate.step(voted, now).expect("served");
    }
    assert_eq!(candidate.role(), Role::Candidate { epoch: 6 });
}

#[test]
fn a_removed_voter_leads_until_its_removal_is_committed() {
    let mut quorum = removed_before_the_restart(28);
    let now = quorum.next_deadline();
    assert_ne!(now, Mono::NEVER, "voter 2 may lack the record, and then needs the vote of this one");
    let ask = ToControllers::AskForVotes { epoch: 2, is_pre_vote: true, voters: vec![2] };
    assert_eq!(quorum.step(Event::Tick, now), Ok(vec![Action::Send(ask)]));
    assert_eq!(quorum.role(), Role::Prospective { epoch: 2 }, "its own vote does not count");
    for (epoch, is_pre_vote) in [(2, true), (3, false)] {
        quorum.step(Event::Voted { voter_id: 2, epoch, is_pre_vote, is_granted: true }, now).expect("served");
    }
    assert!(quorum.is_leader());
    assert_eq!(quorum.voters(), &VoterSet::new([other(2)]));

    commit(&mut quorum, 31);
    assert_eq!(quorum.high_watermark(), None);
    quorum.step(Event::Fetched { replica: other(2).key, end_offset: 31 }, now).expect("a leader");
    assert_eq!(quorum.high_watermark(), Some(31));
    quorum.step(Event::Tick, now.plus_ms(100)).expect("a leader");
    quorum.step(Event::Tick, quorum.next_deadline()).expect("served");
    assert_eq!((quorum.role(), quorum.next_deadline()), (Role::Unattached { epoch: 4 }, Mono::NEVER));
}

#[test]
fn a_removed_voter_stops_standing_when_it_learns_of_the_commit() {
    let mut quorum = removed_before_the_restart(28);
    quorum.tell(Event::LeaderSeen { epoch: 3, leader_id: Some(2) }).expect("served");
    quorum.tell(Event::CommittedByLeader { offset: 28 }).expect("served");
    assert!(quorum.stands_for_election());
    quorum.tell(Event::CommittedByLeader { offset: 29 }).expect("served");
    quorum.step(Event::Tick, Mono::ZERO.plus_ms(60_000)).expect("served");
    assert_eq!(quorum.role(), Role::Follower { epoch: 3, leader_id: 2 });
}

#[test]
fn a_removal_waits_until_a_majority_of_the_others_has_caught_up() {
    let mut quorum = only_leader();
    for (id, end) in [(2, 32), (3, 33)] {
        quorum.change_voters(&VoterChange::Add(other(id)), Mono::ZERO).expect("a new voter");
        commit(&mut quorum, end);
        fetched(&mut quorum, 2, end);
    }
    let own = VoterChange::Remove(quorum.local().key);
    let refused = Err(VoterChangeFault::NoMajorityLeft { behind: vec![3] });
    assert_eq!(quorum.check_change(&own), refused);
    assert_eq!(quorum.check_change(&VoterChange::Remove(other(2).key)), refused);
    assert!(quorum.check_change(&VoterChange::Remove(other(3).key)).is_ok());

    fetched(&mut quorum, 3, 10);
    assert_eq!(quorum.check_change(&own), refused);
    fetched(&mut quorum, 3, 33);
    assert!(quorum.check_change(&own).is_ok());

    // Voter 3 may have stopped since its last fetch.
    let asked_at = Mono::ZERO.plus_ms(1);
    quorum.step(Event::Fetched { replica: other(2).key, end_offset: 33 }, asked_at).expect("a leader");
    assert_eq!(
        quorum.check_removal(other(2).key, asked_at),
        Err(VoterChangeFault::NoMajorityLeft { behind: vec![3] })
    );
    assert_eq!(quorum.check_removal(other(3).key, asked_at), Ok(()));

    // Only voter 2 continues to fetch.
    for seconds in 1..=4 {
        let now = Mono::ZERO.plus_ms(1_000 * seconds);
        quorum.step(Event::Fetched { replica: other(2).key, end_offset: 33 }, now).expect("a leader");
        quorum.step(Event::Tick, now).expect("a leader");
    }
    assert_eq!(quorum.check_change(&own), refused);
}

#[test]
fn the_last_voter_cannot_be_removed() {
    let mut quorum = only_leader();
    let own = quorum.local().key;
    let fault = quorum.change_voters(&VoterChange::Remove(own), Mono::ZERO).expect_err("the only voter");
    assert_eq!(fault.error(), ErrorCode::VoterNotFound);
}

#[test]
fn static_voters_tell_their_directories_before_the_kraft_version_is_raised() {
    let mut quorum = one_of_three();
    quorum.tell(Event::LeaderSeen { epoch: 5, leader_id: None }).expect("a voter");
    quorum.step(Event::Tick, quorum.next_deadline()).expect("a voter");
    for is_pre_vote in [true, false] {
        let epoch = if is_pre_vote { 5 } else { 6 };
        quorum.tell(Event::Voted { voter_id: 2, epoch, is_pre_vote, is_granted: true }).expect("a voter");
    }
    assert!(quorum.is_leader());
    commit(&mut quorum, 11);
    fetched(&mut quorum, 2, 11);
    let too_early = VoterChangeFault::VersionOfVoters { version: 1 };
    assert_eq!(quorum.raise_kraft_version(1, Mono::ZERO), Err(too_early.clone()));
    let add = quorum.change_voters(&VoterChange::Add(other(4)), Mono::ZERO).expect_err("static voters");
    assert_eq!(add.error(), ErrorCode::UnsupportedVersion);
    assert_eq!(quorum.change_voters(&VoterChange::Update(other(2)), Mono::ZERO), Ok(vec![]));
    assert_eq!(quorum.check_kraft_version(1), Err(too_early.clone()));
    assert_eq!(quorum.raise_kraft_version(1, Mono::ZERO), Err(too_early));
    assert_eq!(quorum.change_voters(&VoterChange::Update(other(3)), Mono::ZERO), Ok(vec![]));
    quorum.raise_kraft_version(1, Mono::ZERO).expect("all voters have told their versions");
    assert_eq!(quorum.voters(), &VoterSet::new([node(DIRECTORY, 1), other(2), other(3)]));
}

#[test]
fn a_controller_with_a_new_disk_asks_for_a_vote() {
    let old = VoterNode { key: ReplicaKey::new(1, Uuid([8; 16])), ..node(DIRECTORY, 9093) };
    let mut quorum =
        dynamic_quorum(node(DIRECTORY, 9093), VoterSet::new([old.clone(), other(2)]), 2).joining();
    quorum.tell(start(None, 30, 1)).expect("an observer");
    assert_eq!((quorum.is_voter(), quorum.next_deadline()), (false, Mono::NEVER));
    quorum.tell(Event::LeaderSeen { epoch: 2, leader_id: Some(2) }).expect("an observer");
    quorum.tell(Event::CommittedByLeader { offset: 30 }).expect("an observer");
    let mut now = Mono::ZERO;
    let mut next = |quorum: &mut Quorum| {
        now = now.plus_ms(Timeouts::default().fetch_ms);
        quorum.step(Event::LeaderResponded, now).expect("a follower");
        quorum.step(Event::Tick, now).expect("a follower")
    };
    let ask = |change| [Action::Send(ToControllers::AskLeader { epoch: 2, change })];
    assert_eq!(next(&mut quorum), ask(VoterChange::Remove(old.key)));
    for (offset, voters, expected) in [
        (30, VoterSet::new([other(2)]), Some(VoterChange::Add(node(DIRECTORY, 9093)))),
        (31, VoterSet::new([node(DIRECTORY, 1), other(2)]), Some(VoterChange::Update(node(DIRECTORY, 9093)))),
        (32, VoterSet::new([node(DIRECTORY, 9093), other(2)]), None),
    ] {
        let record = ControlRecord::KRaftVoters(voters.to_record());
        quorum.tell(Event::Loaded { offset, record }).expect("copied");
        let expected: Vec<Action> = expected.into_iter().flat_map(ask).collect();
        assert_eq!(next(&mut quorum), expected, "{offset}");
    }
    assert!(quorum.is_voter());
}
