//! The fetchers of this broker, by leader (Kafka: `ReplicaFetcherManager`).
//!
//! Fetchers come in pairs: one copies new records, the other serves replicas that lack committed ones. In Kafka both share
//! one, and producers wait for the large responses.
//!
//! ```text
//! a partition is behind   it moves at once
//! it has caught up        it moves when the fetcher of new records makes its next request, so that one always fetches it
//! ```
//!
//! A replica that has caught up joins the ISR at once, and acknowledgements wait for it. Until it has moved, the responses
//! to both fetchers are therefore limited: see [`limits`].

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, Now, TopicIdPartition};
use klamm_replica::{LeaderResponse, Step};
use klamm_settings::{ReplicationSettings, Settings};

use super::fetcher::{Fetcher, FetcherRequest};
use super::requests::{self, FetchLimits, Replica};
use super::throttles::Throttles;
use crate::host::peers::{FetcherId, Peer, PeerFault, Peers, Recipient};
use crate::metadata::image::ImageView;
use crate::partitions::{FromLeader, Partition};

/// Part of a response, and the partition that it is for.
pub struct Part {
    pub partition: Arc<Partition>,
    pub step: Step,
    pub answer: FromLeader,
}

/// Maximum time that a fetcher of new records waits for them while its companion has partitions, which may have to move.
const WAIT_FOR_MOVES_MS: i32 = 20;

/// Maximum bytes of a response to a fetcher that has a partition which must move.
const BYTES_BEFORE_MOVES: i32 = 64 * 1024;

/// All fetchers of this broker, by leader.
#[derive(Default)]
pub struct Fetchers {
    table: Mutex<Table>,
    /// When the next request is due without an event, in microseconds.
    next_due: AtomicU64,
    /// Limits of partitions that move.
    pub throttles: Throttles,
    /// Some partition is followed. Without one, written records cause no further work.
    is_following: AtomicBool,
}

#[derive(Default)]
struct Table {
    fetchers: BTreeMap<FetcherId, Fetcher>,
    followed: HashMap<TopicIdPartition, FetcherId>,
}

impl Fetchers {
    /// `leader` is `None` when the partition has no leader, or this broker leads it. Also called when the leader is the same
    /// in a new epoch. [`Fetchers::send`] is due afterwards.
    pub fn follow(&self, partition: &Arc<Partition>, leader: Option<i32>, settings: &Settings) {
        let count = settings.replication.num_fetchers.max(1).unsigned_abs();
        let number =
            |id: TopicIdPartition| (u32::from(id.topic_id.0[15]) + id.partition.unsigned_abs()) % count;
        // Each log directory has its own fetchers, because a fetcher waits until all its records are written.
        let dir = settings.log.dirs.iter().skip(1).position(|dir| dir == partition.directory.path());
        let number = number(partition.id) + dir.map_or(0, |at| at as u32 + 1) * count;
        let of = |leader| FetcherId { leader, number, catches_up: false };
        let first = leader.map(of);
        let mut table = self.table.lock();
        let current = table.followed.get(&partition.id).copied();
        // With the same leader, the partition stays where it is.
        let stays = |current: &FetcherId| first.is_some_and(|it| [it, it.companion()].contains(current));
        let fetcher = current.filter(stays).or(first);
        if current != fetcher {
            table.forget(partition.id);
        }
        if let Some(fetcher) = fetcher {
            table.follow(fetcher, partition);
        }
        self.note(&table);
    }

    /// `num.replica.fetchers` may have changed.
    pub fn resize(&self, settings: &Settings) {
        let table = self.table.lock();
        let followed = table
            .fetchers
            .iter()
            .flat_map(|(id, fetcher)| fetcher.followed().map(|it| (it.clone(), id.leader)));
        let followed: Vec<(Arc<Partition>, i32)> = followed.collect();
        drop(table);
        followed.iter().for_each(|(partition, leader)| self.follow(partition, Some(*leader), settings));
    }

    /// The partition is deleted.
    pub fn forget(&self, id: TopicIdPartition) {
        let mut table = self.table.lock();
        table.forget(id);
        self.note(&table);
    }

