//! One share partition during one leadership of this broker, with the requests that wait for it.
//!
//! ```text
//! from      on                                                          to
//! -         the first fetch                                             Loading
//! Loading   the coordinator has returned the state                      Active
//! Active    the group's last session on this broker ends                Active, to be compared with the coordinator
//! any       another broker leads, a read or write of the state fails    Gone
//! Active    no session, record in flight, dead record or index          Gone
//! ```

use std::collections::VecDeque;
use std::sync::Arc;

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::share::SharePartitionKey;
use klamm_coordinator::share::partition::{ReadPlan, ScanRequest, SharePartition};

use crate::waiting::gather::{Gather, Wakes};

pub struct LedShare {
    pub key: SharePartitionKey,
    pub topic: Arc<str>,
    /// Leader epoch in which the leadership began.
    pub led_since: i32,
    /// Change it only with [`super::Shares::change`].
    pub state: Mutex<Led>,
}

pub enum Phase {
    Loading,
    Active(Box<SharePartition>),
    Gone(ErrorCode),
}

pub struct Led {
    pub phase: Phase,
    /// The leader epoch with which the state was read.
    pub leader_epoch: Option<i32>,
    /// An administrator may have changed the state at the coordinator, so no record is delivered until it is read again.
    pub is_in_doubt: bool,
    /// Increases with each new doubt, which a read that began earlier does not resolve.
    pub doubts: u64,
    /// All waiting fetches must continue, because a doubt has begun or ended.
    pub wakes_all: bool,
    /// Whether a task reads the state, reads the log ahead, or writes dead letters.
    pub is_loading: bool,
    pub is_scanning: bool,
    pub writes_dead_letters: bool,
    /// When the background thread checks settings, log start and sessions.
    pub check_at: Mono,
    /// When it visits the share partition next; `Mono::ZERO` means at once.
    pub visit_at: Mono,
    /// Requests that wait for a write. One of them begins the next write.
    pub committers: Vec<Arc<Gather>>,
    /// Waiting fetches, the oldest first. Only the first one is woken, and it wakes the next one if records are left.
    fetches: VecDeque<Arc<Gather>>,
    /// Fetches that wait for a number of bytes, and may leave records to others. All are woken.
    min_bytes_fetches: Vec<Arc<Gather>>,
    /// High watermark and last stable offset of the partition.
    ends: (i64, i64),
    pub(super) index_bytes: usize,
}

impl LedShare {
    pub(super) fn new(key: SharePartitionKey, topic: Arc<str>, led_since: i32) -> LedShare {
        let led = Led {
            phase: Phase::Loading,
            leader_epoch: None,
            is_in_doubt: true,
            doubts: 0,
            wakes_all: false,
            is_loading: false,
            is_scanning: false,
            writes_dead_letters: false,
            check_at: Mono::NEVER,
            visit_at: Mono::NEVER,
            committers: Vec::new(),
            fetches: VecDeque::new(),
            min_bytes_fetches: Vec::new(),
            ends: (0, 0),
            index_bytes: 0,
        };
        LedShare { key, topic, led_since, state: Mutex::new(led) }
    }

    /// Topic and partition, for the log.
    pub fn name(&self) -> String {
        format!("{}-{}", self.topic, self.key.partition)
    }
}

impl Led {
    /// # Errors
    /// Why the share partition was dropped; INVALID_RECORD_STATE while it is loaded, because no record is locked then.
    pub fn active(&mut self) -> Result<&mut SharePartition, ErrorCode> {
        match &mut self.phase {
            Phase::Loading => Err(ErrorCode::InvalidRecordState),
            Phase::Active(partition) => Ok(partition),
            Phase::Gone(error) => Err(*error),
        }
    }

    /// The share partition if it may deliver records.
    ///
    /// # Errors
    /// Why it was dropped.
    pub fn delivering(&mut self) -> Result<Option<&mut SharePartition>, ErrorCode> {
        match &mut self.phase {
            Phase::Gone(error) => Err(*error),
            Phase::Active(partition) if !self.is_in_doubt => Ok(Some(partition)),
            _ => Ok(None),
        }
    }

