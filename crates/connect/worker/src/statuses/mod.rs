//! What the connectors and tasks of a cluster are doing, and which topics they use.
//!
//! - `record`: the records of the status topic; `state`: what they add up to; `store`: reads and writes them

mod record;
mod state;
mod store;

pub use record::{Discovery, Status, StatusRecord};
pub use store::StatusStore;