    /// The fetcher that copies a partition.
    pub fn of(&self, id: TopicIdPartition) -> Option<FetcherId> {
        self.table.lock().followed.get(&id).copied()
    }

    /// Log starts of followed partitions may have moved, which the leaders have to know.
    pub fn all_changed(&self) {
        self.table.lock().fetchers.values_mut().for_each(Fetcher::all_changed);
    }

    /// The next step of a partition may have changed. [`Fetchers::send`] is due afterwards.
    pub fn changed(&self, id: TopicIdPartition) {
        self.table.lock().with_leader_of(id).for_each(|fetcher| fetcher.changed(id));
    }

    /// A partition has paused. [`Fetchers::is_drained`] tells when the requests that may contain it have ended.
    pub fn begin_draining(&self, id: TopicIdPartition) {
        self.table.lock().with_leader_of(id).for_each(|fetcher| fetcher.begin_draining(id));
    }

    pub fn is_drained(&self, id: TopicIdPartition) -> bool {
        self.table.lock().with_leader_of(id).all(|fetcher| !fetcher.is_draining())
    }

    /// The latest [`Fetcher::last_failure`] of the fetchers for the leader of a partition.
    pub fn last_failure(&self, id: TopicIdPartition) -> Option<Mono> {
        self.table.lock().with_leader_of(id).filter_map(|fetcher| fetcher.last_failure()).max()
    }

    /// Whether this broker follows any partition. One atomic read.
    pub fn is_following(&self) -> bool {
        self.is_following.load(Ordering::Acquire)
    }

    pub fn next_due(&self) -> Mono {
        match self.is_following() {
            true => Mono(self.next_due.load(Ordering::Acquire)),
            false => Mono::NEVER,
        }
    }

    /// Sends the requests that are due.
    pub fn send(&self, replica: Replica, settings: &Settings, image: &ImageView, peers: &Peers, now: Now) {
        let mut table = self.table.lock();
        table.exchange();
        loop {
            table.send(replica, settings, &self.throttles, image, peers, now);
            if !table.exchange() {
                break;
            }
        }
        self.note(&table);
    }

    /// Splits the response to a Fetch into its parts. The caller applies them, then calls [`Fetchers::applied`].
    pub fn fetched(
        &self,
        id: FetcherId,
        response: Result<klamm_wire::FetchResponse, PeerFault>,
        retry_at: Mono,
    ) -> Vec<Part> {
        let mut table = self.table.lock();
        let Some(fetcher) = table.fetchers.get_mut(&id) else { return Vec::new() };
        let Ok(response) = response else {
            fetcher.failed(retry_at);
            return Vec::new();
        };
        let error = ErrorCode::from_code(response.error_code);
        fetcher.session_answered(error, response.session_id);
        let is_about_session = matches!(
            error,
            ErrorCode::None | ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch
        );
        if !is_about_session {
            fetcher.failed(retry_at);
            return Vec::new();
        }
        let parts = requests::fetched(response).filter_map(|(id, answer)| {
            let (partition, step) = fetcher.fetched(id)?;
            Some(Part { partition, step, answer })
        });
        parts.collect()
    }

    /// Pairs the partitions of a fetcher's ListOffsets request with their answers in `response`.
    pub fn listed_offsets(
        &self,
        id: FetcherId,
        response: Result<klamm_wire::ListOffsetsResponse, PeerFault>,
        retry_at: Mono,
    ) -> Vec<Part> {
        let mut table = self.table.lock();
        let Some(fetcher) = table.fetchers.get_mut(&id) else { return Vec::new() };
        let Ok(response) = response else {
            fetcher.failed(retry_at);
            return Vec::new();
        };
        let mut listed = requests::listed(response);
        let part = |(partition, step): (Arc<Partition>, Step)| {
            let answer = listed.remove(&(partition.topic.to_string(), partition.id.partition));
            let answer = answer.unwrap_or(LeaderResponse::Failed(ErrorCode::UnknownServerError));
            Part { partition, step, answer: FromLeader::Response(answer) }
        };
        fetcher.take_offsets().into_iter().map(part).collect()
    }

