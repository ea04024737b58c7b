//! What the background thread does for share partitions: it ends locks and sessions, and starts tasks.

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, Now};

use super::member::close_session;
use super::{dead_letters, partition_of, scan, storage};
use crate::broker::ReplicaManager;
use crate::partitions::shares::LedShare;

/// Interval at which a share partition follows the settings and the log start, if no fetch does that.
const CHECK_MS: i64 = 30_000;

/// Visits the share partitions that are due. Futures that are dropped here continue as tasks.
pub fn turn(replicas: &Arc<ReplicaManager>, now: Now) {
    let (due, closed) = replicas.shares.take_work();
    closed.iter().for_each(|(key, id)| drop(close_session(replicas, key, Some(*id))));
    due.into_iter().for_each(|share| visit(replicas, share, now));
}

fn visit(replicas: &Arc<ReplicaManager>, share: Arc<LedShare>, now: Now) {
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
    let (scans, has_dead) = replicas.shares.change(&share, now, |led| {
        let scans = !led.is_scanning && led.scan_request(has_memory).is_some();
        let has_dead = !led.writes_dead_letters && led.active().is_ok_and(|partition| partition.has_dead());
        led.is_scanning = led.is_scanning || scans;
        led.writes_dead_letters = led.writes_dead_letters || has_dead;
        led.visit_at = Mono::NEVER;
        (scans, has_dead)
    });
    let tasks = &replicas.common.host.tasks;
    if scans {
        tasks.spawn(Box::pin(scan::run(replicas.clone(), share.clone())));
    }
    if has_dead {
        tasks.spawn(Box::pin(dead_letters::run(replicas.clone(), share)));
    }
}

/// Without sessions, a share partition is dropped. One with an index or with dead records stays as long as the coordinator has
/// its state, so that back-offs do not begin again, and an operator can still see the count.
fn check(replicas: &Arc<ReplicaManager>, share: &Arc<LedShare>, now: Now) {
    let Ok(log_start) = partition_of(replicas, share).map(|partition| partition.log_start()) else {
        return replicas.shares.remove(share, ErrorCode::NotLeaderOrFollower);
    };
    let config = replicas.common.share_group_config(&share.key.group_id);
    let has_sessions = replicas.shares.sessions.lock().has_group(&share.key.group_id);
    let (is_periodic, is_at_rest, has_dead) = replicas.shares.change(share, now, |led| {
        let is_periodic = std::mem::replace(&mut led.check_at, now.mono.plus_ms(CHECK_MS)) != Mono::ZERO;
        let is_in_doubt = led.is_in_doubt;
        let is_at_rest = led.active().is_ok_and(|partition| {
            partition.set_config(&config);
            if !is_in_doubt {
                partition.skip_to(log_start);
            }
            partition.is_at_rest()
        });
        (is_periodic, is_at_rest, led.active().is_ok_and(|partition| partition.counts().dead > 0))
    });
    match (has_sessions, config.queue) {
        (false, None) if is_at_rest && !has_dead => {
            replicas.shares.remove(share, ErrorCode::FencedStateEpoch)
        }
        _ if is_periodic && is_at_rest => {
            replicas
                .common
                .host
                .tasks
                .spawn(Box::pin(storage::compare_epoch(replicas.clone(), share.clone())));
        }
        _ => {}
    }
}
