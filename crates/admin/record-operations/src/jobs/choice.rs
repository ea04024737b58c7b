//! Chooses jobs by their place and their content, whether they are unfinished or dead.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use klamm_client_core::TopicPartition;
use klamm_operations::groups::jobs::Queue;
use klamm_operations::{CommandLine, Fault, Result};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::content::encode::Encoding;
use crate::content::schemas::Schemas;
use crate::read::matcher::Matcher;
use crate::selection::Selection;

/// A job is chosen if it meets all conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct JobChoice {
    /// Default: all topics of the group.
    pub topic: Option<String>,
    /// Such as `0,2,5-7`. Default: all.
    pub partitions: Option<String>,
    /// Such as `17,20-25`. The other conditions must leave one partition.
    pub offsets: Option<String>,
    /// Only jobs with exactly this key.
    pub key: Option<String>,
    #[serde(default)]
    pub key_encoding: Encoding,
    /// Only jobs that match this filter, such as `value.customer=7`.
    pub filter: Option<String>,
}

impl JobChoice {
    pub(crate) fn reads_records(&self) -> bool {
        self.key.is_some() || self.filter.is_some()
    }

    pub(crate) fn add_to(&self, command: CommandLine) -> CommandLine {
        let encoding = Some(self.key_encoding).filter(|encoding| *encoding != Encoding::Text);
        command
            .option("topic", &self.topic)
            .option("partition", &self.partitions)
            .option("offset", &self.offsets)
            .option("key", &self.key)
            .option("key-encoding", encoding.map(Encoding::name))
            .option("filter", &self.filter)
    }
}

/// A [`JobChoice`] that was checked against a group.
pub(crate) struct Chooser {
    /// The chosen partitions of the group.
    pub partitions: BTreeSet<TopicPartition>,
    /// No topic or partition was named.
    has_all_partitions: bool,
    reads_records: bool,
    pub offsets: Option<Vec<RangeInclusive<i64>>>,
    pub matcher: Matcher,
}

impl Chooser {
    /// # Errors
    /// A condition is invalid or empty, or names a partition that the group does not have.
    pub fn new(choice: &JobChoice, queue: &Queue, schemas: Schemas) -> Result<Chooser> {
        // An empty variable in a script must not choose all jobs.
        if choice.filter.as_ref().is_some_and(|filter| filter.trim().is_empty()) {
            return Err(Fault::invalid("the filter is empty"));
        }
        let partitions = chosen_partitions(choice, queue)?;
        let offsets = choice.offsets.as_deref().map(|text| ranges(text, "offsets")).transpose()?;
        if offsets.is_some() && partitions.len() != 1 {
            let message = format!("offsets belong to one partition, but {} are chosen", partitions.len());
            return Err(Fault::invalid(message).with_remedy("Name the topic and the partition."));
        }
        let JobChoice { key, key_encoding, filter, .. } = choice.clone();
        let matcher =
            Matcher::new(&Selection { key, key_encoding, filter, ..Selection::default() }, schemas)?;
        let has_all_partitions = choice.topic.is_none() && choice.partitions.is_none() && offsets.is_none();
        Ok(Chooser {
            partitions,
            has_all_partitions,
            reads_records: choice.reads_records(),
            offsets,
            matcher,
        })
    }

    /// Whether no condition is set.
    pub fn has_everything(&self) -> bool {
        self.has_all_partitions && !self.reads_records
    }

    pub fn has_place(&self, id: &TopicPartition, offset: i64) -> bool {
        (self.has_all_partitions || self.partitions.contains(id))
            && self.offsets.as_ref().is_none_or(|ranges| ranges.iter().any(|range| range.contains(&offset)))
    }

    /// # Errors
    /// The filter has lacked a schema, so it may have chosen the wrong jobs.
    pub fn check_decoded(&self) -> Result<()> {
        match self.matcher.undecoded.get() {
            Some(note) => Err(Fault::invalid(note).context("cannot read the fields for the filter")),
            None => Ok(()),
        }
    }
}

fn chosen_partitions(choice: &JobChoice, queue: &Queue) -> Result<BTreeSet<TopicPartition>> {
    let group = &queue.group.id;
    let absent = |what: String| {
        Fault::not_found(format!("group {group} does not read {what}"))
            .with_remedy("`klamm group describe` shows its partitions.")
    };
    let mut partitions = queue.partitions();
    if let Some(topic) = &choice.topic {
        partitions.retain(|id| *id.topic == *topic.trim());
        if partitions.is_empty() {
            return Err(absent(format!("topic {topic}")));
        }
    }
    if let Some(text) = &choice.partitions {
        let ranges = ranges(text, "partitions")?;
        let exists = |index: i64| partitions.iter().any(|id| i64::from(id.partition) == index);
        if let Some(range) = ranges.iter().find(|range| !exists(*range.end())) {
            return Err(absent(format!("partition {}", range.end())));
        }
        partitions.retain(|id| ranges.iter().any(|range| range.contains(&id.partition.into())));
    }
    Ok(partitions)
}

/// Reads a list such as `0,2,5-7`, which must not be empty.
fn ranges(text: &str, what: &str) -> Result<Vec<RangeInclusive<i64>>> {
    let range = |item: &str| {
        let (first, last) = item.split_once('-').unwrap_or((item, item));
        let range = first.trim().parse().ok()?..=last.trim().parse().ok()?;
        Some(range).filter(|range| !range.is_empty())
    };
    let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
    let ranges: Option<Vec<_>> = items.map(range).collect();
    ranges.filter(|ranges| !ranges.is_empty()).ok_or_else(|| {
        Fault::invalid(format!("`{text}` is not a list of {what}")).with_remedy("Write it like this: 0,2,5-7")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_have_numbers_and_ranges() {
        assert_eq!(ranges(" 7, 0 - 2,", "offsets").unwrap(), [7..=7, 0..=2]);
        assert!(["", " ,", "-1", "3-2", "1 2", "x"].iter().all(|text| ranges(text, "offsets").is_err()));
    }
}
