//! A consumer that chooses its partitions itself, and uses a group only to store offsets (Kafka: `KafkaConsumer.assign`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};

use super::commits::{self, Committed, GroupMetadata};
use super::extensions::OnCommit;
use crate::{ClientFault, Cluster};

#[derive(Clone)]
pub struct Standalone {
    pub cluster: Cluster,
    /// The group that stores the offsets; without one, there are no committed offsets.
    pub group_id: Option<String>,
    pub on_commit: Option<OnCommit>,
}

impl Standalone {
    pub fn metadata(&self) -> GroupMetadata {
        GroupMetadata::outside(self.group_id.clone().unwrap_or_default())
    }

    pub async fn commit(
        self,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> Result<BTreeMap<TopicPartition, i64>, ClientFault> {
        if self.group_id.is_none() {
            let text = |_| "offsets can only be committed with a group.id".to_owned();
            return Err(ClientFault::refused(ErrorCode::InvalidGroupId).or_message(text));
        }
        commits::commit_all(&self.cluster, self.metadata(), offsets, self.on_commit.as_ref()).await
    }

    pub async fn committed(
        self,
        partitions: BTreeSet<TopicPartition>,
    ) -> Result<BTreeMap<TopicPartition, Committed>, ClientFault> {
        let Some(group_id) = &self.group_id else { return Ok(BTreeMap::new()) };
        self.cluster.retry(|| commits::fetch(&self.cluster, group_id, Some(&partitions), true)).await
    }
}
