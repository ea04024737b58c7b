//! What windows and sessions have in common: the store, late records, and the output of final results.

use std::ops::Bound;
use std::rc::Rc;
use std::sync::Arc;

use klamm_streams_task::context::Dropped;
use klamm_streams_task::metadata::NO_TIME;
use klamm_streams_task::plan::{Layout, MarkId, NodeId};
use klamm_streams_task::store::{Found, Scan};
use klamm_streams_task::{Context, DataFault, Fault, Headers, Stage};

use crate::data::codec::Codec;
use crate::data::{Data, Record, Store, millis};
use crate::dsl::stream::Stream;
use crate::dsl::table::{Change, StoredTable, Table};
use crate::graph::{Flow, Graph, NewStore, Output};

/// Maximum number of closed windows that are read at once.
const PAGE: usize = 1024;

type LateRecords<K, V> = Box<dyn FnOnce(Stream<K, V>)>;

/// A stream and the options that the user has chosen for its aggregation.
pub struct Grouped<K, V> {
    pub stream: Stream<K, V>,
    pub is_final: bool,
    pub late: Vec<LateRecords<K, V>>,
}

/// What windows or sessions need of their store.
pub struct Shape {
    pub layout: Arc<dyn Layout>,
    /// The time for which an entry is open, counted from the time by which it expires.
    pub open_ms: i64,
    /// The durations of which that is the sum.
    pub open_name: &'static str,
    /// Entries are kept this much longer than their retention.
    pub extra_ms: i64,
}

/// The parts of a node that aggregates records with the keys `K` and values `V`. `W` is a key with its window.
#[derive(Clone)]
pub struct Aggregation<K, V, W, A> {
    pub node: NodeId,
    /// With final results, no node receives its updates.
    pub stored: StoredTable<W, A>,
    pub retention_ms: i64,
    /// The mark by which the store expires.
    pub latest: MarkId,
    /// Only with final results: the last closing time for which they were emitted. Its name is the store's, as in Java.
    pub closed: Option<MarkId>,
    /// See [`Flow::delay_ms`].
    pub input_delay_ms: i64,
    results: Output<W, Change<A>>,
    late: Output<K, V>,
}

/// The input of a new aggregation, its parts, and its result.
pub type Added<K, V, W, A> = (Flow<K, V>, Aggregation<K, V, W, A>, Table<W, A>);

impl<K: Data, V: Data> Grouped<K, V> {
    pub fn new(stream: Stream<K, V>) -> Grouped<K, V> {
        Grouped { stream, is_final: false, late: Vec::new() }
    }

    /// Adds the node and its store. The caller feeds it, and sets its operator.
    pub fn add<W: Data, A: Data>(
        self,
        label: &str,
        store: &Store<W, A>,
        shape: &Shape,
        keys: Codec<W>,
    ) -> Added<K, V, W, A> {
        let input = self.stream.partitioned(store.name());
        let graph = &input.graph;
        let mut flow = input.successor(label);
        graph.require_keys::<K>(&format!("store {}", store.name()));
        if self.is_final {
            flow.delay_ms = flow.delay_ms.saturating_add(shape.open_ms);
        }
        let node = flow.node;
        let retention_ms = retention_of(graph, store, shape);
        let new_store = NewStore {
            layout: shape.layout.clone(),
            retention_ms: Some(retention_ms),
            ..NewStore::key_value(store.name(), store.in_memory)
        };
        let (mut stored, table) = StoredTable::add(flow, new_store, keys, graph.codec());
        let results = stored.output.clone();

        let mut draft = graph.draft();
        let closed = self.is_final.then(|| draft.add_mark(node, store.name().to_owned()));
        let plan = &mut draft.plan.stores[stored.store.id.0];
        let expiry = plan.expiry.as_mut().expect("a store with a retention expires");
        expiry.retention_ms = retention_ms.saturating_add(shape.extra_ms);
        let latest = expiry.latest;
        if self.is_final {
            plan.forwarder = None;
            stored.output = Flow::new(graph, node).output;
        }
        drop(draft);

        let input_delay_ms = input.delay_ms;
        let late = Flow::new(graph, node);
        for take in self.late {
            take(Stream { flow: Flow { delay_ms: input_delay_ms, ..late.clone() } });
        }
        let late = late.output;
        (
            input,
            Aggregation { node, stored, retention_ms, latest, closed, input_delay_ms, results, late },
            table,
        )
    }
}

fn retention_of<W, A>(graph: &Graph, store: &Store<W, A>, shape: &Shape) -> i64 {
    let name = store.name();
    let Shape { open_ms, open_name, .. } = shape;
    if store.without_changelog {
        graph.problem(format!("store {name} is not of Builder::table, so it needs a changelog"));
    }
    let retention_ms = store.retention.map_or(*open_ms, millis);
    if retention_ms < *open_ms {
        graph.problem(format!(
            "store {name}: its retention is {retention_ms} ms, and must be at least {open_name}, {open_ms} ms"
        ));
    }
    retention_ms
}

impl<K: Clone, V: Clone, W: Clone + 'static, A: Clone + 'static> Aggregation<K, V, W, A> {
    /// The local key for a record with this time. `None`: the record was dropped or skipped, and does not move the time.
    pub fn key_to_write(&self, context: &mut Context, key: &W, time: i64) -> Result<Option<Vec<u8>>, Fault> {
        if time < 0 {
            let name = &context.application().store(self.stored.store.id).name;
            let cause = format!("store {name}: the time {time} is negative, so it is in no window");
            return context.bad_record(Stage::Processing, DataFault::bad(cause)).map(|()| None);
        }
        self.stored.store.key_to_write(context, key)
    }

    /// Counts a late record, and forwards it if the user has asked for that.
    pub fn reject(&self, context: &mut Context, record: impl FnOnce() -> Record<K, V>) -> Result<(), Fault> {
        context.drop_record(Dropped::Late);
        if self.late.is_used() { self.late.forward(context, record()) } else { Ok(()) }
    }

    /// The last closing time for which final results were emitted.
    pub fn last_closing_time(&self, context: &Context) -> Option<i64> {
        self.closed.map(|closed| context.mark(closed)).filter(|time| *time != NO_TIME)
    }

    /// Reads the local keys from `first` until before `end`. They may just have expired, if the time has jumped.
    pub fn each_closed(
        &self,
        context: &mut Context,
        (first, end): (&[u8], &[u8]),
        visit: &mut dyn FnMut(&mut Context, Found) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let mut after: Option<Rc<[u8]>> = None;
        loop {
            let range =
                (after.as_deref().map_or(Bound::Included(first), Bound::Excluded), Bound::Excluded(end));
            let scan = Scan { limit: PAGE, with_expired: true, ..Scan::of(range) };
            let page = context.store(self.stored.store.id).scan(scan)?;
            after = page.get(PAGE - 1).map(|last| last.key.clone());
            page.into_iter().try_for_each(|found| visit(context, found))?;
            if after.is_none() {
                return Ok(());
            }
        }
    }

    /// Forwards a final result.
    pub fn emit(
        &self,
        context: &mut Context,
        local: &[u8],
        (value, timestamp_ms): (A, i64),
        headers: &Headers,
    ) -> Result<(), Fault> {
        let key = self.stored.store.decode_key(context.application(), local)?;
        let value = Change { new: Some(value), old: None };
        self.results.forward(context, Record { key, value, timestamp_ms, headers: headers.clone() })
    }
}
