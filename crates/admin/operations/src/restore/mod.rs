//! Fills a cluster from a store: a new one, or one that has lost a part. `klamm_remote::restore` makes the decisions.
//!
//! ```text
//! survey: read the store and the cluster ─► plan ─► let the controller validate the topics ─► choose the recovery point
//! apply:  become the owner ─► settings ─► write the catalogue ─► create the topics ─► append the backup's records
//!         ─► log starts ─► abort transactions ─► group offsets ─► users and quotas ─► ACLs
//! ```
//! A leader reads the catalogue only once, so its records come first. ACLs come last, because they may lock the user out.
//! Each step skips what is done, so an interrupted restore can be run again.
//!
//! - `store`: segments; `backup`: everything else in the store; `saved_logs`: its records; `supply`: the batches of both
//! - `target`: topics and defaults of the cluster; `catalogue`: `__remote_log_metadata`
//! - `survey`, `partition`, `applications`, `cutting`: the plan; `apply`: the order of the steps; `journal`: earlier runs
//! - `owners`, `topics`, `retention`, `records`, `schemas`, `groups`, `settings`, `acls`: the steps
//! - `outcome`, `losses`, `warnings`: the report
//! - `window`: the times that a backup has; `rewind`: sets groups back to one; `erase`: removes them for a topic

mod acls;
mod applications;
mod apply;
mod backup;
mod catalogue;
mod cutting;
mod erase;
mod groups;
mod journal;
mod losses;
mod outcome;
mod owners;
mod partition;
mod records;
mod retention;
mod rewind;
mod saved_logs;
mod schemas;
mod settings;
mod store;
mod supply;
mod survey;
mod target;
mod topics;
mod warnings;
mod window;

pub use crate::brokers::workers::Progress;
pub use backup::BackupChoice;
pub use erase::{Erase, Erased};
pub use klamm_remote::restore::Selection;
pub use outcome::{Action, Restored, RestoredPartition, RestoredTopic};
pub use retention::{Released, release};
pub use rewind::Rewound;
pub use survey::{Restore, Survey};
pub use window::BackupWindow;
