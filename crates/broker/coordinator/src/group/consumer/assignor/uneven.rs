//! Balance for members that read different topics (Kafka: `UniformHeterogeneousAssignmentBuilder`). Members keep their
//! partitions; free ones go to the members with the fewest, and then partitions move until no topic can be balanced
//! better.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::Uuid;

use super::{Partitions, Subscriber};

/// Maximum number of passes over all topics: each improves the balance, the last ones only a little.
const PASSES_MAX: usize = 16;

struct Balance {
    assigned: Vec<Partitions>,
    /// Number of partitions of each member.
    load: Vec<usize>,
}

impl Balance {
    fn give(&mut self, member: usize, topic: Uuid, partition: i32) {
        self.assigned[member].entry(topic).or_default().insert(partition);
        self.load[member] += 1;
    }

    /// Takes a partition of a topic from a member that has one.
    fn take(&mut self, member: usize, topic: Uuid) -> Option<i32> {
        let partitions = self.assigned[member].get_mut(&topic)?;
        let partition = partitions.pop_last()?;
        if partitions.is_empty() {
            self.assigned[member].remove(&topic);
        }
        self.load[member] -= 1;
        Some(partition)
    }

    fn has(&self, member: usize, topic: Uuid) -> bool {
        self.assigned[member].contains_key(&topic)
    }

    /// Members by load.
    fn by_load(&self, members: impl Iterator<Item = usize>) -> BTreeSet<(usize, usize)> {
        members.map(|member| (self.load[member], member)).collect()
    }

    /// Moves partitions of one topic from its busiest readers to the others; returns whether any was moved.
    fn level(&mut self, topic: Uuid, readers: &[usize]) -> bool {
        let mut takers = self.by_load(readers.iter().copied());
        let mut givers = self.by_load(readers.iter().copied().filter(|member| self.has(*member, topic)));
        let mut has_moved = false;
        while let (Some(least), Some(most)) = (takers.first().copied(), givers.last().copied()) {
            if most.0 <= least.0 + 1 {
                break;
            }
            let Some(partition) = self.take(most.1, topic) else { break };
            self.give(least.1, topic, partition);
            has_moved = true;
            for (load, member) in [least, most] {
                takers.remove(&(load, member));
                givers.remove(&(load, member));
                takers.insert((self.load[member], member));
                if self.has(member, topic) {
                    givers.insert((self.load[member], member));
                }
            }
        }
        has_moved
    }
}

pub fn assign(members: &[Subscriber<'_>], topics: &BTreeMap<Uuid, i32>) -> Vec<Partitions> {
    let mut readers: BTreeMap<Uuid, Vec<usize>> = BTreeMap::new();
    for (index, member) in members.iter().enumerate() {
        member.topics.iter().for_each(|topic| readers.entry(*topic).or_default().push(index));
    }
    let mut balance =
        Balance { assigned: vec![Partitions::new(); members.len()], load: vec![0; members.len()] };
    let mut free: BTreeMap<Uuid, BTreeSet<i32>> = BTreeMap::new();
    for topic in readers.keys() {
        free.insert(*topic, (0..topics.get(topic).copied().unwrap_or(0)).collect());
    }
    for (index, member) in members.iter().enumerate() {
        for (topic, partitions) in member.assigned.iter().filter(|(topic, _)| member.topics.contains(topic)) {
            let Some(free) = free.get_mut(topic) else { continue };
            let kept = partitions.iter().filter(|partition| free.remove(partition));
            kept.for_each(|partition| balance.give(index, *topic, *partition));
        }
    }
    // Topics with many partitions for each reader come first, because their partitions can balance the others.
    let mut order: Vec<Uuid> = readers.keys().copied().collect();
    order.sort_by(|a, b| {
        let size = |topic| topics.get(topic).copied().unwrap_or(0) as usize;
        let of_a = readers[a].len();
        let of_b = readers[b].len();
        (size(b) * of_a).cmp(&(size(a) * of_b)).then(of_a.cmp(&of_b)).then(a.cmp(b))
    });
    for topic in &order {
        let mut takers = balance.by_load(readers[topic].iter().copied());
        for partition in free.remove(topic).unwrap_or_default() {
            let Some((_, member)) = takers.pop_first() else { break };
            balance.give(member, *topic, partition);
            takers.insert((balance.load[member], member));
        }
    }
    for _ in 0..PASSES_MAX {
        let moved = order.iter().filter(|topic| balance.level(**topic, &readers[*topic])).count();
        if moved == 0 {
            break;
        }
    }
    balance.assigned
}
