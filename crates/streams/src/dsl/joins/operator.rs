//! What a join does with a record (Kafka: `KStreamKStreamJoin`).

use std::any::Any;
use std::sync::Arc;

use bytes::Bytes;
use klamm_streams_task::context::Dropped;
use klamm_streams_task::plan::{NodeId, ValueCodec};
use klamm_streams_task::task::Operator;
use klamm_streams_task::{Context, DataFault, Fault, Headers, Stage};

use super::list::Lists;
use super::names::Kind;
use super::recent::Recent;
use super::unmatched::Unmatched;
use super::window::{JoinWindow, Side};
use crate::data::Record;
use crate::data::codec::{Codec, Field};
use crate::graph::{Graph, Key, Output};

/// The values of a result, with the side as index.
pub(super) type Pair = [Option<Box<dyn Any>>; 2];

/// Receives a result and its time.
type Emit<'a> = dyn FnMut(&mut Context, Pair, i64) -> Result<(), Fault> + 'a;

/// The part of a join that does not depend on its types. Arrays have the side as index.
pub(super) struct Matcher {
    kind: Kind,
    window: JoinWindow,
    values: [Arc<dyn ValueCodec>; 2],
    recent: [Recent; 2],
    unmatched: Option<Unmatched>,
}

impl Matcher {
    pub fn add(
        graph: &Graph,
        node: NodeId,
        (kind, name): (Kind, &str),
        window: JoinWindow,
        values: [Arc<dyn ValueCodec>; 2],
    ) -> Matcher {
        if window.retention_ms() == 0 {
            graph.problem(format!(
                "the join {name} would keep no record; give its window a grace of at least 1 ms"
            ));
        }
        let [left, right, shared] = kind.stores(name).unwrap_or_else(|problem| {
            graph.problem(problem);
            ["left", "right", "shared"].map(|part| format!("{name}-{part}"))
        });
        let left = Recent::add(graph, node, left, &window, values[Side::Left as usize].clone());
        let right = Recent::add(graph, node, right, &window, values[Side::Right as usize].clone());
        let unmatched = (kind != Kind::Inner)
            .then(|| Unmatched::add(graph, node, (name, &shared), window, Lists(values.clone())));
        Matcher { kind, window, values, recent: [right, left], unmatched }
    }

    /// Maximum time for which the join holds back a result.
    pub fn hold_ms(&self) -> i64 {
        let outer = [Side::Left, Side::Right].into_iter().filter(|side| self.kind.is_outer(*side));
        outer.map(|side| self.window.hold_ms(side)).max().unwrap_or(0)
    }

    /// Emits the matches of a record. Without any, a record of an outer side waits, or is emitted if it is too late.
    fn find_partners(
        &self,
        context: &mut Context,
        (side, time, key): (Side, i64, &[u8]),
        value: &dyn Any,
        emit: &mut Emit<'_>,
    ) -> Result<(), Fault> {
        let other = side.other();
        let copy = || self.values[side as usize].duplicate(value);
        let last = time.saturating_add(self.window.reach_ms(side));
        let times = time - self.window.reach_ms(other)..=last;
        let partners = self.recent[other as usize].fetch(context, key, times)?;
        if let Some(unmatched) = self.unmatched_of(side).filter(|_| partners.is_empty()) {
            // Java does not grant the grace here.
            if last < context.mark(unmatched.time) {
                return emit(context, pair(side, copy(), None), time);
            }
            return unmatched.push(context, (side, time, key), copy());
        }
        for partner in partners {
            if let Some(unmatched) = self.unmatched_of(other) {
                unmatched.remove(context, (other, partner.timestamp_ms, key), time)?;
            }
            emit(context, pair(side, copy(), Some(partner.value)), time.max(partner.timestamp_ms))?;
        }
        Ok(())
    }

    fn unmatched_of(&self, side: Side) -> Option<&Unmatched> {
        self.unmatched.as_ref().filter(|_| self.kind.is_outer(side))
    }
}

