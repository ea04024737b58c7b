//! Describes streams groups (Kafka: `Admin.describeStreamsGroups`). Their offsets are those of [`groups`](super::groups).

use std::collections::BTreeSet;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::StreamsGroupDescribeRequest;
pub use klamm_wire::streams_group_describe::{DescribedGroup as StreamsGroup, Subtopology, TaskIds};

use crate::{ClientFault, Cluster, CoordinatorType};

/// `with_description` also asks for the nodes of the topology (KIP-1331).
///
/// # Errors
/// [`ClientFault`]: GROUP_ID_NOT_FOUND also for a group of another kind.
pub async fn describe_streams_group(
    cluster: &Cluster,
    group_id: &str,
    with_description: bool,
) -> Result<StreamsGroup, ClientFault> {
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![group_id.to_owned()],
        include_authorized_operations: false,
        include_topology_description: with_description,
    };
    let kind = CoordinatorType::Group;
    let response = cluster
        .send_to_coordinator(kind, group_id, &request, |it| it.groups.first().map_or(0, |it| it.error_code));
    let mut group =
        response.await?.groups.pop().ok_or(ClientFault::refused(ErrorCode::UnknownServerError))?;
    ClientFault::check(group.error_code, group.error_message.take()).map(|()| group)
}

/// Empty while the group has no topology.
pub fn subtopologies(group: &StreamsGroup) -> &[Subtopology] {
    group.topology.as_ref().and_then(|topology| topology.subtopologies.as_deref()).unwrap_or_default()
}

/// The input topics and the repartition topics that a subtopology reads.
pub fn topics_read(subtopology: &Subtopology) -> impl Iterator<Item = &String> {
    subtopology
        .source_topics
        .iter()
        .chain(subtopology.repartition_source_topics.iter().map(|topic| &topic.name))
}

/// The partitions that tasks read: task n reads partition n of each topic of its subtopology.
pub fn partitions_read(subtopologies: &[Subtopology], tasks: &[TaskIds]) -> BTreeSet<TopicPartition> {
    let mut partitions = BTreeSet::new();
    for task in tasks {
        let subtopology = subtopologies.iter().filter(|it| it.subtopology_id == task.subtopology_id);
        for topic in subtopology.flat_map(topics_read) {
            partitions
                .extend(task.partitions.iter().map(|index| TopicPartition::new(topic.as_str(), *index)));
        }
    }
    partitions
}

/// Whether the name is that of a topic that Kafka Streams creates for this application.
pub fn is_internal_topic(topic: &str, application_id: &str) -> bool {
    const ENDINGS: [&str; 4] =
        ["-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"];
    const JOINS: [&str; 2] =
        ["-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION", "-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE"];
    let is_of_join = |(start, number): (&str, &str)| {
        !number.is_empty()
            && number.bytes().all(|byte| byte.is_ascii_digit())
            && JOINS.iter().any(|it| start.ends_with(it))
    };
    topic.strip_prefix(application_id).is_some_and(|rest| rest.starts_with('-'))
        && (ENDINGS.iter().any(|ending| topic.ends_with(ending))
            || topic.strip_suffix("-topic").and_then(|rest| rest.rsplit_once('-')).is_some_and(is_of_join))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn internal_topics_have_the_prefix_and_a_known_ending() {
        for topic in
            ["app-a-changelog", "app-repartition", "app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0012-topic"]
        {
            assert!(is_internal_topic(topic, "app"), "{topic}");
        }
        for topic in [
            "apps-a-changelog",
            "app-output",
            "app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-x-topic",
            "app-1-topic",
        ] {
            assert!(!is_internal_topic(topic, "app"), "{topic}");
        }
    }
}
