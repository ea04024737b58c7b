//! One share partition during one leadership of this broker, with the requests that wait for it.
//!
//! ```text
//! from      on                                                          to
//! -         the first request, or an announcement                       Loading
//! Loading   the coordinator has returned the state                      Active
//! Active    the group's last session on this broker ends                Active, and needs validation
//! any       another broker leads, a read or write of the state fails    Gone
//! Active    an administrator has reset or deleted the state             Gone
//! ```
//!
//! An administrator may change the state of a group without members, and the leaders only learn about that a moment
//! later. So after the group's last session, a share partition is validated: it is compared with the state of
//! the coordinator.

use std::collections::VecDeque;
use std::sync::Arc;

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::share::SharePartitionKey;
use klamm_coordinator::share::partition::{ReadPlan, ScanRequest, SharePartition};
use klamm_node_host::waiting::gather::{Gather, Wakes};

use super::upcoming::Upcoming;

/// A share partition that this broker leads.
pub struct LeaderShare {
    pub key: SharePartitionKey,
    pub topic: Arc<str>,
    /// Leader epoch in which the leadership began.
    pub led_since: i32,
    /// Change it only with [`super::Shares::change`].
    pub state: Mutex<LeaderState>,
    pub upcoming: Mutex<Upcoming>,
}

pub enum Phase {
    Loading,
    Active(Box<SharePartition>),
    /// The share partition was dropped. Requests that still refer to it get this error.
    Gone(ErrorCode),
}

/// What the lock of a [`LeaderShare`] protects.
pub struct LeaderState {
    pub phase: Phase,
    /// The leader epoch with which the state was read.
    pub leader_epoch: Option<i32>,
    /// An administrator may have changed the state at the coordinator, so no record is delivered until it is
    /// read again.
    pub needs_validation: bool,
    /// Number of calls of [`LeaderState::invalidate`]. A read that began before the last call validates
    /// nothing.
    pub invalidations: u64,
    /// All waiting requests must continue, because a validation has become necessary or has ended.
    pub wakes_all: bool,
    /// Whether a task reads the state from the coordinator.
    pub is_loading: bool,
    /// Whether a task reads the log ahead.
    pub is_scanning: bool,
    /// Whether a task writes dead letters.
    pub writes_dead_letters: bool,
    pub watch: Watch,
    /// When the upkeep visits the share partition next; `Mono::ZERO` means at once.
    pub visit_at: Mono,
    /// Requests that wait for a write. One of them begins the next write.
    pub committers: Vec<Arc<Gather>>,
    /// Waiting fetches, the oldest first. Only the first one is woken, and it wakes the next one if records
    /// are left.
    fetches: VecDeque<Arc<Gather>>,
    /// Fetches that wait for a number of bytes, and may leave records to others. All are woken.
    min_bytes_fetches: Vec<Arc<Gather>>,
    ends: Ends,
    /// The memory of the index, as far as it is counted in the total of the broker.
    pub(super) index_bytes: usize,
}

/// What the rounds remember about a share partition.
#[derive(Default)]
pub struct Watch {
    /// The value of `Partition::compactions` up to which the index is verified.
    pub compactions: u64,
    /// The retention of the topic in the last round; `None` if it had none.
    pub retention_ms: Option<i64>,
    /// The last attempt to read ahead has failed.
    pub is_unreadable: bool,
    /// Only known without an index.
    pub oldest: Option<Oldest>,
    /// The numbers of expired records and of flawed times that the log has reported.
    pub expired: i64,
    pub flawed: i64,
    /// The log gets no further line before the first time, and none about a limit before the second one.
    pub quiet_until: Mono,
    pub limit_quiet_until: Mono,
}

/// The first available record, and the timestamp of its batch.
#[derive(Clone, Copy)]
pub struct Oldest {
    pub offset: i64,
    pub timestamp: i64,
}

/// The offsets of the partition up to which consumers may read (invariant 9).
#[derive(Clone, Copy)]
struct Ends {
    high_watermark: i64,
    last_stable: i64,
}

impl Ends {
    /// The end for the isolation level of the group.
    fn for_group(self, partition: &SharePartition) -> i64 {
        if partition.config().reads_committed { self.last_stable } else { self.high_watermark }
    }
}

impl LeaderShare {
    pub(super) fn new(
        key: SharePartitionKey,
        topic: Arc<str>,
        led_since: i32,
        upcoming: Upcoming,
    ) -> LeaderShare {
        let leader = LeaderState {
            phase: Phase::Loading,
            leader_epoch: None,
            needs_validation: true,
            invalidations: 0,
            wakes_all: false,
            is_loading: false,
            is_scanning: false,
            writes_dead_letters: false,
            watch: Watch::default(),
            visit_at: Mono::NEVER,
            committers: Vec::new(),
            fetches: VecDeque::new(),
            min_bytes_fetches: Vec::new(),
            ends: Ends { high_watermark: 0, last_stable: 0 },
            index_bytes: 0,
        };
        LeaderShare { key, topic, led_since, state: Mutex::new(leader), upcoming: Mutex::new(upcoming) }
    }

    /// Whether dead records get letters. Those in the group's own dead-letter topic do not.
    pub fn writes_letters(&self, partition: &SharePartition) -> bool {
        partition.config().dead_letter_topic.as_deref().is_some_and(|name| name != &*self.topic)
    }

    /// Topic and partition, for the log.
    pub fn name(&self) -> String {
        format!("{}-{}", self.topic, self.key.partition)
    }
}

