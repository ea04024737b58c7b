//! Records and their schemas.
//!
//! - `description`: what PostgreSQL says about a table; `column`, `table`: its schemas, keys and rows
//! - `source`: the block that says where a change is from; `changes`: the records of rows
//! - `transactions`, `notices`: the records of transactions, heartbeats and logical messages
//! - `copied`: the records of a snapshot

mod changes;
mod column;
mod copied;
mod description;
mod notices;
mod source;
mod table;
mod transactions;

pub use changes::Events;
pub use column::Cell;
pub use copied::SnapshotRecords;
pub use description::{Description, Relation, RelationColumn};
pub use source::Stamp;
pub use table::Table;
