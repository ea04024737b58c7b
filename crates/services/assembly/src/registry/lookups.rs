//! Answers the node's questions about schema ids, for topics with validation: with the registry at
//! `confluent.schema.registry.url`, or else with that of this node.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_client_core::registry::Registry;
use klamm_node::{Node, SchemaLookups, Services};
use klamm_registry::Handle;
use klamm_settings::Settings;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use klamm_server::clock::Clock;

const LOGGER: &str = "klamm.SchemaValidation";

/// Number of lookups at a time.
const TASKS: usize = 4;
/// Pause of a task after an unknown id or a failure, so that all tasks have at most 100 of these in a second.
const PAUSE: Duration = Duration::from_millis(40);
/// Maximum time of a lookup, over all URLs.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(30);
/// Producers repeat their requests. Timeouts are short, so that the next URL is tried while a request still waits.
const OF_CLIENT: [(&str, &str); 3] =
    [("max.retries", "0"), ("http.connect.timeout.ms", "3000"), ("http.read.timeout.ms", "5000")];

/// The registry that the settings name, if they do.
pub struct Lookups(Option<Registry>);

impl Lookups {
    /// Reads the key stores, and does not connect.
    ///
    /// # Errors
    /// Why the settings cannot be used.
    pub fn prepare(settings: &Settings) -> Result<Lookups, String> {
        let Some(mut properties) = settings.validation_registry() else { return Ok(Lookups(None)) };
        properties.extend(OF_CLIENT.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let registry = Registry::new(&properties).map_err(|fault| {
            format!("the registry of confluent.schema.registry.url cannot be used: {fault}")
        })?;
        Ok(Lookups(Some(registry)))
    }

    /// Starts the tasks that answer the lookups, if there is a registry. They never end.
    pub fn serve(self, own: Option<Handle>, tasks: &mut JoinSet<()>, node: &Node, clock: Clock) {
        let Some(source) = self.0.map(Source::Other).or(own.map(Source::Own)) else { return };
        let lookups = Services(node).schema_lookups().clone();
        let queued = Arc::new(Notify::new());
        let notified = queued.clone();
        lookups.connect(move || notified.notify_one());
        let answering = Rc::new(Answering { source, lookups, queued, clock, is_failing: Cell::new(false) });
        for _ in 0..TASKS {
            tasks.spawn_local(answering.clone().run());
        }
    }
}

/// Why the settings of `confluent.schema.registry.url` would prevent a start.
pub fn check_validation(settings: &Settings) -> Option<String> {
    Lookups::prepare(settings).err()
}

enum Source {
    Own(Handle),
    Other(Registry),
}

impl Source {
    async fn subjects_of(&self, id: i32) -> Result<Vec<String>, String> {
        match self {
            Source::Own(registry) => registry.subjects_of_id(id).await,
            Source::Other(registry) => registry.subjects_of(id).await.map_err(|fault| fault.to_string()),
        }
    }
}

struct Answering {
    source: Source,
    lookups: Arc<SchemaLookups>,
    queued: Arc<Notify>,
    clock: Clock,
    is_failing: Cell<bool>,
}

impl Answering {
    async fn run(self: Rc<Self>) {
        loop {
            let Some(lookup) = self.lookups.take(self.clock.mono()) else {
                self.queued.notified().await;
                continue;
            };
            let answer = timeout(LOOKUP_TIME_MAX, self.source.subjects_of(lookup.id)).await;
            let answer =
                answer.unwrap_or_else(|_| Err(format!("no answer within {} s", LOOKUP_TIME_MAX.as_secs())));
            self.log_change(answer.as_ref().err());
            let is_found = answer.as_ref().is_ok_and(|subjects| !subjects.is_empty());
            self.lookups.deliver(lookup, answer);
            match is_found {
                // The node's timers run on the same thread.
                true => tokio::task::yield_now().await,
                false => sleep(PAUSE).await,
            }
        }
    }

    fn log_change(&self, failure: Option<&String>) {
        match (self.is_failing.replace(failure.is_some()), failure) {
            (false, Some(why)) => warn!(
                target: LOGGER,
                "schema ids cannot be looked up, so records with ids that are not cached get NOT_ENOUGH_REPLICAS: {why}"
            ),
            (true, None) => info!(target: LOGGER, "schema ids can be looked up again"),
            _ => {}
        }
    }
}
