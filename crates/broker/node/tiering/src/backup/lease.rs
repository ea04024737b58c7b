//! Keeps a broker on a copy of the disks from changing the store while the original runs.
//!
//! A broker writes its [`Writer`] in each round. After a start, it first watches that object for some rounds. If another
//! process keeps writing it, this one is the copy. The original never sees the copy, and so it continues.
//!
//! A broker works as usual while it watches, so that a restart does not delay the backup. What a copy replaces or deletes
//! until it has noticed the original stays for the window.

use std::sync::atomic::Ordering;

use klamm_base::{Mono, Uuid};
use klamm_node_host::events::RemoteFault;
use klamm_remote::backup::REFRESH_MS;
use klamm_remote::backup::sealing::Key;
use klamm_remote::backup::writer::{Writer, object_name};

use super::context::Backup;

/// Number of intervals without a write after which the earlier process is taken to have ended.
const QUIET_INTERVALS: i64 = 3;
/// The same time for a process that was seen running. A copy must not take over while the original is restarted.
const TWIN_QUIET_MS: i64 = REFRESH_MS;

pub struct Lease {
    process: Uuid,
    started_ms: i64,
    /// The time in another process's last object, and when that was first read.
    seen: Option<(i64, Mono)>,
}

impl Lease {
    pub fn new(backup: &Backup) -> Lease {
        Lease { process: backup.random(), started_ms: backup.now_ms(), seen: None }
    }

    /// # Errors
    /// [`RemoteFault::Twin`], or the store fails.
    pub async fn renew(&mut self, backup: &Backup) -> Result<(), RemoteFault> {
        let common = &backup.replicas.common;
        let has_twin = &backup.storage.has_twin;
        let found = read(backup, common.node_id).await?;
        let other = found.filter(|(writer, _)| writer.process.is_some_and(|process| process != self.process));
        let now = common.host.clock.mono();
        if let Some((_, time_ms)) = other
            && self.seen.is_none_or(|(seen_ms, _)| seen_ms != time_ms)
        {
            // The last write before a restart may arrive late, but it has an earlier time.
            has_twin.fetch_or(self.seen.is_some() && time_ms > self.started_ms, Ordering::Relaxed);
            self.seen = Some((time_ms, now));
        }
        let has_passed = |ms: i64| self.seen.is_none_or(|(_, since)| since.plus_ms(ms) <= now);
        if has_twin.load(Ordering::Relaxed) && !has_passed(TWIN_QUIET_MS) {
            return Err(RemoteFault::Twin);
        }
        let interval_ms = other.and_then(|(writer, _)| writer.interval_ms).unwrap_or(0);
        // A broker that the controller has replaced must not look alive to its successor.
        if !has_passed(interval_ms.saturating_mul(QUIET_INTERVALS)) || !common.has_current_image() {
            return Ok(());
        }
        has_twin.store(false, Ordering::Relaxed);
        self.seen = None;
        let key_id = backup.key.as_ref().map(Key::id);
        let own = Writer { key_id, process: Some(self.process), interval_ms: Some(backup.interval_ms) };
        let key = backup.key_of(&object_name(common.node_id));
        Ok(backup.put(key, own.encode().into_object(backup.now_ms())).await?)
    }
}

/// The object of a broker and its time; `None` if it is missing or damaged.
pub async fn read(backup: &Backup, broker_id: i32) -> Result<Option<(Writer, i64)>, RemoteFault> {
    let object = backup.get(backup.key_of(&object_name(broker_id))).await?;
    Ok(object.and_then(|object| Writer::decode(&object).ok()))
}
