//! The records of one poll after transforms and converters, in one buffer.

use std::ops::Range;
use std::sync::Arc;

use klamm_client_core::HeaderRef;
use klamm_client_core::producer::RecordRef;
use klamm_connect_api::{Batch, Failure, Record, SchemaAndValue, SourceOffset, Verdict};

use crate::errors::policy::{Fault, Policy, Stage};
use crate::offsets::json;
use crate::stages::{Conversion, Stages};

/// A part of the buffer; `None` is null.
type Part = Option<Range<usize>>;

#[derive(Default)]
pub struct Encoded {
    bytes: Vec<u8>,
    headers: Vec<(Range<usize>, Part)>,
    pub records: Vec<Placed>,
}

/// A record whose bytes are in the buffer.
pub struct Placed {
    pub topic: Arc<str>,
    /// For its receipt.
    pub token: Option<u64>,
    pub size: usize,
    partition: Option<i32>,
    timestamp_ms: Option<i64>,
    key: Part,
    value: Part,
    headers: Range<usize>,
}

impl Encoded {
    /// Replaces the content by the records of a batch that are neither dropped nor skipped.
    pub async fn fill(
        &mut self,
        batch: &mut Batch,
        stages: &mut Stages,
        policy: &Policy,
    ) -> Result<(), Failure> {
        if batch.records.is_empty() {
            // An idle task gives its memory back.
            *self = Encoded::default();
        }
        self.bytes.clear();
        self.headers.clear();
        self.records.clear();
        let mut tracked = batch.tracked.iter().peekable();
        for (index, mut record) in batch.records.drain(..).enumerate() {
            let token = tracked.next_if(|(tracked, _)| *tracked == index).map(|(_, token)| *token);
            if let Err(fault) = self.push(&mut record, token, stages, policy).await {
                let content = || format!("key {}, value {}", record.key.value, record.value.value);
                policy.judge(&fault, &|| place(&record.topic, &batch.offsets), &content)?;
            }
        }
        Ok(())
    }

    /// After a fault, no record refers to what was appended.
    async fn push(
        &mut self,
        record: &mut Record,
        token: Option<u64>,
        stages: &mut Stages,
        policy: &Policy,
    ) -> Result<(), Fault> {
        if stages.transforms.apply(record, None)? == Verdict::Drop {
            return Ok(());
        }
        // -1 is Kafka's "no timestamp".
        if let Some(timestamp) = record.timestamp_ms.filter(|timestamp| *timestamp < -1) {
            let failure = Failure::bad_record(format!("Invalid record timestamp {timestamp}"));
            return Err(Fault { stage: Stage::PRODUCE, failure });
        }
        let topic = &record.topic;
        let start = self.bytes.len();
        let first_header = self.headers.len();
        for header in &record.headers {
            let key = self.bytes.len()..self.bytes.len() + header.key.len();
            self.bytes.extend_from_slice(header.key.as_bytes());
            let value = self.append(&mut stages.header, topic, &header.value, policy).await?;
            self.headers.push((key, value));
        }
        let key = self.append(&mut stages.key, topic, &record.key, policy).await?;
        let value = self.append(&mut stages.value, topic, &record.value, policy).await?;
        self.records.push(Placed {
            topic: topic.clone(),
            token,
            size: self.bytes.len() - start,
            partition: record.partition,
            timestamp_ms: record.timestamp_ms.filter(|timestamp| *timestamp >= 0),
            key,
            value,
            headers: first_header..self.headers.len(),
        });
        Ok(())
    }

    async fn append(
        &mut self,
        conversion: &mut Conversion,
        topic: &str,
        data: &SchemaAndValue,
        policy: &Policy,
    ) -> Result<Part, Fault> {
        let start = self.bytes.len();
        let has_bytes = conversion.encode(topic, data, &mut self.bytes, policy).await?;
        Ok(has_bytes.then_some(start..self.bytes.len()))
    }

    /// The headers of all records, for [`Encoded::record`].
    pub fn headers(&self) -> Vec<HeaderRef<'_>> {
        self.headers
            .iter()
            .map(|(key, value)| HeaderRef { key: &self.bytes[key.clone()], value: self.part(value) })
            .collect()
    }

    pub fn record<'a>(&'a self, placed: &Placed, headers: &'a [HeaderRef<'a>]) -> RecordRef<'a> {
        RecordRef {
            partition: placed.partition,
            key: self.part(&placed.key),
            value: self.part(&placed.value),
            shared_value: None,
            headers: &headers[placed.headers.clone()],
            timestamp_ms: placed.timestamp_ms,
        }
    }

    fn part(&self, part: &Part) -> Option<&[u8]> {
        part.clone().map(|range| &self.bytes[range])
    }
}

/// Describes a record of a batch that ends at these offsets.
pub fn place(topic: &str, offsets: &[SourceOffset]) -> String {
    let text = |fields| String::from_utf8_lossy(&json::value(fields).unwrap_or_default()).into_owned();
    match offsets {
        [SourceOffset { partition, offset: Some(offset) }] => {
            format!(
                "a record for the topic {topic}, before the offset {} of {}",
                text(offset),
                text(partition)
            )
        }
        _ => format!("a record for the topic {topic}"),
    }
}
