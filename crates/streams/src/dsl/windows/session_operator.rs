//! Aggregates records in sessions (Kafka: `KStreamSessionWindowAggregate`).
//!
//! The store's latest time is the largest time of the node's records. An entry has the timestamp of the record that wrote it, as
//! in Java's changelog, while later nodes see the end of its session.

use std::sync::Arc;

use klamm_streams_task::plan::StoreId;
use klamm_streams_task::store::Changed;
use klamm_streams_task::task::Operator;
use klamm_streams_task::{Context, Fault, Headers};

use super::aggregation::Aggregation;
use super::keys::{Span, session_owner};
use super::session_index::{SessionIndex, Written};
use super::shapes::Sessions;
use crate::data::codec::{typed, typed_box};
use crate::data::{Record, Session};
use crate::dsl::table::{Change, Freshness, Lookup};

/// Adds a value or the aggregate of a session to an aggregate, if there is one yet.
pub type Fold<A, T> = Arc<dyn Fn(Option<Box<A>>, T) -> Box<A> + Send + Sync>;

#[derive(Clone)]
pub struct SessionOperator<K, V, A> {
    pub parts: Aggregation<K, V, Session<K>, A>,
    pub sessions: Sessions,
    pub add: Fold<A, V>,
    pub merge: Fold<A, Box<A>>,
}

impl<K: Clone + 'static, V: Clone + 'static, A: Clone + 'static> SessionOperator<K, V, A> {
    fn index(&self) -> SessionIndex {
        let parts = &self.parts;
        SessionIndex { node: parts.node, store: parts.stored.store.id, is_by_end: parts.closed.is_some() }
    }

    /// Sessions that end before this time have closed.
    fn closing_time(&self, observed: i64) -> i64 {
        observed.saturating_sub(self.sessions.open_ms())
    }

    pub fn process(&self, context: &mut Context, record: Record<K, V>) -> Result<(), Fault> {
        let Record { key, value, timestamp_ms: time, headers } = record;
        let mut session = Session { key, start_ms: time, end_ms: time };
        let Some(mut local) = self.parts.key_to_write(context, &session, time)? else { return Ok(()) };
        let old = self.neighbours(context, session_owner(&local), time)?;
        let closing_time = self.closing_time(context.raise_mark(self.parts.latest, time));
        for span in &old {
            session.start_ms = session.start_ms.min(span.start);
            session.end_ms = session.end_ms.max(span.end);
        }
        let record = Record { key: (), value, timestamp_ms: time, headers: headers.clone() };
        if session.end_ms < closing_time {
            self.parts.reject(context, || record.with_key(session.key))?;
        } else {
            let new = self.write(context, &mut local, &old, record.with_key(session))?;
            let keep_from = closing_time.saturating_sub(self.sessions.gap_ms());
            self.index().replace(context, session_owner(&local), (&old, new), keep_from)?;
        }
        self.close(context, closing_time, &headers)
    }

    /// The sessions that a record joins, in the order of their ends. Its own time lets none expire yet.
    fn neighbours(&self, context: &mut Context, owner: &[u8], time: i64) -> Result<Vec<Span>, Fault> {
        let observed = context.mark(self.parts.latest);
        let gap_ms = self.sessions.gap_ms();
        let expired = observed.saturating_sub(self.parts.retention_ms);
        let mut spans =
            self.index().find(context, owner, expired.max(time - gap_ms), time.saturating_add(gap_ms))?;
        // With the least retention, a session expires in Java's store 1 ms before it closes. Java's cache, which final results
        // do not use, still finds it. Otherwise a record with its times replaces it, and its records are lost; here they stay.
        let has_cache = context.application().options.is_cached && self.parts.closed.is_none();
        if !has_cache || self.parts.retention_ms > self.sessions.open_ms() {
            let is_alone = spans.iter().all(|span| span.end == expired);
            spans.retain(|span| span.end > expired || (is_alone && *span == Span { end: time, start: time }));
        }
        Ok(spans)
    }

    /// Replaces the sessions `old` by that of the record. Returns it, unless its aggregate is null.
    ///
    /// Later nodes receive the deletions first, as in Java. The changelog receives them last, and none for a session that keeps
    /// its times: without transactions, a crash after a deletion would lose the records of its session.
    fn write(
        &self,
        context: &mut Context,
        local: &mut Vec<u8>,
        old: &[Span],
        record: Record<Session<K>, V>,
    ) -> Result<Option<Written>, Fault> {
        let stored = &self.parts.stored;
        let (record, value) = record.split();
        let id = stored.store.id;
        let span = Span { end: record.key.end_ms, start: record.key.start_ms };
        let is_cached = context.application().options.is_cached;
        let forwards_now = !is_cached && stored.output.is_used();
        let mut total = None;
        let mut replaced = None;
        let mut emptied = Vec::new();
        let delete = |context: &mut Context, place| {
            context.set(id, place, (None, record.timestamp_ms), record.headers.clone())
        };
        for &gone in old {
            gone.set_in(local);
            let place = context.store(id).load(local)?;
            let Some((part, _)) = context.store(id).take(place) else { continue };
            let part = typed_box::<A>(part);
            let copy = (forwards_now && stored.sends_old()).then(|| (*part).clone());
            total = Some((self.merge)(total, part));
            // Java forwards a deletion even if the session keeps its times, unless it is a single point.
            if span.start == span.end {
                replaced = copy;
            } else if forwards_now {
                self.forward(context, record.key.key.clone(), gone, Change { new: None, old: copy })?;
            }
            if gone != span && !is_cached {
                emptied.push(place);
            } else if gone != span && !context.store(id).forget(local) {
                delete(context, place)?;
            }
        }
        let total = Some((self.add)(total, value)).filter(|total| !stored.store.values.is_null(total));
        let exists = total.is_some();
        let change = forwards_now.then(|| total.as_deref().cloned());
        // A session that has not expired would be in `old`.
        let expired = context.mark(self.parts.latest).saturating_sub(self.parts.retention_ms);
        let new = Written { span, is_new: span.end > expired && !old.contains(&span) };
        span.set_in(local);
        let place = new.place(context.store(id), local);
        context.set(
            id,
            place,
            (total.map(|total| total as _), record.timestamp_ms),
            record.headers.clone(),
        )?;
        emptied.into_iter().try_for_each(|place| delete(context, place))?;
        if let Some(total) = change {
            self.forward(context, record.key.key, span, Change { new: total, old: replaced })?;
        }
        Ok(exists.then_some(new))
    }

    /// Without a cache, updates have no headers, as in Java.
    fn forward(&self, context: &mut Context, key: K, span: Span, change: Change<A>) -> Result<(), Fault> {
        let key = Session { key, start_ms: span.start, end_ms: span.end };
        self.parts.stored.output.forward(context, Record::new(key, change, span.end))
    }

    /// Emits the final results of the sessions that have closed since the last call.
    fn close(&self, context: &mut Context, closing_time: i64, headers: &Headers) -> Result<(), Fault> {
        let (Some(closed), index) = (self.parts.closed, self.index()) else { return Ok(()) };
        let emitted_before = context.mark(closed).max(0);
        if closing_time <= emitted_before {
            return Ok(());
        }
        context.raise_mark(closed, closing_time);
        let from = emitted_before.max(index.earliest_end(context));
        if from >= closing_time {
            return Ok(());
        }
        let [first, end] = [from, closing_time].map(|end| Span { end, start: 0 }.index_key(&[]));
        self.parts.each_closed(context, (&first, &end), &mut |context, found| {
            let span = Span::of(&found.key);
            let local = span.local_key(session_owner(&found.key));
            let store = context.store(index.store);
            let place = store.load(&local)?;
            let Some(total) = store.latest(place).map(|total| typed::<A>(total).clone()) else {
                return Ok(());
            };
            self.parts.emit(context, &local, (total, span.end), headers)
        })?;
        index.emitted_before(context, closing_time)
    }
}

