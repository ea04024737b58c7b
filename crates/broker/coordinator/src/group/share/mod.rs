//! Share groups (KIP-932): members that read the same partitions together, record by record.
//!
//! A member gets its target assignment at once, because no partition belongs to one member alone. Only
//! partitions with state in `__share_group_state` are assigned; the module `share` has that state.
//!
//! - [`group`]: the state of a group; [`record`]: its records
//! - [`heartbeat`]: joining, staying, leaving; `assignor`: the assignor `simple`
//! - [`partitions`]: which partitions have state

mod assignor;
pub mod group;
pub mod heartbeat;
pub mod partitions;
pub mod record;

pub use group::ShareGroup;
