//! Several controllers with simulated disks and a network that loses messages and is split for some time, driven by one
//! seed. Controllers write snapshots and copy them, voters are added and removed, and disks are lost, one at a time.
//!
//! Checked after every step: an epoch has one leader, a majority has what it commits, a committed record stays what it is, a
//! snapshot stands for the committed records, and the voters are those that the committed records give. At the end, without
//! faults, there is a leader that commits, and all controllers follow it.
//!
//! * [`controller`] – a process and its disk; [`log`] – log and snapshots on the disk; [`network`] – messages
//! * [`copying`] – fetches of log and snapshots; [`administrator`] – removes voters
//! * [`committed`] – the checks of records, snapshots and voters
//! * [`unreachable`] – leaders whose connections are refused

mod administrator;
mod committed;
mod controller;
mod copying;
mod log;
mod network;
mod unreachable;

use std::collections::BTreeMap;

use klamm_base::Mono;
use klamm_base::rng::{Rng, SeededRng};
use klamm_testing::random::seeds_from;

use self::administrator::Removal;
use self::committed::Committed;
use self::controller::{Controller, first_voters, static_voters};
use self::network::{Fetch, Message};
use crate::{
    Action, ControlRecord, Event, KRAFT_VERSION_0, KRAFT_VERSION_1, RaftLog, Role, ToControllers,
    VoteRequest, VoterChange, VoterSet,
};

const NODES: i32 = 4;
const FAULTS_END: Mono = Mono(60_000_000);
/// The leader stops at this time and is not started again.
const LEADER_END: Mono = Mono(75_000_000);
const END: Mono = Mono(85_000_000);

/// Numbers of events that a simulation must contain.
#[derive(Clone, Copy, Debug, Default)]
struct Marks {
    /// Voters added, removed or updated.
    changes: u64,
    /// Confirmed removals.
    removals: u64,
    lost_disks: u64,
    /// Those of them that static voters have lost, which keep their votes.
    lost_static_disks: u64,
    /// Higher levels of `kraft.version`, committed or not.
    raised: u64,
    /// Snapshots written by a controller of its own log.
    written: u64,
    /// Copied snapshots.
    installed: u64,
    /// Processes that have ended between the write of a copied snapshot and the restart of the log.
    cut_installs: u64,
}

struct World {
    rng: SeededRng,
    now: Mono,
    /// The controllers in order of their ids, which begin at 1.
    controllers: Vec<Controller>,
    /// Messages in flight with sender and recipient, by time of arrival and number.
    network: BTreeMap<(Mono, u64), (i32, i32, Message)>,
    sent: u64,
    /// Controllers on one side of a split network, and the end of the split.
    split: (Vec<i32>, Mono),
    /// Maximum delay of most messages in microseconds. On a slow network, there are several candidates in one epoch.
    delay_max: u64,
    /// Mean time in milliseconds between two crashes of a controller.
    ms_per_crash: u64,
    /// Mean time in milliseconds between two splits of the network.
    ms_per_split: u64,
    /// Mean time in milliseconds between two removals of voters.
    ms_per_removal: u64,
    /// Mean time in milliseconds between two records of the leader.
    ms_per_record: u64,
    split_at: Mono,
    removal_at: Mono,
    /// Maximum time in milliseconds between two snapshots of a controller.
    ms_per_snapshot: u64,
    /// Number of responses that a snapshot needs.
    snapshot_parts: u64,
    leaders: BTreeMap<i32, i32>,
    committed: Committed,
    /// Number of appended records.
    appended: u64,
    /// Control records by the number of their record.
    control: BTreeMap<u64, ControlRecord>,
    removal: Option<Removal>,
    /// A controller has lost its disk, and is no voter again yet.
    lost: Option<i32>,
    marks: Marks,
}