    /// All parts of a response are applied. [`Fetchers::send`] is due afterwards.
    pub fn applied(&self, id: FetcherId, partitions: impl IntoIterator<Item = TopicIdPartition>) {
        if let Some(fetcher) = self.table.lock().fetchers.get_mut(&id) {
            fetcher.applied(partitions);
        }
    }

    fn note(&self, table: &Table) {
        let next_due = table.fetchers.values().map(Fetcher::next_due).min().unwrap_or(Mono::NEVER);
        self.next_due.store(next_due.0, Ordering::Release);
        self.is_following.store(!table.followed.is_empty(), Ordering::Release);
    }
}

impl Table {
    fn follow(&mut self, fetcher: FetcherId, partition: &Arc<Partition>) {
        self.followed.insert(partition.id, fetcher);
        self.fetchers.entry(fetcher).or_insert_with(|| Fetcher::new(fetcher.catches_up)).follow(partition);
    }

    fn forget(&mut self, id: TopicIdPartition) {
        let fetcher = self.followed.remove(&id).and_then(|fetcher| self.fetchers.get_mut(&fetcher));
        fetcher.into_iter().for_each(|fetcher| fetcher.forget(id));
    }

    /// All fetchers for the leader of a partition, which may have moved between them.
    fn with_leader_of(&mut self, id: TopicIdPartition) -> impl Iterator<Item = &mut Fetcher> {
        let leader = self.followed.get(&id).map(|fetcher| fetcher.leader);
        self.fetchers.iter_mut().filter(move |(id, _)| Some(id.leader) == leader).map(|(_, fetcher)| fetcher)
    }

    /// Moves partitions between the fetchers of a pair. False when there were none.
    fn exchange(&mut self) -> bool {
        let has_misplaced = |(id, fetcher): (&FetcherId, &Fetcher)| fetcher.has_misplaced().then_some(*id);
        let misplaced: Vec<FetcherId> = self.fetchers.iter().filter_map(has_misplaced).collect();
        let mut has_moved = false;
        for id in misplaced {
            let companion = id.companion();
            let must_wait = id.catches_up && self.fetchers.get(&companion).is_some_and(Fetcher::is_in_flight);
            let fetcher = self.fetchers.get_mut(&id).filter(|_| !must_wait);
            for partition in fetcher.map(Fetcher::take_misplaced).unwrap_or_default() {
                self.follow(companion, &partition);
                has_moved = true;
            }
        }
        has_moved
    }

    /// Sends the requests that are due.
    fn send(
        &mut self,
        replica: Replica,
        settings: &Settings,
        throttles: &Throttles,
        image: &ImageView,
        peers: &Peers,
        now: Now,
    ) {
        let throttled = |partition: &Partition| throttles.copy_at(partition, replica.id, now.mono);
        let replication = &settings.replication;
        let timeout_ms = replication.socket_timeout_ms.unsigned_abs();
        let catch_up =
            self.fetchers.iter().filter(|(id, fetcher)| id.catches_up && fetcher.followed().next().is_some());
        let catch_up: BTreeSet<FetcherId> = catch_up.map(|(id, _)| *id).collect();
        for (id, fetcher) in &mut self.fetchers {
            let request = fetcher.next_request(replication.fetch_max_bytes, throttled, now.mono);
            let Some(request) = request else { continue };
            let listener = &settings.listeners.inter_broker;
            let leader = image.cluster.broker(id.leader);
            let Some(endpoint) = leader.and_then(|broker| broker.listeners.get(listener)) else {
                fetcher.failed(now.mono.plus_ms(replication.fetch_backoff_ms.into()));
                continue;
            };
            let peer = Peer { host: endpoint.host.clone(), port: endpoint.port };
            match request {
                FetcherRequest::Fetch(next) => {
                    let limits =
                        limits(replication, catch_up.contains(&id.companion()), fetcher.has_misplaced());
                    let request = requests::fetch(replica, next, limits, replication.fetch_min_bytes);
                    peers.send(peer, id.channel(), timeout_ms, request, Recipient::Fetched(*id));
                }
                FetcherRequest::Offsets(steps) => {
                    let request = requests::list_offsets(replica, &steps);
                    peers.send(peer, id.channel(), timeout_ms, request, Recipient::ListedOffsets(*id));
                }
            }
        }
    }
}

