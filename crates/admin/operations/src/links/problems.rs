//! The faults of a link in groups, so that one cause in 1,000 partitions is one entry.

use std::collections::{BTreeMap, BTreeSet};

use klamm_wire::link::LinkFault;
use schemars::JsonSchema;
use serde::Serialize;

use super::names::some_of;
use super::observed::Observed;
use super::remedy;
use crate::cluster::words::counted;
use crate::{Fault, FaultKind};

/// Faults that differ only in their topic, partition or offset.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct LinkProblem {
    /// Such as `unreachable`, `login`, `denied`, `diverged` or `overtaken`.
    pub kind: String,
    /// What is affected, such as `orders-0 and 11 other partitions`. Null if it is the whole link.
    pub subject: Option<String>,
    /// The cause of the first fault.
    pub cause: String,
    /// It covers all topics.
    pub remedy: String,
    pub topics: BTreeSet<String>,
    /// Number of partitions; 0 for faults of whole topics or of the link.
    pub partitions: usize,
}

impl LinkProblem {
    /// The subject and the cause.
    pub fn in_words(&self) -> String {
        self.subject
            .as_ref()
            .map_or_else(|| self.cause.clone(), |subject| format!("{subject}: {}", self.cause))
    }
}

/// A fault with its topic, which is empty for the whole link, and its partition.
pub(super) type Placed<'a> = (&'a str, Option<i32>, &'a LinkFault);

pub(super) fn of_link(observed: &Observed) -> Vec<LinkProblem> {
    let of_rounds = observed.rounds.iter().flat_map(|rounds| &rounds.faults).map(|fault| ("", None, fault));
    let of_topics = observed.sources.values().map(|topic| (topic.name.as_str(), None, &topic.fault));
    let partitions = observed.partitions.values().flat_map(BTreeMap::values);
    let of_partitions = partitions.map(|it| (it.topic.as_str(), Some(it.index), &it.fault));
    grouped(&mut of_rounds.chain(of_topics).chain(of_partitions))
}

/// The groups are in the order of their first faults.
pub(super) fn grouped<'a>(faults: &mut dyn Iterator<Item = Placed<'a>>) -> Vec<LinkProblem> {
    let mut places = BTreeMap::new();
    let mut groups = Vec::<Vec<Placed<'a>>>::new();
    for placed @ (topic, _, fault) in faults.filter(|(_, _, fault)| !fault.is_none()) {
        let place = *places.entry((&fault.kind, pattern(&fault.cause, topic))).or_insert(groups.len());
        groups.resize_with(groups.len().max(place + 1), Vec::new);
        groups[place].push(placed);
    }
    groups.iter().map(|group| problem(group)).collect()
}

/// The words of a cause without numbers, and without the names of the topic and its partitions.
fn pattern<'a>(cause: &'a str, topic: &str) -> Vec<&'a str> {
    let is_particular = |word: &str| {
        let word = word.trim_end_matches([',', ';', ':']);
        word.strip_prefix(topic).unwrap_or(word).bytes().all(|byte| byte.is_ascii_digit() || byte == b'-')
    };
    cause.split(' ').filter(|word| !is_particular(word)).collect()
}

fn problem(group: &[Placed<'_>]) -> LinkProblem {
    let (topic, partition, fault) = group[0];
    let topics: BTreeSet<String> =
        group.iter().filter(|it| !it.0.is_empty()).map(|it| it.0.to_owned()).collect();
    let partitions = group.iter().filter(|it| it.1.is_some()).count();
    let subject = (!topic.is_empty()).then(|| subject(topic, partition, &topics, partitions));
    let remedy = remedy::for_all(fault, topic, &topics);
    LinkProblem { kind: fault.kind.clone(), subject, cause: fault.cause.clone(), remedy, topics, partitions }
}

/// `topic` and `partition` are the place of the first fault.
fn subject(topic: &str, partition: Option<i32>, topics: &BTreeSet<String>, partitions: usize) -> String {
    let names = some_of(&Vec::from_iter(topics));
    let others = counted(partitions.saturating_sub(1), "other partition");
    match (partition, topics.len()) {
        (None, 1) => format!("topic {topic}"),
        (None, _) => format!("topics {names}"),
        (Some(index), _) if partitions == 1 => format!("{topic}-{index}"),
        (Some(index), 1) => format!("{topic}-{index} and {others}"),
        (Some(index), _) => format!("{topic}-{index} and {others} of {names}"),
    }
}

/// Refuses a change with the causes and the remedies of all these problems.
pub(super) fn refusal<'a>(kind: FaultKind, problems: impl Iterator<Item = &'a LinkProblem>) -> Fault {
    let (causes, mut remedies): (Vec<_>, Vec<_>) =
        problems.map(|it| (it.in_words(), it.remedy.as_str())).unzip();
    remedies.dedup();
    Fault::new(kind, causes.join("; ")).with_remedy(remedies.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_that_differ_in_their_place_are_one_problem() {
        let fault =
            |kind: &str, cause: &str| LinkFault { kind: kind.into(), cause: cause.into(), remedy: "".into() };
        let faults = [
            ("a", Some(0), fault("diverged", "the copy ends at offset 5")),
            ("a", Some(1), fault("unreachable", "cannot read from one:9092")),
            ("a", Some(2), fault("unreachable", "cannot read from two:9092")),
            ("b", Some(0), fault("diverged", "the copy ends at offset 17")),
            ("b", Some(1), LinkFault::default()),
            ("c", None, fault("denied", "no Read on c at the source")),
            ("d", None, fault("denied", "no Read on d at the source")),
        ];
        let problems = grouped(&mut faults.iter().map(|(topic, index, fault)| (*topic, *index, fault)));
        let expected = [
            "a-0 and 1 other partition of a, b: the copy ends at offset 5",
            "a-1: cannot read from one:9092",
            "a-2: cannot read from two:9092",
            "topics c, d: no Read on c at the source",
        ];
        assert_eq!(Vec::from_iter(problems.iter().map(LinkProblem::in_words)), expected);
    }
}
