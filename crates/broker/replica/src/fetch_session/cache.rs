//! The fetch sessions of one broker, and their eviction (Kafka: `FetchSessionCacheShard`; one shard here).
//!
//! A new session may evict one that has been idle for two minutes; otherwise the smallest one, if it is
//! older than two minutes and smaller than the new one. Followers may also evict any consumer's session,
//! consumers never a follower's.
//!
//! Each session has a lock, so the methods with `&self` serve different sessions at the same time. Most fetches need no others.

mod idle;

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::ErrorCode;
use klamm_base::owned::{Mutex, MutexGuard};
use klamm_base::rng::Rng;

use super::session::SessionPartitions;
use super::{
    Answered, FINAL_EPOCH, FetchContext, FetchKey, Forgotten, INITIAL_EPOCH, NO_SESSION, PartitionFetch,
    SessionRequest, next_epoch,
};

/// How long a session is safe after its creation or its last use
/// (Kafka: `MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS`).
const EVICTION_MS: u64 = 120_000;

/// A session that is in use is moved in the orders of eviction at this interval, so it may be evicted this much earlier.
const REORDERING_MS: u64 = 1_000;

/// Order of eviction: consumers before followers, small before large.
type EvictableKey = (bool, usize, i32);

#[derive(Debug)]
struct Session {
    id: i32,
    is_follower: bool,
    uses_topic_ids: bool,
    created_ms: u64,
    /// The time and the number of partitions when the session was last put into the orders of eviction.
    ordered_ms: u64,
    ordered_size: usize,
    state: Mutex<SessionState>,
}

/// What each fetch changes.
#[derive(Debug)]
struct SessionState {
    /// The epoch the next request must carry.
    epoch: i32,
    last_used_ms: u64,
    partitions: SessionPartitions,
}

impl SessionState {
    /// Counts a request, and replaces `asked` with all partitions that it reads.
    fn advance(
        &mut self,
        session_id: i32,
        asked: &mut Vec<(FetchKey, PartitionFetch)>,
        now_ms: u64,
    ) -> FetchContext {
        self.epoch = next_epoch(self.epoch);
        self.last_used_ms = now_ms;
        asked.clear();
        asked.extend(self.partitions.iter().map(|(key, fetch)| (key.clone(), *fetch)));
        FetchContext::Incremental { session_id, epoch: self.epoch }
    }
}

impl Session {
    fn evictable_key(&self) -> EvictableKey {
        (self.is_follower, self.ordered_size, self.id)
    }
}

/// All sessions, at most `max_slots` (`max.incremental.fetch.session.cache.slots`) with at most `max_partitions` in
/// all. Times are monotonic milliseconds.
#[derive(Debug)]
pub struct FetchSessionCache {
    max_slots: usize,
    max_partitions: usize,
    /// Number of partitions in all sessions.
    partitions: usize,
    sessions: BTreeMap<i32, Session>,
    last_used: BTreeSet<(u64, i32)>,
    evictable_by_all: BTreeSet<EvictableKey>,
    evictable_by_followers: BTreeSet<EvictableKey>,
    /// Sessions pushed out so far.
    evictions: u64,
}

impl FetchSessionCache {
    pub fn new(max_slots: usize, max_partitions: usize) -> FetchSessionCache {
        FetchSessionCache {
            max_slots,
            max_partitions,
            partitions: 0,
            sessions: BTreeMap::new(),
            last_used: BTreeSet::new(),
            evictable_by_all: BTreeSet::new(),
            evictable_by_followers: BTreeSet::new(),
            evictions: 0,
        }
    }

    pub fn set_max_slots(&mut self, max_slots: usize) {
        self.max_slots = max_slots;
    }

    pub fn len(&self) -> usize {
        self.sessions.len()
    }

    pub fn is_empty(&self) -> bool {
        self.sessions.is_empty()
    }

    pub fn evictions(&self) -> u64 {
        self.evictions
    }

    /// Partitions in all sessions.
    pub fn partitions(&self) -> usize {
        self.partitions
    }

