//! Sequences of events for a quorum, and the expected actions.

mod amnesia;
mod elections;
mod voters;

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, Uuid};

use super::*;
use crate::records::{KRaftVersionRecord, LeaderChangeMessage, leader_change_message};
use crate::{
    ControlRecord, KRAFT_VERSION_0, KRAFT_VERSION_1, OffsetAndEpoch, ToControllers, VoteRequest, VoterChange,
    VoterChangeFault, VoterEndpoint,
};

const DIRECTORY: Uuid = Uuid([7; 16]);

impl Quorum {
    fn tell(&mut self, event: Event) -> Result<Vec<Action>, QuorumFault> {
        self.step(event, Mono::ZERO)
    }
}

fn endpoint(port: u16) -> VoterEndpoint {
    VoterEndpoint { host: "localhost".to_owned(), port }
}

fn node(directory: Uuid, port: u16) -> VoterNode {
    VoterNode {
        key: ReplicaKey::new(1, directory),
        listeners: BTreeMap::from([("CONTROLLER".to_owned(), endpoint(port))]),
        supported_kraft_versions: (0, 1),
    }
}

fn static_quorum() -> Quorum {
    Quorum::new(node(DIRECTORY, 9093), VoterSet::from_static("CONTROLLER", [(1, endpoint(9093))]))
}

/// A quorum at kraft.version 1 whose voters were read at `offset`.
fn dynamic_quorum(local: VoterNode, voters: VoterSet, offset: i64) -> Quorum {
    let mut quorum = Quorum::new(local, VoterSet::default());
    let version = KRaftVersionRecord { version: 0, k_raft_version: KRAFT_VERSION_1 };
    for record in [ControlRecord::KRaftVersion(version), ControlRecord::KRaftVoters(voters.to_record())] {
        assert_eq!(quorum.tell(Event::Loaded { offset, record }), Ok(vec![]));
    }
    quorum
}

fn start(election: Option<ElectionState>, offset: i64, epoch: i32) -> Event {
    Event::Start { election, log_end: OffsetAndEpoch { offset, epoch } }
}

fn election(epoch: i32, leader_id: Option<i32>, voted: Option<ReplicaKey>) -> ElectionState {
    ElectionState { epoch, leader_id, voted, voter_ids: vec![1] }
}

fn own_vote() -> Option<ReplicaKey> {
    Some(ReplicaKey::new(1, DIRECTORY))
}

fn leader_change() -> ControlRecord {
    let voter = leader_change_message::Voter { voter_id: 1, ..Default::default() };
    ControlRecord::LeaderChange(LeaderChangeMessage {
        version: 0,
        leader_id: 1,
        voters: vec![voter.clone()],
        granting_voters: vec![voter],
    })
}

/// What an election of `epoch` asks for at kraft.version 0.
fn elected(epoch: i32) -> Vec<Action> {
    vec![
        Action::PersistElection { election: election(epoch, None, own_vote()), version: 0 },
        Action::PersistElection { election: election(epoch, Some(1), None), version: 0 },
        Action::AppendControl { epoch, records: vec![leader_change()] },
    ]
}

