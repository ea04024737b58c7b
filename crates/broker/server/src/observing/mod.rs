//! What threads record about their work, for metrics, the console and thread dumps.
//!
//! * [`counting`] – counters and histograms
//! * [`activity`] – requests in progress

pub mod activity;
pub mod counting;
