//! Groups of all kinds, with their members and their lag.
//!
//! - [`group`]: one group; [`read`]: asks the cluster for one or for all; [`list`]: search and order
//! - [`history`]: lag over time; [`trend`]: its rates; [`queue`]: the records of a share group; [`jobs`]: single ones
//! - [`topology`]: what the application of a streams group reads, keeps and writes
//! - [`reset`]: new offsets; [`delete`]: the end of a group or of its offsets; [`remove_member`]

pub mod delete;
pub mod group;
pub mod history;
pub mod jobs;
pub mod list;
pub mod queue;
pub mod read;
pub mod remove_member;
pub mod reset;
pub mod topology;
pub mod trend;
