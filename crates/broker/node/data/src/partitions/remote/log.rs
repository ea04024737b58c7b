//! The remote part of one partition. It outlasts moves of the partition between log directories.

use std::sync::Arc;

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono};
use klamm_node_host::events::{RemoteEvent, RemoteFault, RemoteWork};
use klamm_node_host::waiting::gather::Wakes;
use klamm_node_host::waiting::signal::Signal;
use klamm_node_host::waiting::slow_work::SlowWorkQueue;
use klamm_node_host::waiting::tasks::Boxed;
use klamm_remote::cache::PartKey;
use klamm_remote::objects::load::Load;
use klamm_remote::reader::{ReadFault, Reader};
use klamm_remote::{History, RemotePartition, RemoteSegments, StoreFaultKind};

use super::catalogue_reader::CatalogueReader;
use super::storage::RemoteStorage;

/// Minimum time between two reads of the catalogue that consumers cause.
const LOOKUP_PAUSE_MS: i64 = 1_000;

/// What readers and the task of a partition share.
pub struct RemoteLog {
    pub storage: Arc<RemoteStorage>,
    pub partition: RemotePartition,
    /// The reader of the catalogue that has this partition. The partition's task sets it.
    pub catalogue_reader: Mutex<Option<Arc<CatalogueReader>>>,
    /// Raised when its task has something to do.
    pub changed: Signal,
    /// Raised when a part of a segment, or the catalogue, has been loaded.
    pub loaded: Signal,
    pub counts: Mutex<RemoteCounts>,
    /// The earliest time at which a consumer may cause the next read of the catalogue.
    next_lookup: Mutex<Mono>,
}

/// Counters of a partition since the start, and what its leader has found in the last round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RemoteCounts {
    pub copy_requests: u64,
    pub copy_errors: u64,
    pub copy_bytes: u64,
    /// Requests to the store for consumers, and the remote bytes that consumers have read, also from the
    /// cache.
    pub fetch_requests: u64,
    pub fetch_errors: u64,
    pub fetch_bytes: u64,
    pub delete_requests: u64,
    pub delete_errors: u64,
    pub bootstrap_requests: u64,
    pub bootstrap_errors: u64,
    /// Segments in the catalogue, and the bytes of those whose upload has ended.
    pub segments: u64,
    pub bytes: u64,
    /// Those of them that should be deleted.
    pub delete_lag_segments: u64,
    pub delete_lag_bytes: u64,
}

impl RemoteCounts {
    /// Adds the counters of `other`, but not the gauges of its last round.
    pub fn add_counters(&mut self, other: &RemoteCounts) {
        self.copy_requests += other.copy_requests;
        self.copy_errors += other.copy_errors;
        self.copy_bytes += other.copy_bytes;
        self.fetch_requests += other.fetch_requests;
        self.fetch_errors += other.fetch_errors;
        self.fetch_bytes += other.fetch_bytes;
        self.delete_requests += other.delete_requests;
        self.delete_errors += other.delete_errors;
        self.bootstrap_requests += other.bootstrap_requests;
        self.bootstrap_errors += other.bootstrap_errors;
    }
}

impl RemoteLog {
    pub fn new(storage: Arc<RemoteStorage>, partition: RemotePartition) -> Arc<RemoteLog> {
        Arc::new(RemoteLog {
            storage,
            partition,
            catalogue_reader: Mutex::default(),
            changed: Signal::default(),
            loaded: Signal::default(),
            counts: Mutex::default(),
            next_lookup: Mutex::default(),
        })
    }

    /// The segments of the partition; `None` until the catalogue is loaded.
    pub fn segments(&self) -> Option<Arc<RemoteSegments>> {
        let reader = self.catalogue_reader.lock().clone()?;
        let state = reader.state.lock();
        if !state.is_loaded {
            return None;
        }
        match state.catalogue.of(self.partition.id) {
            Some(segments) => Some(segments.clone()),
            None => Some(Arc::new(RemoteSegments::new(self.partition.clone()))),
        }
    }

