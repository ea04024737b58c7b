//! The task of the left table (Kafka: `SubscriptionSendProcessorSupplier`, `ResponseJoinProcessorSupplier`).
//!
//! | Change of a row | To the old foreign key | To the new one, inner join | Left join, also without a key |
//! |---|---|---|---|
//! | it gets a foreign key | | `RespondIfFound` | `Respond` |
//! | it keeps it | | `RespondIfFound` | `Respond` |
//! | it gets another | `Delete` | `Respond` | `Respond` |
//! | it loses it, or is deleted | inner `DeleteAndRespond`, left `Delete` | | `Respond` |

use std::sync::Arc;

use bytes::Bytes;
use klamm_streams_task::context::Dropped;
use klamm_streams_task::outbox::Destination;
use klamm_streams_task::plan::{NodeId, TopicId};
use klamm_streams_task::{Context, DataFault, Fault, Stage};

use super::formats::Instruction::{Delete, DeleteAndRespond, Respond, RespondIfFound};
use super::formats::{Instruction, PseudoTopics, Response, Subscription};
use super::hash::{Hash, hash};
use super::sent::{Sent, Standing};
use crate::data::Record;
use crate::data::codec::{Codec, Field};
use crate::dsl::sink::Writing;
use crate::dsl::table::handle::{Change, Freshness, Lookup};
use crate::dsl::table::internal::encoded;
use crate::graph::Output;

pub type Select<K, V, L> = Box<dyn Fn(&K, &V) -> Option<L> + Send + Sync>;

/// The instruction for each foreign key, in their order.
type Instructions<L> = Vec<(Option<L>, Instruction)>;

pub struct Left<K, V, L> {
    /// The node that receives the responses.
    pub node: NodeId,
    pub is_left_join: bool,
    pub select: Select<K, V, L>,
    pub table: Arc<dyn Lookup<K, V>>,
    pub keys: Codec<K>,
    pub values: Codec<V>,
    pub topic: TopicId,
    pub writing: Writing<Option<L>, Subscription>,
}

impl<K: Clone, V: Clone, L: Clone + 'static> Left<K, V, L> {
    pub fn changed(&self, context: &mut Context, record: Record<K, Change<V>>) -> Result<(), Fault> {
        let (record, Change { new, old }) = record.split();
        if new.is_none() && old.is_none() {
            return Ok(());
        }
        let [new_key, old_key] = [&new, &old].map(|value| self.foreign_key(&record.key, value.as_ref()));
        if !self.is_left_join && new.is_some() && new_key.is_none() {
            context.drop_record(Dropped::Null);
        }
        let Some(primary_key) = self.primary_key(context, &record.key)? else { return Ok(()) };
        let planned = self.instructions(context, new_key, old_key);
        let planned = planned.and_then(|instructions| Ok((instructions, self.hash(context, new.as_ref())?)));
        self.sent(context).note_change(&primary_key, planned.as_ref().ok().and_then(|(_, hash)| *hash));
        match planned {
            Ok((instructions, hash)) => self.send(context, &record.with_key(primary_key), hash, instructions),
            Err(fault) => context.bad_record(Stage::Production, fault),
        }
    }

    /// The lookup finds the value that has subscribed last. A newer one in the cache may be undone before it subscribes.
    pub fn responded<W: Clone>(
        &self,
        context: &mut Context,
        record: Record<K, Response<W>>,
        output: &Output<K, Option<(V, Option<W>)>>,
    ) -> Result<(), Fault> {
        let (record, response) = record.split();
        let current = self.table.get(context, &record.key, Freshness::Forwarded)?.map(|(value, _)| value);
        let hash = match self.hash(context, current.as_ref()) {
            Ok(hash) => hash,
            Err(fault) => return context.bad_record(Stage::Processing, fault),
        };
        let Some(primary_key) = self.primary_key(context, &record.key)? else { return Ok(()) };
        match self.sent(context).judge(&primary_key, response.hash, hash) {
            Standing::Current => {
                return output.forward(context, record.join(current.map(|value| (value, response.value))));
            }
            // This response was to delete a result. Java drops it, and keeps the result if the newer subscription is
            // `RespondIfFound` and finds nothing. The newer response may have overtaken this one, so only a third can decide.
            Standing::Outdated if !self.is_left_join && response.value.is_none() => {}
            Standing::Outdated | Standing::Superseded => return Ok(()),
            Standing::Unknown => {}
        }
        let Some(key) = self.foreign_key(&record.key, current.as_ref()) else {
            let unmatched = current.filter(|_| self.is_left_join).map(|value| (value, None));
            return output.forward(context, record.join(unmatched));
        };
        self.sent(context).note_repetition(&primary_key, hash);
        self.send(context, &record.with_key(primary_key), hash, vec![(Some(key), Respond)])
    }

    fn sent<'a>(&self, context: &'a mut Context) -> &'a mut Sent {
        let state = context.state(self.node).get_or_insert_with(|| Box::new(Sent::default()));
        state.downcast_mut().expect("a node's state keeps its type")
    }

    /// `None`: the record is skipped.
    fn primary_key(&self, context: &mut Context, key: &K) -> Result<Option<Bytes>, Fault> {
        match encoded(&self.keys, Field::key(&PseudoTopics(self.topic).primary_key(context)), key) {
            Ok(bytes) => Ok(Some(bytes.into())),
            Err(fault) => context.bad_record(Stage::Production, fault).map(|()| None),
        }
    }

    fn foreign_key(&self, key: &K, value: Option<&V>) -> Option<L> {
        let foreign_key = (self.select)(key, value?);
        if self.writing.keys.is_null(&foreign_key) { None } else { foreign_key }
    }

    fn instructions(
        &self,
        context: &Context,
        new: Option<L>,
        old: Option<L>,
    ) -> Result<Instructions<L>, DataFault> {
        let topic = PseudoTopics(self.topic).foreign_key(context);
        let bytes = |key| encoded(&self.writing.keys, Field::key(&topic), key);
        let is_leaving = old.is_some() && (new.is_none() || bytes(&new)? != bytes(&old)?);
        Ok(match (is_leaving, self.is_left_join, new.is_some()) {
            (true, false, false) => vec![(old, DeleteAndRespond)],
            (true, _, _) => vec![(old, Delete), (new, Respond)],
            (false, true, _) => vec![(new, Respond)],
            (false, false, true) => vec![(new, RespondIfFound)],
            (false, false, false) => Vec::new(),
        })
    }

    fn hash(&self, context: &Context, value: Option<&V>) -> Result<Option<Hash>, DataFault> {
        let topic = PseudoTopics(self.topic).hashed_value(context);
        value.map(|value| Ok(hash(&encoded(&self.values, Field::value(&topic), value)?))).transpose()
    }

    fn send(
        &self,
        context: &mut Context,
        row: &Record<Bytes, ()>,
        hash: Option<Hash>,
        instructions: Instructions<L>,
    ) -> Result<(), Fault> {
        let partition = Some(context.partition());
        instructions.into_iter().try_for_each(|(key, instruction)| {
            let value = Subscription { hash, instruction, primary_key: row.key.clone(), partition };
            let record = Record { key, value, timestamp_ms: row.timestamp_ms, headers: row.headers.clone() };
            self.writing.send(context, (Destination::Planned(self.topic), None), record)
        })
    }
}
