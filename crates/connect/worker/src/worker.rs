//! The start of a worker: settings, listeners, topics, group. The listeners come first, so that `/health` can
//! say "starting".

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_client_core::admin::nodes::describe_cluster;
use klamm_client_core::runtime::now_ms;
use klamm_connect_api::{Failure, FailureKind, LocalFuture, Plugins, Properties};
use klamm_connect_runtime::{self as runtime, Event, Worker, WorkerConfig};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use crate::brokers::{ANSWER_TIME_MAX, Brokers};
use crate::changes::Changes;
use crate::configs::{ConfigState, ConfigStore};
use crate::fault::WorkerFault;
use crate::herder::{Herder, Parts, Probe, Put};
use crate::options::{LocalApi, Mode, NewConnector, Options, StoredConnector};
use crate::rest::{Api, Listeners, Phase};
use crate::settings::{self, JOINS_WITH_UNSUPPORTED};
use crate::statuses::StatusStore;

const RETRY_PAUSE: Duration = Duration::from_secs(1);
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// What the [`Mode`] of a worker means for its start.
struct Startup {
    runtime_mode: runtime::Mode,
    /// The connectors that a standalone worker creates.
    initial: Vec<NewConnector>,
    /// The connectors of MirrorMaker, which the leader stores.
    dedicated: Vec<NewConnector>,
    /// If there is one, the worker has no listener.
    local_api: Option<LocalApi>,
}

impl Startup {
    fn new(mode: Mode) -> Startup {
        let distributed = Startup {
            runtime_mode: runtime::Mode::Distributed,
            initial: Vec::new(),
            dedicated: Vec::new(),
            local_api: None,
        };
        match mode {
            Mode::Standalone(connectors) => Startup {
                runtime_mode: runtime::Mode::Standalone,
                initial: with_name_setting(connectors),
                ..distributed
            },
            Mode::Distributed => distributed,
            Mode::Dedicated { connectors, api } => {
                Startup { dedicated: with_name_setting(connectors), local_api: Some(api), ..distributed }
            }
        }
    }
}

/// The parts of a worker that exist only after the brokers have responded.
struct Opened {
    cluster_id: Option<String>,
    worker: Worker,
    configs: ConfigStore,
    statuses: StatusStore,
}

pub async fn run(options: Options, mut stop: LocalFuture<'static, ()>) -> Result<(), WorkerFault> {
    let Options { mode, properties, plugins, file_folders, log_levels, access, audit, on_ready } = options;
    let Startup { runtime_mode, initial, dedicated, local_api } = Startup::new(mode);
    let config = Arc::new(WorkerConfig::new(&properties, runtime_mode, file_folders).map_err(invalid)?);
    let without_secrets = |message: String| WorkerFault::Settings(config.hide(&message));
    let settings = settings::read(config.properties()).map_err(without_secrets)?;
    for remark in remarks(&config, &dedicated) {
        warn!("{remark}");
    }
    for connector in initial.iter().chain(&dedicated) {
        check_given(&config, &plugins, connector)?;
    }

    let brokers = Brokers::new(&config).map_err(invalid)?;
    let api = Rc::new(Api::new(&settings, access, audit, brokers.clone()).map_err(without_secrets)?);
    let listeners = match &local_api {
        Some(local_api) => {
            api.offer(local_api);
            None
        }
        None => Some(Listeners::bind(&settings).await?),
    };
    let url = listeners.as_ref().map(|bound| bound.url.clone());
    let tls = listeners.as_ref().and_then(|bound| bound.tls.clone());
    let worker_id = listeners.as_ref().map_or_else(unique_id, |bound| bound.worker_id.clone());
    // The listeners accept connections until the API stops, or this is dropped.
    let _serving = listeners.map(|bound| bound.serve(&api));

    let changes = Changes::default();
    let (sender, events) = unbounded_channel();
    let joins_with_unsupported = settings.flag(&JOINS_WITH_UNSUPPORTED);
    let opening = open(&config, &brokers, &plugins, &changes, sender, &dedicated, joins_with_unsupported);
    let Opened { cluster_id, worker, configs, statuses } = tokio::select! {
        opened = opening => opened?,
        () = &mut stop => {
            api.stop_serving().await;
            return Ok(());
        }
    };
    let herder = Rc::new(Herder::new(Parts {
        settings,
        worker,
        configs,
        statuses,
        changes,
        log_levels,
        worker_id,
        url: url.as_ref().map(|url| format!("{url}/")),
        tls,
    }));
    let serving = async {
        let ready = async {
            become_ready(&herder, &initial).await?;
            api.phase.replace(Phase::Ready(herder.clone(), cluster_id));
            on_ready(url);
            // From here on, only `stop` ends the serving.
            std::future::pending().await
        };
        tokio::select! { result = ready => result, () = stop => Ok(()) }
    };
    let stopping = async {
        let result = serving.await;
        api.stop_serving().await;
        result
    };
    herder.run(events, &dedicated, Box::pin(stopping)).await
}

