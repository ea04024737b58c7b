//! Notices before any consumer does that the store lacks the segments, as after a change of its URL or by a lifecycle rule.
//! Both affect the oldest segment of every partition, so a broker looks at one partition at a time.

use std::ops::Bound;
use std::sync::Arc;

use klamm_base::TopicIdPartition;
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::remote::{RemoteLog, failure_of};
use klamm_node_host::events::RemoteEvent;
use klamm_node_host::health::Function;
use klamm_remote::objects::LOG;
use klamm_remote::{RemoteSegment, StoreFaultKind, StoreRequest};

use super::context::Context;

const INTERVAL_MS: i64 = 30_000;

pub async fn run(replicas: Arc<LocalReplicas>) {
    let mut reporter = replicas.common.host.health.reporter(Function::Uploads);
    // The last partition that had its segment. One that lacks it comes next again, until that is repaired.
    let mut last = None;
    loop {
        replicas.common.sleep(INTERVAL_MS).await;
        let Some((log, segment)) = next(&replicas, last) else {
            reporter.clear();
            continue;
        };
        let context = Context { replicas: replicas.clone(), log };
        let Some(location) = Box::pin(missing_object(&context, &segment)).await else {
            last = Some(context.log.partition.id);
            reporter.clear();
            continue;
        };
        let partition = context.log.partition.clone();
        let event = RemoteEvent::MissingSegment { partition, offsets: segment.start..segment.end, location };
        reporter.failed(failure_of("the segments in the store", &event));
    }
}

/// The next partition that has a segment, beginning again after the last one.
fn next(replicas: &LocalReplicas, last: Option<TopicIdPartition>) -> Option<(Arc<RemoteLog>, RemoteSegment)> {
    let logs = replicas.remote_logs().running.lock().clone();
    let later = logs.range((last.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
    later.chain(&logs).find_map(|(_, log)| Some((log.clone(), oldest_segment(replicas, log)?)))
}

/// `None` unless this broker leads the partition.
fn oldest_segment(replicas: &LocalReplicas, log: &RemoteLog) -> Option<RemoteSegment> {
    let id = log.partition.id;
    let partition = replicas.by_id(id.topic_id, id.partition)?;
    partition.led_since().filter(|_| partition.config().tiering.is_enabled)?;
    log.segments()?.readable_after(partition.log_start()).next().cloned()
}

/// Uploads and reads report the other faults of the store.
async fn missing_object(context: &Context, segment: &RemoteSegment) -> Option<String> {
    let storage = context.storage();
    let key = storage.layout.key(&context.log.partition, segment, LOG);
    let fault = storage.store.call(StoreRequest::Get { key, range: Some(0..1) }).await.err()?;
    if fault.kind != StoreFaultKind::NotFound {
        return None;
    }
    // Retention may have deleted it meanwhile.
    context.read_catalogue().await.ok()?;
    let oldest = oldest_segment(&context.replicas, &context.log)?;
    (oldest.id == segment.id).then_some(fault.location)
}
