//! All shards of one internal topic on this broker (Kafka: `CoordinatorRuntime`).

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};

use klamm_base::owned::{Mutex, RwLock};
use klamm_base::{ErrorCode, Mono};
use klamm_coordinator::shard::CoordinatorShard;
use klamm_java::{java_abs, java_string_hash};
use klamm_node_data::partitions::{Partition, Partitions};
use klamm_node_host::fault::CoordinatorLogFault;
use klamm_node_host::image::ImageCell;
use klamm_node_host::waiting::gather::Wakes;
use klamm_records::Scratch;

use super::context::ShardContext;
use super::load::{LoadEnd, LoadProgress, Loading};
use super::shard::HostedShard;
use super::shared::Shared;

/// Partitions of an internal topic that this broker leads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RuntimeMetrics {
    pub active: usize,
    pub loading: usize,
    /// Their logs cannot be read.
    pub failed: usize,
    pub loads: LoadTimes,
}

/// How long it took to load partitions, since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LoadTimes {
    pub count: u64,
    pub total_ms: i64,
    pub max_ms: i64,
}

impl LoadTimes {
    fn add(&mut self, ms: i64) {
        self.count += 1;
        self.total_ms += ms;
        self.max_ms = self.max_ms.max(ms);
    }
}

/// The shards of a topic, each at a partition that this broker leads.
pub struct CoordinatorRuntime<S: CoordinatorShard> {
    topic: &'static str,
    shards: RwLock<BTreeMap<i32, Arc<HostedShard<S>>>>,
    /// Number of partitions of the topic when it was first seen; 0 before. Partitions that are added later get no
    /// keys, because keys would be separated from their stored state.
    partitions: AtomicI32,
    to_load: Mutex<VecDeque<Arc<HostedShard<S>>>>,
    has_load: AtomicBool,
    loads: Mutex<LoadTimes>,
    shared: Arc<Shared>,
}

/// What one turn of loading has done.
pub enum LoadTurn {
    /// No log waits to be loaded.
    Idle,
    /// A part of a log was read.
    Read,
    Loaded {
        partition: Arc<Partition>,
        tally: LoadProgress,
        /// No other log waits.
        is_last: bool,
    },
    /// The partition is not served: its log cannot be read from this offset on.
    Unreadable { partition: Arc<Partition>, offset: i64, why: CoordinatorLogFault },
}

impl<S: CoordinatorShard> CoordinatorRuntime<S> {
    pub fn new(topic: &'static str) -> CoordinatorRuntime<S> {
        CoordinatorRuntime {
            topic,
            shards: RwLock::default(),
            partitions: AtomicI32::new(0),
            to_load: Mutex::default(),
            has_load: AtomicBool::new(false),
            loads: Mutex::default(),
            shared: Arc::default(),
        }
    }

    /// The partition that coordinates `key` (Kafka: `GroupCoordinatorService.partitionFor`). `new_partitions` is the
    /// number of partitions that the topic will get when it is created.
    pub fn partition_for(&self, key: &str, new_partitions: i32) -> i32 {
        let partitions = match self.partitions.load(Ordering::Acquire) {
            0 => new_partitions,
            partitions => partitions,
        };
        java_abs(java_string_hash(key)) % partitions.max(1)
    }

    /// The shard of a partition.
    ///
    /// # Errors
    /// NOT_COORDINATOR
    pub fn shard(&self, partition: i32) -> Result<Arc<HostedShard<S>>, ErrorCode> {
        self.shards.read().get(&partition).cloned().ok_or(ErrorCode::NotCoordinator)
    }

    pub fn all(&self) -> Vec<Arc<HostedShard<S>>> {
        self.shards.read().values().cloned().collect()
    }

    pub fn metrics(&self) -> RuntimeMetrics {
        let mut metrics = RuntimeMetrics { loads: *self.loads.lock(), ..RuntimeMetrics::default() };
        for hosted in self.all() {
            match hosted.read(|_| ()) {
                Ok(()) => metrics.active += 1,
                Err(ErrorCode::CoordinatorLoadInProgress) => metrics.loading += 1,
                Err(_) => metrics.failed += 1,
            }
        }
        metrics
    }

    /// Reads all shards; those that are not served here contribute nothing.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS while one is being loaded.
    pub fn read_all<T>(&self, mut look: impl FnMut(&S) -> Vec<T>) -> Result<Vec<T>, ErrorCode> {
        let mut found = Vec::new();
        for hosted in self.all() {
            match hosted.read(&mut look) {
                Ok(some) => found.extend(some),
                Err(ErrorCode::CoordinatorLoadInProgress) => {
                    return Err(ErrorCode::CoordinatorLoadInProgress);
                }
                Err(_) => {}
            }
        }
        Ok(found)
    }

