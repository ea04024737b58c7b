//! Turns the engine's records into those of the application.

use std::sync::Arc;

use bytes::Bytes;
use klamm_client_core::consumer::{ConsumedRecord, TimestampType};

use crate::error::{BoxError, Error, ErrorKind};
use crate::extensions::interceptor::Interceptor;
use crate::record::{ConsumerRecord, Header};
use crate::serialize::{Deserializer, Origin};

/// # Errors
/// A deserializer has failed; the record is returned with the error.
#[inline]
pub fn convert<K: 'static, V: 'static>(
    raw: ConsumedRecord,
    keys: &dyn Deserializer<K>,
    values: &dyn Deserializer<V>,
) -> Result<ConsumerRecord<K, V>, Box<(ConsumedRecord, Error)>> {
    let origin = |is_key| Origin { topic: &raw.partition.topic, is_key, headers: &raw.headers };
    let key = match raw.key.as_ref().map(|key| keys.deserialize_from(&origin(true), key)).transpose() {
        Ok(key) => key,
        Err(cause) => return Err(failed(raw, "key", cause)),
    };
    match raw.value.as_ref().map(|value| values.deserialize_from(&origin(false), value)).transpose() {
        Ok(value) => Ok(with(raw, key, value)),
        Err(cause) => Err(failed(raw, "value", cause)),
    }
}

/// Headers are copied, so that only keys and values of the type [`Bytes`] can keep a response in memory.
#[inline]
fn with<K, V>(raw: ConsumedRecord, key: Option<K>, value: Option<V>) -> ConsumerRecord<K, V> {
    let header = |(key, value): &(Bytes, Option<Bytes>)| Header {
        key: String::from_utf8_lossy(key).into_owned(),
        value: value.as_deref().map(Bytes::copy_from_slice),
    };
    ConsumerRecord {
        partition: raw.partition,
        offset: raw.offset,
        timestamp_ms: raw.timestamp_ms,
        has_log_append_time: raw.timestamp_type == Some(TimestampType::LogAppendTime),
        key,
        value,
        delivery_count: None,
        headers: raw.headers.iter().map(header).collect(),
    }
}

#[cold]
fn failed(raw: ConsumedRecord, part: &str, cause: BoxError) -> Box<(ConsumedRecord, Error)> {
    let doing = format_args!("cannot deserialize the {part} at offset {} of {}", raw.offset, raw.partition);
    let error = Error::of_serializer(ErrorKind::Deserialization, doing, cause)
        .at(&raw.partition)
        .at_offset(raw.offset);
    Box::new((raw, error))
}

/// As [`convert`], after the interceptors. `waiting` keeps their result for a record whose schema is being looked up, so that
/// they see it once.
pub fn convert_intercepted<K: 'static, V: 'static>(
    raw: ConsumedRecord,
    keys: &dyn Deserializer<K>,
    values: &dyn Deserializer<V>,
    interceptors: &[Arc<dyn Interceptor>],
    waiting: &mut Option<Box<[ConsumedRecord; 2]>>,
) -> Result<ConsumerRecord<K, V>, Box<(ConsumedRecord, Error)>> {
    let changed = match waiting.take_if(|kept| kept[0] == raw).map(|kept| *kept) {
        Some([_, changed]) => changed,
        None => intercept(raw.clone(), interceptors),
    };
    convert(changed, keys, values).map_err(|failed| {
        let (changed, error) = *failed;
        if error.has_lookup() {
            *waiting = Some(Box::new([raw.clone(), changed]));
        }
        Box::new((raw, error))
    })
}

/// The record after the changes of the interceptors.
fn intercept(mut raw: ConsumedRecord, interceptors: &[Arc<dyn Interceptor>]) -> ConsumedRecord {
    let key = raw.key.take();
    let value = raw.value.take();
    let timestamp_type = raw.timestamp_type;
    let leader_epoch = raw.leader_epoch;
    let mut record = with(raw, key, value);
    interceptors.iter().for_each(|interceptor| interceptor.on_consume(&mut record));
    let ConsumerRecord { partition, offset, timestamp_ms, key, value, headers, .. } = record;
    let headers = headers.into_iter().map(|header| (header.key.into(), header.value)).collect();
    ConsumedRecord { partition, offset, timestamp_type, timestamp_ms, leader_epoch, key, value, headers }
}
