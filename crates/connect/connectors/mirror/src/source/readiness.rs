//! Decides which partitions get a task: only those whose copies exist with the intended settings.
//!
//! The others keep their offsets, and are copied from there when the cause is gone.

use std::collections::BTreeMap;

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
    /// The topics whose copies may have other settings than intended.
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

#[cfg(test)]
mod tests {
    use super::*;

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
