//! Coordinators of share partitions: their requests, settings and background work (Kafka: `ShareCoordinatorService`).

use std::collections::BTreeSet;
use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, Now, Uuid};
use klamm_coordinator::group::metadata::GroupMetadata;
use klamm_coordinator::shard::Memory;
use klamm_coordinator::share::SharePartitionKey;
use klamm_coordinator::share::shard::ShareStateShard;
use klamm_coordinator::share::shard::contract::{ShareStateLimits, StateRequest, StateResponse};
use klamm_node_data::partitions::{Partition, Partitions, TransactionCheck, WaitingRequest};
use klamm_node_host::events::{EventLog, ShareEvent};
use klamm_node_host::image::ImageCell;
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_records::{BatchOptions, Compression, CompressionType};
use klamm_settings::Settings;

use super::context::{RuntimeSettings, ShardContext};
use super::runtime::{CoordinatorRuntime, LoadTurn, RuntimeMetrics};
use super::waiting::ResponseFuture;

/// The topic whose partitions are share coordinators.
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// All share coordinators of this broker.
pub struct ShareCoordinators {
    runtime: CoordinatorRuntime<ShareStateShard>,
}

/// Context of a call into a share coordinator.
pub struct ShareStateContext(ShardContext<ShareStateShard>);

impl Default for ShareCoordinators {
    fn default() -> Self {
        ShareCoordinators { runtime: CoordinatorRuntime::new(SHARE_STATE_TOPIC) }
    }
}

impl ShareCoordinators {
    /// The partition of the topic that coordinates a share partition.
    pub fn partition_for(&self, settings: &Settings, key: &str) -> i32 {
        self.runtime.partition_for(key, settings.internal_topics.share_group_state.num_partitions)
    }

    /// Lets the shard at `partition` decide a request. Dropping the future drops only the response.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS
    pub fn ask(
        &self,
        context: &ShareStateContext,
        partition: i32,
        key: &SharePartitionKey,
        request: &StateRequest,
    ) -> Result<ResponseFuture<StateResponse>, ErrorCode> {
        let hosted = self.runtime.shard(partition)?;
        hosted.ask(&context.0, |shard, id, limits, now| shard.decide(id, key, request, limits, now))
    }

    /// The share partitions of the loaded shards that their leaders should load, each with its state epoch and its origin.
    pub fn started(&self, now_ms: i64) -> Vec<(SharePartitionKey, (i32, i64))> {
        let mut all = Vec::new();
        for hosted in self.runtime.all() {
            let _ = hosted
                .read(|shard| all.extend(shard.started(now_ms).map(|(key, state)| (key.clone(), state))));
        }
        all
    }

    /// Follows a new image, which the partitions have applied.
    pub fn follow(&self, image: &ImageCell, partitions: &Partitions, wakes: &mut Wakes) {
        self.runtime.follow(image, partitions, wakes);
    }

    /// The log of a partition of the topic has progressed.
    pub fn progressed(&self, partition: &Arc<Partition>, context: &ShareStateContext, wakes: &mut Wakes) {
        self.runtime.progressed(partition, &context.0, wakes);
    }

    /// Deletes the state in these topics. A shard that is being loaded does so with its next snapshots.
    pub fn topics_deleted(&self, topics: &BTreeSet<Uuid>, context: &ShareStateContext, wakes: &mut Wakes) {
        for hosted in self.runtime.all() {
            let is_gone = |key: &SharePartitionKey| topics.contains(&key.topic_id);
            let _ = hosted.decide(&context.0, wakes, |shard, _| (shard.delete_where(&is_gone), ()));
        }
    }

    #[inline]
    pub fn next_due(&self) -> Mono {
        self.runtime.next_due()
    }

    /// Runs the due timers: renews snapshots, and fails commits that take too long.
    pub fn advance(&self, context: &ShareStateContext) {
        self.runtime.advance(&context.0);
    }

    pub fn metrics(&self) -> RuntimeMetrics {
        self.runtime.metrics()
    }

    /// True while [`ShareCoordinators::turn`] has something to do.
    #[inline]
    pub fn has_work(&self) -> bool {
        self.runtime.has_work()
    }

    /// Reads a slice of a log that is not loaded yet, and deletes records that snapshots have replaced. Blocks on the disk.
    pub fn turn(&self, context: &ShareStateContext, events: &EventLog) {
        let mut wakes = Wakes::default();
        match self.runtime.load_turn(&context.0, &mut wakes) {
            LoadTurn::Unreadable { partition, offset, why } => {
                events.add(ShareEvent::StateUnreadable { partition: partition.name(), offset, why });
            }
            LoadTurn::Loaded { partition, tally, .. } => {
                let report = |first_offset| ShareEvent::StateLeftOut {
                    partition: partition.name(),
                    count: tally.left_out,
                    first_offset,
                };
                tally.first_left_out.into_iter().for_each(|first_offset| events.add(report(first_offset)));
            }
            LoadTurn::Idle | LoadTurn::Read => {}
        }
        for (hosted, offset) in self.runtime.take_tasks() {
            // Nothing waits for the deletion, and one that is refused is repeated after the next interval.
            let waiting = WaitingRequest { gather: Gather::new(1), part: 0 };
            if hosted.partition.delete_records(offset, &waiting).is_ok() {
                hosted.partition.give_up_deletion(offset, &waiting);
            }
        }
        wakes.wake_all();
    }
}

impl ShareStateContext {
    pub fn new(settings: &Settings, metadata: Arc<dyn GroupMetadata>, now: Now) -> ShareStateContext {
        let own = settings.groups.share.coordinator;
        let codec = u8::try_from(own.codec).ok().and_then(CompressionType::from_id);
        let compression = Compression::of(codec.unwrap_or_default());
        let runtime = RuntimeSettings {
            batch: BatchOptions { base_sequence: 0, compression, ..BatchOptions::default() },
            rewritten_batch_max: settings.limits.rewritten_batch as usize,
            commit_timeout_ms: own.write_timeout_ms,
            load_buffer_bytes: own.load_buffer_bytes.max(1) as u32,
            memory_max: Memory { kept: own.memory_max, uncommitted: usize::MAX },
        };
        let settings = ShareStateLimits {
            settings: own,
            memory_max: own.memory_max,
            record_bytes_max: usize::MAX,
            metadata,
        };
        ShareStateContext(ShardContext { settings, runtime, transaction: TransactionCheck::Nothing, now })
    }
}
