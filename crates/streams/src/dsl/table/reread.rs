//! The layout of a table that is restored from its input.

use klamm_streams_task::plan::{KeyValueLayout, Layout};
use klamm_streams_task::{DataFault, InputRecord};

use crate::data::codec::{Codec, Field};

pub struct Reread<K, V> {
    pub keys: Codec<K>,
    pub values: Codec<V>,
    pub time: Option<fn(&K, &V) -> i64>,
}

impl<K, V> Layout for Reread<K, V> {
    fn name(&self) -> &'static str {
        KeyValueLayout.name()
    }

    /// The producer may have written other bytes than the formats do, as with spaces in JSON.
    fn change_of(&self, topic: &str, input: &InputRecord) -> Result<InputRecord, DataFault> {
        let key_field = Field::key(topic);
        let value_field = Field::value(topic);
        let key = self.keys.decode(key_field, input.key.as_ref(), &input.headers)?;
        let decode = |bytes| self.values.decode(value_field, Some(bytes), &input.headers);
        let value = input.value.as_ref().map(decode).transpose()?;
        let time = self.time.zip(value.as_ref()).map(|(time, value)| time(&key, value));
        let mut key_bytes = Vec::new();
        let mut value_bytes = Vec::new();
        let has_key = self.keys.encode(key_field, &key, &mut key_bytes)?;
        let value = value.filter(|value| !self.values.is_null(value));
        let encoded =
            value.map(|value| self.values.encode(value_field, &value, &mut value_bytes)).transpose()?;
        Ok(InputRecord {
            offset: input.offset,
            timestamp_ms: time.unwrap_or(input.timestamp_ms),
            key: has_key.then(|| key_bytes.into()),
            value: encoded.map(|_| value_bytes.into()),
            ..InputRecord::default()
        })
    }
}
