//! Records as they are read, and their headers.

use std::sync::Arc;

use bytes::Bytes;

/// The headers of a record, in their order. Several may have the same name. A clone shares them until one is
/// changed.
///
/// ```
/// # use klamm_streams_task::Headers;
/// let mut headers = Headers::default();
/// headers.push("unit", b"km/h");
/// let mut changed = headers.clone();
/// changed.remove("unit");
/// assert!(headers.get("unit").is_some() && changed.get("unit").is_none());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Headers(Option<Arc<Vec<Header>>>);

/// A name and a value. Brokers do not check that names are UTF-8.
pub type Header = (Bytes, Option<Bytes>);

impl Headers {
    /// The value of the last header with this name, unless it is null.
    ///
    /// ```
    /// # let mut headers = klamm_streams_task::Headers::default();
    /// headers.push("hop", b"paris");
    /// headers.push("hop", b"rome");
    /// assert_eq!(headers.get("hop"), Some(&b"rome"[..]));
    /// ```
    pub fn get(&self, name: &str) -> Option<&[u8]> {
        let (_, value) = self.as_slice().iter().rfind(|(key, _)| key == name.as_bytes())?;
        value.as_deref()
    }

    /// Adds a header after the others.
    ///
    /// ```
    /// # let mut headers = klamm_streams_task::Headers::default();
    /// headers.push("attempt", &2_i32.to_be_bytes());
    /// ```
    pub fn push(&mut self, name: &str, value: &[u8]) {
        let header = (Bytes::copy_from_slice(name.as_bytes()), Some(Bytes::copy_from_slice(value)));
        Arc::make_mut(self.0.get_or_insert_default()).push(header);
    }

    /// Removes all headers with this name.
    ///
    /// ```
    /// # let mut headers = klamm_streams_task::Headers::default();
    /// headers.push("token", b"secret");
    /// headers.remove("token");
    /// assert!(headers.as_slice().is_empty());
    /// ```
    pub fn remove(&mut self, name: &str) {
        let others = self.as_slice().iter().filter(|(key, _)| key != name.as_bytes());
        *self = others.cloned().collect::<Vec<_>>().into();
    }

    /// All names and values; `None` is Kafka's null.
    ///
    /// ```
    /// # let mut headers = klamm_streams_task::Headers::default();
    /// headers.push("unit", b"km/h");
    /// for (name, value) in headers.as_slice() {
    ///     println!("{name:?}: {value:?}");
    /// }
    /// ```
    pub fn as_slice(&self) -> &[(Bytes, Option<Bytes>)] {
        self.0.as_deref().map_or(&[], Vec::as_slice)
    }
}

impl From<Vec<(Bytes, Option<Bytes>)>> for Headers {
    fn from(headers: Vec<Header>) -> Headers {
        // No headers are always `None`, so they need no allocation and compare equal.
        if headers.is_empty() { Headers(None) } else { Headers(Some(Arc::new(headers))) }
    }
}

/// A record of an input topic or a changelog.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct InputRecord {
    pub offset: i64,
    pub timestamp_ms: i64,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Headers,
}

impl InputRecord {
    /// Number of bytes in the key and the value.
    pub fn size(&self) -> usize {
        self.key.as_ref().map_or(0, Bytes::len) + self.value.as_ref().map_or(0, Bytes::len)
    }
}
