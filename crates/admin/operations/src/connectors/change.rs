//! Changes of connectors.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use super::client::Connect;
use super::secrets::Secrets;
use super::status::ConnectorState;
use crate::{Changed, CommandLine, LocalBoxFuture, Mode, Result};

/// Like [`Change`](crate::Change), for a Connect cluster. A dry run does not check the right to make the change.
pub trait ConnectorChange {
    /// Hides the secrets that can be recognised without a worker.
    fn command(&self) -> CommandLine;

    /// Also hides the settings that the worker has declared as passwords.
    fn command_after(&self, _outcome: &ChangedConnector) -> CommandLine {
        self.command()
    }

    /// # Errors
    /// The change is invalid, or the workers refuse it or cannot be reached.
    fn run<'a>(&'a self, connect: &'a Connect, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedConnector>>;
}

/// A change that a worker has accepted. The connector and its tasks follow it a moment later.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct ChangedConnector {
    pub name: String,
    /// Null for a new connector.
    pub previous_state: Option<ConnectorState>,
    pub settings: Vec<ChangedSetting>,
    pub offsets: Vec<ChangedOffset>,
    /// The tasks that are paused, resumed, stopped, restarted or deleted.
    pub tasks: Vec<i32>,
    pub warnings: Vec<String>,
    #[serde(skip)]
    pub(super) secrets: Secrets,
}

/// Secrets are `[hidden]`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "ChangedConnectorSetting")]
pub struct ChangedSetting {
    pub name: String,
    pub old: Option<String>,
    pub new: Option<String>,
}

/// The connector's class defines these objects. Null is no offset.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "ChangedConnectorOffset")]
pub struct ChangedOffset {
    pub partition: Value,
    pub old: Value,
    pub new: Value,
}

/// Runs a change, and adds its command to the outcome.
///
/// # Errors
/// The faults of [`ConnectorChange::run`].
pub fn perform<'a>(
    change: &'a dyn ConnectorChange,
    connect: &'a Connect,
    mode: Mode,
) -> LocalBoxFuture<'a, Result<Changed<ChangedConnector>>> {
    Box::pin(async move {
        let mut outcome = change.run(connect, mode).await?;
        let command = change.command_after(&outcome).option("connect-url", [connect.urls()]).to_string();
        outcome.secrets = Secrets::default();
        Ok(Changed { dry_run: mode.is_dry_run(), command, outcome })
    })
}
