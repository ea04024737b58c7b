//! When a replica on a full disk leaves the ISR, so that producers continue with the other replicas.
//!
//! It leaves only after it has refused records, and only if the others suffice for producers. It joins again as any follower
//! does, so a cluster whose disks are all full keeps its ISRs.

use klamm_base::Mono;
use klamm_metadata::image::PartitionRegistration;

use super::partition::{LackOfSpace, State};
use super::{Claim, Partition};

/// Time after a hand-over without fetches. The next leader may be full too, and must not hand the partition back.
const STAYS_OUT_MS: i64 = 10_000;
/// Minimum time between two hand-overs by one replica.
const PAUSE_MS: i64 = 60_000;

impl LackOfSpace {
    pub(super) fn fetches_from(&self) -> Mono {
        self.handed_over.map_or(Mono::ZERO, |at| at.plus_ms(STAYS_OUT_MS))
    }
}

impl Partition {
    /// Counts a batch that this leader appends; false when its directory cannot take it.
    pub(super) fn admits(&self, state: &mut State, bytes: usize, claim: Claim, now: Mono) -> bool {
        let is_admitted = self.directory.admits(bytes, claim, state.acknowledge, now);
        state.space.has_refused |= !is_admitted && self.directory.space.is_full();
        is_admitted
    }

    /// Whether this replica in a full directory leaves the ISR now. A leader waits until the others have all its records.
    pub fn leaves_full_disk(&self, registration: &PartitionRegistration, now: Mono) -> bool {
        let others = registration.isr.len() as i32 - 1;
        let is_dispensable =
            registration.isr.contains(&self.local_id) && others >= self.config().min_insync_replicas.max(1);
        let mut state = self.lock();
        let leads = registration.leader == self.local_id;
        if leads && state.replica.high_watermark().offset < state.log.ends().assigned.offset {
            return false;
        }
        let is_paused = leads && state.space.handed_over.is_some_and(|at| now < at.plus_ms(PAUSE_MS));
        let leaves = std::mem::take(&mut state.space.has_refused) && is_dispensable && !is_paused;
        if leaves && leads {
            state.space.handed_over = Some(now);
        }
        leaves
    }
}
