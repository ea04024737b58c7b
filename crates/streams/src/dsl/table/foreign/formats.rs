//! Subscriptions and responses (Kafka: `SubscriptionWrapperSerde`, `SubscriptionResponseWrapperSerde`).
//!
//! | Message | Bytes |
//! |---|---|
//! | subscription | version u8, instruction u8, hash, primary key, and from version 1 on the partition as i32 |
//! | response | version u8, hash, value |
//!
//! A hash has 16 bytes. It is left out if the version has the bit [`NO_HASH`].

use bytes::{Buf, Bytes};
use klamm_streams_task::plan::{KeyValueLayout, Layout, TopicId};
use klamm_streams_task::{Context, DataFault, Headers};

use super::hash::Hash;
use crate::data::codec::{Codec, Coding, Field};

/// This bit is set in the byte of the version if no hash follows.
const NO_HASH: u8 = 0x80;

/// What the right task does with a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instruction {
    /// It deletes the subscription, and does not respond.
    Delete = 0,
    /// It deletes the subscription, and sends a response without a value.
    DeleteAndRespond = 1,
    /// It stores the subscription, and responds even if the right table has no such row.
    Respond = 2,
    /// It stores the subscription, and responds only if the right table has the row.
    RespondIfFound = 3,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Subscription {
    /// The hash of the left value, or `None` if the left row was deleted.
    pub hash: Option<Hash>,
    pub instruction: Instruction,
    pub primary_key: Bytes,
    /// The partition of the left task, to which responses go. Version 0, which Kafka wrote before 3.4, lacks
    /// it.
    pub partition: Option<i32>,
}

#[derive(Clone)]
pub struct Response<W> {
    pub hash: Option<Hash>,
    pub value: Option<W>,
}

/// The topic names that serializers are given for the parts of a subscription. Each is the name of the
/// subscription topic with a suffix. No such topics exist, but a Schema Registry derives its subjects from
/// the names.
#[derive(Clone, Copy)]
pub struct PseudoTopics(pub TopicId);

impl PseudoTopics {
    pub fn primary_key(self, context: &Context) -> String {
        self.with_suffix(context, "-pk")
    }

    pub fn foreign_key(self, context: &Context) -> String {
        self.with_suffix(context, "-fk")
    }

    pub fn hashed_value(self, context: &Context) -> String {
        self.with_suffix(context, "-vh")
    }

    fn with_suffix(self, context: &Context, suffix: &str) -> String {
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
        let version = if data.partition.is_some() { 1 } else { 0 };
        out.push(first_byte(version, data.hash));
        out.push(data.instruction as u8);
        if let Some(hash) = &data.hash {
            out.extend_from_slice(hash);
        }
        out.extend_from_slice(&data.primary_key);
        if let Some(partition) = data.partition {
            out.extend_from_slice(&partition.to_be_bytes());
        }
        Ok(true)
    }

    fn decode(&self, _: Field<'_>, bytes: Option<&Bytes>, _: &Headers) -> Result<Subscription, DataFault> {
        let subscription = bytes.cloned().and_then(parse_subscription);
        subscription.ok_or_else(|| DataFault::bad("the value is no subscription of a join in version 0 or 1"))
    }
}

/// Returns `None` if the bytes are malformed.
fn parse_subscription(mut bytes: Bytes) -> Option<Subscription> {
    let first = bytes.try_get_u8().ok()?;
    let instruction = match bytes.try_get_u8().ok()? {
        0 => Instruction::Delete,
        1 => Instruction::DeleteAndRespond,
        2 => Instruction::Respond,
        3 => Instruction::RespondIfFound,
        _ => return None,
    };
    let hash = take_hash(first, &mut bytes)?;
    let version = first & !NO_HASH;
    let partition = match version {
        0 => None,
        1 => {
            // The primary key has no length, so the partition is taken from the end.
            let key_length = bytes.len().checked_sub(size_of::<i32>())?;
            Some(bytes.split_off(key_length).get_i32())
        }
        _ => return None,
    };
    if partition.is_some_and(|partition| partition < 0) {
        return None;
    }
    Some(Subscription { hash, instruction, primary_key: bytes, partition })
}

/// The format of responses. It has no flag for a missing value, so a value without bytes is read as missing.
pub struct Responses<W>(pub Codec<W>);

impl<W> Coding<Response<W>> for Responses<W> {
    fn encode(&self, field: Field<'_>, data: &Response<W>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        out.push(first_byte(0, data.hash));
        if let Some(hash) = &data.hash {
            out.extend_from_slice(hash);
        }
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
        let malformed = || DataFault::bad("the value is no response of a join in version 0");
        let mut bytes = bytes.cloned().unwrap_or_default();
        let first = bytes.try_get_u8().map_err(|_| malformed())?;
        let version = first & !NO_HASH;
        if version != 0 {
            return Err(malformed());
        }
        let hash = take_hash(first, &mut bytes).ok_or_else(malformed)?;
        if bytes.is_empty() {
            return Ok(Response { hash, value: None });
        }
        let value = self.0.decode(field, Some(&bytes), headers)?;
        Ok(Response { hash, value: Some(value) })
    }
}

fn first_byte(version: u8, hash: Option<Hash>) -> u8 {
    if hash.is_some() { version } else { version | NO_HASH }
}

/// Reads the hash, if the first byte of the message announces one. The outer `None` means that the bytes are
/// too few.
fn take_hash(first: u8, bytes: &mut Bytes) -> Option<Option<Hash>> {
    if first & NO_HASH != 0 {
        return Some(None);
    }
    let hash = bytes.try_get_u128().ok()?;
    Some(Some(hash.to_be_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subscriptions_of_both_versions_keep_their_bytes() {
        let with_hash = [&[1, 3][..], &[7; 16], b"key", &[0, 0, 0, 2]].concat();
        for (bytes, partition) in [(&with_hash[..], Some(2)), (b"\x80\x01key", None)] {
            let decoded = parse_subscription(Bytes::copy_from_slice(bytes)).unwrap();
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
            assert_eq!(parse_subscription(Bytes::from_static(bytes)), None, "{bytes:?}");
        }
    }
}