impl<K: Clone + 'static, V: Clone + 'static, A: Clone + 'static> Operator for SessionOperator<K, V, A> {
    /// After Java, the observed time is missing or old. A session whose result was emitted must stay closed.
    fn start(&self, context: &mut Context) -> Result<(), Fault> {
        self.index().open(context);
        if let Some(closing_time) = self.parts.last_closing_time(context) {
            context.raise_mark(self.parts.latest, closing_time.saturating_add(self.sessions.open_ms()));
        }
        Ok(())
    }

    fn flush(&self, context: &mut Context, store: StoreId, mut changed: Changed) -> Result<(), Fault> {
        changed.timestamp_ms = Span::of(&changed.key).end;
        self.parts.stored.flush(context, store, changed)
    }

    fn advance(&self, context: &mut Context, time: i64) -> Result<(), Fault> {
        let observed = context.raise_mark(self.parts.latest, time.saturating_sub(self.parts.input_delay_ms));
        self.close(context, self.closing_time(observed), &Headers::default())
    }
}

impl<K: Clone + 'static, V: Clone + 'static, A: Clone + 'static> Lookup<Session<K>, A>
    for SessionOperator<K, V, A>
{
    fn get(
        &self,
        context: &mut Context,
        key: &Session<K>,
        freshness: Freshness,
    ) -> Result<Option<(A, i64)>, Fault> {
        Ok(self.parts.stored.get(context, key, freshness)?.map(|(total, _)| (total, key.end_ms)))
    }
}
