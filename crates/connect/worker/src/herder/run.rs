//! Runs the parts of a herder together, and stops the worker.

use std::convert::Infallible;
use std::rc::Rc;
use std::time::Duration;

use klamm_client_core::Cluster;
use klamm_connect_api::LocalFuture;
use klamm_connect_runtime::Event;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::timeout;
use tracing::warn;

use super::shared::Herder;
use crate::fault::WorkerFault;
use crate::options::NewConnector;

/// Maximum time for the last write to the config topic, and for the last statuses.
const FLUSH_TIME_MAX: Duration = Duration::from_secs(3);

impl Herder {
    /// Runs until `serving` completes. Then all jobs stop, while heartbeats go on, and the worker leaves its
    /// group.
    ///
    /// # Errors
    /// That of `serving`, or the group refuses this worker.
    pub async fn run(
        self: &Rc<Herder>,
        events: UnboundedReceiver<Event>,
        dedicated: &[NewConnector],
        serving: LocalFuture<'_, Result<(), WorkerFault>>,
    ) -> Result<(), WorkerFault> {
        let cluster = self.worker.config().cluster(&self.client_id());
        let cluster = cluster.map_err(|failure| WorkerFault::Settings(failure.message))?;
        let serving = async {
            let result = serving.await;
            // A write to the config topic may finish first. If it were cancelled, its open transaction would
            // delay the next start until it times out.
            let _ = timeout(FLUSH_TIME_MAX, self.writing.lock()).await;
            result
        };
        let work = async {
            let result = tokio::select! {
                result = serving => result,
                never = self.store_plans() => match never {},
                fault = self.stay_in_group(&cluster), if !self.is_standalone() => Err(fault),
                never = self.lead_when_elected(dedicated), if !self.is_standalone() => match never {},
            };
            self.stop_jobs().await;
            result
        };
        let result = tokio::select! {
            result = work => result,
            never = self.run_until_jobs_have_stopped(events, &cluster) => match never {},
        };
        self.membership.borrow_mut().lose();
        self.leave(&cluster).await;
        result
    }

    /// Runs the parts that are still needed while the jobs stop. The caller cancels it afterwards.
    async fn run_until_jobs_have_stopped(
        self: &Rc<Herder>,
        events: UnboundedReceiver<Event>,
        cluster: &Cluster,
    ) -> Infallible {
        let heartbeats = cluster.with_own_connections();
        let (request_sender, task_requests) = unbounded_channel();
        tokio::select! {
            never = self.supervise(events, request_sender) => never,
            never = self.statuses.send() => never,
            never = self.answer_tasks(task_requests) => never,
            never = self.send_heartbeats(&heartbeats), if !self.is_standalone() => never,
            never = self.watch_deadlines(), if !self.is_standalone() => never,
        }
    }

    async fn stop_jobs(&self) {
        self.is_stopping.set(true);
        self.changes.notify();
        self.changes.until(&|| self.roster.borrow().runs.is_empty()).await;
        if timeout(FLUSH_TIME_MAX, self.statuses.flush()).await.is_err() {
            warn!("the last statuses of this worker's connectors and tasks were not written");
        }
    }
}
