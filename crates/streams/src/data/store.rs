//! A store with the types of its keys and values.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;
use std::time::Duration;

/// The name and the options of a store. Its changelog is the topic `<application.id>-<name>-changelog`, so a store keeps its
/// state as long as it keeps its name.
///
/// Operators also accept a plain name. A constant gives processors and queries the types:
///
/// ```
/// use klamm_streams::{Builder, Store, Topic};
///
/// const CLICKS: Topic<String, ()> = Topic::new("clicks");
/// const COUNTS: Store<String, i64> = Store::new("counts").in_memory();
///
/// let app = Builder::new();
/// app.stream(&CLICKS).count(&COUNTS);
/// # app.build().unwrap();
/// ```
pub struct Store<K, V> {
    pub(crate) name: Cow<'static, str>,
    pub(crate) in_memory: bool,
    pub(crate) retention: Option<Duration>,
    /// Set by [`Store::restored_from_source`]. Only a table that reads a topic directly accepts it.
    pub(crate) without_changelog: bool,
    pub(crate) expiry: Option<Duration>,
    pub(crate) history: Option<Duration>,
    types: PhantomData<fn(K, V)>,
}

impl<K, V> Store<K, V> {
    /// A store on disk, with a changelog.
    pub const fn new(name: &'static str) -> Store<K, V> {
        Store::with_name(Cow::Borrowed(name))
    }

    /// As [`Store::new`], for a name that is known only at run time.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// let stores: [Store<String, i64>; 2] = ["eu", "us"].map(|region| Store::named(format!("counts-{region}")));
    /// ```
    pub fn named(name: impl Into<String>) -> Store<K, V> {
        Store::with_name(Cow::Owned(name.into()))
    }

    const fn with_name(name: Cow<'static, str>) -> Store<K, V> {
        Store {
            name,
            in_memory: false,
            retention: None,
            without_changelog: false,
            expiry: None,
            history: None,
            types: PhantomData,
        }
    }

    /// The name.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// assert_eq!(Store::<String, i64>::new("counts").name(), "counts");
    /// ```
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Keeps the state in memory. It is restored from the whole changelog at each start.
    pub const fn in_memory(mut self) -> Store<K, V> {
        self.in_memory = true;
        self
    }

    /// Keeps windows or sessions for queries after they have closed. The time counts from the start of a window, or the end of
    /// a session, and must be at least its size or gap plus its grace.
    pub const fn retention(mut self, retention: Duration) -> Store<K, V> {
        self.retention = Some(retention);
        self
    }

    /// Deletes a key once this much record time has passed since its value was written. It applies to tables,
    /// to aggregations of streams without windows, and to the stores of processors.
    ///
    /// The deletion is written to the changelog, and a table forwards it with the time of the expiry. Only the
    /// records that fill the store move its time. The [guide](crate::guide::operators#stores-with-expiry) says
    /// what holds for records out of order.
    pub const fn expire_after(mut self, lifetime: Duration) -> Store<K, V> {
        self.expiry = Some(lifetime);
        self
    }

    /// Keeps the earlier values of each key for this much record time (Java:
    /// `Stores.persistentVersionedKeyValueStore`).
    ///
    /// A key then has the value with the latest time, in whichever order the records arrive, and a stream joins
    /// the value that was valid at the time of its record. Changes that are older than the history are dropped
    /// and counted as late. The store has no cache, so a table forwards each change.
    pub const fn versioned(mut self, history: Duration) -> Store<K, V> {
        self.history = Some(history);
        self
    }

    /// Whether it has an expiry or versions.
    pub(crate) fn is_timed(&self) -> bool {
        self.expiry.is_some() || self.history.is_some()
    }

    /// For [`Builder::table`](crate::Builder::table): writes no changelog, and restores the table from its input topic, which
    /// should be compacted. Java does this with `topology.optimization=all`.
    pub const fn restored_from_source(mut self) -> Store<K, V> {
        self.without_changelog = true;
        self
    }
}

impl<K, V> From<&Store<K, V>> for Store<K, V> {
    fn from(store: &Store<K, V>) -> Store<K, V> {
        Store { name: store.name.clone(), ..*store }
    }
}

impl<K, V> From<&str> for Store<K, V> {
    fn from(name: &str) -> Store<K, V> {
        Store::named(name)
    }
}

impl<K, V> From<String> for Store<K, V> {
    fn from(name: String) -> Store<K, V> {
        Store::named(name)
    }
}

impl<K, V> Clone for Store<K, V> {
    fn clone(&self) -> Store<K, V> {
        self.into()
    }
}

impl<K, V> fmt::Debug for Store<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Store").field(&self.name).finish()
    }
}
