//! Deletes a version or a subject, softly or permanently.

use klamm_client_core::registry::Registry;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::change::SchemaChange;
use super::describe::{VersionNumber, places, select, versions};
use crate::{CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// Maximum number of versions whose references are checked in advance. The registry checks all of them.
const CHECKED_MAX: usize = 100;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteSchema {
    pub subject: String,
    /// Null for all versions.
    pub version: Option<i32>,
    /// After a soft delete, consumers can still read records with the schema; after a permanent one they cannot.
    #[serde(default)]
    pub permanent: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeletedSchema {
    pub subject: String,
    pub versions: Vec<i32>,
    pub permanent: bool,
}

impl SchemaChange for DeleteSchema {
    type Outcome = DeletedSchema;

    fn command(&self) -> CommandLine {
        let line = CommandLine::new("schema delete").operand(&self.subject);
        line.option("version", self.version).flag("permanent", self.permanent)
    }

    fn run<'a>(&'a self, registry: &'a Registry, mode: Mode) -> LocalBoxFuture<'a, Result<DeletedSchema>> {
        Box::pin(async move {
            let selected = self.select(versions(registry, &self.subject).await?)?;
            for live in selected.iter().filter(|it| !it.deleted).take(CHECKED_MAX) {
                self.check_unreferenced(registry, live.version).await?;
            }
            if !mode.is_dry_run() {
                self.delete(registry, selected.iter().any(|it| !it.deleted)).await?;
            }
            let versions = selected.iter().map(|it| it.version).collect();
            Ok(DeletedSchema { subject: self.subject.clone(), versions, permanent: self.permanent })
        })
    }
}

impl DeleteSchema {
    fn select(&self, mut versions: Vec<VersionNumber>) -> Result<Vec<VersionNumber>> {
        if self.version.is_some() {
            versions = vec![select(&self.subject, &versions, self.version)?];
        }
        versions.retain(|it| self.permanent || !it.deleted);
        if versions.is_empty() {
            let what = if self.version.is_some() { "version" } else { "subject" };
            let fault = Fault::new(FaultKind::Conflict, format!("the {what} is already deleted softly"));
            return Err(fault.with_remedy("To remove it, delete it permanently."));
        }
        Ok(versions)
    }

    async fn check_unreferenced(&self, registry: &Registry, version: i32) -> Result<()> {
        let places = places(registry, &registry.referrers(&self.subject, version).await?).await;
        let Some(place) = places.iter().find(|place| self.version.is_some() || place.subject != self.subject)
        else {
            return Ok(());
        };
        let fault = Fault::new(
            FaultKind::Conflict,
            format!("{place} refers to version {version} of {}", self.subject),
        );
        Err(fault.with_remedy("Delete the schemas that refer to it first."))
    }

    async fn delete(&self, registry: &Registry, is_live: bool) -> Result<()> {
        if is_live {
            registry.delete(&self.subject, self.version, false).await?;
        }
        if !self.permanent {
            return Ok(());
        }
        let deleted = registry.delete(&self.subject, self.version, true).await.map_err(Fault::from);
        deleted.map_err(|fault| if is_live { fault.context("deleted only softly") } else { fault })
    }
}
