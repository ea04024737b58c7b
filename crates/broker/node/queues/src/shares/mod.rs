//! The share partitions that this broker leads, and the sessions of their consumers (Kafka:
//! `SharePartitionManager`).
//!
//! The crate `coordinator` decides about records. This module has the locks, the waiting requests and the
//! timers, and `leader` does the work that takes time. Locks are nested only in this order: the upcoming
//! records of a share partition, its state, the agenda.

mod leader_share;
mod metrics;
mod upcoming;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use klamm_base::owned::{Mutex, RwLock};
use klamm_base::{ErrorCode, Mono, Now, Uuid};
use klamm_coordinator::share::SharePartitionKey;
use klamm_coordinator::share::session::{SessionKey, ShareSessions};
use klamm_coordinator::timers::Timers;
use klamm_node_data::partitions::Partition;
use klamm_node_data::{CommitListener, LocalReplicas};
use klamm_node_host::request::Connection;
use klamm_node_host::waiting::gather::Wakes;

pub use self::leader_share::{LeaderShare, LeaderState, Oldest, Phase};
pub use self::metrics::{ShareMetrics, SharesMetrics};
use self::upcoming::{Upcoming, UpcomingMemory};

/// Time between two rounds over all share partitions, and the number of rounds from one thorough one to the next.
const ROUND_MS: i64 = 1_000;
const ROUNDS_PER_THOROUGH: u64 = 30;
/// Copies of records that are due soon may use this part of the memory of the indexes, in addition to it.
const UPCOMING_PART: usize = 8;

/// The share partitions and share sessions of a broker.
pub struct Shares {
    pub sessions: Mutex<ShareSessions>,
    /// Number of acknowledged offsets by type.
    pub acknowledged: [AtomicU64; 5],
    /// The share partitions of this broker's coordinators that their leaders have loaded.
    pub announced: Mutex<BTreeMap<SharePartitionKey, Announced>>,
    /// The broker is about to stop, and will close all connections.
    is_stopping: AtomicBool,
    table: RwLock<BTreeMap<SharePartitionKey, Arc<LeaderShare>>>,
    /// False until the first share partition is loaded, so that other brokers pay one atomic read for each
    /// append.
    is_used: AtomicBool,
    agenda: Mutex<Agenda>,
    /// The first timer of the agenda, in microseconds.
    next_due: AtomicU64,
    /// The number of share partitions to visit, of closed connections and of due rounds in the agenda.
    ready: AtomicUsize,
    /// The last number that [`Shares::connection_number`] has drawn.
    last_connection: AtomicU64,
    /// Memory of all indexes, and its limit.
    index_bytes: AtomicUsize,
    index_bytes_max: usize,
    upcoming: Arc<UpcomingMemory>,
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
    /// When the next round is due; `None` while the cluster has no share groups.
    round_at: Option<Mono>,
    is_round_due: bool,
    rounds: u64,
    /// The metadata has changed since the last round.
    has_new_image: bool,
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

    fn take_round(&mut self) -> Option<Round> {
        if !std::mem::take(&mut self.is_round_due) {
            return None;
        }
        self.rounds += 1;
        let is_thorough = self.rounds.is_multiple_of(ROUNDS_PER_THOROUGH);
        Some(Round { has_new_image: std::mem::take(&mut self.has_new_image), is_thorough })
    }
}

/// What a leader was told about a share partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Announced {
    /// The state epoch and the origin.
    pub state: (i32, i64),
    pub leader_epoch: i32,
}

/// A periodic visit of all share partitions.
#[derive(Clone, Copy, Debug)]
pub struct Round {
    pub has_new_image: bool,
    /// The round also makes the checks that need requests.
    pub is_thorough: bool,
}

/// What the upkeep does in one turn.
pub struct Work {
    pub visit: Option<Arc<LeaderShare>>,
    /// The sessions whose connections are closed, with their ids.
    pub disconnected: Vec<(SessionKey, u64)>,
    pub round: Option<Round>,
}

impl Shares {
    pub fn new(index_bytes_max: usize) -> Shares {
        Shares {
            sessions: Mutex::default(),
            acknowledged: Default::default(),
            announced: Mutex::default(),
            is_stopping: AtomicBool::new(false),
            table: RwLock::default(),
            is_used: AtomicBool::new(false),
            agenda: Mutex::default(),
            next_due: AtomicU64::new(Mono::NEVER.0),
            ready: AtomicUsize::new(0),
            last_connection: AtomicU64::new(0),
            index_bytes: AtomicUsize::new(0),
            index_bytes_max,
            upcoming: UpcomingMemory::new(index_bytes_max / UPCOMING_PART),
        }
    }

