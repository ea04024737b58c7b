//! The share partitions that this broker leads, and the sessions of their consumers (Kafka:
//! `SharePartitionManager`).
//!
//! The crate `coordinator` decides about records. This module has the locks, the waiting requests and the
//! timers, and `api/share/leader` does the work that takes time. Locks are nested only in this order: a share
//! partition, the agenda.

mod leader_share;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use klamm_base::owned::{Mutex, RwLock};
use klamm_base::{ErrorCode, Mono, Now, Uuid};
use klamm_coordinator::share::SharePartitionKey;
use klamm_coordinator::share::partition::{Counts, Limit};
use klamm_coordinator::share::session::{SessionKey, ShareSessions};
use klamm_coordinator::timers::Timers;

pub use self::leader_share::{LeaderShare, LeaderState, Phase};
use crate::host::request::Connection;
use crate::partitions::{Partition, Partitions};
use crate::waiting::gather::Wakes;

/// The share partitions and share sessions of a broker.
pub struct Shares {
    pub sessions: Mutex<ShareSessions>,
    /// Number of acknowledged offsets by type.
    pub acknowledged: [AtomicU64; 5],
    table: RwLock<BTreeMap<SharePartitionKey, Arc<LeaderShare>>>,
    /// False until the first share partition is loaded, so that other brokers pay one atomic read for each
    /// append.
    is_used: AtomicBool,
    agenda: Mutex<Agenda>,
    /// The first timer of the agenda, in microseconds.
    next_due: AtomicU64,
    /// The number of share partitions to visit and of closed connections in the agenda.
    ready: AtomicUsize,
    /// The last number that [`Shares::connection_number`] has drawn.
    last_connection: AtomicU64,
    /// Memory of all indexes, and its limit.
    index_bytes: AtomicUsize,
    index_bytes_max: usize,
}

/// What the upkeep has to do.
#[derive(Default)]
struct Agenda {
    timers: Timers<SharePartitionKey>,
    /// The share partitions to visit now.
    due: BTreeSet<SharePartitionKey>,
    /// The same in the order in which they became due.
    order: VecDeque<SharePartitionKey>,
    /// The numbers of closed connections, whose sessions must be closed too.
    closed: Vec<u64>,
}

impl Agenda {
    fn make_due(&mut self, key: SharePartitionKey) {
        if self.due.insert(key.clone()) {
            self.order.push_back(key);
        }
    }

    fn take_due(&mut self) -> Option<SharePartitionKey> {
        self.due.take(&self.order.pop_front()?)
    }
}

/// A share partition in the metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareMetrics {
    pub key: SharePartitionKey,
    pub topic: Arc<str>,
    pub state_epoch: i32,
    pub counts: Counts,
    /// The limit that keeps later records back, with the oldest unfinished offset.
    pub blocked: Option<(Limit, i64)>,
}

/// Share groups at the leaders of this broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SharesMetrics {
    pub partitions: Vec<ShareMetrics>,
    pub sessions: usize,
    pub session_partitions: usize,
    pub index_bytes: usize,
    /// Number of acknowledged offsets by type: gap, accept, release, reject, renew.
    pub acknowledged: [u64; 5],
}

impl Shares {
    pub fn new(index_bytes_max: usize) -> Shares {
        Shares {
            sessions: Mutex::default(),
            acknowledged: Default::default(),
            table: RwLock::default(),
            is_used: AtomicBool::new(false),
            agenda: Mutex::default(),
            next_due: AtomicU64::new(Mono::NEVER.0),
            ready: AtomicUsize::new(0),
            last_connection: AtomicU64::new(0),
            index_bytes: AtomicUsize::new(0),
            index_bytes_max,
        }
    }

    pub fn get(&self, key: &SharePartitionKey) -> Option<Arc<LeaderShare>> {
        self.table.read().get(key).cloned()
    }

    pub fn all(&self) -> Vec<Arc<LeaderShare>> {
        self.table.read().values().cloned().collect()
    }

    /// The share partition of the present leadership. If it is new, the caller must have it loaded.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR
    pub fn get_or_add(
        &self,
        key: &SharePartitionKey,
        partition: &Partition,
    ) -> Result<Arc<LeaderShare>, ErrorCode> {
        let Some(led_since) = partition.led_since() else {
            return Err(partition.leader_epoch().err().unwrap_or(ErrorCode::NotLeaderOrFollower));
        };
        match self.get(key) {
            Some(share) if share.led_since >= led_since => return Ok(share),
            Some(earlier) => self.remove(&earlier, ErrorCode::NotLeaderOrFollower),
            None => {}
        }
        self.is_used.store(true, Ordering::SeqCst);
        let new = || Arc::new(LeaderShare::new(key.clone(), partition.topic.clone(), led_since));
        // Another thread may have added it meanwhile.
        Ok(self.table.write().entry(key.clone()).or_insert_with(new).clone())
    }

