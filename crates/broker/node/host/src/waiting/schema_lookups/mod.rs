//! Questions to the Schema Registry: which subjects have this id? The host takes them, asks its registry, and delivers the
//! answers.
//!
//! | An id | When | Then |
//! |---|---|---|
//! | is idle | a request waits for it, or its answer is used and a minute old | it is queued |
//! | is queued | [`SchemaLookups::take`]; client addresses take turns | it is being asked, or idle if no request waits any more |
//! | is being asked | [`SchemaLookups::deliver`] | all its requests continue, and it is idle |
//!
//! A request waits for one id at a time, so the queue is no longer than the number of connections.
//!
//! * `cache` – the answers

mod cache;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::{Arc, OnceLock, Weak};

use klamm_base::owned::Mutex;
use klamm_base::{AddressQueue, Mono};

use self::cache::Cache;
use crate::waiting::gather::{Gather, Wakes};
use crate::waiting::timers::Timers;

pub use cache::Answer;

/// Minimum time between two lookups of one id.
const REPEAT_MS: i64 = 100;
/// Maximum time from the arrival of a request until it has its answers.
const WAIT_MS: i64 = 10_000;
/// Maximum length of the cause of a failure, which a response repeats for each partition.
const CAUSE_CHARS_MAX: usize = 300;

/// The pending and cached answers of the Schema Registry.
#[derive(Default)]
pub struct SchemaLookups {
    state: Mutex<State>,
    /// Tells the host that there is a lookup to take. Not set if the host has no registry.
    notify: OnceLock<Box<dyn Fn() + Send + Sync>>,
}

/// A lookup that the host has taken, and must deliver.
#[derive(Debug)]
#[must_use]
pub struct SchemaLookup {
    pub id: i32,
    asked_at: Mono,
}

/// A request that needs answers.
#[derive(Clone, Copy)]
pub struct Asker<'a> {
    pub address: IpAddr,
    pub arrived: Mono,
    pub timers: &'a Arc<Timers>,
}

#[derive(Default)]
struct State {
    cache: Cache,
    /// The requests of each id that is queued or being asked.
    waiters: BTreeMap<i32, Vec<Weak<Waiter>>>,
    /// An id is queued for each of its requests, so that no address has to wait in the queue of another one.
    queue: AddressQueue<(i32, Weak<Waiter>)>,
    /// Ids whose answers are old. They are taken in turn with the queue.
    refreshes: BTreeSet<i32>,
    is_turn_of_refresh: bool,
    asked: BTreeSet<i32>,
}

struct Waiter {
    done: Arc<Gather>,
    result: OnceLock<Result<Answer, String>>,
}

impl SchemaLookups {
    /// Tells the node that its host has a registry. `notify` is called whenever there is something to take; it must not
    /// block. Only the first call has an effect.
    pub fn connect(&self, notify: impl Fn() + Send + Sync + 'static) {
        self.notify.get_or_init(|| Box::new(notify));
    }

    /// The next id to ask for.
    pub fn take(&self, now: Mono) -> Option<SchemaLookup> {
        let mut state = self.state.lock();
        loop {
            let id = state.next()?;
            if state.asked.insert(id) {
                return Some(SchemaLookup { id, asked_at: now });
            }
        }
    }

    /// The subjects of the id, none if it is unknown; or why the registry has not answered. An error leaves the cache as
    /// it is.
    pub fn deliver(
        &self,
        SchemaLookup { id, asked_at }: SchemaLookup,
        subjects: Result<Vec<String>, String>,
    ) {
        let result = subjects.map(|subjects| Answer { subjects: subjects.into(), asked_at });
        let result = result.map_err(|why| why.chars().take(CAUSE_CHARS_MAX).collect::<String>());
        let mut wakes = Wakes::default();
        let mut state = self.state.lock();
        state.asked.remove(&id);
        if let Ok(answer) = &result {
            state.cache.insert(id, answer.clone());
        }
        for waiter in state.waiters.remove(&id).iter().flatten().filter_map(Weak::upgrade) {
            waiter.result.get_or_init(|| result.clone());
            waiter.done.arrived(1, &mut wakes);
        }
        drop(state);
        wakes.wake_all();
    }

    pub fn has_registry(&self) -> bool {
        self.notify.get().is_some()
    }

    /// The latest answer, however old it is.
    pub fn cached(&self, id: i32, now: Mono) -> Option<Answer> {
        let mut state = self.state.lock();
        let answer = state.cache.get(id).cloned();
        if state.cache.take_refresh(id, now) {
            state.refreshes.insert(id);
            drop(state);
            self.notify_host();
        }
        answer
    }

    /// Waits for the next answer. That of a lookup which is under way may be older than the request.
    ///
    /// # Errors
    /// Why there is no answer.
    pub async fn ask(&self, id: i32, asker: Asker<'_>) -> Result<Answer, String> {
        let last = self.state.lock().cache.get(id).map(|answer| answer.asked_at);
        if let Some(last) = last.filter(|last| (*last..last.plus_ms(REPEAT_MS)).contains(&asker.arrived)) {
            wait_until(last.plus_ms(REPEAT_MS), &Gather::new(1), asker.timers).await;
        }
        let waiter = Arc::new(Waiter { done: Gather::new(1), result: OnceLock::new() });
        {
            let mut state = self.state.lock();
            if let Some(answer) = state.cache.get(id).filter(|answer| answer.asked_at >= asker.arrived) {
                return Ok(answer.clone());
            }
            state.waiters.entry(id).or_default().push(Arc::downgrade(&waiter));
            state.queue.push(asker.address, (id, Arc::downgrade(&waiter)));
        }
        self.notify_host();
        wait_until(asker.arrived.plus_ms(WAIT_MS), &waiter.done, asker.timers).await;
        waiter.result.get().cloned().unwrap_or_else(|| Err(format!("no answer within {WAIT_MS} ms")))
    }

    fn notify_host(&self) {
        self.notify.get().inspect(|notify| notify());
    }
}

impl State {
    fn next(&mut self) -> Option<i32> {
        self.is_turn_of_refresh = !self.is_turn_of_refresh;
        match self.is_turn_of_refresh {
            true => self.refreshes.pop_first().or_else(|| self.next_of_request()),
            false => self.next_of_request().or_else(|| self.refreshes.pop_first()),
        }
    }

    /// Skips and forgets requests that have their answers, or have ended.
    fn next_of_request(&mut self) -> Option<i32> {
        loop {
            let (id, waiter) = self.queue.pop()?;
            if waiter.upgrade().is_some_and(|waiter| waiter.result.get().is_none()) {
                return Some(id);
            }
            if let Some(waiters) = self.waiters.get_mut(&id) {
                waiters.retain(|waiter| waiter.strong_count() > 0);
                if waiters.is_empty() {
                    self.waiters.remove(&id);
                }
            }
        }
    }
}

async fn wait_until(deadline: Mono, done: &Arc<Gather>, timers: &Arc<Timers>) {
    let _armed = timers.arm(deadline, done.clone());
    done.wait().await;
}
