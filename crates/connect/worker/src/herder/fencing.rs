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
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::shared::Herder;
use crate::configs::{ConfigRecord, Version};
use crate::group::Leader;
use crate::job::Job;
use crate::peers::REQUEST_TIME_MAX;
use crate::refusal::Refusal;

/// What a task asks from its thread.
pub struct Question {
    job: Job,
    version: Version,
    asks_for_fencing: bool,
    answer: oneshot::Sender<Result<(), Failure>>,
}

pub struct TaskHooks {
    pub job: Job,
    pub version: Version,
    pub questions: UnboundedSender<Question>,
}

impl TaskHooks {
    async fn ask(&self, asks_for_fencing: bool) -> Result<(), Failure> {
        let (answer, answered) = oneshot::channel();
        // If the question is dropped, so is the sender of its answer.
        drop(self.questions.send(Question {
            job: self.job.clone(),
            version: self.version,
            asks_for_fencing,
            answer,
        }));
        answered.await.unwrap_or_else(|_| Err(Failure::transient("the worker is stopping")))
    }
}

impl Hooks for TaskHooks {
    fn fence_earlier(&self) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(self.ask(true))
    }

    fn check_current(&self) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(self.ask(false))
    }
}

impl Herder {
    pub(super) async fn answer_tasks(
        self: &Rc<Herder>,
        mut questions: UnboundedReceiver<Question>,
    ) -> Infallible {
        let mut answers = JoinSet::new();
        while let Some(question) = questions.recv().await {
            while answers.try_join_next().is_some() {}
            let herder = self.clone();
            answers.spawn_local(async move {
                let result = timeout(REQUEST_TIME_MAX, herder.answer(&question)).await;
                let result = result.unwrap_or_else(|_| {
                    Err(Refusal::failed("the leader has not fenced the earlier tasks in time"))
                });
                drop(
                    question
                        .answer
                        .send(result.map_err(|refusal| Failure::transient(refusal.into_parts().1))),
                );
            });
        }
        std::future::pending().await
    }

    async fn answer(
        &self,
        Question { job, version, asks_for_fencing, .. }: &Question,
    ) -> Result<(), Refusal> {
        let is_fenced = || self.configs.state().producers_to_fence(&job.connector).is_none();
        if *asks_for_fencing && !is_fenced() {
            match self.fence(&job.connector).await {
                // A leader without a listener fences without being asked.
                Err(Refusal::Elsewhere(_)) if self.url.is_none() => self.changes.until(&is_fenced).await,
                Err(Refusal::Elsewhere(leader)) => {
                    self.ask_leader(&leader, (Method::Put, &job.connector, "fence"), String::new()).await?
                }
                result => result?,
            }
        }
        self.configs.refresh().await?;
        if self.configs.state().version_of(job) != Some(*version) {
            Err(Refusal::conflict(format!(
                "task {job} does not start, because its connector has newer tasks"
            )))
        } else if !self.membership.borrow().owns(job) {
            Err(Refusal::conflict(format!("task {job} does not start, because this worker no longer has it")))
        } else {
            Ok(())
        }
    }

    /// As the leader, fences the producers of a connector's earlier tasks, unless that is done.
    pub async fn fence(&self, name: &str) -> Result<(), Refusal> {
        self.lead().await?;
        // A second fencing at the same time could hit the tasks that start after the first.
        self.fencings.borrow_mut().retain(|_, lock| Rc::strong_count(lock) > 1);
        let lock = self.fencings.borrow_mut().entry(name.to_owned()).or_default().clone();
        let _fencing = lock.lock().await;
        self.decide(&|_| Ok(Vec::new())).await?;
        let config = self.config_of(name)?;
        if !self.is_source(&config) {
            return Err(Refusal::bad_request(format!("Connector {name} is not a source connector")));
        }
        let unfenced = {
            let configs = self.configs.state();
            configs
                .producers_to_fence(name)
                .zip(configs.connectors.get(name).map(|connector| connector.tasks_version))
        };
        let Some((count, version)) = unfenced else { return Ok(()) };
        if count > 0 {
            // A retry after the end of the term could hit the tasks that the next leader has let start.
            let fencing = async { self.worker.fence(name, config, count as usize).await };
            let fenced = self.while_led_by(Leader::Local, fencing).await?;
            fenced.map_err(|failure| failure.context("Failed to perform zombie fencing"))?;
        }
        self.decide(&|configs| match configs
            .connectors
            .get(name)
            .filter(|connector| connector.tasks_version == version)
        {
            Some(connector) => Ok(vec![ConfigRecord::Fenced(name.to_owned(), connector.task_count)]),
            None => Err(Refusal::conflict(
                "Fencing failed because new task configurations were generated for the connector",
            )),
        })
        .await
    }
}
