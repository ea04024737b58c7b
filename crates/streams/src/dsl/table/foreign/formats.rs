//! Subscriptions and responses (Kafka: `SubscriptionWrapperSerde`, `SubscriptionResponseWrapperSerde`).

use bytes::{Buf, Bytes};
use klamm_streams_task::plan::{KeyValueLayout, Layout, TopicId};
use klamm_streams_task::{Context, DataFault, Headers};

use super::hash::Hash;
use crate::data::codec::{Codec, Coding, Field};

/// Set in the byte of the version.
const NO_HASH: u8 = 0x80;

/// What the right task does with a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instruction {
    Delete = 0,
    /// The response has no value.
    DeleteAndRespond = 1,
    Respond = 2,
    RespondIfFound = 3,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Subscription {
    /// `None`: the left row was deleted.
    pub hash: Option<Hash>,
    pub instruction: Instruction,
    pub primary_key: Bytes,
    /// That of the left task. Version 0, which Kafka wrote before 3.4, lacks it.
    pub partition: Option<i32>,
}

#[derive(Clone)]
pub struct Response<W> {
    pub hash: Option<Hash>,
    pub value: Option<W>,
}

/// The topics that serializers are told for the parts of a subscription. A registry derives its subjects from them.
#[derive(Clone, Copy)]
pub struct PseudoTopics(pub TopicId);

impl PseudoTopics {
    pub fn primary_key(self, context: &Context) -> String {
        self.with(context, "-pk")
    }

    pub fn foreign_key(self, context: &Context) -> String {
        self.with(context, "-fk")
    }

    pub fn hashed_value(self, context: &Context) -> String {
        self.with(context, "-vh")
    }

    fn with(self, context: &Context, suffix: &str) -> String {
        [context.application().topic(self.0), suffix].concat()
    }
}

/// The format of subscriptions, and the layout of their store (Kafka: `SubscriptionStoreFactory`).
pub struct Subscriptions;

impl Layout for Subscriptions {
    fn name(&self) -> &'static str {
        KeyValueLayout.name()
    }

    fn logs_each_change(&self) -> bool {
        true
    }
}

impl Coding<Subscription> for Subscriptions {
    fn encode(&self, _: Field<'_>, data: &Subscription, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        out.extend([first_byte(data.partition.is_some().into(), data.hash), data.instruction as u8]);
        out.extend(data.hash.iter().flatten());
        out.extend_from_slice(&data.primary_key);
        out.extend(data.partition.iter().flat_map(|partition| partition.to_be_bytes()));
        Ok(true)
    }

    fn decode(&self, _: Field<'_>, bytes: Option<&Bytes>, _: &Headers) -> Result<Subscription, DataFault> {
        let subscription = bytes.cloned().and_then(subscription);
        subscription.ok_or_else(|| DataFault::bad("the value is no subscription of a join in version 0 or 1"))
    }
}

fn subscription(mut bytes: Bytes) -> Option<Subscription> {
    use Instruction::{Delete, DeleteAndRespond, Respond, RespondIfFound};
    let first = bytes.try_get_u8().ok()?;
    let instruction = bytes.try_get_u8().ok()?;
    let instruction = *[Delete, DeleteAndRespond, Respond, RespondIfFound].get(usize::from(instruction))?;
    let hash = take_hash(first, &mut bytes)?;
    let partition = match first & !NO_HASH {
        0 => None,
        1 => Some(bytes.split_off(bytes.len().checked_sub(4)?).get_i32()),
        _ => return None,
    };
    let is_valid = partition.is_none_or(|partition| partition >= 0);
    is_valid.then_some(Subscription { hash, instruction, primary_key: bytes, partition })
}

/// A value without bytes is read as none.
pub struct Responses<W>(pub Codec<W>);

impl<W> Coding<Response<W>> for Responses<W> {
    fn encode(&self, field: Field<'_>, data: &Response<W>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        out.push(first_byte(0, data.hash));
        out.extend(data.hash.iter().flatten());
        if let Some(value) = &data.value {
            self.0.encode(field, value, out)?;
        }
        Ok(true)
    }

    fn decode(
        &self,
        field: Field<'_>,
        bytes: Option<&Bytes>,
        headers: &Headers,
    ) -> Result<Response<W>, DataFault> {
        let mut bytes = bytes.cloned().unwrap_or_default();
        let first = bytes.try_get_u8().ok().filter(|first| first & !NO_HASH == 0);
        let hash = first.and_then(|first| take_hash(first, &mut bytes));
        let hash = hash.ok_or_else(|| DataFault::bad("the value is no response of a join in version 0"))?;
        let value = (!bytes.is_empty()).then(|| self.0.decode(field, Some(&bytes), headers));
        Ok(Response { hash, value: value.transpose()? })
    }
}

fn first_byte(version: u8, hash: Option<Hash>) -> u8 {
    if hash.is_some() { version } else { version | NO_HASH }
}

/// `None` if the bytes are too few.
fn take_hash(first: u8, bytes: &mut Bytes) -> Option<Option<Hash>> {
    if first & NO_HASH == 0 {
        bytes.try_get_u128().ok().map(|hash| Some(hash.to_be_bytes()))
    } else {
        Some(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subscriptions_of_both_versions_keep_their_bytes() {
        let with_hash = [&[1, 3][..], &[7; 16], b"key", &[0, 0, 0, 2]].concat();
        for (bytes, partition) in [(&with_hash[..], Some(2)), (b"\x80\x01key", None)] {
            let decoded = subscription(Bytes::copy_from_slice(bytes)).unwrap();
            assert_eq!((&decoded.primary_key[..], decoded.partition), (&b"key"[..], partition));
            let mut encoded = Vec::new();
            Subscriptions.encode(Field::value("topic"), &decoded, &mut encoded).unwrap();
            assert_eq!(encoded, bytes);
        }
    }

    #[test]
    fn damaged_subscriptions_are_refused() {
        for bytes in
            [&b"\x81"[..], b"\x82\0key!", b"\x81\x04key!", b"\x81\0ab", b"\x01\0key!", b"\x81\0\xff\0\0\0"]
        {
            assert_eq!(subscription(Bytes::from_static(bytes)), None, "{bytes:?}");
        }
    }
}
