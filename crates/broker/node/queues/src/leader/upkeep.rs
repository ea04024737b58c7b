//! The upkeep of share partitions, on the threads for tasks: it ends locks and sessions, and starts tasks.

use std::sync::Arc;

use klamm_base::{Mono, Now};

use super::member::end_connection;
use super::{dead_letters, rounds, scan, storage};
use crate::Queues;
use crate::shares::{LeaderShare, Work};

/// Ends the sessions of closed connections, visits the next share partition that is due, and makes a round if one is
/// due. Commits that are dropped in this file continue as tasks.
pub fn turn(queues: &Arc<Queues>, now: Now) {
    let Work { visit: due, disconnected, round } = queues.shares.take_work();
    for (key, session_id) in &disconnected {
        end_connection(queues, key, *session_id);
    }
    if let Some(share) = due {
        visit(queues, share, now);
    }
    if let Some(round) = round {
        rounds::run(queues, round, now);
    }
}

/// Ends the locks that have expired, and starts the tasks that the share partition needs.
fn visit(queues: &Arc<Queues>, share: Arc<LeaderShare>, now: Now) {
    let has_memory = queues.shares.has_memory();
    // This write also has the changes that no request waits for.
    let expiry = storage::commit(queues, share.clone(), &mut |partition| {
        partition.expire_locks(now);
        partition.store_old_locks(now);
        Ok(())
    });
    drop(expiry);
    let (begins_scan, begins_letters) = queues.shares.change(&share, now, |leader| {
        let begins_scan = !leader.is_scanning && leader.scan_request(has_memory).is_some();
        let begins_letters =
            !leader.writes_dead_letters && leader.active().is_ok_and(|partition| partition.has_dead());
        leader.is_scanning |= begins_scan;
        leader.writes_dead_letters |= begins_letters;
        // `change` plans the next visit when this closure has returned.
        leader.visit_at = Mono::NEVER;
        (begins_scan, begins_letters)
    });
    let tasks = &queues.common.host.tasks;
    if begins_scan {
        tasks.spawn(Box::pin(scan::run(queues.clone(), share.clone())));
    }
    if begins_letters {
        tasks.spawn(Box::pin(dead_letters::run(queues.clone(), share)));
    }
}
