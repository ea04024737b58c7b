//! Checks whether a record that another program has written suits the formats of a topology.

use std::sync::Arc;

use klamm_streams_task::{DataFault, InputRecord};

use super::codec::{Codec, Field};

/// Takes the name of a topic and one of its records.
pub type Probe = Arc<dyn Fn(&str, &InputRecord) -> Result<(), DataFault> + Send + Sync>;

/// A key must be written as it was read: other bytes have another partition and another entry in a store.
pub fn keys<K: 'static>(codec: Codec<K>, allows_null: bool) -> Probe {
    Arc::new(move |topic, record| {
        if allows_null && record.key.is_none() {
            return Ok(());
        }
        let field = Field::key(topic);
        let mut written = Vec::new();
        let key = codec.decode(field, record.key.as_ref(), &record.headers)?;
        let is_written = codec.encode(field, &key, &mut written)?;
        compare(record.key.as_deref().filter(|_| is_written), &written)
    })
}

fn compare(read: Option<&[u8]>, written: &[u8]) -> Result<(), DataFault> {
    let shown = |key: &[u8]| key[..key.len().min(100)].escape_ascii().to_string();
    match read {
        Some(read) if read != written => Err(DataFault::bad(format!(
            "the key {} would be written as {}, which has another partition and other state",
            shown(read),
            shown(written)
        ))),
        _ => Ok(()),
    }
}

pub fn values<V: 'static>(codec: Codec<V>) -> Probe {
    Arc::new(move |topic, record| {
        codec.decode(Field::value(topic), record.value.as_ref(), &record.headers).map(drop)
    })
}
