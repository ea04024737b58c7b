//! Does what the node asks of its host.
//!
//! * [`work`] – threads and timers for writes, syncs and background work
//! * [`readers`] – threads that read old records from the disk; [`compactions`] – threads that compact logs
//! * [`peers`] – requests to other nodes
//! * [`events`] – log lines about events in the node

mod compactions;
pub mod events;
pub mod peers;
mod readers;
pub mod work;
