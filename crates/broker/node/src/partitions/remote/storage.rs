//! What the tiered partitions of a broker share.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use klamm_base::owned::{Mutex, RwLock};
use klamm_base::{Mono, SortedMap, SortedSet, TopicIdPartition};
use klamm_config::settings::remote::RemoteSettings;
use klamm_remote::Layout;
use klamm_remote::cache::Cache;
use klamm_replica::Throttle;

use super::feed::Feed;
use super::responses::ResponseMemory;
use crate::host::clock::WallClock;
use crate::host::events::{EventLog, RemoteEvent};
use crate::host::store::StoreQueue;
use crate::waiting::signal::Permits;
use crate::waiting::tasks::Tasks;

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
    pub copies: Permits,
    pub deletions: Permits,
    pub bootstraps: Permits,
    /// Held by the task that creates the metadata topic.
    pub creating: Permits,
    /// The result of the last attempt, and until when it counts.
    pub last_creation: Mutex<Option<(Mono, Result<(), String>)>>,
    pub responses: Arc<ResponseMemory>,
    /// Snapshots of catalogues wait for disk space, which has been logged.
    pub delays_snapshots: AtomicBool,
    feeds: Mutex<SortedMap<TopicIdPartition, Arc<Feed>>>,
    settings: RwLock<Arc<RemoteSettings>>,
    /// The lines about failures since a point in time.
    failures: Mutex<(Mono, SortedSet<String>)>,
    pub(super) tasks: Arc<Tasks>,
    pub(super) clock: Arc<dyn WallClock>,
    events: Arc<EventLog>,
}

impl RemoteStorage {
    /// `None` without a store.
    pub fn new(
        settings: &RemoteSettings,
        (store, tasks): (&Arc<StoreQueue>, &Arc<Tasks>),
        (clock, events): (&Arc<dyn WallClock>, &Arc<EventLog>),
    ) -> Option<Arc<RemoteStorage>> {
        let storage = RemoteStorage {
            layout: Layout::new(settings.store.as_ref()?),
            store: store.clone(),
            cache: Mutex::default(),
            loads_ended: AtomicU64::new(0),
            delays_snapshots: AtomicBool::new(false),
            copy_quota: Mutex::default(),
            copies: Permits::default(),
            deletions: Permits::default(),
            bootstraps: Permits::default(),
            creating: Permits::default(),
            last_creation: Mutex::default(),
            responses: Arc::default(),
            feeds: Mutex::default(),
            settings: RwLock::new(Arc::new(settings.clone())),
            failures: Mutex::default(),
            tasks: tasks.clone(),
            clock: clock.clone(),
            events: events.clone(),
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

    pub fn settings(&self) -> Arc<RemoteSettings> {
        self.settings.read().clone()
    }

    /// The catalogue of a partition of the metadata topic. Those of a deleted topic with that name are dropped.
    pub fn feed(&self, id: TopicIdPartition) -> Arc<Feed> {
        let mut feeds = self.feeds.lock();
        if !feeds.contains_key(&id) {
            feeds.retain(|other, _| other.topic_id == id.topic_id);
        }
        let new = || Arc::new(Feed { id, state: Mutex::default(), reading: Permits::default() });
        feeds.entry(id).or_insert_with(new).clone()
    }

    /// A reader that has found a part missing must try again at once if this has changed before it began to wait.
    pub fn loads_ended(&self) -> u64 {
        self.loads_ended.load(Ordering::SeqCst)
    }

    pub(super) fn load_ended(&self) {
        self.loads_ended.fetch_add(1, Ordering::SeqCst);
    }

    /// Logs a failure, unless the same one or many others were logged in the last minute.
    pub fn report(&self, event: RemoteEvent) {
        let now = self.clock.mono();
        let mut failures = self.failures.lock();
        if failures.1.is_empty() || failures.0.plus_ms(FAILURES_PERIOD_MS) <= now {
            *failures = (now, SortedSet::new());
        }
        if failures.1.len() <= FAILURES_MAX && failures.1.insert(event.to_string()) {
            self.events.add(if failures.1.len() > FAILURES_MAX {
                RemoteEvent::TooManyFailures
            } else {
                event
            });
        }
    }
}
