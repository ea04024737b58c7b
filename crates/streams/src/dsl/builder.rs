//! The start of a topology: its input topics.

use std::fmt;
use std::sync::Arc;

use klamm_client::{Deserializer, Serializer};
use klamm_streams_task::plan::{StoreLog, TopicId, TopicKind};

use super::source::{Reading, Time};
use super::stream::Stream;
use super::table::{GlobalTable, Reread, StoredTable, Table};
use crate::data::codec::Optional;
use crate::data::{Data, Store, Topic};
use crate::error::Result;
use crate::graph::{Flow, Graph, NewStore, Topology};

/// Builds a topology from streams and tables. An operator panics if its inputs are from different builders, or if it is added
/// after [`Builder::build`].
///
/// ```
/// use klamm_streams::{Builder, Topic};
///
/// const LINES: Topic<(), String> = Topic::new("lines");
/// const COUNTS: Topic<String, i64> = Topic::new("word-counts");
///
/// let app = Builder::new();
/// app.stream(&LINES)
///     .flat_map(|line| line.split_whitespace().map(str::to_lowercase).collect::<Vec<_>>())
///     .key_by(|word| word.clone())
///     .count("counts")
///     .to(&COUNTS);
/// let topology = app.build()?;
/// # Ok::<(), klamm_streams::Error>(())
/// ```
pub struct Builder {
    pub(crate) graph: Graph,
}

impl Builder {
    /// A builder without inputs.
    ///
    /// ```
    /// let app = klamm_streams::Builder::new();
    /// assert!(app.build().is_err(), "a topology needs an input");
    /// ```
    pub fn new() -> Builder {
        Builder { graph: Graph::new() }
    }

    /// Uses these serializers for a type in all topics and stores, in place of its [`Data::Format`].
    ///
    /// ```
    /// use klamm_streams::{Builder, Json};
    ///
    /// let app = Builder::new().format::<i64>(Json, Json);
    /// ```
    #[must_use]
    pub fn format<T: Data>(
        self,
        serializer: impl Serializer<T>,
        deserializer: impl Deserializer<T>,
    ) -> Builder {
        let mut draft = self.graph.draft();
        if !draft.plan.nodes.is_empty() {
            draft.problems.push("Builder::format must come before the first stream or table".to_owned());
        }
        draft.formats.add(serializer, deserializer);
        drop(draft);
        self
    }

    /// Reads a topic as a stream of events.
    ///
    /// ```
    /// # use klamm_streams::{Builder, Topic};
    /// const CLICKS: Topic<String, ()> = Topic::new("clicks");
    ///
    /// let app = Builder::new();
    /// app.stream(&CLICKS).count("clicks-per-page");
    /// ```
    pub fn stream<K: Data, V: Data>(&self, topic: &Topic<K, V>) -> Stream<K, V> {
        let (keys, values) = self.graph.codecs_of(topic);
        let time =
            topic.time.map(|time| Box::new(move |key: &K, value: &V| Some(time(key, value))) as Time<K, V>);
        Stream {
            flow: Reading { time, ..Reading::new(keys, values) }
                .add(&self.graph, self.external(topic.name())),
        }
    }

    /// Reads a topic as a table. A later record replaces the value of its key, even if its time is earlier, and a null value
    /// deletes the key. Records with a null key are dropped and counted.
    ///
    /// ```
    /// # use klamm_streams::{Builder, Store, TestDriver, Topic};
    /// const PRICES: Topic<String, i64> = Topic::new("prices");
    /// # let app = Builder::new();
    /// const LATEST: Store<String, i64> = Store::new("latest");
    /// app.table(&LATEST, &PRICES);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&PRICES, "tea", 300)?;
    /// driver.send(&PRICES, "tea", 320)?;
    /// assert_eq!(driver.read(&LATEST)?.get(&"tea".to_owned())?.value, Some(320));
    /// # Ok::<(), klamm_streams::BoxError>(())
    /// ```
    pub fn table<K: Data, V: Data>(&self, store: impl Into<Store<K, V>>, topic: &Topic<K, V>) -> Table<K, V> {
        let mut store = store.into();
        let log = std::mem::take(&mut store.without_changelog)
            .then(|| StoreLog::Source(self.external(topic.name())));
        let (keys, values) = self.graph.codecs_of(topic);
        let input = self.updates(topic);
        let mut store = NewStore { log, ..self.graph.plain_store(&store) };
        if log.is_some() {
            store.layout = Arc::new(Reread { keys: keys.clone(), values: values.clone(), time: topic.time });
        }
        StoredTable::of_records(&input, store, keys, values)
    }

    /// As [`Builder::table`], but each instance reads all partitions, and has read them to their end before its tasks start. The
    /// topic should be compacted: there is no changelog. Processors can read the store by key without naming it.
    ///
    /// ```
    /// # use klamm_streams::{Builder, Topic};
    /// const PRICES: Topic<String, i64> = Topic::new("prices");
    /// const ORDERS: Topic<i64, String> = Topic::new("orders");
    ///
    /// let app = Builder::new();
    /// let prices = app.global_table("prices", &PRICES);
    /// let priced = app.stream(&ORDERS).join_global(&prices, |_, product| product.clone());
    /// ```
    pub fn global_table<K: Data, V: Data>(
        &self,
        store: impl Into<Store<K, V>>,
        topic: &Topic<K, V>,
    ) -> GlobalTable<K, V> {
        let mut store = store.into();
        store.without_changelog = false;
        let log = Some(StoreLog::Global(self.external(topic.name())));
        let (keys, values) = self.graph.codecs_of(topic);
        GlobalTable::add(
            &self.updates(topic),
            NewStore { log, ..self.graph.plain_store(&store) },
            keys,
            values,
        )
    }

    /// Returns the topology, or all mistakes in it. Its streams and tables cannot be used afterwards.
    ///
    /// ```
    /// # use klamm_streams::{Builder, Topic};
    /// const CLICKS: Topic<String, ()> = Topic::new("clicks");
    ///
    /// let app = Builder::new();
    /// app.stream(&CLICKS).count("first");
    /// app.stream(&CLICKS).count("second");
    /// assert!(app.build().unwrap_err().to_string().contains("topic clicks is read twice"));
    /// ```
    pub fn build(self) -> Result<Topology> {
        Topology::of(self.graph.finish())
    }

    /// The records of a table's topic.
    pub(crate) fn updates<K: Data, V: Data>(&self, topic: &Topic<K, V>) -> Flow<K, Option<V>> {
        let (keys, values) = self.graph.codecs_of(topic);
        let time = topic.time.map(|time| {
            Box::new(move |key: &K, value: &Option<V>| Some(time(key, value.as_ref()?))) as Time<K, Option<V>>
        });
        let reading = Reading { keys, values: Arc::new(Optional(values)), time, drops_null_keys: true };
        reading.add(&self.graph, self.external(topic.name()))
    }

    pub(crate) fn external(&self, name: &str) -> TopicId {
        self.graph.draft().add_topic(name, TopicKind::External)
    }
}

impl Default for Builder {
    fn default() -> Builder {
        Builder::new()
    }
}

impl fmt::Debug for Builder {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Builder").finish_non_exhaustive()
    }
}
