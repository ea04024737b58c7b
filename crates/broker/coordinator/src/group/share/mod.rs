//! Share groups (KIP-932): members that read the same partitions together, record by record.
//!
//! A member gets its target assignment at once, because no partition belongs to one member alone. Only
//! partitions with state in `__share_group_state` are assigned; the module `share` has that state.
//!
//! - [`group`]: the state of a group; [`record`]: its records
//! - [`heartbeat`]: joining, staying, leaving; `assignor`: which members read which partitions
//! - [`partitions`]: which partitions have state

mod assignor;
pub mod group;
pub mod heartbeat;
pub mod partitions;
pub mod record;

pub use group::ShareGroup;

use klamm_settings::ShareGroupConfig;

use super::contract::GroupLimits;

/// Number of groups with the largest assignment for which the share sessions of one broker have room.
const LARGE_GROUPS: usize = 20;
/// Bytes of a batch that one place may take. It needs 22 at most, and the ids of members need the rest.
const PLACE_BYTES: usize = 50;

/// The number of places up to which the partitions of a group get further members; 20,000 by default. A place
/// is one partition in the assignment of one member.
pub(super) fn places_max(config: &ShareGroupConfig, limits: &GroupLimits) -> usize {
    if !config.assigns_all {
        return 0;
    }
    let in_sessions = limits.share.session_partitions_max / LARGE_GROUPS;
    // The targets of all members are written in one batch.
    let in_batch = limits.records_bytes_max / PLACE_BYTES;
    in_sessions.min(in_batch)
}
