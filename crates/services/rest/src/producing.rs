//! Writes records, and waits until all replicas in sync have them.

use klamm_client_core::producer::{Delivered, RecordRef};
use klamm_records::Header;

use crate::call::Call;
use crate::fault::{Fault, Kind, Result};

/// A record that is not sent yet.
#[derive(Default)]
pub struct Draft {
    pub partition: Option<i32>,
    pub timestamp_ms: Option<i64>,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// Returns the result of each record, in their order. The topic must exist.
pub async fn produce(call: &Call<'_>, topic: &str, drafts: &[Draft]) -> Result<Vec<Result<Delivered>>> {
    let headers: Vec<Vec<Header<'_>>> = drafts.iter().map(headers_of).collect();
    let records = drafts.iter().zip(&headers).map(|(draft, headers)| RecordRef {
        partition: draft.partition,
        key: draft.key.as_deref(),
        value: draft.value.as_deref(),
        shared_value: None,
        headers,
        timestamp_ms: draft.timestamp_ms,
    });
    let records: Vec<_> = records.collect();
    let producer = call.caller.producer(&call.context.options);
    let results = producer.send_all(topic, &records).await?.results().await;
    let results = results.into_iter().map(|result| result.map_err(|fault| explained(fault.into(), topic)));
    let results: Vec<_> = results.collect();
    // A producer that was refused its id would stay unusable after the user has got the right.
    if results.iter().any(|result| result.as_ref().is_err_and(|fault| fault.kind == Kind::Forbidden)) {
        call.caller.forget_producer();
        call.is_denied.set(true);
    }
    Ok(results)
}

/// Checks that the topic has a partition. The producer would wait for it instead.
pub async fn check_partition(call: &Call<'_>, topic: &str, partition: i32) -> Result<()> {
    if call.caller.topic(topic, false).await?.partition(partition).is_some() {
        return Ok(());
    }
    call.caller.cluster.forget_topic(topic);
    let found = call.caller.topic(topic, false).await?;
    found.partition(partition).map(drop).ok_or_else(|| no_partition(topic, partition))
}

pub fn no_partition(topic: &str, partition: impl std::fmt::Display) -> Fault {
    Fault::new(Kind::NotFound, format!("topic {topic} has no partition {partition}")).with_proxy_code(40402)
}

pub fn headers_of(draft: &Draft) -> Vec<Header<'_>> {
    draft.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() }).collect()
}

pub fn explained(fault: Fault, topic: &str) -> Fault {
    match fault.kind {
        Kind::Forbidden => fault.context(format!("the user needs Write on topic {topic}")),
        Kind::TooLarge => fault.context(format!("topic {topic} takes no record above its max.message.bytes")),
        _ => fault,
    }
}
