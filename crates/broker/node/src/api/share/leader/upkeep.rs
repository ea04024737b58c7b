//! The upkeep of share partitions, on the threads for tasks: it ends locks and sessions, and starts tasks.

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, Now};

use super::member::close_session;
use super::{dead_letters, partition_of, scan, storage};
use crate::broker::ReplicaManager;
use crate::partitions::shares::LeaderShare;

/// Interval at which a share partition follows the settings and the log start, if no fetch does that.
const CHECK_MS: i64 = 30_000;

/// What [`check`] has found under the lock of a share partition.
struct Checked {
    /// The interval has passed. Otherwise a load or the end of the last session has asked for the check.
    is_periodic: bool,
    is_at_rest: bool,
    /// Whether any record has become dead since the share partition was loaded.
    has_counted_dead: bool,
}

/// Closes the sessions of closed connections, and visits the next share partition that is due. Commits that
/// are dropped in this file continue as tasks.
pub fn turn(replicas: &Arc<ReplicaManager>, now: Now) {
    let (due, closed) = replicas.shares.take_work();
    for (key, session_id) in &closed {
        drop(close_session(replicas, key, Some(*session_id)));
    }
    if let Some(share) = due {
        visit(replicas, share, now);
    }
}

/// Ends the locks that have expired, and starts the tasks that the share partition needs.
fn visit(replicas: &Arc<ReplicaManager>, share: Arc<LeaderShare>, now: Now) {
    if share.state.lock().check_at <= now.mono {
        check(replicas, &share, now);
    }
    let has_memory = replicas.shares.has_memory();
    // This write also has the changes that no request waits for.
    let expiry = storage::commit(replicas, share.clone(), &mut |partition| {
        partition.expire_locks(now);
        Ok(())
    });
    drop(expiry);
    let (begins_scan, begins_letters) = replicas.shares.change(&share, now, |leader| {
        let begins_scan = !leader.is_scanning && leader.scan_request(has_memory).is_some();
        let begins_letters =
            !leader.writes_dead_letters && leader.active().is_ok_and(|partition| partition.has_dead());
        leader.is_scanning |= begins_scan;
        leader.writes_dead_letters |= begins_letters;
        // `change` plans the next visit when this closure has returned.
        leader.visit_at = Mono::NEVER;
        (begins_scan, begins_letters)
    });
    let tasks = &replicas.common.host.tasks;
    if begins_scan {
        tasks.spawn(Box::pin(scan::run(replicas.clone(), share.clone())));
    }
    if begins_letters {
        tasks.spawn(Box::pin(dead_letters::run(replicas.clone(), share)));
    }
}

/// Lets a share partition follow its leadership, the settings of its group and the start of the log.
///
/// Without sessions, a share partition is dropped. One with an index or with dead records stays as long as
/// the coordinator has its state, so that back-offs do not begin again, and an operator can still see the
/// count.
fn check(replicas: &Arc<ReplicaManager>, share: &Arc<LeaderShare>, now: Now) {
    let Ok(log_start) = partition_of(replicas, share).map(|partition| partition.log_start()) else {
        replicas.shares.remove(share, ErrorCode::NotLeaderOrFollower);
        return;
    };
    let config = replicas.common.share_group_config(&share.key.group_id);
    let has_sessions = replicas.shares.sessions.lock().has_group(&share.key.group_id);
    let checked = replicas.shares.change(share, now, |leader| {
        let is_periodic = leader.check_at != Mono::ZERO;
        leader.check_at = now.mono.plus_ms(CHECK_MS);
        let needs_validation = leader.needs_validation;
        let Ok(partition) = leader.active() else {
            return Checked { is_periodic, is_at_rest: false, has_counted_dead: false };
        };
        partition.set_config(&config);
        if !needs_validation {
            partition.skip_to(log_start);
        }
        Checked {
            is_periodic,
            is_at_rest: partition.is_at_rest(),
            has_counted_dead: partition.counts().dead > 0,
        }
    });
    if !checked.is_at_rest {
        return;
    }
    let is_unused = !has_sessions && config.queue.is_none() && !checked.has_counted_dead;
    if is_unused {
        // With this error, a fetch that has just found the share partition loads it again.
        replicas.shares.remove(share, ErrorCode::FencedStateEpoch);
    } else if checked.is_periodic {
        let comparing = storage::compare_epoch(replicas.clone(), share.clone());
        replicas.common.host.tasks.spawn(Box::pin(comparing));
    }
}
