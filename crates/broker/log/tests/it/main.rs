//! Tests of this crate's public interface: logs on a simulated disk, their files and their recovery.

mod appending;
mod corruption;
mod crash;
mod failing;
mod golden;
mod harness;
mod hostile;
mod indexes;
mod leftovers;
mod links;
mod reading;
mod recovery;
mod rolling;
mod summaries;
