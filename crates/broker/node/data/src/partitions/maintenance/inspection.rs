//! Reads the state of a replica for the health of the node.

use klamm_base::Now;
use klamm_replica::{Follower, Role};

use crate::partitions::Partition;
use crate::partitions::troubles::{ExpiredBatch, Troubles};

/// Time for which the arrival of expired records is reported.
const EXPIRED_SHOWN_MS: i64 = 15 * 60_000;

/// The state of a replica, as far as it concerns the health.
#[derive(Default)]
pub struct Inspected {
    pub follower: Option<Follower>,
    pub is_compacted: bool,
    pub troubles: Option<Box<Troubles>>,
}

impl Partition {
    /// Whether the log is in use, and has a segment that begins at this offset.
    pub fn has_segment(&self, base_offset: i64) -> bool {
        let state = self.lock();
        state.check_log().is_ok() && state.log.segment_base_offsets().any(|it| it == base_offset)
    }

    /// Also forgets the troubles whose causes have ended.
    pub fn inspect(&self, now: Now) -> Inspected {
        let topic = self.config();
        let state = &mut *self.lock();
        if state.check_log().is_err() {
            return Inspected::default();
        }
        let config = state.log.config();
        if let Some(troubles) = &mut state.troubles {
            troubles.expired_batch.take_if(|batch| {
                now.mono.ms_since(batch.arrived) > EXPIRED_SHOWN_MS
                    || ExpiredBatch::of(batch.timestamp_ms, config, now).is_none()
            });
            let local_ms = config.local_retention.map_or(config.retention_ms, |local| local.ms);
            let waits_for_time =
                (config.delete && local_ms >= 0) || (config.compact && topic.min_compaction_lag_ms > 0);
            troubles.future_segment.take_if(|segment| {
                !waits_for_time
                    || segment.timestamp_ms <= now.wall_ms
                    || segment.offset < state.log.ends().local_log_start
            });
        }
        let follower = match state.replica.role() {
            Role::Follower(follower) => Some(Follower::clone(follower)),
            Role::NoRole | Role::Leader(_) | Role::Offline => None,
        };
        Inspected { follower, is_compacted: config.compact, troubles: state.troubles.clone() }
    }
}
