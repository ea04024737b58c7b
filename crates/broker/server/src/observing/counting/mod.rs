//! Counters and histograms without atomic additions: one thread adds, others read.

mod counter;
mod histogram;

pub use counter::Counter;
pub use histogram::{Counts, Histogram};