    /// Does what [`FetchSessionCache::begin`] would do, if that concerns no other session. Otherwise it returns `None`, and
    /// the caller must pass the request to that function.
    pub fn try_begin(
        &self,
        request: SessionRequest,
        asked: &mut Vec<(FetchKey, PartitionFetch)>,
        forgotten: &Forgotten,
        now_ms: u64,
    ) -> Option<FetchContext> {
        if request.session_id == NO_SESSION && request.epoch == FINAL_EPOCH {
            return Some(FetchContext::Sessionless);
        }
        let session = self.sessions.get(&request.session_id)?;
        let mut state = session.state.lock();
        let keeps_its_place = state.epoch == request.epoch
            && session.uses_topic_ids == request.uses_topic_ids
            && now_ms < session.ordered_ms + REORDERING_MS
            && (1..=request.partitions_max).contains(&session.ordered_size)
            && forgotten.is_empty();
        let is_applied =
            keeps_its_place && asked.iter().all(|(key, fetch)| state.partitions.update(key, *fetch));
        is_applied.then(|| state.advance(request.session_id, asked, now_ms))
    }

    /// Takes a request's session part. `asked` is what the request names, each partition once; for an incremental
    /// request it is replaced by the partitions of the session that are not idle, in its order.
    ///
    /// # Errors
    /// The three session errors; the response is then that code, session id 0 and no topics. A session that grows beyond
    /// what all may hold is not found any more, so that its client asks for everything, without one.
    pub fn begin(
        &mut self,
        request: SessionRequest,
        asked: &mut Vec<(FetchKey, PartitionFetch)>,
        forgotten: &Forgotten,
        now_ms: u64,
    ) -> Result<FetchContext, ErrorCode> {
        if request.epoch == INITIAL_EPOCH || request.epoch == FINAL_EPOCH {
            if request.session_id != NO_SESSION {
                self.remove(request.session_id);
            }
            if request.epoch == FINAL_EPOCH {
                return Ok(FetchContext::Sessionless);
            }
            let SessionRequest { uses_topic_ids, is_follower, .. } = request;
            return Ok(FetchContext::Full { uses_topic_ids, is_follower });
        }
        let Some(session) = self.sessions.get(&request.session_id) else {
            return Err(ErrorCode::FetchSessionIdNotFound);
        };
        let mut state = session.state.lock();
        if state.epoch != request.epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        if session.uses_topic_ids != request.uses_topic_ids {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }
        let before = state.partitions.len();
        for (key, fetch) in asked.iter() {
            state.partitions.ask(key.clone(), *fetch);
        }
        state.partitions.forget(forgotten);
        let after = state.partitions.len();
        drop(state);
        self.partitions = self.partitions + after - before;
        if after == 0 {
            self.remove(request.session_id);
            return Ok(FetchContext::Sessionless);
        }
        if after > request.partitions_max || (after > before && self.partitions > self.max_partitions) {
            self.remove(request.session_id);
            self.evictions += 1;
            return Err(ErrorCode::FetchSessionIdNotFound);
        }
        self.touch(request.session_id, now_ms);
        Ok(self.sessions[&request.session_id].state.lock().advance(request.session_id, asked, now_ms))
    }

