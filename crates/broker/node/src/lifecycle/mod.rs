//! What happens to the whole broker: start, registration, new metadata, periodic disk work.
//!
//! * [`boot`] – the steps of a start
//! * [`registration`] – registration and heartbeats
//! * [`publisher`] – applies a new image in a fixed order; [`replicas`] – its partitions; `topic_configs` – their settings
//! * [`housekeeping`], [`jobs`] – periodic disk work; [`scrubber`] – the search for damaged batches
//! * [`disk_watch`] – full, stalled and unreadable disks; [`hand_over`] – how their replicas leave the ISR
//! * `repairs` – when damaged replicas are replaced

pub mod boot;
pub mod disk_watch;
pub mod hand_over;
pub mod housekeeping;
pub mod jobs;
pub mod publisher;
pub mod registration;
mod repairs;
pub mod replicas;
pub mod scrubber;
mod topic_configs;
