//! Rebuilds the metadata of a cluster that has lost its quorum, from the copies that have survived (ADR 0022).
//!
//! ```text
//! files of each node ─► Replica ─► the best one ─► a snapshot in a much later epoch, with new voters
//! ```
//! * [`replica`] – what one copy contains, and which copy is the best
//! * [`rebuild`] – the snapshot with which the new quorum begins

pub mod rebuild;
pub mod replica;

use std::collections::BTreeSet;
use std::sync::Arc;

use klamm_base::Uuid;

pub use rebuild::{NewQuorum, Rebuilt, rebuild};
pub use replica::{Replica, ReplicaBuilder};

use crate::{MetadataImage, MetadataRecord, VersionedRecord};

/// The names of the topics of `image` that a snapshot with these records does not have.
pub fn missing_topics(image: &MetadataImage, snapshot: &[VersionedRecord]) -> Vec<Arc<str>> {
    let topic_id = |versioned: &VersionedRecord| match &versioned.record {
        MetadataRecord::Topic(topic) => Some(topic.topic_id),
        _ => None,
    };
    let known: BTreeSet<Uuid> = snapshot.iter().filter_map(topic_id).collect();
    let missing = image.topics.iter().filter(|topic| !known.contains(&topic.id));
    missing.map(|topic| topic.name.clone()).collect()
}
