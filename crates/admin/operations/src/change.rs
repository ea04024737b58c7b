//! Changes of a cluster, and their dry runs.

use klamm_client_core::Cluster;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{CommandLine, LocalBoxFuture, Result};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Checks the change as far as the cluster allows, and describes its effect. Changes nothing.
    DryRun,
    Apply,
}

impl Mode {
    pub fn is_dry_run(self) -> bool {
        self == Mode::DryRun
    }
}

/// A change that a user has asked for.
pub trait Change {
    /// What has changed, or would change.
    type Outcome: Serialize + JsonSchema;

    /// The command that makes the same change. It contains no secrets.
    fn command(&self) -> CommandLine;

    /// # Errors
    /// The change is invalid, or the cluster refuses it or cannot be reached.
    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Self::Outcome>>;
}

/// The result of a change.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "Changed{T}")]
pub struct Changed<T> {
    /// If true, nothing has changed, and `outcome` describes what would.
    pub dry_run: bool,
    /// The command that makes the same change in the same cluster, quoted for a POSIX shell.
    pub command: String,
    pub outcome: T,
}

/// Runs a change, and adds its command to the outcome.
///
/// # Errors
/// The faults of [`Change::run`].
pub async fn perform<C: Change>(change: &C, cluster: &Cluster, mode: Mode) -> Result<Changed<C::Outcome>> {
    let outcome = change.run(cluster, mode).await?;
    Ok(Changed { dry_run: mode.is_dry_run(), command: change.command().for_cluster(cluster), outcome })
}
