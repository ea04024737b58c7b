//! The fetch session with one node, in which requests name only partitions that have changed (KIP-227; Kafka:
//! `FetchSessionHandler`).
//!
//! | The last response | The next request |
//! |---|---|
//! | none, or one without a session | full: all partitions; asks for a session |
//! | has the id of the session | incremental: changed and new partitions, and those to forget |
//! | an error, or it was lost | full; replaces the session |

use std::collections::BTreeMap;

use klamm_base::{TopicPartition, Uuid};

const NO_SESSION: i32 = 0;
const FULL: i32 = 0;
/// Ends a session, and begins none.
const FINAL: i32 = -1;

/// What a request says about one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wanted {
    pub topic_id: Uuid,
    pub leader_epoch: i32,
    pub offset: i64,
}

/// The contents of one request.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Plan {
    pub session_id: i32,
    pub session_epoch: i32,
    /// The partitions that the request names, in the order in which the broker reads them.
    pub named: Vec<(TopicPartition, Wanted)>,
    pub forgotten: Vec<(TopicPartition, Uuid)>,
}

impl Plan {
    pub fn without_session(named: Vec<(TopicPartition, Wanted)>) -> Plan {
        Plan { session_id: NO_SESSION, session_epoch: FINAL, named, forgotten: Vec::new() }
    }
}

#[derive(Debug, Default)]
pub struct Session {
    id: i32,
    epoch: i32,
    /// The partitions of the last request, including those that it did not have to name.
    partitions: BTreeMap<TopicPartition, Wanted>,
}

impl Session {
    /// The request that reads exactly these partitions. [`Session::answered`] must follow before the next one.
    pub fn plan(&mut self, mut named: Vec<(TopicPartition, Wanted)>) -> Plan {
        let before = std::mem::replace(&mut self.partitions, named.iter().cloned().collect());
        let has_new_id = |(partition, wanted): &(TopicPartition, Wanted)| {
            before.get(partition).is_some_and(|old| old.topic_id != wanted.topic_id)
        };
        // A session names its topics either by name or by id.
        if named.iter().any(has_new_id) || has_ids(&before) != self.has_ids() {
            self.epoch = FULL;
        }
        let mut forgotten = Vec::new();
        if self.epoch != FULL {
            named.retain(|(partition, wanted)| before.get(partition) != Some(wanted));
            let gone = before.into_iter().filter(|(partition, _)| !self.partitions.contains_key(partition));
            forgotten.extend(gone.map(|(partition, wanted)| (partition, wanted.topic_id)));
        }
        Plan { session_id: self.id, session_epoch: self.epoch, named, forgotten }
    }

    /// Makes the next response contain these partitions. In a session, the broker leaves out ends that it has sent before.
    pub fn learn_ends_of<'a>(&mut self, mut partitions: impl Iterator<Item = &'a TopicPartition>) {
        if partitions.any(|partition| self.partitions.contains_key(partition)) {
            self.epoch = FULL;
        }
    }

    /// Whether the request of the last plan can name all topics by their ids.
    fn has_ids(&self) -> bool {
        has_ids(&self.partitions)
    }

    /// `session_id` is that of the response; `None` after an error.
    pub fn answered(&mut self, session_id: Option<i32>) {
        (self.id, self.epoch) = match session_id {
            None => (self.id, FULL),
            Some(NO_SESSION) => (NO_SESSION, FULL),
            Some(id) => (id, self.epoch.checked_add(1).unwrap_or(1)),
        };
    }

    /// The request that ends the session, if there is one.
    pub fn ending(&self) -> Option<Plan> {
        (self.id != NO_SESSION).then(|| Plan { session_id: self.id, session_epoch: FINAL, ..Plan::default() })
    }
}

pub fn has_ids(partitions: &BTreeMap<TopicPartition, Wanted>) -> bool {
    partitions.values().all(|wanted| wanted.topic_id != Uuid::ZERO)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans a request for partitions with these offsets; returns id, epoch, named and forgotten partitions.
    fn plan(session: &mut Session, topic: u8, offsets: &[(i32, i64)]) -> (i32, i32, Vec<i32>, Vec<i32>) {
        let wanted = |offset| Wanted { topic_id: Uuid([topic; 16]), leader_epoch: 1, offset };
        let all = offsets.iter().map(|(index, offset)| (TopicPartition::new("t", *index), wanted(*offset)));
        let plan = session.plan(all.collect());
        let named = plan.named.iter().map(|(partition, _)| partition.partition).collect();
        let forgotten = plan.forgotten.iter().map(|(partition, _)| partition.partition).collect();
        (plan.session_id, plan.session_epoch, named, forgotten)
    }

    #[test]
    fn requests_name_only_changes() {
        let mut session = Session::default();
        assert_eq!(plan(&mut session, 1, &[(1, 0), (0, 0)]), (0, 0, vec![1, 0], vec![]));
        session.answered(Some(7));
        assert_eq!(plan(&mut session, 1, &[(0, 0), (1, 0)]), (7, 1, vec![], vec![]));
        session.answered(Some(7));
        assert_eq!(plan(&mut session, 1, &[(1, 5), (2, 0)]), (7, 2, vec![1, 2], vec![0]));
        assert_eq!(session.ending().map(|plan| (plan.session_id, plan.session_epoch)), Some((7, -1)));
    }

    #[test]
    fn errors_new_topics_and_brokers_without_sessions_lead_to_full_requests() {
        let mut session = Session::default();
        plan(&mut session, 1, &[(0, 0)]);
        session.answered(Some(7));
        plan(&mut session, 1, &[(0, 0)]);
        session.answered(None);
        assert_eq!(plan(&mut session, 1, &[(0, 0)]), (7, 0, vec![0], vec![]));
        session.answered(Some(8));
        assert_eq!(plan(&mut session, 2, &[(0, 0)]), (8, 0, vec![0], vec![]));
        session.answered(Some(0));
        assert_eq!(plan(&mut session, 2, &[(0, 0)]), (0, 0, vec![0], vec![]));
        assert_eq!(session.ending(), None);
    }
}
