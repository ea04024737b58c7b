//! Reads and writes the state of a share partition at its coordinator.

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono};
use klamm_coordinator::share::partition::SharePartition;
use klamm_coordinator::share::shard::contract::{ShareState, StateRefusal, StateRequest};
use klamm_replica::ReadBound;
use klamm_settings::{OffsetReset, ShareGroupConfig};

use super::{REMOTE_RETRY_MS, log_failure, on_reader_thread, partition_of};
use crate::api::share::persister::ask_one;
use crate::broker::{Common, ReplicaManager};
use crate::partitions::shares::{LeaderShare, LeaderState, Phase};
use crate::partitions::{ListOffset, OffsetSpec, Partition};
use crate::waiting::gather::{Gather, Wakes};
use crate::waiting::tasks::Completing;

/// Has a task read the state, unless one does so already. Waiting fetches continue afterwards.
pub fn begin_load(replicas: &Arc<ReplicaManager>, share: &Arc<LeaderShare>) {
    let was_loading = std::mem::replace(&mut share.state.lock().is_loading, true);
    if was_loading {
        return;
    }
    let owner = replicas.clone();
    let share = share.clone();
    replicas.common.host.tasks.spawn(Box::pin(async move {
        if let Err(refusal) = load(&owner, &share).await {
            fail(&owner, &share, "read the state", refusal);
        }
    }));
}

/// Compares a share partition that needs validation with the coordinator's state, for a caller that is no
/// fetch. The share partition is dropped if an administrator has changed its state, but stays while its
/// coordinator is unavailable.
pub async fn revalidate(replicas: &Arc<ReplicaManager>, share: &Arc<LeaderShare>) {
    {
        let mut leader = share.state.lock();
        if !leader.needs_validation || leader.is_loading {
            return;
        }
        leader.is_loading = true;
    }
    let Err(refusal) = Box::pin(load(replicas, share)).await else { return };
    if is_unavailable(refusal.error) {
        replicas.shares.change(share, replicas.common.now(), |leader| {
            leader.is_loading = false;
            leader.wakes_all = true;
        });
    } else {
        fail(replicas, share, "read the state", refusal);
    }
}

fn is_unavailable(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable | ErrorCode::CoordinatorLoadInProgress
    )
}

/// Reads the state from the coordinator. A new share partition begins with it, and a loaded one is compared
/// with it.
async fn load(replicas: &Arc<ReplicaManager>, share: &Arc<LeaderShare>) -> Result<(), StateRefusal> {
    let partition = partition_of(replicas, share)?;
    // The epoch stays the same for one share partition, because a read with a later one would fence its own
    // writes.
    let current = partition.leader_epoch()?;
    let leader_epoch = *share.state.lock().leader_epoch.get_or_insert(current);
    let invalidations = share.state.lock().invalidations;
    let mut state = ask_one(&replicas.coordinators, &share.key, StateRequest::Read { leader_epoch }).await?;
    let config = replicas.common.share_group_config(&share.key.group_id);
    if state.start < 0 {
        // The start offset is stored before the first delivery. Kafka chooses it again if the leader changes
        // before an acknowledgement, and so skips records.
        let start = first_offset(&replicas.common, &partition, &config).await?;
        state = ShareState { leader_epoch, start, finished: 0, ranges: Vec::new(), ..state };
        ask_one(&replicas.coordinators, &share.key, StateRequest::Write(state.clone())).await?;
    }
    let (high_watermark, last_stable) = partition.consumer_ends();
    let now = replicas.common.now();
    let has_sessions = replicas.shares.sessions.lock().has_group(&share.key.group_id);
    let is_current = replicas.shares.change(share, now, |leader| {
        leader.is_loading = false;
        leader.wakes_all = true;
        // An administrator may change the state of a group without sessions, and may have done so during the
        // read if the group was without sessions meanwhile.
        leader.needs_validation = !has_sessions || leader.invalidations != invalidations;
        leader.advance_ends(high_watermark, last_stable);
        match &leader.phase {
            Phase::Loading => {
                leader.phase = Phase::Active(Box::new(SharePartition::new(state, config)));
                leader.check_at = Mono::ZERO;
            }
            Phase::Active(partition) if !partition.matches(&state) => {
                leader.needs_validation = true;
                return false;
            }
            Phase::Active(_) | Phase::Gone(_) => {}
        }
        true
    });
    if !is_current {
        replicas.shares.remove(share, ErrorCode::FencedStateEpoch);
    }
    Ok(())
}

/// Drops the share partition if an administrator has reset or deleted its state. A member that was removed
/// from the group may have kept its session meanwhile.
pub async fn compare_epoch(replicas: Arc<ReplicaManager>, share: Arc<LeaderShare>) {
    let Ok(stored) = ask_one(&replicas.coordinators, &share.key, StateRequest::Summarize).await else {
        return;
    };
    let epoch = share.state.lock().active().map(|partition| partition.state_epoch());
    let Ok(epoch) = epoch else { return };
    if epoch != stored.state_epoch || stored.start < 0 {
        replicas.shares.remove(&share, ErrorCode::FencedStateEpoch);
    }
}

