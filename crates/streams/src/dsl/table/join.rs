//! Joins of two tables with the same keys (Kafka: `KTableKTableInnerJoin`, `LeftJoin`, `RightJoin` and `OuterJoin`).

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_streams_task::{Context, Fault};

use super::handle::{Change, Freshness, Lookup, Table};
use crate::data::Record;
use crate::data::codec::Codec;
use crate::graph::Output;

/// Each change of either table forwards the row of its key, with the later time of both sides. The inputs of both tables must
/// have the same number of partitions. The result is not stored: [`map`](Table::map) it to a type with a format, and
/// [`store`](Table::store) that. A window that has expired from its store counts as missing.
///
/// If both sides change in one step, because one is computed from the other or both from the same store, the old rows of the
/// result are not known. It must then be stored before a filter, a regrouping, a foreign-key join, or the outer side of a join.
impl<K: Clone + 'static, V: Clone + 'static> Table<K, V> {
    /// The keys that are in both tables.
    ///
    /// ```
    /// use klamm_streams::{Builder, Topic};
    ///
    /// const PIECES: Topic<String, i64> = Topic::new("pieces");
    /// const PRICES: Topic<String, i64> = Topic::new("prices");
    /// const WORTH: Topic<String, i64> = Topic::new("worth");
    ///
    /// let app = Builder::new();
    /// let (pieces, prices) = (app.table("pieces", &PIECES), app.table("prices", &PRICES));
    /// pieces.join(prices).map(|(pieces, cents)| pieces * cents).to(&WORTH);
    /// # app.build().unwrap();
    /// ```
    pub fn join<W: Clone + 'static>(self, other: Table<K, W>) -> Table<K, (V, W)> {
        self.joined(other, "join", [false, false], Option::zip)
    }

    /// The keys of this table, with the value of the other if it has one.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const PRICES: Topic<String, i64> = Topic::new("prices");
    /// # const DISCOUNTS: Topic<String, i64> = Topic::new("discounts");
    /// # const OFFERS: Topic<String, i64> = Topic::new("offers");
    /// # let app = Builder::new();
    /// let (prices, discounts) = (app.table("prices", &PRICES), app.table("discounts", &DISCOUNTS));
    /// prices.left_join(discounts).map(|(cents, off)| cents - off.unwrap_or(0)).to(&OFFERS);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn left_join<W: Clone + 'static>(self, other: Table<K, W>) -> Table<K, (V, Option<W>)> {
        self.joined(other, "left-join", [true, false], |left, right| Some((left?, right)))
    }

    /// The keys that are in either table. At least one of the values is present.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const SHOP: Topic<String, i64> = Topic::new("shop");
    /// # const DEPOT: Topic<String, i64> = Topic::new("depot");
    /// # const STOCK: Topic<String, i64> = Topic::new("stock");
    /// # let app = Builder::new();
    /// let (shop, depot) = (app.table("shop", &SHOP), app.table("depot", &DEPOT));
    /// shop.outer_join(depot).map(|(shop, depot)| shop.unwrap_or(0) + depot.unwrap_or(0)).to(&STOCK);
    /// # app.build()?;
    /// # Ok::<(), BoxError>(())
    /// ```
    pub fn outer_join<W: Clone + 'static>(self, other: Table<K, W>) -> Table<K, (Option<V>, Option<W>)> {
        self.joined(other, "outer-join", [true, true], |left, right| {
            (left.is_some() || right.is_some()).then_some((left, right))
        })
    }

    fn joined<W: Clone + 'static, R: Clone + 'static>(
        self,
        other: Table<K, W>,
        label: &str,
        is_outer: [bool; 2],
        combine: fn(Option<V>, Option<W>) -> Option<R>,
    ) -> Table<K, R> {
        let flow = self.flow.successor_with(&other.flow, label);
        let stores = [&self.stores[..], &other.stores].concat();
        flow.graph.draft().use_stores(flow.node, &stores);
        flow.graph.draft().copartitioned.push((self.flow.node, other.flow.node));
        let shared = self.store_before(&other).or_else(|| other.store_before(&self));
        let join = Arc::new(Join {
            left: self.lookup,
            right: other.lookup,
            combine,
            is_outer,
            misses_deletions: shared.is_some() && is_outer == [false, false],
            sends_old: false.into(),
            output: flow.output.clone(),
        });
        let left = join.clone();
        let right = join.clone();
        let lookup = join.clone();
        self.flow.feed(move |context, record| left.changed(context, record, (0, &*left.right), combine));
        other.flow.feed(move |context, record| {
            right.changed(context, record, (1, &*right.left), |right, left| combine(left, right))
        });
        let graph = flow.graph.clone();
        let sides = [self.require_old, other.require_old];
        sides
            .iter()
            .zip(is_outer)
            .filter(|(_, is_outer)| *is_outer)
            .for_each(|(require_old, _)| require_old());
        let require_old = Rc::new(move || {
            if let Some(store) = &shared {
                graph.problem(format!(
                    "both sides of a join change with the store {store}, so its old rows are not known; \
                     call store on its result before the next filter, group_by or join"
                ));
            }
            join.sends_old.store(true, Ordering::Relaxed);
            sides.iter().for_each(|require_old| require_old());
        });
        Table { flow, lookup, stores, require_old }
    }

    /// The name of a store that this table's lookup reads, and whose changes reach the other table in the same task.
    fn store_before<W>(&self, other: &Table<K, W>) -> Option<Arc<str>> {
        let plan = &self.flow.graph.draft().plan;
        let mut reaches = vec![false; plan.nodes.len()];
        for (index, node) in plan.nodes.iter().enumerate().rev() {
            reaches[index] = index == other.flow.node.0 || node.successors.iter().any(|next| reaches[next.0]);
        }
        let mut stores = self.stores.iter().map(|store| &plan.stores[store.0]);
        stores
            .find(|store| store.forwarder.is_some_and(|node| reaches[node.0]))
            .map(|store| store.name.clone())
    }
}

