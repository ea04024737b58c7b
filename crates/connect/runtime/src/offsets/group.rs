//! The offsets of a sink, which its consumer group stores (Kafka: `SinkUtils`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::groups;
use klamm_client_core::{ClientFault, Cluster};
use klamm_connect_api::Failure;
use serde_json::Value as Json;

use super::fault::{OffsetsFault, bad_request};
use crate::config::clients::Client;
use crate::config::connector::ConnectorConfig;

pub const TOPIC: &str = "kafka_topic";
pub const PARTITION: &str = "kafka_partition";
pub const OFFSET: &str = "kafka_offset";

/// Parses one entry of a request. `None` removes the offset.
pub fn sink_change(change: &Json) -> Result<(TopicPartition, Option<i64>), OffsetsFault> {
    let partition = parse_partition(&change["partition"])?;
    let offset = parse_offset(&change["offset"])?;
    Ok((partition, offset))
}

fn parse_partition(json: &Json) -> Result<TopicPartition, OffsetsFault> {
    if json.is_null() {
        return Err(bad_request("The partition for a sink connector offset cannot be null or missing"));
    }
    let (Some(topic), Some(index)) = (json.get(TOPIC), json.get(PARTITION)) else {
        return Err(bad_request(format!(
            "The partition for a sink connector offset must contain the keys '{TOPIC}' and '{PARTITION}'"
        )));
    };
    if topic.is_null() {
        return Err(bad_request("Kafka topic names must be valid strings and may not be null"));
    }
    if index.is_null() {
        return Err(bad_request("Kafka partitions must be valid numbers and may not be null"));
    }
    let index: i32 = text_of(index).parse().map_err(|_| not_an_integer("partition", "Partition", index))?;
    Ok(TopicPartition::new(text_of(topic), index))
}

fn parse_offset(json: &Json) -> Result<Option<i64>, OffsetsFault> {
    if json.is_null() {
        return Ok(None);
    }
    let Some(offset) = json.get(OFFSET) else {
        return Err(bad_request(format!(
            "The offset for a sink connector should either be null or contain the key '{OFFSET}'"
        )));
    };
    match text_of(offset).parse::<i64>() {
        Ok(number @ 0..) => Ok(Some(number)),
        Ok(_) => Err(bad_request("Invalid negative offset")),
        Err(_) => Err(not_an_integer("offset", "Offset", offset)),
    }
}

/// A string without its quotes, or any other value as JSON. So a request may give a number as a string.
fn text_of(json: &Json) -> String {
    match json.as_str() {
        Some(text) => text.to_owned(),
        None => json.to_string(),
    }
}

fn not_an_integer(what: &str, capitalized: &str, json: &Json) -> OffsetsFault {
    bad_request(format!(
        "Failed to parse the following Kafka {what} value in the provided offsets: '{}'. {capitalized} \
         values for sink connectors need to be integers.",
        text_of(json)
    ))
}

/// The consumer group of a sink.
pub struct Group {
    cluster: Cluster,
    id: String,
}

impl Group {
    pub fn of(config: &ConnectorConfig<'_>) -> Result<Group, Failure> {
        let client_id = format!("connector-worker-adminclient-{}", config.name());
        let cluster = config.client(Client::Admin, &client_id)?.admin()?;
        // No consumer is started. Its properties only tell the group's id, which an override can change.
        let consumer = config.client(Client::Consumer, "")?;
        Ok(Group { cluster, id: consumer.get("group.id").to_owned() })
    }

    pub async fn offsets(&self) -> Result<Vec<(TopicPartition, i64)>, Failure> {
        match groups::committed_offsets(&self.cluster, &self.id).await {
            Ok(offsets) => {
                Ok(offsets.into_iter().map(|(partition, committed)| (partition, committed.offset)).collect())
            }
            Err(fault) if fault.error_code() == Some(ErrorCode::GroupIdNotFound) => Ok(Vec::new()),
            Err(fault) => Err(Failure::fatal(format!(
                "Failed to retrieve the offsets of the group {}: {fault}",
                self.id
            ))),
        }
    }

    /// Sets the offsets of partitions, and removes those that are `None`. Returns the first error.
    pub async fn alter(&self, changes: Vec<(TopicPartition, Option<i64>)>) -> Result<(), ClientFault> {
        let mut written = BTreeMap::new();
        let mut removed = BTreeSet::new();
        let mut errors = BTreeMap::new();
        for (partition, offset) in changes {
            if let Some(offset) = offset {
                written.insert(partition, offset);
            } else {
                removed.insert(partition);
            }
        }
        if !written.is_empty() {
            errors = groups::alter_offsets(&self.cluster, &self.id, &written).await?;
        }
        if !removed.is_empty() {
            errors.extend(groups::delete_offsets(&self.cluster, &self.id, &removed).await?);
        }
        match errors.into_values().find(|error| *error != ErrorCode::None) {
            Some(error) => Err(ClientFault::refused(error)),
            None => Ok(()),
        }
    }

    /// Deletes the group with all its offsets. It is no failure if the group does not exist.
    pub async fn delete(&self) -> Result<(), ClientFault> {
        match groups::delete_groups(&self.cluster, std::slice::from_ref(&self.id)).await.pop() {
            Some((_, Err(fault))) if fault.error_code() != Some(ErrorCode::GroupIdNotFound) => Err(fault),
            _ => Ok(()),
        }
    }
}
