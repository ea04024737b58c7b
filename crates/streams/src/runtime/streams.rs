//! The handle of a running instance.

use std::fmt;
use std::sync::Arc;

use klamm_client::Config;
use klamm_client_core::runtime::BoxFuture;
use klamm_streams_state::{State, StateOptions};

use super::monitoring::listener::Listener;
use super::monitoring::monitor::Monitor;
use super::process::Process;
use super::statistics::{Phase, Statistics};
use super::writing::proof;
use super::{last_copy, supervisor};
use crate::cluster;
use crate::data::{Data, Formats, Store};
use crate::error::{Error, ErrorKind, Result};
use crate::graph::Topology;
use crate::group::{self, SoleMember};
use crate::query::Reader;
use crate::settings::{Protocol, Settings};

/// One instance of an application (Kafka: `KafkaStreams`). It runs on threads of its own.
///
/// While the cluster cannot be reached, it waits. After a fault that cannot pass, or that repeats for
/// `task.timeout.ms`, it stops, and [`Streams::close`] returns the error. Dropping it begins to close it, but
/// does not wait: the program may then end before the last commit.
///
/// ```no_run
/// use klamm_streams::{Config, Result, Streams, Topology};
///
/// async fn run(topology: Topology) -> Result<()> {
///     let config = Config::new("localhost:9092").set("application.id", "wordcount");
///     let streams = Streams::start(topology, &config).await?;
///     streams.run().await
/// }
/// ```
#[must_use = "dropping it stops the application"]
pub struct Streams {
    process: Arc<Process>,
    formats: Arc<Formats>,
    monitor: Monitor,
}

impl Streams {
    /// Checks the settings and the topics, opens the local state, and starts the threads. Tasks are assigned
    /// and restored afterwards. It must be called on a tokio runtime.
    ///
    /// # Errors
    /// A setting is invalid, the cluster cannot be reached or does not fit the topology, or another instance
    /// has `state.dir`.
    ///
    /// ```
    /// # async fn example(topology: klamm_streams::Topology) -> klamm_streams::Result<()> {
    /// use klamm_streams::{Config, Streams};
    ///
    /// let config = Config::new("localhost:9092").set("application.id", "shop").set("num.stream.threads", 4);
    /// let streams = Streams::start(topology, &config).await?;
    /// # Ok(()) }
    /// ```
    pub fn start(
        topology: Topology,
        config: &Config,
    ) -> impl Future<Output = Result<Streams>> + Send + use<> {
        let settings = Settings::of(config, &topology);
        let config = config.clone();
        // Without the box, the future would be compiled in the crate of each caller.
        let starting: BoxFuture<'static, Result<Streams>> =
            Box::pin(async move { Streams::start_with(topology, settings?, &config).await });
        starting
    }

    async fn start_with(topology: Topology, mut settings: Settings, config: &Config) -> Result<Streams> {
        let state = open_state(&settings).await?;
        let admin = settings.clients.admin.cluster("admin");
        if settings.is_protocol_open {
            let protocol = choose_protocol(&settings).await?;
            settings.set_protocol(protocol, config)?;
        }
        let creates_topics = settings.protocol == Protocol::None;
        let prepared = cluster::prepare(&admin, &settings, topology.plan.clone(), creates_topics).await?;
        for warning in &prepared.warnings {
            tracing::warn!("{warning}");
        }
        let mut process = Process::new(settings, prepared, topology.operators, state)?;
        last_copy::check(&admin, &process, &process.prepared()).await?;
        let application_id = process.application.id.clone();
        let mut monitor = Monitor { application_id, status: process.status.subscribe(), address: None };
        let listener = match &process.settings.metrics_listener {
            Some(address) => Some(Listener::start(address, monitor.clone()).await?),
            None => None,
        };
        monitor.address = listener.as_ref().map(|listener| listener.address);
        if process.settings.protocol == Protocol::None {
            let sole_member = SoleMember::join(&process.settings, &process.prepared()).await?;
            if sole_member.has_replaced() && !process.settings.is_exactly_once {
                // The earlier process may write changelogs until its proof of membership has expired.
                tokio::time::sleep(proof::AGE_MAX).await;
            }
            process.sole_member = Some(sole_member);
        }
        let process = Arc::new(process);
        supervisor::start(&process, listener)?;
        Ok(Streams { process, formats: topology.formats, monitor })
    }

    /// Runs until `stop` completes or the instance fails, and then closes it.
    ///
    /// # Errors
    /// As [`Streams::close`].
    ///
    /// ```
    /// # async fn example(streams: klamm_streams::Streams) -> klamm_streams::Result<()> {
    /// streams.run_until(tokio::signal::ctrl_c()).await?;
    /// # Ok(()) }
    /// ```
    pub async fn run_until(self, stop: impl Future) -> Result<()> {
        tokio::select! {
            _ = stop => {}
            () = self.stopped() => {}
        }
        self.close().await
    }

