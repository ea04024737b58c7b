//! Fetches of consumers with quotas. Above its quota, a consumer gets a response without topics. Its session does not
//! remember anything of that response, so the next one has all partitions that have changed.

use klamm_node_host::api::Usage;
use klamm_replica::fetch_session::FetchContext;

use super::response::{FetchedPartition, response_size};
use crate::ReplicaManager;

/// The quotas of one Fetch.
pub(super) struct FetchQuota<'a> {
    usage: &'a Usage<'a>,
    /// `None` without a quota for bytes.
    bytes_max: Option<i32>,
}

impl<'a> FetchQuota<'a> {
    /// `None` for followers.
    pub(super) fn of(usage: &'a Usage<'a>, is_follower: bool) -> Option<FetchQuota<'a>> {
        if is_follower {
            usage.exempt();
            return None;
        }
        Some(FetchQuota { usage, bytes_max: usage.fetch_bytes_max() })
    }

    /// Lowers the maximum bytes of a request to what its client can ever get at once.
    pub(super) fn limit(&self, max_bytes: i32) -> i32 {
        max_bytes.min(self.bytes_max.unwrap_or(i32::MAX))
    }

    /// Counts the response, and returns the throttle time. If it may not be sent, it gets no responses and opens no session.
    pub(super) fn apply(
        self,
        replicas: &ReplicaManager,
        version: i16,
        session: &mut FetchContext,
        responses: &mut Vec<FetchedPartition>,
    ) -> i32 {
        let bytes = self.bytes_max.map(|_| {
            let told = replicas.fetch_sessions.read().told(*session, responses);
            response_size(version, &told)
        });
        let admitted = self.usage.admit_fetch(bytes);
        if !admitted.is_admitted {
            responses.clear();
            if let FetchContext::Full { .. } = session {
                *session = FetchContext::Sessionless;
            }
        }
        admitted.throttle_ms
    }
}