    pub fn get(&self, key: &SharePartitionKey) -> Option<Arc<LeaderShare>> {
        self.table.read().get(key).cloned()
    }

    pub fn all(&self) -> Vec<Arc<LeaderShare>> {
        self.table.read().values().cloned().collect()
    }

    pub fn of_group(&self, group_id: &str) -> Vec<Arc<LeaderShare>> {
        self.table.read().values().filter(|share| *share.key.group_id == *group_id).cloned().collect()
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
        let upcoming = Upcoming::new(self.upcoming.clone());
        let new = || Arc::new(LeaderShare::new(key.clone(), partition.topic.clone(), led_since, upcoming));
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
    pub fn follow(&self, partitions: &LocalReplicas, now: &dyn Fn() -> Now, wakes: &mut Wakes) {
        for share in self.all() {
            match partitions.by_id(share.key.topic_id, share.key.partition) {
                Some(partition) if partition.led_since() == Some(share.led_since) => {
                    self.advance_ends(&share, partition.consumer_ends(), now(), wakes);
                }
                _ => self.remove_with(&share, ErrorCode::NotLeaderOrFollower, wakes),
            }
        }
    }

    /// Notes new metadata of a cluster that has share groups. The first call begins the rounds.
    pub fn note_image(&self, now: Mono) {
        let mut agenda = self.agenda.lock();
        agenda.has_new_image = true;
        let round_at = *agenda.round_at.get_or_insert(now.plus_ms(ROUND_MS));
        self.next_due.fetch_min(round_at.0, Ordering::AcqRel);
    }

    /// From now on, closed connections end no locks: their members are still at work, and the next leader continues
    /// the locks.
    pub fn begin_stop(&self) {
        self.is_stopping.store(true, Ordering::SeqCst);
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

    /// The number under which sessions know a connection. It gets one with its first session, and has 0 until
    /// then.
    pub fn connection_number(&self, connection: &Connection) -> u64 {
        let known = connection.share_number.load(Ordering::Acquire);
        if known != 0 {
            return known;
        }
        let new = self.last_connection.fetch_add(1, Ordering::Relaxed) + 1;
        match connection.share_number.compare_exchange(0, new, Ordering::AcqRel, Ordering::Acquire) {
            Ok(_) => new,
            Err(existing) => existing,
        }
    }

    /// Has the upkeep close the sessions of a connection. Returns false if it has opened none.
    pub fn connection_closed(&self, connection: &Connection) -> bool {
        let number = connection.share_number.load(Ordering::Acquire);
        if number == 0 || self.is_stopping.load(Ordering::SeqCst) {
            return false;
        }
        let mut agenda = self.agenda.lock();
        agenda.closed.push(number);
        self.note_ready(&agenda);
        true
    }

    /// When [`Shares::advance`] has something to do. One atomic read.
    #[inline]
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
        if agenda.round_at.is_some_and(|at| at <= now) {
            agenda.round_at = Some(now.plus_ms(ROUND_MS));
            agenda.is_round_due = true;
            self.note_ready(&agenda);
        }
        let next_due = [agenda.timers.next(), agenda.round_at].into_iter().flatten().min();
        self.next_due.store(next_due.unwrap_or(Mono::NEVER).0, Ordering::Release);
    }

    /// How much [`Shares::take_work`] has left. One atomic read.
    #[inline]
    pub fn ready(&self) -> usize {
        self.ready.load(Ordering::SeqCst)
    }

    /// Removes and returns what the upkeep does next.
    pub fn take_work(&self) -> Work {
        let mut agenda = self.agenda.lock();
        let due = agenda.take_due();
        let closed = std::mem::take(&mut agenda.closed);
        let round = agenda.take_round();
        self.note_ready(&agenda);
        drop(agenda);
        let mut disconnected = Vec::new();
        for number in closed {
            disconnected.extend(self.sessions.lock().of_connection(number));
        }
        Work { visit: due.and_then(|key| self.get(&key)), disconnected, round }
    }

    fn note_ready(&self, agenda: &Agenda) {
        let ready = agenda.order.len() + agenda.closed.len() + usize::from(agenda.is_round_due);
        self.ready.store(ready, Ordering::SeqCst);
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

impl CommitListener for Shares {
    /// Tells the share partitions of a partition that its high watermark may have moved.
    fn high_watermark_moved(&self, partition: &Arc<Partition>, now: Now, wakes: &mut Wakes) {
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
}
