//! Topics that the cluster keeps for itself (Kafka: `Topic.isInternal`).

use klamm_metadata::MetadataImage;
use klamm_metadata::durability::is_durable_for_others;
pub use klamm_metadata::durability::{following_durability, sets_durability};
use klamm_remote::METADATA_TOPIC;
use klamm_settings::topic::{Durability, TopicTiering};
use klamm_settings::{Settings, TopicConfig};
use klamm_wire::create_topics::{CreatableTopic, CreatableTopicConfig};

/// Clients are shown them as internal, and may not write them.
pub fn is_internal(topic: &str) -> bool {
    matches!(topic, "__consumer_offsets" | "__transaction_state" | "__share_group_state")
}

/// The settings of a topic. The records of a durable topic are of no use without their transactions, offsets and schemas, so the
/// topics with these are durable if any topic is.
pub fn topic_config(settings: &Settings, image: &MetadataImage, topic: &str) -> TopicConfig {
    let mut config = settings.topic_config(image.configs.topic(topic));
    if is_durable_for_others(settings, image, topic) {
        config.durability = Durability::Commit;
    }
    if topic == METADATA_TOPIC || is_internal(topic) {
        config.cleanup_compact |= config.tiering.ignores_compaction;
        config.tiering =
            TopicTiering { is_enabled: false, copies: false, deletes_on_disable: false, ..config.tiering };
    }
    config
}

/// Settings of a topic that is created automatically: internal topics have their own, others get the defaults (Kafka:
/// `DefaultAutoTopicCreationManager.creatableTopic`).
pub fn creatable(name: &str, settings: &Settings) -> CreatableTopic {
    let (num_partitions, replication_factor) = settings.topics.on_demand;
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions,
        replication_factor,
        ..CreatableTopic::default()
    };
    let Some(internal) = settings.internal_topics.by_name(name) else { return topic };
    let config = |(name, value): &(&str, String)| CreatableTopicConfig {
        name: (*name).to_owned(),
        value: Some(value.clone()),
    };
    CreatableTopic {
        num_partitions: internal.num_partitions,
        replication_factor: internal.replication_factor,
        configs: internal.configs.iter().map(config).collect(),
        ..topic
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_on_demand_gets_only_the_numbers_that_the_broker_sets() {
        let numbers = |name: &str| {
            let settings =
                Settings::dev("/data".as_ref(), 0, 0, &[(name.to_owned(), "5".to_owned())]).unwrap();
            let topic = creatable("orders", &settings);
            (topic.num_partitions, topic.replication_factor)
        };
        assert_eq!([numbers("num.partitions"), numbers("default.replication.factor")], [(5, -1), (-1, 5)]);
    }
}
