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
use klamm_streams_task::plan::{NodeId, TopicId};
use klamm_streams_task::{Context, DataFault, Fault, Stage};

use super::formats::Instruction::{Delete, DeleteAndRespond, Respond, RespondIfFound};
use super::formats::{Instruction, PseudoTopics, Response, Subscription};
use super::hash::{Hash, hash};
use super::sent::{ResponseStatus, SentSubscriptions};
use crate::data::Record;
use crate::data::codec::{Codec, Field};
use crate::dsl::sink::TopicWriter;
use crate::dsl::table::handle::{Change, Freshness, Lookup};
use crate::dsl::table::internal::encoded;
use crate::graph::Output;

/// The user's function that returns the foreign key of a left row.
pub type Select<K, V, L> = Box<dyn Fn(&K, &V) -> Option<L> + Send + Sync>;

/// The foreign keys to which subscriptions go, each with its instruction, in the order in which they are
/// sent.
type Instructions<L> = Vec<(Option<L>, Instruction)>;

/// `K` and `V` are the types of the left table, and `L` is the type of the foreign key.
pub struct LeftSide<K, V, L> {
    /// The node that receives the responses. Its state is the [`SentSubscriptions`] of the task.
    pub node: NodeId,
    pub is_left_join: bool,
    pub select: Select<K, V, L>,
    pub table: Arc<dyn Lookup<K, V>>,
    pub keys: Codec<K>,
    pub values: Codec<V>,
    /// The topic of subscriptions.
    pub topic: TopicId,
    pub writer: TopicWriter<Option<L>, Subscription>,
}

impl<K: Clone, V: Clone, L: Clone + 'static> LeftSide<K, V, L> {
    /// Sends the subscriptions for a change of a left row.
    pub fn on_change(&self, context: &mut Context, record: Record<K, Change<V>>) -> Result<(), Fault> {
        let (record, Change { new, old }) = record.split();
        if new.is_none() && old.is_none() {
            return Ok(());
        }
        let new_key = self.foreign_key(&record.key, new.as_ref());
        let old_key = self.foreign_key(&record.key, old.as_ref());
        if !self.is_left_join && new.is_some() && new_key.is_none() {
            context.drop_record(Dropped::Null);
        }
        let Some(primary_key) = self.primary_key(context, &record.key)? else { return Ok(()) };
        match self.prepare_subscriptions(context, new_key, old_key, new.as_ref()) {
            Ok((instructions, hash)) => {
                self.sent(context).note_change(&primary_key, hash);
                self.send(context, &record.with_key(primary_key), hash, instructions)
            }
            Err(fault) => {
                // The row has changed even if it cannot subscribe, so responses to its earlier value are
                // outdated.
                self.sent(context).note_change(&primary_key, None);
                context.bad_record(Stage::Production, fault)
            }
        }
    }

    /// Returns the instructions for a change, and the hash of its new value.
    fn prepare_subscriptions(
        &self,
        context: &Context,
        new_key: Option<L>,
        old_key: Option<L>,
        new_value: Option<&V>,
    ) -> Result<(Instructions<L>, Option<Hash>), DataFault> {
        let instructions = self.instructions(context, new_key, old_key)?;
        let hash = self.hash(context, new_value)?;
        Ok((instructions, hash))
    }

    /// Joins a response with its left row. If the response is for another value, it is dropped or the row
    /// subscribes again.
    ///
    /// The lookup finds the value that has subscribed last. A newer one in the cache may be undone before it subscribes.
    pub fn on_response<W: Clone>(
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
        match self.sent(context).classify(&primary_key, response.hash, hash) {
            ResponseStatus::Current => {
                let joined = current.map(|value| (value, response.value));
                return output.forward(context, record.join(joined));
            }
            // This response was to delete a result. Java drops it, and keeps the result if the newer subscription is
            // `RespondIfFound` and finds nothing. The newer response may have overtaken this one, so only a third can decide.
            ResponseStatus::Outdated if !self.is_left_join && response.value.is_none() => {}
            ResponseStatus::Outdated | ResponseStatus::Superseded => return Ok(()),
            ResponseStatus::Unknown => {}
        }
        let Some(key) = self.foreign_key(&record.key, current.as_ref()) else {
            // Without a foreign key, the row can have no match, so its result is known without a
            // subscription.
            let unmatched = if self.is_left_join { current.map(|value| (value, None)) } else { None };
            return output.forward(context, record.join(unmatched));
        };
        self.sent(context).note_repetition(&primary_key, hash);
        self.send(context, &record.with_key(primary_key), hash, vec![(Some(key), Respond)])
    }

    fn sent<'a>(&self, context: &'a mut Context) -> &'a mut SentSubscriptions {
        let state = context.state(self.node).get_or_insert_with(|| Box::new(SentSubscriptions::default()));
        state.downcast_mut().expect("a node's state keeps its type")
    }

    /// Encodes the key of a left row. Returns `None` if that fails and the record is skipped.
    fn primary_key(&self, context: &mut Context, key: &K) -> Result<Option<Bytes>, Fault> {
        let topic = PseudoTopics(self.topic).primary_key(context);
        match encoded(&self.keys, Field::key(&topic), key) {
            Ok(bytes) => Ok(Some(bytes.into())),
            Err(fault) => {
                context.bad_record(Stage::Production, fault)?;
                Ok(None)
            }
        }
    }

    fn foreign_key(&self, key: &K, value: Option<&V>) -> Option<L> {
        let foreign_key = (self.select)(key, value?);
        if self.writer.keys.is_null(&foreign_key) { None } else { foreign_key }
    }

    /// Implements the table at the top of this file. `new` and `old` are foreign keys, which are compared by
    /// their bytes.
    fn instructions(
        &self,
        context: &Context,
        new: Option<L>,
        old: Option<L>,
    ) -> Result<Instructions<L>, DataFault> {
        let topic = PseudoTopics(self.topic).foreign_key(context);
        let bytes = |key| encoded(&self.writer.keys, Field::key(&topic), key);
        let leaves_old_key = old.is_some() && (new.is_none() || bytes(&new)? != bytes(&old)?);
        let instructions = if leaves_old_key && new.is_none() && !self.is_left_join {
            vec![(old, DeleteAndRespond)]
        } else if leaves_old_key {
            vec![(old, Delete), (new, Respond)]
        } else if self.is_left_join {
            vec![(new, Respond)]
        } else if new.is_some() {
            vec![(new, RespondIfFound)]
        } else {
            Vec::new()
        };
        Ok(instructions)
    }

    fn hash(&self, context: &Context, value: Option<&V>) -> Result<Option<Hash>, DataFault> {
        let topic = PseudoTopics(self.topic).hashed_value(context);
        let Some(value) = value else { return Ok(None) };
        let bytes = encoded(&self.values, Field::value(&topic), value)?;
        Ok(Some(hash(&bytes)))
    }

    fn send(
        &self,
        context: &mut Context,
        row: &Record<Bytes, ()>,
        hash: Option<Hash>,
        instructions: Instructions<L>,
    ) -> Result<(), Fault> {
        let partition = Some(context.partition());
        for (key, instruction) in instructions {
            let value = Subscription { hash, instruction, primary_key: row.key.clone(), partition };
            let record = Record { key, value, timestamp_ms: row.timestamp_ms, headers: row.headers.clone() };
            self.writer.send(context, self.topic, record)?;
        }
        Ok(())
    }
}
