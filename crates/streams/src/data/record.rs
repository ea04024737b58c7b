//! A record between two operators.

use klamm_streams_task::Headers;

/// A key and a value with their time and headers.
///
/// ```
/// let mut record = klamm_streams::Record::new("truck-7", 83, 1_700_000_000_000);
/// record.headers.push("unit", b"km/h");
/// assert_eq!(record.with_value(83.0).headers.get("unit"), Some(&b"km/h"[..]));
/// ```
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Record<K, V> {
    /// The key.
    pub key: K,
    /// The value.
    pub value: V,
    /// The time of the event in ms since 1970, which becomes the timestamp in a topic.
    pub timestamp_ms: i64,
    /// The headers. Operators pass on those of the record that has caused a result.
    pub headers: Headers,
}

impl<K, V> Record<K, V> {
    /// A record without headers.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// let record = Record::new("truck-7", 83, 1000);
    /// assert_eq!((record.key, record.value, record.timestamp_ms), ("truck-7", 83, 1000));
    /// ```
    pub fn new(key: K, value: V, timestamp_ms: i64) -> Record<K, V> {
        Record { key, value, timestamp_ms, headers: Headers::default() }
    }

    /// The same record with another key.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// assert_eq!(Record::new("truck-7", 83, 1000).with_key(7), Record::new(7, 83, 1000));
    /// ```
    pub fn with_key<L>(self, key: L) -> Record<L, V> {
        Record { key, value: self.value, timestamp_ms: self.timestamp_ms, headers: self.headers }
    }

    /// The same record with another value.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// assert_eq!(Record::new(7, 83, 1000).with_value("fast"), Record::new(7, "fast", 1000));
    /// ```
    pub fn with_value<W>(self, value: W) -> Record<K, W> {
        let (record, _) = self.split();
        record.join(value)
    }

    /// Takes the value out of the record, so that an operator can consume it. [`Record::join`] puts the
    /// result back.
    pub(crate) fn split(self) -> (Record<K, ()>, V) {
        let Record { key, value, timestamp_ms, headers } = self;
        (Record { key, value: (), timestamp_ms, headers }, value)
    }
}

impl<K> Record<K, ()> {
    /// Puts a value into a record whose value [`Record::split`] has taken.
    pub(crate) fn join<V>(self, value: V) -> Record<K, V> {
        Record { key: self.key, value, timestamp_ms: self.timestamp_ms, headers: self.headers }
    }
}
