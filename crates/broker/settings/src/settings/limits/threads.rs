//! The numbers of threads. Those that are not set follow the processors, and not Kafka's defaults.

use std::collections::BTreeMap;

use crate::settings::values::Values;

pub const PROCESSORS: &str = "klamm.processors";
const NETWORK_THREADS: &str = "num.network.threads";

/// The memory of the node for each processor that it uses. The threads of one keep up to 20 MiB of buffers.
const MEMORY_PER_PROCESSOR: i64 = 64 << 20;
/// The memory of the node for each thread that copies records. Its fetchers may have responses of 20 MiB.
const MEMORY_PER_REPLICATION_THREAD: i64 = 256 << 20;
/// The memory of the node for each thread that compacts or recompresses. It may have a batch of 128 MiB twice.
const MEMORY_PER_CLEANER_THREAD: i64 = 2 << 30;

/// Maximum numbers of threads, each at least 1. They start one by one, with the connections or logs that they serve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ThreadSettings {
    /// `klamm.processors`; 1 until the host has found it. The memory limits its default.
    pub processors: usize,
    /// Threads that copy new records from other brokers. Replicas that are behind get as many again.
    pub replication: usize,
    /// Logs that are compacted at the same time.
    pub cleaner: usize,
    /// Threads for the parts of requests that take long.
    pub slow_work: usize,
    /// Threads for each other kind of work that grows with the load, such as the commits of a write-ahead log.
    pub workers: usize,
    /// Pairs of network threads, for listeners without a number of their own.
    network: usize,
    /// The same for single listeners, by their names in lower case.
    network_of_listeners: BTreeMap<String, usize>,
    /// `num.replica.fetchers`, if it is set.
    fetchers: Option<usize>,
}

impl ThreadSettings {
    pub(in crate::settings) fn from_values(values: &Values) -> ThreadSettings {
        let processors = values.optional_long(PROCESSORS).map_or(1, at_least_one);
        let memory = values.optional_long("klamm.memory.max.bytes").unwrap_or(i64::MAX);
        let processors = match values.is_set(PROCESSORS) {
            true => processors,
            false => processors.min(at_least_one(memory / MEMORY_PER_PROCESSOR)),
        };
        let if_set = |name: &str| values.is_set(name).then(|| at_least_one(values.long(name)));
        // With three replicas, copying takes about half of a node's time. The other half is left to requests.
        let default =
            |memory_per_thread| processors.div_ceil(2).min(at_least_one(memory / memory_per_thread));
        let fetchers = if_set("num.replica.fetchers");
        let of_listeners = values.originals().iter().filter_map(|(name, text)| {
            let listener = listener_with_threads(name)?;
            Some((listener.to_lowercase(), parse_count(text)?))
        });
        ThreadSettings {
            processors,
            replication: default(MEMORY_PER_REPLICATION_THREAD).max(fetchers.unwrap_or(1)),
            cleaner: if_set("log.cleaner.threads").unwrap_or(default(MEMORY_PER_CLEANER_THREAD)),
            slow_work: default(MEMORY_PER_CLEANER_THREAD),
            workers: processors.div_ceil(2),
            network: if_set(NETWORK_THREADS).unwrap_or(processors),
            network_of_listeners: of_listeners.collect(),
            fetchers,
        }
    }

    /// The number of pairs of network threads that serve a listener.
    pub fn network_of(&self, listener: &str) -> usize {
        self.network_of_listeners.get(&listener.to_lowercase()).copied().unwrap_or(self.network)
    }

    /// The number of all pairs. Listeners share their threads.
    pub fn network_max(&self) -> usize {
        self.network_of_listeners.values().copied().fold(self.network, usize::max)
    }

    /// The number of fetchers for each leader in a cluster of `brokers`. By default there are only enough to give each
    /// thread one, because every fetcher needs a connection and a session of its leader, and makes responses smaller.
    pub fn fetchers_per_leader(&self, brokers: usize) -> usize {
        let leaders = brokers.saturating_sub(1).max(1);
        self.fetchers.unwrap_or(self.replication.div_ceil(leaders))
    }

    /// The number of connections to each other broker of a cluster of `brokers`, for one kind of requests of coordinators.
    /// A connection uses one thread at each end.
    pub fn connections_per_broker(&self, brokers: usize) -> usize {
        self.workers.div_ceil(brokers.saturating_sub(1).max(1))
    }

    /// A warning if clients cannot use most processors. Kafka's sample files set the number of network threads to 3.
    pub fn warning(&self) -> Option<String> {
        let ThreadSettings { network, processors, .. } = *self;
        (self.network_max() * 2 <= processors).then(|| {
            format!(
                "{NETWORK_THREADS} is {network}, but there are {processors} processors. These threads also answer the \
                 requests; remove the setting to use all processors"
            )
        })
    }
}

/// Whether a property sets the threads of one listener to something other than a positive number.
pub fn is_invalid_thread_count(name: &str, text: &str) -> bool {
    listener_with_threads(name).is_some() && parse_count(text).is_none()
}

/// The listener in `listener.name.<listener>.num.network.threads`.
fn listener_with_threads(name: &str) -> Option<&str> {
    name.strip_prefix("listener.name.")?.strip_suffix(NETWORK_THREADS)?.strip_suffix('.')
}

fn parse_count(text: &str) -> Option<usize> {
    let count: i32 = text.trim().parse().ok()?;
    usize::try_from(count).ok().filter(|count| *count > 0)
}

fn at_least_one(count: i64) -> usize {
    usize::try_from(count.max(1)).unwrap_or(usize::MAX)
}
