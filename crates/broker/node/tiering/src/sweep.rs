//! Finishes the deletion of topics whose replicas could not, because they or the store have failed. Kafka leaves such
//! segments in the store forever. Each broker looks at the partitions of `__remote_log_metadata` that it
//! leads.
//!
//! A topic that is merely missing may come back, for example when the controllers are recovered. So only
//! segments whose deletion a replica has begun are deleted, and the others are reported.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::TopicIdPartition;
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::remote::RemoteStorage;
use klamm_node_host::events::RemoteEvent;
use klamm_remote::{METADATA_TOPIC, RemoteSegments, SegmentState};

use super::{metadata_topic, task};

const INTERVAL_MS: i64 = 30_000;
/// Number of intervals for which the deletion is left to the replicas of the topic.
const GRACE_INTERVALS: u32 = 5;

/// Also frees the parts of the cache that are not used.
pub async fn run(replicas: Arc<LocalReplicas>, storage: Arc<RemoteStorage>) {
    let common = &replicas.common;
    // For each partition, the number of consecutive intervals in which its topic was unknown.
    let mut intervals = BTreeMap::<TopicIdPartition, u32>::new();
    loop {
        common.sleep(INTERVAL_MS).await;
        storage.cache.lock().expire(common.host.clock.mono());
        let before = std::mem::take(&mut intervals);
        for segments in of_unknown_topics(&replicas, &storage).await {
            let partition = segments.partition.clone();
            let count = before.get(&partition.id).map_or(1, |count| count.saturating_add(1));
            intervals.insert(partition.id, count);
            let kept = segments.iter().filter(|segment| segment.state != SegmentState::Deleting).count();
            let has_begun_deletion = kept < segments.iter().len();
            // An unclaimed topic is one that `klamm restore` has yet to create.
            if count == GRACE_INTERVALS && kept > 0 && segments.is_claimed {
                storage.report(RemoteEvent::UnknownTopic { partition: partition.clone(), segments: kept });
            }
            if count >= GRACE_INTERVALS && has_begun_deletion {
                task::start(&replicas, &storage, partition);
            }
        }
    }
}

/// The segments of partitions whose topics are not in the image.
async fn of_unknown_topics(replicas: &LocalReplicas, storage: &RemoteStorage) -> Vec<Arc<RemoteSegments>> {
    let mut unknown = Vec::new();
    for partition in replicas.of_topic(METADATA_TOPIC) {
        if partition.led_since().is_none() {
            continue;
        }
        let reader = storage.catalogue_reader(partition.id);
        // The tasks of the partitions log why a catalogue cannot be read.
        if metadata_topic::catch_up(replicas, &reader).await.is_ok() {
            let image = replicas.common.image.get();
            let state = reader.state.lock();
            for segments in state.catalogue.partitions() {
                if image.topics.by_id(segments.partition.id.topic_id).is_none() {
                    unknown.push(segments.clone());
                }
            }
        }
    }
    unknown
}
