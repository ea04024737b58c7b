//! A tiered topic with its partitions and settings, for the checks of tiered storage.

use klamm_client_core::admin::configs::ResourceType;
use klamm_client_core::{ClientFault, Connection};
use klamm_config::Properties;
use klamm_operations::configs::REMOTE_STORAGE_ENABLE;
use klamm_wire::metadata::MetadataResponsePartition;

use super::requests;

/// The name of the checks.
pub const NAME: &str = "tiered storage";
const KEYS: [&str; 10] = [
    REMOTE_STORAGE_ENABLE,
    "remote.log.copy.disable",
    "remote.copy.lag.ms",
    "remote.copy.lag.bytes",
    "local.retention.ms",
    "local.retention.bytes",
    "retention.ms",
    "retention.bytes",
    "cleanup.policy",
    "segment.bytes",
];
/// Maximum number of topics in a request for settings.
const TOPICS_MAX: usize = 1000;
/// Maximum number of names in the evidence of a check.
const NAMES_MAX: usize = 3;

pub struct TieredTopic {
    pub name: String,
    pub partitions: Vec<MetadataResponsePartition>,
    pub settings: Properties,
}

impl TieredTopic {
    /// The topic `only` if it is tiered, or all tiered ones; and the number of topics whose settings were refused.
    pub async fn load(
        connection: &Connection,
        only: Option<&str>,
    ) -> Result<(Vec<TieredTopic>, usize), ClientFault> {
        let all = match only {
            Some(_) => requests::metadata(connection, only).await?.topics,
            None => requests::all_topics(connection).await?,
        };
        let usable = all.into_iter().filter(|topic| topic.error_code == 0 && !topic.is_internal);
        let usable = Vec::from_iter(usable.filter_map(|topic| Some((topic.name?, topic.partitions))));
        let mut tiered = Vec::new();
        let mut refused = 0;
        for some in usable.chunks(TOPICS_MAX) {
            let names = Vec::from_iter(some.iter().map(|(name, _)| name.clone()));
            let mut found = requests::configs_of_each(connection, ResourceType::Topic, names, &KEYS).await?;
            refused += some.len().saturating_sub(found.len());
            tiered.extend(some.iter().filter_map(|(name, partitions)| {
                let settings = found.remove(name).filter(|it| is_true(it, REMOTE_STORAGE_ENABLE))?;
                Some(TieredTopic { name: name.clone(), partitions: partitions.clone(), settings })
            }));
        }
        Ok((tiered, refused))
    }

    pub fn copies(&self) -> bool {
        !is_true(&self.settings, "remote.log.copy.disable")
    }

    /// The limit on the brokers' disks, in the `unit` `ms` or `bytes`; negative if there is none.
    pub fn local_retention(&self, unit: &str) -> i64 {
        let local = number(&self.settings, &format!("local.retention.{unit}"));
        local.filter(|limit| *limit != -2).unwrap_or_else(|| self.retention(unit))
    }

    fn retention(&self, unit: &str) -> i64 {
        number(&self.settings, &format!("retention.{unit}")).unwrap_or(-1)
    }

    pub fn keeps_all_locally(&self) -> bool {
        ["ms", "bytes"].into_iter().all(|unit| self.local_retention(unit) == self.retention(unit))
    }
}

pub fn is_true(settings: &Properties, name: &str) -> bool {
    settings.get(name).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

pub fn number(settings: &Properties, name: &str) -> Option<i64> {
    settings.get(name)?.trim().parse().ok()
}

/// The first names, and the number of the others; `None` without any.
pub fn named(mut names: impl Iterator<Item = String>) -> Option<String> {
    let first = Vec::from_iter(names.by_ref().take(NAMES_MAX)).join(", ");
    match names.count() {
        0 => Some(first).filter(|text| !text.is_empty()),
        others => Some(format!("{first} and {others} more")),
    }
}

/// The topic `t` with settings that are separated by spaces.
#[cfg(test)]
pub fn example(settings: &str) -> TieredTopic {
    let settings = klamm_config::parse_properties(settings.replace(' ', "\n").as_bytes()).unwrap();
    TieredTopic { name: "t".to_owned(), partitions: Vec::new(), settings }
}
