//! Coordinators of groups: their requests, settings and background work (Kafka: `GroupCoordinatorService`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::owned::{Mutex, RwLock};
use klamm_base::{ErrorCode, Mono, Now, TopicIdPartition, Uuid};
use klamm_coordinator::group::contract::{GroupLimits, GroupResponse, GroupResult};
use klamm_coordinator::group::metadata::GroupMetadata;
use klamm_coordinator::group::offsets::{OffsetKey, OffsetKeyRef, StoredOffset};
use klamm_coordinator::group::shard::{GroupShard, Sweep, memory_max};
use klamm_coordinator::shard::{CoordinatorShard, DecisionLimits, Memory, RequestId};
use klamm_metadata::MetadataImage;
use klamm_metadata::delta::Published;
use klamm_node_data::partitions::{Partition, Partitions, TransactionCheck};
use klamm_node_host::events::{CoordinatorEvent, EventLog, RequestEvent};
use klamm_node_host::image::ImageCell;
use klamm_node_host::waiting::gather::Wakes;
use klamm_records::{BatchOptions, Compression, CompressionType};
use klamm_settings::Settings;

use super::batch::MarkerBatch;
use super::context::{RuntimeSettings, ShardContext};
use super::group_metadata::PublishedTopics;
use super::load::LoadProgress;
use super::runtime::{CoordinatorRuntime, LoadTurn};
use super::shard::HostedShard;
use super::waiting::ResponseFuture;

/// The topic whose partitions are coordinators of groups.
pub const GROUP_METADATA_TOPIC: &str = "__consumer_offsets";

/// How long the join of a new member is kept, since its client may have ended (Kafka:
/// `CLASSIC_GROUP_NEW_MEMBER_JOIN_TIMEOUT_MS`).
const NEW_MEMBER_JOIN_TIMEOUT_MS: i32 = 5 * 60 * 1_000;

/// Maximum bytes that one member may send. They must fit into a record of the log together with other fields.
const MEMBER_BYTES_MAX: usize = 1 << 20;

/// All group coordinators of this broker.
pub struct GroupCoordinators {
    pub(super) runtime: CoordinatorRuntime<GroupShard>,
    /// Offsets to delete, by partition of the topic.
    sweeps: Mutex<BTreeMap<i32, Sweep>>,
    has_sweeps: AtomicBool,
    /// Some of the sweeps can continue.
    has_sweep_work: AtomicBool,
    /// Logs that were loaded since the last log line about it.
    loaded: Mutex<Loaded>,
    /// Requests were refused for lack of memory since the last log line about it.
    has_refused: AtomicBool,
    metadata: RwLock<Arc<PublishedTopics>>,
}

#[derive(Default)]
struct Loaded {
    partitions: u64,
    records: u64,
    bytes: u64,
}

impl Default for GroupCoordinators {
    fn default() -> Self {
        GroupCoordinators {
            runtime: CoordinatorRuntime::new(GROUP_METADATA_TOPIC),
            sweeps: Mutex::default(),
            has_sweeps: AtomicBool::new(false),
            has_sweep_work: AtomicBool::new(false),
            loaded: Mutex::default(),
            has_refused: AtomicBool::new(false),
            metadata: RwLock::default(),
        }
    }
}

impl GroupCoordinators {
    /// Applies the whole image.
    pub fn publish_all(&self, image: Arc<MetadataImage>) {
        *self.metadata.write() = Arc::new(PublishedTopics::of(image));
    }

    /// Applies one step of the image.
    pub fn publish(&self, step: &Published) {
        let mut metadata = self.metadata.write();
        *metadata = Arc::new(metadata.followed_by(step));
    }

    /// Context of a call into a shard.
    fn context(&self, settings: &Settings, now: Now) -> ShardContext<GroupShard> {
        context(settings, self.metadata.read().clone(), now)
    }

    /// The topics as all coordinators see them.
    pub fn metadata(&self) -> Arc<dyn GroupMetadata> {
        self.metadata.read().clone()
    }

    /// The settings with which requests read the state of a shard.
    pub fn limits(&self, settings: &Settings, now: Now) -> GroupLimits {
        self.context(settings, now).settings
    }

