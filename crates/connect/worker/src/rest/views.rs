//! Connectors, tasks and statuses as JSON (Kafka: `rest/entities`).

use klamm_connect_api::Properties;
use klamm_connect_runtime::{State, connector_type};
use klamm_http::{Response, Status};
use serde_json::{Value, json};

use super::secrets::mask;
use crate::configs::Restart;
use crate::herder::Herder;
use crate::job::Job;
use crate::options::Rights;
use crate::refusal::Refusal;
use crate::statuses;

pub fn respond(status: Status, body: &Value) -> Response {
    Response::new(status, "application/json", body.to_string())
}

/// It has no content type, because some clients parse whatever is declared as JSON.
pub fn empty(status: Status) -> Response {
    Response::new(status, "", "")
}

/// Shows connectors to one user. If the user may only read, their secrets are masked.
#[derive(Clone, Copy)]
pub struct Views<'a> {
    pub herder: &'a Herder,
    pub rights: Rights,
    /// Whether statuses include their warnings and their progress.
    pub has_warnings: bool,
}

impl Views<'_> {
    pub fn config(self, name: &str) -> Result<Value, Refusal> {
        let config = self.herder.config_of(name)?;
        Ok(self.visible(&config, &config))
    }

    pub fn info(self, name: &str) -> Result<Value, Refusal> {
        let configs = self.herder.configs.state();
        let connector = configs.connectors.get(name).ok_or_else(|| Refusal::no_connector(name))?;
        let tasks: Vec<Value> =
            (0..connector.tasks.len()).map(|task| json!({"connector": name, "task": task})).collect();
        let config = self.visible(&connector.config, &connector.config);
        let kind = self.type_of(&connector.config);
        Ok(json!({"name": name, "config": config, "tasks": tasks, "type": kind}))
    }

    pub fn tasks(self, name: &str) -> Result<Value, Refusal> {
        let configs = self.herder.configs.state();
        let connector = configs.connectors.get(name).ok_or_else(|| Refusal::no_connector(name))?;
        let task = |(task, config)| {
            let config = self.visible(&connector.config, config);
            json!({"id": {"connector": name, "task": task}, "config": config})
        };
        Ok(connector.tasks.iter().enumerate().map(task).collect())
    }

    /// With `restart`, the jobs that it applies to are shown as RESTARTING. `None` if the connector has no
    /// status.
    pub fn status(self, name: &str, restart: Option<Restart>) -> Option<Value> {
        let configs = self.herder.configs.state();
        let statuses = self.herder.statuses.state();
        let config = &configs.connectors.get(name)?.config;
        if !statuses.jobs.contains_key(&Job::connector(name)) {
            return None;
        }
        let existing = statuses.of_connector(name).filter(|(job, _)| configs.version_of(job).is_some());
        let mut shown = existing.map(|(job, status)| {
            let restarts =
                restart.is_some_and(|restart| restart.applies_to(job, status.state == State::Failed));
            let state = if restarts { State::Restarting } else { status.state };
            job_status(job, state, status, self.has_warnings)
        });
        // The connector's own status comes before those of its tasks.
        let connector = shown.next()?;
        let tasks: Value = shown.collect();
        Some(json!({"name": name, "connector": connector, "tasks": tasks, "type": self.type_of(config)}))
    }

    pub fn task_status(self, job: &Job) -> Option<Value> {
        let exists = self.herder.configs.state().version_of(job).is_some();
        if !exists {
            return None;
        }
        let statuses = self.herder.statuses.state();
        let status = statuses.jobs.get(job)?;
        Some(job_status(job, status.state, status, self.has_warnings))
    }

    pub fn topics(self, name: &str) -> Value {
        let topics: Vec<String> = match self.herder.statuses.state().topics.get(name) {
            Some(topics) => topics.iter().cloned().collect(),
            None => Vec::new(),
        };
        json!({name: {"topics": topics}})
    }

    /// `config` is the configuration of the connector itself, or of one of its tasks.
    fn visible(self, connector: &Properties, config: &Properties) -> Value {
        match self.rights {
            Rights::Full => json!(config),
            Rights::ReadOnly => json!(mask(self.herder.worker.plugins(), connector, config.clone())),
        }
    }

    fn type_of(self, config: &Properties) -> &'static str {
        connector_type(self.herder.worker.plugins(), config).map_or("unknown", |kind| kind.name())
    }
}

fn job_status(job: &Job, state: State, status: &statuses::Status, has_warnings: bool) -> Value {
    let mut json = json!({"state": state.name(), "worker_id": status.worker_id});
    if let Some(task) = job.task {
        json["id"] = task.into();
    }
    if let Some(trace) = status.trace.as_deref().filter(|trace| !trace.is_empty()) {
        json["trace"] = trace.into();
    }
    if status.version.as_deref() != Some("undefined") {
        json["version"] = json!(status.version);
    }
    if has_warnings {
        json["warnings"] = json!(status.warnings);
        json["progress"] = json!(status.progress);
    }
    json
}