pub async fn read_connectors(properties: Properties) -> Result<Vec<StoredConnector>, WorkerFault> {
    let config =
        Arc::new(WorkerConfig::new(&properties, runtime::Mode::Distributed, Vec::new()).map_err(invalid)?);
    let brokers = Brokers::new(&config).map_err(invalid)?;
    let without_secrets = |message: String| WorkerFault::Settings(config.hide(&message));
    let settings = settings::read(config.properties()).map_err(without_secrets)?;
    // The API is not served. It is built only to find the settings that would stop a worker's start.
    Api::new(&settings, None, Default::default(), brokers.clone()).map_err(without_secrets)?;

    let unreadable = |failure: Failure| WorkerFault::Cluster(failure.message);
    brokers.reach_config_topic().await.map_err(unreadable)?;
    let may_create = false;
    let store = ConfigStore::open(&config, may_create, Changes::default()).await.map_err(unreadable)?;
    let configs = store.state();
    let stored = configs.connectors.iter().map(|(name, connector)| StoredConnector {
        name: name.clone(),
        config: connector.config.clone(),
        target_state: configs.target(name),
    });
    Ok(stored.collect())
}

/// The warnings about settings without effect. MirrorMaker gives some settings of its connectors, such as
/// `tasks.max`, to the worker too. These do have an effect, so they get no warning.
fn remarks(config: &WorkerConfig, dedicated: &[NewConnector]) -> Vec<String> {
    let mut messages = Vec::new();
    for remark in config.remarks(settings::TABLE) {
        let name = remark.name.as_str();
        let has_shared_prefix = name.starts_with("tasks.") || name.starts_with("replication.policy.");
        let is_for_connectors =
            has_shared_prefix && dedicated.iter().any(|connector| connector.config.contains_key(name));
        // The worker of a cluster named `source` or `target` gets the connectors' alias without that prefix.
        let is_alias = name == "cluster.alias" && !dedicated.is_empty();
        if !is_for_connectors && !is_alias {
            messages.push(remark.message);
        }
    }
    messages
}

fn invalid(failure: Failure) -> WorkerFault {
    WorkerFault::Settings(failure.message)
}

fn with_name_setting(mut connectors: Vec<NewConnector>) -> Vec<NewConnector> {
    for connector in &mut connectors {
        connector.config.insert("name".to_owned(), connector.name.clone());
    }
    connectors
}

/// The id of a worker without a listener.
fn unique_id() -> String {
    format!("{}-{}-{}", rustix::system::uname().nodename().to_string_lossy(), std::process::id(), now_ms())
}

/// Why this worker cannot run a connector; empty if it can.
fn obstacles(config: &WorkerConfig, plugins: &Plugins, connector: &Properties) -> Vec<String> {
    match runtime::check(config, plugins, connector) {
        Ok(validation) => validation.problems().into_iter().map(|problem| problem.message).collect(),
        Err(message) => vec![message],
    }
}

/// Checks a connector that the program has passed in [`Mode`].
fn check_given(
    config: &WorkerConfig,
    plugins: &Plugins,
    connector: &NewConnector,
) -> Result<(), WorkerFault> {
    let reasons = obstacles(config, plugins, &connector.config);
    if reasons.is_empty() {
        return Ok(());
    }
    let message = format!("connector {} is invalid:\n  {}", connector.name, reasons.join("\n  "));
    Err(WorkerFault::Settings(message))
}

