//! Calculations that Kafka's tools share with the console and the command line. They send no requests.
//!
//! - [`offsets`]: new offsets of groups; [`throttles`]: settings that limit reassignments
//! - [`hanging`]: transactions that no coordinator will end

pub mod hanging;
pub mod offsets;
pub mod throttles;