struct Join<K, V, W, R> {
    left: Arc<dyn Lookup<K, V>>,
    right: Arc<dyn Lookup<K, W>>,
    combine: fn(Option<V>, Option<W>) -> Option<R>,
    /// For each side, whether its rows are in the result without a match.
    is_outer: [bool; 2],
    /// A key can leave both sides of this inner join in one step, so that neither deletion finds a match. Java then keeps the row.
    misses_deletions: bool,
    sends_old: AtomicBool,
    output: Output<K, Change<R>>,
}

impl<K: Clone, V, W, R: Clone> Join<K, V, W, R> {
    fn changed<A, B: Clone>(
        &self,
        context: &mut Context,
        record: Record<K, Change<A>>,
        (side, other): (usize, &dyn Lookup<K, B>),
        combine: impl Fn(Option<A>, Option<B>) -> Option<R>,
    ) -> Result<(), Fault> {
        let (mut record, Change { new, old }) = record.split();
        let (other, other_ms) = other.get(context, &record.key, Freshness::Forwarded)?.unzip();
        let affects_result = other.is_some()
            || (self.is_outer[side] && (new.is_some() || old.is_some()))
            || (self.misses_deletions && new.is_none());
        if !affects_result {
            return Ok(());
        }
        record.timestamp_ms = record.timestamp_ms.max(other_ms.unwrap_or(i64::MIN));
        let old = if self.sends_old.load(Ordering::Relaxed) { combine(old, other.clone()) } else { None };
        self.output.forward(context, record.join(Change { new: combine(new, other), old }))
    }
}

impl<K, V, W, R> Lookup<K, R> for Join<K, V, W, R> {
    fn get(&self, context: &mut Context, key: &K, freshness: Freshness) -> Result<Option<(R, i64)>, Fault> {
        let (left, left_ms) = self.left.get(context, key, freshness)?.unzip();
        if left.is_none() && !self.is_outer[1] {
            return Ok(None);
        }
        let (right, right_ms) = self.right.get(context, key, freshness)?.unzip();
        Ok((self.combine)(left, right).zip(left_ms.max(right_ms)))
    }

    fn key_format(&self) -> Option<Codec<K>> {
        self.left.key_format()
    }
}
