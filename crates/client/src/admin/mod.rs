//! Administration of a cluster: [`Admin`], and the types of its calls.

mod client;
mod new_topic;
mod outcome;
mod topic;

pub use client::Admin;
#[cfg(feature = "sasl")]
#[doc(hidden)]
pub use klamm_client_core::admin::acls;
#[doc(hidden)]
pub use klamm_client_core::admin::{
    configs, delegation_tokens, describe_groups, elections, features, group_state, groups, log_dirs, nodes,
    quorum, reassignments, records, topics, transactions,
};
pub use new_topic::{CreatedTopic, NewPartitions, NewTopic};
pub use outcome::PartitionResults;
pub use topic::{PartitionDescription, TopicDescription, TopicListing};
