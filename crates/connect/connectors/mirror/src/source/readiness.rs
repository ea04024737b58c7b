//! Decides which partitions get a task: only those whose copies exist with the intended settings.
//!
//! The others keep their offsets, and are copied from there when the cause is gone.
//!
//! | A comparison of settings finds | The topic is copied already | It is not |
//! |---|---|---|
//! | the intended ones, or corrects them | goes on | begins |
//! | that only settings of Klamm are missing | goes on with a warning | begins with a warning |
//! | others, and cannot correct them | waits | waits |
//! | nothing, because it has failed | goes on with a warning | waits |
//! | no original or no copy | goes on | waits |

use std::collections::BTreeMap;

/// The number of partitions of each topic.
pub type PartitionCounts = BTreeMap<String, i32>;

/// For some originals, why their copies are not as intended, with the remedy.
pub type Refusals = BTreeMap<String, String>;

/// The result of comparing and correcting the settings of one copy. A text has the cause and the remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Comparison {
    Equal,
    /// Only settings `klamm.*` could not be set, and the target may not know them.
    LacksOwn(String),
    Differs(String),
    Failed(String),
    /// A broker does not know the original or the copy: it is new, or has been deleted.
    Missing,
}

/// What the comparisons so far mean for one topic.
enum Standing {
    Confirmed,
    /// It is copied with this warning.
    Doubted(String),
    Waits(String),
}

/// What is known about the copies. All keys are names of originals.
#[derive(Default)]
pub struct Readiness {
    /// Whether a copy needs a comparison of its settings.
    syncs_configs: bool,
    pub originals: PartitionCounts,
    /// The partitions that exist in the target cluster.
    copies: PartitionCounts,
    /// The topics whose copies or new partitions could not be created.
    pub not_created: Refusals,
    standings: BTreeMap<String, Standing>,
}

impl Readiness {
    pub fn new(syncs_configs: bool) -> Readiness {
        Readiness { syncs_configs, ..Readiness::default() }
    }

    /// Takes the copies that exist now. Earlier comparisons say nothing about those for which `is_new` holds.
    pub fn set_copies(&mut self, copies: PartitionCounts, is_new: impl Fn(&str) -> bool) {
        self.standings.retain(|topic, _| copies.contains_key(topic) && !is_new(topic));
        self.copies = copies;
    }

    /// The topics that have a copy.
    pub fn with_copies(&self) -> Vec<String> {
        self.copies.keys().cloned().collect()
    }

    /// Those of them that have no comparison yet, or whose last one has left a warning.
    pub fn unconfirmed(&self) -> Vec<String> {
        let mut topics = self.with_copies();
        topics.retain(|topic| !matches!(self.standings.get(topic), Some(Standing::Confirmed)));
        topics
    }

    pub fn apply(&mut self, topic: String, comparison: Comparison) {
        let standing = match comparison {
            Comparison::Equal => Standing::Confirmed,
            Comparison::LacksOwn(reason) => Standing::Doubted(reason),
            Comparison::Failed(reason) if self.has_intended_settings(&topic) => Standing::Doubted(reason),
            Comparison::Failed(reason) | Comparison::Differs(reason) => Standing::Waits(reason),
            Comparison::Missing if self.standings.contains_key(&topic) => return,
            Comparison::Missing => Standing::Waits(
                "a broker does not know the topic or its copy, so their settings are not compared yet"
                    .to_owned(),
            ),
        };
        self.standings.insert(topic, standing);
    }

    fn has_intended_settings(&self, topic: &str) -> bool {
        matches!(self.standings.get(topic), Some(Standing::Confirmed | Standing::Doubted(_)))
    }

    pub fn ready(&self) -> PartitionCounts {
        let mut ready = PartitionCounts::new();
        for (topic, &count) in &self.originals {
            if let Some(&copy_count) = self.copies.get(topic)
                && (!self.syncs_configs || self.has_intended_settings(topic))
            {
                ready.insert(topic.clone(), count.min(copy_count));
            }
        }
        ready
    }

    /// The originals of which some or all partitions wait.
    pub fn waiting(&self) -> Refusals {
        let mut waiting = self.not_created.clone();
        for (topic, standing) in &self.standings {
            if let Standing::Waits(reason) = standing {
                waiting.insert(topic.clone(), reason.clone());
            }
        }
        waiting.retain(|topic, _| self.originals.contains_key(topic));
        waiting
    }

    /// For each topic that is copied with a warning, its reason.
    pub fn doubts(&self) -> Vec<&str> {
        let mut reasons = Vec::new();
        for standing in self.standings.values() {
            if let Standing::Doubted(reason) = standing {
                reasons.push(reason.as_str());
            }
        }
        reasons
    }
}

#[cfg(test)]
mod tests {
    use super::Comparison::*;
    use super::*;

    fn counts(all: &[(&str, i32)]) -> PartitionCounts {
        all.iter().map(|(topic, count)| (topic.to_string(), *count)).collect()
    }

    fn after(comparisons: &[Comparison]) -> Readiness {
        let mut readiness = Readiness { originals: counts(&[("t", 1)]), ..Readiness::new(true) };
        readiness.set_copies(counts(&[("t", 1)]), |_| true);
        for comparison in comparisons {
            readiness.apply("t".to_owned(), comparison.clone());
        }
        readiness
    }

    #[test]
    fn a_failed_comparison_stops_only_a_topic_without_a_good_one() {
        let failed = || Failed(String::new());
        let differs = || Differs(String::new());
        // The numbers of topics that are ready, that wait, and that are copied with a warning.
        for (comparisons, expected) in [
            (vec![failed()], [0, 1, 0]),
            (vec![Missing], [0, 1, 0]),
            (vec![Equal, differs()], [0, 1, 0]),
            (vec![Equal, differs(), failed(), Missing], [0, 1, 0]),
            (vec![Equal, failed(), failed()], [1, 0, 1]),
            (vec![LacksOwn(String::new())], [1, 0, 1]),
            (vec![Equal, Missing], [1, 0, 0]),
            (vec![differs(), Equal], [1, 0, 0]),
        ] {
            let readiness = after(&comparisons);
            let found = [readiness.ready().len(), readiness.waiting().len(), readiness.doubts().len()];
            assert_eq!(found, expected, "{comparisons:?}");
        }
    }

    #[test]
    fn a_copy_that_was_created_again_needs_another_comparison() {
        let mut readiness = after(&[Equal]);
        for (is_new, ready) in [(false, 1), (true, 0)] {
            readiness.set_copies(counts(&[("t", 1)]), |_| is_new);
            assert_eq!([readiness.ready().len(), readiness.unconfirmed().len()], [ready, 1 - ready]);
        }
    }

    #[test]
    fn only_partitions_with_a_copy_are_ready() {
        let readiness = Readiness {
            originals: counts(&[("good", 2), ("grown", 3), ("missing", 1)]),
            copies: counts(&[("good", 5), ("grown", 1)]),
            not_created: ["grown", "missing", "deleted"]
                .map(|topic| (topic.to_owned(), String::new()))
                .into(),
            ..Readiness::new(false)
        };
        assert_eq!(readiness.ready(), counts(&[("good", 2), ("grown", 1)]));
        assert_eq!(Vec::from_iter(readiness.waiting().into_keys()), ["grown", "missing"]);
    }
}
