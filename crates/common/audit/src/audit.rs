//! Takes the events of a process, and decides which of them are written.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::Arc;

use klamm_base::lock::Mutex;

use crate::LOG_SETTING;
use crate::event::{Client, Event, Outcome, Resource};
use crate::ocsf::{self, Entry, Part};
use crate::queue::{Lane, Queue};
use crate::refusals::Refusals;
use crate::topics::TopicPatterns;

/// Logins and the use of topics are written once in each hour of the clock, so each hourly file lists all of its clients.
pub const HOUR_MS: i64 = 3_600_000;
/// Maximum number of things that are remembered in an hour. Then all are forgotten, and so are written again.
const REMEMBERED_MAX: usize = 200_000;
/// Time after which waiting events mean that the writer hangs.
const STALL_MS: i64 = 30_000;
/// Stands for the operations and resources of a client with too many refusals.
const OMITTED: &str = "[too many to list]";

/// The audit log of a process. The default one is off, and ignores all events.
#[derive(Clone, Default)]
pub struct Audit(Option<Arc<Log>>);

struct Log {
    topics: TopicPatterns,
    now_ms: Box<dyn Fn() -> i64 + Send + Sync>,
    wake: Box<dyn Fn() + Send + Sync>,
    /// Its key is secret, so that clients cannot make an event look like a repetition.
    hasher: RandomState,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    queue: Queue,
    refusals: Refusals,
    hour: i64,
    /// How often something has happened in this hour, by its hash.
    seen: BTreeMap<u64, u8>,
    write_fault: Option<String>,
}

/// Why the log is incomplete, or will be.
pub struct Trouble {
    pub cause: String,
    pub remedy: String,
}

impl Audit {
    /// A log that begins with the event of its start. `wake` tells the writer that there is an event, and must not block.
    pub fn new(
        topics: TopicPatterns,
        hasher: RandomState,
        now_ms: impl Fn() -> i64 + Send + Sync + 'static,
        wake: impl Fn() + Send + Sync + 'static,
    ) -> Audit {
        let log =
            Log { topics, now_ms: Box::new(now_ms), wake: Box::new(wake), hasher, state: Mutex::default() };
        log.push(Lane::Changes, ocsf::start(log.topics.patterns()));
        Audit(Some(Arc::new(log)))
    }

    #[inline]
    pub fn is_on(&self) -> bool {
        self.0.is_some()
    }

    /// Whether the readers and writers of any topic are recorded.
    #[inline]
    pub fn has_topics(&self) -> bool {
        self.0.as_ref().is_some_and(|log| !log.topics.patterns().is_empty())
    }

    pub fn covers(&self, topic: &str) -> bool {
        self.0.as_ref().is_some_and(|log| log.topics.matches(topic))
    }

    /// Counts an occurrence of `key`, and returns the number of earlier ones in this hour, up to 255.
    pub fn occur(&self, key: impl Hash) -> u8 {
        self.0.as_ref().map_or(0, |log| log.count(log.hasher.hash_one(key)))
    }

    pub fn login(&self, client: &Client, mechanism: &str) {
        let Some(log) = &self.0 else { return };
        if self.occur(("login", identity(client), &client.listener, mechanism)) == 0 {
            log.push(Lane::Visits, ocsf::login(client, mechanism, None));
        }
    }

    /// The principal of `client` is the one that it has claimed.
    pub fn failed_login(&self, client: &Client, mechanism: &str, cause: &str) {
        let Some(log) = &self.0 else { return };
        let summary = || ocsf::login(&Client::new(client.service, "", client.address), "", Some(OMITTED));
        let owner = log.hasher.hash_one((client.service, client.address));
        // Rules against guessing count events, so only the repetitions of failures without a user are merged.
        let has_user = client.principal.split_once(':').is_some_and(|(_, user)| !user.is_empty());
        let key = (!has_user).then(|| log.hasher.hash_one((owner, &client.listener, cause)));
        log.refuse(owner, key, &|| ocsf::login(client, mechanism, Some(cause)), &summary);
    }

