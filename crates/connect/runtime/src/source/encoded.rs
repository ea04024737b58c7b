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

/// The records of one poll. The same buffers serve the next poll.
#[derive(Default)]
pub struct Encoded {
    /// The headers, keys and values of all records.
    bytes: Vec<u8>,
    /// The places of the key and the value of each header in `bytes`.
    headers: Vec<(Range<usize>, Part)>,
    pub records: Vec<EncodedRecord>,
}

/// A record whose bytes are in the buffer.
pub struct EncodedRecord {
    pub topic: Arc<str>,
    /// The token for its receipt, if the source wants one.
    pub token: Option<u64>,
    /// Number of bytes of its headers, key and value.
    pub size: usize,
    partition: Option<i32>,
    timestamp_ms: Option<i64>,
    key: Part,
    value: Part,
    /// Its headers, as indexes into those of the [`Encoded`].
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
            // The tokens are in the order of their records, so only the next one can be that of this record.
            let entry = tracked.next_if(|(tracked_index, _)| *tracked_index == index);
            let token = entry.map(|(_, token)| *token);
            if let Err(fault) = self.push(&mut record, token, stages, policy).await {
                let content = || format!("key {}, value {}", record.key.value, record.value.value);
                policy.skip_or_fail(&fault, &|| place(&record.topic, &batch.offsets), &content)?;
            }
        }
        Ok(())
    }

    /// Transforms and converts one record. After a fault its bytes stay in the buffer, but no record refers
    /// to them.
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
        if let Some(timestamp) = record.timestamp_ms
            && timestamp < -1
        {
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
        self.records.push(EncodedRecord {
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

    /// Converts a key, a value or a header into the buffer, and returns its place there.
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

    pub fn record<'a>(&'a self, encoded: &EncodedRecord, headers: &'a [HeaderRef<'a>]) -> RecordRef<'a> {
        RecordRef {
            partition: encoded.partition,
            key: self.part(&encoded.key),
            value: self.part(&encoded.value),
            shared_value: None,
            headers: &headers[encoded.headers.clone()],
            timestamp_ms: encoded.timestamp_ms,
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
            let offset = text(offset);
            let partition = text(partition);
            format!("a record for the topic {topic}, before the offset {offset} of {partition}")
        }
        _ => format!("a record for the topic {topic}"),
    }
}
