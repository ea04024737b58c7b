//! The cluster that a command works with.
//!
//! - [`settings`]: settings of clients from the command line; [`connect`]: clients with such settings
//! - [`warnings`]: what Java's clients log about both
//! - [`topic_filter`]: topics by a regular expression; [`registry`]: the Schema Registry of the console tools
//! - [`deliveries`]: results of records as they arrive; [`throttle`]: a maximum rate of records

pub mod connect;
pub mod deliveries;
pub mod registry;
pub mod settings;
pub mod throttle;
pub mod topic_filter;
pub mod warnings;
