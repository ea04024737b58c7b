//! What an operator has to keep in mind about a link, although nothing has a fault.

use klamm_wire::link::{LinkDefinition, LinkedTopicStatus};

use super::names::some_of;
use super::observed::Observed;
use crate::cluster::words::counted;

/// Maximum time for which the source of an ended link may be silent. It is asked every ten seconds.
const SILENCE_MAX_MS: i64 = 60_000;

pub(super) fn of_link(observed: &Observed) -> Vec<String> {
    let linked = Vec::from_iter(observed.linked());
    let all = Vec::from_iter(observed.topics.values());
    let no_rounds =
        "No broker reports the link's rounds, so the recovery point and the state of the source are unknown.";
    let warnings = [
        observed.rounds.is_none().then(|| no_rounds.to_owned()),
        unreported(observed, &linked),
        uncovered(observed, &linked),
        later_records(observed, &all),
        unwatched(observed),
        (observed.link.state == LinkDefinition::PAUSED).then(|| {
            format!(
                "The link is paused, so the copies fall behind. `klamm link resume {}` continues it.",
                observed.link.name
            )
        }),
    ];
    warnings.into_iter().flatten().collect()
}

/// The source of an ended link is usually switched off some day, so the brokers report no fault for it.
fn unwatched(observed: &Observed) -> Option<String> {
    let ended_ms = observed.topics.values().map(|topic| topic.ended_ms).max()?;
    let silent_ms = observed.now_ms - observed.rounds.as_ref()?.observed_ms.max(ended_ms);
    (observed.link.state == LinkDefinition::ENDED && silent_ms > SILENCE_MAX_MS).then(|| {
        format!(
            "The link has not been able to read the source lately, so it cannot tell whether that has later records. If \
             the source is gone for good, run `klamm link delete {}`.",
            observed.link.name
        )
    })
}

pub(super) fn unreported(observed: &Observed, topics: &[&LinkedTopicStatus]) -> Option<String> {
    let mut names = Vec::new();
    for topic in topics {
        let silent = observed.partitions_of(topic).filter(|(_, status)| status.is_none());
        names.extend(silent.map(|(index, _)| format!("{}-{index}", topic.name)));
    }
    (!names.is_empty()).then(|| format!("No leader reports the state of {}.", some_of(&names)))
}

/// Without a recovery point, there is no warning about single topics.
pub(super) fn uncovered(observed: &Observed, topics: &[&LinkedTopicStatus]) -> Option<String> {
    observed.recovery_point_ms()?;
    let names =
        Vec::from_iter(topics.iter().filter(|topic| !observed.covers(topic)).map(|topic| &topic.name));
    (!names.is_empty()).then(|| {
        format!(
            "The recovery point does not cover {}: the copy began after it, and may lack records of any age.",
            some_of(&names)
        )
    })
}

pub(super) fn later_records(observed: &Observed, topics: &[&LinkedTopicStatus]) -> Option<String> {
    let sources = topics.iter().filter_map(|topic| observed.sources.get(&topic.name));
    let later = Vec::from_iter(sources.filter(|source| source.later_offsets > 0));
    let offsets: i64 = later.iter().map(|source| source.later_offsets).sum();
    (!later.is_empty()).then(|| {
        format!(
            "The source has {} after the end of the copy in {}. These records are not in this cluster; some may \
             be markers that end transactions. Stop the producers that still write to the source.",
            counted(offsets as usize, "offset"),
            some_of(&Vec::from_iter(later.iter().map(|source| &source.name)))
        )
    })
}

#[cfg(test)]
mod tests {
    use klamm_wire::link::RoundsStatus;

    use super::*;

    #[test]
    fn an_ended_link_says_when_it_cannot_watch_its_source() {
        let warns = |state, ended_ms, observed_ms| {
            let observed = Observed {
                link: LinkDefinition { state, ..Default::default() },
                now_ms: 100_000,
                topics: [("a".into(), LinkedTopicStatus { ended_ms, ..Default::default() })].into(),
                rounds: Some(RoundsStatus { observed_ms, ..Default::default() }),
                ..Observed::default()
            };
            unwatched(&observed).is_some()
        };
        assert!(warns(LinkDefinition::ENDED, 0, -1) && warns(LinkDefinition::ENDED, 0, 30_000));
        assert!(!warns(LinkDefinition::ENDED, 90_000, -1) && !warns(LinkDefinition::ENDED, 0, 90_000));
        assert!(!warns(LinkDefinition::ACTIVE, 0, -1));
    }
}