#[test]
fn a_fresh_node_votes_leads_and_commits() {
    let mut quorum = static_quorum();
    assert_eq!(quorum.tell(start(None, 0, 0)), Ok(elected(1)));
    assert_eq!(quorum.leader_id(), Some(1));
    assert_eq!(quorum.high_watermark(), None);

    assert_eq!(quorum.tell(Event::Appended { end_offset: 1 }), Ok(vec![]));
    assert_eq!(
        quorum.tell(Event::Durable { end_offset: 1 }),
        Ok(vec![Action::HighWatermark { offset: 1 }, Action::BecomeLeader { epoch: 1 }])
    );
    assert_eq!(quorum.tell(Event::Appended { end_offset: 10 }), Ok(vec![]));
    assert_eq!(quorum.tell(Event::Durable { end_offset: 7 }), Ok(vec![Action::HighWatermark { offset: 7 }]));
    assert_eq!(quorum.tell(Event::Durable { end_offset: 7 }), Ok(vec![]));
    assert_eq!(
        quorum.tell(Event::Durable { end_offset: 10 }),
        Ok(vec![Action::HighWatermark { offset: 10 }])
    );
    assert_eq!(quorum.high_watermark(), Some(10));

    assert_eq!(quorum.tell(Event::Shutdown), Ok(vec![Action::Resign { epoch: 1 }]));
    assert_eq!(quorum.role(), Role::Resigned { epoch: 1 });
    assert_eq!(quorum.tell(Event::Durable { end_offset: 10 }), Ok(vec![]));
    assert_eq!(quorum.tell(Event::Shutdown), Ok(vec![]));
}

#[test]
fn who_led_an_epoch_never_leads_it_again() {
    let led = Some(election(4, Some(1), None));
    assert_eq!(static_quorum().tell(start(led, 20, 4)), Ok(elected(5)));
}

#[test]
fn a_vote_for_oneself_is_kept() {
    // The crash came between the vote and the leadership: nothing was written in epoch 5.
    for voted in [own_vote(), Some(ReplicaKey { id: 1, directory_id: None })] {
        let voted = Some(election(5, None, voted));
        assert_eq!(static_quorum().tell(start(voted, 20, 4)), Ok(elected(5)[1..].to_vec()));
    }
}

#[test]
fn a_vote_of_a_disk_that_is_gone_does_not_count() {
    let voted = Some(election(5, None, Some(ReplicaKey::new(1, Uuid([8; 16])))));
    assert_eq!(static_quorum().tell(start(voted, 20, 4)), Ok(elected(6)));
}

#[test]
fn the_log_knows_more_than_a_lost_quorum_state() {
    for election in [None, Some(election(2, Some(1), None))] {
        assert_eq!(static_quorum().tell(start(election, 20, 9)), Ok(elected(10)));
    }
}

#[test]
fn another_nodes_leadership_is_over_when_this_one_is_the_only_voter() {
    let other = Some(election(3, Some(2), None));
    assert_eq!(static_quorum().tell(start(other, 20, 3)), Ok(elected(4)));
}

#[test]
fn entries_of_older_epochs_are_committed_with_the_first_of_the_own() {
    let mut quorum = static_quorum();
    quorum.tell(start(Some(election(1, Some(1), None)), 20, 1)).expect("served");
    assert_eq!(quorum.tell(Event::Durable { end_offset: 20 }), Ok(vec![]));
    quorum.tell(Event::Appended { end_offset: 21 }).expect("served");
    assert_eq!(
        quorum.tell(Event::Durable { end_offset: 21 }),
        Ok(vec![Action::HighWatermark { offset: 21 }, Action::BecomeLeader { epoch: 2 }])
    );
}

#[test]
fn the_first_leader_of_a_dynamic_quorum_writes_the_voters_into_the_log() {
    let voters = VoterSet::new([node(DIRECTORY, 9093)]);
    let mut quorum = dynamic_quorum(node(DIRECTORY, 9093), voters.clone(), -1);
    let actions = quorum.tell(start(None, 0, 0)).expect("served");
    let version = KRaftVersionRecord { version: 0, k_raft_version: KRAFT_VERSION_1 };
    let records = vec![
        leader_change(),
        ControlRecord::KRaftVersion(version),
        ControlRecord::KRaftVoters(voters.to_record()),
    ];
    assert_eq!(actions[2], Action::AppendControl { epoch: 1, records });
    let Action::PersistElection { version, .. } = actions[0] else { panic!("{actions:?}") };
    assert_eq!(version, 1);
}

