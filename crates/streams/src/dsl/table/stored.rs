//! A table with a store. With a cache, the commit forwards its changes; without, each is forwarded at once.

use std::any::Any;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_streams_task::plan::StoreId;
use klamm_streams_task::store::{Changed, Place};
use klamm_streams_task::task::Operator;
use klamm_streams_task::{Context, Fault};

use super::handle::{Change, Freshness, Lookup, Table};
use crate::data::codec::{Codec, typed, typed_box};
use crate::data::{Data, Record, Store};
use crate::dsl::stream::Stream;
use crate::graph::{Flow, Key, Keyed, NewStore, Output};

#[derive(Clone)]
pub struct StoredTable<K, V> {
    pub store: Keyed<K, V>,
    pub output: Output<K, Change<V>>,
    sends_old: Arc<AtomicBool>,
    /// The local keys of windows are not those of topics.
    has_windows: bool,
}

impl<K: Clone + 'static, V: Clone + 'static> StoredTable<K, V> {
    /// Gives the node of `flow` a store, and makes it the store's forwarder.
    pub fn add(
        flow: Flow<K, Change<V>>,
        store: NewStore,
        keys: Codec<K>,
        values: Codec<V>,
    ) -> (StoredTable<K, V>, Table<K, V>) {
        if (&() as &dyn Any).downcast_ref().is_some_and(|key| keys.is_null_key(key)) {
            let advice = "choose a key, which is a constant for a total";
            let name = &store.name;
            flow.graph
                .problem(format!("store {name} would stay empty, because the key () is null; {advice}"));
        }
        let has_windows = store.retention_ms.is_some();
        let store = Keyed::add(&flow.graph, flow.node, store, keys, values);
        let stored =
            StoredTable { store, output: flow.output.clone(), sends_old: Arc::default(), has_windows };
        let mut draft = flow.graph.draft();
        draft.plan.stores[stored.store.id.0].forwarder = Some(flow.node);
        draft.set_operator(flow.node, Box::new(stored.clone()));
        drop(draft);
        let sends_old = stored.sends_old.clone();
        let stores = vec![stored.store.id];
        let require_old = Rc::new(move || sends_old.store(true, Ordering::Relaxed));
        (stored.clone(), Table { flow, lookup: Arc::new(stored), stores, require_old })
    }

    /// A table whose keys are set by the records of `input` (Kafka: `KTableSource`).
    pub fn of_records(
        input: &Flow<K, Option<V>>,
        store: NewStore,
        keys: Codec<K>,
        values: Codec<V>,
    ) -> Table<K, V> {
        let (stored, table) = StoredTable::add(input.successor("table"), store, keys, values);
        stored.set_by(input);
        table
    }

    pub(super) fn set_by(self, input: &Flow<K, Option<V>>) {
        input.feed(move |context, record| match self.store.key_to_write(context, &record.key)? {
            Some(key) => self.put(context, &key, record),
            None => Ok(()),
        });
    }

    pub fn sends_old(&self) -> bool {
        self.sends_old.load(Ordering::Relaxed)
    }

    fn forwards_now(&self, context: &Context) -> bool {
        !context.application().options.is_cached && self.output.is_used()
    }

    /// Sets or deletes the record's key, whose local bytes are `key`.
    pub fn put(&self, context: &mut Context, key: &[u8], record: Record<K, Option<V>>) -> Result<(), Fault> {
        let (record, new) = record.split();
        if !self.forwards_now(context) {
            return context.put(
                self.store.id,
                key,
                (self.store.boxed(new), record.timestamp_ms),
                record.headers,
            );
        }
        let new = new.filter(|value| !self.store.values.is_null(value));
        let old = if self.sends_old() { self.store.get(context, key)?.map(|(value, _)| value) } else { None };
        let value = (self.store.boxed(new.clone()), record.timestamp_ms);
        context.put(self.store.id, key, value, record.headers.clone())?;
        self.output.forward(context, record.join(Change { new, old }))
    }

    /// Changes the value in its place. `update` receives the old one if there is one. The result has the later timestamp of the
    /// record and the old value.
    pub fn update(
        &self,
        context: &mut Context,
        place: Place,
        mut record: Record<K, ()>,
        update: impl FnOnce(&K, Option<Box<V>>) -> Option<Box<V>>,
    ) -> Result<(), Fault> {
        let forwards_now = self.forwards_now(context);
        let own_ms = record.timestamp_ms;
        let old = context.store(self.store.id).take(place).map(|(value, timestamp_ms)| {
            record.timestamp_ms = record.timestamp_ms.max(timestamp_ms);
            typed_box::<V>(value)
        });
        let forwarded_old = old.as_deref().filter(|_| forwards_now && self.sends_old()).cloned();
        let new = update(&record.key, old).filter(|value| !self.store.values.is_null(value));
        let change = forwards_now.then(|| Change { new: new.as_deref().cloned(), old: forwarded_old });
        // Java's stores have no timestamp for null, so the changelog and the cache take that of the record.
        let value = new.map_or((None, own_ms), |value| (Some(value as _), record.timestamp_ms));
        context.set(self.store.id, place, value, record.headers.clone())?;
        change.map_or(Ok(()), |change| self.output.forward(context, record.join(change)))
    }
}

