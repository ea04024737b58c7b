//! What a connector or a task is started with.

use std::rc::Rc;
use std::sync::Arc;

use klamm_base::lock::Mutex;
use klamm_connect_api::plugin::Host;
use klamm_connect_api::{Context, Failure, Plugins, Problem, Properties};

use crate::config::connector::{ConnectorConfig, Placeholders};
use crate::config::secrets::hide_on_this_thread;
use crate::config::worker::WorkerConfig;
use crate::config::worker_table::TOPIC_TRACKING;
use crate::instance::Instance;
use crate::offsets::store::Store;
use crate::validation::require_valid;

/// What all connectors of a worker share.
pub struct Environment {
    pub config: Arc<WorkerConfig>,
    pub plugins: Plugins,
    pub offsets: Arc<Store>,
    /// The names and configurations of the sources of all workers, with their placeholders.
    pub sources: Mutex<Vec<(String, Properties)>>,
}

impl Environment {
    /// Reads the values of the placeholders, and hides them in what the calling thread logs from now on. So
    /// the thread must belong to this connector.
    pub fn resolve<'a>(&'a self, raw: &'a Properties) -> Result<ConnectorConfig<'a>, Failure> {
        let config = ConnectorConfig::new(&self.config, &self.plugins, raw, Placeholders::Resolve)?;
        hide_on_this_thread(config.secrets.clone());
        Ok(config)
    }
}

/// What one connector or task needs in each of its attempts.
pub struct Setup {
    pub environment: Arc<Environment>,
    pub instance: Arc<Instance>,
    /// The properties with their placeholders.
    pub raw: Properties,
}

impl Setup {
    /// Resolves and validates the configuration, and returns it with its remarks. Each attempt calls this, so
    /// it reads the secrets again.
    pub fn configure(&self) -> Result<(ConnectorConfig<'_>, Vec<Problem>), Failure> {
        let config = self.environment.resolve(&self.raw)?;
        self.instance.set_secrets(config.secrets.clone());
        let remarks = require_valid(&config)?;
        Ok((config, remarks))
    }

    /// A context whose metrics, warnings and progress the worker shows.
    pub fn context(&self, config: &ConnectorConfig<'_>, host: Rc<dyn Host>) -> Context {
        let mut context = config.context(self.instance.task, host);
        context.metrics = self.instance.counters.published.clone();
        context.warnings = self.instance.warnings();
        context.progress = self.instance.progress.clone();
        context
    }

    pub fn tracks_topics(&self) -> bool {
        self.environment.config.settings.flag(&TOPIC_TRACKING)
    }
}
