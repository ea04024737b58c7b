//! Share sessions: the partitions that each consumer reads from this broker (Kafka: `ShareSessionCache`).
//!
//! ```text
//! epoch of the request    session          result
//! 0                       any              a new session, which expects 1; only ShareFetch may do this
//! the expected one        exists           the next epoch is expected
//! -1                      exists           the caller closes the session after the acknowledgements
//! another one             exists           INVALID_SHARE_SESSION_EPOCH
//! any but 0               missing          SHARE_SESSION_NOT_FOUND
//! ```
//! A session also ends with the connection that has opened it.

use std::sync::Arc;

use klamm_base::{ErrorCode, SortedMap, TopicIdPartition};

/// Epochs of the requests that open and close a session.
pub const OPEN: i32 = 0;
pub const CLOSE: i32 = -1;

/// A member of a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SessionKey {
    pub group_id: Arc<str>,
    pub member_id: Arc<str>,
}

/// Maximum numbers for all sessions together.
#[derive(Clone, Copy, Debug)]
pub struct SessionLimits {
    pub sessions: usize,
    pub partitions: usize,
}

/// The sessions of a broker.
#[derive(Debug, Default)]
pub struct ShareSessions {
    by_key: SortedMap<SessionKey, Session>,
    partitions: usize,
    last_id: u64,
}

#[derive(Debug)]
struct Session {
    id: u64,
    connection: u64,
    next_epoch: i32,
    /// Whether the next response must contain the partition, because it is new or had an error.
    partitions: SortedMap<TopicIdPartition, bool>,
}

impl ShareSessions {
    /// Number of sessions, and of their partitions.
    pub fn counts(&self) -> (usize, usize) {
        (self.by_key.len(), self.partitions)
    }

    /// Opens a session without partitions, in the place of the member's earlier one. Its locks remain.
    ///
    /// # Errors
    /// SHARE_SESSION_LIMIT_REACHED
    pub fn open(
        &mut self,
        key: &SessionKey,
        connection: u64,
        limits: SessionLimits,
    ) -> Result<(), ErrorCode> {
        self.close(key);
        if self.by_key.len() >= limits.sessions {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        self.last_id += 1;
        let session = Session { id: self.last_id, connection, next_epoch: 1, partitions: SortedMap::new() };
        self.by_key.insert(key.clone(), session);
        Ok(())
    }

    /// Checks the epoch of a request that does not open a session.
    ///
    /// # Errors
    /// SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH
    pub fn advance(&mut self, key: &SessionKey, epoch: i32) -> Result<(), ErrorCode> {
        if epoch == OPEN {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        match self.by_key.get_mut(key).ok_or(ErrorCode::ShareSessionNotFound)? {
            _ if epoch == CLOSE => {}
            session if session.next_epoch == epoch => session.next_epoch = epoch.checked_add(1).unwrap_or(1),
            _ => return Err(ErrorCode::InvalidShareSessionEpoch),
        }
        Ok(())
    }

    /// Adds and removes partitions; returns all of the session.
    ///
    /// # Errors
    /// SHARE_SESSION_LIMIT_REACHED; the session then has its earlier partitions.
    pub fn update(
        &mut self,
        key: &SessionKey,
        (added, forgotten): (&[TopicIdPartition], &[TopicIdPartition]),
        limits: SessionLimits,
    ) -> Result<Vec<TopicIdPartition>, ErrorCode> {
        let partitions = &mut self.by_key.get_mut(key).ok_or(ErrorCode::ShareSessionNotFound)?.partitions;
        let new = added.iter().filter(|id| !partitions.contains_key(id)).count();
        if new > 0 && self.partitions + new > limits.partitions {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        self.partitions -= partitions.len();
        added.iter().for_each(|id| _ = partitions.entry(*id).or_insert(true));
        forgotten.iter().for_each(|id| _ = partitions.remove(id));
        self.partitions += partitions.len();
        Ok(partitions.keys().copied().collect())
    }

    /// A number that differs for each session that a member opens.
    pub fn id(&self, key: &SessionKey) -> Option<u64> {
        self.by_key.get(key).map(|session| session.id)
    }

    /// Whether a response must contain a partition without records. It must also follow each error.
    pub fn must_respond(&mut self, key: &SessionKey, id: &TopicIdPartition, has_error: bool) -> bool {
        let known = self.by_key.get_mut(key).and_then(|session| session.partitions.get_mut(id));
        known.is_none_or(|must_respond| std::mem::replace(must_respond, has_error)) || has_error
    }

    /// Removes a session, and returns its partitions.
    pub fn close(&mut self, key: &SessionKey) -> Vec<TopicIdPartition> {
        let partitions = self.by_key.remove(key).map(|session| session.partitions).unwrap_or_default();
        self.partitions -= partitions.len();
        partitions.into_keys().collect()
    }

    /// The sessions that a connection has opened, with their ids.
    pub fn of_connection(&self, connection: u64) -> Vec<(SessionKey, u64)> {
        let own = self.by_key.iter().filter(|(_, session)| session.connection == connection);
        own.map(|(key, session)| (key.clone(), session.id)).collect()
    }

    pub fn has_group(&self, group_id: &Arc<str>) -> bool {
        let first = SessionKey { group_id: group_id.clone(), member_id: "".into() };
        self.by_key.range(first..).next().is_some_and(|(key, _)| key.group_id == *group_id)
    }
}
