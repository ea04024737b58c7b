//! Which records of a partition a share group has consumed (KIP-932). Members and assignments are in
//! [`crate::group`].
//!
//! ```text
//! consumer ─ ShareFetch, ShareAcknowledge ─► leader of the partition ─ WriteShareGroupState ─► share coordinator
//!                                            `session`, `partition`                            `shard`, `records`
//! ```
//!
//! - [`ranges`]: delivery states of offsets, as both sides keep them; `sorted` and `short_ranges`: their containers
//! - [`holds`]: stored locks and back-offs; [`extension`]: all that only Klamm stores
//! - [`shard`]: one partition of `__share_group_state`; [`records`]: its messages
//! - [`partition`]: locks and deliveries at the leader; [`session`]: the partitions that each consumer reads

pub mod extension;
pub mod holds;
pub mod partition;
pub mod ranges;
pub mod records;
pub mod session;
pub mod shard;
mod short_ranges;
mod sorted;

use core::fmt;
use std::sync::Arc;

use klamm_base::Uuid;

/// A partition as one share group reads it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharePartitionKey {
    pub topic_id: Uuid,
    pub partition: i32,
    pub group_id: Arc<str>,
}

/// The text whose hash selects the share coordinator (Kafka: `SharePartitionKey.asCoordinatorKey`).
impl fmt::Display for SharePartitionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.group_id, self.topic_id, self.partition)
    }
}

impl SharePartitionKey {
    /// Reads `group:topic id:partition`. The group may contain colons, and Java ignores colons at the end.
    pub fn parse(text: &str) -> Option<SharePartitionKey> {
        let mut parts = text.trim_end_matches(':').rsplitn(3, ':');
        let partition = parts.next()?.parse().ok()?;
        let topic_id = parts.next()?.parse().ok()?;
        let group_id = parts.next().filter(|group_id| !group_id.trim().is_empty())?;
        Some(SharePartitionKey { topic_id, partition, group_id: group_id.into() })
    }
}
