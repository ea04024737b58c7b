//! Offsets by time, first and last ones (Kafka: `OffsetFetcher`, `ListOffsetsHandler`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::TopicPartition;
use klamm_wire::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use klamm_wire::{ApiKey, ListOffsetsRequest};

use crate::cluster::ByPartition;
use crate::runtime::BoxFuture;
use crate::{ClientFault, Cluster, Connection};

/// Which records of transactions are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IsolationLevel {
    ReadUncommitted = 0,
    ReadCommitted = 1,
}

/// Names an offset of a partition (Kafka: `OffsetSpec`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The offset after the last record that the isolation level allows to read.
    Latest,
    /// The offset of the first record in the log.
    Earliest,
    /// The offset of the record with the largest timestamp (KIP-734).
    MaxTimestamp,
    /// The offset of the first record on local disks (KIP-405).
    EarliestLocal,
    /// The offset after the last record in remote storage (KIP-1005).
    LatestTiered,
    /// The offset of the first record that is not in remote storage yet (KIP-1023).
    EarliestPendingUpload,
    /// The offset of the first record with this timestamp or a later one, in ms since 1970.
    Timestamp(i64),
}

impl OffsetSpec {
    /// The `timestamp` field of ListOffsets.
    pub fn timestamp(self) -> i64 {
        match self {
            OffsetSpec::Latest => -1,
            OffsetSpec::Earliest => -2,
            OffsetSpec::MaxTimestamp => -3,
            OffsetSpec::EarliestLocal => -4,
            OffsetSpec::LatestTiered => -5,
            OffsetSpec::EarliestPendingUpload => -6,
            OffsetSpec::Timestamp(timestamp) => timestamp,
        }
    }

    /// First version of ListOffsets that supports this spec.
    pub fn first_version(self) -> i16 {
        match self {
            OffsetSpec::Latest | OffsetSpec::Earliest | OffsetSpec::Timestamp(_) => 0,
            OffsetSpec::MaxTimestamp => 7,
            OffsetSpec::EarliestLocal => 8,
            OffsetSpec::LatestTiered => 9,
            OffsetSpec::EarliestPendingUpload => 11,
        }
    }
}

/// An offset in a ListOffsets response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundOffset {
    /// -1 when no record matches.
    pub offset: i64,
    pub timestamp_ms: i64,
    pub leader_epoch: i32,
}

/// Sends each leader one request for all of its partitions. Each partition has its own result.
pub async fn list_offsets(
    cluster: &Cluster,
    wanted: &BTreeMap<TopicPartition, OffsetSpec>,
    isolation_level: IsolationLevel,
) -> ByPartition<FoundOffset> {
    boxed_list_offsets(cluster, wanted, isolation_level).await
}

fn boxed_list_offsets<'a>(
    cluster: &'a Cluster,
    wanted: &'a BTreeMap<TopicPartition, OffsetSpec>,
    isolation_level: IsolationLevel,
) -> BoxFuture<'a, ByPartition<FoundOffset>> {
    Box::pin(async move {
        let timeout_ms = timeout_ms(cluster);
        let ask = |connection, partitions: BTreeSet<TopicPartition>| {
            let spec = |partition| wanted.get(&partition).map(|spec| (partition, *spec));
            find(connection, partitions.into_iter().filter_map(spec).collect(), isolation_level, timeout_ms)
        };
        cluster.send_to_leaders(wanted.keys().cloned().collect(), ask).await
    })
}

pub fn timeout_ms(cluster: &Cluster) -> i32 {
    i32::try_from(cluster.options().connection.request_timeout.as_millis()).unwrap_or(i32::MAX)
}

/// Sends a request to one leader. Partitions whose specs it does not support have their own faults.
///
/// # Errors
/// [`ClientFault`]
pub async fn find(
    connection: Connection,
    wanted: BTreeMap<TopicPartition, OffsetSpec>,
    isolation_level: IsolationLevel,
    timeout_ms: i32,
) -> Result<ByPartition<FoundOffset>, ClientFault> {
    let mut known = Vec::new();
    let mut responses = BTreeMap::new();
    for (partition, spec) in wanted {
        match connection.ranges().at_least(ApiKey::ListOffsets, spec.first_version()) {
            Ok(()) => known.push((partition, spec)),
            Err(fault) => drop(responses.insert(partition, Err(fault))),
        }
    }
    if !known.is_empty() {
        responses.extend(ask_leader(&connection, &known, isolation_level, timeout_ms).await?);
    }
    Ok(responses)
}

async fn ask_leader(
    connection: &Connection,
    wanted: &[(TopicPartition, OffsetSpec)],
    isolation_level: IsolationLevel,
    timeout_ms: i32,
) -> Result<ByPartition<FoundOffset>, ClientFault> {
    let mut topics: Vec<ListOffsetsTopic> = Vec::new();
    for (partition, spec) in wanted {
        let asked = ListOffsetsPartition {
            partition_index: partition.partition,
            timestamp: spec.timestamp(),
            ..ListOffsetsPartition::default()
        };
        match topics.last_mut().filter(|last| *last.name == *partition.topic) {
            Some(last) => last.partitions.push(asked),
            None => {
                topics.push(ListOffsetsTopic { name: partition.topic.to_string(), partitions: vec![asked] })
            }
        }
    }
    let isolation_level = isolation_level as i8;
    let request = ListOffsetsRequest { replica_id: -1, isolation_level, topics, timeout_ms };
    let response = connection.call(&request).await?;
    let mut found = BTreeMap::new();
    for topic in response.topics {
        for told in topic.partitions {
            let offset = FoundOffset {
                offset: told.offset,
                timestamp_ms: told.timestamp,
                leader_epoch: told.leader_epoch,
            };
            let place = TopicPartition::new(topic.name.as_str(), told.partition_index);
            found.insert(place, ClientFault::check(told.error_code, None).map(|()| offset));
        }
    }
    Ok(found)
}
