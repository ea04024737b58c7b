//! Selects records by key and filter.

use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::producer::partitioner::{partition_by_crc32, partition_by_fnv1a, partition_for_key};
use klamm_operations::Result;

use crate::content::decode::{Decoder, Part};
use crate::content::filter::{Candidate, Field, Filter};
use crate::content::schemas::Schemas;
use crate::selection::Selection;

pub struct Matcher {
    pub decoder: Decoder,
    key: Option<Vec<u8>>,
    filter: Option<Filter>,
}

impl Matcher {
    /// # Errors
    /// The key or the filter is invalid.
    pub fn new(selection: &Selection, schemas: Schemas) -> Result<Matcher> {
        let key = selection.key.as_ref().map(|key| selection.key_encoding.encode(key));
        let filter = selection.filter.as_deref().filter(|filter| !filter.trim().is_empty());
        Ok(Matcher {
            decoder: Decoder { schemas, formats: selection.formats() },
            key: key.transpose().map_err(|fault| fault.context("invalid key"))?,
            filter: filter.map(Filter::parse).transpose()?,
        })
    }

    /// Where the partitioners of Java, librdkafka and Sarama put the key.
    pub fn likely_partitions(&self, count: i32) -> Vec<i32> {
        let partitioners = [partition_for_key, partition_by_crc32, partition_by_fnv1a];
        let key = self.key.iter().filter(|_| count > 0);
        key.flat_map(|key| partitioners.map(|partition| partition(key, count))).collect()
    }

    pub async fn matches(&self, record: &ConsumedRecord) -> bool {
        if let Some(key) = &self.key
            && !self.has_key(record, key).await
        {
            return false;
        }
        let Some(filter) = &self.filter else { return true };
        let field = async |part| match filter.reads(part) {
            true => self.decoder.decoded(record, part).await.map(Field::new),
            false => None,
        };
        let (key, value) = (field(Part::Key).await, field(Part::Value).await);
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
