//! APIs of the active controller. Brokers on other nodes forward clients' requests to it.

pub mod add_raft_voter;
pub mod allocate_producer_ids;
pub mod alter_partition;
pub mod alter_partition_reassignments;
pub mod assign_replicas_to_dirs;
pub mod begin_quorum_epoch;
pub mod broker_heartbeat;
pub mod broker_registration;
pub mod controller_registration;
pub mod create_partitions;
pub mod create_topics;
pub mod delete_topics;
pub mod describe_quorum;
pub mod elect_leaders;
pub mod end_quorum_epoch;
pub mod fetch_metadata;
pub mod fetch_snapshot;
pub mod list_partition_reassignments;
mod quorum_epoch;
pub mod remove_raft_voter;
pub mod unregister_broker;
pub mod unregister_controller;
pub mod update_features;
pub mod update_raft_voter;
pub mod vote;
