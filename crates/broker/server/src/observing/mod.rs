//! What threads record about their work, for metrics, the console and thread dumps.
//!
//! * [`counting`] – counters and histograms
//! * [`activity`] – requests in progress
//! * [`lock_profile`] – the time under each lock, for the benchmark

pub mod activity;
pub mod counting;
pub mod lock_profile;
