//! Administration of a cluster: [`Admin`], and the types of its calls.
//!
//! Most calls are about one resource. Those about many partitions return [`PartitionResults`]. Ids of topics, clusters and
//! directories have Kafka's text form. The calls for ACLs and SCRAM users need the feature `sasl`.

#[cfg(feature = "sasl")]
mod acl;
#[cfg(feature = "sasl")]
mod acl_binding;
#[cfg(feature = "sasl")]
mod acl_codes;
mod client;
mod config;
mod config_entry;
mod feature;
mod group;
mod group_description;
mod log_dir;
mod new_topic;
mod node;
mod offset;
mod outcome;
mod producer;
mod quota;
mod replica;
mod streams_group;
mod token;
mod topic;
mod transaction;
#[cfg(feature = "sasl")]
mod user;
mod voter;

pub use client::Admin;
pub use config::{ConfigChanges, ConfigResource};
pub use config_entry::{ConfigEntry, ConfigSource, ConfigSynonym};
pub use feature::{FeatureUpdates, Features};
pub use group_description::{GroupDescription, GroupListing, GroupState, GroupType, MemberDescription};
#[cfg(feature = "sasl")]
#[doc(hidden)]
pub use klamm_client_core::admin::acls;
#[doc(hidden)]
pub use klamm_client_core::admin::{
    configs, delegation_tokens, describe_groups, elections, features, group_state, groups, log_dirs, nodes,
    quorum, reassignments, records, topics, transactions,
};
pub use log_dir::{LogDir, ReplicaLog};
pub use new_topic::{CreatedTopic, NewPartitions, NewTopic};
pub use node::{ClusterDescription, Node};
pub use offset::{ListedOffset, OffsetSpec};
pub use outcome::PartitionResults;
pub use producer::ProducerState;
pub use quota::{QuotaChanges, QuotaEntity, QuotaName};
pub use replica::{Election, Reassignment};
pub use streams_group::{StreamsGroupDescription, StreamsMember, StreamsTask, Subtopology};
pub use token::{DelegationToken, NewToken};
pub use topic::{PartitionDescription, TopicDescription, TopicListing};
pub use transaction::{TransactionDescription, TransactionFilter, TransactionListing, TransactionState};
pub use voter::{Endpoint, Quorum, QuorumReplica};
#[cfg(feature = "sasl")]
pub use {
    acl::AclFilter,
    acl_binding::{Acl, AclResource},
    acl_codes::{AclOperation, AclPermission, AclResourceType},
    user::{ScramCredential, ScramMechanism, ScramPassword},
};
