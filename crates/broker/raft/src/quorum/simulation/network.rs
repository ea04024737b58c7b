//! A network that delays and loses messages, and is split for some time.

use std::rc::Rc;

use klamm_base::Mono;
use klamm_base::rng::Rng;

use super::log::{Record, Snapshot};
use super::{FAULTS_END, NODES, World};
use crate::{OffsetAndEpoch, ReplicaKey, VoteRequest, VoterChange};

pub enum Message {
    Vote {
        request: VoteRequest,
        /// A node with another disk than this one has no vote.
        voter: ReplicaKey,
    },
    Voted {
        epoch: i32,
        is_pre_vote: bool,
        is_granted: bool,
        leader: (i32, Option<i32>),
    },
    Begin {
        epoch: i32,
    },
    End {
        epoch: i32,
        rank: usize,
        successors: usize,
    },
    Fetch {
        replica: ReplicaKey,
        number: u64,
        epoch: i32,
        request: Fetch,
    },
    Fetched {
        number: u64,
        epoch: i32,
        response: Fetched,
    },
    NotLeader {
        number: u64,
        epoch: i32,
        leader_id: Option<i32>,
    },
    Change {
        epoch: i32,
        change: VoterChange,
    },
    /// The leader has accepted a change.
    Changed {
        epoch: i32,
    },
}

pub enum Fetch {
    /// The log from this end on.
    Log(OffsetAndEpoch),
    /// One part of a snapshot.
    Snapshot { id: OffsetAndEpoch, part: u64 },
}

pub enum Fetched {
    Records {
        from: usize,
        records: Vec<Record>,
        committed: Option<i64>,
    },
    /// The last common epoch, and its end.
    Diverging(OffsetAndEpoch),
    /// The follower must copy this snapshot.
    SnapshotId(OffsetAndEpoch),
    /// A part of a snapshot; the last one brings its content.
    Part {
        id: OffsetAndEpoch,
        part: u64,
        content: Option<Rc<Snapshot>>,
    },
    /// The leader has deleted the snapshot.
    NoSnapshot,
}

impl World {
    pub fn send(&mut self, from: i32, to: i32, message: Message) {
        let (side, end) = &self.split;
        let is_cut = self.now < *end && side.contains(&from) != side.contains(&to);
        let is_lost = is_cut || (self.now < FAULTS_END && self.rng.below(10) == 0);
        let delay_max = match self.now < FAULTS_END {
            true if self.rng.below(20) == 0 => 3_000_000,
            true => self.delay_max,
            false => 2_000,
        };
        let delay = self.rng.below(delay_max) + 100;
        if !is_lost {
            self.sent += 1;
            self.network.insert((Mono(self.now.0 + delay), self.sent), (from, to, message));
        }
    }

    /// Messages between two groups of controllers are lost for some time.
    pub fn split_network(&mut self) {
        let side = (1..=NODES).filter(|_| self.rng.below(2) == 0).collect();
        let end = Mono(self.now.0 + self.rng.below(6_000_000)).min(FAULTS_END);
        self.split = (side, end);
    }

    /// A controller refuses new connections for a moment. Some of its followers notice it.
    pub fn refuse_connections(&mut self, leader: i32) {
        for id in 1..=NODES {
            let follows = self.controller(id).quorum.leader_id() == Some(leader) && id != leader;
            if follows && self.controller(id).is_alive() && self.rng.below(2) == 0 {
                self.step(id, crate::Event::Unreachable { voter_id: leader });
            }
        }
    }
}
