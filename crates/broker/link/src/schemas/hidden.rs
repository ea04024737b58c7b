//! Reads the versions that a registry lists, but returns only by their ids.
//!
//! Apicurio does so with a subject whose versions are all soft-deleted. Records can still have these ids.

use std::collections::{BTreeMap, BTreeSet};

use super::copy::SchemaCopy;
use super::rest::{SourceRegistry, find, malformed, unusable};
use super::version::{Place, Version, Versions, number};
use crate::fault::Fault;

/// Number of ids after the highest known one that a search tries.
const LATER_IDS: i32 = 100;
/// Maximum number of ids that a search tries. Each needs a request.
const SEARCHED_IDS_MAX: usize = 20_000;

/// Versions that a registry has not returned, and whether each is deleted.
pub type Hidden = BTreeMap<Place, bool>;

/// Adds the `hidden` versions to `versions`.
pub async fn read(
    registry: &dyn SourceRegistry,
    hidden: Hidden,
    copy: &SchemaCopy,
    versions: &mut Versions,
) -> Result<(), Fault> {
    let unknown: BTreeSet<&Place> =
        hidden.keys().filter(|place| !copy.versions.contains_key(place)).collect();
    let found = search(registry, unknown, copy, versions).await?;
    for (place, is_deleted) in hidden {
        let id = found.get(&place).copied().or_else(|| Some(copy.versions.get(&place)?.id));
        let mut version = read_by_id(registry, &place, id.ok_or_else(|| unreadable(&place))?).await?;
        version.is_deleted = Some(is_deleted);
        versions.insert(place, version);
    }
    Ok(())
}

/// Asks for the versions of one id after another, until it has the ids of the `wanted` ones.
async fn search(
    registry: &dyn SourceRegistry,
    wanted: BTreeSet<&Place>,
    copy: &SchemaCopy,
    versions: &Versions,
) -> Result<BTreeMap<Place, i32>, Fault> {
    let mut found = BTreeMap::new();
    if wanted.is_empty() {
        return Ok(found);
    }
    let copied = copy.versions.values().map(|copied| copied.id);
    let known: BTreeSet<i32> = versions.values().map(|version| version.id).chain(copied).collect();
    let last = known.last().map_or(LATER_IDS, |highest| highest.saturating_add(LATER_IDS));
    // Subjects seldom share a schema, so the known ids come last.
    let others = (1..=last).filter(|id| !known.contains(id));
    for id in others.chain(known.iter().copied()).take(SEARCHED_IDS_MAX) {
        let places = places_of(registry, id).await?;
        found.extend(places.into_iter().filter(|place| wanted.contains(place)).map(|place| (place, id)));
        if found.len() == wanted.len() {
            break;
        }
    }
    Ok(found)
}

async fn places_of(registry: &dyn SourceRegistry, id: i32) -> Result<Vec<Place>, Fault> {
    let path = format!("/schemas/ids/{id}/versions?deleted=true");
    let Some(body) = find(registry, &path).await? else { return Ok(Vec::new()) };
    let items = body.as_array().ok_or_else(|| malformed(&path))?.iter();
    let places = items.map(|item| Some((item["subject"].as_str()?.to_owned(), number(&item["version"])?)));
    places.collect::<Option<_>>().ok_or_else(|| malformed(&path))
}

async fn read_by_id(registry: &dyn SourceRegistry, place: &Place, id: i32) -> Result<Version, Fault> {
    let path = format!("/schemas/ids/{id}");
    let mut body = find(registry, &path).await?.ok_or_else(|| unreadable(place))?;
    let fields = body.as_object_mut().ok_or_else(|| malformed(&path))?;
    fields.insert("subject".to_owned(), place.0.as_str().into());
    fields.insert("version".to_owned(), place.1.into());
    fields.insert("id".to_owned(), id.into());
    Version::read(body).map(|(_, version)| version).ok_or_else(|| malformed(&path))
}

fn unreadable((subject, number): &Place) -> Fault {
    let cause = format!(
        "it lists version {number} of the subject {subject}, but does not return it; restore that version, or delete it \
         permanently if no record has its id"
    );
    unusable("/subjects", &cause)
}
