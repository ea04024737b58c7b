//! Keeps a broker on a copy of the disks from changing the store while the original runs.
//!
//! A broker writes its [`Writer`] in each round. After a start, it first watches that object for some rounds. If another
//! process keeps writing it, this one is the copy. The original never sees the copy, and so it continues.
//!
//! A restart must not delay the backup. So a broker works while it watches, unless it has a reason to suspect that it is a
//! copy.

use std::sync::atomic::Ordering;

use klamm_base::Uuid;
use klamm_node_host::events::RemoteFault;
use klamm_remote::backup::sealing::Key;
use klamm_remote::backup::writer::{Writer, object_name};
use klamm_remote::backup::{CLUSTER_OBJECT, REFRESH_MS, SavedCluster};

use super::context::Backup;

/// Number of intervals without a write after which the earlier process is taken to have ended.
const QUIET_INTERVALS: i64 = 3;
/// The same if it has had newer metadata. An original that is being restarted must get its lease back first.
const AHEAD_QUIET_INTERVALS: i64 = 10;
/// The same time for a process that was seen running. A copy must not take over while the original is restarted.
const TWIN_QUIET_MS: i64 = REFRESH_MS;

pub struct Lease {
    process: Uuid,
    pub is_held: bool,
    other: Option<Other>,
}

/// What is known of another process with this broker's id.
struct Other {
    /// The time in its last object.
    time_ms: i64,
    interval_ms: i64,
    /// Number of times that this time has grown.
    writes: u32,
    /// The length of the rounds in a row that have read the store and found no change.
    quiet_ms: i64,
    /// It has written recently, with metadata that is newer than this broker's registration.
    is_ahead: bool,
}

impl Other {
    async fn new(backup: &Backup, writer: Writer, time_ms: i64) -> Result<Other, RemoteFault> {
        let common = &backup.replicas.common;
        let interval_ms = writer.interval_ms.unwrap_or(0);
        let is_recent = |time_ms: i64| {
            backup.now_ms().saturating_sub(time_ms) <= interval_ms.saturating_mul(QUIET_INTERVALS + 1)
        };
        let own = common.image.get().cluster.broker(common.node_id).map(|it| (it.epoch, it.incarnation_id));
        // After a restart, the new registration follows all that the last process has seen.
        let mut is_ahead = is_recent(time_ms) && writer.metadata_offset >= own.map(|(epoch, _)| epoch);
        // An original that has just been restarted is still watching too, but the list of topics has its new process.
        let list = backup.get(backup.key_of(CLUSTER_OBJECT)).await?;
        if let Some((list, time_ms)) = list.and_then(|object| SavedCluster::decode(&object).ok()) {
            is_ahead |= is_recent(time_ms) && !list.is_continued_by(i64::MAX, own.into_iter());
        }
        Ok(Other { time_ms, interval_ms, writes: 0, quiet_ms: 0, is_ahead })
    }

    /// Takes the time in its object, if a round of this length has found that.
    fn observe(&mut self, time_ms: Option<i64>, round_ms: i64) {
        let Some(time_ms) = time_ms.filter(|time_ms| *time_ms != self.time_ms) else {
            self.quiet_ms += round_ms;
            return;
        };
        self.writes += u32::from(time_ms > self.time_ms);
        self.time_ms = time_ms;
        self.quiet_ms = 0;
    }

    /// One write may be the last one before a restart, which has arrived late.
    fn is_running(&self) -> bool {
        self.writes > 1
    }

    fn has_ended(&self) -> bool {
        let intervals = if self.is_ahead { AHEAD_QUIET_INTERVALS } else { QUIET_INTERVALS };
        let needed_ms = self.interval_ms.saturating_mul(intervals);
        self.quiet_ms >= if self.is_running() { needed_ms.max(TWIN_QUIET_MS) } else { needed_ms }
    }
}

impl Lease {
    pub fn new(backup: &Backup) -> Lease {
        Lease { process: backup.random(), is_held: false, other: None }
    }

    /// Call it once in each round. Returns whether the round may write.
    ///
    /// # Errors
    /// [`RemoteFault::Twin`], or the store fails.
    pub async fn renew(&mut self, backup: &Backup) -> Result<bool, RemoteFault> {
        let common = &backup.replicas.common;
        let found = read(backup, common.node_id).await;
        // The other process may be unable to write for the same reason.
        self.other.iter_mut().filter(|_| found.is_err()).for_each(|other| other.quiet_ms = 0);
        let found =
            found?.filter(|(writer, _)| writer.process.is_some_and(|process| process != self.process));
        match (&mut self.other, found) {
            (Some(other), found) => other.observe(found.map(|(_, time_ms)| time_ms), backup.interval_ms),
            (None, Some((writer, time_ms))) => self.other = Some(Other::new(backup, writer, time_ms).await?),
            (None, None) => {}
        }
        self.other.take_if(|other| other.has_ended());
        let has_twin = self.other.as_ref().is_some_and(Other::is_running);
        backup.storage.has_twin.store(has_twin, Ordering::Relaxed);
        let is_suspected = self.other.as_ref().is_some_and(|other| other.is_ahead || other.writes > 0);
        backup.storage.suspects_twin.store(is_suspected, Ordering::Relaxed);
        self.is_held = self.other.is_none();
        match &self.other {
            Some(_) if has_twin => return Err(RemoteFault::Twin),
            Some(_) => return Ok(!is_suspected),
            // A broker that the controller has replaced must not look alive to its successor.
            None if !common.has_current_image() => return Ok(true),
            None => {}
        }
        let own = Writer {
            key_id: backup.key.as_ref().map(Key::id),
            process: Some(self.process),
            interval_ms: Some(backup.interval_ms),
            metadata_offset: Some(common.image.get().provenance.last_contained_offset),
        };
        backup
            .put(backup.key_of(&object_name(common.node_id)), own.encode().into_object(backup.now_ms()))
            .await?;
        Ok(true)
    }
}

/// The object of a broker and its time; `None` if it is missing or damaged.
pub async fn read(backup: &Backup, broker_id: i32) -> Result<Option<(Writer, i64)>, RemoteFault> {
    let object = backup.get(backup.key_of(&object_name(broker_id))).await?;
    Ok(object.and_then(|object| Writer::decode(&object).ok()))
}
