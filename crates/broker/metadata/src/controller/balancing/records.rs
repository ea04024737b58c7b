//! Turns a step of the executor into records.

use std::collections::BTreeSet;

use klamm_balance::{Move, Resource, Step};
use klamm_base::TopicPartition;
use klamm_settings::BalanceSettings;

use super::super::decision::check_fits_one_batch;
use super::super::partition_change::{Election, Target};
use super::super::view::View;
use super::super::{configs, fencing, leadership, reassignments};
use super::BalanceTurn;
use crate::image::{ConfigResource, MetadataImage, PartitionRegistration, TopicImage};
use crate::record::VersionedRecord;

/// Settings that a later broker with the same id must not inherit.
const OF_DECOMMISSIONED: [&str; 2] = ["cordoned.log.dirs", BalanceSettings::LEAVING_DIRS];

/// `None` if the step is outdated.
pub(super) fn of(
    view: &View<'_>,
    BalanceTurn { image: seen, state, step, .. }: &BalanceTurn,
) -> Option<Vec<VersionedRecord>> {
    let is_unchanged =
        |resource: &ConfigResource| view.image.configs.get(resource) == seen.configs.get(resource);
    let cluster = Some(ConfigResource::cluster()).filter(is_unchanged)?;
    let changes = step.state.changes_since(state).into_iter();
    let mut records = Vec::from_iter(changes.map(|(name, value)| configs::record(&cluster, name, value)));
    for change in &step.settings {
        let resource = match &change.resource {
            Resource::Broker(id) => ConfigResource::broker(*id),
            Resource::Topic(name) if view.image.topics.id(name) != seen.topics.id(name) => return None,
            Resource::Topic(name) => ConfigResource::topic(&**name),
        };
        records.push(configs::record(
            &Some(resource).filter(is_unchanged)?,
            change.name,
            change.value.clone(),
        ));
    }
    records.extend(of_partitions(view, seen, step)?);
    for &id in &step.unregister {
        let broker = view.image.cluster.broker(id).filter(|broker| broker.fenced)?;
        if super::leaving(view.image, id).replicas > 0 {
            return None;
        }
        records.extend(fencing::unregister(view, broker));
    }
    // Also of brokers that someone else has unregistered.
    for &id in state.decommission.keys().filter(|id| !step.state.decommission.contains_key(id)) {
        let set =
            OF_DECOMMISSIONED.into_iter().filter(|name| view.image.configs.broker(id).contains_key(*name));
        records.extend(set.map(|name| configs::record(&ConfigResource::broker(id), name, None)));
    }
    check_fits_one_batch(&records).ok().map(|()| records)
}

fn rack(image: &MetadataImage, broker: i32) -> Option<&str> {
    image.cluster.broker(broker)?.rack.as_deref()
}

/// At most one record for each partition.
fn of_partitions(view: &View<'_>, seen: &MetadataImage, step: &Step) -> Option<Vec<VersionedRecord>> {
    let unchanged = |id: &TopicPartition| -> Option<(&TopicImage, &PartitionRegistration)> {
        let topic = view.image.topics.by_name(&id.topic)?;
        let now = topic.partition(id.partition)?;
        let before = seen.topics.partition(topic.id, id.partition)?;
        (now.partition_epoch == before.partition_epoch).then_some((topic, now))
    };
    let mut records = Vec::new();
    for id in &step.cancel {
        let (topic, partition) = unchanged(id)?;
        records.extend(reassignments::cancel(view, topic, id.partition, partition).ok()?);
    }
    for change @ Move { partition: id, to, .. } in &step.start {
        let (topic, partition) = unchanged(id)?;
        let has_same_racks = change.from.iter().chain(to).all(|id| rack(view.image, *id) == rack(seen, *id));
        if !has_same_racks || !change.adding().all(|id| view.image.cluster.is_active(id)) {
            return None;
        }
        records.extend(match change.adding().next() {
            Some(_) => reassignments::start(view, topic, id.partition, partition, to, false).ok()?,
            None => leadership::change(view, topic, id.partition, partition, |change| {
                change.target =
                    Some(Target { replicas: to.clone(), adding: Vec::new(), removing: Vec::new() });
                change.election = Election::Preferred;
            }),
        });
    }
    let started: BTreeSet<_> = step.start.iter().map(|change| &change.partition).collect();
    for id in step.elect.iter().filter(|id| !started.contains(id)) {
        let (topic, partition) = unchanged(id)?;
        records.extend(leadership::change(view, topic, id.partition, partition, |change| {
            change.election = Election::Preferred
        }));
    }
    Some(records)
}
