//! A connector whose settings a command has chosen. The command can run again, and then continues with the same connector.

use klamm_config::Properties;
use serde::Serialize;

use super::change::ConnectorChange;
use super::client::Connect;
use super::configure::CreateConnector;
use super::control::{RestartConnector, ResumeConnector};
use super::offsets::{AlterOffsets, OffsetEdit};
use super::secrets::Secrets;
use super::status::{ConnectorState, ConnectorSummary, Status, config};
use crate::{Fault, FaultKind, Mode, Result};

pub type Pairs<'a> = &'a [(&'a str, &'a str)];

/// One connector, in the form of a file for `klamm connector create`.
#[derive(Clone, Serialize)]
pub struct PlannedConnector {
    pub name: String,
    pub config: Properties,
}

impl PlannedConnector {
    pub fn without_secrets(&self) -> PlannedConnector {
        let secrets = Secrets::new(Vec::new(), &[&self.config]);
        let shown =
            self.config.iter().map(|(name, value)| (secrets.without_salts(name), secrets.shown(name, value)));
        PlannedConnector { name: self.name.clone(), config: shown.collect() }
    }

    /// It begins stopped, because a deleted connector of its name may have left offsets.
    pub(super) fn creation(&self) -> CreateConnector {
        let initial_state = Some(ConnectorState::Stopped);
        CreateConnector { name: self.name.clone(), config: self.config.clone(), initial_state }
    }

    /// Fails if a connector of this name has other settings.
    pub(super) async fn exists(&self, connect: &Connect) -> Result<bool> {
        let mut stored = match connect.find(&self.name).await {
            Err(fault) if fault.kind == FaultKind::NotFound => return Ok(false),
            found => config(&found?.1),
        };
        stored.remove("name");
        let mut names = stored.keys().chain(self.config.keys());
        let Some(name) = names.find(|name| stored.get(*name) != self.config.get(*name)) else {
            return Ok(true);
        };
        let name = Secrets::new(Vec::new(), &[&stored, &self.config]).without_salts(name);
        let fault = Fault::new(
            FaultKind::Conflict,
            format_args!("connector {} exists with another {name}", self.name),
        );
        Err(fault.with_remedy("Choose another --name, or change the connector with `klamm connector set`."))
    }

    async fn status(&self, connect: &Connect) -> Result<Status> {
        let (path, info) = connect.find(&self.name).await?;
        let status = Status::fetch(connect, &path).await?;
        Ok(Status::of(&self.name, &info, &status, &Secrets::new(Vec::new(), &[&self.config])))
    }

    /// `is_new` says that it has not run yet, unless it is running now.
    pub(super) async fn run(&self, connect: &Connect, is_new: bool) -> Result<()> {
        let name = || self.name.clone();
        let summary = self.status(connect).await?.summary;
        if summary.has_failed() {
            RestartConnector { name: name(), all: false, task: None }.run(connect, Mode::Apply).await?;
        }
        let is_stopped = summary.tasks_total == 0
            && matches!(summary.state, ConnectorState::Stopped | ConnectorState::Unassigned);
        // The sink's offsets in the target outlast those of its group.
        if is_new && is_stopped {
            AlterOffsets { name: name(), edit: OffsetEdit::Reset }.run(connect, Mode::Apply).await?;
        }
        ResumeConnector { name: name() }.run(connect, Mode::Apply).await.map(drop)
    }

    /// Fails if the connector has.
    pub(super) async fn summary(&self, connect: &Connect) -> Result<ConnectorSummary> {
        let Status { summary, trace, tasks, .. } = self.status(connect).await?;
        if !summary.has_failed() {
            return Ok(summary);
        }
        // The summary has only the beginning, and the remedy is at the end.
        let failed = tasks.into_iter().filter(|task| task.state == ConnectorState::Failed);
        let trace = trace.into_iter().chain(failed.filter_map(|task| task.trace)).next().unwrap_or_default();
        let cause = trace.lines().next().unwrap_or_default();
        let fault = Fault::invalid(format_args!("connector {} has failed: {cause}", self.name));
        Err(fault.with_remedy("Remove the cause, and run this command again."))
    }

    /// Its warnings, and why it does not work. Fails if the connector has.
    pub(super) async fn warnings(&self, connect: &Connect) -> Result<Vec<String>> {
        let name = &self.name;
        let ConnectorSummary { mut warnings, last_error, state, .. } = self.summary(connect).await?;
        warnings.extend(last_error.map(|error| format!("Connector {name} tries again after: {error}")));
        if matches!(state, ConnectorState::Paused | ConnectorState::Stopped) {
            warnings.push(format!("Connector {name} waits for `klamm connector resume {name}`"));
        }
        Ok(warnings)
    }
}

pub fn add(config: &mut Properties, pairs: Pairs<'_>) {
    config.extend(pairs.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())));
}