/// Limits of the next response to a fetcher. `may_get` – its companion may hand over a partition, for which it must not wait
/// long; `must_hand_over` – it has one for its companion.
fn limits(settings: &ReplicationSettings, may_get: bool, must_hand_over: bool) -> FetchLimits {
    let FetchLimits { max_wait_ms, max_bytes } = FetchLimits::of(settings);
    FetchLimits {
        max_wait_ms: if may_get { max_wait_ms.min(WAIT_FOR_MOVES_MS) } else { max_wait_ms },
        max_bytes: if must_hand_over { max_bytes.min(BYTES_BEFORE_MOVES) } else { max_bytes },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::partitions::test_partition::{COPYING, NOW, follow, numbered, settings};
    use crate::waiting::gather::Wakes;

    const NEW: FetcherId = FetcherId { leader: 2, number: 0, catches_up: false };

    fn followed(number: i32) -> Arc<Partition> {
        let partition = numbered("t", number, settings().topic_defaults);
        follow(&partition, 3);
        partition
    }

    impl Table {
        /// The partitions of the next Fetch of a fetcher, which has no session.
        fn ask(&mut self, id: FetcherId) -> Vec<i32> {
            let request =
                self.fetchers.get_mut(&id).and_then(|it| it.next_request(1_000, |_| None, NOW.mono));
            let Some(FetcherRequest::Fetch(next)) = request else { return Vec::new() };
            next.partitions.iter().map(|(id, _)| id.partition).collect()
        }

        /// The leader has no records for the partition; those below `committed` are committed.
        fn answer(&mut self, id: FetcherId, partition: &Arc<Partition>, committed: i64) {
            let fetcher = self.fetchers.get_mut(&id).expect("a fetcher that has asked");
            let (_, step) = fetcher.fetched(partition.id).expect("a partition that was asked for");
            let answer = FromLeader::Records {
                records: Default::default(),
                high_watermark: committed,
                log_start: 0,
                compaction: Default::default(),
            };
            let copied = partition.copy(step, answer, COPYING, &mut Wakes::default());
            assert!(copied.expect("no batches").is_none());
            fetcher.applied([partition.id]);
        }
    }

    #[test]
    fn a_partition_moves_to_another_fetcher_without_a_long_wait() {
        let settings = settings().replication;
        let usual = FetchLimits::of(&settings);
        assert_eq!(limits(&settings, false, false), usual);
        let shorter = FetchLimits { max_wait_ms: WAIT_FOR_MOVES_MS, ..usual };
        assert_eq!(limits(&settings, true, false), shorter);
        assert_eq!(limits(&settings, false, true), FetchLimits { max_bytes: BYTES_BEFORE_MOVES, ..usual });
    }

    #[test]
    fn a_replica_that_is_behind_has_another_fetcher_until_it_has_caught_up() {
        let (current, behind, mut table) = (followed(0), followed(1), Table::default());
        [&current, &behind].into_iter().for_each(|partition| table.follow(NEW, partition));
        assert_eq!(table.ask(NEW), [0, 1]);
        table.answer(NEW, &current, 0);
        table.answer(NEW, &behind, 5);
        assert_eq!(table.ask(NEW), [0]);
        assert!(table.exchange());
        assert_eq!(table.ask(NEW.companion()), [1]);
        table.answer(NEW.companion(), &behind, 0);
        assert_eq!(table.ask(NEW.companion()), [1]);
        assert!(!table.exchange(), "the other fetcher has a request in flight");
        table.answer(NEW, &current, 0);
        assert!(table.exchange());
        assert_eq!(table.ask(NEW), [0, 1]);
        assert_eq!(table.followed[&behind.id], NEW);
    }
}
