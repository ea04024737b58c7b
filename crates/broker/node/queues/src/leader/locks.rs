//! What a fetch does about locks besides acquiring them: it stores or undoes them, and prepares for leases.

use std::sync::atomic::Ordering;

use klamm_base::ErrorCode;
use klamm_node_host::waiting::tasks::join_all;

use super::change_active;
use super::fetch::{Fetch, Fetched};
use super::storage::commit;

impl Fetch<'_> {
    /// Gives back records that are not sent.
    pub fn undo(&self, fetched: &Fetched) {
        if let (Some(share), Ok(delivery)) = (&fetched.share, &fetched.delivery) {
            let member_id = &self.demand.member_id;
            change_active(self.member.queues, share, &mut |partition| {
                partition.undo(member_id, &delivery.acquired)
            });
        }
    }

    /// Waits until the locks that must outlast this leader are committed. A partition whose write fails gets an
    /// error instead of its records.
    pub async fn store_locks(&self, fetched: &mut [Fetched]) {
        let queues = self.member.queues;
        let mut storing = Vec::new();
        let mut commits = Vec::new();
        for part in fetched {
            let (Some(share), Ok(delivery)) = (&part.share, &part.delivery) else { continue };
            if delivery.acquired.is_empty() {
                continue;
            }
            if !self.is_lease() {
                let lock_ms = self.member.config.lock_duration_ms.unsigned_abs();
                self.member.context.connection.share_lock_ms.store(lock_ms, Ordering::Relaxed);
                if share.state.lock().active().is_ok_and(|partition| !partition.stores_locks_first()) {
                    continue;
                }
            }
            commits.push(commit(queues, share.clone(), &mut |partition| {
                partition.store_locks(&self.demand.member_id, &delivery.acquired, queues.common.now());
                partition.request_write();
                Ok(())
            }));
            storing.push(part);
        }
        for (part, outcome) in storing.into_iter().zip(join_all(commits).await) {
            if outcome.is_err() {
                part.delivery = Err(ErrorCode::NotLeaderOrFollower);
            }
        }
    }

    /// Gives the share partitions an index. Returns whether any of them has yet to read records, for which even a
    /// fetch without a wait should wait: its client may just have produced them.
    pub(super) fn prepare_leases(&self, parts: &[Fetched]) -> bool {
        let shares = &self.member.queues.shares;
        let now = self.member.queues.common.now();
        let mut has_unread = false;
        for share in parts.iter().filter_map(|part| part.share.as_ref()) {
            has_unread |= shares.change(share, now, |leader| {
                if let Ok(partition) = leader.active() {
                    partition.allow_leases();
                }
                leader.scan_request(shares.has_memory()).is_some()
            });
        }
        has_unread
    }

    /// Notes which partitions have a record that could be acquired. Returns whether any has one.
    pub(super) fn find_due(&self, parts: &mut [Fetched]) -> bool {
        let now_ms = self.member.queues.common.host.clock.wall_ms();
        for part in parts.iter_mut() {
            let Some(share) = &part.share else { continue };
            let due_ms = share.state.lock().active().ok().and_then(|partition| partition.next_due_ms(now_ms));
            part.has_records = due_ms.is_some_and(|due_ms| due_ms <= now_ms);
        }
        parts.iter().any(|part| part.has_records)
    }
}
