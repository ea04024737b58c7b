//! A consumer waits for records from remote storage, up to `remote.fetch.max.wait.ms`.
//!
//! It gets a response as soon as any partition has records. Loads that have not ended continue, and a later fetch finds them
//! in the cache. Failures are reported only at the deadline, because consumers repeat a fetch at once.

use klamm_base::ErrorCode;
use klamm_node_host::waiting::gather::Gather;
use klamm_replica::ReadBound;

use super::reading::FetchResults;
use super::{Fetch, NO_ROOM_THROTTLE_MS, Target, WAITING_BYTES};
use crate::partitions::Read;
use crate::partitions::remote::{REMOTE_POLL_MS, is_store_error};

impl Fetch<'_> {
    /// Whether an error is about remote storage, so that the next attempt may succeed.
    pub(super) fn waits_for_store(&self, error: ErrorCode, target: &Target, read: &Read) -> bool {
        let has_failed =
            || is_store_error(error) && matches!(target, Target::Here(it) if it.is_remote(read.fetch_offset));
        self.bound != ReadBound::LogEnd && (error == ErrorCode::OffsetMovedToTieredStorage || has_failed())
    }

    /// Tells the cache which positions belong to this consumer, so that it can share its memory fairly.
    pub(super) fn note_remote_positions(&self) {
        let Some(storage) = self.replicas.remote.as_ref() else { return };
        let mut positions = Vec::new();
        for part in self.parts.iter() {
            if let Target::Here(partition) = &part.target
                && let Some(remote) = partition.remote.get()
            {
                positions.push((remote.partition.id, part.fetch.fetch_offset));
            }
        }
        storage.cache.lock().note_fetch(&positions, self.replicas.common.host.clock.mono());
    }

    /// Reads again until there are records. Partitions that still wait have none, and no error. Returns also the
    /// throttle time.
    pub(super) async fn wait_for_store(&self, mut reading: FetchResults) -> (FetchResults, i32) {
        let Some(storage) = self.replicas.remote.as_ref().filter(|_| !reading.remote.is_empty()) else {
            return (reading, 0);
        };
        let common = &self.replicas.common;
        let host = &self.replicas.common.host;
        let deadline = self.context.now.mono.plus_ms(storage.settings().fetch_max_wait_ms);
        let memory = common.request_memory_of(&self.context.connection);
        let held = memory.reserve_for_waiting_fetch(self.parts.len() * WAITING_BYTES);
        while held.is_some()
            && reading.bytes == 0
            && !reading.urgent
            && !reading.remote.is_empty()
            && host.clock.mono() < deadline
        {
            let gather = Gather::new(1);
            for at in &reading.remote {
                if let Target::Here(partition) = &self.parts[*at].target {
                    partition.remote.get().into_iter().for_each(|remote| _ = remote.loaded.register(&gather));
                }
            }
            let _places = self.wait_for_bytes(&reading, &gather, None);
            if gather.is_over() || storage.loads_ended() != reading.loads_ended {
                // Only a timer lets the other connections of this thread run.
                common.sleep(0).await;
            } else {
                let _poll =
                    host.timers.arm(deadline.min(host.clock.mono().plus_ms(REMOTE_POLL_MS)), gather.clone());
                gather.wait().await;
            }
            reading = self.read(Some(&reading)).await;
        }
        for at in std::mem::take(&mut reading.remote) {
            if let (Err(ErrorCode::OffsetMovedToTieredStorage), Target::Here(partition)) =
                (&reading.found[at], &self.parts[at].target)
            {
                reading.found[at] = partition.read_nothing(&reading.reads[at]);
            }
        }
        let throttle_ms = if held.is_none() && reading.bytes == 0 { NO_ROOM_THROTTLE_MS } else { 0 };
        (reading, throttle_ms)
    }
}
