//! Groups the records of an outbox, and orders changelogs for commits without a transaction.

use klamm_streams_task::outbox::{Destination, Outgoing, Placement};
use klamm_streams_task::plan::{StoreId, StoreLog, TopicId, TopicKind};
use klamm_streams_task::{Application, Outbox};

/// The records for one topic, or for one partition of a changelog.
pub struct Run<'a> {
    pub destination: &'a Destination,
    pub changelog: Option<(TopicId, i32)>,
    pub records: Vec<Outgoing<'a>>,
}

pub fn runs<'a>(application: &Application, outbox: &'a Outbox) -> Vec<Run<'a>> {
    let mut runs: Vec<Run<'a>> = Vec::new();
    let mut current = 0;
    for record in outbox.iter() {
        let changelog = match (record.destination, record.placement) {
            (Destination::Planned(topic), Placement::Partition(partition))
                if matches!(application.plan.topics[topic.0].kind, TopicKind::Changelog { .. }) =>
            {
                Some((*topic, partition))
            }
            _ => None,
        };
        // A planned and a named destination can be the same topic, whose records must keep their order.
        let is_same_topic = |one: &Destination| match (one, record.destination) {
            (Destination::Planned(one), Destination::Planned(other)) => one == other,
            (one, other) => one.name(application) == other.name(application),
        };
        let fits = |run: &Run<'_>| run.changelog == changelog && is_same_topic(run.destination);
        if !runs.get(current).is_some_and(fits) {
            current = runs.iter().position(fits).unwrap_or(runs.len());
        }
        if current == runs.len() {
            runs.push(Run { destination: record.destination, changelog, records: Vec::new() });
        }
        runs[current].records.push(record);
    }
    runs
}

/// Number of rounds of acknowledgements that a changelog waits for. A store can say that a result was emitted, and that
/// result can be a change of a later store of its task. So the later stores are written first.
pub fn wave(application: &Application, changelog: TopicId) -> usize {
    let is_it = |store: &StoreId| application.store(*store).log == StoreLog::Changelog(changelog);
    let found =
        application.plan.subtopologies.iter().find_map(|subtopology| {
            Some((&subtopology.stores, subtopology.stores.iter().copied().find(is_it)?))
        });
    // A record in the window of a join hides no result.
    let Some((stores, own)) = found.filter(|(_, own)| !application.store(*own).layout.is_appended()) else {
        return 0;
    };
    stores.iter().filter(|other| other.0 > own.0).count()
}

#[cfg(test)]
mod tests {
    use klamm_streams_task::Options;

    use super::*;
    use crate::data::Topic;
    use crate::dsl::builder::Builder;

    #[test]
    fn a_changelog_waits_only_for_later_stores_of_its_task() {
        let app = Builder::new();
        app.stream(&Topic::<String, String>::new("in")).count("first").updates().count("second");
        app.stream(&Topic::<String, String>::new("other")).count("apart");
        let application = Application::new("app", app.build().unwrap().plan, Options::default());
        let of = |name| {
            let store = application.plan.store_named(name).unwrap();
            wave(&application, application.store(store).log.topic())
        };
        assert_eq!(["first", "second", "apart"].map(of), [1, 0, 0]);
    }
}
