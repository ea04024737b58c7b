//! Counts the partitions that one request creates or deletes against `controller_mutation_rate` (KIP-599, Kafka:
//! `ControllerMutationQuota`).
//!
//! | Version | While the client has a debt |
//! |---|---|
//! | knows THROTTLING_QUOTA_EXCEEDED | further topics are refused with this error and the throttle time |
//! | older | topics are changed, and the response has the throttle time |

use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::Mono;
use klamm_security::quota::QuotaKind;

use crate::Common;
use crate::access::authorizer::{Operation, Resource};
use crate::request::RequestContext;

/// The partitions that one request has created or deleted, counted against its quota.
pub struct Mutations<'a> {
    common: &'a Common,
    context: &'a RequestContext,
    is_strict: bool,
    /// When the debt is paid off, in microseconds; 0 if the request has not met one.
    throttled_until: AtomicU64,
}

impl<'a> Mutations<'a> {
    pub fn new(common: &'a Common, context: &'a RequestContext, is_strict: bool) -> Mutations<'a> {
        Mutations { common, context, is_strict, throttled_until: AtomicU64::new(0) }
    }

    /// Counts the partitions of one topic; false if the topic must be refused.
    pub fn admit(&self, partitions: usize) -> bool {
        // A broker creates internal topics on the connection that also carries the requests of all its clients.
        let connection = &self.context.connection;
        if connection.is_of_node()
            && self.common.rights_of(connection).allow(Operation::ClusterAction, Resource::Cluster)
        {
            return true;
        }
        let quotas = &self.common.access.quotas;
        let admitted = quotas.with(QuotaKind::ControllerMutation, self.context, |quotas, client| {
            let now = self.common.host.clock.mono();
            let admitted = quotas.admit_mutations(client, partitions, self.is_strict, now);
            if admitted.throttle_ms > 0 {
                self.throttled_until.store(now.plus_ms(admitted.throttle_ms.into()).0, Ordering::Relaxed);
            }
            admitted.is_admitted
        });
        admitted.unwrap_or(true)
    }

    /// The throttle time for the response, without the time for which the request has waited for its commit.
    pub fn throttle_ms(&self) -> i32 {
        let until = Mono(self.throttled_until.load(Ordering::Relaxed));
        i32::try_from(until.ms_since(self.common.host.clock.mono())).unwrap_or(i32::MAX)
    }
}
