//! The classes of this crate, under the names of the originals.

use klamm_connect_api::Plugins;

use crate::common::Part;
use crate::common::nulls::kept_in_sinks;
use crate::debezium::{changed_fields, logical_topic, new_state, outbox, partitions, snapshot_inserts};
use crate::fields::{
    cast, extract, flatten, hoist, insert, mask, replace, schema_metadata, timestamp, value_to_key,
};
use crate::{confluent, headers, iceberg, predicates, routers};

/// The whole name of one of Kafka's classes.
macro_rules! kafka {
    ($($name:literal),+) => { concat!("org.apache.kafka.connect.transforms.", $($name),+) };
}

/// Adds the classes `$Key` and `$Value` of each transform.
macro_rules! with_both_parts {
    ($plugins:expr, $($name:literal: $settings:expr, $make:path;)+) => {
        $plugins$(
            .transform(kafka!($name, "$Key"), $settings, |settings| {
                kept_in_sinks(settings, &|settings| $make(settings, Part::Key))
            })
            .transform(kafka!($name, "$Value"), $settings, |settings| {
                kept_in_sinks(settings, &|settings| $make(settings, Part::Value))
            })
        )+
    };
}

/// Adds all transforms and predicates.
pub fn register(plugins: Plugins) -> Plugins {
    register_iceberg(register_confluent(register_debezium(register_kafka(plugins))))
}

fn register_kafka(plugins: Plugins) -> Plugins {
    let plugins = with_both_parts!(plugins,
        "Cast": cast::SETTINGS, cast::make;
        "ExtractField": extract::SETTINGS, extract::make;
        "Flatten": flatten::SETTINGS, flatten::make;
        "HeaderFrom": headers::FROM_SETTINGS, headers::from_fields;
        "HoistField": hoist::SETTINGS, hoist::make;
        "InsertField": insert::SETTINGS, insert::make;
        "MaskField": mask::SETTINGS, mask::make;
        "ReplaceField": replace::SETTINGS, replace::make;
        "SetSchemaMetadata": schema_metadata::SETTINGS, schema_metadata::make;
        "TimestampConverter": timestamp::SETTINGS, timestamp::make;
    );
    plugins
        .transform(kafka!("DropHeaders"), headers::DROP_SETTINGS, headers::dropping)
        .transform(kafka!("Filter"), &[], predicates::filter)
        .transform(kafka!("InsertHeader"), headers::INSERT_SETTINGS, headers::inserting)
        .transform(kafka!("RegexRouter"), routers::REGEX_SETTINGS, routers::by_regex)
        .transform(kafka!("TimestampRouter"), routers::TIMESTAMP_SETTINGS, routers::by_timestamp)
        .transform(kafka!("ValueToKey"), value_to_key::SETTINGS, |settings| {
            kept_in_sinks(settings, &value_to_key::make)
        })
        .predicate(kafka!("predicates.HasHeaderKey"), &[predicates::NAME], predicates::has_header)
        .predicate(kafka!("predicates.RecordIsTombstone"), &[], predicates::is_tombstone)
        .predicate(kafka!("predicates.TopicNameMatches"), &[predicates::PATTERN], predicates::topic_matches)
}

fn register_debezium(mut plugins: Plugins) -> Plugins {
    for class in ["io.debezium.transforms.ExtractNewRecordState", "io.debezium.transforms.UnwrapFromEnvelope"]
    {
        plugins = plugins
            .transform(class, new_state::SETTINGS, |settings| kept_in_sinks(settings, &new_state::make));
    }
    plugins
        .transform("io.debezium.connector.mysql.transforms.ReadToInsertEvent", &[], snapshot_inserts::make)
        .transform("io.debezium.transforms.outbox.EventRouter", outbox::SETTINGS, |settings| {
            kept_in_sinks(settings, &outbox::make)
        })
        .transform(
            "io.debezium.transforms.partitions.PartitionRouting",
            partitions::SETTINGS,
            partitions::make,
        )
        .transform(
            "io.debezium.transforms.ExtractChangedRecordState",
            changed_fields::SETTINGS,
            changed_fields::make,
        )
        .transform(
            "io.debezium.transforms.ByLogicalTableRouter",
            logical_topic::TABLE_SETTINGS,
            logical_topic::by_table,
        )
        .transform(
            "io.debezium.transforms.ToLogicalTopicRouter",
            logical_topic::TOPIC_SETTINGS,
            logical_topic::to_topic,
        )
}

fn register_confluent(plugins: Plugins) -> Plugins {
    use confluent::{BEHAVIOR, TOPIC_SETTINGS, extract_topic, handle_tombstones};
    plugins
        .transform("io.confluent.connect.transforms.ExtractTopic$Key", TOPIC_SETTINGS, |settings| {
            extract_topic(settings, Some(Part::Key))
        })
        .transform("io.confluent.connect.transforms.ExtractTopic$Value", TOPIC_SETTINGS, |settings| {
            extract_topic(settings, Some(Part::Value))
        })
        .transform("io.confluent.connect.transforms.ExtractTopic$Header", TOPIC_SETTINGS, |settings| {
            extract_topic(settings, None)
        })
        .transform("io.confluent.connect.transforms.TombstoneHandler", &[BEHAVIOR], handle_tombstones)
}

fn register_iceberg(plugins: Plugins) -> Plugins {
    use iceberg::{copy, debezium, dms, metadata};
    plugins
        .transform("org.apache.iceberg.connect.transforms.CopyValue", copy::SETTINGS, copy::make)
        .transform(
            "org.apache.iceberg.connect.transforms.DebeziumTransform",
            debezium::SETTINGS,
            debezium::make,
        )
        .transform("org.apache.iceberg.connect.transforms.DmsTransform", &[], dms::make)
        .transform(
            "org.apache.iceberg.connect.transforms.KafkaMetadataTransform",
            metadata::SETTINGS,
            metadata::make,
        )
}