fn pair(side: Side, own: Box<dyn Any>, partner: Option<Box<dyn Any>>) -> Pair {
    if side == Side::Left { [partner, Some(own)] } else { [Some(own), partner] }
}

pub(super) struct Join<K, T> {
    pub matcher: Matcher,
    pub keys: Codec<K>,
    /// Gives a pair its types.
    pub tuple: fn(Pair) -> Option<T>,
    pub output: Output<K, T>,
    /// The delay of the inputs.
    pub delay_ms: i64,
}

impl<K: Clone, T: Clone> Join<K, T> {
    /// The value `None` is null.
    pub fn process(
        &self,
        context: &mut Context,
        side: Side,
        record: Record<K, Option<Box<dyn Any>>>,
    ) -> Result<(), Fault> {
        let Record { key, value, timestamp_ms: time, headers } = record;
        let matcher = &self.matcher;
        if time < 0 {
            let cause = format!("the time of a record in a join is {time}, which is negative");
            return context.bad_record(Stage::Processing, DataFault::bad(cause));
        }
        let recent = matcher.recent[side as usize];
        let bytes = match Key::of(context, recent.store, &self.keys, &key)? {
            Key::Bytes(bytes) if recent.check_key(context, &bytes)? => Some(bytes),
            Key::Null => None,
            Key::Bytes(_) | Key::Skipped => return Ok(()),
        };
        let is_latest =
            matcher.unmatched.as_ref().is_some_and(|it| context.raise_mark(it.time, time) == time);
        let mut emit = |context: &mut Context, pair, time| self.emit(context, &key, pair, time, &headers);
        match (bytes, value) {
            (Some(bytes), Some(value)) => {
                if is_latest {
                    self.close(context, &headers)?;
                }
                matcher.find_partners(context, (side, time, &bytes), &*value, &mut emit)?;
                recent.append(context, &bytes, (Some(value), time), headers)
            }
            (None, Some(value)) if matcher.kind.is_outer(side) => {
                emit(context, pair(side, value, None), time)
            }
            (bytes, _) => {
                context.drop_record(Dropped::Null);
                bytes.map_or(Ok(()), |bytes| recent.append(context, &bytes, (None, time), headers))
            }
        }
    }

    /// Emits the records whose windows have closed, with the headers of the record that has closed them.
    fn close(&self, context: &mut Context, headers: &Headers) -> Result<(), Fault> {
        let Some(unmatched) = &self.matcher.unmatched else { return Ok(()) };
        unmatched.close(context, &mut |context, key, time, list| {
            let application = context.application();
            let field = Field::key(application.topic_of_store(unmatched.store));
            let key = self.keys.decode(field, Some(&Bytes::copy_from_slice(key)), &Headers::default());
            let key = key.map_err(|fault| fault.in_store(&application.store(unmatched.store).name))?;
            list.into_iter().try_for_each(|(side, value)| {
                self.emit(context, &key, pair(side, value, None), time, headers)
            })
        })
    }

    fn emit(
        &self,
        context: &mut Context,
        key: &K,
        pair: Pair,
        time: i64,
        headers: &Headers,
    ) -> Result<(), Fault> {
        let Some(value) = (self.tuple)(pair) else {
            return Err(context.failure("the store of a left join has an unmatched right record".into()));
        };
        self.output.forward(
            context,
            Record { key: key.clone(), value, timestamp_ms: time, headers: headers.clone() },
        )
    }
}

/// Closes windows when the inputs are idle.
pub(super) struct Idle<K, T>(pub Arc<Join<K, T>>);

impl<K: Clone, T: Clone> Operator for Idle<K, T> {
    fn advance(&self, context: &mut Context, time: i64) -> Result<(), Fault> {
        let Some(unmatched) = &self.0.matcher.unmatched else { return Ok(()) };
        context.raise_mark(unmatched.time, time.saturating_sub(self.0.delay_ms));
        self.0.close(context, &Headers::default())
    }
}
