//! APIs of the partition leaders.

pub mod alter_replica_log_dirs;
pub mod delete_records;
pub mod describe_log_dirs;
pub mod describe_producers;
pub mod fetch;
pub mod list_offsets;
pub mod offset_for_leader_epoch;
pub mod produce;
mod strays;