impl LeaderState {
    /// The share partition, whether or not it needs validation.
    ///
    /// # Errors
    /// Why the share partition was dropped; INVALID_RECORD_STATE while it is loading, because no record is
    /// locked then.
    pub fn active(&mut self) -> Result<&mut SharePartition, ErrorCode> {
        match &mut self.phase {
            Phase::Loading => Err(ErrorCode::InvalidRecordState),
            Phase::Active(partition) => Ok(partition),
            Phase::Gone(error) => Err(*error),
        }
    }

    /// Like [`LeaderState::active`], with the offset up to which the group may read.
    pub fn active_with_end(&mut self) -> Result<(&mut SharePartition, i64), ErrorCode> {
        let ends = self.ends;
        let partition = self.active()?;
        let end = ends.for_group(partition);
        Ok((partition, end))
    }

    /// Why the share partition was dropped, if it was.
    pub fn dropped_with(&self) -> Option<ErrorCode> {
        match self.phase {
            Phase::Gone(error) => Some(error),
            Phase::Loading | Phase::Active(_) => None,
        }
    }

    /// Whether the leader may change the state on its own. Without an origin, a write could reach the state of a
    /// new group with the same name.
    pub fn may_write(&self) -> bool {
        matches!(&self.phase, Phase::Active(partition) if partition.has_origin() || !self.needs_validation)
    }

    /// Has the next fetch compare the state with the coordinator's.
    pub fn invalidate(&mut self) {
        self.needs_validation = true;
        self.wakes_all = true;
        self.invalidations += 1;
    }

    /// Ends never move back during a leadership, but threads may report them in any order.
    pub fn advance_ends(&mut self, high_watermark: i64, last_stable: i64) {
        self.ends.high_watermark = self.ends.high_watermark.max(high_watermark);
        self.ends.last_stable = self.ends.last_stable.max(last_stable);
    }

    /// What to read for a fetch, if the log has records that may be acquired. Groups with an index need no
    /// plan.
    pub fn plan(&self, max_records: i64) -> Option<ReadPlan> {
        let Phase::Active(partition) = &self.phase else { return None };
        if self.needs_validation || partition.has_index() {
            return None;
        }
        partition.plan(max_records).filter(|plan| plan.first < self.ends.for_group(partition))
    }

    /// Where to read ahead, if the log has unread records and the index has room.
    pub fn scan_request(&self, has_memory: bool) -> Option<ScanRequest> {
        let Phase::Active(partition) = &self.phase else { return None };
        // Reading ahead can archive offsets. Leases have no session that would validate the state first.
        partition
            .scan_request(self.ends.for_group(partition), has_memory)
            .filter(|_| self.may_write() || partition.has_leases())
    }

    pub fn add_fetch(&mut self, gather: Arc<Gather>) {
        self.fetches.push_back(gather);
    }

    pub fn add_min_bytes_fetch(&mut self, gather: Arc<Gather>) {
        self.min_bytes_fetches.push(gather);
    }

    pub fn remove_fetch(&mut self, gather: &Arc<Gather>) {
        self.fetches.retain(|other| !Arc::ptr_eq(other, gather));
        self.min_bytes_fetches.retain(|other| !Arc::ptr_eq(other, gather));
    }

    /// Whether a write, a scan or dead letters wait for a task.
    fn needs_task(&self, has_memory: bool) -> bool {
        let Phase::Active(partition) = &self.phase else { return false };
        // A waiting request begins the next write itself.
        let needs_writer = partition.needs_write() && self.committers.is_empty();
        let needs_scan = !self.is_scanning && self.scan_request(has_memory).is_some();
        let needs_letters = !self.writes_dead_letters && partition.has_dead();
        needs_writer || needs_scan || needs_letters
    }

    pub(super) fn wake_all(&mut self, wakes: &mut Wakes) {
        let fetches = self.fetches.drain(..).chain(self.min_bytes_fetches.drain(..));
        for gather in fetches.chain(self.committers.drain(..)) {
            gather.interrupt(wakes);
        }
    }

    /// Wakes the oldest fetch, and all that wait for a number of bytes.
    fn wake_for_records(&mut self, wakes: &mut Wakes) {
        while let Some(gather) = self.fetches.pop_front() {
            // A fetch of several partitions may have been woken by another one.
            if !gather.is_over() {
                gather.interrupt(wakes);
                break;
            }
        }
        for gather in self.min_bytes_fetches.drain(..) {
            gather.interrupt(wakes);
        }
    }

    /// Reacts to a change: wakes the fetches for which there are records, and plans the next visit of the
    /// upkeep. Returns the time of that visit if it is earlier than was planned.
    pub(super) fn settle(&mut self, has_memory: bool, now: Now, wakes: &mut Wakes) -> Option<Mono> {
        let has_fetch = !self.fetches.is_empty() || !self.min_bytes_fetches.is_empty();
        let ends = self.ends;
        if self.wakes_all || matches!(self.phase, Phase::Gone(_)) {
            self.wakes_all = false;
            self.wake_all(wakes);
        }
        let partition = self.active().ok()?;
        partition.follow_clock(now);
        let mut next_event = partition.next_lock_event();
        let mut has_records = false;
        if has_fetch && partition.has_index() {
            match partition.next_due_ms(now.wall_ms) {
                Some(due_ms) if due_ms <= now.wall_ms => has_records = true,
                Some(due_ms) => next_event = next_event.min(now.mono.plus_ms(due_ms - now.wall_ms)),
                None => {}
            }
        } else if has_fetch {
            let end = ends.for_group(partition);
            has_records = partition.next_offset().is_some_and(|offset| offset < end);
        }
        // The end of a load wakes all fetches.
        if has_records && !self.is_loading {
            self.wake_for_records(wakes);
        }
        let visit_at = if self.needs_task(has_memory) { Mono::ZERO } else { next_event };
        if visit_at >= self.visit_at {
            return None;
        }
        self.visit_at = visit_at;
        Some(visit_at)
    }
}
