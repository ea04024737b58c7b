//! Has the leader store the tasks that the connectors on this worker want.

use std::convert::Infallible;
use std::time::Duration;

use klamm_client_core::runtime::RepeatedFaultLog;
use klamm_connect_api::Properties;
use klamm_connect_runtime::Target;
use klamm_http::Method;
use serde_json::json;
use tokio::time::sleep;

use super::shared::Herder;
use crate::configs::ConfigRecord;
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
                    fault_log.report(
                        format!("cannot store the tasks of connector {job}: {}", refusal.into_parts().1),
                        false,
                    );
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
        let stored = self
            .decide(&|configs| {
                let roster = self.roster.borrow();
                Ok(roster
                    .unstored_plan(job, configs)
                    .map(|plan| ConfigRecord::tasks(&job.connector, plan))
                    .unwrap_or_default())
            })
            .await;
        match stored {
            Err(Refusal::Elsewhere(leader)) => {
                let body = self
                    .roster
                    .borrow()
                    .unstored_plan(job, &self.configs.state())
                    .map(|plan| json!(plan).to_string());
                let Some(body) = body else { return Ok(()) };
                self.ask_leader(&leader, (Method::Post, &job.connector, "tasks"), body).await
            }
            result => result,
        }
    }

    /// Stores the tasks that another worker has sent.
    pub async fn put_tasks(&self, name: &str, tasks: &[Properties]) -> Result<(), Refusal> {
        self.decide(&|configs| match configs.connectors.contains_key(name) {
            false => Err(Refusal::no_connector(name)),
            true if !tasks.is_empty() && configs.target(name) == Target::Stopped => {
                Err(Refusal::bad_request(format!(
                    "Cannot submit non-empty set of task configs for stopped connector {name}"
                )))
            }
            true => Ok(ConfigRecord::tasks(name, tasks)),
        })
        .await
    }
}
