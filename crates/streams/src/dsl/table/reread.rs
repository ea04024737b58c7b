//! The layout of a table that is restored from its input.

use bytes::Bytes;
use klamm_streams_task::plan::{KeyValueLayout, Layout};
use klamm_streams_task::{DataFault, InputRecord};

use super::internal::encoded;
use crate::data::codec::{Codec, Field};

/// A key-value layout that converts each input record into the record that a changelog would have.
pub struct SourceTopicLayout<K, V> {
    pub keys: Codec<K>,
    pub values: Codec<V>,
    pub time: Option<fn(&K, &V) -> i64>,
}

impl<K, V> Layout for SourceTopicLayout<K, V> {
    fn name(&self) -> &'static str {
        KeyValueLayout.name()
    }

    /// Decodes the record and encodes it again. The producer may have written other bytes than the formats
    /// do, such as spaces in JSON, and the store must have the same bytes as if the record had been
    /// processed.
    fn change_of(&self, topic: &str, input: &InputRecord) -> Result<InputRecord, DataFault> {
        let key_field = Field::key(topic);
        let value_field = Field::value(topic);
        let key = self.keys.decode(key_field, input.key.as_ref(), &input.headers)?;
        let decode = |bytes| self.values.decode(value_field, Some(bytes), &input.headers);
        let value = input.value.as_ref().map(decode).transpose()?;
        let timestamp_ms = match (self.time, &value) {
            (Some(time_of), Some(value)) => time_of(&key, value),
            _ => input.timestamp_ms,
        };
        let mut key_bytes = Vec::new();
        let has_key = self.keys.encode(key_field, &key, &mut key_bytes)?;
        let value_bytes = match &value {
            Some(value) if !self.values.is_null(value) => Some(encoded(&self.values, value_field, value)?),
            _ => None,
        };
        Ok(InputRecord {
            offset: input.offset,
            timestamp_ms,
            key: has_key.then(|| Bytes::from(key_bytes)),
            value: value_bytes.map(Bytes::from),
            ..InputRecord::default()
        })
    }
}