#[test]
fn voters_that_are_in_the_log_are_written_again_only_when_the_node_moved() {
    let voters = VoterSet::new([node(DIRECTORY, 9093)]);
    for (port, records) in [(9093, 1), (9999, 3)] {
        let mut quorum = dynamic_quorum(node(DIRECTORY, port), voters.clone(), 2);
        let actions = quorum.tell(start(None, 30, 1)).expect("served");
        let Action::AppendControl { records: appended, .. } = &actions[2] else { panic!("{actions:?}") };
        assert_eq!(appended.len(), records, "port {port}");
        assert_eq!(quorum.voters(), &VoterSet::new([node(DIRECTORY, port)]));
    }
}

#[test]
fn a_controller_that_is_no_static_voter_is_refused() {
    let voters = VoterSet::from_static("C", [(2, endpoint(9093)), (3, endpoint(9193))]);
    let mut quorum = Quorum::new(node(DIRECTORY, 9093), voters);
    let fault = QuorumFault::NotAVoter { voters: vec![2, 3], local: 1 };
    assert_eq!(quorum.tell(start(None, 0, 0)), Err(fault));
}

#[test]
fn a_replaced_disk_is_not_the_voter_it_was() {
    let voters = VoterSet::new([node(Uuid([8; 16]), 9093)]);
    let mut quorum = dynamic_quorum(node(DIRECTORY, 9093), voters.clone(), 2);
    let fault = quorum.tell(start(None, 30, 1)).expect_err("another disk voted");
    assert_eq!(fault, QuorumFault::UnknownDirectory { local: ReplicaKey::new(1, DIRECTORY), voters });
}

#[test]
fn a_newer_kraft_version_is_refused() {
    let mut quorum = static_quorum();
    let record = ControlRecord::KRaftVersion(KRaftVersionRecord { version: 0, k_raft_version: 2 });
    quorum.tell(Event::Loaded { offset: 0, record }).expect("only the start refuses");
    assert_eq!(quorum.tell(start(None, 1, 1)), Err(QuorumFault::UnsupportedKRaftVersion { version: 2 }));
}

#[test]
fn static_voters_step_back_when_the_log_has_its_own() {
    let mut quorum = static_quorum();
    assert_eq!(quorum.kraft_version(), KRAFT_VERSION_0);
    let voters = VoterSet::new([
        node(DIRECTORY, 9093),
        VoterNode { key: ReplicaKey::new(2, DIRECTORY), ..node(DIRECTORY, 1) },
    ]);
    let record = ControlRecord::KRaftVoters(voters.to_record());
    quorum.tell(Event::Loaded { offset: 5, record }).expect("only the start refuses");
    assert_eq!(quorum.voters(), &voters);
    assert_eq!(quorum.tell(start(None, 6, 1)), Ok(vec![]));
    assert_eq!(quorum.role(), Role::Unattached { epoch: 1 }, "it needs the vote of the other one");
}

#[test]
#[should_panic(expected = "log end went back")]
fn the_assigned_end_never_goes_back() {
    let mut quorum = static_quorum();
    quorum.tell(start(None, 5, 1)).expect("served");
    let _ = quorum.tell(Event::Appended { end_offset: 4 });
}

#[test]
#[should_panic(expected = "beyond log end")]
fn nothing_is_durable_that_was_not_appended() {
    let mut quorum = static_quorum();
    quorum.tell(start(None, 5, 1)).expect("served");
    let _ = quorum.tell(Event::Durable { end_offset: 6 });
}

