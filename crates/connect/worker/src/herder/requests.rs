//! The changes that users ask for, with Java's messages. A change that is for another worker is refused with
//! its URL.

use std::cell::Cell;
use std::time::Duration;

use klamm_connect_api::Properties;
use klamm_connect_runtime::{ExactlyOnce, State, Target, Validation};
use serde_json::Value;
use tokio::time::timeout;
use tracing::info;

use super::shared::Herder;
use crate::configs::{ConfigRecord, Restart};
use crate::group::Leader;
use crate::job::Job;
use crate::refusal::Refusal;

/// Maximum time for which the response of a standalone worker waits for the tasks of a connector.
const PLAN_TIME_MAX: Duration = Duration::from_secs(2);

/// How a configuration is stored.
#[derive(Clone, Copy)]
pub enum Put<'a> {
    /// The connector must not exist. It begins in this state, if there is one.
    Create(Option<Target>),
    CreateOrReplace,
    /// The connector must still have this configuration.
    Replace(&'a Properties),
}

/// Whether a validation also tries the configuration against the system that the connector reads or writes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Probe {
    Skip,
    ExternalSystem,
}

impl Herder {
    /// `nulls` are the settings whose values were null in the request.
    pub async fn validate(
        &self,
        config: &Properties,
        nulls: &[String],
        probe: Probe,
    ) -> Result<Validation, Refusal> {
        let mut validation = self.worker.validate(config.clone(), probe == Probe::ExternalSystem).await?;
        for name in nulls {
            validation
                .add_error(name, "Null value can not be supplied as the configuration value.".to_owned());
        }
        Ok(validation)
    }

    /// Validates a configuration as the leader, before it is stored.
    pub async fn approve(
        &self,
        name: &str,
        config: &Properties,
        nulls: &[String],
        probe: Probe,
    ) -> Result<(), Refusal> {
        self.ensure_leader().await?;
        // The group's protocol has an i16 for the length of a name.
        if name.len() > i16::MAX as usize {
            return Err(Refusal::bad_request("The name of the connector is longer than 32767 bytes"));
        }
        let validation = self.validate(config, nulls, probe).await?;
        if let Some(message) = validation.refusal() {
            return Err(Refusal::bad_request(message));
        }
        // Warnings and remarks are not logged here: the connector and its tasks log them when they start.
        Ok(())
    }

    /// Stores an approved configuration. Returns whether the connector is new.
    pub async fn put(&self, name: &str, config: &Properties, put: Put<'_>) -> Result<bool, Refusal> {
        let is_new = Cell::new(false);
        self.decide(&|configs| {
            let stored = configs.connectors.get(name).map(|connector| &connector.config);
            is_new.set(stored.is_none());
            let record = ConfigRecord::Connector(name.to_owned(), Some(config.clone()));
            match put {
                Put::Create(_) if stored.is_some() => {
                    Err(Refusal::conflict(format!("Connector {name} already exists")))
                }
                Put::Replace(expected) if stored != Some(expected) => Err(Refusal::conflict(
                    "Cannot complete request momentarily due to stale configuration \
                     (typically caused by a concurrent config change)",
                )),
                Put::Create(state @ Some(_)) => {
                    Ok(vec![ConfigRecord::Target(name.to_owned(), state), record])
                }
                // An unchanged configuration restarts only the connector. Writing it again would need a new
                // commit, which restarts the tasks too.
                _ if stored == Some(config) => {
                    let restart = Restart { includes_tasks: false, is_only_failed: false };
                    Ok(vec![ConfigRecord::Restart(name.to_owned(), restart)])
                }
                _ => Ok(vec![record]),
            }
        })
        .await?;
        info!("{} connector {name}", if is_new.get() { "created" } else { "changed" });
        if self.is_standalone() {
            let _ = timeout(PLAN_TIME_MAX, self.changes.until(&|| self.has_planned(name))).await;
        }
        Ok(is_new.get())
    }

    /// The configuration of a connector, after all changes so far.
    pub async fn current_config(&self, name: &str) -> Result<Properties, Refusal> {
        self.ensure_leader().await?;
        self.configs.refresh().await?;
        self.config_of(name)
    }

    pub async fn delete(&self, name: &str) -> Result<(), Refusal> {
        let records =
            vec![ConfigRecord::Connector(name.to_owned(), None), ConfigRecord::Target(name.to_owned(), None)];
        self.change_existing(name, records, Refusal::no_connector(name)).await?;
        info!("deleted connector {name}");
        Ok(())
    }

