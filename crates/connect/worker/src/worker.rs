//! The start of a worker: settings, listeners, topics, group. The listeners come first, so that `/health` can say "starting".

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
use crate::herder::{Herder, Parts, Put};
use crate::options::{Mode, NewConnector, Options, StoredConnector};
use crate::rest::{Api, Listeners, Phase};
use crate::settings::{self, JOINS_WITH_UNSUPPORTED};
use crate::statuses::StatusStore;

const RETRY_PAUSE: Duration = Duration::from_secs(1);
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

pub async fn run(options: Options, mut stop: LocalFuture<'static, ()>) -> Result<(), WorkerFault> {
    let Options { mode, properties, plugins, file_folders, log_levels, access, on_ready } = options;
    let (kind, initial, dedicated, local) = match mode {
        Mode::Standalone(initial) => (runtime::Mode::Standalone, named(initial), Vec::new(), None),
        Mode::Distributed => (runtime::Mode::Distributed, Vec::new(), Vec::new(), None),
        Mode::Dedicated { connectors, api } => {
            (runtime::Mode::Distributed, Vec::new(), named(connectors), Some(api))
        }
    };
    let config = Arc::new(WorkerConfig::new(&properties, kind, file_folders).map_err(invalid)?);
    let hidden = |message: String| WorkerFault::Settings(config.hide(&message));
    let settings = settings::read(config.properties()).map_err(hidden)?;
    remarks(&config, &dedicated).iter().for_each(|remark| warn!("{remark}"));
    initial.iter().chain(&dedicated).try_for_each(|connector| check_given(&config, &plugins, connector))?;

    let brokers = Brokers::new(&config).map_err(invalid)?;
    let api = Rc::new(Api::new(&settings, access, brokers.clone()).map_err(hidden)?);
    local.iter().for_each(|local| api.offer(local));
    let listeners = if local.is_some() { None } else { Some(Listeners::bind(&settings).await?) };
    let (url, tls) = listeners.as_ref().map(|bound| (bound.url.clone(), bound.tls.clone())).unzip();
    let worker_id = listeners.as_ref().map_or_else(unique_id, |bound| bound.worker_id.clone());
    let _serving = listeners.map(|bound| bound.serve(&api));

    let changes = Changes::default();
    let (sender, events) = unbounded_channel();
    let may_lack = settings.flag(&JOINS_WITH_UNSUPPORTED);
    let (cluster_id, worker, configs, statuses) = tokio::select! {
        opened = open(&config, &brokers, &plugins, (&changes, sender), (&dedicated, may_lack)) => opened?,
        () = &mut stop => return Ok(()),
    };
    let with_path = url.as_ref().map(|url| format!("{url}/"));
    let tls = tls.flatten();
    let herder = Rc::new(Herder::new(Parts {
        settings,
        worker,
        configs,
        statuses,
        changes,
        log_levels,
        worker_id,
        url: with_path,
        tls,
    }));
    let serving = async {
        let ready = async {
            become_ready(&herder, &initial).await?;
            api.phase.replace(Phase::Ready(herder.clone(), cluster_id));
            on_ready(url);
            std::future::pending().await
        };
        tokio::select! { result = ready => result, () = stop => Ok(()) }
    };
    let stopping = async {
        let result = serving.await;
        api.phase.replace(Phase::Stopping);
        result
    };
    herder.run(events, &dedicated, Box::pin(stopping)).await
}

pub async fn read_connectors(properties: Properties) -> Result<Vec<StoredConnector>, WorkerFault> {
    let config =
        Arc::new(WorkerConfig::new(&properties, runtime::Mode::Distributed, Vec::new()).map_err(invalid)?);
    let brokers = Brokers::new(&config).map_err(invalid)?;
    settings::read(config.properties())
        .and_then(|settings| Api::new(&settings, None, brokers.clone()))
        .map_err(|message| WorkerFault::Settings(config.hide(&message)))?;
    let unread = |failure: Failure| WorkerFault::Cluster(failure.message);
    brokers.reach_config_topic().await.map_err(unread)?;
    let store = ConfigStore::open(&config, false, Changes::default()).await.map_err(unread)?;
    let configs = store.state();
    let stored = configs.connectors.iter().map(|(name, connector)| StoredConnector {
        name: name.clone(),
        config: connector.config.clone(),
        target_state: configs.target(name),
    });
    Ok(stored.collect())
}