#[test]
fn a_raised_kraft_version_moves_the_voters_into_the_log() {
    let mut quorum = static_quorum();
    quorum.tell(start(None, 0, 0)).expect("served");
    quorum.tell(Event::Appended { end_offset: 1 }).expect("served");
    quorum.tell(Event::Durable { end_offset: 1 }).expect("served");
    let actions = quorum.raise_kraft_version(1, Mono::ZERO).expect("the only voter supports it");
    let version = KRaftVersionRecord { version: 0, k_raft_version: 1 };
    let voters = VoterSet::new([node(DIRECTORY, 9093)]);
    let records = vec![ControlRecord::KRaftVersion(version), ControlRecord::KRaftVoters(voters.to_record())];
    assert_eq!(actions, [Action::AppendControl { epoch: 1, records }]);
    assert_eq!((quorum.kraft_version(), quorum.voters()), (1, &voters));
    // Version and voters are at the offsets 1 and 2: a snapshot that ends before them has neither.
    let (version, before) = quorum.at_snapshot(1);
    assert_eq!((version, before.voters().next().and_then(|voter| voter.key.directory_id)), (0, None));
    assert_eq!(quorum.at_snapshot(3), (1, &voters));
}

#[test]
fn a_copied_snapshot_replaces_what_the_log_said() {
    let mut quorum = static_quorum();
    let voters = VoterSet::new([node(DIRECTORY, 9093)]);
    let raised = ControlRecord::KRaftVersion(KRaftVersionRecord { version: 0, k_raft_version: 1 });
    for record in [raised.clone(), ControlRecord::KRaftVoters(voters.to_record())] {
        quorum.tell(Event::Loaded { offset: 5, record }).expect("only the start refuses");
    }
    let led = ElectionState { epoch: 3, leader_id: Some(2), voted: None, voter_ids: vec![] };
    let other = VoterNode { key: ReplicaKey::new(2, DIRECTORY), ..node(DIRECTORY, 1) };
    let both = VoterSet::new([node(DIRECTORY, 9093), other]);
    let record = ControlRecord::KRaftVoters(both.to_record());
    quorum.tell(Event::Loaded { offset: 7, record: record.clone() }).expect("only the start refuses");
    quorum.tell(start(Some(led), 20, 2)).expect("served");
    // The version was never committed, and the snapshot has none.
    let installed = quorum.tell(Event::Installed { end_offset: 10, control: vec![] });
    assert_eq!(installed, Ok(vec![Action::HighWatermark { offset: 10 }]));
    assert_eq!((quorum.kraft_version(), quorum.voters().len(), quorum.log_end()), (KRAFT_VERSION_0, 1, 10));
    quorum.tell(Event::Installed { end_offset: 30, control: vec![raised, record] }).expect("served");
    assert_eq!((quorum.kraft_version(), quorum.voters(), quorum.log_end()), (KRAFT_VERSION_1, &both, 30));
    assert_eq!(quorum.at_snapshot(30), (KRAFT_VERSION_1, &both));
}

#[test]
fn a_leader_that_sees_a_later_epoch_resigns_and_follows() {
    let mut quorum = static_quorum();
    quorum.tell(start(None, 0, 0)).expect("served");
    quorum.tell(Event::Appended { end_offset: 5 }).expect("served");
    quorum.tell(Event::Durable { end_offset: 3 }).expect("served");
    assert_eq!(quorum.tell(Event::LeaderSeen { epoch: 1, leader_id: Some(2) }), Ok(vec![]), "its own epoch");
    let persist = Action::PersistElection { election: election(2, Some(2), None), version: 0 };
    assert_eq!(
        quorum.tell(Event::LeaderSeen { epoch: 2, leader_id: Some(2) }),
        Ok(vec![Action::Resign { epoch: 1 }, persist])
    );
    assert_eq!(
        (quorum.role(), quorum.high_watermark()),
        (Role::Follower { epoch: 2, leader_id: 2 }, Some(3))
    );
    assert_eq!(quorum.tell(Event::Durable { end_offset: 5 }), Ok(vec![]), "only the leader can commit");
    quorum.tell(Event::Truncated { end_offset: 3 }).expect("served");
    quorum.tell(Event::Appended { end_offset: 4 }).expect("served");
    assert_eq!(
        quorum.tell(Event::CommittedByLeader { offset: 4 }),
        Ok(vec![Action::HighWatermark { offset: 4 }])
    );
}

