//! The numbers of partitions and tasks, as a coordinator derives them (Kafka: `InternalTopicManager.configureTopics`).

use klamm_streams_task::Application;
use klamm_streams_task::plan::{StoreLog, Subtopology, TopicId, TopicKind};

/// `counts` has the number of partitions of each external topic that exists. Adds those of the internal topics, as far as
/// they can be derived, and returns the problems.
pub fn derive(application: &Application, counts: &mut [Option<i32>]) -> Vec<String> {
    let plan = &application.plan;
    for (count, topic) in counts.iter_mut().zip(&plan.topics) {
        match topic.kind {
            TopicKind::External => {}
            TopicKind::Repartition { partitions } => *count = partitions,
            TopicKind::Changelog { .. } => *count = None,
        }
    }
    // Each round derives at least one number, or none is left that can be derived.
    for _ in 0..plan.topics.len() {
        for subtopology in &plan.subtopologies {
            let tasks = tasks(subtopology, counts);
            for sink in
                subtopology.sinks.iter().filter(|sink| plan.topics[sink.0].kind != TopicKind::External)
            {
                counts[sink.0] = counts[sink.0].or(tasks);
            }
        }
    }
    let sets = plan.subtopologies.iter().flat_map(|subtopology| &subtopology.copartitioned);
    let problems = sets.filter_map(|set| copartition(application, set, counts)).collect();
    for subtopology in &plan.subtopologies {
        for store in &subtopology.stores {
            if let StoreLog::Changelog(topic) = application.store(*store).log {
                counts[topic.0] = tasks(subtopology, counts);
            }
        }
    }
    problems
}

/// The number of partitions of the largest input.
pub fn tasks(subtopology: &Subtopology, counts: &[Option<i32>]) -> Option<i32> {
    subtopology.sources.iter().filter_map(|(_, topic)| counts[topic.0]).max()
}

/// Gives the set's repartition topics the number of those that cannot change.
fn copartition(application: &Application, set: &[TopicId], counts: &mut [Option<i32>]) -> Option<String> {
    let (flexible, fixed): (Vec<TopicId>, Vec<TopicId>) = set.iter().partition(|topic| {
        application.plan.topics[topic.0].kind == TopicKind::Repartition { partitions: None }
    });
    let known: Vec<(TopicId, i32)> =
        fixed.iter().filter_map(|topic| Some((*topic, counts[topic.0]?))).collect();
    let differs = known.windows(2).any(|pair| pair[0].1 != pair[1].1);
    let count = match fixed.is_empty() {
        true => flexible.iter().filter_map(|topic| counts[topic.0]).max(),
        false => known.first().map(|(_, count)| *count).filter(|_| !differs),
    };
    flexible.iter().for_each(|topic| counts[topic.0] = count);
    differs.then(|| {
        let each: Vec<String> =
            known.iter().map(|(topic, count)| format!("{} has {count}", application.topic(*topic))).collect();
        format!(
            "topics that are joined need the same number of partitions, but {}; repartition one of the streams",
            each.join(" and ")
        )
    })
}
