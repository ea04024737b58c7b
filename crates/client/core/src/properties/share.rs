//! Settings of a share consumer (Kafka: `ShareConsumerConfig`).

use super::values::Values;
use super::{Properties, PropertiesFault, PropertiesNote, cluster, note_unused, read, table};
use crate::cluster::ClusterOptions;
use crate::share::{AcquireMode, ShareOptions};

/// Properties of other consumers, in the order of Kafka's message.
const REFUSED: [&str; 10] = [
    "auto.offset.reset",
    "enable.auto.commit",
    "group.instance.id",
    "isolation.level",
    "partition.assignment.strategy",
    "interceptor.classes",
    "session.timeout.ms",
    "heartbeat.interval.ms",
    "group.protocol",
    "group.remote.assignor",
];

/// A share consumer's settings.
#[derive(Clone, Debug)]
pub struct ShareSettings {
    pub cluster: ClusterOptions,
    /// The group's id is empty without `group.id`.
    pub share: ShareOptions,
    pub notes: Vec<PropertiesNote>,
}

/// Settings of a share consumer.
///
/// # Errors
/// [`PropertiesFault`]
pub fn share_consumer(properties: &Properties) -> Result<ShareSettings, PropertiesFault> {
    let refused = Vec::from_iter(REFUSED.into_iter().filter(|name| properties.contains_key(*name)));
    if !refused.is_empty() {
        let text = format!("{} cannot be set when using a share group.", refused.join(", "));
        return Err(PropertiesFault::Provider { text });
    }
    let mut notes = Vec::new();
    let values = read(table::CONSUMER, properties, &mut notes)?;
    let is_explicit = is_second(&values, "share.acknowledgement.mode", "implicit", "explicit")?;
    let has_limit = is_second(&values, "share.acquire.mode", "batch_optimized", "record_limit")?;
    let mut cluster = cluster(&values, values.list("bootstrap.servers"), &mut notes)?;
    let group_id = values.text("group.id").unwrap_or_default();
    if cluster.connection.client_id.is_empty() {
        cluster.connection.client_id = format!("consumer-{group_id}-1");
    }
    let share = ShareOptions {
        is_explicit,
        acquire_mode: if has_limit { AcquireMode::RecordLimit } else { AcquireMode::BatchOptimized },
        fetch_min_bytes: values.int("fetch.min.bytes"),
        fetch_max_bytes: values.int("fetch.max.bytes"),
        fetch_max_wait: values.millis("fetch.max.wait.ms"),
        max_poll_records: values.bytes("max.poll.records"),
        max_poll_interval: values.millis("max.poll.interval.ms"),
        create_topics: values.flag("allow.auto.create.topics"),
        check_crcs: values.flag("check.crcs"),
        rack: values.text("client.rack").filter(|rack| !rack.is_empty()).map(str::to_owned),
        ..ShareOptions::new(group_id)
    };
    note_unused(values, &mut notes);
    Ok(ShareSettings { cluster, share, notes })
}

/// Which of its two values a property has.
fn is_second(
    values: &Values,
    name: &'static str,
    first: &str,
    second: &str,
) -> Result<bool, PropertiesFault> {
    let value = values.text(name).unwrap_or(first);
    // Kafka ignores the case only in the acquire mode.
    let folded = if name == "share.acquire.mode" { value.to_lowercase() } else { value.to_owned() };
    if folded != first && folded != second {
        let text = format!(
            "Invalid value {value} for configuration {name}: Invalid value `{value}` for configuration {name}. The \
             value must either be '{first}' or '{second}'."
        );
        return Err(PropertiesFault::Provider { text });
    }
    Ok(folded == second)
}