    /// Has the next fetch compare the state with the coordinator's.
    pub fn doubt(&mut self) {
        self.is_in_doubt = true;
        self.wakes_all = true;
        self.check_at = Mono::ZERO;
        self.doubts += 1;
    }

    /// The offset up to which the group may read.
    pub fn end(&self, partition: &SharePartition) -> i64 {
        if partition.config().reads_committed { self.ends.1 } else { self.ends.0 }
    }

    /// Ends never move back during a leadership, but threads may report them in any order.
    pub fn extend(&mut self, (high_watermark, last_stable): (i64, i64)) {
        self.ends = (self.ends.0.max(high_watermark), self.ends.1.max(last_stable));
    }

    /// What to read for a fetch, if the log has records that may be acquired.
    pub fn plan(&self, max_records: i64) -> Option<ReadPlan> {
        let Phase::Active(partition) = &self.phase else { return None };
        partition
            .plan(max_records)
            .filter(|plan| plan.first < self.end(partition) && !partition.has_index() && !self.is_in_doubt)
    }

    /// Where to read ahead, if the log has unread records and the index has room.
    pub fn scan_request(&self, has_memory: bool) -> Option<ScanRequest> {
        let Phase::Active(partition) = &self.phase else { return None };
        partition
            .scan_request(has_memory)
            .filter(|request| !self.is_in_doubt && request.offset < self.end(partition))
    }

    pub fn add_fetch(&mut self, gather: Arc<Gather>, has_min_bytes: bool) {
        if has_min_bytes { self.min_bytes_fetches.push(gather) } else { self.fetches.push_back(gather) }
    }

    pub fn remove_fetch(&mut self, gather: &Arc<Gather>) {
        self.fetches.retain(|other| !Arc::ptr_eq(other, gather));
        self.min_bytes_fetches.retain(|other| !Arc::ptr_eq(other, gather));
    }

    /// Whether a write, a scan or dead letters wait for a task.
    fn needs_task(&self, has_memory: bool) -> bool {
        let Phase::Active(partition) = &self.phase else { return false };
        (partition.needs_write() && self.committers.is_empty())
            || (!self.is_scanning && self.scan_request(has_memory).is_some())
            || (!self.writes_dead_letters && partition.has_dead())
    }

    pub(super) fn wake_all(&mut self, wakes: &mut Wakes) {
        let all =
            self.fetches.drain(..).chain(self.min_bytes_fetches.drain(..)).chain(self.committers.drain(..));
        all.for_each(|gather| gather.interrupt(wakes));
    }

    /// Wakes fetches for which there are records. Returns a time for the next visit if it is earlier than the planned one.
    pub(super) fn settle(&mut self, has_memory: bool, now: Now, wakes: &mut Wakes) -> Option<Mono> {
        let has_fetch = !self.fetches.is_empty() || !self.min_bytes_fetches.is_empty();
        let ends = self.ends;
        if std::mem::take(&mut self.wakes_all) || matches!(self.phase, Phase::Gone(_)) {
            self.wake_all(wakes);
        }
        let partition = self.active().ok()?;
        partition.follow_clock(now);
        let mut at = partition.next_expiry();
        let end = if partition.config().reads_committed { ends.1 } else { ends.0 };
        let has_records = match (has_fetch, partition.has_index()) {
            (false, _) => false,
            (true, false) => partition.next_offset().is_some_and(|offset| offset < end),
            (true, true) => partition.next_due_ms().is_some_and(|due_ms| {
                at = if due_ms > now.wall_ms { at.min(now.mono.plus_ms(due_ms - now.wall_ms)) } else { at };
                due_ms <= now.wall_ms
            }),
        };
        if has_records && !self.is_in_doubt {
            // A fetch of several partitions may have been woken by another one.
            let first = std::iter::from_fn(|| self.fetches.pop_front()).find(|gather| !gather.is_over());
            first
                .into_iter()
                .chain(self.min_bytes_fetches.drain(..))
                .for_each(|gather| gather.interrupt(wakes));
        }
        let at = if self.needs_task(has_memory) { Mono::ZERO } else { at.min(self.check_at) };
        (at < self.visit_at).then(|| std::mem::replace(&mut self.visit_at, at)).map(|_| at)
    }
}
