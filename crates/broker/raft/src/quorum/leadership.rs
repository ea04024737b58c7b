//! The beginning and the end of a leadership.

use klamm_base::Mono;

use super::followers::Followers;
use super::{Quorum, Role};
use crate::records::{KRaftVersionRecord, LeaderChangeMessage, leader_change_message};
use crate::{Action, ControlRecord, KRAFT_VERSION_1, ToControllers};

impl Quorum {
    pub(super) fn become_leader(&mut self, now: Mono) -> Vec<Action> {
        let Role::Candidate { epoch } = self.role else { panic!("leader from {:?}", self.role) };
        debug_assert!(
            self.count(true) > self.voters().len() / 2,
            "invariant 54: {} of {} voters have elected the leader of epoch {epoch}",
            self.count(true),
            self.voters().len()
        );
        self.role = Role::Leader { epoch, epoch_start_offset: self.log_end, high_watermark: None };
        self.voted = None;
        self.resign_at = Mono::NEVER;
        self.followers = Followers::new(self.timeouts.fetch_ms, now);
        self.count_voters(now);
        self.reported = self.voters().with(&self.local);
        let records = self.start_of_epoch_records();
        let mut actions = Vec::from_iter(self.persist());
        actions.push(self.append_control(records, now));
        actions.extend(self.announce(now));
        actions
    }

    /// LeaderChange. At kraft.version 1 also version and voters, if the log does not contain them yet, or the address of
    /// this voter has changed.
    fn start_of_epoch_records(&self) -> Vec<ControlRecord> {
        let voter = |voter_id: i32| leader_change_message::Voter { voter_id, ..Default::default() };
        let mut records = vec![ControlRecord::LeaderChange(LeaderChangeMessage {
            version: 0,
            leader_id: self.local.key.id,
            voters: self.voters().voter_ids().map(voter).collect(),
            granting_voters: self.votes.granting().map(voter).collect(),
        })];
        let never_logged = self.partition.voters_offset() == Some(-1);
        if self.kraft_version() == KRAFT_VERSION_1
            && (never_logged || self.voters().needs_update(&self.local))
        {
            let version = KRaftVersionRecord { version: 0, k_raft_version: KRAFT_VERSION_1 };
            records.push(ControlRecord::KRaftVersion(version));
            records.push(ControlRecord::KRaftVoters(self.reported.to_record()));
        }
        records
    }

    /// Ends the leadership, if this replica is the leader.
    pub(super) fn leave_leadership(&mut self) -> Vec<Action> {
        let Role::Leader { epoch, high_watermark, .. } = self.role else { return Vec::new() };
        self.committed = high_watermark.or(self.committed);
        self.role = Role::Resigned { epoch };
        vec![Action::Resign { epoch }]
    }

    /// The same; the other voters are notified which of them should lead next.
    pub(super) fn resign(&mut self, now: Mono) -> Vec<Action> {
        let mut actions = self.leave_leadership();
        if let Role::Resigned { epoch } = self.role
            && !actions.is_empty()
        {
            self.deadline = self.election_deadline(now);
            let successors = self.followers.by_end();
            if !successors.is_empty() {
                actions.push(Action::Send(ToControllers::EndEpoch { epoch, successors }));
            }
        }
        actions
    }
}
