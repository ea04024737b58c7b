//! Users who change topics while the cluster is balanced.

use klamm_balance::Partition;
use klamm_base::TopicPartition;
use klamm_base::rng::{Rng, SeededRng};

use crate::build::{GB, partition};
use crate::world::World;

pub fn pick<T: Clone>(rng: &mut SeededRng, items: &[T]) -> T {
    items[rng.below(items.len() as u64) as usize].clone()
}

/// Makes one change, preferably to one of the `busy` partitions.
pub fn act(world: &mut World, rng: &mut SeededRng, busy: &[TopicPartition]) {
    let topic = pick(rng, &world.cluster.topics);
    let any = TopicPartition::new(topic.name.clone(), rng.below(topic.partitions.len() as u64) as i32);
    let chosen = if busy.is_empty() { any.clone() } else { pick(rng, busy) };
    let id = if world.cluster.partition(&chosen).is_some() { chosen } else { any };
    let replicas = some_brokers(world, rng);
    if replicas.is_empty() {
        return;
    }
    match rng.below(8) {
        0 | 1 => reassign(world, &id, &replicas),
        2 | 3 => cancel(world, &id),
        4 => reach_same_target_from_fewer(world, &id),
        5 => add_partition(world, &id.topic, &replicas),
        6 => recreate(world, &id.topic, 1 + rng.below(6) as usize, &replicas),
        _ => world.topic(&id.topic).min_isr = 1 + rng.below(3) as usize,
    }
}

/// One to four brokers that are up, if there are any.
fn some_brokers(world: &World, rng: &mut SeededRng) -> Vec<i32> {
    let mut up = Vec::from_iter(world.cluster.brokers.iter().filter(|it| it.is_active()).map(|it| it.id));
    let count = up.len().min(1 + rng.below(4) as usize);
    (0..count).map(|_| up.swap_remove(rng.below(up.len() as u64) as usize)).collect()
}

/// Users do not replace their own reassignments: what Kafka makes of that has nothing to do with balancing.
pub fn reassign(world: &mut World, id: &TopicPartition, to: &[i32]) {
    if world.foreign.contains_key(id) {
        return;
    }
    let former_factor = world.factors[id];
    if world.partition(id).is_moving() {
        let it = world.partition(id);
        if !it.redirect(to) {
            return;
        }
        // The controller ends such a reassignment in the record that begins it.
        if to.iter().all(|id| it.isr.contains(id)) {
            it.replicas = to.to_vec();
            it.isr = to.to_vec();
            it.adding.clear();
            it.removing.clear();
        }
        it.copied_bytes = 0;
    } else {
        world.reassign(id, to);
    }
    world.factors.insert(id.clone(), to.len());
    if world.partition(id).is_moving() {
        world.foreign.insert(id.clone(), former_factor);
    }
}

/// Kafka refuses a cancellation that leaves no replica in sync.
pub fn cancel(world: &mut World, id: &TopicPartition) {
    let it = world.partition(id);
    if it.is_moving() && it.origin().any(|id| it.isr.contains(&id)) {
        world.revert(id);
        if let Some(former_factor) = world.foreign.remove(id) {
            world.factors.insert(id.clone(), former_factor);
        }
    }
}

/// Cancels a move of the executor, lowers the replication factor, and raises it again with the target of that move.
pub fn reach_same_target_from_fewer(world: &mut World, id: &TopicPartition) {
    let it = world.partition(id).clone();
    let target = Vec::from_iter(it.target());
    let fewer = Vec::from_iter(it.target().filter(|id| !it.adding.contains(id) && it.isr.contains(id)));
    if !it.is_moving() || fewer.is_empty() || it.leader.is_none() || world.foreign.contains_key(id) {
        return;
    }
    *world.partition(id) = partition(&fewer, it.bytes.unwrap());
    world.factors.insert(id.clone(), fewer.len());
    reassign(world, id, &target);
}

fn add_partition(world: &mut World, topic: &str, replicas: &[i32]) {
    let partitions = &mut world.topic(topic).partitions;
    partitions.push(partition(replicas, 0));
    let id = TopicPartition::new(topic, partitions.len() as i32 - 1);
    world.factors.insert(id, replicas.len());
}

/// Deletes a topic, and creates it again with the settings that it had at first.
pub fn recreate(world: &mut World, topic: &str, partitions: usize, replicas: &[i32]) {
    world.factors.retain(|id, _| *id.topic != *topic);
    world.foreign.retain(|id, _| *id.topic != *topic);
    world.topic(topic).throttled = world.first_throttles[topic].clone();
    world.topic(topic).partitions.clear();
    (0..partitions).for_each(|_| add_partition(world, topic, replicas));
    let fill = |it: &mut Partition| it.bytes = Some(GB);
    world.topic(topic).partitions.iter_mut().for_each(fill);
}