/// Checks that this worker can run the connectors of the config topic, except those that are about to be
/// `replaced`. Members do not tell each other their plug-ins, so the worker would otherwise get jobs that can
/// only fail.
fn check_stored(
    config: &WorkerConfig,
    plugins: &Plugins,
    configs: &ConfigState,
    replaced: &[NewConnector],
) -> Result<(), WorkerFault> {
    let mut unsupported = Vec::new();
    for (name, connector) in &configs.connectors {
        if replaced.iter().any(|replacement| replacement.name == *name) {
            continue;
        }
        let reasons = obstacles(config, plugins, &connector.config);
        if !reasons.is_empty() {
            unsupported.push((name.clone(), reasons));
        }
    }
    if unsupported.is_empty() { Ok(()) } else { Err(WorkerFault::Unsupported(unsupported)) }
}

/// Waits for the brokers, which may start at the same time as the worker, and reads the topics.
async fn open(
    config: &Arc<WorkerConfig>,
    brokers: &Brokers,
    plugins: &Plugins,
    changes: &Changes,
    events: UnboundedSender<Event>,
    dedicated: &[NewConnector],
    joins_with_unsupported: bool,
) -> Result<Opened, WorkerFault> {
    let description = retry_while_transient(&|| {
        Box::pin(async {
            brokers.reach(ANSWER_TIME_MAX).await?;
            let include_fenced = false;
            describe_cluster(&brokers.cluster, include_fenced).await.map_err(|fault| brokers.failure(&fault))
        })
    })
    .await?;
    let cluster_id = description.cluster_id;
    let (configs, statuses) = match config.mode() {
        runtime::Mode::Standalone => {
            (ConfigStore::in_memory(changes.clone()), StatusStore::in_memory(changes.clone()))
        }
        runtime::Mode::Distributed => {
            let may_create = true;
            let configs =
                retry_while_transient(&|| Box::pin(ConfigStore::open(config, may_create, changes.clone())))
                    .await?;
            if !joins_with_unsupported {
                check_stored(config, plugins, &configs.state(), dedicated)?;
            }
            let statuses =
                retry_while_transient(&|| Box::pin(StatusStore::open(config, changes.clone()))).await?;
            (configs, statuses)
        }
    };
    let worker =
        retry_while_transient(&|| Worker::start(config.clone(), plugins.clone(), events.clone())).await?;
    Ok(Opened { cluster_id, worker, configs, statuses })
}

/// Repeats a step while its failures are transient.
async fn retry_while_transient<'a, T>(
    step: &dyn Fn() -> LocalFuture<'a, Result<T, Failure>>,
) -> Result<T, WorkerFault> {
    let mut next_warning = Instant::now();
    loop {
        match step().await {
            Err(failure) if failure.kind == FailureKind::Transient => {
                if Instant::now() >= next_warning {
                    warn!("{failure}; trying again");
                    next_warning = Instant::now() + WARNING_INTERVAL;
                }
            }
            result => return result.map_err(|failure| WorkerFault::Cluster(failure.message)),
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// Waits until the group is stable, and creates the initial connectors. Their external systems are not
/// probed, because these may start later than the worker.
async fn become_ready(herder: &Herder, initial: &[NewConnector]) -> Result<(), WorkerFault> {
    herder.changes.until(&|| herder.is_stable()).await;
    for NewConnector { name, config, initial_state } in initial {
        let created = async {
            herder.approve(name, config, &[], Probe::Skip).await?;
            herder.put(name, config, Put::Create(*initial_state)).await
        };
        created.await.map_err(|refusal| {
            WorkerFault::Settings(format!("cannot create connector {name}: {}", refusal.into_message()))
        })?;
    }
    info!("worker {} is ready", herder.worker_id);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::harness::properties;

    #[test]
    fn a_setting_of_the_dedicated_connectors_is_not_reported_as_unknown() {
        let file = properties(&[
            ("bootstrap.servers", "127.0.0.1:1"),
            ("offset.storage.file.filename", "unused"),
            ("tasks.max", "2"),
            ("cluster.alias", ""),
        ]);
        let config = WorkerConfig::new(&file, runtime::Mode::Standalone, Vec::new()).unwrap();
        let connector = NewConnector::from_json(br#"{"name": "c", "tasks.max": 2}"#).unwrap();
        assert_eq!((remarks(&config, &[]).len(), remarks(&config, &[connector]).len()), (2, 0));
    }
}
