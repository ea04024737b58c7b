//! A topic with the types of its keys and values.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use klamm_client::{Deserializer, Serializer};

use super::codec::Codec;
use super::format::{Data, Formats};
use super::serializers::Serializers;

/// The name of an input or output topic, and the types of its keys and values.
///
/// ```
/// use klamm_streams::Topic;
///
/// const LINES: Topic<(), String> = Topic::new("lines");
/// const COUNTS: Topic<String, i64> = Topic::new("word-counts");
/// ```
#[derive(Clone)]
pub struct Topic<K, V> {
    name: Cow<'static, str>,
    /// The format that [`Topic::keys`] has set. With `None`, the keys have the format of their type.
    pub(crate) keys: Option<Codec<K>>,
    /// The format that [`Topic::values`] has set. With `None`, the values have the format of their type.
    values: Option<Codec<V>>,
    pub(crate) time: Option<fn(&K, &V) -> i64>,
}

impl<K: Data, V: Data> Topic<K, V> {
    /// A topic with the formats of its types.
    pub const fn new(name: &'static str) -> Topic<K, V> {
        Topic { name: Cow::Borrowed(name), keys: None, values: None, time: None }
    }

    /// As [`Topic::new`], for a name that is known only at run time.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// let topics: [Topic<String, i64>; 2] = ["eu", "us"].map(|region| Topic::named(format!("prices-{region}")));
    /// ```
    pub fn named(name: impl Into<String>) -> Topic<K, V> {
        Topic { name: Cow::Owned(name.into()), keys: None, values: None, time: None }
    }

    /// The name in the cluster.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// assert_eq!(Topic::<String, i64>::new("prices").name(), "prices");
    /// ```
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Takes the time of an input record from its contents, in ms since 1970, instead of its timestamp. A deletion in a table
    /// has no value, and keeps its timestamp.
    ///
    /// ```
    /// const VISITS: klamm_streams::Topic<String, i64> = klamm_streams::Topic::new("visits").time(|_, seconds| seconds * 1000);
    /// ```
    pub const fn time(mut self, time: fn(&K, &V) -> i64) -> Topic<K, V> {
        self.time = Some(time);
        self
    }

    /// Uses these serializers for the keys of this topic and of a table that reads it. Aggregations and repartition topics keep the
    /// format of the type. Other bytes have other partitions, so for keys that are joined, use
    /// [`Builder::format`](crate::Builder::format).
    ///
    /// ```
    /// # use klamm_streams::*;
    /// let ids_as_text: Topic<i64, String> = Topic::new("names").keys(Json, Json);
    /// ```
    pub fn keys(self, serializer: impl Serializer<K>, deserializer: impl Deserializer<K>) -> Topic<K, V> {
        Topic { keys: Some(Arc::new(Serializers { serializer, deserializer })), ..self }
    }

    /// As [`Topic::keys`], for values. [`Builder::format`](crate::Builder::format) also covers stores and internal topics.
    ///
    /// ```
    /// use klamm_streams::{Json, Topic};
    ///
    /// let counts_as_text: Topic<String, i64> = Topic::new("counts").values(Json, Json);
    /// ```
    pub fn values(self, serializer: impl Serializer<V>, deserializer: impl Deserializer<V>) -> Topic<K, V> {
        Topic { values: Some(Arc::new(Serializers { serializer, deserializer })), ..self }
    }

    pub(crate) fn key_codec(&self, formats: &Formats) -> Result<Codec<K>, String> {
        match &self.keys {
            Some(codec) => Ok(codec.clone()),
            None => formats.codec(),
        }
    }

    pub(crate) fn value_codec(&self, formats: &Formats) -> Result<Codec<V>, String> {
        match &self.values {
            Some(codec) => Ok(codec.clone()),
            None => formats.codec(),
        }
    }
}

impl<K, V> fmt::Debug for Topic<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Topic").field(&self.name).finish()
    }
}
