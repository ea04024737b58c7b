//! What a client can know about the remote part of a topic.

use klamm_client_core::admin::configs::{Resource, ResourceType, describe_request};
use klamm_client_core::admin::records::{IsolationLevel, OffsetSpec};
use klamm_client_core::{Cluster, TopicPartition};

use crate::brokers::ask::{self, Missing};
use crate::brokers::layout::{Layout, TopicLayout};
use crate::brokers::offsets::{self, ByPartition};
use crate::configs::{REMOTE_STORAGE_ENABLE, entries_of};

/// The offsets are empty unless the topic is tiered.
#[derive(Default)]
pub(super) struct RemotePart {
    /// `None` if the settings of the topic cannot be read.
    pub is_tiered: Option<bool>,
    local_starts: ByPartition<i64>,
    last_copied: ByPartition<i64>,
}

impl RemotePart {
    pub async fn load(cluster: &Cluster, layout: &Layout, topic: &TopicLayout) -> RemotePart {
        let is_tiered = is_tiered(cluster, topic).await;
        if is_tiered != Some(true) {
            return RemotePart { is_tiered, ..RemotePart::default() };
        }
        let led = topic.partitions.iter().filter(|partition| partition.leader.is_some());
        let ids = Vec::from_iter(led.map(|partition| topic.id_of(partition)));
        let at = |spec| offsets::find(cluster, layout, &ids, spec, IsolationLevel::ReadUncommitted);
        let (local_starts, last_copied) =
            tokio::join!(at(OffsetSpec::EarliestLocal), at(OffsetSpec::LatestTiered));
        RemotePart { is_tiered, local_starts, last_copied }
    }

    pub fn local_start(&self, id: &TopicPartition) -> Option<i64> {
        known(&self.local_starts, id)
    }

    pub fn last_copied(&self, id: &TopicPartition) -> Option<i64> {
        known(&self.last_copied, id)
    }

    /// A leader that does not tell the local start does not tell the last copied offset either.
    pub fn missing(&self) -> Vec<Missing> {
        let rename = |Missing { what, fault }| Missing::new(format!("remote {what}"), fault);
        offsets::missing(&self.last_copied).into_iter().map(rename).collect()
    }
}

fn known(offsets: &ByPartition<i64>, id: &TopicPartition) -> Option<i64> {
    offsets.get(id)?.as_ref().ok().copied().filter(|offset| *offset >= 0)
}

/// Brokers ignore the setting of an internal topic.
async fn is_tiered(cluster: &Cluster, topic: &TopicLayout) -> Option<bool> {
    if topic.is_internal {
        return Some(false);
    }
    let resource = Resource { kind: ResourceType::Topic, name: topic.name.to_string() };
    let request = describe_request([resource], Some(&[REMOTE_STORAGE_ENABLE]));
    let entries = entries_of(ask::any(cluster, || cluster.send_to_any(&request)).await.ok()?).ok()?;
    let mut values = entries.iter().filter(|it| it.name == REMOTE_STORAGE_ENABLE).flat_map(|it| &it.value);
    Some(values.any(|value| value.trim().eq_ignore_ascii_case("true")))
}
