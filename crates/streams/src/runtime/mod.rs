//! Runs a topology against a cluster.
//!
//! ```text
//! Streams ─► supervisor ─┬─► global: fills global tables, before any worker starts
//!                        └─► worker (each thread) ─┬─► restoration: survey ─► changelogs ─┐
//!                                                  └─► running: feed ─► tasks ─► output ◄─┘ ─► commit
//! ```
//!
//! There is one way to recover: a thread drops all its tasks, and they begin again as after a crash.
//!
//! - [`streams`], [`statistics`]: the public handle; [`process`]: what threads share; [`board`]: what they report
//! - [`last_copy`]: a check before the threads start
//! - [`supervisor`]: starts and joins the threads; [`upkeep`]: local state and topics; [`idle`]: closes idle windows
//! - [`worker`]: follows the group; [`interruption`], [`stall`]: faults; [`leases`]: one writer for each storage
//! - [`restoration`], [`survey`], [`extent`], [`changelog`]: tasks before they run, and standby tasks
//! - [`running`], [`feed`], [`output`], [`runs`], [`offsets`], [`pace`]: tasks that run; [`global`]: global tables
//! - [`proof`], [`gate`]: only members write changelogs without a transaction

mod board;
mod changelog;
mod extent;
mod feed;
mod gate;
mod global;
mod idle;
mod interruption;
mod last_copy;
mod leases;
mod maintenance;
mod offsets;
mod output;
mod pace;
mod process;
mod proof;
mod restoration;
mod running;
mod runs;
mod stall;
mod statistics;
mod streams;
mod supervisor;
mod survey;
mod upkeep;
mod worker;

pub use statistics::{Phase, RecordCounts, Statistics, TaskPhase, TaskStatistics};
pub use streams::Streams;
