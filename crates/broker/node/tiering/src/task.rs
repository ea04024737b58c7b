//! The rounds of one partition.

use std::sync::Arc;

use klamm_base::Mono;
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::remote::{RemoteLog, RemoteStorage, failure_of};
use klamm_node_data::partitions::tiered::TieredRole;
use klamm_node_host::events::{RemoteEvent, RemoteWork};
use klamm_node_host::health::Function;
use klamm_node_host::waiting::gather::Gather;
use klamm_remote::{RemotePartition, SegmentState};

use super::context::{Context, Failure};
use super::copy::{self, Attempt};
use super::delete::Deletions;
use super::{bootstrap, delete, metadata_topic};

/// Time that a follower leaves to the leader of a deleted topic, which may have stopped.
const FOLLOWER_DELAY_MS: i64 = 15_000;

/// When the next round is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    AtOnce,
    /// At the next multiple of `remote.log.manager.task.interval.ms`.
    Interval,
    /// When the role or the settings change.
    Change,
    /// The replica is gone.
    End,
}

struct Task {
    context: Context,
    /// Time between the deletion of the topic and the moment at which this task begins to delete its
    /// segments. `None` if it only finishes what another task has begun.
    give_up_delay_ms: Option<i64>,
    /// The last upload, until the catalogue shows what has become of it.
    attempt: Option<Attempt>,
    deletions: Deletions,
}

/// The remote part of a partition; starts its task unless it has one. Without a replica on this broker, the
/// task finishes the deletion of a topic.
pub fn start(
    replicas: &Arc<LocalReplicas>,
    storage: &Arc<RemoteStorage>,
    partition: RemotePartition,
) -> Arc<RemoteLog> {
    let mut logs = replicas.remote_logs().running.lock();
    let log = logs.entry(partition.id).or_insert_with(|| {
        let has_replica = replicas.by_id(partition.id.topic_id, partition.id.partition).is_some();
        let context = Context { replicas: replicas.clone(), log: RemoteLog::new(storage.clone(), partition) };
        let log = context.log.clone();
        let task = Task {
            context,
            give_up_delay_ms: has_replica.then_some(FOLLOWER_DELAY_MS),
            attempt: None,
            deletions: Deletions::default(),
        };
        replicas.common.host.tiering_tasks.spawn(Box::pin(task.run()));
        log
    });
    log.clone()
}

impl Task {
    async fn run(mut self) {
        let common = self.context.replicas.common.clone();
        let log = self.context.log.clone();
        let mut reporter = common.host.health.reporter(Function::Uploads);
        let mut failures = 0u32;
        loop {
            let changes = log.changed.count();
            let result = Box::pin(self.round()).await;
            let now = common.host.clock.mono();
            let settings = log.storage.settings();
            let due = match result {
                Ok(next) => {
                    failures = 0;
                    reporter.clear();
                    match next {
                        Next::End => {
                            if self.try_end() {
                                return;
                            }
                            now
                        }
                        Next::AtOnce => now,
                        Next::Interval => next_tick(now, settings.task_interval_ms),
                        Next::Change => Mono::NEVER,
                    }
                }
                Err((work, fault)) => {
                    let event = RemoteEvent::Failed { partition: log.partition.clone(), work, fault };
                    reporter.failed(failure_of(&log.partition, &event));
                    failures += 1;
                    let doublings = (failures - 1).min(20);
                    let pause_ms = settings.retry_backoff_ms.saturating_mul(1 << doublings);
                    now.plus_ms(pause_ms.min(settings.retry_backoff_max_ms).min(settings.task_interval_ms))
                }
            };
            let gather = Gather::new(1);
            let has_changed_during_round = log.changed.register(&gather) != changes;
            let due = if has_changed_during_round { now } else { due };
            // Also a timer that is due at once lets other work run.
            let _timer =
                if due < Mono::NEVER { Some(common.host.timers.arm(due, gather.clone())) } else { None };
            gather.wait().await;
        }
    }

    fn partition(&self) -> Option<Arc<Partition>> {
        let id = self.context.log.partition.id;
        self.context.replicas.by_id(id.topic_id, id.partition)
    }

    /// Removes the partition from the broker's remote logs. Returns false if the broker has a replica again.
    fn try_end(&self) -> bool {
        // `start` takes the same lock, so a new replica either keeps this task or gets a new one.
        let mut logs = self.context.replicas.remote_logs().running.lock();
        if self.partition().is_some() {
            return false;
        }
        let has_ended = logs.remove(&self.context.log.partition.id).is_some();
        if has_ended {
            let counts = *self.context.log.counts.lock();
            self.context.replicas.remote_logs().counts_of_ended.lock().add_counters(&counts);
        }
        has_ended
    }

