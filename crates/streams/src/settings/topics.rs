//! The settings with which internal topics are created (Kafka: `InternalTopicConfig` and its subclasses).

use klamm_base::SortedMap;
use klamm_streams_task::plan::TopicKind;

use super::given::{Given, invalid};
use crate::error::Result;

#[derive(Clone, Debug)]
pub struct InternalTopics {
    /// -1: the default of the brokers.
    pub replication_factor: i16,
    /// Unclaimed changelogs whose state the user has given up.
    pub abandoned: Vec<String>,
    /// The settings with the prefix `topic.`.
    given: Vec<(String, String)>,
    additional_retention_ms: i64,
}

pub fn is_internal(kind: TopicKind) -> bool {
    kind != TopicKind::External
}

impl InternalTopics {
    pub(super) fn of(given: &mut Given<'_>) -> Result<InternalTopics> {
        const FACTOR: &str = "replication.factor";
        const RETENTION: &str = "windowstore.changelog.additional.retention.ms";
        let replication_factor = given.number(FACTOR, -1, -1..=i16::MAX)?;
        if replication_factor == 0 {
            return Err(invalid(FACTOR, "0", "a positive number, or -1 for the default of the brokers"));
        }
        let abandoned =
            given.text("abandoned.changelog.topics").into_iter().flat_map(|names| names.split(','));
        Ok(InternalTopics {
            replication_factor,
            abandoned: abandoned.map(|name| name.trim().to_owned()).collect(),
            given: given.with_prefix("topic."),
            additional_retention_ms: given.number(RETENTION, 86_400_000, 0..=i64::MAX)?,
        })
    }

    /// Those of [`InternalTopics::settings`] that come from `topic.*`.
    pub fn given_settings(&self, kind: TopicKind) -> Vec<(String, String)> {
        self.settings(kind).into_iter().filter(|setting| self.given.contains(setting)).collect()
    }

    /// Sorted by name. `topic.*` replaces the defaults, but not what a window or a join needs.
    pub fn settings(&self, kind: TopicKind) -> Vec<(String, String)> {
        let defaults: &[(&str, &str)] = match kind {
            TopicKind::Repartition { .. } => {
                &[("cleanup.policy", "delete"), ("retention.ms", "-1"), ("segment.bytes", "52428800")]
            }
            TopicKind::Changelog { retention_ms: Some(_), .. } => &[("cleanup.policy", "compact,delete")],
            TopicKind::Changelog { .. } | TopicKind::External => &[("cleanup.policy", "compact")],
        };
        let mut all = SortedMap::new();
        let mut set = |name: &str, value: &str| drop(all.insert(name.to_owned(), value.to_owned()));
        set("message.timestamp.type", "CreateTime");
        defaults.iter().for_each(|(name, value)| set(name, value));
        self.given.iter().for_each(|(name, value)| set(name, value));
        if let TopicKind::Changelog { compact: false, .. } = kind {
            set("cleanup.policy", "delete");
        }
        if let TopicKind::Changelog { retention_ms: Some(retention_ms), .. } = kind {
            set("retention.ms", &retention_ms.saturating_add(self.additional_retention_ms).to_string());
        }
        all.into_iter().collect()
    }
}
