//! Values in a storage: the time of expiry if the store has one, the timestamp, and the value as in the changelog.

use bytes::Bytes;

use super::Stamped;
use crate::application::Application;
use crate::fault::Fault;
use crate::plan::{StoreId, StorePlan};
use crate::record::Headers;
use crate::storage::{Batch, KEY_BYTES_MAX, View};

/// Maximum number of bytes before a value.
pub(crate) const PREFIX_BYTES_MAX: usize = 16;

pub(crate) fn change(
    batch: &mut Batch,
    plan: &StorePlan,
    key: &[u8],
    value: Option<&[u8]>,
    timestamp_ms: i64,
) {
    let timestamp = timestamp_ms.to_be_bytes();
    match (value, plan.expiry) {
        (Some(value), Some(_)) => batch.put(key, &[&plan.layout.time(key).to_be_bytes(), &timestamp, value]),
        (Some(value), None) => batch.put(key, &[&timestamp, value]),
        (None, _) => batch.delete(key),
    }
}

/// Decodes the value of a key. That of an index is `()`.
pub fn decode(
    application: &Application,
    store: StoreId,
    key: &[u8],
    stored: &Bytes,
) -> Result<Stamped, Fault> {
    let plan = application.store(store);
    let start = if plan.expiry.is_some() { 8 } else { 0 };
    let Some(timestamp) = stored.get(start..).and_then(<[u8]>::first_chunk) else {
        return Err(Fault::of_store(&plan.name, "a stored value is too short; delete the state directory"));
    };
    let timestamp_ms = i64::from_be_bytes(*timestamp);
    let bytes = stored.slice(start + 8..);
    if bytes.is_empty() && !plan.layout.logged_key(key, &mut Vec::new()) {
        return Ok((Box::new(()), timestamp_ms));
    }
    let value = plan.values.decode(application.topic_of_store(store), &bytes, &Headers::default());
    Ok((value.map_err(|fault| fault.in_store(&plan.name))?, timestamp_ms))
}

/// Reads and decodes a value, even if it has expired, and returns its encoded size too.
pub fn get(
    application: &Application,
    store: StoreId,
    view: &dyn View,
    key: &[u8],
) -> Result<Option<(Stamped, usize)>, Fault> {
    if key.len() > KEY_BYTES_MAX && !application.is_in_memory(store) {
        return Ok(None);
    }
    let stored = view.get(key).map_err(|cause| Fault::of_store(&application.store(store).name, cause))?;
    stored.map(|stored| Ok((decode(application, store, key, &stored)?, stored.len()))).transpose()
}