    /// Any worker may pause and resume; only the leader may remove the tasks.
    pub async fn set_target(&self, name: &str, target: Target) -> Result<(), Refusal> {
        let record = ConfigRecord::Target(name.to_owned(), Some(target));
        let unknown = Refusal::not_found(format!("Unknown connector {name}"));
        if target == Target::Stopped {
            let remove_tasks = ConfigRecord::Commit(name.to_owned(), 0);
            return self.change_existing(name, vec![remove_tasks, record], unknown).await;
        }
        self.configs.refresh().await?;
        if self.config_of(name).is_err() {
            return Err(unknown);
        }
        Ok(self.configs.write(vec![record]).await?)
    }

    /// Asks all workers to restart their parts of a connector.
    pub async fn request_restart(&self, name: &str, restart: Restart) -> Result<(), Refusal> {
        let record = ConfigRecord::Restart(name.to_owned(), restart);
        self.change_existing(name, vec![record], Refusal::unknown_connector(name)).await
    }

    /// Restarts one job, and waits until it has stopped.
    pub async fn restart(&self, job: &Job) -> Result<(), Refusal> {
        self.configs.refresh().await?;
        self.wait_until_settled().await;
        if self.config_of(&job.connector).is_err() {
            return Err(Refusal::unknown_connector(&job.connector));
        }
        if self.configs.state().version_of(job).is_none() {
            return Err(Refusal::not_found(format!("Unknown task: {job}")));
        }
        if !self.membership.borrow().owns(job) {
            return Err(self.redirect_restart(job));
        }
        if let Some(run) = self.roster.borrow_mut().runs.get_mut(job) {
            run.must_restart = true;
        }
        self.changes.notify();
        // The entry is removed when the job has stopped, and the next one begins without the flag.
        let has_stopped = || self.roster.borrow().runs.get(job).is_none_or(|run| !run.must_restart);
        self.changes.until(&has_stopped).await;
        Ok(())
    }

    /// Only the leader knows which worker has a job. So the request goes to the leader, and from there to the
    /// owner.
    fn redirect_restart(&self, job: &Job) -> Refusal {
        if let Leader::Remote(leader) = self.leader() {
            return Refusal::Elsewhere(leader);
        }
        match self.assignor.borrow().owners.get(job) {
            Some(owner) => Refusal::Elsewhere(owner.clone()),
            None => Refusal::conflict(format!("Cannot restart {job}, because no worker has it now")),
        }
    }

    /// Changes the offsets of a stopped connector, or removes them if there is no request. Returns the
    /// response's message.
    pub async fn modify_offsets(&self, name: &str, request: Option<Value>) -> Result<String, Refusal> {
        let config = self.stopped_config(name).await?;
        // Tasks commit their offsets when they stop, and their workers join only afterwards. So when the
        // group is stable, no such commit can overwrite the change.
        self.wait_until_settled().await;
        if self.is_source(&config) && matches!(self.worker.config().exactly_once(), ExactlyOnce::Enabled) {
            self.fence(name).await?;
        }
        // The connector may have been resumed or changed during the waits above.
        let config = self.stopped_config(name).await?;
        Ok(self.worker.modify_offsets(name, config, request).await?)
    }

    /// The configuration of a connector, if it is stopped and has no tasks.
    async fn stopped_config(&self, name: &str) -> Result<Properties, Refusal> {
        let config = self.current_config(name).await?;
        let configs = self.configs.state();
        let has_no_tasks = configs.connectors.get(name).is_some_and(|connector| connector.task_count == 0);
        if configs.target(name) == Target::Stopped && has_no_tasks {
            return Ok(config);
        }
        Err(Refusal::bad_request(format!(
            "Connectors must be in the STOPPED state before their offsets can be modified. This can be done for the specified \
             connector by issuing a 'PUT' request to the '/connectors/{name}/stop' endpoint"
        )))
    }

    /// Writes records if the connector exists, and otherwise refuses with `unknown`. A standalone worker also
    /// waits for the jobs that the records stop.
    async fn change_existing(
        &self,
        name: &str,
        records: Vec<ConfigRecord>,
        unknown: Refusal,
    ) -> Result<(), Refusal> {
        self.decide(&|configs| {
            if configs.connectors.contains_key(name) { Ok(records.clone()) } else { Err(unknown.clone()) }
        })
        .await?;
        if self.is_standalone() {
            self.wait_until_settled().await;
        }
        Ok(())
    }

    /// Whether a connector on this worker has stored its tasks, or does not run.
    fn has_planned(&self, name: &str) -> bool {
        let job = Job::connector(name);
        let roster = self.roster.borrow();
        let configs = self.configs.state();
        let Some(run) = roster.runs.get(&job) else { return false };
        if configs.version_of(&job) != Some(run.version) {
            return false;
        }
        let is_idle = run.reported.as_ref().is_some_and(|(state, _)| *state != State::Running);
        let is_plan_stored = run.plan.is_some() && roster.unstored_plan(&job, &configs).is_none();
        is_idle || is_plan_stored
    }
}
