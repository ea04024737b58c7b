//! The classes of this crate, under the names of the originals.

use klamm_connect_api::Plugins;

use crate::common::Part;
use crate::debezium::{logical_topic, new_state};
use crate::fields::{
    cast, extract, flatten, hoist, insert, mask, replace, schema_metadata, timestamp, value_to_key,
};
use crate::{headers, predicates, routers};

/// The whole name of one of Kafka's classes.
macro_rules! kafka {
    ($($name:literal),+) => { concat!("org.apache.kafka.connect.transforms.", $($name),+) };
}

/// Adds the classes `$Key` and `$Value` of each transform.
macro_rules! with_both_parts {
    ($plugins:expr, $($name:literal: $settings:expr, $make:path;)+) => {
        $plugins$(
            .transform(kafka!($name, "$Key"), $settings, |settings| $make(settings, Part::Key))
            .transform(kafka!($name, "$Value"), $settings, |settings| $make(settings, Part::Value))
        )+
    };
}

/// Adds all transforms and predicates.
pub fn register(plugins: Plugins) -> Plugins {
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
        .transform(kafka!("ValueToKey"), value_to_key::SETTINGS, value_to_key::make)
        .predicate(kafka!("predicates.HasHeaderKey"), &[predicates::NAME], predicates::has_header)
        .predicate(kafka!("predicates.RecordIsTombstone"), &[], predicates::is_tombstone)
        .predicate(kafka!("predicates.TopicNameMatches"), &[predicates::PATTERN], predicates::topic_matches)
        .transform("io.debezium.transforms.ExtractNewRecordState", new_state::SETTINGS, new_state::make)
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
