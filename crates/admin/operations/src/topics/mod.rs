//! Topics and their partitions.
//!
//! - `list`, `describe`: questions; `summary`: the figures and the health of a topic; `hosts`: its brokers
//! - `tiering`: its remote part
//! - `create`, `add_partitions`, `delete`, `delete_records`, `elect_leaders`: changes
//! - `selection`: the partitions that a change names; `visible`: waits until the brokers know of a change

mod add_partitions;
mod create;
mod delete;
mod delete_records;
mod describe;
mod elect_leaders;
mod hosts;
mod list;
pub(crate) mod selection;
mod summary;
mod tiering;
mod visible;

pub use add_partitions::{AddPartitions, AddedPartitions};
pub use create::{CreateTopic, CreatedTopic};
pub use delete::{DeleteTopic, DeleteTopics, DeletedTopic};
pub use delete_records::{DeleteRecords, DeletedRange, DeletedRecords};
pub use describe::{Movement, PartitionDetails, Replica, ReplicaState, TopicDetails, describe};
pub use elect_leaders::{ElectLeaders, Election, Elections};
pub use hosts::{TopicBroker, TopicBrokers};
pub use list::{Catalog, TopicList, TopicQuery, TopicSort, list};
pub use summary::{TopicHealth, TopicSummary, Usage};