    /// Runs one attempt to read, and begins the loads that it needs. `decompressing` takes the work of
    /// checking them.
    ///
    /// # Errors
    /// OFFSET_MOVED_TO_TIERED_STORAGE while a part is on its way, REPLICA_NOT_AVAILABLE while the catalogue
    /// lacks the segment, KAFKA_STORAGE_ERROR if the store fails, UNKNOWN_SERVER_ERROR if an object is
    /// missing or damaged.
    pub fn read<T>(
        self: &Arc<Self>,
        history: &History,
        local_start: i64,
        decompressing: &Arc<SlowWorkQueue>,
        attempt: impl FnOnce(&mut Reader<'_>) -> Result<T, ReadFault>,
    ) -> Result<T, ErrorCode> {
        let segments = self.segments().ok_or(ErrorCode::ReplicaNotAvailable)?;
        let RemoteStorage { layout, cache, clock, tasks, .. } = &*self.storage;
        let mut reader = Reader {
            layout,
            cache,
            segments: &segments,
            history,
            local_start,
            now: clock.mono(),
            loads: Vec::new(),
        };
        let result = attempt(&mut reader);
        for (key, load) in reader.loads {
            tasks.spawn(self.clone().load(key, load, decompressing.clone()));
        }
        result.map_err(|fault| self.error_of(fault))
    }

    /// Sends the request at once; the future stores the result.
    fn load(
        self: Arc<Self>,
        key: PartKey,
        load: Load,
        decompressing: Arc<SlowWorkQueue>,
    ) -> Boxed<'static, ()> {
        let response = self.storage.store.call(load.request());
        Box::pin(async move {
            let response = response.await;
            let loaded = match response {
                Ok(bytes) if load.is_compressed => decompressing.run_own(move || load.decode(bytes)).await,
                response => response.and_then(|bytes| load.decode(bytes)),
            };
            let mut counts = self.counts.lock();
            counts.fetch_requests += 1;
            counts.fetch_errors += u64::from(loaded.is_err());
            drop(counts);
            self.storage.cache.lock().fill(key, loaded, self.storage.clock.mono());
            self.storage.load_ended();
            let mut wakes = Wakes::default();
            self.loaded.raise(&mut wakes);
            wakes.wake_all();
        })
    }

    /// Reports a fault if it needs attention, and returns its error code. That is never OFFSET_OUT_OF_RANGE, at
    /// which a consumer would reset its position (invariant 71).
    fn error_of(&self, fault: ReadFault) -> ErrorCode {
        let (error, fault) = match fault {
            ReadFault::Pending => return ErrorCode::OffsetMovedToTieredStorage,
            // The leader's task logs a gap if the newest catalogue has one too.
            ReadFault::NoSegment { .. } => {
                self.look_up_again();
                return ErrorCode::ReplicaNotAvailable;
            }
            ReadFault::TooLarge { offset, bytes } => {
                (ErrorCode::UnknownServerError, RemoteFault::TooLarge { offset, bytes })
            }
            ReadFault::Store(fault) => match fault.kind {
                StoreFaultKind::NotFound | StoreFaultKind::Damaged => {
                    (ErrorCode::UnknownServerError, fault.into())
                }
                _ => (ErrorCode::KafkaStorageError, fault.into()),
            },
        };
        self.storage.observe(
            format!("reads of {}", self.partition),
            RemoteEvent::Failed { partition: self.partition.clone(), work: RemoteWork::Read, fault },
        );
        error
    }

    /// Wakes the partition's task to read the catalogue, which may have the missing segment by now.
    fn look_up_again(&self) {
        let now = self.storage.clock.mono();
        let mut next = self.next_lookup.lock();
        let mut wakes = Wakes::default();
        if *next <= now {
            *next = now.plus_ms(LOOKUP_PAUSE_MS);
            self.changed.raise(&mut wakes);
        }
        drop(next);
        wakes.wake_all();
    }
}