impl World {
    fn new(seed: u64) -> World {
        let mut rng = SeededRng::new(seed);
        let (committed, static_voters) = match rng.below(4) {
            0 => (Committed::new(KRAFT_VERSION_0, static_voters()), static_voters()),
            _ => (Committed::new(KRAFT_VERSION_1, first_voters()), VoterSet::default()),
        };
        World {
            controllers: (1..=NODES).map(|id| Controller::new(id, static_voters.clone())).collect(),
            split: (Vec::new(), Mono::ZERO),
            delay_max: 2_000 << rng.below(8),
            ms_per_crash: 2_000 << rng.below(5),
            ms_per_split: 1_000 << rng.below(5),
            ms_per_removal: 500 << rng.below(5),
            ms_per_record: 8 << rng.below(4),
            split_at: Mono::ZERO,
            removal_at: Mono::ZERO,
            ms_per_snapshot: 500 << rng.below(8),
            snapshot_parts: 1 << rng.below(6),
            rng,
            now: Mono::ZERO,
            network: BTreeMap::new(),
            sent: 0,
            leaders: BTreeMap::new(),
            committed,
            appended: 0,
            control: BTreeMap::new(),
            removal: None,
            lost: None,
            marks: Marks::default(),
        }
    }

    fn controller(&mut self, id: i32) -> &mut Controller {
        &mut self.controllers[id as usize - 1]
    }

    fn step(&mut self, id: i32, event: Event) {
        let now = self.now;
        let actions = self.controller(id).quorum.step(event, now).expect("a controller that can start");
        self.carry_out(id, actions);
    }

    fn carry_out(&mut self, id: i32, actions: Vec<Action>) {
        for action in actions {
            match action {
                Action::PersistElection { election, .. } => {
                    if election.leader_id == Some(id) {
                        let other = self.leaders.insert(election.epoch, id);
                        let epoch = election.epoch;
                        assert!(other.is_none(), "epoch {epoch} has the leaders {other:?} and {id}");
                    }
                    self.controller(id).election = Some(election);
                }
                Action::AppendControl { epoch, records } => {
                    for record in records {
                        self.control.insert(self.appended + 1, record);
                        self.append(id, epoch);
                    }
                }
                Action::HighWatermark { offset } => {
                    self.check_committed(id, offset as usize);
                    if self.controller(id).quorum.is_leader() {
                        self.check_majority(id, offset as usize);
                        self.respond_to_administrator(id, offset);
                    }
                }
                Action::Send(ToControllers::AskForVotes { epoch, is_pre_vote, voters }) => {
                    let own = self.controller(id);
                    let request =
                        VoteRequest { candidate: own.key(), epoch, end: own.log.end(), is_pre_vote };
                    for to in voters {
                        let voter = self.controller(id).quorum.voters().get(to).expect("a voter").key;
                        self.send(id, to, Message::Vote { request, voter });
                    }
                }
                Action::Send(ToControllers::BeginEpoch { epoch, voters }) => {
                    voters.into_iter().for_each(|to| self.send(id, to, Message::Begin { epoch }));
                }
                Action::Send(ToControllers::EndEpoch { epoch, successors }) => {
                    let count = successors.len();
                    for (rank, to) in successors.into_iter().enumerate() {
                        self.send(id, to, Message::End { epoch, rank, successors: count });
                    }
                }
                Action::Send(ToControllers::AskLeader { epoch, change }) => {
                    if let Some(leader) = self.controller(id).quorum.leader_id() {
                        self.send(id, leader, Message::Change { epoch, change });
                    }
                }
                Action::BecomeLeader { .. } | Action::Resign { .. } => {}
            }
        }
    }

    fn append(&mut self, id: i32, epoch: i32) {
        self.appended += 1;
        let (record, sync_at) = ((epoch, self.appended), Mono(self.now.0 + self.rng.below(8_000)));
        let controller = self.controller(id);
        controller.log.append(record);
        controller.sync_at = controller.sync_at.min(sync_at);
        let end_offset = controller.log.end_offset() as i64;
        self.step(id, Event::Appended { end_offset });
    }

    fn sync(&mut self, id: i32) {
        let controller = self.controller(id);
        controller.log.sync();
        controller.sync_at = Mono::NEVER;
        let end_offset = controller.log.end_offset() as i64;
        self.step(id, Event::Durable { end_offset });
    }

