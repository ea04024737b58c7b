//! Acquires records for a member, or waits until there are some (Kafka: `DelayedShareFetch`).

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, TopicIdPartition};
use klamm_config::ShareGroupConfig;
use klamm_coordinator::share::partition::{Acquired, Demand, LogBatch, ReadPlan, SharePartition};

use super::member::Member;
use super::reading::{self, Delivery, Found, Payload};
use super::spans::SpanRead;
use super::{REMOTE_RETRY_MS, partition_of, storage};
use crate::partitions::Partition;
use crate::partitions::remote::is_store_error;
use crate::partitions::shares::LedShare;
use crate::waiting::gather::Gather;

/// Maximum bytes of one partition in a response, besides a single larger batch. Bytes from before the last start are
/// checked when they are read, whether or not their records are acquired.
const PARTITION_BYTES_MAX: i64 = 8 << 20;

/// A fetch waits at least this long for a share partition that is being loaded.
const LOAD_WAIT_MS: i64 = 200;
/// Maximum number of reads of one partition that find nothing for the member, before other requests may run.
const EMPTY_READS_MAX: usize = 16;

/// Size of one partition of a waiting fetch, with its entry in the share partition.
pub const WAITING_BYTES: usize = size_of::<Fetched>() + 32;

/// What a member asks for.
pub struct Fetch<'a> {
    pub member: &'a Member<'a>,
    pub demand: Demand,
    pub min_bytes: i64,
    pub max_bytes: i64,
    pub deadline: Mono,
}

/// The result for one partition.
pub struct Fetched {
    pub id: TopicIdPartition,
    pub delivery: Result<Delivery, ErrorCode>,
    share: Option<Arc<LedShare>>,
    /// Its next records are on their way from remote storage.
    is_remote: bool,
}

impl Fetched {
    pub fn size_in_bytes(&self) -> usize {
        self.delivery.as_ref().map_or(0, |delivery| delivery.payload.size_in_bytes())
    }
}

/// The places of a waiting fetch in its share partitions. When it is dropped, another fetch gets the records that this one
/// was woken for and has not taken.
struct Waiting<'a> {
    member: &'a Member<'a>,
    shares: Vec<Arc<LedShare>>,
    gather: Arc<Gather>,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let replicas = self.member.replicas;
        let now = self.member.replicas.common.now();
        self.shares
            .iter()
            .for_each(|share| replicas.shares.change(share, now, |led| led.remove_fetch(&self.gather)));
    }
}

impl Waiting<'_> {
    /// Leaves all places without waking another fetch, and prepares for the next wait.
    fn renew(&mut self) {
        self.shares.drain(..).for_each(|share| share.state.lock().remove_fetch(&self.gather));
        self.gather = Gather::new(1);
    }
}

