//! The operators of foreign-key joins, and their nodes and topics.

use std::fmt;
use std::sync::Arc;

use klamm_streams_task::plan::{TopicId, TopicKind};

use super::formats::{PseudoTopics, Responses, Subscription, Subscriptions};
use super::left::{Left, Select};
use super::names::Names;
use super::right::Right;
use crate::data::codec::{Codec, Erased, Optional};
use crate::data::{Data, Store, Topic};
use crate::dsl::sink::Writing;
use crate::dsl::source::Reading;
use crate::dsl::stream::Stream;
use crate::dsl::table::handle::Table;
use crate::dsl::table::internal::add_topic;
use crate::dsl::table::stored::StoredTable;
use crate::graph::{Flow, NewStore};

/// The result of [`Table::join_foreign`]. Its rows are in no store yet, so it becomes a [`Table`] only with
/// [`store`](ForeignJoin::store).
///
/// ```
/// # use klamm_streams::*;
/// # const CITY_OF_USER: Topic<String, String> = Topic::new("city-of-user");
/// # const COUNTRY_OF_CITY: Topic<String, String> = Topic::new("country-of-city");
/// # const COUNTRY_OF_USER: Topic<String, String> = Topic::new("country-of-user");
/// # let app = Builder::new();
/// let (users, cities) = (app.table("users", &CITY_OF_USER), app.table("cities", &COUNTRY_OF_CITY));
/// let joined = users.join_foreign("user-city", cities, |_, city| city.clone());
/// joined.map(|(_, country)| country).to(&COUNTRY_OF_USER);
/// # let mut driver = TestDriver::new(app.build()?);
/// driver.send(&CITY_OF_USER, "ada", "Graz")?;
/// driver.send(&COUNTRY_OF_CITY, "Graz", "Austria")?;
/// assert_eq!(driver.take(&COUNTRY_OF_USER)?, [("ada".to_owned(), "Austria".to_owned())]);
/// # Ok::<(), BoxError>(())
/// ```
#[derive(Clone)]
#[must_use = "a join has no effect until it is written or stored"]
pub struct ForeignJoin<K, V> {
    changes: Stream<K, Option<V>>,
    keys: Codec<K>,
}

impl<K: Data, V: Data> Table<K, V> {
    /// The rows whose foreign key is in the other table, with its value. The result has the keys of this table, and follows the
    /// changes of both. They may have different numbers of partitions.
    ///
    /// `key` returns the key of a row in the other table, or an `Option` of it, and must always return the same for the same
    /// row. The join has the store `<name>-subscription-store`, and the topics
    /// `<application.id>-<name>-subscription-registration-topic` and `-subscription-response-topic`. To continue a join that
    /// has no name in Java, pass the name of its store, such as `KTABLE-FK-JOIN-SUBSCRIPTION-STATE-STORE-0000000010`.
    ///
    /// As in Java, **a value of the other table that has no bytes counts as missing**: an empty string, empty bytes or `()`.
    /// [`map`](Table::map) such values first. A window that expires while its row passes through the topics is not joined, so
    /// give its store a [`retention`](Store::retention), or [`store`](Table::store) the table.
    ///
    /// ```
    /// use klamm_streams::{Builder, Topic};
    ///
    /// const CITY_OF_USER: Topic<String, String> = Topic::new("city-of-user");
    /// const COUNTRY_OF_CITY: Topic<String, String> = Topic::new("country-of-city");
    /// const ADDRESSES: Topic<String, String> = Topic::new("addresses");
    ///
    /// let app = Builder::new();
    /// let (users, cities) = (app.table("users", &CITY_OF_USER), app.table("cities", &COUNTRY_OF_CITY));
    /// users
    ///     .join_foreign("user-city", cities, |_, city| city.clone())
    ///     .map(|(city, country)| format!("{city}, {country}"))
    ///     .to(&ADDRESSES);
    /// # app.build().unwrap();
    /// ```
    pub fn join_foreign<L: Data, W: Data, S: Into<Option<L>>>(
        self,
        name: &str,
        other: Table<L, W>,
        key: impl Fn(&K, &V) -> S + Send + Sync + 'static,
    ) -> ForeignJoin<K, (V, W)> {
        let select: Select<K, V, L> = Box::new(move |row, value| key(row, value).into());
        let ForeignJoin { changes, keys } = self.subscribing(name, &other, select, false);
        ForeignJoin { changes: changes.map(|row| row.and_then(|(left, right)| Some((left, right?)))), keys }
    }

