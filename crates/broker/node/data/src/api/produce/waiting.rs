//! The batches of a request that wait for their replicas or for the disk.

use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_node_host::waiting::gather::Gather;
use klamm_replica::Acks;

use crate::partitions::{AppendResult, Partition, WaitingRequest};

/// One partition of the request with its appended batch.
pub struct Part {
    pub topic: usize,
    pub partition: usize,
    pub target: Arc<Partition>,
    pub landed: AppendResult,
}

/// Registrations of a waiting request in its partitions. They are removed on drop.
pub struct Registrations<'a> {
    pub acks: Acks,
    pub gather: &'a Arc<Gather>,
    pub parts: &'a [Part],
}

impl Registrations<'_> {
    /// Removes the registrations that still wait; returns the errors of their appends.
    pub fn take_back(&self) -> Vec<(u32, ErrorCode)> {
        if self.gather.is_complete() {
            return Vec::new();
        }
        let waiting = self.parts.iter().enumerate().filter(|(_, part)| part.landed.outcome.is_none());
        let given_up = waiting.filter_map(|(at, part)| {
            let sleeper = WaitingRequest { gather: self.gather.clone(), part: at as u32 };
            let error = part.target.give_up_append(self.acks, &part.landed, &sleeper);
            (!error.is_none()).then_some((at as u32, error))
        });
        given_up.collect()
    }
}

impl Drop for Registrations<'_> {
    fn drop(&mut self) {
        self.take_back();
    }
}