    fn deliver(&mut self, from: i32, to: i32, message: Message) {
        let now = self.now;
        if !self.controller(to).is_alive() {
            if matches!(message, Message::Vote { .. }) && self.controller(from).is_alive() {
                self.step(from, Event::Unreachable { voter_id: to });
            }
            return;
        }
        let (epoch, leader_id) = (self.controller(to).quorum.epoch(), self.controller(to).quorum.leader_id());
        match message {
            Message::Vote { request, voter } => {
                let controller = self.controller(to);
                if !voter.is_same(&controller.key()) {
                    return;
                }
                let end = controller.log.end();
                let (actions, answer) = controller.quorum.vote(&request, end, now);
                let leader = (controller.quorum.epoch(), controller.quorum.leader_id());
                self.carry_out(to, actions);
                let (epoch, is_pre_vote, is_granted) =
                    (request.epoch, request.is_pre_vote, answer == Ok(true));
                self.send(to, from, Message::Voted { epoch, is_pre_vote, is_granted, leader });
            }
            Message::Voted { epoch, is_pre_vote, is_granted, leader } => {
                self.step(to, Event::LeaderSeen { epoch: leader.0, leader_id: leader.1 });
                self.step(to, Event::VoterAnswered { voter_id: from, epoch: leader.0 });
                if leader.1 == Some(from) {
                    self.step(to, Event::LeaderAnswered { epoch: leader.0, leader_id: from });
                }
                self.step(to, Event::Voted { voter_id: from, epoch, is_pre_vote, is_granted });
            }
            Message::Begin { epoch } => self.step(to, Event::LeaderSeen { epoch, leader_id: Some(from) }),
            Message::End { epoch, rank, successors } => {
                self.step(to, Event::LeaderResigned { epoch, leader_id: from, rank, successors });
            }
            Message::Fetch { replica, number, epoch: asked, request } => {
                if let Fetch::Log(end) = request {
                    self.controller(to).quorum.hear_fetch(replica.id, asked, end);
                }
                if !self.controller(to).quorum.is_leader() || asked != epoch {
                    return self.send(to, from, Message::NotLeader { number, epoch, leader_id });
                }
                let response = self.respond(to, replica, &request);
                self.send(to, from, Message::Fetched { number, epoch, response });
            }
            Message::Fetched { number, epoch: of, response } => {
                if number == self.controller(to).fetch {
                    self.step(to, Event::LeaderSeen { epoch: of, leader_id: Some(from) });
                    // A prospective voter also applies it.
                    if of == self.controller(to).quorum.epoch() {
                        self.apply(to, from, response);
                    }
                }
            }
            Message::NotLeader { number, epoch, leader_id } => {
                if number == self.controller(to).fetch {
                    self.controller(to).copying = None;
                }
                self.step(to, Event::LeaderSeen { epoch, leader_id });
            }
            Message::Change { epoch: of, change } => {
                let is_late = matches!(&change, VoterChange::Add(node) if self.is_late(to, node));
                // After a refusal, the controller asks again.
                if of == epoch && !is_late && self.change_voters(to, &change).is_ok() {
                    self.send(to, from, Message::Changed { epoch });
                }
            }
            Message::Changed { epoch } => self.step(to, Event::Reported { epoch }),
        }
    }

    /// Runs the timers of a controller.
    fn advance(&mut self, id: i32) {
        let now = self.now;
        if !self.controller(id).is_alive() {
            return self.start(id);
        }
        if self.controller(id).crash_at <= now {
            return self.crash(id);
        }
        if self.controller(id).quorum.next_deadline() <= now {
            self.step(id, Event::Tick);
        }
        let key = self.controller(id).key();
        // A leader that knows only the old directory of a static voter would write that into the log.
        let quorum = &self.controller(id).quorum;
        let is_known = quorum.has_reported || quorum.kraft_version() == KRAFT_VERSION_1;
        let is_back = is_known && !quorum.has_amnesia();
        if self.lost == Some(id) && is_back && self.committed.voters_before(i64::MAX).is_voter(&key) {
            self.lost = None;
        }
        if self.controller(id).snapshot_at <= now {
            self.write_snapshot(id);
        }
        let (fetch_at, append_at) = (self.controller(id).fetch_at, self.controller(id).append_at);
        match self.controller(id).quorum.role() {
            Role::Leader { epoch, high_watermark, .. } => {
                if append_at <= now {
                    self.controller(id).append_at = Mono(now.0 + self.rng.below(2_000 * self.ms_per_record));
                    if high_watermark.is_some() {
                        self.append(id, epoch);
                    }
                }
                if self.controller(id).sync_at <= now {
                    self.sync(id);
                }
            }
            Role::Follower { .. } | Role::Unattached { .. } if fetch_at <= now => self.fetch(id),
            _ => {}
        }
    }

