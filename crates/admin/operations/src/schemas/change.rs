//! Changes of a registry.

use klamm_client_core::registry::Registry;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Changed, CommandLine, LocalBoxFuture, Mode, Result};

/// Like [`Change`](crate::Change), for a registry. A registry has no dry runs, so these do not check the caller's rights.
pub trait SchemaChange {
    type Outcome: Serialize + JsonSchema;

    fn command(&self) -> CommandLine;

    /// # Errors
    /// The change is invalid, or the registry refuses it or cannot be reached.
    fn run<'a>(&'a self, registry: &'a Registry, mode: Mode) -> LocalBoxFuture<'a, Result<Self::Outcome>>;
}

/// Runs a change, and adds its command to the outcome.
///
/// # Errors
/// The faults of [`SchemaChange::run`].
pub async fn perform<C: SchemaChange>(
    change: &C,
    registry: &Registry,
    mode: Mode,
) -> Result<Changed<C::Outcome>> {
    let outcome = change.run(registry, mode).await?;
    Ok(Changed {
        dry_run: mode.is_dry_run(),
        command: change.command().option("registry", [registry.urls()]).to_string(),
        outcome,
    })
}
