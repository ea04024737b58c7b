//! Pauses, resumes, stops, restarts and deletes connectors.

use klamm_http::Method;
use schemars::JsonSchema;
use serde::Deserialize;

use super::change::{ChangedConnector, ConnectorChange};
use super::client::Connect;
use super::secrets::Secrets;
use super::status::{ConnectorState, Status, config};
use crate::{CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// The tasks keep their resources and their partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PauseConnector {
    pub name: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ResumeConnector {
    pub name: String,
}

/// The tasks end, and the configuration stays.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StopConnector {
    pub name: String,
}

/// The offsets stay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteConnector {
    pub name: String,
}

/// By default, restarts the connector and its failed tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RestartConnector {
    pub name: String,
    /// Restarts the connector and all its tasks.
    #[serde(default)]
    pub all: bool,
    /// Restarts only this task.
    pub task: Option<i32>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    Pause,
    Resume,
    Stop,
    Delete,
}

macro_rules! actions {
    ($($change:ty = $action:ident, $command:literal;)*) => {$(
        impl ConnectorChange for $change {
            fn command(&self) -> CommandLine {
                CommandLine::new($command).operand(&self.name)
            }

            fn run<'a>(&'a self, connect: &'a Connect, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedConnector>> {
                act(connect, &self.name, Action::$action, mode)
            }
        }
    )*};
}

actions! {
    PauseConnector = Pause, "connector pause";
    ResumeConnector = Resume, "connector resume";
    StopConnector = Stop, "connector stop";
    DeleteConnector = Delete, "connector delete";
}

fn act<'a>(
    connect: &'a Connect,
    name: &'a str,
    action: Action,
    mode: Mode,
) -> LocalBoxFuture<'a, Result<ChangedConnector>> {
    Box::pin(async move {
        let (path, status, mut outcome) = look_up(connect, name).await?;
        let (method, resource) = match action {
            Action::Pause => (Method::Put, "/pause"),
            Action::Resume => (Method::Put, "/resume"),
            Action::Stop => (Method::Put, "/stop"),
            Action::Delete => (Method::Delete, ""),
        };
        if action == Action::Resume && status.summary.has_failed() {
            outcome.warnings.push("what has failed stays so until the connector is restarted".to_owned());
        }
        if !mode.is_dry_run() {
            connect.change(method, &format!("{path}{resource}"), None).await?;
        }
        Ok(outcome)
    })
}

/// The path and the status of a connector, and the outcome of a change that affects all its tasks.
fn look_up<'a>(
    connect: &'a Connect,
    name: &'a str,
) -> LocalBoxFuture<'a, Result<(String, Status, ChangedConnector)>> {
    Box::pin(async move {
        let (path, info) = connect.find(name).await?;
        let secrets = Secrets::new(Vec::new(), &[&config(&info)]);
        let status = Status::of(name, &info, &Status::fetch(connect, &path).await?, &secrets);
        let outcome = ChangedConnector {
            name: name.to_owned(),
            previous_state: Some(status.summary.state),
            tasks: status.tasks.iter().map(|task| task.id).collect(),
            secrets,
            ..ChangedConnector::default()
        };
        Ok((path, status, outcome))
    })
}

impl RestartConnector {
    /// The tasks to restart, and the requests as paths below that of the connector.
    fn plan(&self, status: &Status) -> Result<(Vec<i32>, Vec<String>)> {
        let name = &self.name;
        let state = status.summary.state;
        if state == ConnectorState::Stopped {
            let fault = Fault::new(FaultKind::Conflict, format_args!("connector {name} is stopped"));
            return Err(fault.with_remedy("Resume it."));
        }
        let tasks = status.tasks.iter().filter(|task| match self.task {
            Some(id) => task.id == id,
            None => self.all || task.state == ConnectorState::Failed,
        });
        let tasks = Vec::from_iter(tasks.map(|task| task.id));
        let only_connector = "restart";
        let only_failed = "restart?includeTasks=true&onlyFailed=true";
        let requests = match self.task {
            Some(_) if self.all => return Err(Fault::invalid("restart one task or all, not both")),
            Some(id) if tasks.is_empty() => {
                let fault = Fault::not_found(format_args!("connector {name} has no task {id}"));
                return Err(fault.with_remedy("`klamm connector describe` shows the tasks."));
            }
            Some(id) => vec![format!("tasks/{id}/restart")],
            None if self.all => vec!["restart?includeTasks=true".to_owned()],
            None if state == ConnectorState::Failed => vec![only_failed.to_owned()],
            None if tasks.is_empty() => vec![only_connector.to_owned()],
            None => vec![only_connector.to_owned(), only_failed.to_owned()],
        };
        Ok((tasks, requests))
    }
}

impl ConnectorChange for RestartConnector {
    fn command(&self) -> CommandLine {
        CommandLine::new("connector restart")
            .operand(&self.name)
            .option("task", self.task)
            .flag("all", self.all)
    }

    fn run<'a>(&'a self, connect: &'a Connect, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedConnector>> {
        Box::pin(async move {
            let (path, status, mut outcome) = look_up(connect, &self.name).await?;
            let (tasks, mut requests) = self.plan(&status)?;
            if tasks.is_empty() && !status.tasks.is_empty() {
                outcome.warnings.push("no task has failed, so the tasks are not restarted".to_owned());
            }
            while !mode.is_dry_run() && !requests.is_empty() {
                let request = requests.remove(0);
                let response = connect.change(Method::Post, &format!("{path}/{request}"), None).await;
                let hide = |fault: Fault| Fault { message: outcome.secrets.hide(&fault.message), ..fault };
                // Workers before Kafka 3.0 ignore the parameters, and respond without a body.
                if response.map_err(hide)?.is_null() && request.contains('?') {
                    requests.extend(tasks.iter().map(|id| format!("tasks/{id}/restart")));
                }
            }
            Ok(ChangedConnector { tasks, ..outcome })
        })
    }
}