    /// As [`Table::join_foreign`], but keeps the rows without a match. A value of the other table that has no bytes, such as an
    /// empty string, is `None` too.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CITY_OF_USER: Topic<String, String> = Topic::new("city-of-user");
    /// # const COUNTRY_OF_CITY: Topic<String, String> = Topic::new("country-of-city");
    /// # const COUNTRY_OF_USER: Topic<String, String> = Topic::new("country-of-user");
    /// # let app = Builder::new();
    /// let (users, cities) = (app.table("users", &CITY_OF_USER), app.table("cities", &COUNTRY_OF_CITY));
    /// users
    ///     .left_join_foreign("user-city", cities, |_, city| city.clone())
    ///     .map(|(_, country)| country.unwrap_or("unknown".to_owned()))
    ///     .to(&COUNTRY_OF_USER);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn left_join_foreign<L: Data, W: Data, S: Into<Option<L>>>(
        self,
        name: &str,
        other: Table<L, W>,
        key: impl Fn(&K, &V) -> S + Send + Sync + 'static,
    ) -> ForeignJoin<K, (V, Option<W>)> {
        self.subscribing(name, &other, Box::new(move |row, value| key(row, value).into()), true)
    }

    fn subscribing<L: Data, W: Data>(
        self,
        name: &str,
        other: &Table<L, W>,
        select: Select<K, V, L>,
        is_left_join: bool,
    ) -> ForeignJoin<K, (V, Option<W>)> {
        let graph = &self.flow.graph;
        let (keys, values) = self.codecs();
        assert!(
            graph.is_same(&other.flow.graph),
            "the inputs of the join {name} are from different builders"
        );
        let names = Names::of(name).map_err(|problem| graph.problem(problem)).unwrap_or_default();
        (self.require_old)();
        let topic = add_topic(graph, &names.subscriptions, &[self.flow.node]);
        let writing =
            Writing { keys: Arc::new(Optional(other.placed_keys(topic))), values: Arc::new(Subscriptions) };
        let subscriptions = Reading::new(writing.keys.clone(), writing.values.clone()).add(graph, topic);
        let right = other.responding(&names, &subscriptions, PseudoTopics(topic), keys.clone());
        let sources = graph.draft().sources_of(self.flow.node);
        graph.draft().placements.add_reply(right.topic, &sources);
        let responses = Reading::new(keys.clone(), right.writing.values.clone()).add(graph, right.topic);

        let flow: Flow<K, Option<(V, Option<W>)>> = responses.successor("join-foreign");
        let node = flow.node;
        let table = self.lookup;
        let output = flow.output.clone();
        let left =
            Arc::new(Left { node, is_left_join, select, table, keys: keys.clone(), values, topic, writing });
        let resolving = left.clone();
        self.flow.feed(move |context, record| left.changed(context, record));
        responses.feed(move |context, record| resolving.responded(context, record, &output));
        graph.draft().use_stores(flow.node, &self.stores);
        graph.draft().copartitioned.push((self.flow.node, responses.node));
        let flow = Flow { delay_ms: self.flow.delay_ms.max(other.flow.delay_ms), ..flow };
        ForeignJoin { changes: Stream { flow }, keys }
    }

    /// The format of keys in a topic whose records must reach the tasks that have these rows.
    fn placed_keys(&self, topic: TopicId) -> Codec<K> {
        let keys = self.codecs().0;
        let mut draft = self.flow.graph.draft();
        let sources = draft.sources_of(self.flow.node);
        draft.placements.keys_of_rows(topic, keys, &sources)
    }

    /// Adds the nodes in the tasks of the right table, which is this one.
    fn responding<P: Data>(
        &self,
        names: &Names,
        input: &Flow<Option<K>, Subscription>,
        pseudo_topics: PseudoTopics,
        primary_keys: Codec<P>,
    ) -> Arc<Right<P, K, V>> {
        let graph = &self.flow.graph;
        let (keys, values) = self.codecs();
        let node = input.successor_with::<_, _, (), ()>(&self.flow, "subscriptions").node;
        let topic = add_topic(graph, &names.responses, &[node]);
        let store = NewStore::key_value(&names.store, false);
        let store = NewStore { layout: Arc::new(Subscriptions), ..store };
        let mut draft = graph.draft();
        let subscriptions = draft.add_store(node, store, Arc::new(Erased(Arc::new(Subscriptions))));
        draft.use_stores(node, &self.stores);
        draft.copartitioned.push((self.flow.node, input.node));
        let writing = Writing { keys: primary_keys, values: Arc::new(Responses(values)) };
        let right = Arc::new(Right {
            table: self.lookup.clone(),
            keys,
            pseudo_topics,
            subscriptions,
            topic,
            writing,
        });
        let subscribed = right.clone();
        let changed = right.clone();
        input.feed(move |context, record| subscribed.subscribed(context, record));
        self.flow.feed(move |context, record| changed.changed(context, record));
        right
    }
}