    /// Records that a client reads or writes records. The caller checks that the log [covers](Audit::covers) the topic.
    pub fn access(&self, event: Event) {
        let Some(log) = &self.0 else { return };
        let names = Vec::from_iter(event.resources.iter().map(|it| (&it.name, &it.id)));
        if self.occur(("access", identity(&event.client), event.activity, names)) == 0 {
            log.add("access", Lane::Visits, event.with_outcome(&Outcome::Success));
        }
    }

    /// Records that a request which changes nothing was denied. `code` is that of its response.
    pub fn denial(&self, event: Event, code: impl ToString) {
        if let Some(log) = &self.0 {
            log.add("denial", Lane::Refusals, event.with_outcome(&Outcome::Denied(code.to_string())));
        }
    }

    /// Records a request for a change, whatever its outcomes are.
    pub fn change(&self, event: Event) {
        if let Some(log) = &self.0 {
            log.add("change", Lane::Changes, event);
        }
    }

    /// Begins a change that has one result for all of its resources.
    pub fn begin(&self, event: Event) -> PendingChange {
        PendingChange { audit: self.clone(), event: Some(event) }
    }

    /// Removes the waiting events, for the writer. The last ones end with the event of the stop.
    pub fn take(&self, are_last: bool) -> Vec<Entry> {
        let Some(log) = &self.0 else { return Vec::new() };
        let now_ms = (log.now_ms)();
        let State { queue, refusals, .. } = &mut *log.state.lock();
        if are_last || refusals.is_period_over(now_ms) {
            refusals.end_period(queue, now_ms);
        }
        let mut entries = queue.take(now_ms);
        entries.extend(are_last.then(|| Entry { time_ms: now_ms, ..ocsf::stop() }));
        entries
    }

    /// Notes why the writer fails, or that it works. Returns whether that is news.
    pub fn set_write_fault(&self, fault: Option<String>) -> bool {
        self.0
            .as_ref()
            .is_some_and(|log| std::mem::replace(&mut log.state.lock().write_fault, fault.clone()) != fault)
    }

    /// Number of events that were lost since the start.
    pub fn lost(&self) -> u64 {
        self.0.as_ref().and_then(|log| log.state.lock().queue.lost).map_or(0, |(count, _)| count)
    }

    /// What a health check reports. A loss counts for an hour, so that an operator notices it.
    pub fn trouble(&self) -> Option<Trouble> {
        let log = self.0.as_ref()?;
        let now_ms = (log.now_ms)();
        let state = log.state.lock();
        let is_stalled = state.queue.waits_since().is_some_and(|since| now_ms - since > STALL_MS);
        let fault =
            state.write_fault.clone().or_else(|| is_stalled.then(|| "a write to the audit log hangs".into()));
        let lost = state.queue.lost.filter(|(_, last_ms)| now_ms - last_ms < HOUR_MS);
        let lost = lost.map(|(count, _)| format!("{count} audit events were lost since the start"));
        let remedy = match fault {
            Some(_) => format!(
                "Check the disk of {LOG_SETTING}, or the reader of standard output. Events wait in memory until that is full."
            ),
            None => {
                "`klamm audit --kind lost FILE` shows when. This ends an hour after the last loss.".to_owned()
            }
        };
        let cause = Vec::from_iter(fault.into_iter().chain(lost)).join("; ");
        (!cause.is_empty()).then_some(Trouble { cause, remedy })
    }
}

impl fmt::Debug for Audit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Audit").field(&self.is_on()).finish()
    }
}

/// What tells clients apart. The client id does not, because many applications choose a random one.
fn identity(client: &Client) -> impl Hash {
    (client.service, &client.principal, client.address, &client.token_id)
}