    fn disturb_network(&mut self) {
        self.split_at = self.within(2 * self.ms_per_split);
        // Also while it runs.
        let id = 1 + self.rng.below(NODES as u64) as i32;
        self.refuse_connections(id);
        self.split_network();
    }

    /// The leader stops and is not started again: the others must elect the next one.
    fn end_leader(&mut self) {
        let Some(leader) = self.leader() else { return };
        if self.rng.below(2) == 0 {
            self.step(leader, Event::Shutdown);
        }
        self.controller(leader).dead_until = Some(Mono::NEVER);
        self.refuse_connections(leader);
    }

    /// Moves the clock to the next event, and lets it happen.
    fn pass_time(&mut self, end: Mono) {
        let message_at = self.network.first_key_value().map_or(Mono::NEVER, |(key, _)| key.0);
        let request_at = self.removal.map_or(self.removal_at, |removal| removal.retry_at);
        let own = self.controllers.iter().map(Controller::next_at);
        let next = own.chain([message_at, request_at, self.split_at]).min().unwrap_or(end);
        self.now = Mono(next.0.max(self.now.0 + 50)).min(end);
        while let Some(arrival) = self.network.first_entry().filter(|first| first.key().0 <= self.now) {
            let (from, to, message) = arrival.remove();
            self.deliver(from, to, message);
        }
        for id in 1..=NODES {
            if self.controller(id).next_at() <= self.now {
                self.advance(id);
            }
        }
        if request_at <= self.now {
            self.administer();
        }
        if self.split_at <= self.now {
            self.disturb_network();
        }
    }

    fn run_until(&mut self, end: Mono) {
        while self.now < end {
            self.pass_time(end);
        }
    }

    fn run(mut self) -> Marks {
        self.run_until(LEADER_END);
        self.end_leader();
        self.run_until(LEADER_END.plus_ms(5_000));
        let before_end = self.committed.len();
        self.run_until(END);
        assert!(
            self.committed.len() > before_end,
            "nothing is committed in the last seconds without faults: {:#?}",
            self.controllers
        );
        let alive: Vec<&Controller> = self.controllers.iter().filter(|it| it.is_alive()).collect();
        assert_eq!(alive.iter().filter(|it| it.quorum.is_leader()).count(), 1);
        for controller in alive {
            let high_watermark = controller.quorum.high_watermark().unwrap_or(0);
            assert!(high_watermark >= before_end as i64, "{} is late: {high_watermark}", controller.key());
        }
        assert!(self.marks.changes > 0, "no voter was added or removed");
        self.marks
    }
}

#[test]
fn epochs_have_one_leader_and_committed_records_stay_randomized() {
    let mut sum = Marks::default();
    for seed in seeds_from("KLAMM_RAFT_SEEDS", 0..30) {
        let marks = World::new(seed).run();
        sum.changes += marks.changes;
        sum.removals += marks.removals;
        sum.lost_disks += marks.lost_disks;
        sum.lost_static_disks += marks.lost_static_disks;
        sum.raised += marks.raised;
        sum.written += marks.written;
        sum.installed += marks.installed;
        sum.cut_installs += marks.cut_installs;
    }
    println!("{sum:?}");
    let Marks { changes, removals, lost_disks, lost_static_disks, raised, written, installed, cut_installs } =
        sum;
    let is_ordinary = std::env::var_os("KLAMM_RAFT_SEEDS").is_none();
    let counts = [changes, removals, lost_disks, lost_static_disks, raised, written, installed, cut_installs];
    assert!(!is_ordinary || !counts.contains(&0), "the seeds do not contain all events: {sum:?}");
}
