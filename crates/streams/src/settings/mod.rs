//! The settings of an application (Kafka: `StreamsConfig`). `docs/streams/settings.md` lists them.
//!
//! - [`given`]: names and values as the user has written them; [`other`]: Java's settings that are not applied
//! - [`processing`]: the options of tasks; [`clients`]: those of clients; [`topics`]: those of internal topics

mod clients;
mod given;
mod other;
mod processing;
#[cfg(test)]
mod tests;
mod topics;

use std::path::PathBuf;
use std::time::Duration;

use klamm_client::Config;
use klamm_client_core::Address;
use klamm_streams_task::Options;
use klamm_streams_task::plan::is_topic_name;

pub use clients::Clients;
use given::Given;
pub use topics::InternalTopics;

use crate::error::Result;
use crate::graph::Topology;

/// How tasks are divided (Kafka: `group.protocol`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// The coordinator of a streams group assigns them (KIP-1071).
    Streams,
    /// This process runs all of them.
    None,
}

/// A checked [`Config`].
#[derive(Clone)]
pub struct Settings {
    pub application_id: String,
    pub protocol: Protocol,
    pub is_exactly_once: bool,
    pub threads: usize,
    pub commit_interval: Duration,
    /// Time between deletions of committed records from repartition topics.
    pub purge_interval: Duration,
    /// Maximum time for the broker to create internal topics, and for faults that repeat (Kafka: `task.timeout.ms`).
    pub task_timeout: Duration,
    pub state: StateSettings,
    pub member: MemberSettings,
    pub options: Options,
    pub internal_topics: InternalTopics,
    pub clients: Clients,
}

/// Place and limits of local state. Sizes are for the whole process.
#[derive(Clone, Debug)]
pub struct StateSettings {
    /// `<state.dir>/<application.id>`
    pub directory: PathBuf,
    /// Kafka has no such setting: `state.memory.bytes`.
    pub memory_bytes: usize,
    /// Kafka: `statestore.cache.max.bytes`
    pub cache_bytes: usize,
    /// Kafka: `statestore.uncommitted.max.bytes`
    pub uncommitted_bytes: usize,
    /// Time after which the state of a task that has moved is deleted.
    pub cleanup_delay: Duration,
}

/// What members tell their group. [`Clients`] has the settings that they share with consumers.
#[derive(Clone, Debug)]
pub struct MemberSettings {
    /// Kafka: `application.server`
    pub endpoint: Option<Address>,
    pub tags: Vec<(String, String)>,
    /// Kafka: `topology.description.push.enabled`
    pub sends_description: bool,
}

impl Settings {
    /// Reads the files of TLS and SASL, and logs settings that have no effect.
    pub fn of(config: &Config, topology: &Topology) -> Result<Settings> {
        let given = &mut Given::of(config);
        let application_id = application_id(given, topology)?;
        let protocol = match given.one_of("group.protocol", &["streams", "none"])? {
            "none" => Protocol::None,
            _ => Protocol::Streams,
        };
        let guarantee = given.one_of("processing.guarantee", &["at_least_once", "exactly_once_v2"])?;
        let is_exactly_once = guarantee == "exactly_once_v2";
        let commit_interval = given.millis("commit.interval.ms", 100)?;
        let state = StateSettings::of(given, &application_id)?;
        let mut settings = Settings {
            protocol,
            is_exactly_once,
            threads: given.number("num.stream.threads", 1, 1..=1024)?,
            commit_interval,
            purge_interval: given.millis("repartition.purge.interval.ms", 30_000)?,
            task_timeout: given.millis("task.timeout.ms", 300_000)?,
            member: MemberSettings::of(given)?,
            options: processing::options(given, topology, state.cache_bytes > 0)?,
            internal_topics: InternalTopics::of(given)?,
            // This comes last, because it takes or refuses all other names.
            clients: {
                given.refuse_variables(config)?;
                Clients::of(given, config, &application_id, is_exactly_once.then_some(commit_interval))?
            },
            state,
            application_id,
        };
        settings.options.record_bytes_max = settings.clients.record_bytes_max();
        for (name, ..) in
            config.entries().filter(|it| protocol == Protocol::None && other::needs_streams_group(it.0))
        {
            tracing::warn!("{name} has no effect: group.protocol is none");
        }
        // An eighth of the share of uncommitted changes.
        let has_sessions = topology.plan.stores.iter().any(|store| store.layout.moves_entries());
        settings.options.memo_bytes_max = if has_sessions { settings.state.memory_bytes / 32 } else { 0 };
        Ok(settings)
    }
}

fn application_id(given: &mut Given<'_>, topology: &Topology) -> Result<String> {
    const NAME: &str = "application.id";
    let missing = || given::refusal("application.id must be set: it names the group and the internal topics");
    let id = given.text(NAME).ok_or_else(missing)?;
    if !is_topic_name(id) {
        return Err(given::invalid(NAME, id, "letters, digits, '.', '_' and '-', because it names topics"));
    }
    let internal = topology.plan.topics.iter().filter(|topic| topics::is_internal(topic.kind));
    match internal.map(|topic| format!("{id}-{}", topic.name)).find(|name| !is_topic_name(name)) {
        Some(name) => {
            Err(given::refusal(format!("application.id is too long: {name} has more than 249 characters")))
        }
        None => Ok(id.to_owned()),
    }
}

impl StateSettings {
    fn of(given: &mut Given<'_>, application_id: &str) -> Result<StateSettings> {
        let root =
            given.text("state.dir").map_or_else(|| std::env::temp_dir().join("kafka-streams"), PathBuf::from);
        let former = given.number("cache.max.bytes.buffering", 10 << 20, 0..=usize::MAX)?;
        let uncommitted = given.number("statestore.uncommitted.max.bytes", 64 << 20, -1..=i64::MAX)?;
        Ok(StateSettings {
            directory: root.join(application_id),
            memory_bytes: given.number("state.memory.bytes", 256 << 20, 1 << 20..=usize::MAX)?,
            cache_bytes: given.number("statestore.cache.max.bytes", former, 0..=usize::MAX)?,
            uncommitted_bytes: usize::try_from(uncommitted).unwrap_or(usize::MAX),
            cleanup_delay: given.millis("state.cleanup.delay.ms", 600_000)?,
        })
    }
}

impl MemberSettings {
    fn of(given: &mut Given<'_>) -> Result<MemberSettings> {
        const SERVER: &str = "application.server";
        let endpoint = |text: &str| text.parse().map_err(|_| given::invalid(SERVER, text, "host:port"));
        Ok(MemberSettings {
            endpoint: given.text(SERVER).map(endpoint).transpose()?,
            tags: given.with_prefix("client.tag."),
            sends_description: given.one_of("topology.description.push.enabled", &["true", "false"])?
                == "true",
        })
    }
}
