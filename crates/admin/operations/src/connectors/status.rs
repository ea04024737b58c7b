//! The state of a connector and of its tasks.

use klamm_config::Properties;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use super::client::Connect;
use super::secrets::Secrets;
use super::trace::last_error;
use crate::words::words;
use crate::{FaultKind, LocalBoxFuture, Result};

pub const CLASS: &str = "connector.class";

words! {
    ConnectorType {
        Source = "source",
        Sink = "sink",
        /// The worker lacks the class.
        Unknown = "unknown",
    }
}

words! {
    /// The state of a connector or of a task.
    ConnectorState {
        Failed = "failed",
        Restarting = "restarting",
        /// No worker runs it yet.
        Unassigned = "unassigned",
        Running = "running",
        Paused = "paused",
        /// The connector has no tasks until it is resumed.
        Stopped = "stopped",
        /// A state that this version does not know.
        Unknown = "unknown",
    }
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ConnectorSummary {
    pub name: String,
    #[serde(rename = "type")]
    pub kind: ConnectorType,
    pub class: String,
    /// The state of the connector itself, which can be running while its tasks have failed.
    pub state: ConnectorState,
    pub worker: Option<String>,
    pub tasks_running: usize,
    pub tasks_failed: usize,
    pub tasks_total: usize,
    /// The consumer group of a sink, if it was found in this Kafka cluster.
    pub group: Option<String>,
    /// The lag of that group in the topics of the sink.
    pub lag: Option<i64>,
    /// The lag is a lower bound: it lacks partitions without a committed offset or without a leader.
    pub is_lag_partial: bool,
    /// Why the lag is null.
    pub lag_unknown: Option<String>,
    /// The error of the connector, or else that of a task, in one line.
    pub last_error: Option<String>,
    /// The warnings of the connector and its tasks. Java's workers report none.
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ConnectorTask {
    pub id: i32,
    pub state: ConnectorState,
    pub worker: Option<String>,
    /// The deepest cause in the trace, in one line.
    pub last_error: Option<String>,
    pub trace: Option<String>,
}

impl ConnectorSummary {
    /// Whether the connector or one of its tasks has failed.
    pub fn has_failed(&self) -> bool {
        self.state == ConnectorState::Failed || self.tasks_failed > 0
    }
}

/// What a worker reports about one connector.
pub struct Status {
    /// Without lag.
    pub summary: ConnectorSummary,
    pub trace: Option<String>,
    pub tasks: Vec<ConnectorTask>,
    pub progress: Vec<String>,
}

impl Status {
    /// Asks for the status at the path of a connector. A new connector has none.
    pub fn fetch<'a>(connect: &'a Connect, path: &'a str) -> LocalBoxFuture<'a, Result<Value>> {
        Box::pin(async move {
            match connect.get(&format!("{path}/status?warnings=true")).await {
                Err(fault) if fault.kind == FaultKind::NotFound => Ok(Value::Null),
                result => result,
            }
        })
    }

    /// `info` and `status` are the responses about the connector and about its status.
    pub fn of(name: &str, info: &Value, status: &Value, secrets: &Secrets) -> Status {
        let own = instance(&status["connector"], secrets);
        let mut tasks = Vec::from_iter(items(&status["tasks"]).iter().map(|task| instance(task, secrets)));
        // A task has a status only when a worker has started it.
        for id in items(&info["tasks"]).iter().map(|task| number(&task["task"])) {
            if tasks.iter().all(|task| task.id != id) {
                tasks.push(ConnectorTask { id, ..instance(&Value::Null, secrets) });
            }
        }
        tasks.sort_by_key(|task| task.id);
        let with_state = |state| tasks.iter().filter(move |task| task.state == state);
        let last_error = std::iter::once(&own)
            .chain(with_state(ConnectorState::Failed))
            .chain(&tasks)
            .find_map(|instance| instance.last_error.clone());
        let summary = ConnectorSummary {
            name: name.to_owned(),
            kind: text(&info["type"]).parse().unwrap_or(ConnectorType::Unknown),
            class: text(&info["config"][CLASS]).trim().to_owned(),
            state: own.state,
            worker: own.worker.clone(),
            tasks_running: with_state(ConnectorState::Running).count(),
            tasks_failed: with_state(ConnectorState::Failed).count(),
            tasks_total: tasks.len(),
            group: None,
            lag: None,
            is_lag_partial: false,
            lag_unknown: None,
            last_error,
            warnings: warnings(status, secrets),
        };
        Status { summary, trace: own.trace, tasks, progress: progress(status, secrets) }
    }
}

/// Tasks often have the same warning, which is listed once.
fn warnings(status: &Value, secrets: &Secrets) -> Vec<String> {
    let jobs = std::iter::once(&status["connector"]).chain(items(&status["tasks"]));
    let mut warnings = Vec::new();
    for warning in jobs.flat_map(|job| items(&job["warnings"])) {
        let warning = secrets.hide(text(warning));
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    warnings
}

/// If there are several tasks, each line of one begins with its number.
fn progress(status: &Value, secrets: &Secrets) -> Vec<String> {
    let tasks = items(&status["tasks"]);
    let mut lines = Vec::new();
    for job in std::iter::once(&status["connector"]).chain(tasks) {
        let id = job["id"].as_i64().filter(|_| tasks.len() > 1);
        let label = id.map(|id| format!("task {id}: ")).unwrap_or_default();
        for line in items(&job["progress"]) {
            lines.push(format!("{label}{}", secrets.hide(text(line))));
        }
    }
    lines
}

fn instance(status: &Value, secrets: &Secrets) -> ConnectorTask {
    let trace = status["trace"].as_str().filter(|trace| !trace.is_empty()).map(|trace| secrets.hide(trace));
    let state = |word: &str| word.parse().unwrap_or(ConnectorState::Unknown);
    ConnectorTask {
        id: number(&status["id"]),
        state: status["state"].as_str().map_or(ConnectorState::Unassigned, state),
        worker: status["worker_id"].as_str().map(str::to_owned),
        last_error: trace.as_deref().and_then(last_error),
        trace,
    }
}

/// The configuration in the response about a connector, with its secrets.
pub fn config(info: &Value) -> Properties {
    let mut config = Properties::new();
    for (name, value) in info["config"].as_object().into_iter().flatten() {
        config.extend(value.as_str().map(|value| (name.clone(), value.to_owned())));
    }
    config
}

pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn number(value: &Value) -> i32 {
    value.as_i64().and_then(|number| i32::try_from(number).ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn tasks_without_a_status_are_counted_and_failures_come_first() {
        let info = json!({"type": "sink", "tasks": [{"task": 0}, {"task": 1}, {"task": 2}]});
        let status = json!({"connector": {"state": "RUNNING"}, "tasks": [
            {"id": 2, "state": "FAILED", "trace": "no table"}, {"id": 0, "state": "RUNNING", "trace": "an outage"},
        ]});
        let Status { summary, tasks, .. } = Status::of("a", &info, &status, &Secrets::default());
        assert_eq!((summary.tasks_running, summary.tasks_failed, summary.tasks_total), (1, 1, 3));
        assert_eq!(
            (summary.last_error.as_deref(), tasks[1].state),
            (Some("no table"), ConnectorState::Unassigned)
        );
        let new = Status::of("a", &info, &Value::Null, &Secrets::default());
        assert_eq!(new.summary.state, ConnectorState::Unassigned);
    }
}
