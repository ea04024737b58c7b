//! The transforms that come with Apache Iceberg's sink. An optional field that is null stays so in all of them.
//!
//! - [`debezium`], [`dms`]: turn a change event into its row; `change`: the field `_cdc` that both add
//! - [`metadata`]: adds the place of a record in Kafka; [`copy`]: adds a copy of a field

mod change;
pub mod copy;
pub mod debezium;
pub mod dms;
pub mod metadata;
