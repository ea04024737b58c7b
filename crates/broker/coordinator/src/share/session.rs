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
//! A session also ends with its connection, unless its member has locks that outlast connections. It is then
//! *detached*, and the member's next request attaches it to another connection.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicIdPartition};

/// Epochs of the requests that open and close a session.
pub const OPEN: i32 = 0;
pub const CLOSE: i32 = -1;

/// The connection of a detached session. No connection has this number.
pub const DETACHED: u64 = 0;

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
    by_key: BTreeMap<SessionKey, Session>,
    /// Number of partitions in all sessions.
    partitions: usize,
    last_id: u64,
}

#[derive(Debug)]
struct Session {
    id: u64,
    connection: u64,
    next_epoch: i32,
    /// Whether the next response must contain the partition, because it is new or had an error.
    partitions: BTreeMap<TopicIdPartition, bool>,
}

impl ShareSessions {
    /// Number of sessions, and of their partitions.
    pub fn counts(&self) -> (usize, usize) {
        (self.by_key.len(), self.partitions)
    }

    /// Opens a session without partitions. It replaces the member's earlier session, but the member keeps its
    /// locks.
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
        let session = Session { id: self.last_id, connection, next_epoch: 1, partitions: BTreeMap::new() };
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
        let session = self.by_key.get_mut(key).ok_or(ErrorCode::ShareSessionNotFound)?;
        if epoch == CLOSE {
            return Ok(());
        }
        if epoch != session.next_epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        // The highest epoch is followed by 1, because 0 would open a new session.
        session.next_epoch = epoch.checked_add(1).unwrap_or(1);
        Ok(())
    }

    /// Adds and removes partitions. Returns all partitions that the session then has.
    ///
    /// # Errors
    /// SHARE_SESSION_LIMIT_REACHED; the session then has its earlier partitions.
    pub fn update(
        &mut self,
        key: &SessionKey,
        added: &[TopicIdPartition],
        forgotten: &[TopicIdPartition],
        limits: SessionLimits,
    ) -> Result<Vec<TopicIdPartition>, ErrorCode> {
        let partitions = &mut self.by_key.get_mut(key).ok_or(ErrorCode::ShareSessionNotFound)?.partitions;
        let new = added.iter().filter(|id| !partitions.contains_key(id)).count();
        if new > 0 && self.partitions + new > limits.partitions {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        self.partitions -= partitions.len();
        for id in added {
            partitions.entry(*id).or_insert(true);
        }
        for id in forgotten {
            partitions.remove(id);
        }
        self.partitions += partitions.len();
        Ok(partitions.keys().copied().collect())
    }

    /// A number that differs for each session that a member opens.
    pub fn id(&self, key: &SessionKey) -> Option<u64> {
        self.by_key.get(key).map(|session| session.id)
    }

    /// Whether a response must contain a partition although it has no records. That is so if the partition is
    /// new in the session, has an error, or had one in the previous response. Notes `has_error` for the next
    /// response.
    pub fn must_respond(&mut self, key: &SessionKey, id: &TopicIdPartition, has_error: bool) -> bool {
        let Some(session) = self.by_key.get_mut(key) else { return true };
        let Some(must_respond) = session.partitions.get_mut(id) else { return true };
        let was_new_or_failed = std::mem::replace(must_respond, has_error);
        was_new_or_failed || has_error
    }

    /// Removes a session, and returns its partitions in ascending order.
    pub fn close(&mut self, key: &SessionKey) -> Vec<TopicIdPartition> {
        let partitions = self.by_key.remove(key).map(|session| session.partitions).unwrap_or_default();
        self.partitions -= partitions.len();
        partitions.into_keys().collect()
    }

    /// The sessions that a connection has opened, with their ids.
    pub fn of_connection(&self, connection: u64) -> Vec<(SessionKey, u64)> {
        let opened = self.by_key.iter().filter(|(_, session)| session.connection == connection);
        opened.map(|(key, session)| (key.clone(), session.id)).collect()
    }

    /// Moves a session to another connection, or to [`DETACHED`].
    pub fn attach(&mut self, key: &SessionKey, connection: u64) {
        if let Some(session) = self.by_key.get_mut(key) {
            session.connection = connection;
        }
    }

    /// Whether any member of the group has a session.
    pub fn has_group(&self, group_id: &Arc<str>) -> bool {
        let first = SessionKey { group_id: group_id.clone(), member_id: "".into() };
        self.by_key.range(first..).next().is_some_and(|(key, _)| key.group_id == *group_id)
    }
}
