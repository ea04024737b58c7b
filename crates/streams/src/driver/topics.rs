//! Which topics an application uses, and their numbers of partitions.

use klamm_streams_task::Application;
use klamm_streams_task::plan::{NodeKind, Subtopology, TopicKind};

use super::log::Log;
use crate::cluster::derive_partitions;
use crate::error::{Error, ErrorKind, Result};

/// Creates the topics of the plan. Others are created with their first record. `exceptions` has the external
/// topics with another number of partitions than `partitions`.
pub fn create(application: &Application, partitions: u16, exceptions: &[(String, u16)]) -> Result<Log> {
    let mut log = Log::new(partitions.into());
    // The first creation of a topic counts, so in reverse order the last call of `partitions_of` wins.
    for (name, count) in exceptions.iter().rev() {
        check_known(application, name)?;
        if kind_of(application, name).is_some_and(|kind| kind != TopicKind::External) {
            let problem = format!("the topic {name} is internal, so its partitions follow from the topology");
            return Err(Error::new(ErrorKind::Usage, problem));
        }
        log.topic(&name.as_str().into(), Some((*count).into()));
    }
    let mut counts: Vec<_> =
        application.topics.iter().map(|name| Some(log.partitions(name) as i32)).collect();
    let problems = derive_partitions(application, &mut counts);
    if !problems.is_empty() {
        let problems = problems.join("; ");
        return Err(Error::new(ErrorKind::Cluster, format!("{} cannot start: {problems}", application.id)));
    }
    for (name, count) in application.topics.iter().zip(counts) {
        log.topic(name, count.map(|count| count as usize));
    }
    Ok(log)
}

fn kind_of(application: &Application, name: &str) -> Option<TopicKind> {
    let index = application.topics.iter().position(|known| **known == *name)?;
    Some(application.plan.topics[index].kind)
}

/// Whether the topology chooses a topic for each record, so that it may write to any topic.
fn has_dynamic_sink(application: &Application) -> bool {
    application.plan.nodes.iter().any(|node| node.kind == NodeKind::Sink(None))
}

/// Fails if the topology cannot use this topic. A test with a misspelled name would see an empty topic, and
/// might pass.
pub fn check_known(application: &Application, name: &str) -> Result<()> {
    let is_for_dead_letters = application.options.dead_letter_topic.as_deref() == Some(name);
    if kind_of(application, name).is_some() || is_for_dead_letters || has_dynamic_sink(application) {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Usage, format!("the topology does not use the topic {name}")))
}

/// The first subtopology that reads this topic.
pub fn reader<'a>(application: &'a Application, name: &str) -> Option<&'a Subtopology> {
    let reads = |subtopology: &&Subtopology| {
        subtopology.sources.iter().any(|(_, topic)| **application.topic(*topic) == *name)
    };
    application.plan.subtopologies.iter().find(reads)
}

/// Whether a record can reach the subtopology that has written it.
pub fn may_have_cycle(application: &Application) -> bool {
    let dead_letter_topic = application.options.dead_letter_topic.as_ref();
    let reads_dead_letters = dead_letter_topic.is_some_and(|name| reader(application, name).is_some());
    has_planned_cycle(application) || reads_dead_letters || has_dynamic_sink(application)
}

/// Removes one subtopology after another that none of the remaining ones feeds. Only a cycle keeps any.
fn has_planned_cycle(application: &Application) -> bool {
    let feeds =
        |from: &Subtopology, to: &Subtopology| to.sources.iter().any(|(_, topic)| from.sinks.contains(topic));
    let mut remaining: Vec<&Subtopology> = application.plan.subtopologies.iter().collect();
    while let Some(index) = remaining.iter().position(|to| !remaining.iter().any(|from| feeds(from, to))) {
        remaining.remove(index);
    }
    !remaining.is_empty()
}