    async fn round(&mut self) -> Result<Next, Failure> {
        let led_since = self.partition().and_then(|partition| partition.led_since());
        self.deletions.resume(&self.context, led_since).await.map_err(|fault| (RemoteWork::Delete, fault))?;
        let Some(partition) = self.partition() else { return self.without_replica().await };
        let Some(replica) = partition.tiered() else { return Ok(Next::Interval) };
        let context = &self.context;
        let tiering = partition.config().tiering;
        let is_leader = matches!(replica.role, TieredRole::Leader(_) | TieredRole::HeldLeader);
        self.give_up_delay_ms = Some(if is_leader { 0 } else { FOLLOWER_DELAY_MS });
        if is_leader && tiering.ignores_compaction {
            context.storage().report(RemoteEvent::NotCompacted { topic: partition.topic.clone() });
        }
        if !is_leader || !tiering.is_enabled {
            // Only the leader of a tiered partition reports these gauges.
            let mut counts = context.log.counts.lock();
            counts.segments = 0;
            counts.bytes = 0;
            counts.delete_lag_segments = 0;
            counts.delete_lag_bytes = 0;
        }
        match replica.role {
            TieredRole::HeldLeader | TieredRole::Bootstrapping => {
                bootstrap::run(context, &partition, &replica)
                    .await
                    .map_err(|fault| (RemoteWork::Bootstrap, fault))?;
                Ok(Next::AtOnce)
            }
            _ if tiering.is_enabled => self.while_tiered(&partition).await,
            TieredRole::Leader(since) if tiering.deletes_on_disable => {
                let is_switched_off = || {
                    let tiering = partition.config().tiering;
                    partition.led_since() == Some(since) && tiering.deletes_on_disable && !tiering.is_enabled
                };
                Ok(self.delete_all(&is_switched_off).await?.unwrap_or(Next::Change))
            }
            TieredRole::Leader(_) | TieredRole::Other => Ok(Next::Change),
        }
    }

    async fn while_tiered(&mut self, partition: &Arc<Partition>) -> Result<Next, Failure> {
        let context = &self.context;
        let segments = context.read_catalogue().await.map_err(|fault| (RemoteWork::LoadCatalogue, fault))?;
        partition.apply_catalogue(&segments);
        if context.storage().settings().is_read_only {
            return Ok(Next::Interval);
        }
        // A store that refuses deletions must not stop the copies, nor the other way round.
        let cleaned = copy::clean_up(context, &segments, &mut self.attempt).await;
        let deleted = delete::expired(context, partition, segments, &mut self.deletions).await;
        let has_copied = copy::next(context, partition, &mut self.attempt)
            .await
            .map_err(|fault| (RemoteWork::Copy, fault))?;
        if has_copied {
            context.storage().health.succeeded(Function::Uploads);
        }
        match cleaned.and(deleted) {
            Ok(has_deleted) => Ok(if has_copied || has_deleted { Next::AtOnce } else { Next::Interval }),
            // The copy may have replaced the upload that was not deleted, so the fault would not come again.
            Err(fault) if has_copied => {
                let partition = context.log.partition.clone();
                let work = RemoteWork::Delete;
                if !fault.is_usual() {
                    context.storage().observe(
                        format!("deletions of {partition}"),
                        RemoteEvent::Failed { partition, work, fault },
                    );
                }
                Ok(Next::AtOnce)
            }
            Err(fault) => Err((RemoteWork::Delete, fault)),
        }
    }

    async fn without_replica(&mut self) -> Result<Next, Failure> {
        let common = self.context.replicas.common.clone();
        let topic_id = self.context.log.partition.id.topic_id;
        let is_gone = || common.image.get().topics.by_id(topic_id).is_none();
        if self.attempt.is_some() {
            let context = &self.context;
            let segments =
                context.read_catalogue().await.map_err(|fault| (RemoteWork::LoadCatalogue, fault))?;
            copy::clean_up(context, &segments, &mut self.attempt)
                .await
                .map_err(|fault| (RemoteWork::Delete, fault))?;
        }
        if !is_gone() {
            return Ok(Next::End);
        }
        if let Some(delay_ms) = self.give_up_delay_ms
            && delay_ms > 0
        {
            common.sleep(delay_ms).await;
            self.give_up_delay_ms = Some(0);
        }
        Ok(self.delete_all(&is_gone).await?.unwrap_or(Next::End))
    }

    /// Takes the next step in deleting all segments, while `is_wanted`. `None` when none is left.
    async fn delete_all(&mut self, is_wanted: &(dyn Fn() -> bool + Sync)) -> Result<Option<Next>, Failure> {
        let context = &self.context;
        let failed = |fault| (RemoteWork::Delete, fault);
        if metadata_topic::topic(&context.replicas.common).is_none()
            || context.storage().settings().is_read_only
        {
            return Ok(None);
        }
        let all = context.read_catalogue().await.map_err(|fault| (RemoteWork::LoadCatalogue, fault))?;
        let may_give_up = self.give_up_delay_ms.is_some();
        if may_give_up && all.iter().any(|segment| segment.state != SegmentState::Deleting) {
            delete::give_up_all(context, &all, is_wanted, &mut self.deletions).await.map_err(failed)?;
            return Ok(Some(Next::AtOnce));
        }
        let given_up = || all.iter().filter(|segment| segment.state == SegmentState::Deleting);
        if given_up().next().is_none() {
            return Ok(None);
        }
        let next = delete::select(context, &mut given_up(), &self.deletions);
        // The deletion of these segments has begun, so it is finished even if `is_wanted` holds no longer.
        let has_deleted = delete::segments(context, next, Vec::new(), &|| true, &mut self.deletions)
            .await
            .map_err(failed)?;
        Ok(Some(if has_deleted { Next::AtOnce } else { Next::Interval }))
    }
}

/// The rounds of all partitions begin together, so that they share the reads of the catalogues.
fn next_tick(now: Mono, interval_ms: i64) -> Mono {
    let interval_micros = interval_ms.max(1).unsigned_abs().saturating_mul(1_000);
    let ticks = now.0 / interval_micros + 1;
    Mono(ticks.saturating_mul(interval_micros))
}
