//! Selects records by key and filter.

use std::cell::OnceCell;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::producer::partitioner::{partition_by_crc32, partition_by_fnv1a, partition_for_key};
use klamm_operations::Result;

use crate::content::columns::Columns;
use crate::content::decode::{Decoder, Part};
use crate::content::filter::{Candidate, Field, Filter};
use crate::content::schemas::Schemas;
use crate::selection::Selection;

pub struct Matcher {
    pub decoder: Decoder,
    key: Option<Vec<u8>>,
    filter: Option<Filter>,
    /// Why the filter could not read the fields of some record.
    pub undecoded: OnceCell<String>,
}

/// Where the partitioners of Java, librdkafka and Sarama put a key, without repetitions.
pub fn likely_partitions(key: &[u8], count: i32) -> Vec<i32> {
    let mut likely = Vec::new();
    for partition in [partition_for_key, partition_by_crc32, partition_by_fnv1a].map(|of| of(key, count)) {
        if !likely.contains(&partition) {
            likely.push(partition);
        }
    }
    likely
}

impl Matcher {
    /// # Errors
    /// The key or the filter is invalid.
    pub fn new(selection: &Selection, schemas: Schemas) -> Result<Matcher> {
        let key = selection.key.as_ref().map(|key| selection.key_encoding.encode(key));
        let filter = selection.filter.as_deref().filter(|filter| !filter.trim().is_empty());
        Ok(Matcher {
            decoder: Decoder {
                schemas,
                formats: selection.formats(),
                columns: Columns::parse(selection.columns.as_deref().unwrap_or_default())?.into(),
            },
            key: key.transpose().map_err(|fault| fault.context("invalid key"))?,
            filter: filter.map(Filter::parse).transpose()?,
            undecoded: OnceCell::new(),
        })
    }

    pub fn likely_partitions(&self, count: i32) -> Vec<i32> {
        self.key.as_ref().filter(|_| count > 0).map(|key| likely_partitions(key, count)).unwrap_or_default()
    }

    pub fn filter_reading(&self) -> Option<String> {
        self.filter.as_ref().map(Filter::reading)
    }

    pub async fn matches(&self, record: &ConsumedRecord) -> bool {
        if let Some(key) = &self.key
            && !self.has_key(record, key).await
        {
            return false;
        }
        let Some(filter) = &self.filter else { return true };
        let field = async |part| match filter.reads(part) {
            true => {
                let decoded = self.decoder.decoded(record, part).await?;
                if let Some(note) = &decoded.note
                    && filter.needs_schema(part)
                    && self.decoder.schemas.are_unavailable()
                {
                    self.undecoded.get_or_init(|| note.clone());
                }
                Some(Field::new(decoded))
            }
            false => None,
        };
        let key = field(Part::Key).await;
        let value = field(Part::Value).await;
        filter.matches(&Candidate { key, value, headers: &record.headers })
    }

    /// A key with a schema also matches as it is shown, a string with or without its quotes.
    async fn has_key(&self, record: &ConsumedRecord, key: &[u8]) -> bool {
        if record.key.as_deref() == Some(key) {
            return true;
        }
        let decoded = self.decoder.decoded(record, Part::Key).await;
        decoded.filter(|decoded| decoded.schema_id.is_some()).is_some_and(|decoded| {
            let text = decoded.text();
            text.as_bytes() == key || text.trim_matches('"').as_bytes() == key
        })
    }
}
