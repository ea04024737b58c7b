//! Finds the segments of deleted topics that no leader has deleted, because it or the store has failed. Kafka leaves them in
//! the store forever. Each broker looks at the partitions of `__remote_log_metadata` that it leads.

use std::sync::Arc;

use klamm_base::{Mono, SortedMap, TopicIdPartition};
use klamm_remote::{METADATA_TOPIC, RemotePartition};

use super::{metadata_topic, task};
use crate::broker::ReplicaManager;
use crate::partitions::remote::RemoteStorage;

const INTERVAL_MS: i64 = 30_000;
/// Time for which a topic must be unknown. The records of a new topic may arrive before the metadata that has it.
const UNKNOWN_MS: i64 = 120_000;

/// Also frees the parts of the cache that are not used.
pub async fn run(replicas: Arc<ReplicaManager>, storage: Arc<RemoteStorage>) {
    let (common, mut unknown_since) = (&replicas.common, SortedMap::<TopicIdPartition, Mono>::new());
    loop {
        common.sleep(INTERVAL_MS).await;
        storage.cache.lock().expire(common.host.clock.mono());
        let before = std::mem::take(&mut unknown_since);
        for partition in unknown_partitions(&replicas, &storage).await {
            let now = common.host.clock.mono();
            let since = before.get(&partition.id).copied().unwrap_or(now);
            unknown_since.insert(partition.id, since);
            if since.plus_ms(UNKNOWN_MS) <= now && common.has_current_image() {
                task::start(&replicas, &storage, partition);
            }
        }
    }
}

/// The partitions with segments whose topics are not in the image.
async fn unknown_partitions(replicas: &ReplicaManager, storage: &RemoteStorage) -> Vec<RemotePartition> {
    let mut unknown = Vec::new();
    for led in replicas.partitions.of_topic(METADATA_TOPIC).into_iter().filter(|it| it.led_since().is_some())
    {
        let feed = storage.feed(led.id);
        // The tasks of the partitions log why a catalogue cannot be read.
        if metadata_topic::catch_up(replicas, &feed).await.is_ok() {
            let (image, state) = (replicas.common.image.get(), feed.state.lock());
            let claimed = state.catalogue.partitions().filter(|it| it.is_claimed).map(|it| &it.partition);
            unknown.extend(claimed.filter(|it| image.topics.by_id(it.id.topic_id).is_none()).cloned());
        }
    }
    unknown
}
