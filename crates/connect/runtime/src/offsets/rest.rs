//! Reads, alters and resets the offsets of a connector for the REST API (Kafka: `Worker.connectorOffsets`,
//! `Worker.modifyConnectorOffsets`).

use std::rc::Rc;
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::Producer;
use klamm_connect_api::data::in_hash_order;
use klamm_connect_api::{Failure, Fields, Settings, SourceOffset, Value};
use serde_json::{Value as Json, json};

use super::connector::ConnectorOffsets;
use super::fault::{OffsetsFault, bad};
use super::group::{Group, OFFSET, PARTITION, TOPIC, sink_change};
use super::json as stored;
use super::store::Store;
use crate::config::classes::ConnectorType;
use crate::config::clients::Client;
use crate::config::connector::ConnectorConfig;
use crate::config::refused;
use crate::errors::kinds::of_transaction;

pub(crate) async fn read(config: &ConnectorConfig<'_>, store: Arc<Store>) -> Result<Json, OffsetsFault> {
    let mut found = Vec::new();
    if config.kind() == ConnectorType::Source {
        for (_, partition, value) in ConnectorOffsets::open(config, store, config.name()).await?.all().await?
        {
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

/// Without a request, all offsets are removed. Returns Java's message.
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
    Ok(match is_complete {
        true => format!("The offsets for this connector have been {done} successfully"),
        false => format!(
            "The Connect framework-managed offsets for this connector have been {done} successfully. However, if this \
             connector manages offsets externally, they will need to be manually {done} in the system that the \
             connector uses."
        ),
    })
}

fn changes_of(request: &Json) -> Result<&[Json], OffsetsFault> {
    let changes = request["offsets"].as_array().filter(|changes| !changes.is_empty());
    let changes = changes
        .ok_or_else(|| bad("Partitions / offsets need to be provided for an alter offsets request"))?;
    let is_map = |json: &Json| json.is_object() || json.is_null();
    match changes
        .iter()
        .all(|change| change.is_object() && is_map(&change["partition"]) && is_map(&change["offset"]))
    {
        true => Ok(changes),
        false => Err(bad("Each partition and each offset must be a JSON object")),
    }
}

/// Lets the connector check the changes, and returns whether it has.
async fn ask(
    config: &ConnectorConfig<'_>,
    host: Rc<ConnectorOffsets>,
    changes: &[SourceOffset],
) -> Result<bool, Failure> {
    let mut table = config.class.settings.to_vec();
    table.retain(|setting| !setting.is_internal);
    let settings =
        Settings::new(&table, config.settings.properties().clone()).map_err(|problems| refused(&problems))?;
    (config.functions.alter_offsets)(&settings, &config.context(None, host), changes).await
}

async fn modify_source(
    config: &ConnectorConfig<'_>,
    offsets: Rc<ConnectorOffsets>,
    requested: Option<&[Json]>,
) -> Result<bool, OffsetsFault> {
    let all = offsets.all().await?;
    let mut changes = Vec::new();
    let mut entries = Vec::new();
    for (key, partition, _) in all.into_iter().filter(|_| requested.is_none()) {
        changes
            .push(SourceOffset { partition: stored::fields(&partition)?.unwrap_or_default(), offset: None });
        entries.push((key, None));
    }
    for change in requested.unwrap_or_default() {
        let partition = in_java_order(&change["partition"])?;
        let partition =
            partition.ok_or_else(|| bad("The partition of an offset cannot be null or missing"))?;
        let offset = in_java_order(&change["offset"])?;
        let key = offsets.known_spelling(stored::key(config.name(), &partition)?);
        entries.push((key, offset.as_ref().map(stored::value).transpose()?));
        changes.push(SourceOffset { partition, offset });
    }
    let is_complete = ask(config, offsets.clone(), &changes).await?;
    if config.is_exactly_once() && !entries.is_empty() {
        let properties =
            config.client(Client::Producer, &format!("connector-producer-{}-0", config.name()))?;
        let (cluster, options) =
            properties.with_transactional_id(Some(&config.transactional_id(0))).producer()?;
        let mut producer = Producer::start(cluster, options);
        let begun = producer.init_transactions().await.and_then(|()| producer.begin_transaction());
        begun.map_err(|fault| of_transaction(&fault))?;
        offsets.commit_with(&mut producer, entries).await?;
    } else {
        offsets.write(entries).await?;
    }
    Ok(is_complete)
}

/// Java puts the fields of a request into a `HashMap` before it writes them.
fn in_java_order(json: &Json) -> Result<Option<Fields>, Failure> {
    let Some(Fields(fields)) = stored::fields(json)? else { return Ok(None) };
    let ordered =
        in_hash_order(fields.into_iter().map(|(name, value)| (Value::String(name), value)).collect());
    Ok(Some(Fields(
        ordered.into_iter().filter_map(|(name, value)| Some((name.as_str()?.into(), value))).collect(),
    )))
}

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
    let as_fields = |(partition, offset): &(TopicPartition, Option<i64>)| SourceOffset {
        partition: Fields::default()
            .with(TOPIC, partition.topic.clone())
            .with(PARTITION, partition.partition),
        offset: offset.map(|offset| Fields::default().with(OFFSET, offset)),
    };
    let mut is_complete =
        ask(config, host.clone(), &changes.iter().map(as_fields).collect::<Vec<_>>()).await?;
    let (verb, changed) = match requested {
        Some(_) => ("alter", group.alter(changes).await),
        None => ("reset", group.delete().await),
    };
    let Err(fault) = changed else {
        // The sink may have offsets that the group has not, for instance of a deleted topic. It is asked as in a second reset.
        if requested.is_none() && !is_complete {
            is_complete = ask(config, host, &[]).await?;
        }
        return Ok(is_complete);
    };
    let cause = match fault.error_code() {
        Some(ErrorCode::UnknownMemberId | ErrorCode::GroupSubscribedToTopic | ErrorCode::NonEmptyGroup) => {
            format!(
                " either because its tasks haven't stopped completely yet or the connector was resumed before the request \
             to {verb} its offsets could be successfully completed. If the connector is in a stopped state, this \
             operation can be safely retried."
            )
        }
        _ => format!(": {fault}"),
    };
    Err(OffsetsFault::Failed(format!(
        "Failed to {verb} consumer group offsets for connector {}{cause}",
        config.name()
    )))
}
