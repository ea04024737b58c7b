//! Whether a topic of this cluster can become a copy. Clients that move early create topics automatically, so one that
//! has never had records is adopted.

use klamm_base::{ErrorCode, Uuid};
use klamm_link::fault::Fault;
use klamm_link::topic::TopicLink;
use klamm_wire::link::{AwaitedPartition, LinkId, ProgressQuery};

use super::progress::{self, UNKNOWN_END};
use crate::Links;

/// Returns the id of the topic to adopt, or zero if this cluster has none of that name.
pub async fn check(links: &Links, name: &str, source_partitions: usize) -> Result<Uuid, Fault> {
    let image = links.common.image.get().into_inner();
    let Some(topic) = image.topics.by_name(name) else { return Ok(Uuid::ZERO) };
    let conflict = |cause: String| Err(Fault::Conflict { cause });
    if let Some(other) = TopicLink::of(image.configs.topic(name)) {
        let verb = if other.ended.is_some() { "was" } else { "is" };
        return conflict(format!("the topic in this cluster {verb} a copy of the link {}", other.name));
    }
    let count = topic.num_partitions();
    if count > source_partitions {
        return conflict(format!(
            "the topic has {count} partitions in this cluster, and {source_partitions} at the source"
        ));
    }
    // Without a link, no partition reaches anything, so the leaders report the ends of all.
    let asked = |(index, _)| AwaitedPartition { topic_id: topic.id, index, ..AwaitedPartition::default() };
    let query =
        ProgressQuery { partitions: topic.partitions().map(asked).collect(), ..ProgressQuery::default() };
    let ends = progress::ask(links, &LinkId::default(), query).await;
    if ends.iter().any(|(_, end)| *end > 0) {
        return conflict("a topic of this name in this cluster has had records".to_owned());
    }
    if ends.iter().any(|(_, end)| *end == UNKNOWN_END) {
        return Err(Fault::Target {
            subject: "the topic".to_owned(),
            error: ErrorCode::LeaderNotAvailable,
            message: None,
        });
    }
    Ok(topic.id)
}
