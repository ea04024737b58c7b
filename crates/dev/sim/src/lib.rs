//! Nodes on simulated disks, driven from one seed: no thread, no clock, no socket.
//!
//! - [`machine`]: a disk, clocks and a process with a node; [`executor`] polls its futures in the order in which they are
//!   woken
//! - [`store`]: the object store of tiered storage
//! - [`sim_node`]: one machine that a script controls; [`script`]: the same with a client and a topic
//! - [`client`]: requests as frames, responses as messages; [`requests`]: frequent requests; [`calls`]: those that must
//!   succeed
//! - [`cluster`]: many machines, a network and clients, controlled by a seed
//! - [`workload`], [`churn`]: seeded runs of one node, the second with topics that come and go; [`model`]: what must be true
//!   of them; [`trace`]: what happened, as one number
//!
//! Never shipped. Tests of the node use it too.

pub mod calls;
pub mod churn;
pub mod client;
pub mod cluster;
pub mod executor;
pub mod machine;
pub mod model;
pub mod requests;
pub mod script;
pub mod sim_node;
pub mod store;
pub mod trace;
pub mod workload;

pub use client::Client;
pub use script::Script;
pub use sim_node::SimNode;