impl<K: Clone + 'static, V: Clone + 'static> ForeignJoin<K, V> {
    /// Replaces each value, usually by one that has a format.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CITY_OF_USER: Topic<String, String> = Topic::new("city-of-user");
    /// # const COUNTRY_OF_CITY: Topic<String, String> = Topic::new("country-of-city");
    /// # const ADDRESSES: Topic<String, String> = Topic::new("addresses");
    /// # let app = Builder::new();
    /// # let (users, cities) = (app.table("users", &CITY_OF_USER), app.table("cities", &COUNTRY_OF_CITY));
    /// let joined = users.join_foreign("user-city", cities, |_, city| city.clone());
    /// joined.map(|(city, country)| format!("{city}, {country}")).to(&ADDRESSES);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn map<W: Clone + 'static>(self, map: impl Fn(V) -> W + Send + Sync + 'static) -> ForeignJoin<K, W> {
        ForeignJoin { changes: self.changes.map(move |value| value.map(&map)), keys: self.keys }
    }

    /// The updates as a stream; `None` is a deletion, possibly of a key that was not in the result.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CITY_OF_USER: Topic<String, String> = Topic::new("city-of-user");
    /// # const COUNTRY_OF_CITY: Topic<String, String> = Topic::new("country-of-city");
    /// # let app = Builder::new();
    /// # let (users, cities) = (app.table("users", &CITY_OF_USER), app.table("cities", &COUNTRY_OF_CITY));
    /// let joined = users.join_foreign("user-city", cities, |_, city| city.clone());
    /// joined.changes().for_each(|user, row| println!("{user}: {row:?}"));
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn changes(self) -> Stream<K, Option<V>> {
        self.changes
    }
}

impl<K: Data, V: Data> ForeignJoin<K, V> {
    /// Keeps the rows in a store.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CITY_OF_USER: Topic<String, String> = Topic::new("city-of-user");
    /// # const COUNTRY_OF_CITY: Topic<String, String> = Topic::new("country-of-city");
    /// # const RESIDENTS: Topic<String, i64> = Topic::new("residents");
    /// # let app = Builder::new();
    /// # let (users, cities) = (app.table("users", &CITY_OF_USER), app.table("cities", &COUNTRY_OF_CITY));
    /// let joined = users.join_foreign("user-city", cities, |_, city| city.clone());
    /// let countries = joined.map(|(_, country)| country).store("countries");
    /// countries.group_by(|_, country| (country, ())).count("residents").to(&RESIDENTS);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn store(self, store: impl Into<Store<K, V>>) -> Table<K, V> {
        let flow = self.changes.flow;
        StoredTable::of_records(&flow, flow.graph.plain_store(&store.into()), self.keys, flow.graph.codec())
    }

    /// Writes the updates to a topic. A deletion has a null value.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CITY_OF_USER: Topic<String, String> = Topic::new("city-of-user");
    /// # const COUNTRY_OF_CITY: Topic<String, String> = Topic::new("country-of-city");
    /// # const COUNTRY_OF_USER: Topic<String, String> = Topic::new("country-of-user");
    /// # let app = Builder::new();
    /// # let (users, cities) = (app.table("users", &CITY_OF_USER), app.table("cities", &COUNTRY_OF_CITY));
    /// let joined = users.join_foreign("user-city", cities, |_, city| city.clone());
    /// joined.map(|(_, country)| country).to(&COUNTRY_OF_USER);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn to(self, topic: &Topic<K, V>) {
        let flow = self.changes.flow;
        let (keys, values) = flow.graph.codecs_of(topic);
        let topic = flow.graph.draft().add_topic(topic.name(), TopicKind::External);
        Writing { keys, values: Arc::new(Optional(values)) }.add(&flow, topic);
    }
}

impl<K, V> fmt::Debug for ForeignJoin<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ForeignJoin").finish_non_exhaustive()
    }
}
