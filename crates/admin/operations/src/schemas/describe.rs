//! One subject, its versions, and their differences.

use std::fmt;

use klamm_client_core::registry::{Registry, SchemaText, SubjectVersion};
use schemars::JsonSchema;
use serde::Serialize;

use super::diff::{DiffLine, diff};
use super::readable::readable;
use super::terms::{Compatibility, SchemaFormat, SchemaReference, optional, topic_of};
use crate::{Fault, Result};

/// Maximum number of referring schemas whose subjects are looked up.
const REFERRERS_MAX: usize = 20;

#[derive(Debug, Serialize, JsonSchema)]
pub struct Subject {
    pub name: String,
    /// The topic that the name stands for. It need not exist.
    pub topic: Option<String>,
    pub compatibility: Compatibility,
    /// The subject has no level of its own.
    pub inherits_compatibility: bool,
    /// Such as `READWRITE`, `READONLY` or `IMPORT`. Null if the registry does not tell.
    pub mode: Option<String>,
    /// The versions, from the oldest to the latest.
    pub versions: Vec<VersionNumber>,
    /// The version that was asked for.
    pub schema: SchemaVersion,
}

#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
pub struct VersionNumber {
    pub version: i32,
    /// Deleted softly: consumers can still read its records.
    pub deleted: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct SchemaVersion {
    pub version: i32,
    pub id: i32,
    pub format: SchemaFormat,
    /// The text of the schema, with line breaks.
    pub text: String,
    pub references: Vec<SchemaReference>,
    /// Number of schemas that refer to this version.
    pub referrer_count: usize,
    /// The versions of the first 20 of them, as far as the caller may read them.
    pub referenced_by: Vec<VersionPlace>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct VersionPlace {
    pub subject: String,
    pub version: i32,
}

impl fmt::Display for VersionPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} version {}", self.subject, self.version)
    }
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct SchemaDiff {
    pub from: i32,
    pub to: i32,
    /// Empty if text and references are equal.
    pub lines: Vec<DiffLine>,
}

/// Describes a subject and one of its versions, by default the latest.
///
/// # Errors
/// The subject or the version does not exist, or the registry refuses a request or cannot be reached.
pub async fn describe(registry: &Registry, name: &str, version: Option<i32>) -> Result<Subject> {
    let versions = versions(registry, name).await?;
    let stored = registry.stored_version(name, select(name, &versions, version)?.version).await?;
    let (level, own_level, mode, schema) = tokio::join!(
        registry.level(Some(name)),
        registry.own_level(name),
        registry.mode(Some(name)),
        view(registry, stored)
    );
    Ok(Subject {
        name: name.to_owned(),
        topic: topic_of(name),
        compatibility: level?.parse()?,
        inherits_compatibility: own_level?.is_none(),
        mode: mode.ok(),
        versions,
        schema: schema?,
    })
}

/// Compares two versions. By default, `to` is the latest version, and `from` the one before `to`.
///
/// # Errors
/// The faults of [`describe`].
pub async fn compare(
    registry: &Registry,
    name: &str,
    from: Option<i32>,
    to: Option<i32>,
) -> Result<SchemaDiff> {
    let versions = versions(registry, name).await?;
    let to = select(name, &versions, to)?.version;
    let earlier = &versions[..versions.partition_point(|it| it.version < to)];
    let from = match from {
        Some(_) => select(name, &versions, from)?.version,
        None => {
            latest(earlier)
                .ok_or_else(|| Fault::not_found(format!("subject {name} has no version before {to}")))?
                .version
        }
    };
    let (old, new) =
        tokio::try_join!(registry.stored_version(name, from), registry.stored_version(name, to))?;
    Ok(SchemaDiff { from, to, lines: differences(&old.schema, &new.schema) })
}

pub fn differences(old: &SchemaText, new: &SchemaText) -> Vec<DiffLine> {
    let text = |schema: &SchemaText| {
        let references = schema
            .references
            .iter()
            .map(|it| format!("\n// reference {}", SchemaReference::from(it.clone())));
        readable(schema) + &references.collect::<String>()
    };
    diff(&text(old), &text(new))
}

pub async fn versions(registry: &Registry, name: &str) -> Result<Vec<VersionNumber>> {
    let (stored, live) = tokio::join!(registry.stored_versions(name), registry.versions(name));
    let mut stored =
        optional(stored)?.ok_or_else(|| Fault::not_found(format!("there is no subject {name}")))?;
    let live = optional(live)?.unwrap_or_default();
    stored.sort();
    Ok(stored
        .into_iter()
        .map(|version| VersionNumber { version, deleted: !live.contains(&version) })
        .collect())
}

pub fn select(name: &str, versions: &[VersionNumber], wanted: Option<i32>) -> Result<VersionNumber> {
    let found =
        wanted.map_or(latest(versions), |wanted| versions.iter().copied().find(|it| it.version == wanted));
    let number = wanted.map(|number| format!(" {number}")).unwrap_or_default();
    found.ok_or_else(|| Fault::not_found(format!("subject {name} has no version{number}")))
}

/// A deleted version only if all are deleted.
fn latest(versions: &[VersionNumber]) -> Option<VersionNumber> {
    versions.iter().copied().max_by_key(|it| (!it.deleted, it.version))
}

async fn view(registry: &Registry, stored: SubjectVersion) -> Result<SchemaVersion> {
    let SubjectVersion { subject, version, id, schema } = stored;
    let referrers = optional(registry.referrers(&subject, version).await)?.unwrap_or_default();
    Ok(SchemaVersion {
        version,
        id,
        format: schema.format.into(),
        text: readable(&schema),
        references: schema.references.into_iter().map(Into::into).collect(),
        referrer_count: referrers.len(),
        referenced_by: places(registry, &referrers).await,
    })
}

/// The versions that have these schema ids, as far as the caller may read them.
pub async fn places(registry: &Registry, ids: &[i32]) -> Vec<VersionPlace> {
    let mut places = Vec::new();
    for id in ids.iter().take(REFERRERS_MAX) {
        let found = registry.versions_of(*id).await.unwrap_or_default();
        places.extend(found.into_iter().map(|(subject, version)| VersionPlace { subject, version }));
    }
    places
}
