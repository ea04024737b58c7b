//! What a consumer reads from other members of its group, from producers, and from its settings.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_client_core::Address;
use klamm_client_core::group::Assignor;
use klamm_client_core::group::consumer_protocol::{Subscription, decode_assignment, encode_assignment};
use klamm_client_core::registry::Framed;

use crate::input::{Input, seed, seeds_of};
use crate::parts::{Accepted, Part};

pub const PROTOCOL: Part = Part::new("consumer protocol", protocol, protocol_seeds);
pub const ASSIGNORS: Part = Part::new("assignors", assignors, assignor_seeds);
pub const SCHEMA_IDS: Part = Part::new("schema ids", schema_id, || {
    vec![seed(&[0], &[b""], b"\0\0\0\0\x07data"), seed(&[1], &[&[1; 18]], b"data")]
});
pub const ADDRESSES: Part =
    Part::new("addresses", addresses, || seeds_of(&[], &["a:9092, SSL://[::1]:9093,", "10.0.0.1:+1"]));

const ALL_ASSIGNORS: [Assignor; 4] =
    [Assignor::Range, Assignor::RoundRobin, Assignor::Sticky, Assignor::CooperativeSticky];
/// Topics, and their numbers of partitions.
const TOPICS: [(&str, i32); 2] = [("a", 3), ("b", 2)];
/// Maximum number of members in one input.
const MEMBERS_MAX: usize = 8;

/// A decoded value stays the same when it is encoded and decoded again.
fn protocol(input: Input<'_>) -> Accepted {
    let bytes = Bytes::copy_from_slice(input.rest());
    let subscription = Subscription::decode(bytes.clone()).ok();
    if let Some(subscription) = &subscription {
        assert_eq!(Subscription::decode(subscription.encode()).ok().as_ref(), Some(subscription));
    }
    let assignment = decode_assignment(bytes).ok();
    if let Some(assignment) = &assignment {
        assert_eq!(decode_assignment(encode_assignment(assignment)).ok().as_ref(), Some(assignment));
    }
    (subscription.is_some() || assignment.is_some()).then_some(())
}

/// Whatever the members claim to own, each partition goes to one subscriber. A cooperative assignor holds some back.
fn assignors(mut input: Input<'_>) -> Accepted {
    let assignor = input.pick(&ALL_ASSIGNORS);
    let mut members = Vec::new();
    while members.is_empty() || (!input.is_empty() && members.len() < MEMBERS_MAX) {
        let metadata = Bytes::copy_from_slice(input.piece());
        members.push(assignor.member(members.len().to_string(), None, metadata).ok()?);
    }
    let mut unassigned = BTreeSet::new();
    for (topic, count) in TOPICS {
        if members.iter().any(|member| member.topics.contains(topic)) {
            unassigned.extend((0..count).map(|index| TopicPartition::new(topic, index)));
        }
    }
    let counts = BTreeMap::from(TOPICS.map(|(topic, count)| (topic.to_owned(), count)));
    let assignment = assignor.assign(&members, &counts);
    for member in &members {
        for partition in &assignment[&member.member_id] {
            assert!(member.topics.contains(&*partition.topic), "{assignment:?} for {members:?}");
            assert!(unassigned.remove(partition), "{assignment:?} for {members:?}");
        }
    }
    assert!(
        unassigned.is_empty() || assignor == Assignor::CooperativeSticky,
        "{assignment:?} for {members:?}"
    );
    Some(())
}

/// The id is in the bytes or in a header, and the payload ends as the bytes do.
fn schema_id(mut input: Input<'_>) -> Accepted {
    let has_header = input.flag();
    let header = Some(input.piece()).filter(|_| has_header);
    let bytes = input.rest();
    let framed = Framed::read(bytes, header).ok()?;
    assert!(if has_header { framed.payload.ends_with(bytes) } else { bytes.ends_with(&framed.payload) });
    drop(framed.id.to_string());
    Some(())
}

/// An address is printed and read again the same, unless brackets are a part of its host.
fn addresses(input: Input<'_>) -> Accepted {
    for address in Address::parse_list(input.rest_text()?).ok()? {
        if !address.host.starts_with('[') {
            assert_eq!(address.to_string().parse(), Ok(address));
        }
    }
    Some(())
}

fn subscription(generation_id: i32) -> Subscription {
    Subscription {
        topics: TOPICS.map(|(topic, _)| topic.to_owned()).into(),
        user_data: None,
        owned: [TopicPartition::new("a", 0), TopicPartition::new("b", generation_id)].into(),
        generation_id,
        rack: Some("rack".to_owned()),
    }
}

fn protocol_seeds() -> Vec<Vec<u8>> {
    let subscription = subscription(1);
    vec![subscription.encode().into(), encode_assignment(&subscription.owned).into()]
}

fn assignor_seeds() -> Vec<Vec<u8>> {
    let of_assignor = |(index, assignor): (u8, Assignor)| {
        let metadata =
            |generation| assignor.metadata(subscription(generation), &subscription(generation).owned);
        seed(&[index], &[&metadata(0), &metadata(1)], b"")
    };
    (0..).zip(ALL_ASSIGNORS).map(of_assignor).collect()
}
