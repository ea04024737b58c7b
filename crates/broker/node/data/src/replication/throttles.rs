//! Limits for moving partitions: what this broker sends of them, and what it copies.

use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_node_host::peers::FetcherId;
use klamm_replica::Throttle;
use klamm_settings::ReplicationSettings;

use crate::partitions::Partition;

/// One limit for all throttled replicas of this broker, in each direction.
#[derive(Default)]
pub struct Throttles {
    sent: Mutex<Throttle>,
    copied: Mutex<Throttle>,
}

impl Throttles {
    /// The rates may have changed.
    pub fn set_rates(&self, settings: &ReplicationSettings, now: Mono) {
        self.sent.lock().set_rate(settings.leader_throttled_rate, now);
        self.copied.lock().set_rate(settings.follower_throttled_rate, now);
    }

    /// Until when no records of throttled partitions are sent to followers that are not in the ISR; `None`: they may be.
    pub fn send_at(&self, now: Mono) -> Option<Mono> {
        self.sent.lock().wait_until(now)
    }

    /// When the next records of a partition may be copied; `None`: now.
    pub fn copy_at(&self, partition: &Partition, broker: i32, now: Mono) -> Option<Mono> {
        let at = self.copied.lock().wait_until(now)?;
        partition.config().throttled.followers.contains(partition.id.partition, broker).then_some(at)
    }

    /// Counts bytes for a follower that is throttled; see [`Partition::throttles`].
    pub fn sent(&self, bytes: u32, settings: &ReplicationSettings, now: Mono) {
        self.sent.lock().count(bytes.into(), settings.leader_throttled_rate, now);
    }

    /// Counts bytes of a throttled partition that the fetcher `id` has received.
    pub fn copied(&self, id: FetcherId, bytes: usize, settings: &ReplicationSettings, now: Mono) {
        let count = if id.catches_up { Throttle::count } else { Throttle::count_in_sync };
        count(&mut self.copied.lock(), bytes as u64, settings.follower_throttled_rate, now);
    }
}
