//! Takes replicas that cannot be read out of the ISR, so that empty ones can replace them.
//!
//! | [`Repair`] | On | Next |
//! |---|---|---|
//! | None | the other replicas can do without it; or it leads, and a read has failed again | Paused |
//! | Paused | the leader has answered all earlier fetches | Leaving; the replica is reported as LOST |
//! | Leaving | the metadata has it as LOST | Replaced or None, see [`Replica::take_repair`] |
//! | Paused, Leaving | [`ATTEMPT_MS`] have passed, or a fetch has failed | None |
//!
//! A leader proposes a follower for the ISR when it fetches, and must not do so because of records that the follower is
//! about to give up. The report follows the last such fetch and raises the partition epoch, so the controller refuses all
//! earlier proposals.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use klamm_base::{Mono, TopicIdPartition};
use klamm_log::LogFault;
use klamm_metadata::directory_id::LOST;
use klamm_node_data::partitions::directory::CHECK_MS;
use klamm_node_data::partitions::{Directory, Partition, Repair};
use klamm_node_host::events::DiskEvent;

use super::hand_over::Replica;
use super::replicas::Misplaced;
use crate::broker::Broker;

/// Maximum duration of an attempt. Producers with acks=all wait for a follower until it has left the ISR.
const ATTEMPT_MS: i64 = 5_000;
/// Minimum time between two attempts, and two lines in the log: the other replicas may be damaged too.
const RETRY_MS: i64 = 300_000;

/// The damaged replicas that wait to be copied again.
#[derive(Default)]
pub struct Repairs {
    damaged: BTreeMap<TopicIdPartition, Damaged>,
    unreadable: BTreeMap<TopicIdPartition, Unreadable>,
    /// When a failed read of each replica was last logged.
    logged: BTreeMap<TopicIdPartition, Mono>,
    /// Each is replaced at most once, because every repair leaves a copy on a disk that may be failing.
    replaced: BTreeSet<TopicIdPartition>,
}

#[derive(Default)]
struct Damaged {
    partition: Weak<Partition>,
    /// When the last attempt began.
    attempted: Option<Mono>,
    /// A read has failed since then.
    has_new_fault: bool,
}

/// The last failed read of a replica that was logged.
struct Unreadable {
    partition: Weak<Partition>,
    at: Mono,
    /// The base offset of the segment with invalid content; `None` after an error of the disk, which may pass.
    segment: Option<i64>,
    event: DiskEvent,
}

impl Repairs {
    /// The replicas that still have a damaged segment, or whose reads have failed lately.
    pub fn unreadable(&mut self, now: Mono) -> Vec<(Arc<Partition>, DiskEvent)> {
        let mut found = Vec::new();
        self.unreadable.retain(|_, read| {
            let lasts = |partition: &Arc<Partition>| match read.segment {
                Some(base_offset) => partition.has_segment(base_offset),
                None => partition.view().is_some() && now < read.at.plus_ms(2 * RETRY_MS),
            };
            let Some(partition) = read.partition.upgrade().filter(lasts) else { return false };
            found.push((partition, read.event.clone()));
            true
        });
        found
    }

    /// Takes and logs the failed reads of a directory.
    pub fn note_failed_reads(&mut self, broker: &Broker, directory: &Directory, now: Mono) {
        self.logged.retain(|_, at| now < at.plus_ms(RETRY_MS));
        let failed = std::mem::take(&mut *directory.failed_reads.lock());
        for (id, fault) in failed {
            let partition = broker.replicas.partitions.by_id(id.topic_id, id.partition);
            let Some(partition) = partition.filter(|_| !self.logged.contains_key(&id)) else { continue };
            self.logged.insert(id, now);
            let dir = directory.path().to_owned();
            let segment = damaged_segment(&fault);
            let event = DiskEvent::Unreadable { dir, partition: partition.name(), fault };
            broker.common.log(event.clone());
            self.unreadable
                .insert(id, Unreadable { partition: Arc::downgrade(&partition), at: now, segment, event });
            let damaged = self.damaged.entry(id).or_default();
            damaged.partition = Arc::downgrade(&partition);
            damaged.has_new_fault = true;
        }
    }

    /// Begins and continues attempts. Returns when the next call is due at the latest.
    pub fn advance(&mut self, broker: &Broker, now: Mono, reports: &mut Vec<Misplaced>) -> Mono {
        let image = broker.common.image.get();
        let mut next = Mono::NEVER;
        if !image.record_options().metadata_version.is_directory_assignment_supported() {
            self.damaged.clear();
        }
        self.damaged.retain(|id, damaged| {
            let partition = damaged.partition.upgrade().filter(|it| it.view().is_some());
            let Some((partition, registration)) =
                partition.zip(image.topics.partition(id.topic_id, id.partition))
            else {
                // The replica was replaced, moved or deleted.
                self.replaced.extend(damaged.attempted.map(|_| *id));
                return false;
            };
            let replica = Replica { node_id: broker.common.node_id, partition: &partition, registration };
            if damaged.advance(broker, replica, !self.replaced.contains(id), now) {
                reports.push(Misplaced { partition: *id, directory: LOST, is_repeated: false });
            }
            if partition.repair() != Repair::None {
                next = now.plus_ms(CHECK_MS);
            }
            true
        });
        next
    }
}

/// The files of a segment are named after its base offset.
fn damaged_segment(fault: &LogFault) -> Option<i64> {
    let LogFault::Malformed { path, .. } = fault else { return None };
    path.file_stem()?.to_str()?.parse().ok()
}

impl Damaged {
    /// Returns whether the replica must be reported as LOST.
    fn advance(&mut self, broker: &Broker, replica: Replica<'_>, may_replace: bool, now: Mono) -> bool {
        let partition = replica.partition;
        let fetchers = &broker.replicas.fetchers;
        let has_passed = |ms| self.attempted.is_none_or(|at| at.plus_ms(ms) <= now);
        let must_hand_over = self.has_new_fault && replica.registration.leader == replica.node_id;
        let timeout_ms = i64::from(broker.common.settings().replication.socket_timeout_ms);
        // A fetch without a response may still reach the leader.
        let is_certain =
            || fetchers.last_failure(partition.id).is_none_or(|at| at.plus_ms(2 * timeout_ms) <= now);
        if partition.repair() != Repair::None {
            if has_passed(ATTEMPT_MS) || !is_certain() {
                partition.set_repair(Repair::None);
            }
        } else if has_passed(RETRY_MS)
            && is_certain()
            && replica.may_leave()
            && (must_hand_over || (may_replace && replica.is_replaceable()))
            && broker.common.controller_channel.is_known()
        {
            self.attempted = Some(now);
            self.has_new_fault = false;
            partition.set_repair(Repair::Paused);
            fetchers.begin_draining(partition.id);
        }
        let leaves =
            partition.repair() == Repair::Paused && fetchers.is_drained(partition.id) && is_certain();
        if leaves {
            partition.set_repair(Repair::Leaving { may_replace });
        }
        leaves
    }
}
