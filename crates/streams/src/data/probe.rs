//! Checks whether a record that another program has written suits the formats of a topology.

use std::sync::Arc;

use klamm_streams_task::{DataFault, InputRecord};

use super::codec::{Codec, Field};

/// Maximum number of bytes of a key that a message shows.
const SHOWN_BYTES_MAX: usize = 100;

/// A check that `Streams::check` applies to sample records. It takes the name of a topic and one of its
/// records.
pub type Probe = Arc<dyn Fn(&str, &InputRecord) -> Result<(), DataFault> + Send + Sync>;

/// Checks all keys, including null.
pub fn keys<K: 'static>(codec: Codec<K>) -> Probe {
    Arc::new(move |topic, record| check_key(&codec, topic, record))
}

/// As [`keys`], but accepts a null key even if `K` cannot be null.
pub fn non_null_keys<K: 'static>(codec: Codec<K>) -> Probe {
    Arc::new(move |topic, record| {
        if record.key.is_none() {
            return Ok(());
        }
        check_key(&codec, topic, record)
    })
}

/// A key must be written as it was read: other bytes have another partition and another entry in a store.
fn check_key<K>(codec: &Codec<K>, topic: &str, record: &InputRecord) -> Result<(), DataFault> {
    let field = Field::key(topic);
    let key = codec.decode(field, record.key.as_ref(), &record.headers)?;
    let mut written = Vec::new();
    let is_written = codec.encode(field, &key, &mut written)?;
    let Some(read) = record.key.as_deref() else { return Ok(()) };
    if !is_written || read == written.as_slice() {
        return Ok(());
    }
    Err(DataFault::bad(format!(
        "the key {} would be written as {}, which has another partition and other state",
        printable(read),
        printable(&written)
    )))
}

fn printable(key: &[u8]) -> String {
    let shown = &key[..key.len().min(SHOWN_BYTES_MAX)];
    shown.escape_ascii().to_string()
}

/// Checks that values can be decoded.
pub fn values<V: 'static>(codec: Codec<V>) -> Probe {
    Arc::new(move |topic, record| {
        codec.decode(Field::value(topic), record.value.as_ref(), &record.headers).map(drop)
    })
}
