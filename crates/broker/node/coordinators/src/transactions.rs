//! Coordinators of transactions: their requests, settings and background work (Kafka: `TransactionCoordinator`).

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use klamm_base::owned::RwLock;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::shard::{Memory, RequestId};
use klamm_coordinator::txn::contract::{
    Producer, TransactionMarkers, TransactionResponse, TransactionResult, TransactionSettings,
    TransactionTask,
};
use klamm_coordinator::txn::shard::TransactionShard;
use klamm_metadata::feature::TRANSACTION_VERSION;
use klamm_node_data::partitions::{Partition, Partitions, TransactionCheck};
use klamm_node_host::current::Current;
use klamm_node_host::events::{CoordinatorEvent, EventLog};
use klamm_node_host::image::ImageCell;
use klamm_node_host::waiting::gather::Wakes;
use klamm_records::BatchOptions;
use klamm_settings::Settings;

use super::context::{RuntimeSettings, ShardContext};
use super::markers::{Marker, MarkerWriter, WrittenMarker};
use super::runtime::{CoordinatorRuntime, LoadTurn};
use super::shard::HostedShard;
use super::waiting::ResponseFuture;

/// The topic whose partitions are coordinators of transactions.
pub const TRANSACTION_STATE_TOPIC: &str = "__transaction_state";

/// How long a coordinator waits for the commit of a record before it tries again (Kafka: `request.timeout.ms`).
const COMMIT_TIMEOUT_MS: i32 = 30_000;

/// All coordinators of transactions of this broker.
pub struct TransactionCoordinators {
    pub(super) runtime: CoordinatorRuntime<TransactionShard>,
    /// Threads that write markers hold it for reading, and a load waits for them. After a move between log directories, the
    /// next coordinator has the same epoch, so it would not fence their markers.
    writing: RwLock<()>,
    /// Partitions that a coordinator, here or elsewhere, has not confirmed or added when their leader asked.
    pub verification_failures: AtomicU64,
}

impl Default for TransactionCoordinators {
    fn default() -> Self {
        TransactionCoordinators {
            runtime: CoordinatorRuntime::new(TRANSACTION_STATE_TOPIC),
            writing: RwLock::default(),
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

    #[inline]
    pub fn next_due(&self) -> Mono {
        self.runtime.next_due()
    }

    /// Runs the due timers: aborts transactions that have timed out, and deletes expired ids.
    pub fn advance(&self, settings: &Settings, image: &ImageCell, now: Now) {
        self.runtime.advance(&context(settings, image, now));
    }

    /// True while [`TransactionCoordinators::load_turn`] has something to do.
    #[inline]
    pub fn has_load(&self) -> bool {
        self.runtime.has_load()
    }

    /// Reads a slice of a log that is not loaded yet. Blocks on the disk. Called by one thread.
    pub fn load_turn(&self, settings: &Settings, image: &ImageCell, events: &EventLog, now: Now) {
        let mut wakes = Wakes::default();
        drop(self.writing.write());
        let turn = self.runtime.load_turn(&context(settings, image, now), &mut wakes);
        if let LoadTurn::Unreadable { partition, offset, why } = turn {
            events.add(CoordinatorEvent::TransactionsUnreadable { partition: partition.name(), offset, why });
        }
        wakes.wake_all();
    }

    /// The number of calls to [`TransactionCoordinators::write_markers`] that have something to do.
    #[inline]
    pub fn shards_with_tasks(&self) -> usize {
        self.runtime.shards_with_tasks()
    }

    /// Appends and sends the markers that one coordinator has decided on. Several threads may call it.
    pub fn write_markers(&self, writer: &MarkerWriter<'_>, events: &EventLog) -> Vec<EndingTransaction> {
        let _writing = self.writing.read();
        let mut ending = Vec::new();
        for (coordinator, task) in self.runtime.take_tasks() {
            match task {
                TransactionTask::LogTimeout { transactional_id, producer_id, timeout_ms } => {
                    events.add(CoordinatorEvent::TransactionTimedOut {
                        transactional_id,
                        producer_id,
                        timeout_ms,
                    });
                }
                TransactionTask::WriteMarkers(markers) => {
                    let TransactionMarkers { transactional_id, producer, is_commit, version, partitions } =
                        markers;
                    let marker = match coordinator.partition.leader_epoch_since(coordinator.led_since) {
                        Ok(coordinator_epoch) => writer.write_everywhere(&Marker {
                            producer,
                            is_commit,
                            version,
                            coordinator_epoch,
                            partitions,
                        }),
                        // The coordinator tries again if it still exists, as after a move between log directories that was given up.
                        Err(_) => WrittenMarker::refused_by(&partitions, ErrorCode::NotLeaderOrFollower),
                    };
                    ending.push(EndingTransaction { coordinator, transactional_id, producer, marker });
                }
            }
        }
        ending
    }
}

/// A transaction whose markers are on their way.
pub struct EndingTransaction {
    coordinator: Arc<HostedShard<TransactionShard>>,
    transactional_id: String,
    producer: Producer,
    marker: WrittenMarker,
}

impl EndingTransaction {
    /// Waits for the markers, and tells the coordinator which ones it has to write again.
    pub async fn complete(
        self,
        settings: &Current<Settings>,
        image: &ImageCell,
        events: &EventLog,
        now: impl Fn() -> Now,
    ) {
        let refused = self.marker.refusals(events).await;
        let context = context(&settings.get(), image, now());
        let mut wakes = Wakes::default();
        // Without effect if another broker has taken over the transaction.
        let _ = self.coordinator.decide(&context, &mut wakes, |shard, _| {
            (shard.markers_written(&self.transactional_id, self.producer, refused, context.now), ())
        });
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
