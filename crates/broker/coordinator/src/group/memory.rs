//! Memory of groups in bytes: a sum of the lengths of all strings with their copies, and of constants for the
//! structures around them.
//!
//! | Counter | Contents |
//! |---|---|
//! | kept | groups, members, member ids, offsets; assignments and changes that wait for their commit |
//! | uncommitted | values that uncommitted records have replaced, and what is needed to undo changes |
//!
//! Every change updates both counters, and a shard decides only by them. Loading the log is never refused, and neither
//! is a change that needs no more memory.

use bytes::Bytes;

/// Structs, tree nodes and blocks of the allocator, rounded up.
pub const GROUP: usize = 800;
pub const MEMBER: usize = 1_000;
const PENDING: usize = 400;
const PROTOCOL: usize = 200;
const LIST: usize = 100;
const TOPIC: usize = 100;
/// An offset with the unused part of its list.
pub const OFFSET: usize = 64;
pub const METADATA: usize = 64;
/// A list of offsets, besides its names.
pub const OFFSETS_OF_TOPIC: usize = 200;
pub const AFTER: usize = 400;
pub const ASSIGNED: usize = 120;
const ASSIGNED_TOPIC: usize = 500;
const ASSIGNED_PARTITION: usize = 32;

/// Strings of a member, of which maps and timers have copies. `others` is the length of those without copies.
pub fn names_bytes(group_id: usize, member_id: usize, instance_id: usize, others: usize) -> usize {
    MEMBER + 2 * group_id + 8 * member_id + 3 * instance_id + others
}

/// A member id that was given out and has not joined.
pub fn pending_bytes(group_id: usize, member_id: usize) -> usize {
    PENDING + 2 * group_id + 4 * member_id
}

/// A list of subscribed topics.
pub fn list_bytes(list: usize) -> usize {
    LIST + list
}

/// A topic of such lists, counted once, and its copy in the last generation.
pub fn topic_bytes(name: usize) -> usize {
    2 * (TOPIC + name)
}

/// Names of protocols, which the group also has, with their metadata.
pub fn protocols_bytes<'a>(protocols: impl Iterator<Item = (&'a String, &'a Bytes)>) -> usize {
    protocols.map(|(name, metadata)| PROTOCOL + 3 * name.len() + metadata.len()).sum()
}

/// Partitions of one topic in the current or the target assignment of a member of a consumer group.
pub fn assigned_bytes(partitions: usize) -> usize {
    ASSIGNED_TOPIC + ASSIGNED_PARTITION * partitions
}

/// A regular expression with the topics that it matches.
pub fn matched_bytes(regex: &str, topics: &[String]) -> usize {
    list_bytes(2 * regex.len()) + topics.iter().map(|topic| subscribed_bytes(topic.len())).sum::<usize>()
}

/// A topic that a member of a consumer group names, or that a regular expression matches.
pub fn subscribed_bytes(topic: usize) -> usize {
    2 * (LIST + topic)
}