impl<K: Clone + 'static, V: Clone + 'static> Operator for StoredTable<K, V> {
    fn flush(&self, context: &mut Context, store: StoreId, changed: Changed) -> Result<(), Fault> {
        if !self.output.is_used() {
            return Ok(());
        }
        let key = self.store.decode_key(context.application(), &changed.key)?;
        let store = context.store(store);
        let new = store.latest(changed.place).map(|value| typed::<V>(value).clone());
        let old = if self.sends_old() { store.committed(changed.place)? } else { None };
        let value = Change { new, old: old.map(|(value, _)| *typed_box(value)) };
        self.output.forward(
            context,
            Record { key, value, timestamp_ms: changed.timestamp_ms, headers: changed.headers },
        )
    }
}

impl<K: Clone + 'static, V: Clone + 'static> Lookup<K, V> for StoredTable<K, V> {
    fn get(&self, context: &mut Context, key: &K, freshness: Freshness) -> Result<Option<(V, i64)>, Fault> {
        let Key::Bytes(key) = self.store.key(context, key)? else { return Ok(None) };
        let store = context.store(self.store.id);
        let place = store.load(&key)?;
        if freshness == Freshness::Forwarded && !store.is_forwarded(place) {
            return Ok(store.committed(place)?.map(Keyed::<K, V>::unboxed));
        }
        Ok(store.joined(place).map(|(value, timestamp_ms)| (typed::<V>(value).clone(), timestamp_ms)))
    }

    fn key_format(&self) -> Option<Codec<K>> {
        (!self.has_windows).then(|| self.store.keys.clone())
    }

    fn value_format(&self) -> Option<Codec<V>> {
        Some(self.store.values.clone())
    }
}

impl<K: Data, V: Data> Table<K, V> {
    /// Keeps the values in a store, for queries, or so that later joins do not compute them again (Kafka: `Materialized`).
    /// Tables of topics and of aggregations have a store already.
    ///
    /// Updates reach the store when this table forwards them, which with a cache is at the commit. Until then a stream that
    /// joins the stored table finds the earlier value; one that joins this table finds the latest.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const STOCK: Topic<String, i64> = Topic::new("stock");
    /// # let app = Builder::new();
    /// const LOW: Store<String, i64> = Store::new("low");
    /// app.table("stock", &STOCK).filter(|pieces| *pieces < 10).store(&LOW);
    /// # let mut driver = TestDriver::new(app.build()?);
    /// driver.send(&STOCK, "tea", 3)?;
    /// assert_eq!(driver.read(&LOW)?.get(&"tea".to_owned())?.value, Some(3));
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn store(self, store: impl Into<Store<K, V>>) -> Table<K, V> {
        let store = self.flow.graph.plain_store(&store.into());
        let (keys, values) = self.codecs();
        StoredTable::of_records(&self.changes().flow, store, keys, values)
    }
}

impl<K: Data, V: Data> Stream<K, V> {
    /// A table with the latest value of each key.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const SPEEDS: Topic<String, i32> = Topic::new("speeds");
    /// # const LAST_MOVING: Topic<String, i32> = Topic::new("last-moving");
    /// # let app = Builder::new();
    /// app.stream(&SPEEDS).filter(|speed| *speed > 0).to_table("last-moving").to(&LAST_MOVING);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn to_table(self, store: impl Into<Store<K, V>>) -> Table<K, V> {
        let store = store.into();
        Stream { flow: self.partitioned(store.name()) }.map(Some).to_table_with_deletions(store)
    }
}

impl<K: Data, V: Data> Stream<K, Option<V>> {
    /// As [`Stream::to_table`]; `None` deletes the key.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const SPEEDS: Topic<String, i32> = Topic::new("speeds");
    /// # const MOVING: Topic<String, i32> = Topic::new("moving");
    /// # let app = Builder::new();
    /// app.stream(&SPEEDS).map(|speed| (speed > 0).then_some(speed)).to_table_with_deletions("moving").to(&MOVING);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn to_table_with_deletions(self, store: impl Into<Store<K, V>>) -> Table<K, V> {
        let store = store.into();
        let input = self.partitioned(store.name());
        StoredTable::of_records(
            &input,
            input.graph.plain_store(&store),
            input.graph.codec(),
            input.graph.codec(),
        )
    }
}
