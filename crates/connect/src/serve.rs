//! Runs workers until a signal stops them. Errors are whole lines.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::rc::Rc;

use klamm_audit::{Audit, LOG_SETTING, TopicPatterns};
use klamm_config::Properties;
use klamm_connect_api::Plugins;
use klamm_connect_mirror::dedicated::{Flow, flows};
use klamm_connect_runtime::{self as runtime, WorkerConfig};
use klamm_connect_worker::{LocalApi, Mode, NewConnector, Options};
use klamm_http::Stop;
use klamm_process::audit::AuditWriter;
use klamm_process::signals::StopSignals;
use klamm_process::{heap, java_options, logging, open_files};
use tokio::sync::watch;
use tokio::task::{JoinSet, LocalSet};
use tracing::{error, info, warn};

use crate::arguments::{Overrides, WorkerArguments};
use crate::log_levels::Loggers;
use crate::monitor::{HOST_NAMES, LISTENER, Monitor};
use crate::{access, files};

const INTERNAL_REST: &str = "dedicated.mode.enable.internal.rest";

/// A worker to start.
struct Planned {
    mode: Mode,
    properties: Properties,
    file_folders: Vec<PathBuf>,
}

pub fn distributed(arguments: &WorkerArguments, plugins: &Plugins) -> Result<ExitCode, String> {
    let properties =
        files::worker(arguments.file.as_deref(), &arguments.overrides, &java_options::variables())?;
    serve(vec![Planned { mode: Mode::Distributed, properties, file_folders: Vec::new() }], None, plugins)
}

/// Runs a standalone worker. Its connectors may use the files below the working directory.
pub fn standalone(
    file: &Path,
    connectors: &[PathBuf],
    overrides: &Overrides,
    plugins: &Plugins,
) -> Result<ExitCode, String> {
    let properties = files::worker(Some(file), overrides, &BTreeMap::new())?;
    let connectors = connectors.iter().map(|file| files::connector(file)).collect::<Result<_, _>>()?;
    let mut file_folders = Vec::new();
    // The root has no parent. Services and containers often run there, which would allow every file.
    if let Ok(folder) = std::env::current_dir()
        && folder.parent().is_some()
    {
        file_folders.push(folder);
    }
    serve(vec![Planned { mode: Mode::Standalone(connectors), properties, file_folders }], None, plugins)
}

/// Runs a worker for each flow. They coordinate through their topics alone, so they need no listeners.
pub fn mirror_maker(file: &Path, clusters: &[String], plugins: &Plugins) -> Result<ExitCode, String> {
    let properties = files::properties(file)?;
    let flows = flows(&properties, clusters).map_err(|failure| format!("{}: {failure}", file.display()))?;
    if flows.is_empty() {
        return Err(format!("{} has no flow to run; set clusters=A,B and A->B.enabled=true", file.display()));
    }
    if properties.contains_key(INTERNAL_REST) {
        let _ = writeln!(
            std::io::stderr(),
            "klamm-connect: {INTERNAL_REST} has no effect: MirrorMaker needs no listener"
        );
    }
    let mut workers = Vec::new();
    let mut apis = Vec::new();
    for Flow { source, target, worker, connectors } in flows {
        let api = LocalApi::default();
        apis.push((format!("{source}->{target}"), api.clone()));
        let connectors =
            connectors.into_iter().map(|(name, config)| NewConnector { name, config, initial_state: None });
        let mode = Mode::Dedicated { connectors: connectors.collect(), api };
        workers.push(Planned { mode, properties: worker, file_folders: Vec::new() });
    }
    let address = properties.get(LISTENER).map_or("", |address| address.trim());
    let names = properties.get(HOST_NAMES).into_iter().flat_map(|list| list.split(',')).map(str::trim);
    let host_names = names.filter(|name| !name.is_empty()).map(str::to_owned).collect();
    let monitor =
        (!address.is_empty()).then(|| Monitor { address: address.to_owned(), host_names, flows: apis });
    serve(workers, monitor, plugins)
}

/// Runs a future that may spawn local tasks.
pub fn block_on<T>(work: impl Future<Output = Result<T, String>>) -> Result<T, String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(system_error)?;
    let result = LocalSet::new().block_on(&runtime, work);
    // The shutdown does not wait for blocking threads, because the lookup of a host name may still hang.
    runtime.shutdown_background();
    result
}

