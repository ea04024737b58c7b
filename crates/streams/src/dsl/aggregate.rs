//! Aggregations of a stream by its keys (Kafka: `KStreamAggregate`, `KStreamReduce`).

use klamm_streams_task::context::Dropped;

use super::stream::Stream;
use super::table::{StoredTable, Table};
use crate::data::{Data, Store};

/// Records with a null key or value are dropped and counted. A result has the largest time of its records.
// The bounds are on the functions, because the compiler then explains a missing format.
impl<K, V> Stream<K, V> {
    /// The number of records of each key.
    ///
    /// ```
    /// # use klamm_streams::{Builder, TestDriver, Topic};
    /// const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&CLICKS, "home", ())?;
    /// driver.send(&CLICKS, "home", ())?;
    /// assert_eq!(driver.take(&COUNTS)?, [("home".to_owned(), 1), ("home".to_owned(), 2)]);
    /// # Ok::<(), klamm_streams::Error>(())
    /// ```
    pub fn count(self, store: impl Into<Store<K, i64>>) -> Table<K, i64>
    where
        K: Data,
        V: Data,
    {
        self.fold("count", store.into(), |count, _| aggregate_step(count, || 0, |count| *count += 1))
    }

    /// Combines the values of each key. The first value is taken as it is.
    ///
    /// ```
    /// # use klamm_streams::Stream;
    /// # fn example(sales: Stream<String, i64>) {
    /// let revenue = sales.reduce("revenue", |total, cents| *total += cents);
    /// # }
    /// ```
    pub fn reduce(
        self,
        store: impl Into<Store<K, V>>,
        combine: impl Fn(&mut V, V) + Send + Sync + 'static,
    ) -> Table<K, V>
    where
        K: Data,
        V: Data,
    {
        self.fold("reduce", store.into(), move |total, value| reduce_step(total, value, &combine))
    }

    /// Adds the values of each key to an aggregate, which begins as `initial` returns it.
    ///
    /// ```
    /// # use klamm_streams::{Builder, TestDriver, Topic};
    /// const PAGES: Topic<String, String> = Topic::new("pages");
    /// const PATHS: Topic<String, String> = Topic::new("paths");
    /// # let app = Builder::new();
    /// app.stream(&PAGES).aggregate("paths", String::new, |path, page| path.push_str(&page)).to(&PATHS);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&PAGES, "ada", "/home")?;
    /// driver.send(&PAGES, "ada", "/cart")?;
    /// assert_eq!(driver.take(&PATHS)?[1].1, "/home/cart");
    /// # Ok::<(), klamm_streams::Error>(())
    /// ```
    pub fn aggregate<A: Data>(
        self,
        store: impl Into<Store<K, A>>,
        initial: impl Fn() -> A + Send + Sync + 'static,
        add: impl Fn(&mut A, V) + Send + Sync + 'static,
    ) -> Table<K, A>
    where
        K: Data,
        V: Data,
    {
        self.fold("aggregate", store.into(), move |total, value| {
            aggregate_step(total, &initial, |total| add(total, value))
        })
    }
}

impl<K: Data, V: Data> Stream<K, V> {
    /// Adds the node of an aggregation. `fold` receives the aggregate of the record's key, if it has one, and
    /// returns the new one. Aggregates stay in their boxes, as the store keeps them, so that an update
    /// allocates no new box.
    fn fold<A: Data>(
        self,
        label: &str,
        store: Store<K, A>,
        fold: impl Fn(Option<Box<A>>, V) -> Box<A> + Send + Sync + 'static,
    ) -> Table<K, A> {
        let input = self.partitioned(store.name());
        let graph = &input.graph;
        let values = input.graph.codec::<V>();
        let flow = input.successor(label);
        let new_store = graph.plain_store(&store);
        let (stored, table) = StoredTable::add(flow, new_store, graph.codec::<K>(), graph.codec::<A>());
        input.feed(move |context, record| {
            let (record, value) = record.split();
            if values.is_null(&value) {
                context.drop_record(Dropped::Null);
                return Ok(());
            }
            let Some(key) = stored.store.key_to_write(context, &record.key)? else { return Ok(()) };
            let place = context.store(stored.store.id).load(&key)?;
            stored.update(context, place, record, |_, total| Some(fold(total, value)))
        });
        table
    }
}

/// One step of `aggregate` or `count`: applies `add` to the total, which starts as `initial` returns it.
pub(super) fn aggregate_step<A>(
    total: Option<Box<A>>,
    initial: impl FnOnce() -> A,
    add: impl FnOnce(&mut A),
) -> Box<A> {
    let mut total = total.unwrap_or_else(|| Box::new(initial()));
    add(&mut total);
    total
}

/// One step of `reduce`: combines the value with the total. The first value becomes the total.
pub(super) fn reduce_step<V>(total: Option<Box<V>>, value: V, combine: impl FnOnce(&mut V, V)) -> Box<V> {
    let Some(mut total) = total else { return Box::new(value) };
    combine(&mut total, value);
    total
}
