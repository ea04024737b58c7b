//! Decides which replicas move, so that brokers are emptied and the others carry equal shares. See ADR 0016.
//!
//! The active controller runs this code, and so does `klamm balance`: for its preview, and under Kafka's controller for
//! the moves too. Not here: requests, records, clocks.
//!
//! - [`Cluster`]: brokers, disks and partitions, as the input of everything else
//! - [`plan()`]: all moves between brokers; [`Obstacle`]: what cannot move, and why
//! - [`Executor`]: starts a few moves at a time, with their throttles; [`State`]: what it stores in settings
//! - `spread`: whether a move makes the loss of racks worse
//! - [`directories`]: moves between the log directories of one broker; [`Deletions`]: space that disks will get back

mod cluster;
mod deletions;
pub mod directories;
mod executor;
mod obstacle;
mod plan;
mod spread;
mod state;

pub use cluster::{Broker, BrokerState, Cluster, Disk, Partition, Topic};
pub use deletions::Deletions;
pub use executor::{Executor, RATES, Resource, SettingChange, Status, Step, THROTTLED_REPLICAS, Waiting};
pub use obstacle::{Cause, Obstacle};
pub use plan::{BrokerLoad, Goal, Leaving, Load, Move, Plan, plan};
pub use state::{Run, RunningMove, State};