fn serve(workers: Vec<Planned>, monitor: Option<Monitor>, plugins: &Plugins) -> Result<ExitCode, String> {
    let variables = java_options::variables();
    let loggers = Loggers::start(&variables);
    logging::hide_with(runtime::hide_secrets);
    if let Some(folder) = variables.get("LOG_DIR").filter(|folder| !folder.is_empty()) {
        let opened = std::fs::create_dir_all(folder)
            .and_then(|()| logging::also_to(Path::new(folder).join("connect.log")));
        if let Err(error) = opened {
            warn!("cannot write connect.log in {folder}: {error}");
        }
    }
    java_options::apply(workers.iter().flat_map(|worker| worker.properties.values()), None)?;
    // Each connector and each task has a runtime and connections of its own.
    open_files::raise_limit();
    let audit_log = workers.iter().find_map(|worker| worker.properties.get(LOG_SETTING));
    let audit_writer =
        AuditWriter::start(audit_log.map_or("", String::as_str), TopicPatterns::default(), "connect")?;
    block_on(async {
        let signals = StopSignals::catch().map_err(system_error)?;
        tokio::task::spawn_local(heap::trim_after_work());
        let monitoring = Stop::default();
        if let Some(monitor) = monitor {
            monitor.start(&monitoring).await?;
        }
        let mut all_options = Vec::new();
        for worker in workers {
            all_options.push(options(worker, plugins, &loggers, &audit_writer.audit)?);
        }
        run_all(all_options, signals, &monitoring).await
    })
}

fn options(worker: Planned, plugins: &Plugins, loggers: &Loggers, audit: &Audit) -> Result<Options, String> {
    let Planned { mode, properties, file_folders } = worker;
    let kind = if matches!(mode, Mode::Standalone(_)) {
        runtime::Mode::Standalone
    } else {
        runtime::Mode::Distributed
    };
    let config = WorkerConfig::new(&properties, kind, Vec::new()).map_err(|failure| failure.message)?;
    let access = access::start(&config, audit).map_err(|line| config.hide(&line))?;
    let plugins = plugins.clone();
    let log_levels = Rc::new(loggers.clone());
    let on_ready = Box::new(|url: Option<String>| {
        if let Some(url) = url {
            info!("the REST API is at {url}");
        }
        // Scripts wait for this line of Java's worker.
        info!("Kafka Connect started");
    });
    Ok(Options {
        mode,
        properties,
        plugins,
        file_folders,
        log_levels,
        access,
        audit: audit.clone(),
        on_ready,
    })
}

/// Stops all workers when a signal comes, or one of them cannot go on. The listener that monitors them stops last.
async fn run_all(
    workers: Vec<Options>,
    mut signals: StopSignals,
    monitoring: &Stop,
) -> Result<ExitCode, String> {
    // Nothing is sent on this channel. Dropping its sender tells all workers to stop.
    let stop = watch::Sender::new(());
    let mut running = JoinSet::new();
    for options in workers {
        let mut stopped = stop.subscribe();
        running.spawn_local(klamm_connect_worker::run(
            options,
            Box::pin(async move { drop(stopped.changed().await) }),
        ));
    }
    let mut results = Vec::new();
    tokio::select! {
        first = running.join_next() => results.extend(first),
        _ = signals.next() => info!("Kafka Connect stopping"),
    }
    drop(stop);
    // A further signal ends the process without waiting for the workers.
    while let Some(result) = signals.or_exit_on_signal(running.join_next()).await {
        results.push(result);
    }
    signals.or_exit_on_signal(monitoring.finish()).await;
    let fault = results.into_iter().find_map(|result| match result {
        Ok(ended) => ended.err().map(|fault| fault.to_string()),
        Err(_) => Some("internal error; standard error has details".to_owned()),
    });
    if let Some(line) = fault {
        error!("Stopping due to error: {line}");
        return Err(line);
    }
    info!("Kafka Connect stopped");
    Ok(ExitCode::from(signals.stopped_by().exit_code()))
}

fn system_error(error: std::io::Error) -> String {
    format!("operating system error: {error}")
}
