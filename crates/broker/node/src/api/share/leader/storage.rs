//! Reads and writes the state of a share partition at its coordinator.

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono};
use klamm_config::{OffsetReset, ShareGroupConfig};
use klamm_coordinator::share::partition::SharePartition;
use klamm_coordinator::share::shard::contract::{ShareState, StateRefusal, StateRequest};
use klamm_replica::ReadBound;

use super::{REMOTE_RETRY_MS, log_failure, on_reader, partition_of};
use crate::api::share::persister::ask_one;
use crate::broker::{Common, ReplicaManager};
use crate::partitions::shares::{Led, LedShare, Phase};
use crate::partitions::{ListOffset, OffsetSpec, Partition};
use crate::waiting::gather::{Gather, Wakes};
use crate::waiting::tasks::Completing;

/// Has a task read the state, unless one does so already. Waiting fetches continue afterwards.
pub fn begin_load(replicas: &Arc<ReplicaManager>, share: &Arc<LedShare>) {
    if std::mem::replace(&mut share.state.lock().is_loading, true) {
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

/// Drops a share partition without sessions if an administrator has changed its state. It stays while its coordinator is
/// unavailable.
pub async fn resolve_doubt(replicas: &Arc<ReplicaManager>, share: &Arc<LedShare>) {
    let begins = {
        let mut led = share.state.lock();
        led.is_in_doubt && !std::mem::replace(&mut led.is_loading, true)
    };
    match if begins { Box::pin(load(replicas, share)).await } else { Ok(()) } {
        Ok(()) => {}
        Err(refusal) if is_unavailable(refusal.error) => {
            replicas
                .shares
                .change(share, replicas.common.now(), |led| (led.is_loading, led.wakes_all) = (false, true));
        }
        Err(refusal) => _ = fail(replicas, share, "read the state", refusal),
    }
}

fn is_unavailable(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable | ErrorCode::CoordinatorLoadInProgress
    )
}

async fn load(replicas: &Arc<ReplicaManager>, share: &Arc<LedShare>) -> Result<(), StateRefusal> {
    let partition = partition_of(replicas, share)?;
    // The epoch stays the same for one share partition, because a read with a later one would fence its own writes.
    let current = partition.leader_epoch()?;
    let leader_epoch = *share.state.lock().leader_epoch.get_or_insert(current);
    let doubts = share.state.lock().doubts;
    let mut state = ask_one(&replicas.coordinators, &share.key, StateRequest::Read { leader_epoch }).await?;
    let config = replicas.common.share_group_config(&share.key.group_id);
    if state.start < 0 {
        // Stored before the first delivery. Kafka chooses again if the leader changes before an acknowledgement, and
        // so skips records.
        let start = first_offset(&replicas.common, &partition, &config).await?;
        state = ShareState { leader_epoch, start, finished: 0, ranges: Vec::new(), ..state };
        ask_one(&replicas.coordinators, &share.key, StateRequest::Write(state.clone())).await?;
    }
    let ends = partition.consumer_ends();
    let now = replicas.common.now();
    let has_sessions = replicas.shares.sessions.lock().has_group(&share.key.group_id);
    let is_current = replicas.shares.change(share, now, |led| {
        led.is_loading = false;
        led.wakes_all = true;
        led.is_in_doubt = !has_sessions || led.doubts != doubts;
        led.extend(ends);
        match &led.phase {
            Phase::Loading => {
                led.phase = Phase::Active(Box::new(SharePartition::new(state, config)));
                led.check_at = Mono::ZERO;
            }
            Phase::Active(partition) if !partition.matches(&state) => {
                led.is_in_doubt = true;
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

/// Drops the share partition if an administrator has reset or deleted its state. A member that was removed from the group
/// may have kept its session meanwhile.
pub async fn compare_epoch(replicas: Arc<ReplicaManager>, share: Arc<LedShare>) {
    let Ok(stored) = ask_one(&replicas.coordinators, &share.key, StateRequest::Summarize).await else {
        return;
    };
    let epoch = share.state.lock().active().map(|partition| partition.state_epoch());
    if epoch.is_ok_and(|epoch| epoch != stored.state_epoch || stored.start < 0) {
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
        let ask = ListOffset {
            spec,
            current_leader_epoch: -1,
            bound: ReadBound::HighWatermark,
            is_for_debugging: false,
        };
        partition.list_offset(&ask, &mut 0).map(|found| found.offset)
    };
    let latest = find(partition, OffsetSpec::Latest)?;
    match config.offset_reset {
        OffsetReset::Latest => Ok(latest),
        OffsetReset::Earliest => find(partition, OffsetSpec::Earliest),
        OffsetReset::ByDuration(ms) => {
            let spec = OffsetSpec::Timestamp(common.host.clock.wall_ms().saturating_sub(ms).max(0));
            let deadline = common.host.clock.mono().plus_ms(common.settings().remote.list_offsets_timeout_ms);
            loop {
                match on_reader(partition, move |partition, _| find(partition, spec)).await {
                    Err(ErrorCode::OffsetMovedToTieredStorage) if common.host.clock.mono() < deadline => {
                        common.sleep(REMOTE_RETRY_MS).await
                    }
                    Err(ErrorCode::OffsetMovedToTieredStorage) => return Err(ErrorCode::KafkaStorageError),
                    found => return found.map(|found| if found < 0 { latest } else { found }),
                }
            }
        }
    }
}

/// Changes a share partition. The future is ready when the change is committed, and continues if it is dropped.
pub fn commit(
    replicas: &Arc<ReplicaManager>,
    share: Arc<LedShare>,
    change: &mut dyn FnMut(&mut SharePartition) -> Result<(), StateRefusal>,
) -> Completing<Result<(), StateRefusal>> {
    let first = replicas.shares.change(&share, replicas.common.now(), |led| {
        let partition = led.active()?;
        change(partition)?;
        let write = partition.last_write();
        Ok::<_, StateRefusal>((write, next_step(led, write)?))
    });
    let owner = replicas.clone();
    replicas.common.host.tasks.completing(Box::pin(async move {
        let (write, mut step) = first?;
        loop {
            step = match step {
                Step::Done => return Ok(()),
                Step::Wait(gather) => {
                    gather.wait().await;
                    owner.shares.change(&share, owner.common.now(), |led| {
                        led.committers.retain(|other| !Arc::ptr_eq(other, &gather));
                        next_step(led, write)
                    })?
                }
                Step::Write(state) => store(&owner, &share, state).await.map(|()| Step::Done)?,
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

fn next_step(led: &mut Led, write: u64) -> Result<Step, ErrorCode> {
    let leader_epoch = led.leader_epoch.unwrap_or(0);
    let partition = led.active()?;
    if partition.committed_write() >= write {
        return Ok(Step::Done);
    }
    Ok(match partition.begin_write(leader_epoch) {
        Some(state) => Step::Write(state),
        None => Step::Wait(led.committers.push_mut(Gather::new(1)).clone()),
    })
}

async fn store(replicas: &ReplicaManager, share: &Arc<LedShare>, state: ShareState) -> Result<(), ErrorCode> {
    if let Err(refusal) = ask_one(&replicas.coordinators, &share.key, StateRequest::Write(state)).await {
        return Err(fail(replicas, share, "write the state", refusal));
    }
    let mut wakes = Wakes::default();
    replicas.shares.change(share, replicas.common.now(), |led| {
        led.active().into_iter().for_each(SharePartition::end_write);
        led.committers.iter().for_each(|gather| gather.interrupt(&mut wakes));
    });
    wakes.wake_all();
    Ok(())
}

/// Drops the share partition, and returns the error for clients (Kafka: `SharePartition.fetchPersisterError`).
fn fail(
    replicas: &ReplicaManager,
    share: &Arc<LedShare>,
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
