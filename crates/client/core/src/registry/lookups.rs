//! A bounded cache for synchronous code, which tasks on the library's own thread fill. A caller never blocks: it gets the
//! value, or a [`Lookup`] to await before it asks again. A lookup goes on when no caller waits for it.
//!
//! | State | Event | Next state |
//! |---|---|---|
//! | none | `get` | running |
//! | running | the task succeeds | found |
//! | running | the task fails | none if a caller waits and gets the fault, otherwise failed |
//! | failed | `get`, which returns the fault | none |
//! | found | `get` after the time to live | found; a task replaces the value if it succeeds |

use std::borrow::Borrow;
use std::collections::HashMap;
use std::fmt;
use std::hash::Hash;
use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::lock::Mutex;
use tokio::sync::watch;

use super::fault::RegistryFault;
use crate::runtime::BoxFuture;
use crate::runtime::background;

/// Callers lose their value between the lookup and their next `get` only if this many others are added meanwhile.
const CAPACITY_MIN: usize = 100;

/// Why there is no result.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Miss {
    /// Await the lookup, and call again.
    #[error("the Schema Registry has not answered yet")]
    Pending(Lookup),
    #[error("{0}")]
    Failed(RegistryFault),
}

/// Requests to the registry that are in progress.
#[derive(Clone, Debug)]
pub struct Lookup(watch::Receiver<Option<RegistryFault>>);

impl Lookup {
    /// Waits until the lookup has ended. Dropping the future does not cancel it.
    pub fn wait(mut self) -> BoxFuture<'static, Result<(), RegistryFault>> {
        Box::pin(async move {
            // After a success, the sender is dropped.
            let failed = self.0.wait_for(Option::is_some).await;
            failed.ok().and_then(|fault| fault.clone()).map_or(Ok(()), Err)
        })
    }
}

/// Repeats a call until it has all that it needs from the registry.
pub async fn complete<T>(mut call: impl FnMut() -> Result<T, Miss>) -> Result<T, RegistryFault> {
    loop {
        let lookup = match call() {
            Ok(result) => return Ok(result),
            Err(Miss::Pending(lookup)) => lookup,
            Err(Miss::Failed(fault)) => return Err(fault),
        };
        lookup.wait().await?;
    }
}

impl From<RegistryFault> for Miss {
    fn from(fault: RegistryFault) -> Miss {
        Miss::Failed(fault)
    }
}

enum State<V> {
    Running(watch::Sender<Option<RegistryFault>>),
    Failed(RegistryFault),
    Found(V),
}

struct Entry<V> {
    state: State<V>,
    since: Instant,
}

type Entries<K, V> = Mutex<HashMap<K, Entry<V>>>;

pub struct Lookups<K, V> {
    entries: Arc<Entries<K, V>>,
    capacity: usize,
    time_to_live: Option<Duration>,
}

impl<K, V> fmt::Debug for Lookups<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lookups").field("capacity", &self.capacity).finish_non_exhaustive()
    }
}

impl<K: Clone + Eq + Hash + Send + 'static, V: Clone + Send + 'static> Lookups<K, V> {
    pub fn new(capacity: usize, time_to_live: Option<Duration>) -> Self {
        Lookups {
            entries: Arc::new(Mutex::new(HashMap::new())),
            capacity: capacity.max(CAPACITY_MIN),
            time_to_live,
        }
    }

    /// The value of the key. `find` is called only if a lookup must start.
    pub fn get<Q, F>(&self, key: &Q, find: impl FnOnce() -> F) -> Result<V, Miss>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ToOwned<Owned = K> + ?Sized,
        F: Future<Output = Result<V, RegistryFault>> + Send + 'static,
    {
        let mut entries = self.entries.lock();
        let (result, must_start) = match entries.get_mut(key) {
            Some(Entry { state: State::Found(value), since }) => (Ok(value.clone()), self.renews(since)),
            Some(Entry { state: State::Running(sender), .. }) => (Err(pending(sender)), false),
            Some(Entry { state: State::Failed(fault), .. }) => {
                let fault = fault.clone();
                entries.remove(key);
                (Err(fault.into()), false)
            }
            None => (Err(self.add(&mut entries, key.to_owned())), true),
        };
        drop(entries);
        if must_start {
            let entries = self.entries.clone();
            let key = key.to_owned();
            let found = find();
            let lookup: BoxFuture<'static, ()> = Box::pin(async move { finish(&entries, key, found.await) });
            background::runtime().spawn(lookup);
        }
        result
    }

