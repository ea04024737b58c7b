//! Ensures that only the current tasks of an exactly-once source can write (KIP-618).
//!
//! 1. Before new tasks start, the leader fences the producers of all earlier ones, and writes that to the config topic.
//! 2. A task that has its producer reads the config topic again. If it is outdated by then, its producer may be younger than the
//!    fencing, so it does not start.

use std::convert::Infallible;
use std::rc::Rc;

use klamm_client_core::runtime::BoxFuture;
use klamm_connect_api::Failure;
use klamm_connect_runtime::Hooks;
use klamm_http::Method;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tokio::sync::{Mutex, oneshot};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::shared::Herder;
use crate::configs::{ConfigRecord, ConfigState, Version};
use crate::group::Leader;
use crate::job::Job;
use crate::peers::REQUEST_TIME_MAX;
use crate::refusal::Refusal;

/// The two steps before the start of a task, as the module's description numbers them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    FenceEarlier,
    CheckCurrent,
}

/// A task runs on a thread of its own, so it reaches the herder through a channel of these requests.
pub struct TaskRequest {
    job: Job,
    version: Version,
    step: Step,
    answer: oneshot::Sender<Result<(), Failure>>,
}

/// Turns the calls of one task into [`TaskRequest`]s.
pub struct TaskHooks {
    pub job: Job,
    /// The version of the configuration with which the task was started.
    pub version: Version,
    pub requests: UnboundedSender<TaskRequest>,
}

impl TaskHooks {
    async fn ask(&self, step: Step) -> Result<(), Failure> {
        let (answer, answered) = oneshot::channel();
        let request = TaskRequest { job: self.job.clone(), version: self.version, step, answer };
        // If the herder is gone, the request is dropped with the sender of its answer, which ends the wait
        // below.
        drop(self.requests.send(request));
        answered.await.unwrap_or_else(|_| Err(Failure::transient("the worker is stopping")))
    }
}

impl Hooks for TaskHooks {
    fn fence_earlier(&self) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(self.ask(Step::FenceEarlier))
    }

    fn check_current(&self) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(self.ask(Step::CheckCurrent))
    }
}

impl Herder {
    /// Handles the requests of all tasks concurrently.
    pub(super) async fn answer_tasks(
        self: &Rc<Herder>,
        mut requests: UnboundedReceiver<TaskRequest>,
    ) -> Infallible {
        let mut answers = JoinSet::new();
        while let Some(request) = requests.recv().await {
            // The set keeps finished answers until they are joined.
            while answers.try_join_next().is_some() {}
            let herder = self.clone();
            answers.spawn_local(async move {
                let result = timeout(REQUEST_TIME_MAX, herder.answer(&request)).await;
                let result = result.unwrap_or_else(|_| {
                    Err(Refusal::failed("the leader has not fenced the earlier tasks in time"))
                });
                let result = result.map_err(|refusal| Failure::transient(refusal.into_message()));
                drop(request.answer.send(result));
            });
        }
        std::future::pending().await
    }

    /// Both steps end with the check that the task is still current, and still belongs to this worker.
    async fn answer(&self, request: &TaskRequest) -> Result<(), Refusal> {
        let job = &request.job;
        if request.step == Step::FenceEarlier {
            self.ensure_fenced(&job.connector).await?;
        }
        self.configs.refresh().await?;
        if self.configs.state().version_of(job) != Some(request.version) {
            let message = format!("task {job} does not start, because its connector has newer tasks");
            return Err(Refusal::conflict(message));
        }
        if !self.membership.borrow().owns(job) {
            let message = format!("task {job} does not start, because this worker no longer has it");
            return Err(Refusal::conflict(message));
        }
        Ok(())
    }

    /// Has the leader fence the producers of a connector's earlier tasks, whichever worker that is.
    async fn ensure_fenced(&self, connector: &str) -> Result<(), Refusal> {
        let is_fenced = || self.configs.state().producers_to_fence(connector).is_none();
        if is_fenced() {
            return Ok(());
        }
        match self.fence(connector).await {
            // A leader without a listener fences without being asked.
            Err(Refusal::Elsewhere(_)) if self.url.is_none() => {
                self.changes.until(&is_fenced).await;
                Ok(())
            }
            Err(Refusal::Elsewhere(leader)) => {
                self.ask_leader(&leader, Method::Put, connector, "fence", String::new()).await
            }
            result => result,
        }
    }

    /// As the leader, fences the producers of a connector's earlier tasks, unless that is done.
    pub async fn fence(&self, name: &str) -> Result<(), Refusal> {
        self.ensure_leader().await?;
        // A second fencing at the same time could hit the tasks that start after the first.
        let lock = self.fencing_lock(name);
        let _fencing = lock.lock().await;
        // This writes nothing. It reads the config topic to its end, and confirms that this worker still
        // leads.
        self.decide(&|_| Ok(Vec::new())).await?;
        let config = self.config_of(name)?;
        if !self.is_source(&config) {
            return Err(Refusal::bad_request(format!("Connector {name} is not a source connector")));
        }
        let Some((count, tasks_version)) = self.pending_fencing(name) else { return Ok(()) };
        if count > 0 {
            // A retry after the end of the term could hit the tasks that the next leader has let start.
            let fencing = async { self.worker.fence(name, config, count as usize).await };
            let fenced = self.while_led_by(Leader::Local, fencing).await?;
            fenced.map_err(|failure| failure.context("Failed to perform zombie fencing"))?;
        }
        self.decide(&|configs| fencing_record(configs, name, tasks_version)).await
    }

    /// Returns the lock of a connector, and removes those that no fencing holds or waits for.
    fn fencing_lock(&self, name: &str) -> Rc<Mutex<()>> {
        let mut fencings = self.fencings.borrow_mut();
        fencings.retain(|_, lock| Rc::strong_count(lock) > 1);
        fencings.entry(name.to_owned()).or_default().clone()
    }

    /// The number of producers to fence, and the version of the tasks that wait for it. `None` if the tasks
    /// may start.
    fn pending_fencing(&self, name: &str) -> Option<(u32, Version)> {
        let configs = self.configs.state();
        let count = configs.producers_to_fence(name)?;
        let connector = configs.connectors.get(name)?;
        Some((count, connector.tasks_version))
    }
}

/// The record that lets the tasks of `tasks_version` start. It is refused if the connector has other tasks by
/// now.
fn fencing_record(
    configs: &ConfigState,
    name: &str,
    tasks_version: Version,
) -> Result<Vec<ConfigRecord>, Refusal> {
    match configs.connectors.get(name) {
        Some(connector) if connector.tasks_version == tasks_version => {
            Ok(vec![ConfigRecord::Fenced(name.to_owned(), connector.task_count)])
        }
        _ => Err(Refusal::conflict(
            "Fencing failed because new task configurations were generated for the connector",
        )),
    }
}
