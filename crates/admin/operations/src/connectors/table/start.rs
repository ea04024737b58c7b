//! Creates the sink. A second run continues an interrupted one.

use klamm_client_core::Cluster;

use super::super::change::ConnectorChange;
use super::super::client::Connect;
use super::super::lag::same_cluster;
use super::super::status::ConnectorState;
use super::settings::TableSink;
use crate::{Fault, FaultKind, LocalBoxFuture, Mode, Result};

impl TableSink {
    /// Lets a worker check the settings, and then starts the sink. Returns the worker's warnings.
    ///
    /// # Errors
    /// The settings are invalid, a connector of this name has others, or the workers or the brokers cannot be reached.
    pub fn start<'a>(
        &'a self,
        connect: &'a Connect,
        cluster: &'a Cluster,
        mode: Mode,
    ) -> LocalBoxFuture<'a, Result<Vec<String>>> {
        Box::pin(async move {
            same_cluster(connect, Ok(cluster)).await?;
            let exists = self.connector.exists(connect).await?;
            let creation = self.connector.creation();
            let warnings = if exists {
                creation.validate(connect).await?
            } else {
                creation.run(connect, mode).await?.warnings
            };
            if !mode.is_dry_run() {
                self.connector.run(connect, !exists).await?;
            }
            Ok(warnings)
        })
    }

    /// Returns the warnings of the sink if all its tasks are running.
    ///
    /// # Errors
    /// [`FaultKind::Unavailable`] while they start, and while no worker can be reached. Another kind if a task has an error.
    pub fn check_running<'a>(&'a self, connect: &'a Connect) -> LocalBoxFuture<'a, Result<Vec<String>>> {
        Box::pin(async move {
            let name = &self.connector.name;
            let summary = self.connector.summary(connect).await?;
            let has_tasks = summary.state == ConnectorState::Running && summary.tasks_total > 0;
            if has_tasks && summary.tasks_running == summary.tasks_total {
                return Ok(summary.warnings);
            }
            let fault = match summary.last_error {
                Some(error) => Fault::invalid(format_args!("connector {name} tries again after: {error}")),
                None => Fault::new(
                    FaultKind::Unavailable,
                    format_args!("the tasks of connector {name} do not run yet"),
                ),
            };
            Err(fault.with_remedy(format!("Follow it with `klamm connector describe {name}`.")))
        })
    }
}
