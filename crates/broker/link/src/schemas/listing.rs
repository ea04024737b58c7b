//! Reads the versions of all subjects, with as few requests as the registry allows.
//!
//! | Registry | `/schemas` |
//! |---|---|
//! | Confluent | has pages of at most 1,000 versions; only newer releases say which are deleted |
//! | Karapace | has no pages, and includes deleted versions only *without* `deleted=true` |
//! | Redpanda | is missing, so each subject is read by itself |
//! | Apicurio | is missing, or has only the texts of the schemas, so the same applies |

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::percent::encode_segment;

use super::copy::SchemaCopy;
use super::hidden::{self, Hidden};
use super::rest::{SourceRegistry, find, is_apicurio, malformed, pages, unusable};
use super::version::{DEFAULT_CONTEXT, Version, Versions, context_of, number};
use crate::fault::Fault;

const VERSIONS_PER_PAGE: usize = 1_000;
/// The lengths at which Apicurio cuts off its lists without saying so.
const APICURIO_SUBJECTS_MAX: usize = 1_000;
const APICURIO_VERSIONS_MAX: usize = 500;

/// At least the latest version of each subject, and all that differ from the copy in their existence or deletion.
pub async fn read(
    registry: &dyn SourceRegistry,
    subjects: &[String],
    copy: &SchemaCopy,
) -> Result<Versions, Fault> {
    let listed = if is_apicurio(registry) { None } else { list(registry, subjects).await? };
    if listed.is_none() && subjects.len() == APICURIO_SUBJECTS_MAX {
        let cause =
            "it lists exactly 1000 subjects, which is the default limit of Apicurio, so some may be missing";
        return Err(unusable("/subjects", cause));
    }
    let mut versions = listed.unwrap_or_default();
    resolve_deletions(registry, &mut versions, copy).await?;
    let found: BTreeSet<String> = versions.keys().map(|(subject, _)| subject.clone()).collect();
    let mut hidden = Hidden::new();
    for subject in subjects {
        if !found.contains(subject) {
            versions.extend(read_subject(registry, subject, copy, &mut hidden).await?);
        }
    }
    hidden::read(registry, hidden, copy, &mut versions).await?;
    Ok(versions)
}

/// Reads `/schemas`. A version that is in the lists with and without `deleted=true` is not deleted.
async fn list(registry: &dyn SourceRegistry, subjects: &[String]) -> Result<Option<Versions>, Fault> {
    // A registry without contexts takes this prefix literally.
    let has_contexts = subjects.iter().any(|subject| context_of(subject) != DEFAULT_CONTEXT);
    let path = format!("/schemas?aliases=true{}", if has_contexts { "&subjectPrefix=%3A%2A%3A" } else { "" });
    let with_deleted = format!("{path}&deleted=true");
    let Some(mut versions) = pages(registry, &with_deleted, VERSIONS_PER_PAGE, Version::read).await? else {
        return Ok(None);
    };
    if versions.values().any(|version| version.is_deleted.is_none()) {
        let others = pages(registry, &path, VERSIONS_PER_PAGE, Version::read).await?;
        for (place, version) in others.ok_or_else(|| malformed(&path))? {
            versions.entry(place).and_modify(|both| both.is_deleted = Some(false)).or_insert(version);
        }
    }
    Ok(Some(versions))
}

/// A version in only one list is deleted, or was registered between the two. Its subject tells which.
async fn resolve_deletions(
    registry: &dyn SourceRegistry,
    versions: &mut Versions,
    copy: &SchemaCopy,
) -> Result<(), Fault> {
    let mut live = BTreeMap::new();
    for (place @ (subject, number), version) in versions {
        if version.is_deleted.is_some() {
            continue;
        }
        if copy.is_deleted(place) != Some(true) && !live.contains_key(subject) {
            live.insert(subject, numbers(registry, subject, false).await?);
        }
        version.is_deleted = Some(!live.get(subject).is_some_and(|live| live.contains(number)));
    }
    Ok(())
}

/// The latest version is always read, because it shows whether the subject is still the copied one. Adds to `hidden` what
/// the copy needs, and the registry does not return.
async fn read_subject(
    registry: &dyn SourceRegistry,
    subject: &str,
    copy: &SchemaCopy,
    hidden: &mut Hidden,
) -> Result<Versions, Fault> {
    let mut all = numbers(registry, subject, true).await?;
    let live = numbers(registry, subject, false).await?;
    all.extend(&live);
    let mut versions = Versions::new();
    for number in &all {
        let place = (subject.to_owned(), *number);
        let is_deleted = !live.contains(number);
        let is_copied = copy.is_deleted(&place) == Some(is_deleted);
        if is_copied && Some(number) != all.last() {
            continue;
        }
        let path = format!("/subjects/{}/versions/{number}?deleted=true", encode_segment(subject));
        let Some(mut body) = find(registry, &path).await? else {
            // It may also have been deleted permanently in the meantime.
            if !is_copied && numbers(registry, subject, true).await?.contains(number) {
                hidden.insert(place, is_deleted);
            }
            continue;
        };
        // The response may name the subject without its context.
        body.as_object_mut().ok_or_else(|| malformed(&path))?.insert("subject".to_owned(), subject.into());
        let (_, mut version) = Version::read(body).ok_or_else(|| malformed(&path))?;
        version.is_deleted = Some(is_deleted);
        versions.insert(place, version);
    }
    Ok(versions)
}

/// The numbers of a subject's versions.
async fn numbers(
    registry: &dyn SourceRegistry,
    subject: &str,
    with_deleted: bool,
) -> Result<BTreeSet<i32>, Fault> {
    let versions = format!("/subjects/{}/versions", encode_segment(subject));
    let path = format!("{versions}?deleted={with_deleted}");
    let Some(body) = find(registry, &path).await? else { return Ok(BTreeSet::new()) };
    let numbers =
        body.as_array().and_then(|items| items.iter().map(number).collect::<Option<BTreeSet<i32>>>());
    let numbers = numbers.ok_or_else(|| malformed(&path))?;
    if numbers.len() == APICURIO_VERSIONS_MAX {
        let latest = find(registry, &format!("{versions}/latest")).await?;
        if latest.and_then(|latest| number(&latest["version"])) > numbers.last().copied() {
            return Err(unusable(&path, "the list ends after 500 versions, and the subject has more"));
        }
    }
    Ok(numbers)
}
