//! The settings of the connectors.
//!
//! - `common`: of several connectors; [`source`], [`checkpoint`], [`heartbeat`]: of one
//! - `rows`: kinds of settings; `tables`: the table of each connector

pub mod checkpoint;
mod common;
pub mod heartbeat;
mod rows;
pub mod source;
mod tables;

pub use common::{
    ADMIN_TIMEOUT, EMITS_SYNCS, ENABLED, EXCLUDED_TOPICS, IDENTITY_POLICY, POLICY, SEPARATES_INTERNAL_TOPICS,
    SEPARATOR, SOURCE_ALIAS, STRIMZI_IDENTITY_POLICY, SYNCS_LOCATION, TARGET_ALIAS, TASK_INDEX, TOPICS,
};
pub use tables::{CHECKPOINT_TABLE, HEARTBEAT_TABLE, SOURCE_TABLE};
