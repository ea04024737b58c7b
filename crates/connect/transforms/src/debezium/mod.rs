//! Debezium's transforms of change events.
//!
//! - `envelope`: recognises an event; `metadata`: its fields that become headers or fields of the row
//! - [`new_state`]: replaces an event with its row; `dropped_fields`: removes the fields that a header names
//! - [`logical_topic`]: merges the topics of several tables

mod dropped_fields;
mod envelope;
pub mod logical_topic;
mod metadata;
pub mod new_state;
