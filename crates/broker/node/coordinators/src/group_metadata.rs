//! The published image as coordinators of groups read it.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use klamm_base::Uuid;
use klamm_base::owned::Mutex;
use klamm_config::Properties;
use klamm_coordinator::group::metadata::{GroupMetadata, LinkMetadata, TopicLinkMetadata, TopicMetadata};
use klamm_link::definition::{self, GROUP_PREFIX};
use klamm_link::topic::TopicLink;
use klamm_metadata::MetadataImage;
use klamm_metadata::delta::Published;
use klamm_metadata::image::{ConfigResource, ConfigResourceType, TopicImage};
use klamm_settings::ConsumerGroupOverrides;
use klamm_wire::link::LinkDefinition;

/// An image, and when its topics have changed.
#[derive(Debug)]
pub struct PublishedTopics {
    image: Arc<MetadataImage>,
    changed_at: i64,
    created_at: i64,
    /// Hashes by topic id, computed when they are first needed.
    hashes: Mutex<BTreeMap<Uuid, u64>>,
    /// The links by name, read when they are first needed.
    links: OnceLock<BTreeMap<String, LinkMetadata>>,
}

impl Default for PublishedTopics {
    fn default() -> PublishedTopics {
        PublishedTopics {
            image: Arc::default(),
            changed_at: -1,
            created_at: -1,
            hashes: Mutex::default(),
            links: OnceLock::new(),
        }
    }
}

impl PublishedTopics {
    /// An image of which the changes are not known.
    pub fn of(image: Arc<MetadataImage>) -> PublishedTopics {
        let version = image.provenance.last_contained_offset;
        PublishedTopics {
            image,
            changed_at: version,
            created_at: version,
            hashes: Mutex::default(),
            links: OnceLock::new(),
        }
    }

    /// The next image.
    pub fn followed_by(&self, step: &Published) -> PublishedTopics {
        let Published { before, image, changes, .. } = step;
        let version = image.provenance.last_contained_offset;
        let topics = || changes.topics.keys().map(|id| (before.topics.by_id(*id), image.topics.by_id(*id)));
        let is_new = topics().any(|(before, after)| before.is_none() && after.is_some());
        let has_changed = topics().any(|(before, after)| match (before, after) {
            (Some(before), Some(after)) => !has_same_replicas(before, after),
            _ => true,
        });
        PublishedTopics {
            image: image.clone(),
            changed_at: if has_changed { version } else { self.changed_at },
            created_at: if is_new { version } else { self.created_at },
            hashes: Mutex::default(),
            links: OnceLock::new(),
        }
    }
}

/// Leaders and ISRs change often, and do not matter to groups.
fn has_same_replicas(before: &TopicImage, after: &TopicImage) -> bool {
    before.num_partitions() == after.num_partitions()
        && before
            .partitions()
            .zip(after.partitions())
            .all(|((_, before), (_, after))| Arc::ptr_eq(before, after) || before.replicas == after.replicas)
}

impl GroupMetadata for PublishedTopics {
    fn version(&self) -> i64 {
        self.image.provenance.last_contained_offset
    }

    fn topics_changed_at(&self) -> i64 {
        self.changed_at
    }

    fn topics_created_at(&self) -> i64 {
        self.created_at
    }

    fn topic_by_name(&self, name: &str) -> Option<TopicMetadata<'_>> {
        self.image.topics.by_name(name).map(|topic| metadata_of(topic))
    }

    fn topic_by_id(&self, id: Uuid) -> Option<TopicMetadata<'_>> {
        self.image.topics.by_id(id).map(|topic| metadata_of(topic))
    }

    fn racks(&self, topic_id: Uuid, partition: i32) -> Vec<&str> {
        let replicas =
            self.image.topics.partition(topic_id, partition).map(|found| found.replicas.as_slice());
        let brokers = replicas.unwrap_or_default().iter().filter_map(|id| self.image.cluster.broker(*id));
        brokers.filter_map(|broker| broker.rack.as_deref()).collect()
    }

    fn topic_hash(&self, topic_id: Uuid, compute: &dyn Fn() -> u64) -> u64 {
        *self.hashes.lock().entry(topic_id).or_insert_with(compute)
    }

    fn group_properties(&self, group_id: &str) -> Option<&Properties> {
        let resource = ConfigResource { resource_type: ConfigResourceType::Group, name: group_id.to_owned() };
        Some(self.image.configs.get(&resource))
    }

    fn consumer_group_overrides(&self, group_id: &str) -> ConsumerGroupOverrides {
        let resource = ConfigResource { resource_type: ConfigResourceType::Group, name: group_id.to_owned() };
        ConsumerGroupOverrides::from_properties(self.image.configs.get(&resource))
    }

    fn link(&self, name: &str) -> Option<LinkMetadata> {
        self.links.get_or_init(|| links_of(&self.image)).get(name).copied()
    }

    fn link_of_group<'a>(&self, group_id: &'a str) -> Option<&'a str> {
        group_id.strip_prefix(GROUP_PREFIX).filter(|name| self.link(name).is_some())
    }

    fn topic_link(&self, topic: &str) -> Option<TopicLinkMetadata> {
        let TopicLink { name, tag, ended, .. } = TopicLink::of(self.image.configs.topic(topic))?;
        Some(TopicLinkMetadata { name, tag, ended_ms: ended.map(|ended| ended.time_ms) })
    }
}

fn links_of(image: &MetadataImage) -> BTreeMap<String, LinkMetadata> {
    let metadata = |LinkDefinition { tag, created_ms, state, .. }| LinkMetadata {
        tag,
        created_ms,
        is_active: state == LinkDefinition::ACTIVE,
    };
    definition::read_all(image.configs.cluster())
        .into_iter()
        .map(|(name, link)| (name, metadata(link)))
        .collect()
}

fn metadata_of(topic: &TopicImage) -> TopicMetadata<'_> {
    let partitions = i32::try_from(topic.num_partitions()).unwrap_or(i32::MAX);
    TopicMetadata { id: topic.id, name: &topic.name, partitions }
}