    /// Begins a new time to live if the last one is over.
    fn renews(&self, since: &mut Instant) -> bool {
        let is_over = self.time_to_live.is_some_and(|limit| since.elapsed() >= limit);
        if is_over {
            *since = Instant::now();
        }
        is_over
    }

    /// Replaces the oldest entry of a full cache. Running lookups stay; they end by their timeouts.
    fn add(&self, entries: &mut HashMap<K, Entry<V>>, key: K) -> Miss {
        while entries.len() >= self.capacity {
            let ended = entries.iter().filter(|(_, entry)| !matches!(entry.state, State::Running(_)));
            let Some(oldest) = ended.min_by_key(|(_, entry)| entry.since).map(|(key, _)| key.clone()) else {
                break;
            };
            entries.remove(&oldest);
        }
        let sender = watch::Sender::new(None);
        let miss = pending(&sender);
        entries.insert(key, Entry { state: State::Running(sender), since: Instant::now() });
        miss
    }
}

fn pending(sender: &watch::Sender<Option<RegistryFault>>) -> Miss {
    Miss::Pending(Lookup(sender.subscribe()))
}

fn finish<K: Eq + Hash, V>(entries: &Entries<K, V>, key: K, result: Result<V, RegistryFault>) {
    let mut entries = entries.lock();
    let Some(entry) = entries.get_mut(&key) else { return };
    entry.since = Instant::now();
    match (result, &entry.state) {
        (Ok(value), _) => entry.state = State::Found(value),
        (Err(fault), State::Running(sender)) => match sender.send(Some(fault.clone())) {
            Ok(()) => drop(entries.remove(&key)),
            Err(_) => entry.state = State::Failed(fault),
        },
        (Err(fault), _) => tracing::warn!("{fault}; the earlier result stays in use"),
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::sync::oneshot;

    use super::super::fault::Cause;
    use super::*;

    #[tokio::test]
    async fn a_fault_reaches_a_caller_who_never_waits_and_is_not_kept() {
        let (cache, (release, released)) = (Lookups::<i32, i32>::new(0, None), oneshot::channel::<()>());
        let fault = RegistryFault::new(Cause::Unreachable, "refused");
        let failure = Err(fault.clone());
        assert!(matches!(
            cache.get(&1, || async { released.await.map_or(Ok(0), |()| failure) }),
            Err(Miss::Pending(_))
        ));
        release.send(()).unwrap();
        while matches!(cache.entries.lock()[&1].state, State::Running(_)) {
            std::thread::yield_now();
        }
        assert!(matches!(cache.get(&1, pending), Err(Miss::Failed(found)) if found == fault));
        assert_eq!(complete(|| cache.get(&1, || ready(Ok(7)))).await, Ok(7));
    }

    #[tokio::test]
    async fn a_full_cache_forgets_its_oldest_entry() {
        let cache = Lookups::<usize, usize>::new(0, None);
        for key in 0..=CAPACITY_MIN {
            assert_eq!(complete(|| cache.get(&key, || ready(Ok(key)))).await, Ok(key));
        }
        assert_eq!(cache.entries.lock().len(), CAPACITY_MIN);
        assert!(cache.get(&1, pending).is_ok() && cache.get(&0, pending).is_err());
    }

    #[tokio::test]
    async fn an_old_value_is_used_until_the_new_one_has_arrived() {
        let cache = Lookups::<i32, i32>::new(0, Some(Duration::ZERO));
        assert_eq!(complete(|| cache.get(&1, || ready(Ok(1)))).await, Ok(1));
        assert_eq!(cache.get(&1, pending).ok(), Some(1));
        while cache.get(&1, || ready(Ok(2))).unwrap() != 2 {
            std::thread::yield_now();
        }
    }
}
