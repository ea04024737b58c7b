//! APIs that inspect and change the replicas and log directories of this broker.

pub mod alter_replica_log_dirs;
pub mod delete_records;
pub mod describe_log_dirs;
pub mod describe_producers;
pub mod strays;
