//! What all steps of a partition's task use.

use std::sync::Arc;

use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::remote::{RemoteLog, RemoteStorage};
use klamm_node_host::events::{RemoteFault, RemoteWork};
use klamm_node_host::waiting::gather::Wakes;
use klamm_remote::{Event, RemoteSegment, RemoteSegments, SegmentState, StoreRequest, StoreResponse};

use super::{metadata_topic, ownership};

/// Maximum time for which a task waits for something that usually takes milliseconds.
const WAIT_MS_MAX: i64 = 2_000;
/// Interval at which it checks meanwhile.
const POLL_MS: i64 = 10;

/// The work that has failed, and why.
pub type Failure = (RemoteWork, RemoteFault);

pub struct Context {
    pub replicas: Arc<LocalReplicas>,
    pub log: Arc<RemoteLog>,
}

impl Context {
    pub fn storage(&self) -> &RemoteStorage {
        &self.log.storage
    }

    /// The segments of the partition, with all records that were committed before this call.
    pub async fn read_catalogue(&self) -> Result<Arc<RemoteSegments>, RemoteFault> {
        let reader =
            metadata_topic::reader_for(&self.replicas, self.storage(), self.log.partition.id).await?;
        *self.log.catalogue_reader.lock() = Some(reader.clone());
        metadata_topic::catch_up(&self.replicas, &reader).await.map_err(RemoteFault::Metadata)?;
        let mut wakes = Wakes::default();
        self.log.loaded.raise(&mut wakes);
        wakes.wake_all();
        self.log.segments().ok_or(RemoteFault::Outdated)
    }

    /// Commits records about the partition. After an error, they may still be committed.
    pub async fn write(&self, events: &[Event]) -> Result<(), RemoteFault> {
        let reader =
            metadata_topic::reader_for(&self.replicas, self.storage(), self.log.partition.id).await?;
        metadata_topic::append(&self.replicas, reader.id, events).await.map_err(RemoteFault::Metadata)
    }

    /// The record that gives a segment another state now.
    pub fn change(&self, segment: &RemoteSegment, state: SegmentState) -> Event {
        let common = &self.replicas.common;
        Event::change(&self.log.partition, segment, state, (common.node_id, common.host.clock.wall_ms()))
    }

    /// Sends requests one after the other, up to the first that fails.
    pub async fn call_all(&self, requests: Vec<StoreRequest>) -> StoreResponse {
        for request in requests {
            self.storage().store.call(request).await?;
        }
        Ok(Default::default())
    }

    /// Fails if another cluster owns the topic's objects.
    pub async fn confirm_ownership(&self) -> Result<(), RemoteFault> {
        Box::pin(ownership::check(&self.replicas, self.storage(), self.log.partition.id.topic_id))
            .await
            .map(drop)
    }

    /// Waits until this broker has the newest metadata. Without that, another broker may lead with other
    /// settings.
    pub async fn confirm_metadata(&self) -> Result<(), RemoteFault> {
        self.wait_until(&|| self.replicas.common.has_current_image()).await
    }

    /// Waits a short time for a condition.
    pub async fn wait_until(&self, is_reached: &(dyn Fn() -> bool + Sync)) -> Result<(), RemoteFault> {
        for _ in 0..WAIT_MS_MAX / POLL_MS {
            if is_reached() {
                return Ok(());
            }
            self.replicas.common.sleep(POLL_MS).await;
        }
        Err(RemoteFault::Outdated)
    }
}
