//! The replicas that fetch from this leader, with their log ends and fetch times. Kafka: `LeaderState.observerStates`,
//! `voterStates`.

use std::collections::BTreeMap;

use crate::ReplicaKey;

/// Maximum time between two fetches of an observer; afterwards the observer is removed (Kafka:
/// `OBSERVER_SESSION_TIMEOUT_MS`).
const SESSION_MS: i64 = 300_000;
/// Maximum number of observers. Needed because any client can send the fetch of an observer.
const OBSERVERS_MAX: usize = 10_000;

/// State of one observer, from its fetches in the leader's epoch. Times are in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Observer {
    pub end_offset: i64,
    pub last_fetch_ms: i64,
    /// Last time at which the observer had the leader's whole log; -1 if never.
    pub last_caught_up_ms: i64,
    /// Log end of the leader at the observer's last fetch.
    leader_end: i64,
}

impl Observer {
    /// Whether the last fetch is less than [`SESSION_MS`] ago.
    pub fn is_active(&self, now_ms: i64) -> bool {
        now_ms - self.last_fetch_ms < SESSION_MS
    }
}

/// All observers in one epoch of the leader.
#[derive(Clone, Debug, Default)]
pub struct Observers(BTreeMap<ReplicaKey, Observer>);

impl Observers {
    /// Records a fetch at `end_offset`, the log end of `replica`. `voter` is its key in the voter set, or its own. Without
    /// directory ids there, a voter is one replica whatever its disk: the state of a new disk replaces that of the old one.
    pub fn fetched(
        &mut self,
        (replica, voter): (ReplicaKey, ReplicaKey),
        end_offset: i64,
        leader_end: i64,
        now_ms: i64,
    ) {
        self.0.retain(|_, observer| observer.is_active(now_ms));
        let known = self.0.extract_if(.., |key, _| voter.is_same(key)).map(|(_, known)| known);
        let known = known.max_by_key(|known| known.last_fetch_ms);
        let caught_up_ms = match known {
            _ if end_offset >= leader_end => now_ms,
            // The observer has reached the leader's log end of its previous fetch.
            Some(known) if end_offset >= known.leader_end => known.last_fetch_ms.max(known.last_caught_up_ms),
            Some(known) => known.last_caught_up_ms,
            None => -1,
        };
        if known.is_some() || self.0.len() < OBSERVERS_MAX {
            let last_caught_up_ms = caught_up_ms;
            let observer = Observer { end_offset, last_fetch_ms: now_ms, last_caught_up_ms, leader_end };
            self.0.insert(replica, observer);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (ReplicaKey, Observer)> + '_ {
        self.0.iter().map(|(key, observer)| (*key, *observer))
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::Uuid;

    use super::*;

    #[test]
    fn an_observer_is_caught_up_when_it_reaches_the_end_of_its_last_fetch() {
        let (mut observers, replica) = (Observers::default(), ReplicaKey { id: 5, directory_id: None });
        let mut fetched = |end, leader_end, now_ms| {
            observers.fetched((replica, replica), end, leader_end, now_ms);
            observers.iter().map(|(_, observer)| observer.last_caught_up_ms).collect::<Vec<_>>()
        };
        assert_eq!(fetched(0, 10, 1_000), [-1]);
        assert_eq!(fetched(10, 20, 2_000), [1_000], "the leader has appended records since");
        assert_eq!(fetched(15, 30, 3_000), [1_000]);
        assert_eq!(fetched(30, 30, 4_000), [4_000]);
        let inactive = observers.iter().filter(|(_, observer)| !observer.is_active(4_000 + SESSION_MS));
        assert_eq!(inactive.count(), 1);
    }

    #[test]
    fn a_new_disk_replaces_the_old_one_of_a_voter_without_directory_id() {
        let key = |id, directory| ReplicaKey { id, directory_id: Some(Uuid([directory; 16])) };
        for (voter, expected) in
            [(None, vec![(key(1, 3), 2)]), (Some(Uuid([9; 16])), vec![(key(1, 3), 2), (key(1, 9), 50)])]
        {
            let voter = ReplicaKey { id: 1, directory_id: voter };
            let mut observers = Observers::default();
            observers.fetched((key(1, 9), voter), 50, 50, 1_000);
            let new = if voter.is_same(&key(1, 3)) { voter } else { key(1, 3) };
            observers.fetched((key(1, 3), new), 2, 60, 2_000);
            let ends = observers.iter().map(|(key, observer)| (key, observer.end_offset));
            assert_eq!(ends.collect::<Vec<_>>(), expected);
        }
    }
}
