//! Fetches of the log and of snapshots, and their responses. The steps are those of a node (`klamm-node`, `raft_client`).

use std::rc::Rc;

use klamm_base::rng::Rng;

use super::controller::Copying;
use super::log::{Record, Snapshot};
use super::network::{Fetch, Fetched, Message};
use super::{FAULTS_END, NODES, World};
use crate::{CopyStep, Event, OffsetAndEpoch, RaftLog, ReplicaKey};

/// Time between two fetches in milliseconds.
const FETCH_MS: i64 = 50;

impl World {
    /// Sends the next fetch to the leader, or to any controller to find the leader.
    pub fn fetch(&mut self, id: i32) {
        let to = match self.controller(id).quorum.leader_id() {
            Some(leader_id) => leader_id,
            None => 1 + self.rng.below(NODES as u64) as i32,
        };
        let now = self.now;
        let controller = self.controller(id);
        controller.fetch_at = now.plus_ms(FETCH_MS);
        if to == id || !controller.quorum.copies() {
            return;
        }
        controller.fetch += 1;
        controller.copying = controller.copying.filter(|copying| copying.leader_id == to);
        let request = match controller.copying {
            Some(Copying { id, parts, .. }) => Fetch::Snapshot { id, part: parts },
            None => Fetch::Log(controller.log.end()),
        };
        let (replica, number, epoch) = (controller.key(), controller.fetch, controller.quorum.epoch());
        self.send(id, to, Message::Fetch { replica, number, epoch, request });
    }

    /// The response of a leader.
    pub fn respond(&mut self, leader: i32, replica: ReplicaKey, request: &Fetch) -> Fetched {
        match *request {
            Fetch::Log(end) => match self.controller(leader).log.next_step(end) {
                CopyStep::Truncate(common) => Fetched::Diverging(common),
                CopyStep::Snapshot(id) => Fetched::SnapshotId(id),
                CopyStep::Records => {
                    self.step(leader, Event::Fetched { replica, end_offset: end.offset });
                    let (from, controller) = (end.offset as usize, self.controller(leader));
                    let records = controller.log.from(from).to_vec();
                    Fetched::Records { from, records, committed: controller.quorum.high_watermark() }
                }
            },
            Fetch::Snapshot { id, part } => {
                self.step(leader, Event::Fetched { replica, end_offset: 0 });
                let Some(snapshot) = self.controller(leader).log.snapshot(id) else {
                    return Fetched::NoSnapshot;
                };
                let is_last = part + 1 >= self.snapshot_parts;
                Fetched::Part { id, part, content: is_last.then_some(snapshot) }
            }
        }
    }

    /// Applies a response to the last fetch of a follower.
    pub fn apply(&mut self, id: i32, leader_id: i32, response: Fetched) {
        match response {
            Fetched::Records { from, records, committed } => {
                if from == self.controller(id).log.end_offset() && !records.is_empty() {
                    self.append_copied(id, records);
                    self.sync(id);
                }
                if let Some(offset) = committed {
                    self.step(id, Event::CommittedByLeader { offset });
                }
            }
            Fetched::Diverging(common) => {
                let controller = self.controller(id);
                let end_offset = controller.log.truncation_offset(common);
                controller.log.truncate(end_offset as usize);
                controller.checked = controller.checked.min(end_offset as usize);
                self.step(id, Event::Truncated { end_offset });
            }
            Fetched::SnapshotId(snapshot) => {
                self.controller(id).copying = Some(Copying { leader_id, id: snapshot, parts: 0 });
            }
            Fetched::Part { id: snapshot, part, content } => {
                let expected = Copying { leader_id, id: snapshot, parts: part };
                if self.controller(id).copying == Some(expected) {
                    self.controller(id).copying = Some(Copying { parts: part + 1, ..expected });
                    if let Some(content) = content {
                        return self.install(id, snapshot, content);
                    }
                }
            }
            Fetched::NoSnapshot => self.controller(id).copying = None,
        }
        self.step(id, Event::LeaderResponded);
    }

    /// Replaces the log by a copied snapshot. Sometimes the process ends when only the snapshot is written.
    fn install(&mut self, id: i32, snapshot: OffsetAndEpoch, content: Rc<Snapshot>) {
        let control = content.control.clone();
        let controller = self.controller(id);
        controller.copying = None;
        controller.log.add_snapshot(snapshot, content);
        if self.now < FAULTS_END && self.rng.below(4) == 0 {
            self.marks.cut_installs += 1;
            return self.crash(id);
        }
        let controller = self.controller(id);
        controller.log.restart_at_snapshot();
        controller.checked = snapshot.offset as usize;
        self.marks.installed += 1;
        self.check_snapshot(id);
        self.step(id, Event::Installed { end_offset: snapshot.offset, control });
        self.step(id, Event::LeaderResponded);
    }

    /// Appends copied records, and applies the control records among them.
    fn append_copied(&mut self, id: i32, records: Vec<Record>) {
        for record in records {
            let log = &mut self.controller(id).log;
            let offset = log.end_offset() as i64;
            log.append(record);
            self.step(id, Event::Appended { end_offset: offset + 1 });
            if let Some(record) = self.control.get(&record.1).cloned() {
                self.step(id, Event::Loaded { offset, record });
            }
        }
    }
}
