//! Responses of one epoch that wait until the published image contains what they depend on (Kafka:
//! `DeferredEventQueue`).

use std::collections::VecDeque;
use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_node_host::waiting::gather::{Gather, Wakes};

/// Sorted by offset, because each decision depends on everything that was decided before it.
#[derive(Debug, Default)]
pub struct DeferredResponses(VecDeque<(i64, Arc<Gather>)>);

impl DeferredResponses {
    /// Adds a response that depends on the log up to `offset`. The returned gather completes with it.
    pub fn add(&mut self, offset: i64) -> Arc<Gather> {
        // The log can end earlier than before only when the epoch is over, and then all of them fail.
        let offset = self.0.back().map_or(offset, |(last, _)| offset.max(*last));
        let gather = Gather::new(1);
        self.0.push_back((offset, gather.clone()));
        gather
    }

    /// Completes the responses that depend on nothing above `offset`.
    pub fn complete_up_to(&mut self, offset: i64, wakes: &mut Wakes) {
        while let Some((_, gather)) = self.0.pop_front_if(|(waits_for, _)| *waits_for <= offset) {
            gather.arrived(1, wakes);
        }
    }

    /// Fails all responses with `error`.
    pub fn fail_all(self, error: ErrorCode, wakes: &mut Wakes) {
        self.0.into_iter().for_each(|(_, gather)| gather.ended(0, error, wakes));
    }
}