impl Fetch<'_> {
    /// Reads the partitions, beginning with another one for each `turn`. Acknowledgements take turns too, so a remainder would
    /// skip partitions; multiples of the golden ratio reach all of them evenly with any step.
    pub async fn run(&self, mut ids: Vec<TopicIdPartition>, turn: i32) -> Vec<Fetched> {
        let first = (u64::from(turn.unsigned_abs().wrapping_mul(0x9e37_79b9)) * ids.len() as u64) >> 32;
        ids.rotate_left(first as usize);
        let is_wanted = self.demand.max_records > 0 && self.max_bytes > 0;
        let checked = ids.into_iter().map(|id| Fetched {
            id,
            delivery: self.member.check(id).map(|_| Delivery::default()),
            share: None,
            is_remote: false,
        });
        let mut parts: Vec<Fetched> = checked.filter(|part| is_wanted || part.delivery.is_err()).collect();
        let common = &self.member.replicas.common;
        let shares = &self.member.replicas.shares;
        let session = shares.sessions.lock().id(&self.member.key);
        let mut config = self.member.config.clone();
        let mut waiting = Waiting { member: self.member, shares: Vec::new(), gather: Gather::new(1) };
        let load_deadline = common.host.clock.mono().plus_ms(LOAD_WAIT_MS);
        let mut has_waited = true;
        while session.is_some() {
            let is_loading = parts.iter_mut().map(|part| self.find_share(part)).fold(false, |a, b| a | b);
            let deadline = if is_loading { self.deadline.max(load_deadline) } else { self.deadline };
            let is_late = common.host.clock.mono() >= deadline;
            let has_min_bytes = self.min_bytes > 1 && config.queue.is_none();
            if has_min_bytes {
                waiting.renew();
                waiting.shares.extend(parts.iter().filter_map(|part| part.share.clone()));
                waiting.shares.iter().for_each(|it| it.state.lock().add_fetch(waiting.gather.clone(), true));
            }
            let may_acquire = is_late || !has_min_bytes || self.has_enough(&parts, &config).await;
            if (may_acquire && self.acquire_all(&mut parts, &config).await)
                || is_late
                || parts.iter().all(|it| it.delivery.is_err())
            {
                break;
            }
            if parts.iter_mut().fold(false, |any, part| any | std::mem::take(&mut part.is_remote)) {
                common.sleep(REMOTE_RETRY_MS).await;
                if shares.sessions.lock().id(&self.member.key) != session {
                    break;
                }
                continue;
            }
            if !has_min_bytes {
                waiting.renew();
                waiting.shares.extend(
                    parts.iter().filter(|part| part.delivery.is_ok()).filter_map(|part| part.share.clone()),
                );
                waiting.shares.iter().for_each(|share| {
                    shares.change(share, common.now(), |led| led.add_fetch(waiting.gather.clone(), false))
                });
            }
            // A load may have ended before the fetch took its place.
            let is_loaded = is_loading && waiting.shares.iter().all(|share| !share.state.lock().is_loading);
            let is_over = is_loaded || waiting.gather.is_over();
            if is_over && !has_waited {
                // Only a timer lets the other connections of this thread run.
                common.sleep(0).await;
            }
            has_waited = !is_over;
            if !is_over {
                let _deadline = common.host.timers.arm(deadline, waiting.gather.clone());
                waiting.gather.wait().await;
            }
            if shares.sessions.lock().id(&self.member.key) != session {
                break;
            }
            config = common.share_group_config(&self.member.key.group_id);
        }
        self.pause_after_store_failure(&parts).await;
        parts
    }

    /// Consumers repeat a fetch at once.
    async fn pause_after_store_failure(&self, parts: &[Fetched]) {
        if parts.iter().all(|it| it.size_in_bytes() == 0) && parts.iter().any(|it| self.has_store_failed(it))
        {
            let common = &self.member.replicas.common;
            let left_ms = self.deadline.ms_since(common.host.clock.mono());
            common.sleep(left_ms.clamp(0, common.settings().remote.fetch_max_wait_ms)).await;
        }
    }

    fn has_store_failed(&self, part: &Fetched) -> bool {
        let partition = || self.member.replicas.partitions.by_id(part.id.topic_id, part.id.partition);
        part.delivery.as_ref().is_err_and(|error| is_store_error(*error))
            && partition().is_some_and(|it| it.is_remote(it.log_start()))
    }

    /// Gives back records that are not sent.
    pub fn undo(&self, fetched: &Fetched) {
        if let (Some(share), Ok(delivery)) = (&fetched.share, &fetched.delivery) {
            let _ = self
                .change(share, &mut |partition| partition.undo(&self.demand.member_id, &delivery.acquired));
        }
    }

    /// Finds the share partition, and has it loaded if necessary. Returns true in that case.
    fn find_share(&self, part: &mut Fetched) -> bool {
        let replicas = self.member.replicas;
        let earlier = part.share.take().and_then(|share| share.state.lock().delivering().err());
        let found = match earlier.or(part.delivery.as_ref().err().copied()) {
            // The state was reset, and is loaded again.
            None | Some(ErrorCode::FencedStateEpoch) => {
                let partition = replicas.partitions.by_id(part.id.topic_id, part.id.partition);
                let key = self.member.share_key(part.id);
                partition
                    .ok_or(ErrorCode::NotLeaderOrFollower)
                    .and_then(|it| replicas.shares.get_or_add(&key, &it))
            }
            // Consumers fail on errors that they do not expect from a fetch.
            Some(ErrorCode::CoordinatorNotAvailable) => Err(ErrorCode::NotLeaderOrFollower),
            Some(error) => Err(error),
        };
        let Ok(share) = found.inspect_err(|error| part.delivery = Err(*error)) else { return false };
        let is_in_doubt = share.state.lock().is_in_doubt;
        if is_in_doubt {
            storage::begin_load(replicas, &share);
        }
        part.share = Some(share);
        is_in_doubt
    }

    /// Whether the partitions have `min_bytes` from their next offsets on, or an error.
    async fn has_enough(&self, parts: &[Fetched], config: &ShareGroupConfig) -> bool {
        let mut missing = self.min_bytes;
        for share in parts.iter().filter_map(|part| part.share.as_ref()) {
            let plan = share.state.lock().plan(1);
            let (Some(ReadPlan { first, .. }), Ok(partition)) =
                (plan, partition_of(self.member.replicas, share))
            else {
                continue;
            };
            let (high_watermark, last_stable) = partition.consumer_ends();
            let end = if config.reads_committed { last_stable } else { high_watermark };
            let read = SpanRead {
                max_bytes: missing as u32,
                min_one_batch: true,
                ..read_of(config, (first, end), 0)
            };
            match reading::spans(&partition, read).await {
                // As in Kafka, a fetch does not wait while the log continues in another segment.
                Ok(spans) if spans.bytes_found() < missing && spans.end >= end => {
                    missing -= spans.bytes_found()
                }
                Err(ErrorCode::OffsetOutOfRange) if first >= partition.log_start() => {}
                _ => return true,
            }
        }
        false
    }

    /// Returns whether any record was acquired.
    async fn acquire_all(&self, parts: &mut [Fetched], config: &Arc<ShareGroupConfig>) -> bool {
        let mut demand = self.demand.clone();
        let mut bytes = 0;
        for part in parts {
            let Some(share) =
                part.share.as_ref().filter(|_| demand.max_records > 0 && bytes < self.max_bytes)
            else {
                continue;
            };
            let Ok(partition) = partition_of(self.member.replicas, share) else { continue };
            let read =
                SpanRead { min_one_batch: bytes == 0, ..read_of(config, (0, 0), self.max_bytes - bytes) };
            let acquiring =
                Acquiring { fetch: self, share, partition: &partition, config, demand: &demand, read };
            part.delivery = match acquiring.run().await {
                Err(ErrorCode::OffsetMovedToTieredStorage) => {
                    part.is_remote = true;
                    Ok(Delivery::default())
                }
                delivery => delivery,
            };
            demand.max_records -=
                part.delivery.iter().flat_map(|it| &it.acquired).map(Acquired::size).sum::<i64>();
            bytes += part.size_in_bytes() as i64;
            partition.count_bytes_out(part.size_in_bytes() as u32, false);
        }
        bytes > 0
    }

    /// `None` if the share partition may not deliver records.
    fn change<T>(&self, share: &LedShare, change: &mut dyn FnMut(&mut SharePartition) -> T) -> Option<T> {
        let replicas = self.member.replicas;
        replicas.shares.change(share, replicas.common.now(), |led| led.active().ok().map(change))
    }
}

