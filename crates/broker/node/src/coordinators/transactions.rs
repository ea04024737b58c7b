//! Coordinators of transactions: their requests, settings and background work (Kafka: `TransactionCoordinator`).

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::shard::{Memory, RequestId};
use klamm_coordinator::txn::contract::{
    TransactionResponse, TransactionResult, TransactionSettings, TransactionTask,
};
use klamm_coordinator::txn::shard::TransactionShard;
use klamm_metadata::feature::TRANSACTION_VERSION;
use klamm_records::BatchOptions;
use klamm_settings::Settings;

use super::markers::{Markers, Owners};
use super::runtime::{CoordinatorRuntime, LoadTurn};
use super::shard::{RuntimeSettings, ShardContext};
use super::waiting::ResponseFuture;
use crate::host::events::CoordinatorEvent;
use crate::metadata::image::ImageCell;
use crate::partitions::{Partition, Partitions, TransactionCheck};
use crate::waiting::gather::Wakes;

/// The topic whose partitions are coordinators of transactions.
pub const TRANSACTION_STATE_TOPIC: &str = "__transaction_state";

/// How long a coordinator waits for the commit of a record before it tries again (Kafka: `request.timeout.ms`).
const COMMIT_TIMEOUT_MS: i32 = 30_000;

/// All coordinators of transactions of this broker.
pub struct TransactionCoordinators {
    pub(super) runtime: CoordinatorRuntime<TransactionShard>,
    pub markers: Markers,
    /// Partitions that a coordinator, here or elsewhere, has not confirmed or added when their leader asked.
    pub verification_failures: AtomicU64,
}

impl Default for TransactionCoordinators {
    fn default() -> Self {
        TransactionCoordinators {
            runtime: CoordinatorRuntime::new(TRANSACTION_STATE_TOPIC),
            markers: Markers::default(),
            verification_failures: AtomicU64::new(0),
        }
    }
}

impl TransactionCoordinators {
    /// The partition of the topic that coordinates a transactional id.
    pub fn partition_for(&self, settings: &Settings, transactional_id: &str) -> i32 {
        self.runtime
            .partition_for(transactional_id, settings.internal_topics.transaction_state.num_partitions)
    }

    /// Lets the shard of a transactional id decide a request. The decision is made when this returns, and dropping the
    /// future drops only the response.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS
    pub fn ask(
        &self,
        settings: &Settings,
        image: &ImageCell,
        transactional_id: &str,
        now: Now,
        decide: impl FnOnce(&mut TransactionShard, RequestId, &TransactionSettings, Now) -> TransactionResult,
    ) -> Result<ResponseFuture<TransactionResponse>, ErrorCode> {
        let shard = self.runtime.shard(self.partition_for(settings, transactional_id))?;
        shard.ask(&context(settings, image, now), decide)
    }

    /// Reads the state of the shard of a transactional id.
    ///
    /// # Errors
    /// As [`TransactionCoordinators::ask`].
    pub fn read<T>(
        &self,
        settings: &Settings,
        transactional_id: &str,
        look: impl FnOnce(&TransactionShard) -> T,
    ) -> Result<T, ErrorCode> {
        self.runtime.shard(self.partition_for(settings, transactional_id))?.read(look)
    }

    /// See [`CoordinatorRuntime::read_all`].
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS
    pub fn read_all<T>(&self, look: impl FnMut(&TransactionShard) -> Vec<T>) -> Result<Vec<T>, ErrorCode> {
        self.runtime.read_all(look)
    }

    /// Follows a new image, which the partitions have applied.
    pub fn follow(&self, image: &ImageCell, partitions: &Partitions, wakes: &mut Wakes) {
        self.runtime.follow(image, partitions, wakes);
    }

    /// The log of a partition of the topic has progressed.
    pub fn progressed(
        &self,
        partition: &Arc<Partition>,
        settings: &Settings,
        image: &ImageCell,
        now: Now,
        wakes: &mut Wakes,
    ) {
        self.runtime.progressed(partition, &context(settings, image, now), wakes);
    }

    pub fn next_due(&self) -> Mono {
        self.runtime.next_due()
    }

    /// Runs the due timers: aborts transactions that have timed out, and deletes expired ids.
    pub fn advance(&self, settings: &Settings, image: &ImageCell, now: Now) {
        self.runtime.advance(&context(settings, image, now));
    }

    /// True while [`TransactionCoordinators::turn`] has something to do.
    pub fn has_work(&self) -> bool {
        self.runtime.has_work() || self.markers.has_work()
    }

    /// Reads a slice of a log that is not loaded yet, writes markers, and continues with transactions whose markers are
    /// committed. Blocks on the disk. Called by one thread.
    pub fn turn(&self, owners: Owners<'_>, now: Now) {
        let context = context(owners.settings, owners.image, now);
        let mut wakes = Wakes::default();
        if let LoadTurn::Unreadable { partition, offset, why } = self.runtime.load_turn(&context, &mut wakes)
        {
            owners.events.add(CoordinatorEvent::TransactionsUnreadable {
                partition: partition.name(),
                offset,
                why,
            });
        }
        let mut markers = Vec::new();
        for (coordinator, task) in self.runtime.take_tasks() {
            match task {
                TransactionTask::LogTimeout { transactional_id, producer_id, timeout_ms } => {
                    owners.events.add(CoordinatorEvent::TransactionTimedOut {
                        transactional_id,
                        producer_id,
                        timeout_ms,
                    });
                }
                TransactionTask::WriteMarkers(task) => markers.push((coordinator, task)),
            }
        }
        self.markers.turn(markers, owners, &context, &mut wakes);
        wakes.wake_all();
    }
}

fn context(settings: &Settings, image: &ImageCell, now: Now) -> ShardContext<TransactionShard> {
    let transaction_version = image.get().features.level(TRANSACTION_VERSION.name);
    let memory_max = settings.limits.transaction_memory;
    let runtime = RuntimeSettings {
        batch: BatchOptions::default(),
        rewritten_batch_max: settings.limits.rewritten_batch as usize,
        commit_timeout_ms: COMMIT_TIMEOUT_MS,
        load_buffer_bytes: settings.transactions.load_buffer_bytes.max(1) as u32,
        memory_max: Memory { kept: memory_max, uncommitted: usize::MAX },
    };
    let transactions = &settings.transactions;
    let settings = TransactionSettings {
        transaction_version,
        id_expiration_ms: transactions.id_expiration_ms.into(),
        wait_max_ms: transactions.retry_backoff_max_ms.into(),
        memory_max,
    };
    ShardContext { settings, runtime, transaction: TransactionCheck::Nothing, now }
}