    /// Drops a share partition. Its waiting requests get the error, and the next fetch loads it again.
    pub fn remove(&self, share: &Arc<LeaderShare>, error: ErrorCode) {
        let mut wakes = Wakes::default();
        self.remove_with(share, error, &mut wakes);
        wakes.wake_all();
    }

    /// Drops the share partitions of leaderships that have ended. The partitions must have applied the newest
    /// image.
    pub fn follow(&self, partitions: &Partitions, now: &dyn Fn() -> Now, wakes: &mut Wakes) {
        for share in self.all() {
            match partitions.by_id(share.key.topic_id, share.key.partition) {
                Some(partition) if partition.led_since() == Some(share.led_since) => {
                    self.advance_ends(&share, partition.consumer_ends(), now(), wakes);
                }
                _ => self.remove_with(&share, ErrorCode::NotLeaderOrFollower, wakes),
            }
        }
    }

    /// Tells the share partitions of a partition that its high watermark may have moved.
    pub fn progressed(&self, partition: &Partition, now: Now, wakes: &mut Wakes) {
        if !self.is_used.load(Ordering::Acquire) {
            return;
        }
        let shares = self.of_partition(partition.id.topic_id, partition.id.partition);
        if !shares.is_empty() {
            let ends = partition.consumer_ends();
            for share in &shares {
                self.advance_ends(share, ends, now, wakes);
            }
        }
    }

    /// Runs `change` under the lock of a share partition. Then wakes a fetch if there are records for it, and
    /// has the upkeep do what else is needed.
    pub fn change<T>(&self, share: &LeaderShare, now: Now, change: impl FnOnce(&mut LeaderState) -> T) -> T {
        let mut wakes = Wakes::default();
        let mut leader = share.state.lock();
        let changed = change(&mut leader);
        self.settle(&share.key, &mut leader, now, &mut wakes);
        drop(leader);
        wakes.wake_all();
        changed
    }

    /// Whether indexes may grow.
    pub fn has_memory(&self) -> bool {
        self.index_bytes.load(Ordering::Relaxed) < self.index_bytes_max
    }

    /// The metrics of the broker, and those of at most `max` share partitions.
    pub fn metrics(&self, max: usize) -> SharesMetrics {
        let (sessions, session_partitions) = self.sessions.lock().counts();
        SharesMetrics {
            partitions: self.all().iter().filter_map(|share| self.metrics_of(share)).take(max).collect(),
            sessions,
            session_partitions,
            index_bytes: self.index_bytes.load(Ordering::Relaxed),
            acknowledged: self.acknowledged.each_ref().map(|count| count.load(Ordering::Relaxed)),
        }
    }

    /// `None` until the share partition is loaded.
    pub fn metrics_of(&self, share: &LeaderShare) -> Option<ShareMetrics> {
        let leader = share.state.lock();
        let Phase::Active(partition) = &leader.phase else { return None };
        let has_unread = partition.scanned_end().is_some_and(|end| end < leader.end(partition));
        // The limits of the index only hold back records that are not read yet. The limit of ranges also
        // holds back records in the index.
        let limit =
            partition.reached_limit(self.has_memory()).filter(|limit| has_unread || *limit == Limit::Ranges);
        let blocked = limit.map(|limit| (limit, partition.start()));
        Some(ShareMetrics {
            key: share.key.clone(),
            topic: share.topic.clone(),
            state_epoch: partition.state_epoch(),
            counts: partition.counts(),
            blocked,
        })
    }

    /// The number under which sessions know a connection. It gets one with its first session, and has 0 until
    /// then.
    pub fn connection_number(&self, connection: &Connection) -> u64 {
        let new = self.last_connection.fetch_add(1, Ordering::Relaxed) + 1;
        match connection.share_number.compare_exchange(0, new, Ordering::AcqRel, Ordering::Acquire) {
            Ok(_) => new,
            Err(existing) => existing,
        }
    }