fn read_of(config: &ShareGroupConfig, (first, last): (i64, i64), max_bytes: i64) -> SpanRead {
    let max_bytes = max_bytes.min(PARTITION_BYTES_MAX) as u32;
    SpanRead { first, last, max_bytes, min_one_batch: false, reads_committed: config.reads_committed }
}

/// A fetch in one partition.
struct Acquiring<'a> {
    fetch: &'a Fetch<'a>,
    share: &'a LedShare,
    partition: &'a Arc<Partition>,
    config: &'a Arc<ShareGroupConfig>,
    demand: &'a Demand,
    /// The limits of reads.
    read: SpanRead,
}

impl Acquiring<'_> {
    async fn run(&self) -> Result<Delivery, ErrorCode> {
        for _ in 0..EMPTY_READS_MAX {
            let found = match self.share.state.lock().delivering() {
                Ok(Some(partition)) => Some(**partition.config() == **self.config),
                _ => None,
            };
            match found {
                None => return Ok(Delivery::default()),
                Some(false) => {
                    // The settings of this fetch may be the older ones.
                    let newest =
                        self.fetch.member.replicas.common.share_group_config(&self.share.key.group_id);
                    self.fetch.change(self.share, &mut |partition| partition.set_config(&newest));
                    if newest != *self.config {
                        return Ok(Delivery::default());
                    }
                }
                Some(true) => {}
            }
            let delivery =
                if self.config.queue.is_some() { self.by_index().await } else { self.by_log().await };
            match delivery {
                Ok(Some(delivery)) => return Ok(delivery),
                // The offsets had no records for the member, or another member was faster.
                Ok(None) => {}
                Err(ErrorCode::OffsetOutOfRange) => {
                    let log_start = self.partition.log_start();
                    if self.fetch.change(self.share, &mut |partition| partition.skip_to(log_start))
                        != Some(true)
                    {
                        return Ok(Delivery::default());
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok(Delivery::default())
    }

    /// Reads the next batches of the log, and acquires what is available of them.
    async fn by_log(&self) -> Result<Option<Delivery>, ErrorCode> {
        let plan = self.share.state.lock().plan(self.demand.max_records);
        let Some(plan) = plan else { return Ok(Some(Delivery::default())) };
        let spans =
            reading::spans(self.partition, SpanRead { first: plan.first, last: plan.last, ..self.read })
                .await?;
        if spans.end <= plan.first {
            return Ok(Some(Delivery::default()));
        }
        let log: Vec<LogBatch> =
            spans.all.iter().map(|span| LogBatch { first: span.first, last: span.last }).collect();
        let aborted: Vec<_> =
            spans.all.iter().filter(|span| span.is_aborted).map(|span| (span.first, span.last)).collect();
        let now = self.fetch.member.replicas.common.host.clock.mono();
        let acquired = self.fetch.change(self.share, &mut |partition| {
            partition.skip_missing(plan.first, log.first().map_or(spans.end, |batch| batch.first) - 1);
            let acquired = partition.acquire(self.demand, &log, now);
            aborted.iter().for_each(|(first, last)| {
                partition.discard(&self.demand.member_id, &acquired, (*first, *last));
                partition.skip_missing(*first, *last);
            });
            acquired
        });
        let acquired = reading::without(&acquired.unwrap_or_default(), &aborted, i64::MAX - 1);
        let Some((first, last)) = bounds(&acquired) else { return Ok(None) };
        let Some(slice) = spans.slice(first, last) else {
            // All offsets are in a gap between two batches.
            self.fetch.change(self.share, &mut |partition| {
                partition.discard(&self.demand.member_id, &acquired, (first, last))
            });
            return Ok(None);
        };
        Ok(Some(Delivery { acquired, payload: Payload::Slice(slice) }))
    }

    /// Acquires the records that are due, and reads them.
    async fn by_index(&self) -> Result<Option<Delivery>, ErrorCode> {
        let replicas = self.fetch.member.replicas;
        let member_id = &self.demand.member_id;
        let acquired = self
            .fetch
            .change(self.share, &mut |partition| partition.acquire_due(self.demand, replicas.common.now()));
        let acquired = acquired.unwrap_or_default();
        let Some((first, last)) = bounds(&acquired) else { return Ok(Some(Delivery::default())) };
        let limits = replicas.batch_limits.for_reading();
        let found =
            reading::find(self.partition, SpanRead { first, last, ..self.read }, &acquired, limits).await;
        let (end, missing) = found.as_ref().map_or((first, &[][..]), |found| (found.end, &found.missing));
        if end <= last || !missing.is_empty() {
            self.fetch.change(self.share, &mut |partition| {
                missing.iter().for_each(|range| partition.discard(member_id, &acquired, *range));
                partition.undo(member_id, &reading::within(&acquired, end, last).collect::<Vec<_>>());
            });
        }
        let Found { payload, end, missing } = found?;
        let acquired = reading::without(&acquired, &missing, end);
        Ok(match (acquired.is_empty(), missing.is_empty()) {
            (false, _) => Some(Delivery { acquired, payload }),
            (true, true) => Some(Delivery::default()),
            (true, false) => None,
        })
    }
}

fn bounds(acquired: &[Acquired]) -> Option<(i64, i64)> {
    Some((acquired.first()?.first, acquired.last()?.last))
}
