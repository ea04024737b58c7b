//! Reads, alters and resets the offsets of a connector for the REST API (Kafka: `Worker.connectorOffsets`,
//! `Worker.modifyConnectorOffsets`).

use std::rc::Rc;
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::{ClientFault, Producer};
use klamm_connect_api::data::in_hash_order;
use klamm_connect_api::{Failure, Fields, Settings, SourceOffset, Value};
use serde_json::{Value as Json, json};

use super::connector::{ConnectorOffsets, StoredOffset};
use super::fault::{OffsetsFault, bad_request};
use super::group::{Group, OFFSET, PARTITION, TOPIC, sink_change};
use super::json as stored;
use super::store::Store;
use crate::config::classes::ConnectorType;
use crate::config::clients::Client;
use crate::config::connector::ConnectorConfig;
use crate::config::refused;
use crate::errors::kinds::transaction_failure;

/// The offsets of a connector, as the REST API shows them.
pub(crate) async fn read(config: &ConnectorConfig<'_>, store: Arc<Store>) -> Result<Json, OffsetsFault> {
    let mut found = Vec::new();
    if config.kind() == ConnectorType::Source {
        let offsets = ConnectorOffsets::open(config, store, config.name()).await?;
        for StoredOffset { partition, value, .. } in offsets.all().await? {
            found.push(json!({"partition": partition, "offset": stored::parse(&value)?}));
        }
    } else {
        for (partition, offset) in Group::of(config)?.offsets().await? {
            let partition = json!({TOPIC: *partition.topic, PARTITION: partition.partition});
            found.push(json!({"partition": partition, "offset": {OFFSET: offset}}));
        }
    }
    Ok(json!({"offsets": found}))
}

/// Alters the offsets that a request names, or removes all without a request. Returns Java's message.
pub(crate) async fn modify(
    config: &ConnectorConfig<'_>,
    store: Arc<Store>,
    request: Option<&Json>,
) -> Result<String, OffsetsFault> {
    let changes = request.map(changes_of).transpose()?;
    let offsets = Rc::new(ConnectorOffsets::open(config, store, config.name()).await?);
    let is_complete = match config.kind() {
        ConnectorType::Source => modify_source(config, offsets, changes).await?,
        ConnectorType::Sink => modify_sink(config, offsets, changes).await?,
    };
    let done = if request.is_some() { "altered" } else { "reset" };
    if is_complete {
        return Ok(format!("The offsets for this connector have been {done} successfully"));
    }
    Ok(format!(
        "The Connect framework-managed offsets for this connector have been {done} successfully. However, if \
         this connector manages offsets externally, they will need to be manually {done} in the system that \
         the connector uses."
    ))
}

fn changes_of(request: &Json) -> Result<&[Json], OffsetsFault> {
    let changes = match request["offsets"].as_array() {
        Some(changes) if !changes.is_empty() => changes,
        _ => {
            return Err(bad_request("Partitions / offsets need to be provided for an alter offsets request"));
        }
    };
    let is_map = |json: &Json| json.is_object() || json.is_null();
    for change in changes {
        let is_valid = change.is_object() && is_map(&change["partition"]) && is_map(&change["offset"]);
        if !is_valid {
            return Err(bad_request("Each partition and each offset must be a JSON object"));
        }
    }
    Ok(changes)
}

/// Calls the connector's `alter_offsets`. Returns whether the connector has checked the changes, and applied
/// them to any offsets that it keeps elsewhere.
async fn ask_connector(
    config: &ConnectorConfig<'_>,
    host: Rc<ConnectorOffsets>,
    changes: &[SourceOffset],
) -> Result<bool, Failure> {
    let mut table = config.class.settings.to_vec();
    table.retain(|setting| !setting.is_internal);
    let settings =
        Settings::new(&table, config.settings.properties().clone()).map_err(|problems| refused(&problems))?;
    let context = config.context(None, host);
    (config.functions.alter_offsets)(&settings, &context, changes).await
}