    /// Commits, leaves the group, and releases the local state. The commit has 30 s.
    ///
    /// # Errors
    /// The fault that has stopped the instance, or that of the last commit.
    ///
    /// ```
    /// # async fn example(streams: klamm_streams::Streams) {
    /// if let Err(error) = streams.close().await {
    ///     eprintln!("the application has failed: {error}");
    /// }
    /// # }
    /// ```
    pub async fn close(self) -> Result<()> {
        self.process.close();
        self.stopped().await;
        match self.process.take_failure() {
            Some(error) => Err(error),
            None => Ok(()),
        }
    }

    /// Waits until a fault has stopped the instance. [`Streams::close`] then returns it.
    ///
    /// ```
    /// # async fn example(streams: klamm_streams::Streams) -> klamm_streams::Result<()> {
    /// streams.stopped().await;
    /// streams.close().await?;
    /// # Ok(()) }
    /// ```
    pub async fn stopped(&self) {
        self.process.wait_for(|status| status.is_stopped).await;
    }

    /// Waits until all active tasks of this instance run. Returns false if a fault stops it first.
    /// A readiness probe should ask [`Monitor::is_ready`] instead.
    ///
    /// ```
    /// # async fn example(streams: klamm_streams::Streams) -> klamm_streams::Result<()> {
    /// if !streams.running().await {
    ///     return streams.close().await;
    /// }
    /// println!("ready for queries");
    /// # Ok(()) }
    /// ```
    pub async fn running(&self) -> bool {
        self.process.wait_for(|status| status.is_closing || status.phase() == Phase::Running).await;
        !self.process.status.borrow().is_closing
    }

    /// What the instance is doing.
    pub fn phase(&self) -> Phase {
        self.process.status.borrow().phase()
    }

    /// Numbers of records and commits, and the lag of each task.
    ///
    /// ```
    /// # fn example(streams: &klamm_streams::Streams) {
    /// for task in streams.statistics().tasks {
    ///     println!("{}_{} {:?} lag {:?}", task.subtopology, task.partition, task.phase, task.lag);
    /// }
    /// # }
    /// ```
    pub fn statistics(&self) -> Statistics {
        self.process.status.borrow().statistics()
    }

    /// A handle for metrics and health checks, which stays usable during [`Streams::run`].
    pub fn monitor(&self) -> Monitor {
        self.monitor.clone()
    }

    /// Queries the committed state of a store, in the partitions whose active tasks run in this instance.
    ///
    /// ```
    /// use klamm_streams::{BoxError, Store, Streams};
    ///
    /// fn count(streams: &Streams, counts: &Store<String, i64>, word: &str) -> Result<Option<i64>, BoxError> {
    ///     Ok(streams.read(counts)?.get(&word.to_owned())?.value)
    /// }
    /// ```
    ///
    /// # Errors
    /// The topology has no store with this name and these types.
    pub fn read<K: Data, V: Data>(&self, store: &Store<K, V>) -> Result<Reader<K, V>> {
        Reader::new(self.process.application.clone(), self.formats.clone(), self.process.clone(), store)
    }
}

async fn choose_protocol(settings: &Settings) -> Result<Protocol> {
    let id = &settings.application_id;
    let chosen = group::choose_protocol(&settings.clients.admin.cluster("admin"), id).await;
    let protocol = chosen
        .map_err(|fault| Error::new(ErrorKind::Cluster, format!("cannot describe group {id}: {fault}")))?;
    if protocol == Protocol::Classic {
        tracing::info!(
            "Using group.protocol=classic: the cluster has no streams groups, or other instances use it"
        );
    }
    Ok(protocol)
}

async fn open_state(settings: &Settings) -> Result<State> {
    let directory = &settings.state.directory;
    let options = StateOptions { directory: directory.clone(), memory_bytes: settings.state.memory_bytes };
    let opened = match tokio::task::spawn_blocking(move || State::open(&options)).await {
        Ok(opened) => opened,
        Err(join_error) => Err(join_error.into()),
    };
    opened.map_err(|cause| {
        let directory = directory.display();
        Error::new(ErrorKind::State, format!("cannot open {directory} in state.dir: {cause}"))
    })
}

impl Drop for Streams {
    fn drop(&mut self) {
        self.process.close();
    }
}

impl fmt::Debug for Streams {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = &self.process.application.id;
        formatter.debug_struct("Streams").field("application_id", id).field("phase", &self.phase()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::Topic;
    use crate::dsl::builder::Builder;

    /// It compiles only if programs can spawn the future.
    fn run(config: &Config) -> impl Future<Output = Result<()>> + Send {
        let app = Builder::new();
        app.stream(&Topic::<String, String>::new("input")).to(&Topic::new("output"));
        let starting = Streams::start(app.build().unwrap(), config);
        async move {
            let streams = starting.await?;
            streams.running().await;
            streams.run_until(std::future::ready(())).await
        }
    }

    #[tokio::test]
    async fn a_state_directory_that_is_in_use_is_refused_before_any_request() {
        let root = tempfile::tempdir().unwrap();
        let options = StateOptions { directory: root.path().join("app"), memory_bytes: 1 << 20 };
        let _other = State::open(&options).unwrap();
        let config = Config::new("unused.invalid:9092").set("application.id", "app");
        let error = run(&config.set("state.dir", root.path().to_str().unwrap())).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::State);
        assert!(error.to_string().contains("state.dir"), "{error}");
    }
}