    /// Has the upkeep close the sessions of a connection. Returns false if it has opened none.
    pub fn connection_closed(&self, connection: &Connection) -> bool {
        let number = connection.share_number.load(Ordering::Acquire);
        if number == 0 {
            return false;
        }
        let mut agenda = self.agenda.lock();
        agenda.closed.push(number);
        self.note_ready(&agenda);
        true
    }

    /// When [`Shares::advance`] has something to do. One atomic read.
    pub fn next_due(&self) -> Mono {
        Mono(self.next_due.load(Ordering::Acquire))
    }

    /// Passes the timers that are due to the upkeep.
    pub fn advance(&self, now: Mono) {
        let mut agenda = self.agenda.lock();
        while let Some(key) = agenda.timers.take_due(now) {
            agenda.make_due(key);
            self.note_ready(&agenda);
        }
        self.next_due.store(agenda.timers.next().unwrap_or(Mono::NEVER).0, Ordering::Release);
    }

    /// How much [`Shares::take_work`] has left. One atomic read.
    pub fn ready(&self) -> usize {
        self.ready.load(Ordering::SeqCst)
    }

    /// Removes and returns the next share partition to visit, and the sessions whose connections are closed.
    pub fn take_work(&self) -> (Option<Arc<LeaderShare>>, Vec<(SessionKey, u64)>) {
        let mut agenda = self.agenda.lock();
        let due = agenda.take_due();
        let closed = std::mem::take(&mut agenda.closed);
        self.note_ready(&agenda);
        drop(agenda);
        let mut sessions = Vec::new();
        for number in closed {
            sessions.extend(self.sessions.lock().of_connection(number));
        }
        (due.and_then(|key| self.get(&key)), sessions)
    }

    fn note_ready(&self, agenda: &Agenda) {
        self.ready.store(agenda.order.len() + agenda.closed.len(), Ordering::SeqCst);
    }

    /// The share partitions of all groups that read a partition.
    fn of_partition(&self, topic_id: Uuid, partition: i32) -> Vec<Arc<LeaderShare>> {
        let table = self.table.read();
        let first = SharePartitionKey { topic_id, partition, group_id: Arc::default() };
        let shares = table
            .range(first..)
            .take_while(|(key, _)| (key.topic_id, key.partition) == (topic_id, partition));
        shares.map(|(_, share)| share.clone()).collect()
    }

    /// `ends` is the result of [`Partition::consumer_ends`].
    fn advance_ends(&self, share: &LeaderShare, ends: (i64, i64), now: Now, wakes: &mut Wakes) {
        let (high_watermark, last_stable) = ends;
        let mut leader = share.state.lock();
        leader.advance_ends(high_watermark, last_stable);
        self.settle(&share.key, &mut leader, now, wakes);
    }

    fn remove_with(&self, share: &Arc<LeaderShare>, error: ErrorCode, wakes: &mut Wakes) {
        let mut table = self.table.write();
        // The table may have a newer share partition with the same key.
        if table.get(&share.key).is_some_and(|known| Arc::ptr_eq(known, share)) {
            table.remove(&share.key);
        }
        drop(table);
        let mut leader = share.state.lock();
        if !matches!(leader.phase, Phase::Gone(_)) {
            leader.phase = Phase::Gone(error);
        }
        self.count_memory(&mut leader);
        leader.wake_all(wakes);
    }

    fn settle(&self, key: &SharePartitionKey, leader: &mut LeaderState, now: Now, wakes: &mut Wakes) {
        self.count_memory(leader);
        if let Some(at) = leader.settle(self.has_memory(), now, wakes) {
            self.visit_at(key, at);
        }
    }

    /// Updates the memory of all indexes after a change of one share partition.
    fn count_memory(&self, leader: &mut LeaderState) {
        let bytes = leader.active().map_or(0, |partition| partition.index_bytes());
        let before = std::mem::replace(&mut leader.index_bytes, bytes);
        if before != bytes {
            // If the index has shrunk, both the difference and the sum wrap around, which subtracts.
            self.index_bytes.fetch_add(bytes.wrapping_sub(before), Ordering::Relaxed);
        }
    }

    fn visit_at(&self, key: &SharePartitionKey, at: Mono) {
        let mut agenda = self.agenda.lock();
        if at == Mono::ZERO {
            agenda.make_due(key.clone());
            self.note_ready(&agenda);
        } else {
            agenda.timers.set(key.clone(), at);
            self.next_due.fetch_min(at.0, Ordering::AcqRel);
        }
    }
}