    /// Starts shards for the partitions that this broker leads, and gives up all others. The partitions must have
    /// applied the image.
    pub fn follow(&self, image: &ImageCell, partitions: &Partitions, wakes: &mut Wakes) {
        let mut shards = self.shards.write();
        // Read under the lock, so that the last of several calls uses the newest state.
        let led = partitions.of_topic(self.topic).into_iter();
        let led =
            led.filter_map(|partition| Some((partition.id.partition, (partition.led_since()?, partition))));
        let led: BTreeMap<i32, (i32, Arc<Partition>)> = led.collect();
        let is_led = |hosted: &HostedShard<S>| {
            led.get(&hosted.partition.id.partition).is_some_and(|(led_since, partition)| {
                *led_since == hosted.led_since && Arc::ptr_eq(partition, &hosted.partition)
            })
        };
        let gone: Vec<_> = shards.extract_if(.., |_, hosted| !is_led(hosted)).collect();
        if shards.is_empty() {
            let count = image.get().topics.by_name(self.topic).map_or(0, |topic| topic.partitions().count());
            self.partitions.store(i32::try_from(count).unwrap_or(0), Ordering::Release);
        }
        let mut new = Vec::new();
        for (index, (led_since, partition)) in led {
            shards.entry(index).or_insert_with(|| {
                let hosted = Arc::new(HostedShard::new(partition, led_since, self.shared.clone()));
                new.push(hosted.clone());
                hosted
            });
        }
        drop(shards);
        new.into_iter().for_each(|hosted| self.load_later(hosted));
        gone.into_iter().for_each(|(_, hosted)| hosted.give_up(wakes));
    }

    /// The log of a partition has progressed: sends responses that wait for it, or continues the load.
    pub fn progressed(&self, partition: &Arc<Partition>, context: &ShardContext<S>, wakes: &mut Wakes) {
        let Ok(hosted) = self.shard(partition.id.partition) else { return };
        if !Arc::ptr_eq(&hosted.partition, partition) {
            return;
        }
        hosted.high_watermark_moved(context, wakes);
        if hosted.is_loading() {
            self.load_later(hosted);
        }
    }

    /// The next point of time at which [`CoordinatorRuntime::advance`] has something to do. One atomic read.
    pub fn next_due(&self) -> Mono {
        Mono(self.shared.next_due.load(Ordering::Acquire))
    }

    /// Runs the due timers of all shards.
    pub fn advance(&self, context: &ShardContext<S>) {
        // Reset before the shards are checked, so that nearer deadlines that are noted meanwhile are kept.
        self.shared.next_due.store(Mono::NEVER.0, Ordering::SeqCst);
        let mut wakes = Wakes::default();
        for hosted in self.all() {
            if hosted.next_due() <= context.now.mono {
                hosted.advance(context, &mut wakes);
            }
            self.shared.next_due.fetch_min(hosted.next_due().0, Ordering::SeqCst);
        }
        wakes.wake_all();
    }

    /// True while [`CoordinatorRuntime::load_turn`] or [`CoordinatorRuntime::take_tasks`] has something to do.
    pub fn has_work(&self) -> bool {
        self.has_load() || self.shards_with_tasks() > 0
    }

    pub fn has_load(&self) -> bool {
        self.has_load.load(Ordering::Acquire)
    }

    pub fn shards_with_tasks(&self) -> usize {
        self.shared.shards_with_tasks()
    }

    /// Removes and returns the tasks of one shard.
    pub fn take_tasks(&self) -> Vec<(Arc<HostedShard<S>>, S::Task)> {
        let Some(Ok(hosted)) = self.shared.next_with_tasks().map(|partition| self.shard(partition)) else {
            return Vec::new();
        };
        hosted.take_tasks().into_iter().map(|task| (hosted.clone(), task)).collect()
    }

    fn load_later(&self, hosted: Arc<HostedShard<S>>) {
        let mut to_load = self.to_load.lock();
        to_load.push_back(hosted);
        self.has_load.store(true, Ordering::Release);
    }

    /// Reads one slice of the first log in the queue. Blocks on the disk.
    pub fn load_turn(&self, context: &ShardContext<S>, wakes: &mut Wakes) -> LoadTurn {
        let next = {
            let mut to_load = self.to_load.lock();
            let next = to_load.pop_front();
            self.has_load.store(!to_load.is_empty(), Ordering::Release);
            next
        };
        let Some(hosted) = next else { return LoadTurn::Idle };
        let Some(mut loading) = hosted.take_loading() else { return LoadTurn::Read };
        let since = *loading.since.get_or_insert(context.now.mono);
        let bytes_max = context.runtime.load_buffer_bytes;
        match loading.slice(&hosted.partition, bytes_max, &mut Scratch::new(), context.now) {
            LoadEnd::More => {
                hosted.put_loading(loading);
                self.load_first(hosted);
                LoadTurn::Read
            }
            LoadEnd::Unwritten | LoadEnd::NotHere => {
                hosted.put_loading(loading);
                LoadTurn::Read
            }
            LoadEnd::Complete => {
                let Loading { shard, position, tally, .. } = *loading;
                self.loads.lock().add(context.now.mono.ms_since(since));
                hosted.activate(shard, position, context, wakes);
                let is_last = self.to_load.lock().is_empty();
                LoadTurn::Loaded { partition: hosted.partition.clone(), tally, is_last }
            }
            LoadEnd::Unreadable(offset, why) => {
                hosted.give_up(wakes);
                LoadTurn::Unreadable { partition: hosted.partition.clone(), offset, why }
            }
        }
    }

    /// Puts a log in front of the queue, so that one log is loaded after the other.
    fn load_first(&self, hosted: Arc<HostedShard<S>>) {
        let mut to_load = self.to_load.lock();
        to_load.push_front(hosted);
        self.has_load.store(true, Ordering::Release);
    }
}
