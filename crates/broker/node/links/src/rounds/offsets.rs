//! Commits copied offsets and the recovery point to the groups of this cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, TopicIdPartition, Uuid};
use klamm_link::definition;
use klamm_link::fault::Fault;
use klamm_link::rounds::{self, GroupOffset, GroupOffsets};
use klamm_node_coordinators::GROUP_METADATA_TOPIC;
use klamm_node_coordinators::api::group::offset_commit;
use klamm_node_data::partitions::Partition;
use klamm_node_host::internal_topics;
use klamm_node_host::own_requests::{self, Leader, leader_of};
use klamm_node_host::peers::{Channel, REQUEST_TIMEOUT_MS};
use klamm_node_host::waiting::tasks::join_all;
use klamm_wire::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use klamm_wire::{ApiKey, OffsetCommitRequest};

use crate::Link;
use crate::health::FaultReporter;

/// Interval at which unchanged offsets are sent again: their group may have been deleted in this cluster.
const REPEAT_MS: i64 = 60_000;
/// Maximum number of commits in flight.
const IN_FLIGHT_MAX: usize = 100;
/// Maximum bytes of the offsets in one commit, which must fit into one batch, and the bytes of one besides its texts.
const COMMIT_BYTES_MAX: usize = 256 << 10;
const OFFSET_BYTES: usize = 100;
/// The pause after an attempt to create `__consumer_offsets`.
const CREATION_PAUSE_MS: i64 = 500;

pub struct Committer {
    /// The partition of the link's own group, and the leadership in which the rounds run.
    partition: Arc<Partition>,
    led_since: i32,
    /// What the coordinators have confirmed, and since when.
    committed: BTreeMap<String, Vec<OffsetCommitRequestTopic>>,
    committed_since: Mono,
}

impl Committer {
    /// Returns it with the stored recovery point, or -1, if this broker coordinates the link's group and has loaded it.
    pub async fn on_this_broker(link: &Link, health: &mut FaultReporter) -> Option<(Committer, i64)> {
        let common = link.common();
        if common.image.get().topic(GROUP_METADATA_TOPIC).is_none() {
            let topic = internal_topics::creatable(GROUP_METADATA_TOPIC, &common.settings());
            if let Err(refusal) = own_requests::create_topic(common, topic).await {
                let subject = format!("the topic {GROUP_METADATA_TOPIC}");
                let fault = Fault::Target { subject, error: refusal.error, message: refusal.message };
                health.note(link, [("", &fault)].into_iter());
                common.sleep(CREATION_PAUSE_MS).await;
            }
            return None;
        }
        health.note(link, std::iter::empty());
        let group = definition::group_of(&link.definition().name);
        let groups = &link.links.coordinators.groups;
        let index = groups.partition_for(&common.settings(), &group);
        let partition = link.links.replicas.by_name(GROUP_METADATA_TOPIC, index)?;
        let led_since = partition.led_since()?;
        let mut recovery_point_ms = None;
        let loaded = groups.visit_offsets(index, &mut |key, stored| {
            if key.group_id == group && key.topic == GROUP_METADATA_TOPIC {
                recovery_point_ms = rounds::read_recovery_point(link.definition().tag, stored.metadata());
            }
        });
        let committer =
            Committer { partition, led_since, committed: BTreeMap::new(), committed_since: Mono::ZERO };
        loaded.ok().map(|()| (committer, recovery_point_ms.unwrap_or(-1)))
    }

    pub fn is_here(&self) -> bool {
        self.partition.led_since() == Some(self.led_since)
    }

    /// Commits the offsets that have changed, or all. `ids` has the ids of their topics.
    ///
    /// # Errors
    /// The first group that has failed. The others are committed.
    pub async fn commit_groups(
        &mut self,
        link: &Link,
        offsets: &GroupOffsets,
        ids: &BTreeMap<String, Uuid>,
        must_repeat: bool,
    ) -> Result<(), Fault> {
        let now = link.common().host.clock.mono();
        if must_repeat || now.ms_since(self.committed_since) > REPEAT_MS {
            self.committed.clear();
            self.committed_since = now;
        }
        let all = offsets.iter().map(|(group, offsets)| (group, topics_of(offsets, ids)));
        let changed: Vec<_> =
            all.filter(|(group, topics)| self.committed.get(*group) != Some(topics)).collect();
        let mut result = Ok(());
        for some in changed.chunks(IN_FLIGHT_MAX) {
            let commits = some.iter().map(|(group, topics)| Box::pin(commit(link, group, topics.clone())));
            for ((group, topics), committed) in some.iter().zip(join_all(commits.collect()).await) {
                match &committed {
                    Ok(()) => self.committed.insert((*group).clone(), topics.clone()),
                    // A part of it may be stored.
                    Err(_) => self.committed.remove(*group),
                };
                result = result.and(committed);
            }
        }
        result
    }

