//! Decides how much a poll reads.
//!
//! Listing all schemas is expensive, and they rarely change. So a poll begins with an *outline*: the names of the
//! subjects, and the highest id of each context. While that stays the same, the source has assigned no id that the copy
//! lacks. A registry that does not name its highest id is listed in each poll.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::percent::{encode, encode_segment};

use super::copy::SchemaCopy;
use super::listing;
use super::plan::Snapshot;
use super::record::{Config, read_config};
use super::rest::{self, SourceRegistry, find, is_apicurio, malformed};
use super::version::{DEFAULT_CONTEXT, Versions, context_of, number, prefix_of};
use crate::fault::Fault;

/// Number of configs of known subjects that one listing reads again. Each needs a request.
const CONFIGS_PER_LISTING: usize = 200;
/// The config of this context applies to all contexts.
const ALL_CONTEXTS: &str = ":.__GLOBAL:";

/// What a poll reads at least.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    /// The outline; if it has changed, the same as [`Depth::Versions`].
    Outline,
    /// All versions, the configs of new subjects, and the next ones of the other configs.
    Versions,
    /// All versions and all configs.
    Everything,
}

/// It assumes that each snapshot is copied. After a fault, polls must continue with a new one.
#[derive(Debug, Default)]
pub struct Poller {
    /// For each context, a subject and an id from the last listing. The highest id comes only with a schema.
    probes: BTreeMap<String, (String, i32)>,
    /// The outline before the last listing.
    outline: Option<Outline>,
    /// Whether that listing is known to have all ids of the outline.
    is_complete: bool,
    /// The scope after which the next listing reads configs.
    last_config: String,
}

#[derive(Debug, PartialEq, Eq)]
struct Outline {
    subjects: Vec<String>,
    highest_ids: BTreeMap<String, Option<i32>>,
}

impl Poller {
    /// Returns `None` if the outline has not changed.
    ///
    /// # Errors
    /// The registry cannot be read.
    pub async fn poll(
        &mut self,
        registry: &dyn SourceRegistry,
        copy: &SchemaCopy,
        depth: Depth,
    ) -> Result<Option<Snapshot>, Fault> {
        let outline = self.read_outline(registry).await?;
        let is_same = self.outline.as_ref() == Some(&outline);
        if depth == Depth::Outline && is_same && self.is_complete {
            return Ok(None);
        }
        let versions = listing::read(registry, &outline.subjects, copy).await?;
        let scopes = self.next_scopes(&outline.subjects, &versions, copy, depth);
        let configs = read_configs(registry, scopes).await?;
        self.probes = probes_of(&versions);
        // A registry may count an id before it lists the schema. If a second listing lacks it too, it was removed.
        let is_listed =
            |context: &String, id: i32| self.probes.get(context).is_some_and(|probe| probe.1 >= id);
        self.is_complete = outline
            .highest_ids
            .iter()
            .all(|(context, id)| id.is_some_and(|id| is_same || is_listed(context, id)));
        let mut highest_ids = BTreeMap::new();
        for context in self.probes.keys() {
            highest_ids.extend(self.highest_id(registry, context).await?.map(|id| (context.clone(), id)));
        }
        self.outline = Some(outline);
        Ok(Some(Snapshot { versions, configs, highest_ids }))
    }

    async fn read_outline(&self, registry: &dyn SourceRegistry) -> Result<Outline, Fault> {
        let subjects = rest::subjects(registry).await?;
        let contexts: BTreeSet<String> =
            subjects.iter().map(|subject| context_of(subject).to_owned()).collect();
        let mut highest_ids = BTreeMap::new();
        for context in contexts {
            let id = self.highest_id(registry, &context).await?;
            highest_ids.insert(context, id);
        }
        Ok(Outline { subjects, highest_ids })
    }

    async fn highest_id(&self, registry: &dyn SourceRegistry, context: &str) -> Result<Option<i32>, Fault> {
        let Some((subject, id)) = self.probes.get(context) else { return Ok(None) };
        let path = format!("/schemas/ids/{id}?fetchMaxId=true&subject={}", encode(subject));
        let highest = find(registry, &path).await?.and_then(|body| number(&body["maxId"]));
        // A lower number is a placeholder of a registry that does not count.
        Ok(highest.filter(|highest| highest >= id))
    }

    /// The subjects and contexts whose configs are read now. The empty name stands for the registry.
    fn next_scopes(
        &mut self,
        listed: &[String],
        versions: &Versions,
        copy: &SchemaCopy,
        depth: Depth,
    ) -> BTreeSet<String> {
        // Karapace also lists the subjects that have only a config.
        let subjects = versions.keys().map(|(subject, _)| subject).chain(listed);
        let aliases = versions.values().flat_map(|version| &version.aliases);
        let names: BTreeSet<&String> = subjects.chain(aliases).chain(copy.configs.keys()).collect();
        let is_new = |name: &&String| !copy.has_subject(name) && !copy.configs.contains_key(*name);
        let (new, known): (Vec<&String>, Vec<&String>) = names.into_iter().partition(is_new);

        let (earlier, later) = known.split_at(known.partition_point(|name| **name <= self.last_config));
        let count = if depth == Depth::Everything { known.len() } else { CONFIGS_PER_LISTING };
        let again: Vec<&String> = later.iter().chain(earlier).take(count).copied().collect();
        self.last_config = again.last().map_or_else(String::new, |name| (*name).clone());

        let mut scopes: BTreeSet<String> =
            versions.keys().map(|(name, _)| prefix_of(context_of(name))).collect();
        if scopes.iter().any(|prefix| !prefix.is_empty()) {
            scopes.insert(ALL_CONTEXTS.to_owned());
        }
        scopes.insert(prefix_of(DEFAULT_CONTEXT));
        scopes.extend(new.into_iter().chain(again).cloned());
        scopes
    }
}

/// The version with the highest id in each context.
fn probes_of(versions: &Versions) -> BTreeMap<String, (String, i32)> {
    let mut probes = BTreeMap::<String, (String, i32)>::new();
    for ((subject, _), version) in versions {
        if probes.get(context_of(subject)).is_none_or(|(_, id)| *id < version.id) {
            probes.insert(context_of(subject).to_owned(), (subject.clone(), version.id));
        }
    }
    probes
}

async fn read_configs(
    registry: &dyn SourceRegistry,
    scopes: BTreeSet<String>,
) -> Result<BTreeMap<String, Option<Config>>, Fault> {
    let mut configs = BTreeMap::new();
    for scope in scopes {
        let path = if scope.is_empty() {
            "/config".to_owned()
        } else {
            format!("/config/{}", encode_segment(&scope))
        };
        let body = find(registry, &path).await?;
        let config = body.map(|body| read_config(body).ok_or_else(|| malformed(&path))).transpose()?;
        let config = config.filter(|config| !config.is_empty() && !is_placeholder(registry, &scope, config));
        configs.insert(scope, config);
    }
    Ok(configs)
}

/// Apicurio reports the level `NONE` for a subject that follows the registry's level. In the copy, that would turn off
/// the subject's checks.
fn is_placeholder(registry: &dyn SourceRegistry, scope: &str, config: &Config) -> bool {
    is_apicurio(registry)
        && !scope.is_empty()
        && config.get("compatibilityLevel").is_some_and(|level| level == "NONE")
}
