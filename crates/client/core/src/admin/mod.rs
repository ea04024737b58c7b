//! Administrative operations that take more than one request (Kafka: `Admin`).
//!
//! Each operation is a function on a [`crate::Cluster`]. If items of one call can fail separately, each has its own
//! result. After temporary errors, requests are repeated until `default.api.timeout.ms` is over.
//!
//! - [`topics`]: list, describe, create, enlarge, delete
//! - [`configs`]: settings of topics, brokers and the rest
//! - [`reassignments`]: partitions that move to other brokers
//! - [`records`]: offsets by time, and deleting the oldest records
//! - [`quorum`]: the controllers that vote; [`features`]: what a cluster's nodes support and have finalized
//! - [`nodes`]: the cluster itself; [`log_dirs`]: their log directories
//! - [`transactions`]: list, describe and abort transactions, and the producers of partitions
//! - [`groups`]: list, delete, and the offsets of groups; [`describe_groups`]: their members
//! - [`group_details`]: the request behind [`describe_groups`]; [`group_state`]: names of states and types
//! - [`share_groups`], [`streams_groups`]: what only these kinds of groups have
//! - [`acls`]: describe, create and delete ACLs; [`delegation_tokens`]: create, renew, expire and describe tokens
//! - [`quotas`]: limits of clients; [`users`]: SCRAM credentials
//! - [`plans`]: calculations that Kafka's tools share with the console and the command line

#[cfg(feature = "sasl")]
pub mod acls;
pub mod configs;
pub mod delegation_tokens;
pub mod describe_groups;
pub mod elections;
pub mod features;
pub mod group_details;
pub mod group_state;
pub mod groups;
pub mod log_dirs;
pub mod nodes;
pub mod plans;
pub mod quorum;
pub mod quotas;
pub mod reassignments;
pub mod records;
pub mod share_groups;
pub mod streams_groups;
pub mod topics;
pub mod transactions;
#[cfg(feature = "sasl")]
pub mod users;
