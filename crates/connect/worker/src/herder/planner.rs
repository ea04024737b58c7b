//! Has the leader store the tasks that the connectors on this worker want. A connector's list of task
//! configurations is called its plan.

use std::convert::Infallible;
use std::time::Duration;

use klamm_client_core::runtime::RepeatedFaultLog;
use klamm_connect_api::Properties;
use klamm_connect_runtime::Target;
use klamm_http::Method;
use serde_json::json;
use tokio::time::sleep;

use super::shared::Herder;
use crate::configs::{ConfigRecord, ConfigState};
use crate::job::Job;
use crate::refusal::Refusal;

/// The pause after a failure doubles between these.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(5);

impl Herder {
    pub(super) async fn store_plans(&self) -> Infallible {
        let mut fault_log = RepeatedFaultLog::default();
        let mut pause = PAUSE_MIN;
        loop {
            self.changes.until(&|| !self.connectors_with_plans().is_empty()).await;
            let mut has_failed = false;
            for job in self.connectors_with_plans() {
                if let Err(refusal) = self.store_plan(&job).await {
                    let line =
                        format!("cannot store the tasks of connector {job}: {}", refusal.into_message());
                    let is_permanent = false;
                    fault_log.report(line, is_permanent);
                    has_failed = true;
                }
            }
            if has_failed {
                sleep(pause).await;
                pause = PAUSE_MAX.min(pause * 2);
            } else {
                fault_log.end();
                pause = PAUSE_MIN;
            }
        }
    }

    pub(super) fn connectors_with_plans(&self) -> Vec<Job> {
        let roster = self.roster.borrow();
        let configs = self.configs.state();
        roster.runs.keys().filter(|job| roster.unstored_plan(job, &configs).is_some()).cloned().collect()
    }

    async fn store_plan(&self, job: &Job) -> Result<(), Refusal> {
        match self.decide(&|configs| Ok(self.plan_records(job, configs))).await {
            Err(Refusal::Elsewhere(leader)) => {
                let Some(body) = self.plan_json(job) else { return Ok(()) };
                self.ask_leader(&leader, Method::Post, &job.connector, "tasks", body).await
            }
            result => result,
        }
    }

    /// The records with which the leader stores a plan. There are none if it is stored or outdated by now.
    fn plan_records(&self, job: &Job, configs: &ConfigState) -> Vec<ConfigRecord> {
        let roster = self.roster.borrow();
        match roster.unstored_plan(job, configs) {
            Some(plan) => ConfigRecord::tasks(&job.connector, plan),
            None => Vec::new(),
        }
    }

    /// The body with which another worker sends a plan to the leader. `None` if it is stored or outdated by
    /// now.
    fn plan_json(&self, job: &Job) -> Option<String> {
        let roster = self.roster.borrow();
        let configs = self.configs.state();
        let plan = roster.unstored_plan(job, &configs)?;
        Some(json!(plan).to_string())
    }

    /// Stores the tasks that another worker has sent.
    pub async fn put_tasks(&self, name: &str, tasks: &[Properties]) -> Result<(), Refusal> {
        self.decide(&|configs| {
            if !configs.connectors.contains_key(name) {
                return Err(Refusal::no_connector(name));
            }
            if !tasks.is_empty() && configs.target(name) == Target::Stopped {
                return Err(Refusal::bad_request(format!(
                    "Cannot submit non-empty set of task configs for stopped connector {name}"
                )));
            }
            Ok(ConfigRecord::tasks(name, tasks))
        })
        .await
    }
}
