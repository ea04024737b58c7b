//! Fills a new cluster from the store of a lost one. `klamm_remote::restore` makes the decisions.
//!
//! ```text
//! survey: read the cluster and the store ─► plan ─► let the controller validate the topics
//! apply:  write the catalogue ─► create the topics ─► wait for their leaders ─► abort transactions ─► offsets ─► ACLs
//! ```
//! A leader reads the catalogue only once, so its records come first. ACLs come last, because they may lock the user out.
//! Each step skips what is done, so an interrupted restore can be run again.
//!
//! - `store`: segments and backups; `target`: topics and defaults of the cluster; `catalogue`: `__remote_log_metadata`
//! - `survey`: the plan; `topics`, `leaders`, `groups`, `acls`: the steps; `outcome`, `warnings`: the report

mod acls;
mod catalogue;
mod groups;
mod leaders;
mod outcome;
mod store;
mod survey;
mod target;
mod topics;
mod warnings;
mod workers;

pub use klamm_remote::restore::Selection;
pub use outcome::{Action, Restored, RestoredPartition, RestoredTopic};
pub use store::BackupChoice;
pub use survey::{Restore, Survey};
pub use workers::Progress;
