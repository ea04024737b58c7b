//! Sends clients away from partitions that may have another leader without this broker's knowledge.
//!
//! A partition is *isolated* while the broker has no controller, and a follower that could be elected has stopped fetching.
//! It commits nothing then. The broker cannot tell whether it is cut off or the last one that runs, so it serves clients
//! that come back.
//!
//! ```text
//! a client that is   on                                 becomes     its requests
//! unknown            a request for such a partition     sent away   see below
//! sent away          `AWAY_MS` have passed              tolerated   are served
//! tolerated          `ROUND_MS` have passed in all      unknown     are served
//! any                no partition is isolated any more  unknown     are served
//! ```
//! A client that is sent away gets NOT_LEADER_OR_FOLLOWER for these partitions. Its connections are closed when it asks for
//! leaders or coordinators, because the response would name this broker again.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, TopicIdPartition};
use klamm_node_host::request::RequestContext;

use crate::partitions::Partition;

/// Time for which a client is sent away. It is longer than the pauses of clients between their attempts.
const AWAY_MS: i64 = 5_000;
/// Time after which a client is sent away again.
const ROUND_MS: i64 = 20_000;
/// Maximum number of clients in a round. Further ones are served until a round ends.
const CLIENTS_MAX: usize = 100_000;
/// Minimum time between two searches for isolated partitions.
const SEARCH_MS: i64 = 250;

/// The isolated partitions of a broker, and their clients.
#[derive(Default)]
pub struct Isolation {
    is_active: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    partitions: BTreeSet<TopicIdPartition>,
    topics: BTreeSet<Arc<str>>,
    /// When the round of each [client](client_of) began.
    rounds: BTreeMap<u64, Mono>,
    searched_at: Mono,
    controller_missed_since: Option<Mono>,
}

impl Isolation {
    /// Whether any partition is isolated. One atomic read.
    pub fn is_active(&self) -> bool {
        self.is_active.load(Ordering::Relaxed)
    }

    /// Takes note of whether the broker has a controller. Returns whether it has had none for `min_ms`.
    pub fn has_lost_controller(&self, has_controller: bool, min_ms: i64, now: Mono) -> bool {
        let since = &mut self.state.lock().controller_missed_since;
        *since = (!has_controller).then_some(since.unwrap_or(now));
        since.is_some_and(|since| since.plus_ms(min_ms) <= now)
    }

    pub fn is_search_due(&self, now: Mono) -> bool {
        self.state.lock().searched_at.plus_ms(SEARCH_MS) <= now
    }

    /// Stores the result of a search. Returns the partitions that were not isolated before.
    pub fn set(&self, mut isolated: Vec<Arc<Partition>>, now: Mono) -> Vec<Arc<Partition>> {
        let mut state = self.state.lock();
        state.searched_at = now;
        state.rounds.retain(|_, began| !isolated.is_empty() && now < began.plus_ms(ROUND_MS));
        state.topics = isolated.iter().map(|partition| partition.topic.clone()).collect();
        let before = std::mem::replace(&mut state.partitions, isolated.iter().map(|it| it.id).collect());
        self.is_active.store(!isolated.is_empty(), Ordering::Relaxed);
        isolated.retain(|partition| !before.contains(&partition.id));
        isolated
    }

    /// Takes note that a client needs a partition.
    ///
    /// # Errors
    /// `NOT_LEADER_OR_FOLLOWER` if the client is sent away.
    pub fn check(&self, context: &RequestContext, partition: TopicIdPartition) -> Result<(), ErrorCode> {
        if !self.is_active() {
            return Ok(());
        }
        let mut state = self.state.lock();
        let is_sent_away = state.partitions.contains(&partition) && state.send_away(context);
        if is_sent_away { Err(ErrorCode::NotLeaderOrFollower) } else { Ok(()) }
    }

    /// Takes note that a client needs some partition of a topic. Returns whether it is sent away.
    pub fn sends_away_from(&self, context: &RequestContext, topic: &str) -> bool {
        let mut state = self.state.lock();
        state.topics.contains(topic) && state.send_away(context)
    }

    pub fn is_sent_away(&self, context: &RequestContext) -> bool {
        self.state.lock().is_sent_away(context)
    }
}

impl State {
    /// Begins the round of an unknown client. Returns whether the client is sent away.
    fn send_away(&mut self, context: &RequestContext) -> bool {
        if !context.connection.is_own && self.rounds.len() < CLIENTS_MAX {
            // The request may have waited for a transaction coordinator for longer than a round.
            self.rounds.entry(client_of(context)).or_insert(context.now.mono.max(self.searched_at));
        }
        self.is_sent_away(context)
    }

    fn is_sent_away(&self, context: &RequestContext) -> bool {
        self.rounds.get(&client_of(context)).is_some_and(|began| context.now.mono < began.plus_ms(AWAY_MS))
    }
}

/// Identifies a client across its connections. It is a hash, because client ids may be long.
fn client_of(context: &RequestContext) -> u64 {
    let mut hasher = DefaultHasher::new();
    (context.connection.client_address, &context.client_id).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use klamm_base::Now;

    use super::*;
    use crate::partitions::test_partition::{NOW, partition, settings};
    use klamm_node_host::request::{Connection, ListenerRole, Principal};

    fn request(client_id: &str, ms: i64) -> RequestContext {
        let connection =
            Connection::new(Principal::anonymous(), "A".into(), ListenerRole::Broker, [127, 0, 0, 1].into());
        RequestContext {
            connection: Arc::new(connection),
            api_key: klamm_wire::ApiKey::Produce,
            api_version: 12,
            correlation_id: 0,
            client_id: Some(client_id.to_owned()),
            now: Now { mono: NOW.mono.plus_ms(ms), ..NOW },
            change: Default::default(),
        }
    }

    #[test]
    fn a_round_begins_with_the_refusal_and_affects_only_its_client() {
        let (isolation, partition) = (Isolation::default(), partition("t", settings().topic_defaults));
        isolation.set(vec![partition.clone()], NOW.mono.plus_ms(30_000));
        assert!(isolation.check(&request("waiting", 0), partition.id).is_err());
        assert!(isolation.is_sent_away(&request("waiting", 30_100)));
        assert!(!isolation.is_sent_away(&request("other", 30_100)));
    }
}
