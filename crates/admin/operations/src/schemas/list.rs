//! The subjects of a registry.

use std::collections::BTreeMap;

use klamm_client_core::registry::{Registry, SubjectVersion};
use klamm_client_core::runtime::concurrent::join_all;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::terms::{Compatibility, SchemaFormat, topic_of};
use crate::Result;
use crate::page::{Page, Search, natural};
use crate::words::Word;

/// Maximum number of concurrent requests for compatibility levels, which no resource lists.
const REQUESTS_MAX: usize = 10;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SubjectSummary {
    pub name: String,
    /// All versions are deleted softly. Format, version and id are then null.
    pub deleted: bool,
    pub format: Option<SchemaFormat>,
    pub latest_version: Option<i32>,
    /// The schema id of the latest version.
    pub id: Option<i32>,
    /// Null if the subject inherits its level.
    pub compatibility: Option<Compatibility>,
    /// The topic that the name stands for. It need not exist.
    pub topic: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct SubjectList {
    /// Number of subjects that match, on all pages.
    pub total: usize,
    pub items: Vec<SubjectSummary>,
    /// The level of subjects without one of their own.
    pub default_compatibility: Compatibility,
}

crate::list_query! {
    /// The search covers names, formats and the ids of the latest versions.
    pub struct SubjectQuery sorted by SubjectSort {
        /// Also lists subjects that were deleted softly.
        pub deleted: bool,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SubjectSort {
    #[default]
    Name,
    Format,
    LatestVersion,
    Id,
}

/// All subjects that the caller may read, without their levels, for [`list`].
///
/// # Errors
/// The registry refuses a request or cannot be reached.
pub async fn all(registry: &Registry) -> Result<Vec<SubjectSummary>> {
    let (names, latest) = tokio::try_join!(registry.stored_subjects(), registry.latest_versions())?;
    let latest: BTreeMap<&str, &SubjectVersion> = latest.iter().map(|it| (it.subject.as_str(), it)).collect();
    let mut all: Vec<_> =
        names.iter().map(|name| summary(name, latest.get(name.as_str()).copied())).collect();
    all.sort_by(|a, b| natural(&a.name, &b.name));
    Ok(all)
}

fn summary(name: &str, latest: Option<&SubjectVersion>) -> SubjectSummary {
    SubjectSummary {
        name: name.to_owned(),
        deleted: latest.is_none(),
        format: latest.map(|it| it.schema.format.into()),
        latest_version: latest.map(|it| it.version),
        id: latest.map(|it| it.id),
        compatibility: None,
        topic: topic_of(name),
    }
}

/// Makes one request for each subject on the page.
///
/// # Errors
/// The registry refuses a request or cannot be reached.
pub async fn list(registry: &Registry, all: &[SubjectSummary], query: &SubjectQuery) -> Result<SubjectList> {
    let Page { total, mut items } = page(all, query);
    for subjects in items.chunks_mut(REQUESTS_MAX) {
        let levels =
            join_all(subjects.iter().map(|subject| registry.own_level(&subject.name)).collect()).await;
        for (subject, level) in subjects.iter_mut().zip(levels) {
            subject.compatibility = level?.map(|name| name.parse()).transpose()?;
        }
    }
    Ok(SubjectList { total, items, default_compatibility: registry.level(None).await?.parse()? })
}

fn page(all: &[SubjectSummary], query: &SubjectQuery) -> Page<SubjectSummary> {
    let search = Search::new(&query.search);
    let id = query.search.trim().parse::<i32>().ok();
    let found = all.iter().filter(|it| query.deleted || !it.deleted).filter(|it| {
        search.matches(&[&it.name, it.format.map_or("", Word::word)]) || (id.is_some() && it.id == id)
    });
    let page = query.window().page(found, |a, b| match query.sort {
        SubjectSort::Name => natural(&a.name, &b.name),
        SubjectSort::Format => a.format.cmp(&b.format),
        SubjectSort::LatestVersion => a.latest_version.cmp(&b.latest_version),
        SubjectSort::Id => a.id.cmp(&b.id),
    });
    page.map(SubjectSummary::clone)
}
