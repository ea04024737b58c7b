//! The worker's settings (Kafka: `WorkerConfig`, `DistributedConfig`, `StandaloneConfig`).

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use klamm_client_core::properties::{Effect, effect};
use klamm_client_core::{Cluster, Producer};
use klamm_connect_api::settings::{check, remarks};
use klamm_connect_api::{Failure, Problem, Properties, Setting, Settings};

use super::clients::{self, Client, ClientProperties};
use super::providers::Providers;
use super::secrets::{Secrets, is_named_as_password};
use super::worker_table::{self as table, WORKER_SETTINGS};
use super::{refused, unchecked};

/// Where a worker keeps its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// In memory, and the offsets in a file.
    Standalone,
    /// In three topics.
    Distributed,
}

/// The value of `exactly.once.source.support`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExactlyOnce {
    Disabled,
    /// The leader writes configurations in transactions, but sources do not.
    Preparing,
    Enabled,
}

/// The valid settings of a worker. They contain secrets, so the type has no `Debug`.
pub struct WorkerConfig {
    pub(crate) settings: Settings,
    pub(crate) providers: Providers,
    pub(crate) secrets: Arc<Secrets>,
    pub(crate) file_folders: Vec<PathBuf>,
    mode: Mode,
}

impl WorkerConfig {
    /// Resolves the placeholders of the worker's file, and checks its settings.
    ///
    /// # Errors
    /// A fatal failure with all settings that are missing or invalid.
    pub fn new(
        written: &Properties,
        mode: Mode,
        default_file_folders: Vec<PathBuf>,
    ) -> Result<WorkerConfig, Failure> {
        let providers = Providers::new(written).map_err(Failure::fatal)?;
        let mut properties = written.clone();
        let mut secrets = Secrets::default();
        let mut problems = providers.resolve(&mut properties, &mut secrets);
        secrets.add_passwords(&properties, &is_named_as_password);
        problems.extend(check(WORKER_SETTINGS, &properties));
        let required: &[Setting] = match mode {
            Mode::Standalone => &[table::OFFSET_FILE],
            Mode::Distributed => {
                &[table::GROUP_ID, table::OFFSET_TOPIC, table::CONFIG_TOPIC, table::STATUS_TOPIC]
            }
        };
        for missing in required.iter().filter(|setting| !properties.contains_key(setting.name)) {
            problems.extend(check(&[missing.required()], &properties));
        }
        if !problems.is_empty() {
            return Err(secrets.hide_in(refused(&problems)));
        }
        let settings = unchecked(properties);
        let file_folders = if settings.is_set(&table::FILE_FOLDERS) {
            settings.list(&table::FILE_FOLDERS).into_iter().map(PathBuf::from).collect()
        } else {
            default_file_folders
        };
        Ok(WorkerConfig { settings, providers, secrets: Arc::new(secrets), file_folders, mode })
    }

    /// All properties, with the values of their placeholders.
    pub fn properties(&self) -> &Properties {
        self.settings.properties()
    }

    /// Removes the worker's secrets from a message.
    pub fn hide(&self, message: &str) -> String {
        self.secrets.hide(message)
    }

    /// The properties without effect. `other` has the settings that the caller reads.
    pub fn remarks(&self, other: &[Setting]) -> Vec<Problem> {
        let mut rows = [WORKER_SETTINGS, other].concat();
        if self.mode == Mode::Standalone {
            rows.push(table::EXACTLY_ONCE.no_effect("it needs distributed mode"));
        }
        let mut found = remarks(&rows, self.properties());
        // The table lacks the settings of Kafka's clients, but the clients of the internal topics apply them.
        found.retain(|remark| {
            let is_in_table = Setting::find(&rows, &remark.name).is_some();
            is_in_table || effect(&remark.name) != Effect::Applied
        });
        for client in Client::ALL {
            let prefix = client.prefix();
            for (name, value) in self.settings.with_prefix(prefix) {
                let is_read_by_caller = Setting::find(other, &format!("{prefix}{name}")).is_some();
                if !is_read_by_caller {
                    found.extend(clients::remark(client, prefix, &name, &value));
                }
            }
        }
        found
    }

    pub fn mode(&self) -> Mode {
        self.mode
    }

    /// Empty in standalone mode.
    pub fn group_id(&self) -> &str {
        if self.mode == Mode::Standalone { "" } else { self.settings.text(&table::GROUP_ID) }
    }

    pub fn exactly_once(&self) -> ExactlyOnce {
        match self.mode {
            Mode::Distributed if self.settings.is(&table::EXACTLY_ONCE, "enabled") => ExactlyOnce::Enabled,
            Mode::Distributed if self.settings.is(&table::EXACTLY_ONCE, "preparing") => {
                ExactlyOnce::Preparing
            }
            _ => ExactlyOnce::Disabled,
        }
    }

    /// A client with the worker's own properties. The first request connects.
    ///
    /// # Errors
    /// A fatal failure: a property is invalid, or a key store cannot be read.
    pub fn cluster(&self, client_id: &str) -> Result<Cluster, Failure> {
        self.internal_client(Client::Admin, client_id).admin()
    }

    /// A producer for internal topics, which keeps the order of records. It must be made on a tokio runtime.
    ///
    /// # Errors
    /// As [`WorkerConfig::cluster`].
    pub fn producer(&self, client_id: &str, transactional_id: Option<&str>) -> Result<Producer, Failure> {
        let properties =
            self.internal_client(Client::Producer, client_id).with_transactional_id(transactional_id);
        let (cluster, mut options) = properties.producer()?;
        options.create_topics = false;
        Ok(Producer::start(cluster, options))
    }

    /// The properties of a client for the internal topics.
    pub(crate) fn internal_client(&self, client: Client, client_id: &str) -> ClientProperties {
        let mut properties = self.properties().clone();
        properties.retain(|name, _| clients::is_security(name) || effect(name) == Effect::Applied);
        let properties =
            ClientProperties::new(properties, self.secrets.clone()).with(&[("client.id", client_id)]);
        match client {
            Client::Producer => properties.with_transactional_id(None).with(&[
                ("acks", "all"),
                ("enable.idempotence", "false"),
                ("max.in.flight.requests.per.connection", "1"),
                ("linger.ms", "0"),
            ]),
            Client::Admin | Client::Consumer => properties,
        }
    }

    /// Time between two commits of a task whose commits are cheap: one second instead of Java's default,
    /// unless `offset.flush.interval.ms` is set.
    pub(crate) fn cheap_commit_interval(&self) -> Duration {
        if self.settings.is_set(&table::FLUSH_INTERVAL) {
            self.duration(&table::FLUSH_INTERVAL)
        } else {
            Duration::from_secs(1)
        }
    }

    /// The time in a setting. It is limited to a year, so that adding it to the current time cannot overflow.
    pub(crate) fn duration(&self, setting: &Setting) -> Duration {
        self.settings.millis(setting).min(Duration::from_secs(365 * 24 * 3600))
    }
}