fn observer() -> Quorum {
    let local = VoterNode { key: ReplicaKey::new(5, DIRECTORY), ..node(DIRECTORY, 1) };
    Quorum::observer(local, VoterSet::from_static("CONTROLLER", [(1, endpoint(9093))]))
}

#[test]
fn an_observer_follows_the_leader_that_a_response_names() {
    let mut quorum = observer();
    assert_eq!(quorum.tell(start(None, 10, 2)), Ok(vec![]));
    assert_eq!((quorum.role(), quorum.leader_id()), (Role::Unattached { epoch: 2 }, None));

    let led = ElectionState { epoch: 3, leader_id: Some(1), voted: None, voter_ids: vec![1] };
    let persist = Action::PersistElection { election: led, version: 0 };
    assert_eq!(quorum.tell(Event::LeaderSeen { epoch: 3, leader_id: Some(1) }), Ok(vec![persist]));
    assert_eq!(quorum.tell(Event::LeaderSeen { epoch: 2, leader_id: Some(9) }), Ok(vec![]), "earlier epoch");
    assert_eq!(quorum.tell(Event::LeaderSeen { epoch: 3, leader_id: Some(1) }), Ok(vec![]));
    assert_eq!((quorum.epoch(), quorum.leader_id(), quorum.is_leader()), (3, Some(1), false));

    // The leader's high watermark is above the observer's log end.
    let high_watermark = |offset| Ok(vec![Action::HighWatermark { offset }]);
    assert_eq!(quorum.tell(Event::CommittedByLeader { offset: 15 }), high_watermark(10));
    assert_eq!(quorum.tell(Event::Appended { end_offset: 15 }), Ok(vec![]));
    assert_eq!(quorum.tell(Event::CommittedByLeader { offset: 12 }), high_watermark(12));
    assert_eq!(quorum.tell(Event::CommittedByLeader { offset: 11 }), Ok(vec![]));

    quorum.tell(Event::LeaderSeen { epoch: 4, leader_id: None }).expect("served");
    assert_eq!((quorum.role(), quorum.leader_id()), (Role::Unattached { epoch: 4 }, None));
    // A new leader may have a lower high watermark at first.
    quorum.tell(Event::LeaderSeen { epoch: 5, leader_id: Some(2) }).expect("served");
    assert_eq!(quorum.tell(Event::CommittedByLeader { offset: 11 }), Ok(vec![]));
    assert_eq!(quorum.high_watermark(), Some(12));
}

#[test]
fn an_observer_restores_epoch_and_leader_from_quorum_state() {
    let mut quorum = observer();
    let led = ElectionState { epoch: 3, leader_id: Some(1), voted: None, voter_ids: vec![1] };
    quorum.tell(start(Some(led), 10, 2)).expect("served");
    assert_eq!((quorum.epoch(), quorum.leader_id(), quorum.high_watermark()), (3, Some(1), None));
    quorum.tell(Event::Truncated { end_offset: 7 }).expect("served");
    assert_eq!(quorum.log_end(), 7);
}

#[test]
#[should_panic(expected = "below the high watermark 10")]
fn truncating_committed_records_panics() {
    let mut quorum = observer();
    quorum.tell(start(None, 10, 2)).expect("served");
    quorum.tell(Event::LeaderSeen { epoch: 3, leader_id: Some(1) }).expect("served");
    quorum.tell(Event::CommittedByLeader { offset: 10 }).expect("served");
    let _ = quorum.tell(Event::Truncated { end_offset: 9 });
}

/// One of three voters that has no leader.
fn one_of_three() -> Quorum {
    let voters = VoterSet::from_static("C", [(1, endpoint(1)), (2, endpoint(2)), (3, endpoint(3))]);
    let mut quorum = Quorum::new(node(DIRECTORY, 1), voters);
    assert_eq!(quorum.tell(start(Some(election(4, None, None)), 10, 4)), Ok(vec![]));
    quorum
}