/// MirrorMaker gives some settings of its connectors, such as `tasks.max`, to the worker too.
fn remarks(config: &WorkerConfig, dedicated: &[NewConnector]) -> Vec<String> {
    let is_of_connectors = |name: &str| {
        ["tasks.", "replication.policy."].iter().any(|prefix| name.starts_with(prefix))
            && dedicated.iter().any(|connector| connector.config.contains_key(name))
    };
    let remarks =
        config.remarks(settings::TABLE).into_iter().filter(|remark| !is_of_connectors(&remark.name));
    remarks.map(|remark| remark.message).collect()
}

fn invalid(failure: Failure) -> WorkerFault {
    WorkerFault::Settings(failure.message)
}

fn named(mut connectors: Vec<NewConnector>) -> Vec<NewConnector> {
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

fn check_given(
    config: &WorkerConfig,
    plugins: &Plugins,
    connector: &NewConnector,
) -> Result<(), WorkerFault> {
    match obstacles(config, plugins, &connector.config).as_slice() {
        [] => Ok(()),
        reasons => Err(WorkerFault::Settings(format!(
            "connector {} is invalid:\n  {}",
            connector.name,
            reasons.join("\n  ")
        ))),
    }
}

/// Members do not tell each other their plug-ins, so a worker would get jobs that can only fail.
fn check_stored(
    config: &WorkerConfig,
    plugins: &Plugins,
    configs: &ConfigState,
    replaced: &[NewConnector],
) -> Result<(), WorkerFault> {
    let kept =
        configs.connectors.iter().filter(|(name, _)| replaced.iter().all(|other| other.name != **name));
    let judged = kept.map(|(name, connector)| (name.clone(), obstacles(config, plugins, &connector.config)));
    let unsupported: Vec<_> = judged.filter(|(_, reasons)| !reasons.is_empty()).collect();
    if unsupported.is_empty() { Ok(()) } else { Err(WorkerFault::Unsupported(unsupported)) }
}

/// Waits for the brokers, which may start at the same time as the worker, and reads the topics. Returns the cluster's id first.
async fn open(
    config: &Arc<WorkerConfig>,
    brokers: &Brokers,
    plugins: &Plugins,
    (changes, events): (&Changes, UnboundedSender<Event>),
    (dedicated, may_lack): (&[NewConnector], bool),
) -> Result<(Option<String>, Worker, ConfigStore, StatusStore), WorkerFault> {
    let description = persist(&|| {
        Box::pin(async {
            brokers.reach(ANSWER_TIME_MAX).await?;
            describe_cluster(&brokers.cluster, false).await.map_err(|fault| brokers.failure(&fault))
        })
    })
    .await?;
    let cluster_id = description.cluster_id;
    let (configs, statuses) = match config.mode() {
        runtime::Mode::Standalone => {
            (ConfigStore::in_memory(changes.clone()), StatusStore::in_memory(changes.clone()))
        }
        runtime::Mode::Distributed => {
            let configs = persist(&|| Box::pin(ConfigStore::open(config, true, changes.clone()))).await?;
            if !may_lack {
                check_stored(config, plugins, &configs.state(), dedicated)?;
            }
            (configs, persist(&|| Box::pin(StatusStore::open(config, changes.clone()))).await?)
        }
    };
    let worker = persist(&|| Worker::start(config.clone(), plugins.clone(), events.clone())).await?;
    Ok((cluster_id, worker, configs, statuses))
}

/// Repeats a step while its failures are transient.
async fn persist<'a, T>(step: &dyn Fn() -> LocalFuture<'a, Result<T, Failure>>) -> Result<T, WorkerFault> {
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

/// The other systems of initial connectors are not asked: they may start later than the worker.
async fn become_ready(herder: &Herder, initial: &[NewConnector]) -> Result<(), WorkerFault> {
    herder.changes.until(&|| herder.is_stable()).await;
    for NewConnector { name, config, initial_state } in initial {
        let created = async {
            herder.approve(name, config, &[], false).await?;
            herder.put(name, config, Put::Create(*initial_state)).await
        };
        created.await.map_err(|refusal| {
            WorkerFault::Settings(format!("cannot create connector {name}: {}", refusal.into_parts().1))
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
        ]);
        let config = WorkerConfig::new(&file, runtime::Mode::Standalone, Vec::new()).unwrap();
        let connector = NewConnector::from_json(br#"{"name": "c", "tasks.max": 2}"#).unwrap();
        assert_eq!((remarks(&config, &[]).len(), remarks(&config, &[connector]).len()), (1, 0));
    }
}
