//! Decides which partitions get a task: only those whose copies exist, and are not known to lose records.
//!
//! The others keep their offsets, and are copied from there when the cause is gone.

use std::collections::BTreeMap;

use super::selection::TopicConfig;

/// The number of partitions of each topic.
pub type PartitionCounts = BTreeMap<String, i32>;

/// For some originals, why their copies are not as intended, with the remedy.
pub type Refusals = BTreeMap<String, String>;

/// What is known about the copies. All keys are names of originals.
#[derive(Default)]
pub struct Readiness {
    pub originals: PartitionCounts,
    /// The partitions that exist in the target cluster.
    pub copies: PartitionCounts,
    /// The topics whose copies or new partitions could not be created.
    pub not_created: Refusals,
    /// The topics whose copies have settings that lose records, and could not be corrected.
    pub misconfigured: Refusals,
}

impl Readiness {
    pub fn ready(&self) -> PartitionCounts {
        let mut ready = PartitionCounts::new();
        for (topic, &count) in &self.originals {
            if let Some(&copy_count) = self.copies.get(topic)
                && !self.misconfigured.contains_key(topic)
            {
                ready.insert(topic.clone(), count.min(copy_count));
            }
        }
        ready
    }

    /// The originals of which some or all partitions wait.
    pub fn waiting(&self) -> Refusals {
        let mut waiting = self.misconfigured.clone();
        waiting.extend(self.not_created.clone());
        waiting.retain(|topic, _| self.originals.contains_key(topic));
        waiting
    }
}

/// Whether the setting `name` lets a copy remove records that its original keeps.
pub fn loses_records(name: &str, original: &[TopicConfig], copy: &[TopicConfig]) -> bool {
    let has_policy =
        |configs: &[TopicConfig], policy: &str| value(configs, "cleanup.policy").contains(policy);
    // A negative number is no limit.
    let limit = |configs: &[TopicConfig]| value(configs, name).parse::<u64>().unwrap_or(u64::MAX);
    match name {
        "cleanup.policy" => ["compact", "delete"]
            .into_iter()
            .any(|policy| has_policy(copy, policy) && !has_policy(original, policy)),
        "retention.ms" | "retention.bytes" => has_policy(copy, "delete") && limit(copy) < limit(original),
        _ => false,
    }
}

fn value<'a>(configs: &'a [TopicConfig], name: &str) -> &'a str {
    let config = configs.iter().find(|config| config.name == name);
    config.and_then(|config| config.value.as_deref()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_further_policy_or_a_shorter_retention_loses_records() {
        for (name, original, copy, loses) in [
            ("cleanup.policy", "compact", "delete", true),
            ("cleanup.policy", "compact,delete", "delete,compact", false),
            ("retention.ms", "-1", "5", true),
            ("retention.ms", "5", "5", false),
            ("retention.bytes", "5", "-1", false),
            ("segment.bytes", "9", "5", false),
        ] {
            let configs = |given: &str| {
                [(name, given), ("cleanup.policy", "delete")].map(|(name, text)| TopicConfig {
                    name: name.to_owned(),
                    value: Some(text.to_owned()),
                    ..TopicConfig::default()
                })
            };
            assert_eq!(loses_records(name, &configs(original), &configs(copy)), loses, "{name}={copy}");
        }
    }

    #[test]
    fn only_partitions_with_an_intended_copy_are_ready() {
        let counts = |all: &[(&str, i32)]| -> PartitionCounts {
            all.iter().map(|(topic, count)| (topic.to_string(), *count)).collect()
        };
        let refusals = |all: [&str; 2]| Refusals::from(all.map(|topic| (topic.to_owned(), String::new())));
        let readiness = Readiness {
            originals: counts(&[("good", 2), ("grown", 3), ("missing", 1), ("other", 1)]),
            copies: counts(&[("good", 5), ("grown", 1), ("other", 1)]),
            not_created: refusals(["grown", "missing"]),
            misconfigured: refusals(["other", "deleted"]),
        };
        assert_eq!(readiness.ready(), counts(&[("good", 2), ("grown", 1)]));
        assert_eq!(Vec::from_iter(readiness.waiting().into_keys()), ["grown", "missing", "other"]);
    }
}
