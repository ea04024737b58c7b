//! Input of a decision: the latest image, and the settings with its dynamic values.

use klamm_base::{ErrorCode, TopicIdPartition, Uuid};
use klamm_settings::{Settings, TopicConfig};

use super::decision::{ApiError, RECORDS_PER_BATCH_MAX};
use super::log_reports::{LogReports, Report};
use crate::image::{MetadataImage, PartitionRegistration, TopicImage};
use crate::placement::UsableBroker;
use crate::{MetadataVersion, RecordOptions, directory_id};

/// Kafka: the getters of the control managers.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub image: &'a MetadataImage,
    /// The node's settings, with the dynamic layers of `image` on top.
    pub settings: &'a Settings,
    pub log_reports: &'a LogReports,
}

impl View<'_> {
    pub(crate) fn options(&self) -> RecordOptions {
        self.image.record_options()
    }

    pub(crate) fn metadata_version(&self) -> MetadataVersion {
        self.options().metadata_version
    }

    pub(crate) fn topic_config(&self, topic: &str) -> TopicConfig {
        self.settings.topic_config(self.image.configs.topic(topic))
    }

    /// Refuses requests with more partitions than exist and than one batch can change, because the controller decides
    /// nothing else meanwhile. Kafka has no such limit.
    ///
    /// # Errors
    /// POLICY_VIOLATION, without a message, because the response would repeat it for each partition.
    pub(crate) fn check_named(&self, partitions: usize) -> Result<(), ApiError> {
        match partitions <= self.image.topics.num_partitions().max(RECORDS_PER_BATCH_MAX) {
            true => Ok(()),
            false => Err(ApiError::bare(ErrorCode::PolicyViolation)),
        }
    }

    /// Minimum size of the ISR with which the ELR is empty; at most the number of replicas.
    pub(crate) fn effective_min_isr(&self, topic: &TopicImage) -> usize {
        let replicas = topic.partition(0).map_or(1, |partition| partition.replicas.len());
        let min = self.settings.min_insync_replicas(self.image.configs.topic(&topic.name));
        usize::try_from(min).unwrap_or(0).min(replicas)
    }

    /// The directory of a new replica on `broker`.
    pub(crate) fn default_directory(&self, broker: i32) -> Uuid {
        if !self.metadata_version().is_directory_assignment_supported() {
            return directory_id::MIGRATING;
        }
        self.image
            .cluster
            .broker(broker)
            .map_or(directory_id::UNASSIGNED, |broker| broker.default_directory())
    }

    /// True if `broker` has the partition's directory online.
    pub(crate) fn has_online_replica(&self, broker: i32, partition: &PartitionRegistration) -> bool {
        let registration = self.image.cluster.broker(broker);
        let directory = partition.directory(broker);
        registration.zip(directory).is_some_and(|(broker, directory)| broker.has_online_directory(directory))
    }

    /// Whether `broker` runs, does not shut down, and has the partition's directory online.
    pub(crate) fn can_lead(&self, broker: i32, partition: &PartitionRegistration) -> bool {
        self.image.cluster.is_active(broker) && self.has_online_replica(broker, partition)
    }

    /// What `broker` has reported about its replica.
    pub(crate) fn report(
        &self,
        broker: i32,
        id: TopicIdPartition,
        partition: &PartitionRegistration,
    ) -> Report {
        let broker = self.image.cluster.broker(broker);
        broker.map_or(Report::Never, |broker| self.log_reports.of(broker, id, partition.leader_epoch))
    }

    /// Brokers that can get new replicas, by id. A broker in controlled shutdown cannot until it is fenced.
    pub(crate) fn usable_brokers(&self) -> impl Iterator<Item = UsableBroker> {
        self.image
            .cluster
            .brokers()
            .filter(|broker| broker.fenced || !broker.in_controlled_shutdown)
            .filter(|broker| broker.has_uncordoned_directories())
            .map(|broker| UsableBroker { id: broker.id, rack: broker.rack.clone(), fenced: broker.fenced })
    }
}
