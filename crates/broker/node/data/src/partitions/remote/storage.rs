//! What the tiered partitions of a broker share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use klamm_base::owned::{Mutex, RwLock};
use klamm_base::{Mono, TopicIdPartition};
use klamm_node_host::clock::WallClock;
use klamm_node_host::events::{EventLog, RemoteEvent};
use klamm_node_host::health::{Function, GRACE_MS, Health};
use klamm_node_host::store::StoreQueue;
use klamm_node_host::waiting::signal::Permits;
use klamm_node_host::waiting::tasks::Tasks;
use klamm_remote::Layout;
use klamm_remote::cache::Cache;
use klamm_replica::Throttle;
use klamm_settings::remote::RemoteSettings;

use super::backup_status::{BackupReport, BackupStatus};
use super::catalogue_reader::CatalogueReader;
use super::failure::failure_of;
use super::responses::ResponseMemory;

/// Maximum number of lines about failures in a minute. An outage of the store concerns all partitions alike.
const FAILURES_MAX: usize = 20;
const FAILURES_PERIOD_MS: i64 = 60_000;

/// The store of a broker, with its cache and its limits.
pub struct RemoteStorage {
    pub layout: Layout,
    pub store: Arc<StoreQueue>,
    pub cache: Mutex<Cache>,
    /// Number of loads of the cache that have ended.
    loads_ended: AtomicU64,
    pub copy_quota: Mutex<Throttle>,
    pub backup: Mutex<BackupStatus>,
    /// These three limit the number of partitions that do such work at the same time.
    pub copies: Permits,
    pub deletions: Permits,
    pub bootstraps: Permits,
    /// Held by the task that creates the metadata topic.
    pub creating: Permits,
    /// Until when other tasks use the result of the last attempt to create that topic, and the result.
    pub last_creation: Mutex<Option<(Mono, Result<(), String>)>>,
    pub responses: Arc<ResponseMemory>,
    /// Whether snapshots of catalogues wait for disk space. It keeps that from being logged repeatedly.
    pub delays_snapshots: AtomicBool,
    /// Whether another process writes to the store as this broker. This one then changes nothing there.
    pub has_twin: AtomicBool,
    /// There are signs of such a process, and the next rounds of the backup will tell.
    pub suspects_twin: AtomicBool,
    catalogue_readers: Mutex<BTreeMap<TopicIdPartition, Arc<CatalogueReader>>>,
    settings: RwLock<Arc<RemoteSettings>>,
    failures: Mutex<LoggedFailures>,
    pub(super) tasks: Arc<Tasks>,
    pub(super) clock: Arc<dyn WallClock>,
    events: Arc<EventLog>,
    pub health: Arc<Health>,
}

/// The lines about failures in the current period.
#[derive(Default)]
struct LoggedFailures {
    since: Mono,
    lines: BTreeSet<String>,
}

impl RemoteStorage {
    /// `None` without a store.
    pub fn new(
        settings: &RemoteSettings,
        store: &Arc<StoreQueue>,
        tasks: &Arc<Tasks>,
        clock: &Arc<dyn WallClock>,
        events: &Arc<EventLog>,
        health: &Arc<Health>,
    ) -> Option<Arc<RemoteStorage>> {
        let storage = RemoteStorage {
            layout: Layout::new(settings.store.as_ref()?),
            store: store.clone(),
            cache: Mutex::default(),
            loads_ended: AtomicU64::new(0),
            delays_snapshots: AtomicBool::new(false),
            has_twin: AtomicBool::new(false),
            suspects_twin: AtomicBool::new(false),
            copy_quota: Mutex::default(),
            backup: Mutex::default(),
            copies: Permits::default(),
            deletions: Permits::default(),
            bootstraps: Permits::default(),
            creating: Permits::default(),
            last_creation: Mutex::default(),
            responses: Arc::default(),
            catalogue_readers: Mutex::default(),
            settings: RwLock::new(Arc::new(settings.clone())),
            failures: Mutex::default(),
            tasks: tasks.clone(),
            clock: clock.clone(),
            events: events.clone(),
            health: health.clone(),
        };
        storage.configure(settings);
        Some(Arc::new(storage))
    }

    /// Applies changed settings.
    pub fn configure(&self, settings: &RemoteSettings) {
        let now = self.clock.mono();
        self.cache.lock().set_limits(settings.cache_bytes, settings.reads_max);
        self.copy_quota.lock().set_rate(settings.copy_bytes_per_second, now);
        self.cache.lock().set_rate(settings.fetch_bytes_per_second, now);
        self.responses.set_limit(settings.cache_bytes / 4);
        *self.settings.write() = Arc::new(settings.clone());
    }

    pub fn backup_report(&self) -> BackupReport {
        self.backup.lock().report(self.clock.wall_ms())
    }

    pub fn settings(&self) -> Arc<RemoteSettings> {
        self.settings.read().clone()
    }

    /// The reader of a partition of the metadata topic. Those of a deleted topic with that name are dropped.
    pub fn catalogue_reader(&self, id: TopicIdPartition) -> Arc<CatalogueReader> {
        let mut readers = self.catalogue_readers.lock();
        if !readers.contains_key(&id) {
            readers.retain(|other, _| other.topic_id == id.topic_id);
        }
        let new =
            || Arc::new(CatalogueReader { id, state: Mutex::default(), read_permit: Permits::default() });
        readers.entry(id).or_insert_with(new).clone()
    }

    /// Number of loads that have ended. If it changes between a read that finds a part missing and the start
    /// of the wait, the reader may have missed its signal, and must try again at once.
    pub fn loads_ended(&self) -> u64 {
        self.loads_ended.load(Ordering::SeqCst)
    }

    pub(super) fn load_ended(&self) {
        self.loads_ended.fetch_add(1, Ordering::SeqCst);
    }

    /// Logs and reports a failure that no task keeps track of. It lasts until the next round of the tasks has had time to
    /// find it again.
    pub fn observe(&self, subject: String, event: RemoteEvent) {
        let lasts_ms = self.settings().task_interval_ms.saturating_add(GRACE_MS);
        self.health.observe(Function::Uploads, failure_of(subject, &event).already_logged(), lasts_ms);
        self.report(event);
    }

    /// Logs a failure, unless the same one or many others were logged in the last minute.
    pub fn report(&self, event: RemoteEvent) {
        let now = self.clock.mono();
        let mut failures = self.failures.lock();
        if failures.lines.is_empty() || failures.since.plus_ms(FAILURES_PERIOD_MS) <= now {
            *failures = LoggedFailures { since: now, lines: BTreeSet::new() };
        }
        if failures.lines.len() > FAILURES_MAX {
            return;
        }
        let is_new = failures.lines.insert(event.to_string());
        if !is_new {
            return;
        }
        // The first failure above the limit is replaced by the note that further ones are not logged.
        let event = if failures.lines.len() > FAILURES_MAX { RemoteEvent::TooManyFailures } else { event };
        self.events.add(event);
    }
}