/// The offset that `share.auto.offset.reset` selects.
async fn first_offset(
    common: &Common,
    partition: &Arc<Partition>,
    config: &ShareGroupConfig,
) -> Result<i64, ErrorCode> {
    let find = |partition: &Partition, spec| {
        let query = ListOffset {
            spec,
            current_leader_epoch: -1,
            bound: ReadBound::HighWatermark,
            is_for_debugging: false,
        };
        let mut searched_end = 0;
        partition.list_offset(&query, &mut searched_end).map(|found| found.offset)
    };
    let latest = find(partition, OffsetSpec::Latest)?;
    match config.offset_reset {
        OffsetReset::Latest => Ok(latest),
        OffsetReset::Earliest => find(partition, OffsetSpec::Earliest),
        OffsetReset::ByDuration(ms) => {
            let spec = OffsetSpec::Timestamp(common.host.clock.wall_ms().saturating_sub(ms).max(0));
            let deadline = common.host.clock.mono().plus_ms(common.settings().remote.list_offsets_timeout_ms);
            loop {
                match on_reader_thread(partition, move |partition, _| find(partition, spec)).await {
                    Err(ErrorCode::OffsetMovedToTieredStorage) if common.host.clock.mono() < deadline => {
                        common.sleep(REMOTE_RETRY_MS).await
                    }
                    Err(ErrorCode::OffsetMovedToTieredStorage) => return Err(ErrorCode::KafkaStorageError),
                    // All records are older.
                    Ok(offset) if offset < 0 => return Ok(latest),
                    found => return found,
                }
            }
        }
    }
}

/// Changes a share partition at once. The future is ready when the change is committed. If it is dropped
/// before, a task completes the write, because other requests may wait for it.
pub fn commit(
    replicas: &Arc<ReplicaManager>,
    share: Arc<LeaderShare>,
    change: &mut dyn FnMut(&mut SharePartition) -> Result<(), StateRefusal>,
) -> Completing<Result<(), StateRefusal>> {
    let first = replicas.shares.change(&share, replicas.common.now(), |leader| {
        let partition = leader.active()?;
        change(partition)?;
        let write = partition.last_write();
        Ok::<_, StateRefusal>((write, next_step(leader, write)?))
    });
    let owner = replicas.clone();
    replicas.common.host.tasks.completing(Box::pin(async move {
        let (write, mut step) = first?;
        loop {
            step = match step {
                Step::Done => return Ok(()),
                Step::Wait(gather) => {
                    gather.wait().await;
                    owner.shares.change(&share, owner.common.now(), |leader| {
                        leader.committers.retain(|other| !Arc::ptr_eq(other, &gather));
                        next_step(leader, write)
                    })?
                }
                Step::Write(state) => {
                    store(&owner, &share, state).await?;
                    Step::Done
                }
            };
        }
    }))
}

/// What a request does next for its change.
enum Step {
    Done,
    /// An earlier write is in flight, or another request has begun this one.
    Wait(Arc<Gather>),
    Write(ShareState),
}

/// The next step of a request whose change is in the write with the number `write`.
fn next_step(leader: &mut LeaderState, write: u64) -> Result<Step, ErrorCode> {
    let leader_epoch = leader.leader_epoch.unwrap_or(0);
    let partition = leader.active()?;
    if partition.committed_write() >= write {
        return Ok(Step::Done);
    }
    if let Some(state) = partition.begin_write(leader_epoch) {
        return Ok(Step::Write(state));
    }
    let gather = Gather::new(1);
    leader.committers.push(gather.clone());
    Ok(Step::Wait(gather))
}

/// Sends a write to the coordinator, and wakes the requests that wait for it or for their turn to write.
async fn store(
    replicas: &ReplicaManager,
    share: &Arc<LeaderShare>,
    state: ShareState,
) -> Result<(), ErrorCode> {
    if let Err(refusal) = ask_one(&replicas.coordinators, &share.key, StateRequest::Write(state)).await {
        return Err(fail(replicas, share, "write the state", refusal));
    }
    let mut wakes = Wakes::default();
    replicas.shares.change(share, replicas.common.now(), |leader| {
        if let Ok(partition) = leader.active() {
            partition.end_write();
        }
        for gather in &leader.committers {
            gather.interrupt(&mut wakes);
        }
    });
    wakes.wake_all();
    Ok(())
}

/// Drops the share partition, and returns the error for clients (Kafka:
/// `SharePartition.fetchPersisterError`).
fn fail(
    replicas: &ReplicaManager,
    share: &Arc<LeaderShare>,
    work: &'static str,
    refusal: StateRefusal,
) -> ErrorCode {
    use ErrorCode as E;
    let error = match refusal.error {
        error if is_unavailable(error) => E::CoordinatorNotAvailable,
        E::FencedLeaderEpoch | E::FencedStateEpoch | E::OffsetNotAvailable => E::NotLeaderOrFollower,
        error @ (E::UnknownTopicOrPartition | E::NotLeaderOrFollower | E::KafkaStorageError) => error,
        _ => E::UnknownServerError,
    };
    log_failure(replicas, share, work, refusal);
    replicas.shares.remove(share, error);
    error
}
