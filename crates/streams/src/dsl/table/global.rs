//! Tables of which each instance has a whole copy, and their joins (Kafka: `GlobalKTable`, `KStreamGlobalKTableJoin`).

use std::fmt;

use klamm_streams_task::context::Dropped;

use super::handle::JoinType;
use super::stored::StoredTable;
use crate::data::codec::{Codec, typed_box};
use crate::dsl::stream::Stream;
use crate::graph::{EncodedKey, Flow, Graph, NewStore, TypedStore};

/// A table with all partitions of its topic in each instance, from [`Builder::global_table`](crate::Builder::global_table). A
/// stream can join it by any key, without a repartition topic.
///
/// It is updated independently of the tasks, so a join finds its latest known value whatever the times of the records are.
///
/// ```
/// # use klamm_streams::*;
/// # const COUNTRIES: Topic<String, String> = Topic::new("countries");
/// # const VISITS: Topic<(), String> = Topic::new("visits");
/// # const NAMED: Topic<(), String> = Topic::new("named");
/// # let app = Builder::new();
/// let countries = app.global_table("countries", &COUNTRIES);
/// app.stream(&VISITS).join_global(&countries, |_, code| code.clone()).map(|(_, name)| name).to(&NAMED);
/// # let mut driver = TestDriver::new(app.build()?);
/// driver.send(&COUNTRIES, "AT", "Austria")?;
/// driver.send(&VISITS, (), "AT")?;
/// assert_eq!(driver.take(&NAMED)?, [((), "Austria".to_owned())]);
/// # Ok::<(), BoxError>(())
/// ```
#[derive(Clone)]
pub struct GlobalTable<K, V> {
    graph: Graph,
    store: TypedStore<K, V>,
}

impl<K: Clone + 'static, V: Clone + 'static> GlobalTable<K, V> {
    pub(crate) fn add(input: &Flow<K, Option<V>>, store: NewStore, keys: Codec<K>, values: Codec<V>) -> Self {
        let (stored, _) = StoredTable::add(input.successor("global-table"), store, keys, values);
        let store = stored.store.clone();
        stored.fill_from(input);
        GlobalTable { graph: input.graph.clone(), store }
    }
}

/// `key` returns the key in the table, or an `Option` of it. A result keeps the key and time of its record. As in
/// [`Stream::join_table`], a value `None` is joined like any other.
impl<K: Clone + 'static, V: Clone + 'static> Stream<K, V> {
    /// The records for which the table has a value. Those for which `key` returns `None` are dropped and counted.
    ///
    /// ```
    /// use klamm_streams::{Builder, Topic};
    ///
    /// const COUNTRIES: Topic<String, String> = Topic::new("countries");
    /// const VISITS: Topic<(), String> = Topic::new("visits");
    /// const NAMED: Topic<(), String> = Topic::new("named-visits");
    ///
    /// let app = Builder::new();
    /// let countries = app.global_table("countries", &COUNTRIES);
    /// app.stream(&VISITS).join_global(&countries, |_, code| code.clone()).map(|(_, name)| name).to(&NAMED);
    /// # app.build().unwrap();
    /// ```
    pub fn join_global<L: 'static, W: Clone + 'static, S: Into<Option<L>>>(
        self,
        table: &GlobalTable<L, W>,
        key: impl Fn(&K, &V) -> S + Send + Sync + 'static,
    ) -> Stream<K, (V, W)> {
        self.add_global_join(table, key, JoinType::Inner, |value, found| Some((value, found?)))
    }

    /// All records, with the table's value if it has one.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const COUNTRIES: Topic<String, String> = Topic::new("countries");
    /// # const VISITS: Topic<(), String> = Topic::new("visits");
    /// # const NAMED: Topic<(), String> = Topic::new("named");
    /// # let app = Builder::new();
    /// let countries = app.global_table("countries", &COUNTRIES);
    /// let visits = app.stream(&VISITS).left_join_global(&countries, |_, code| code.clone());
    /// visits.map(|(code, name)| name.unwrap_or(code)).to(&NAMED);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn left_join_global<L: 'static, W: Clone + 'static, S: Into<Option<L>>>(
        self,
        table: &GlobalTable<L, W>,
        key: impl Fn(&K, &V) -> S + Send + Sync + 'static,
    ) -> Stream<K, (V, Option<W>)> {
        self.add_global_join(table, key, JoinType::Left, |value, found| Some((value, found)))
    }

    fn add_global_join<L: 'static, W: Clone + 'static, S: Into<Option<L>>, R: Clone + 'static>(
        self,
        table: &GlobalTable<L, W>,
        select: impl Fn(&K, &V) -> S + Send + Sync + 'static,
        join_type: JoinType,
        combine: fn(V, Option<W>) -> Option<R>,
    ) -> Stream<K, R> {
        let is_left = join_type == JoinType::Left;
        let label = if is_left { "left-join-global" } else { "join-global" };
        let store = table.store.clone();
        assert!(self.flow.graph.is_same(&table.graph), "the inputs of {label} are from different builders");
        let flow: Flow<K, R> = self.flow.then(label, move |context, record, output| {
            let (record, value) = record.split();
            let key: Option<L> = select(&record.key, &value).into();
            let key = match key {
                Some(key) => store.key(context, &key)?,
                None => EncodedKey::Null,
            };
            let found = match key {
                EncodedKey::Bytes(key) => {
                    let found = context.global(store.id, &key)?;
                    found.map(|(value, _)| *typed_box::<W>(value))
                }
                EncodedKey::Null if is_left => None,
                EncodedKey::Null => {
                    context.drop_record(Dropped::Null);
                    return Ok(());
                }
                EncodedKey::Skipped => return Ok(()),
            };
            let Some(joined) = combine(value, found) else { return Ok(()) };
            output.forward(context, record.join(joined))
        });
        if is_left {
            flow.graph.draft().keep_null_keys(flow.node);
        }
        Stream { flow }
    }
}

impl<K, V> fmt::Debug for GlobalTable<K, V> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("GlobalTable").finish_non_exhaustive()
    }
}
