//! The connectors and tasks that a cluster should run.
//!
//! - `record`: the records of the config topic; `state`: what they add up to; `store`: reads and writes them

mod record;
mod state;
mod store;
#[cfg(test)]
mod tests;

pub use record::{ConfigRecord, Restart, SessionKey};
pub use state::{ConfigState, Version};
pub use store::ConfigStore;
