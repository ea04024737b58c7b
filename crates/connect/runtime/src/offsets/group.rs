//! The offsets of a sink, which its consumer group stores (Kafka: `SinkUtils`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::groups;
use klamm_client_core::{ClientFault, Cluster};
use klamm_connect_api::Failure;
use serde_json::Value as Json;

use super::fault::{OffsetsFault, bad};
use crate::config::clients::Client;
use crate::config::connector::ConnectorConfig;

pub const TOPIC: &str = "kafka_topic";
pub const PARTITION: &str = "kafka_partition";
pub const OFFSET: &str = "kafka_offset";

/// Parses one entry of a request. `None` removes the offset.
pub fn sink_change(change: &Json) -> Result<(TopicPartition, Option<i64>), OffsetsFault> {
    let text = |json: &Json| json.as_str().map_or_else(|| json.to_string(), str::to_owned);
    let no_integer = |what: &str, capital: &str, json: &Json| {
        bad(format!(
            "Failed to parse the following Kafka {what} value in the provided offsets: '{}'. {capital} values for sink \
             connectors need to be integers.",
            text(json)
        ))
    };
    let (topic, index) = match (
        &change["partition"],
        change["partition"].get(TOPIC),
        change["partition"].get(PARTITION),
    ) {
        (Json::Null, ..) => {
            return Err(bad("The partition for a sink connector offset cannot be null or missing"));
        }
        (_, None, _) | (_, _, None) => {
            return Err(bad(format!(
                "The partition for a sink connector offset must contain the keys '{TOPIC}' and '{PARTITION}'"
            )));
        }
        (_, Some(Json::Null), _) => {
            return Err(bad("Kafka topic names must be valid strings and may not be null"));
        }
        (_, _, Some(Json::Null)) => {
            return Err(bad("Kafka partitions must be valid numbers and may not be null"));
        }
        (_, Some(topic), Some(index)) => (text(topic), index),
    };
    let partition = TopicPartition::new(
        topic,
        text(index).parse().map_err(|_| no_integer("partition", "Partition", index))?,
    );
    match (&change["offset"], change["offset"].get(OFFSET)) {
        (Json::Null, _) => Ok((partition, None)),
        (_, None) => Err(bad(format!(
            "The offset for a sink connector should either be null or contain the key '{OFFSET}'"
        ))),
        (_, Some(offset)) => match text(offset).parse::<i64>() {
            Ok(number @ 0..) => Ok((partition, Some(number))),
            Ok(_) => Err(bad("Invalid negative offset")),
            Err(_) => Err(no_integer("offset", "Offset", offset)),
        },
    }
}

/// The consumer group of a sink.
pub struct Group {
    cluster: Cluster,
    id: String,
}

impl Group {
    pub fn of(config: &ConnectorConfig<'_>) -> Result<Group, Failure> {
        let cluster = config
            .client(Client::Admin, &format!("connector-worker-adminclient-{}", config.name()))?
            .admin()?;
        Ok(Group { cluster, id: config.client(Client::Consumer, "")?.get("group.id").to_owned() })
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

    pub async fn alter(&self, changes: Vec<(TopicPartition, Option<i64>)>) -> Result<(), ClientFault> {
        let mut written = BTreeMap::new();
        let mut removed = BTreeSet::new();
        let mut errors = BTreeMap::new();
        for (partition, offset) in changes {
            match offset {
                Some(offset) => drop(written.insert(partition, offset)),
                None => drop(removed.insert(partition)),
            }
        }
        if !written.is_empty() {
            errors = groups::alter_offsets(&self.cluster, &self.id, &written).await?;
        }
        if !removed.is_empty() {
            errors.extend(groups::delete_offsets(&self.cluster, &self.id, &removed).await?);
        }
        errors
            .into_values()
            .find(|error| *error != ErrorCode::None)
            .map_or(Ok(()), |it| Err(ClientFault::refused(it)))
    }

    pub async fn delete(&self) -> Result<(), ClientFault> {
        match groups::delete_groups(&self.cluster, std::slice::from_ref(&self.id)).await.pop() {
            Some((_, Err(fault))) if fault.error_code() != Some(ErrorCode::GroupIdNotFound) => Err(fault),
            _ => Ok(()),
        }
    }
}
