//! Starts and retires the tasks of links. It runs only while the cluster has a link.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_link::copier::Copier;
use klamm_link::definition;
use klamm_node_data::partitions::Partition;
use klamm_node_host::events::LinkEvent;
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_wire::link::LinkDefinition;

use super::{Link, rounds, router, schemas};
use crate::Links;
use crate::queries::status::{self, LinkedTopic};
use crate::state::RunningLink;
use crate::state::copy::PartitionCopy;
use crate::state::source::Source;

/// A replica can become the leader, or move to another directory, without a new image.
const INTERVAL_MS: i64 = 1_000;

/// Call it after the partitions have applied an image that changes topics or settings.
pub fn image_changed(links: &Arc<Links>, wakes: &mut Wakes) {
    let mut has_supervisor = links.has_supervisor.lock();
    if *has_supervisor {
        links.changed.raise(wakes);
    } else if !definition::read_all(links.common.image.get().configs.cluster()).is_empty() {
        *has_supervisor = true;
        links.common.host.tasks.spawn(Box::pin(run(links.clone())));
    }
}

async fn run(links: Arc<Links>) {
    let host = &links.common.host;
    loop {
        let gather = Gather::new(1);
        links.changed.register(&gather);
        let definitions = {
            // With this lock, a link that is created now either is read here or starts another supervisor.
            let mut has_supervisor = links.has_supervisor.lock();
            let definitions = definition::read_all(links.common.image.get().configs.cluster());
            if definitions.is_empty() {
                update_links(&links, definitions);
                *has_supervisor = false;
                return;
            }
            definitions
        };
        for link in update_links(&links, definitions) {
            update_copies(&link);
        }
        let _timer = host.timers.arm(host.clock.mono().plus_ms(INTERVAL_MS), gather.clone());
        gather.wait().await;
    }
}

/// Retires the links whose settings have changed, and starts the new ones. Returns all that run.
fn update_links(links: &Arc<Links>, definitions: BTreeMap<String, LinkDefinition>) -> Vec<Link> {
    let mut before = links.running.lock().clone();
    let mut current = Vec::new();
    for (name, definition) in definitions {
        let known = before.get(&name).filter(|known| known.definition.tag == definition.tag);
        if let Some(running) = known.filter(|known| known.definition == definition).cloned() {
            before.remove(&name);
            current.push(Link { links: links.clone(), running });
            continue;
        }
        links
            .common
            .log(LinkEvent::Changed { link: name.clone(), state: definition::state_word(definition.state) });
        let source = Source::new(&links.common, &definition);
        let link =
            Link { links: links.clone(), running: Arc::new(RunningLink::new(definition, source, known)) };
        link.spawn(rounds::run(link.clone()));
        if link.definition().state == LinkDefinition::ACTIVE {
            link.spawn(router::run(link.clone()));
        }
        current.push(link);
    }
    for (name, outdated) in before {
        outdated.retire();
        if current.iter().all(|link| link.definition().name != name) {
            links.common.log(LinkEvent::Changed { link: name, state: "deleted" });
        }
    }
    let by_name = current.iter().map(|link| (link.definition().name.clone(), link.running.clone()));
    *links.running.lock() = by_name.collect();
    current
}

/// Keeps a copy for each linked partition that this broker leads.
fn update_copies(link: &Link) {
    if link.definition().state != LinkDefinition::ACTIVE {
        return;
    }
    let mut before = link.running.copies.lock().clone();
    let mut copies = BTreeMap::new();
    let topics = status::topics_of(&link.common().image.get(), link.definition());
    for (name, topic) in topics.iter().filter(|(_, topic)| topic.link.ended.is_none()) {
        for partition in link.links.replicas.of_topic(name) {
            let Some(led_since) = partition.led_since().filter(|_| partition.topic_id() == topic.image.id)
            else {
                continue;
            };
            let is_same = |copy: &Arc<PartitionCopy>| {
                Arc::ptr_eq(&copy.partition, &partition) && copy.led_since == led_since
            };
            let known = before
                .get(&partition.id)
                .is_some_and(is_same)
                .then(|| before.remove(&partition.id))
                .flatten();
            let copy = known.unwrap_or_else(|| start_copy(link, topic, partition, led_since));
            if let Some(stop) = topic.link.stopped.get(&copy.partition.id.partition) {
                copy.state.lock().copier.stop(*stop);
            }
            copies.insert(copy.partition.id, copy);
        }
    }
    before.values().for_each(|outdated| outdated.retire());
    *link.running.copies.lock() = copies;
}

fn start_copy(
    link: &Link,
    topic: &LinkedTopic,
    partition: Arc<Partition>,
    led_since: i32,
) -> Arc<PartitionCopy> {
    let since_ms = Some(link.definition().since_ms).filter(|since_ms| *since_ms >= 0);
    let copier = Copier::new(topic.link.linked_ms, since_ms);
    let copy = Arc::new(PartitionCopy::new(partition, led_since, copier, topic.link.source_id));
    if link.is_rest_topic(&topic.image.name) {
        link.spawn(schemas::run(link.clone(), copy.clone()));
    }
    copy
}