    /// It is the metadata of an offset of -1, which tools do not count as lag.
    pub async fn store_recovery_point(&self, link: &Link, time_ms: i64) -> Result<(), Fault> {
        let metadata = Some(rounds::write_recovery_point(link.definition().tag, time_ms));
        let offset =
            GroupOffset { topic: GROUP_METADATA_TOPIC.to_owned(), partition: 0, offset: -1, metadata };
        let ids = BTreeMap::from([(GROUP_METADATA_TOPIC.to_owned(), self.partition.topic_id())]);
        commit(link, &definition::group_of(&link.definition().name), topics_of(&[offset], &ids)).await
    }
}

/// The leader epochs of the source mean nothing here, and a higher one than the partition's would stall a consumer.
fn topics_of(offsets: &[GroupOffset], ids: &BTreeMap<String, Uuid>) -> Vec<OffsetCommitRequestTopic> {
    let partition = |offset: &GroupOffset| OffsetCommitRequestPartition {
        partition_index: offset.partition,
        committed_offset: offset.offset,
        committed_leader_epoch: -1,
        committed_metadata: offset.metadata.clone(),
    };
    let topic = |same: &[GroupOffset]| {
        let name = same[0].topic.clone();
        Some(OffsetCommitRequestTopic {
            topic_id: *ids.get(&name)?,
            name,
            partitions: same.iter().map(partition).collect(),
        })
    };
    offsets.chunk_by(|a, b| a.topic == b.topic).filter_map(topic).collect()
}

/// Sends the offsets of a group in as many requests as they need.
async fn commit(link: &Link, group: &str, topics: Vec<OffsetCommitRequestTopic>) -> Result<(), Fault> {
    let mut part = Vec::<OffsetCommitRequestTopic>::new();
    let mut part_bytes = 0;
    let mut result = Ok(());
    for mut topic in topics {
        for partition in std::mem::take(&mut topic.partitions) {
            if part_bytes > COMMIT_BYTES_MAX {
                result = result.and(commit_part(link, group, std::mem::take(&mut part)).await);
                part_bytes = 0;
            }
            let metadata_bytes = partition.committed_metadata.as_ref().map_or(0, String::len);
            part_bytes += OFFSET_BYTES + group.len() + topic.name.len() + metadata_bytes;
            match part.last_mut().filter(|last| last.topic_id == topic.topic_id) {
                Some(last) => last.partitions.push(partition),
                None => part.push(OffsetCommitRequestTopic { partitions: vec![partition], ..topic.clone() }),
            }
        }
    }
    result.and(commit_part(link, group, part).await)
}

async fn commit_part(link: &Link, group: &str, topics: Vec<OffsetCommitRequestTopic>) -> Result<(), Fault> {
    let common = link.common();
    let coordinators = &link.links.coordinators;
    let fault = |error| Fault::Group { group: group.to_owned(), error };
    let klamm_link = definition::id_of(link.definition());
    let request =
        OffsetCommitRequest { group_id: group.to_owned(), topics, klamm_link, ..Default::default() };
    let partition = coordinators.groups.partition_for(&common.settings(), group);
    let topic_id = common.image.get().topic_id(GROUP_METADATA_TOPIC);
    let response = match leader_of(common, TopicIdPartition { topic_id, partition }) {
        Leader::Missing => return Err(fault(ErrorCode::CoordinatorNotAvailable)),
        Leader::Here => {
            let context =
                own_requests::own_context(common, ApiKey::OffsetCommit, *offset_commit::API.versions.end());
            offset_commit::handle(coordinators, &context, request).await
        }
        Leader::Elsewhere(peer) => {
            let response = common.host.peers.call(peer, Channel::Links, REQUEST_TIMEOUT_MS, request).await;
            response.map_err(|_| fault(ErrorCode::NetworkException))?
        }
    };
    let mut errors = response.topics.iter().flat_map(|topic| &topic.partitions).map(|it| it.error_code);
    errors.find(|code| *code != 0).map_or(Ok(()), |code| Err(fault(ErrorCode::from_code(code))))
}
