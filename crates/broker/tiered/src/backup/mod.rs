//! What brokers save in the store besides segments, so that `klamm restore` can bring it back.
//!
//! ```text
//! {prefix}klamm-backup/owners/{topic id}.json              [`owner`]: which cluster may change the topic's segments
//! {prefix}klamm-backup/{id}/cluster.json                   `cluster`: topics, ACLs and the next producer id
//! {prefix}klamm-backup/{id}/settings.json                  [`settings`]: users, quotas and dynamic settings
//! {prefix}klamm-backup/{id}/point-{broker}-{slot}.json     [`point`]: group offsets, and the records that they need
//! {prefix}klamm-backup/{id}/cut-{slot}.json                [`cut`]: the same, without a torn transaction
//! {prefix}klamm-backup/{id}/restore.json                   [`journal`]: what was restored into this cluster
//! {prefix}klamm-backup/{id}/hold.json                      [`hold`]: the cluster is older than its backup
//! {prefix}klamm-backup/{id}/history/                       [`window`]: earlier versions of topics, settings, points and cuts
//! {prefix}klamm-backup/{id}/erasures.json                  [`erasures`]: topics whose earlier states were removed
//! {prefix}klamm-backup/{id}/broker-{broker}.json           [`writer`]: the key that a broker uses, and its lease
//! {prefix}klamm-records/{id}/{topic id}/{partition}/       [`log`]: the records that no segment has
//! {prefix}klamm-records/{id}/packs/                        [`pack`]: the newest records of many partitions together
//! {prefix}klamm-backup/{id}/offsets-{partition}.json       `offsets`: as releases without points wrote them; they are only read
//! ```
//! The id is that of the topic `__remote_log_metadata`, so a new cluster overwrites nothing even if it has
//! the same cluster id.
//!
//! * `document` – the JSON that all objects share; `member` – ids, bytes and rows in it
//! * `chunks` – the objects of a copy, and their lists; [`sealing`] – encryption; [`connectors`] – recognizes the topics of Connect

mod chunks;
mod cluster;
pub mod connectors;
pub mod cut;
mod document;
pub mod erasures;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
pub mod hold;
pub mod journal;
pub mod log;
mod member;
mod offsets;
pub mod owner;
pub mod pack;
pub mod point;
#[cfg(test)]
mod recorded;
pub mod sealing;
pub mod settings;
#[cfg(test)]
pub(crate) mod tests;
pub mod window;
pub mod writer;

use klamm_base::Uuid;

use crate::objects::Layout;
pub use cluster::{SavedAcl, SavedCluster, SavedTopic};
pub use document::{BackupFault, Document};
pub use offsets::{SavedOffset, SavedOffsets};

/// Time after which an object is written although it has not changed. Its age shows whether the cluster still
/// runs.
pub const REFRESH_MS: i64 = 3_600_000;
pub const CLUSTER_OBJECT: &str = "cluster.json";

/// The beginning of the keys of all backups.
pub fn prefix(layout: &Layout) -> String {
    format!("{}klamm-backup/", layout.prefix())
}

/// The key of an object of a backup.
pub fn key(layout: &Layout, id: Uuid, object: &str) -> String {
    format!("{}{id}/{object}", prefix(layout))
}

pub fn is_offsets_object(name: &str) -> bool {
    let partition = name.strip_prefix("offsets-").and_then(|rest| rest.strip_suffix(".json"));
    partition.is_some_and(|digits| digits.parse::<u32>().is_ok())
}
