//! Idle partitions in large sessions of followers. They are not read, so the cost of a fetch depends on what has changed.
//!
//! ```text
//! read   the follower has everything, and the last response has told it so   idle
//! idle   a request names it; the partition changes; its turn has come          read
//! ```
//! Idle partitions are read in turn, so that their leaders know that the follower is still caught up.

use klamm_base::TopicIdPartition;

use super::{FetchSessionCache, Session};
use crate::fetch_session::{FetchKey, FetchTopic, PartitionNews, next_epoch};

/// Maximum number of partitions in a session of which all are always read. The first records of an idle partition need one
/// more round trip, which takes less time than reading more partitions than these.
const ALWAYS_READ: usize = 500;

impl FetchSessionCache {
    /// Called before [`FetchSessionCache::begin`], with the session id and epoch of the request. Returns whether the session
    /// skips idle partitions, and adds enough of them to this fetch so that each is read once in `period_ms`.
    pub fn refresh_idle(&self, id: i32, epoch: i32, now_ms: u64, period_ms: u64) -> bool {
        let Some(mut session) = self.expecting(id, epoch) else {
            return false;
        };
        let idle = session.partitions.idle_len();
        let period_ms = period_ms.max(1);
        let elapsed_ms = now_ms.saturating_sub(session.last_used_ms).min(period_ms);
        session.partitions.wake_oldest((idle as u64).saturating_mul(elapsed_ms).div_ceil(period_ms));
        let may_skip = |session: &Session| session.is_follower && session.uses_topic_ids;
        idle > 0 || (session.partitions.len() > ALWAYS_READ && may_skip(&self.sessions[&id]))
    }

    /// Makes a partition idle that the request with this session id and epoch has read; false when the response must
    /// contain it. The caller must report the partition's next change to [`FetchSessionCache::wake`].
    pub fn set_idle(&self, id: i32, epoch: i32, key: &FetchKey, news: &PartitionNews) -> bool {
        let session = self.expecting(id, next_epoch(epoch));
        session.is_some_and(|mut session| session.partitions.set_idle(key, news))
    }

    /// These partitions have changed: the next fetch of each session reads them.
    pub fn wake(&mut self, changed: &[TopicIdPartition]) {
        if changed.is_empty() {
            return;
        }
        let of_followers = self.sessions.values().filter(|session| session.is_follower);
        for mut session in of_followers
            .map(|session| session.state.lock())
            .filter(|session| session.partitions.idle_len() > 0)
        {
            for id in changed {
                session
                    .partitions
                    .wake(&FetchKey { topic: FetchTopic::Id(id.topic_id), partition: id.partition });
            }
        }
    }
}
