//! Messages that consumers embed in JoinGroup and SyncGroup: subscriptions of members, and assignments of the leader
//! (Kafka: `ConsumerProtocol`).
//!
//! Both begin with their version as 16 bits, outside of the message. A reader takes a newer version as the newest that it
//! knows.
//!
//! | Subscription | since version |
//! |---|---|
//! | topics, user data | 0 |
//! | owned partitions (KIP-429) | 1 |
//! | generation in which they were assigned (KIP-814) | 2 |
//! | rack (KIP-881) | 3 |

use bytes::{Buf, Bytes};
use klamm_base::codec::{DecodeError, Message, Reader, Sink, Writer};

pub use consumer_protocol_assignment::ConsumerProtocolAssignment;
pub use consumer_protocol_subscription::ConsumerProtocolSubscription;

/// Protocol type of groups whose members embed these messages.
pub const CONSUMER_PROTOCOL_TYPE: &str = "consumer";

/// Encodes a subscription or an assignment behind its version.
///
/// # Panics
/// When there is no such version. Every version can encode every message.
pub fn encode<M: Message>(message: &M, version: i16) -> Bytes {
    let mut writer = Writer::new();
    writer.i16(version);
    let written = message.encode(&mut writer, version);
    written.unwrap_or_else(|error| panic!("version {version} of an embedded message: {error}"));
    writer.into_bytes()
}

/// Decodes a subscription or an assignment.
///
/// # Errors
/// [`DecodeError`]: clients may send anything.
pub fn decode<M: Message>(bytes: Bytes) -> Result<M, DecodeError> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16()?;
    M::decode(&mut reader, version.min(M::SCHEMA.versions.max))
}

/// The version of a subscription or an assignment, and the message without it; `None` if the bytes are too short.
pub fn split_version(mut bytes: Bytes) -> Option<(i16, Bytes)> {
    let version = bytes.try_get_i16().ok()?;
    Some((version, bytes))
}

/// The topics of a subscription without copies, for coordinators with many members; `None` if they are more than `max`, or
/// the bytes up to the user data are invalid. Version 0 is the beginning of all versions.
pub fn subscribed_topics(mut subscription: &[u8], max: usize) -> Option<Vec<&str>> {
    let _version = subscription.split_off(..2)?;
    let count = usize::try_from(i32::from_be_bytes(number(&mut subscription)?)).ok()?;
    if count > max {
        return None;
    }
    let topics: Option<Vec<&str>> = (0..count).map(|_| string(&mut subscription)).collect();
    let user_data = usize::try_from(i32::from_be_bytes(number(&mut subscription)?)).unwrap_or(0);
    subscription.split_off(..user_data)?;
    topics
}

fn string<'a>(bytes: &mut &'a [u8]) -> Option<&'a str> {
    let len = usize::try_from(i16::from_be_bytes(number(bytes)?)).ok()?;
    std::str::from_utf8(bytes.split_off(..len)?).ok()
}

fn number<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

pub mod consumer_protocol_subscription {
    //! What a member subscribes to and owns.

    use bytes::Bytes;
    use klamm_wire_derive::Message;

    #[derive(Clone, Debug, PartialEq, Message)]
    #[kafka(data, versions = "0-3", flexible = "none")]
    pub struct ConsumerProtocolSubscription {
        pub topics: Vec<String>,
        #[kafka(nullable = "0+", default = null)]
        pub user_data: Option<Bytes>,
        #[kafka(versions = "1+", ignorable)]
        pub owned_partitions: Vec<TopicPartition>,
        #[kafka(versions = "2+", default = -1, ignorable)]
        pub generation_id: i32,
        #[kafka(versions = "3+", nullable = "3+", default = null, ignorable)]
        pub rack_id: Option<String>,
    }

    #[derive(Clone, Debug, PartialEq, Message)]
    pub struct TopicPartition {
        #[kafka(versions = "1+", key)]
        pub topic: String,
        #[kafka(versions = "1+")]
        pub partitions: Vec<i32>,
    }
}

pub mod consumer_protocol_assignment {
    //! The partitions of a member.

    use bytes::Bytes;
    use klamm_wire_derive::Message;

    #[derive(Clone, Debug, PartialEq, Message)]
    #[kafka(data, versions = "0-3", flexible = "none")]
    pub struct ConsumerProtocolAssignment {
        pub assigned_partitions: Vec<TopicPartition>,
        #[kafka(nullable = "0+", default = null)]
        pub user_data: Option<Bytes>,
    }

    #[derive(Clone, Debug, PartialEq, Message)]
    pub struct TopicPartition {
        #[kafka(key)]
        pub topic: String,
        pub partitions: Vec<i32>,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subscription(topics: &[&str]) -> Bytes {
        let topics = topics.iter().map(|topic| (*topic).to_owned()).collect();
        encode(&ConsumerProtocolSubscription { topics, ..ConsumerProtocolSubscription::default() }, 3)
    }

    #[test]
    fn a_newer_version_is_read_as_the_newest_known() {
        let mut newer = subscription(&["t"]).to_vec();
        newer[1] = 9;
        newer.extend_from_slice(b"more");
        let decoded = decode::<ConsumerProtocolSubscription>(newer.into()).map(|message| message.topics);
        assert_eq!(decoded, Ok(vec!["t".to_owned()]));
        assert!(decode::<ConsumerProtocolSubscription>(Bytes::from_static(b"\0\0\x7f\xff\xff\xff")).is_err());
        assert!(decode::<ConsumerProtocolAssignment>(Bytes::from_static(b"\xff\xff\0\0\0\0")).is_err());
    }

    #[test]
    fn topics_of_truncated_subscriptions_are_unknown() {
        let topics = ["ü", "a", "", "a"];
        // Without the fields after the user data.
        let whole = subscription(&topics);
        let version_0 = &whole[..whole.len() - 10];
        assert_eq!(subscribed_topics(version_0, 4).as_deref(), Some(&topics[..]));
        assert_eq!(subscribed_topics(&whole, 3), None);
        for len in 0..version_0.len() {
            assert_eq!(subscribed_topics(&version_0[..len], 4), None, "{len} bytes");
        }
    }
}