    /// The responses that [`FetchSessionCache::finish`] would leave in the response.
    pub fn told<'a, A: Answered>(&self, context: FetchContext, responses: &'a [A]) -> Vec<&'a A> {
        let FetchContext::Incremental { session_id, epoch } = context else {
            return responses.iter().collect();
        };
        let Some(session) = self.expecting(session_id, epoch) else {
            return Vec::new();
        };
        responses
            .iter()
            .filter(|response| session.partitions.would_tell(response.key(), &response.news()))
            .collect()
    }

    /// Removes from `responses` what an incremental response leaves out. Returns the session id of the response, and
    /// `INVALID_FETCH_SESSION_EPOCH` when another request of the session came in between. A full response gets its id from
    /// [`FetchSessionCache::open`].
    pub fn finish<A: Answered>(&self, context: FetchContext, responses: &mut Vec<A>) -> (i32, ErrorCode) {
        let FetchContext::Incremental { session_id, epoch } = context else {
            return (NO_SESSION, ErrorCode::None);
        };
        let Some(mut session) = self.expecting(session_id, epoch) else {
            responses.clear();
            return (session_id, ErrorCode::InvalidFetchSessionEpoch);
        };
        responses.retain(|response| session.partitions.tell(response.key(), response.news()));
        (session_id, ErrorCode::None)
    }

    /// Locks a session, if its next request must have this epoch.
    fn expecting(&self, id: i32, epoch: i32) -> Option<MutexGuard<'_, SessionState>> {
        Some(self.sessions.get(&id)?.state.lock()).filter(|state| state.epoch == epoch)
    }

    /// Opens the session of a full fetch with [what it begins with](SessionPartitions::opened_by). Returns its id, or
    /// [`NO_SESSION`] if there is no room.
    pub fn open(
        &mut self,
        uses_topic_ids: bool,
        is_follower: bool,
        partitions: SessionPartitions,
        now_ms: u64,
        rng: &mut dyn Rng,
    ) -> i32 {
        let size = partitions.len();
        // No session is evicted for one that never fits.
        if self.max_slots == 0 || size > self.max_partitions {
            return NO_SESSION;
        }
        while self.sessions.len() >= self.max_slots || self.partitions + size > self.max_partitions {
            if !self.try_evict(is_follower, size, now_ms) {
                return NO_SESSION;
            }
        }
        self.partitions += partitions.len();
        let id = loop {
            let id = (rng.next_u64() >> 33) as i32;
            if id != NO_SESSION && !self.sessions.contains_key(&id) {
                break id;
            }
        };
        let session = Session {
            id,
            is_follower,
            uses_topic_ids,
            created_ms: now_ms,
            ordered_ms: now_ms,
            ordered_size: partitions.len(),
            state: Mutex::new(SessionState {
                epoch: next_epoch(INITIAL_EPOCH),
                last_used_ms: now_ms,
                partitions,
            }),
        };
        self.sessions.insert(id, session);
        self.touch(id, now_ms);
        id
    }

    /// Makes room for a session of `size` partitions, if the rules at the top allow it.
    fn try_evict(&mut self, is_follower: bool, size: usize, now_ms: u64) -> bool {
        let Some(&(last_used_ms, oldest)) = self.last_used.first() else { return false };
        let evicted = if now_ms.saturating_sub(last_used_ms) > EVICTION_MS {
            Some(oldest)
        } else {
            let order = if is_follower { &self.evictable_by_followers } else { &self.evictable_by_all };
            order.first().filter(|key| (is_follower, size, 0) >= **key).map(|(_, _, id)| *id)
        };
        let Some(id) = evicted else { return false };
        self.remove(id);
        self.evictions += 1;
        true
    }

    fn remove(&mut self, id: i32) {
        if let Some(session) = self.sessions.remove(&id) {
            self.partitions -= session.state.lock().partitions.len();
            self.last_used.remove(&(session.ordered_ms, id));
            self.evictable_by_all.remove(&session.evictable_key());
            self.evictable_by_followers.remove(&session.evictable_key());
        }
    }

    /// Notes a use: moves the session in both orders.
    fn touch(&mut self, id: i32, now_ms: u64) {
        let session = self.sessions.get_mut(&id).expect("only sessions of the cache are touched");
        self.last_used.remove(&(session.ordered_ms, id));
        self.evictable_by_all.remove(&session.evictable_key());
        self.evictable_by_followers.remove(&session.evictable_key());
        session.ordered_ms = now_ms;
        session.ordered_size = session.state.lock().partitions.len();
        self.last_used.insert((now_ms, id));
        let is_old = now_ms.saturating_sub(session.created_ms) > EVICTION_MS;
        if is_old {
            self.evictable_by_all.insert(session.evictable_key());
        }
        if is_old || !session.is_follower {
            self.evictable_by_followers.insert(session.evictable_key());
        }
    }
}