    /// The partition of the topic that coordinates a group.
    pub fn partition_for(&self, settings: &Settings, group_id: &str) -> i32 {
        self.runtime.partition_for(group_id, settings.internal_topics.consumer_offsets.num_partitions)
    }

    /// Visits the newest offsets in a partition of the topic. The shard is locked for a few of them at a time.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS
    pub fn visit_offsets(
        &self,
        partition: i32,
        visit: &mut dyn FnMut(OffsetKeyRef<'_>, &StoredOffset),
    ) -> Result<(), ErrorCode> {
        const AT_A_TIME: usize = 500;
        let hosted = self.runtime.shard(partition)?;
        let mut next = Some(OffsetKey::first_of(""));
        while let Some(from) = next {
            next = hosted.read(|shard| {
                let mut offsets = shard.offsets_from(&from);
                offsets.by_ref().take(AT_A_TIME).for_each(|(key, stored)| visit(key, stored));
                offsets.next().map(|(key, _)| key.to_key())
            })?;
        }
        Ok(())
    }

    /// The share groups in a partition of the topic, with the partitions for which they have state.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS
    pub fn share_partitions(
        &self,
        partition: i32,
    ) -> Result<BTreeMap<Arc<str>, Vec<TopicIdPartition>>, ErrorCode> {
        self.runtime.shard(partition)?.read(|shard| {
            shard.share_groups().map(|(id, group)| (id.into(), group.initialized().collect())).collect()
        })
    }

    fn shard_of(
        &self,
        settings: &Settings,
        group_id: &str,
    ) -> Result<Arc<HostedShard<GroupShard>>, ErrorCode> {
        self.runtime.shard(self.partition_for(settings, group_id))
    }

    /// Lets the group's shard decide a request; the response may come much later. The decision is made when this
    /// returns, and dropping the future drops only the response.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS. The group id is not validated.
    pub fn ask(
        &self,
        settings: &Settings,
        group_id: &str,
        now: Now,
        decide: impl FnOnce(&mut GroupShard, RequestId, &GroupLimits, Now) -> GroupResult,
    ) -> Result<ResponseFuture<GroupResponse>, ErrorCode> {
        self.ask_in_transaction(settings, group_id, TransactionCheck::Nothing, now, decide)
    }

    /// Like [`GroupCoordinators::ask`]. The partition of the group checks the transaction to which the records belong.
    ///
    /// # Errors
    /// As [`GroupCoordinators::ask`].
    pub fn ask_in_transaction(
        &self,
        settings: &Settings,
        group_id: &str,
        transaction: TransactionCheck,
        now: Now,
        decide: impl FnOnce(&mut GroupShard, RequestId, &GroupLimits, Now) -> GroupResult,
    ) -> Result<ResponseFuture<GroupResponse>, ErrorCode> {
        let context = ShardContext { transaction, ..self.context(settings, now) };
        self.shard_of(settings, group_id)?.ask(&context, |shard, request, limits, now| {
            let refusals = shard.memory_refusals();
            let result = decide(shard, request, limits, now);
            self.has_refused.fetch_or(shard.memory_refusals() > refusals, Ordering::AcqRel);
            result
        })
    }

    /// Reads the committed state of the group's shard.
    ///
    /// # Errors
    /// As [`GroupCoordinators::ask`].
    pub fn read<T>(
        &self,
        settings: &Settings,
        group_id: &str,
        look: impl FnOnce(&GroupShard) -> T,
    ) -> Result<T, ErrorCode> {
        self.shard_of(settings, group_id)?.read(look)
    }

    /// See [`CoordinatorRuntime::read_all`].
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS
    pub fn read_all<T>(&self, look: impl FnMut(&GroupShard) -> Vec<T>) -> Result<Vec<T>, ErrorCode> {
        self.runtime.read_all(look)
    }

    /// Writes the end of a transaction into a partition of the topic; returns the end that must be committed.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, and those of an append.
    pub fn end_transaction(
        &self,
        partition: i32,
        marker: MarkerBatch,
        settings: &Settings,
        now: Now,
    ) -> Result<i64, ErrorCode> {
        let mut wakes = Wakes::default();
        let hosted = self.runtime.shard(partition)?;
        let end = hosted.end_transaction(marker, &self.context(settings, now), &mut wakes);
        wakes.wake_all();
        end
    }

    /// Follows a new image, which the partitions have applied.
    pub fn follow(&self, image: &ImageCell, partitions: &Partitions, wakes: &mut Wakes) {
        self.runtime.follow(image, partitions, wakes);
    }

    /// The log of a partition of the topic has progressed.
    pub fn progressed(&self, partition: &Arc<Partition>, settings: &Settings, now: Now, wakes: &mut Wakes) {
        self.runtime.progressed(partition, &self.context(settings, now), wakes);
        // Sweeps may have waited for the commit.
        self.has_sweep_work.fetch_or(self.has_sweeps.load(Ordering::Acquire), Ordering::AcqRel);
    }

    /// The next point of time at which [`GroupCoordinators::advance`] has something to do. One atomic read.
    #[inline]
    pub fn next_due(&self) -> Mono {
        self.runtime.next_due()
    }

    /// Runs the due timers: ends sessions and rebalances, and fails commits that take too long.
    pub fn advance(&self, settings: &Settings, now: Now) {
        self.runtime.advance(&self.context(settings, now));
    }

    /// True while [`GroupCoordinators::turn`] has something to do.
    #[inline]
    pub fn has_work(&self) -> bool {
        self.runtime.has_work()
            || self.has_sweep_work.load(Ordering::Acquire)
            || self.has_refused.load(Ordering::Acquire)
    }

    /// Does one piece of slow work; false when there was none. Blocks on the disk.
    pub fn turn(&self, settings: &Settings, events: &EventLog, now: Now) -> bool {
        if self.has_refused.swap(false, Ordering::AcqRel) {
            let refused = "members or offsets of groups".to_owned();
            let settings = "klamm.group.memory.max.bytes";
            events.add(RequestEvent::LimitReached { refused, settings });
        }
        let mut wakes = Wakes::default();
        let context = self.context(settings, now);
        let worked = match self.runtime.load_turn(&context, &mut wakes) {
            LoadTurn::Idle => self.sweep_turn(&context, &mut wakes),
            LoadTurn::Read => true,
            LoadTurn::Loaded { partition, tally, is_last } => {
                self.has_sweep_work.fetch_or(self.has_sweeps.load(Ordering::Acquire), Ordering::AcqRel);
                self.report_loaded(&partition, &tally, is_last, events);
                true
            }
            LoadTurn::Unreadable { partition, offset, why } => {
                events.add(CoordinatorEvent::GroupsUnreadable { partition: partition.name(), offset, why });
                true
            }
        };
        wakes.wake_all();
        worked
    }

    /// Logs the records that were left out at once, and the totals after the last log.
    fn report_loaded(&self, partition: &Partition, tally: &LoadProgress, is_last: bool, events: &EventLog) {
        if let Some(first_offset) = tally.first_left_out {
            let partition = partition.name();
            let count = tally.left_out;
            events.add(CoordinatorEvent::GroupRecordsLeftOut { partition, count, first_offset });
        }
        let mut loaded = self.loaded.lock();
        loaded.partitions += u64::from(tally.records > 0);
        loaded.records += tally.records;
        loaded.bytes += tally.bytes;
        if is_last && loaded.partitions > 0 {
            let Loaded { partitions, records, bytes } = std::mem::take(&mut *loaded);
            events.add(CoordinatorEvent::GroupsLoaded { partitions, records, bytes });
        }
    }

    /// Deletes expired offsets, and groups without offsets, in background turns.
    pub fn expire(&self) {
        self.sweep_later(Sweep::expire);
    }

    /// Deletes the offsets of deleted topics, given by name and id, in background turns.
    pub fn topics_deleted(&self, topics: &BTreeMap<String, Uuid>) {
        self.sweep_later(|sweep| sweep.delete_topics(topics));
    }

    fn sweep_later(&self, note: impl Fn(&mut Sweep)) {
        let mut sweeps = self.sweeps.lock();
        for hosted in self.runtime.all() {
            note(sweeps.entry(hosted.partition.id.partition).or_default());
        }
        self.has_sweeps.store(!sweeps.is_empty(), Ordering::Release);
        self.has_sweep_work.store(true, Ordering::Release);
    }

    /// Sweeps one piece of each shard. Between two turns the log is written, and requests can take the shard's lock.
    fn sweep_turn(&self, context: &ShardContext<GroupShard>, wakes: &mut Wakes) -> bool {
        if !self.has_sweep_work.swap(false, Ordering::AcqRel) {
            return false;
        }
        let mut sweeps = self.sweeps.lock();
        sweeps.retain(|partition, sweep| {
            let hosted = self.runtime.shard(*partition);
            let swept = hosted.and_then(|hosted| {
                hosted.decide(context, wakes, |shard, limits| sweep_piece(shard, sweep, limits, context))
            });
            match swept {
                Ok(Swept::Piece) => self.has_sweep_work.store(true, Ordering::Release),
                Ok(Swept::All) | Err(ErrorCode::NotCoordinator) => return false,
                // Continued when the log is committed, or loaded.
                Ok(Swept::Nothing) | Err(_) => {}
            }
            true
        });
        self.has_sweeps.store(!sweeps.is_empty(), Ordering::Release);
        true
    }
}

/// How far a sweep has come.
enum Swept {
    /// Too many records wait for their commit.
    Nothing,
    Piece,
    All,
}

fn sweep_piece(
    shard: &mut GroupShard,
    sweep: &mut Sweep,
    limits: DecisionLimits,
    context: &ShardContext<GroupShard>,
) -> (GroupResult, Swept) {
    if limits.is_committing && shard.memory().uncommitted > limits.memory.uncommitted {
        return (GroupResult::default(), Swept::Nothing);
    }
    let result = shard.sweep(sweep, &context.settings, context.now);
    (result, if sweep.is_over() { Swept::All } else { Swept::Piece })
}

/// Maximum number of groups of one shard: twice its share of `klamm.max.groups`, because group ids are not spread
/// evenly.
fn groups_of_shard(settings: &Settings) -> usize {
    const LEAST: usize = 16;
    let shards = settings.internal_topics.consumer_offsets.num_partitions.max(1) as usize;
    let all = settings.limits.groups;
    (2 * all / shards).max(LEAST).min(all)
}

/// Context of a call into a shard.
pub(super) fn context(
    settings: &Settings,
    metadata: Arc<PublishedTopics>,
    now: Now,
) -> ShardContext<GroupShard> {
    let groups = &settings.groups;
    let memory_max = memory_max(settings.limits.group_memory);
    let codec = u8::try_from(groups.offsets_topic_codec).ok().and_then(CompressionType::from_id);
    let runtime = RuntimeSettings {
        batch: BatchOptions {
            // Kafka's runtime numbers its batches like a producer's first one, without being a producer.
            base_sequence: 0,
            compression: Compression::of(codec.unwrap_or_default()),
            ..BatchOptions::default()
        },
        rewritten_batch_max: settings.limits.rewritten_batch as usize,
        commit_timeout_ms: groups.offsets_commit_timeout_ms,
        load_buffer_bytes: groups.offsets_load_buffer_bytes.max(1) as u32,
        memory_max,
    };
    ShardContext {
        settings: limits(settings, memory_max, metadata),
        runtime,
        transaction: TransactionCheck::Nothing,
        now,
    }
}

/// The settings that decisions about groups depend on. Those about memory are the maximum of all shards.
fn limits(settings: &Settings, memory_max: Memory, metadata: Arc<PublishedTopics>) -> GroupLimits {
    let groups = &settings.groups;
    GroupLimits {
        session_timeout_ms_min: groups.session_timeout_ms_min,
        session_timeout_ms_max: groups.session_timeout_ms_max,
        initial_rebalance_delay_ms: groups.initial_rebalance_delay_ms,
        members_max: groups.members_max,
        groups_max: groups_of_shard(settings),
        member_bytes_max: MEMBER_BYTES_MAX,
        memory_max: memory_max.kept,
        uncommitted_max: memory_max.uncommitted,
        // Each request gets that of its shard.
        records_bytes_max: usize::MAX,
        new_member_join_timeout_ms: NEW_MEMBER_JOIN_TIMEOUT_MS,
        offset_metadata_bytes_max: groups.offset_metadata_max,
        offsets_retention_ms: groups.offsets_retention_ms,
        share: groups.share.clone(),
        consumer: groups.consumer,
        metadata,
        streams: groups.streams.clone(),
    }
}
