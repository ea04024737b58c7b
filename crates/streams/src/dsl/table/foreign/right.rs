//! The task of the right table (Kafka: `SubscriptionReceiveProcessorSupplier`, `SubscriptionJoinProcessorSupplier`,
//! `ForeignTableJoinProcessorSupplier`).

use std::any::Any;
use std::ops::Bound;
use std::sync::Arc;

use klamm_streams_task::context::Dropped;
use klamm_streams_task::outbox::Destination;
use klamm_streams_task::plan::{StoreId, TopicId};
use klamm_streams_task::store::Scan;
use klamm_streams_task::{Context, Fault, Headers, Stage};

use super::formats::{Instruction, PseudoTopics, Response, Subscription};
use crate::data::Record;
use crate::data::codec::{Codec, Field, typed_box};
use crate::dsl::sink::Writing;
use crate::dsl::table::handle::{Change, Freshness, Lookup};
use crate::dsl::table::internal::encoded;

pub struct Right<K, L, W> {
    pub table: Arc<dyn Lookup<L, W>>,
    pub keys: Codec<L>,
    pub pseudo_topics: PseudoTopics,
    /// The key of a subscription is the length of the foreign key as an `i32`, that key, and the primary key.
    pub subscriptions: StoreId,
    pub topic: TopicId,
    pub writing: Writing<K, Response<W>>,
}

impl<K: Clone + 'static, L, W: Clone + 'static> Right<K, L, W> {
    /// The lookup ignores the cache: a row that is added and deleted there is never forwarded, so no response would follow.
    pub fn subscribed(
        &self,
        context: &mut Context,
        record: Record<Option<L>, Subscription>,
    ) -> Result<(), Fault> {
        let Record { key, value: subscription, timestamp_ms, headers } = record;
        let found = match &key {
            Some(key) => {
                if !self.keep(context, key, &subscription, (timestamp_ms, &headers))? {
                    return Ok(());
                }
                self.table.get(context, key, Freshness::Forwarded)?
            }
            None if subscription.instruction == Instruction::Respond => None,
            None => {
                context.drop_record(Dropped::Null);
                return Ok(());
            }
        };
        let timestamp_ms = found.as_ref().map_or(timestamp_ms, |(_, found_ms)| timestamp_ms.max(*found_ms));
        let value = match (subscription.instruction, found) {
            (Instruction::Delete, _) | (Instruction::RespondIfFound, None) => return Ok(()),
            (Instruction::DeleteAndRespond, _) => None,
            (Instruction::Respond | Instruction::RespondIfFound, found) => found.map(|(value, _)| value),
        };
        self.respond(context, Record { key: subscription, value, timestamp_ms, headers })
    }

    pub fn changed(&self, context: &mut Context, record: Record<L, Change<W>>) -> Result<(), Fault> {
        let Some(prefix) = self.prefix(context, &record.key)? else { return Ok(()) };
        let end = after(&prefix);
        let range = (Bound::Included(&prefix[..]), Bound::Excluded(&end[..]));
        for found in context.store(self.subscriptions).scan(Scan::of(range))? {
            let key = *typed_box(found.value);
            let value = record.value.new.clone();
            let headers = record.headers.clone();
            self.respond(context, Record { key, value, timestamp_ms: record.timestamp_ms, headers })?;
        }
        Ok(())
    }

    /// Stores or deletes a subscription. Returns false if the record is skipped.
    fn keep(
        &self,
        context: &mut Context,
        key: &L,
        subscription: &Subscription,
        (time, headers): (i64, &Headers),
    ) -> Result<bool, Fault> {
        let Some(mut key) = self.prefix(context, key)? else { return Ok(false) };
        key.extend_from_slice(&subscription.primary_key);
        if !context.check_key(self.subscriptions, &key)? {
            return Ok(false);
        }
        let stays = matches!(subscription.instruction, Instruction::Respond | Instruction::RespondIfFound);
        let value = stays.then(|| Box::new(subscription.clone()) as Box<dyn Any>);
        context.put(self.subscriptions, &key, (value, time), headers.clone()).map(|()| true)
    }

    /// How the keys of a row's subscriptions begin. `None`: the record is skipped.
    fn prefix(&self, context: &mut Context, key: &L) -> Result<Option<Vec<u8>>, Fault> {
        match encoded(&self.keys, Field::key(&self.pseudo_topics.foreign_key(context)), key) {
            Ok(key) => Ok(Some([&(key.len() as i32).to_be_bytes(), &key[..]].concat())),
            Err(fault) => context.bad_record(Stage::Processing, fault).map(|()| None),
        }
    }

    fn respond(&self, context: &mut Context, record: Record<Subscription, Option<W>>) -> Result<(), Fault> {
        let Record { key: Subscription { hash, primary_key, partition, .. }, value, timestamp_ms, headers } =
            record;
        let topic = self.pseudo_topics.primary_key(context);
        match self.writing.keys.decode(Field::key(&topic), Some(&primary_key), &headers) {
            Ok(key) => {
                let record = Record { key, value: Response { hash, value }, timestamp_ms, headers };
                self.writing.send(context, (Destination::Planned(self.topic), partition), record)
            }
            Err(fault) => context.bad_record(Stage::Deserialization, fault),
        }
    }
}

/// The first key after all that begin with a prefix. Its first byte is that of a length, and so below 0xff.
fn after(prefix: &[u8]) -> Vec<u8> {
    let last = prefix.iter().rposition(|byte| *byte != 0xff).unwrap_or(0);
    [&prefix[..last], &[prefix[last] + 1]].concat()
}