/// Returns the answer of [`ask_connector`].
async fn modify_source(
    config: &ConnectorConfig<'_>,
    offsets: Rc<ConnectorOffsets>,
    requested: Option<&[Json]>,
) -> Result<bool, OffsetsFault> {
    // This also reads the stores to their ends, which `known_spelling` relies on.
    let mut all = offsets.all().await?;
    all.dedup_by(|a, b| a.partition == b.partition);
    // The same changes in two forms: for the connector, and for the store.
    let mut changes = Vec::new();
    let mut entries = Vec::new();
    if let Some(requested) = requested {
        for change in requested {
            let Some(partition) = in_java_order(&change["partition"])? else {
                return Err(bad_request("The partition of an offset cannot be null or missing"));
            };
            let offset = in_java_order(&change["offset"])?;
            let key = offsets.known_spelling(stored::key(config.name(), &partition)?);
            let value = offset.as_ref().map(stored::value).transpose()?;
            entries.push((key, value));
            changes.push(SourceOffset { partition, offset });
        }
    } else {
        for StoredOffset { key, partition, .. } in all {
            let partition = stored::fields(&partition)?.unwrap_or_default();
            changes.push(SourceOffset { partition, offset: None });
            entries.push((key, None));
        }
    }
    let is_complete = ask_connector(config, offsets.clone(), &changes).await?;
    if config.is_exactly_once() && !entries.is_empty() {
        let mut producer = begin_transaction(config).await?;
        offsets.commit_with(&mut producer, entries).await?;
    } else {
        offsets.write(entries).await?;
    }
    Ok(is_complete)
}

/// Starts a producer with the ids of the connector's first task, and begins a transaction.
async fn begin_transaction(config: &ConnectorConfig<'_>) -> Result<Producer, Failure> {
    let properties = config.client(Client::Producer, &format!("connector-producer-{}-0", config.name()))?;
    let transactional_id = config.transactional_id(0);
    let (cluster, options) = properties.with_transactional_id(Some(&transactional_id)).producer()?;
    let mut producer = Producer::start(cluster, options);
    producer.init_transactions().await.map_err(|fault| transaction_failure(&fault))?;
    producer.begin_transaction().map_err(|fault| transaction_failure(&fault))?;
    Ok(producer)
}

/// Java puts the fields of a request into a `HashMap` before it writes them.
fn in_java_order(json: &Json) -> Result<Option<Fields>, Failure> {
    let Some(Fields(fields)) = stored::fields(json)? else { return Ok(None) };
    let entries = fields.into_iter().map(|(name, value)| (Value::String(name), value)).collect();
    let mut ordered = Fields::default();
    for (name, value) in in_hash_order(entries) {
        if let Some(name) = name.as_str() {
            ordered = ordered.with(name, value);
        }
    }
    Ok(Some(ordered))
}

/// Returns the answer of [`ask_connector`].
async fn modify_sink(
    config: &ConnectorConfig<'_>,
    host: Rc<ConnectorOffsets>,
    requested: Option<&[Json]>,
) -> Result<bool, OffsetsFault> {
    let group = Group::of(config)?;
    let changes: Vec<(TopicPartition, Option<i64>)> = match requested {
        Some(requested) => requested.iter().map(sink_change).collect::<Result<_, _>>()?,
        None => group.offsets().await?.into_iter().map(|(partition, _)| (partition, None)).collect(),
    };
    let as_fields: Vec<SourceOffset> =
        changes.iter().map(|(partition, offset)| sink_offset_as_fields(partition, *offset)).collect();
    let is_complete = ask_connector(config, host.clone(), &as_fields).await?;
    if requested.is_some() {
        group.alter(changes).await.map_err(|fault| group_failure(config, "alter", &fault))?;
        return Ok(is_complete);
    }
    group.delete().await.map_err(|fault| group_failure(config, "reset", &fault))?;
    if is_complete {
        return Ok(true);
    }
    // The sink may have offsets that the group lacks, for instance of a deleted topic. So it is asked once
    // more, as a second reset would ask it: without any changes.
    Ok(ask_connector(config, host, &[]).await?)
}

/// The offset of a sink in the form that `alter_offsets` takes.
fn sink_offset_as_fields(partition: &TopicPartition, offset: Option<i64>) -> SourceOffset {
    SourceOffset {
        partition: Fields::default()
            .with(TOPIC, partition.topic.clone())
            .with(PARTITION, partition.partition),
        offset: offset.map(|offset| Fields::default().with(OFFSET, offset)),
    }
}

/// Java's message if the offsets of a sink's group cannot be changed. `verb` is "alter" or "reset".
fn group_failure(config: &ConnectorConfig<'_>, verb: &str, fault: &ClientFault) -> OffsetsFault {
    let has_members = matches!(
        fault.error_code(),
        Some(ErrorCode::UnknownMemberId | ErrorCode::GroupSubscribedToTopic | ErrorCode::NonEmptyGroup)
    );
    let cause = if has_members {
        format!(
            " either because its tasks haven't stopped completely yet or the connector was resumed before \
             the request to {verb} its offsets could be successfully completed. If the connector is in a \
             stopped state, this operation can be safely retried."
        )
    } else {
        format!(": {fault}")
    };
    let name = config.name();
    OffsetsFault::Failed(format!("Failed to {verb} consumer group offsets for connector {name}{cause}"))
}