impl Log {
    /// Returns the number of earlier occurrences in this hour.
    fn count(&self, key: u64) -> u8 {
        let hour = (self.now_ms)() / HOUR_MS;
        let mut state = self.state.lock();
        if state.hour != hour || state.seen.len() >= REMEMBERED_MAX {
            state.hour = hour;
            state.seen = BTreeMap::new();
        }
        let count = state.seen.entry(key).or_default();
        std::mem::replace(count, count.saturating_add(1))
    }

    fn add(&self, code: &'static str, lane: Lane, mut event: Event) {
        // The refusals come last. So a client cannot spread one change over many lines of that lane by padding its request.
        event.resources.sort_by_key(|resource| resource.outcome.is_refusal());
        for part in ocsf::parts(&event.resources) {
            match part.resources.iter().all(|resource| resource.outcome.is_refusal()) {
                true => self.refuse_request(code, &event, &part),
                false => self.push(lane, ocsf::request(code, &event, &part)),
            }
        }
    }

    fn refuse_request(&self, code: &'static str, event: &Event, part: &Part<'_>) {
        let client = &event.client;
        let owner = self.hasher.hash_one(identity(client));
        let key = self.hasher.hash_one((owner, client.is_forwarded, &event.operation, &part.text));
        let summary = || {
            let outcome = Outcome::Failed(OMITTED.to_owned());
            let resources = &[Resource { outcome, ..Resource::cluster() }];
            let client = Client { application: None, ..client.clone() };
            let event = Event { client, operation: OMITTED.to_owned(), resources: Vec::new(), ..*event };
            ocsf::request("denial", &event, &Part { resources, text: String::new(), is_truncated: true })
        };
        self.refuse(owner, Some(key), &|| ocsf::request(code, event, part), &summary);
    }

    /// `owner` identifies the client. With a `key`, repetitions are counted.
    fn refuse(&self, owner: u64, key: Option<u64>, whole: &dyn Fn() -> Entry, summary: &dyn Fn() -> Entry) {
        let now_ms = (self.now_ms)();
        let mut state = self.state.lock();
        let State { queue, refusals, .. } = &mut *state;
        if refusals.is_period_over(now_ms) {
            refusals.end_period(queue, now_ms);
        }
        if key.is_some_and(|key| refusals.count(key, now_ms)) {
            return;
        }
        let has_share = refusals.has_share(owner);
        if !has_share && refusals.count(owner, now_ms) {
            return;
        }
        let entry = if has_share { whole() } else { Entry { is_truncated: true, ..summary() } };
        if has_share {
            refusals.charge(owner, &entry);
        }
        if let Some(key) = if has_share { key } else { Some(owner) } {
            refusals.watch(key, &entry);
        }
        drop(state);
        self.push(Lane::Refusals, entry);
    }

    fn push(&self, lane: Lane, mut entry: Entry) {
        entry.members.shrink_to_fit();
        let mut state = self.state.lock();
        // The time is read under the lock, so that it has the order of the lines.
        entry.time_ms = (self.now_ms)();
        let was_empty = state.queue.waits_since().is_none();
        state.queue.push(lane, entry, 1);
        drop(state);
        if was_empty {
            (self.wake)();
        }
    }
}

/// A change without a result yet. Dropping it records it as interrupted, so a client cannot avoid the log by leaving.
pub struct PendingChange {
    audit: Audit,
    event: Option<Event>,
}

impl PendingChange {
    /// For details that only the response has.
    pub fn resources(&mut self) -> &mut [Resource] {
        self.event.as_mut().map_or(&mut [], |event| &mut event.resources)
    }

    /// `status` is that of the HTTP response.
    pub fn finish(mut self, status: u16) {
        self.event = self.event.take().map(|event| event.with_outcome(&Outcome::of_status(status)));
    }

    /// The request has found everything as it wanted it.
    pub fn cancel(mut self) {
        self.event = None;
    }
}

impl Drop for PendingChange {
    fn drop(&mut self) {
        if let Some(event) = self.event.take() {
            self.audit.change(event);
        }
    }
}
