//! Starts the moves of the queue for which brokers have slots and room.

use std::collections::{BTreeMap, BTreeSet};

use super::{LIST_BYTES_MAX, Turn};
use crate::spread::weakens_isr;
use crate::{Cause, Move, Obstacle, RunningMove};

/// Maximum number of moves that start in one step, with those that only change the order of replicas.
const STARTS_MAX: usize = 500;

pub(super) fn start(queue: &[Move], turn: &mut Turn<'_>) {
    if queue.is_empty() {
        return;
    }
    let cluster = turn.cluster;
    let settings = turn.settings;
    let mut arriving = cluster.arriving();
    // Number of copies that each broker sends or receives.
    let mut copies = BTreeMap::<i32, usize>::new();
    for running in &turn.step.state.moves {
        let leader = cluster.partition(&running.partition).and_then(|partition| partition.leader);
        running.adding().chain(leader).for_each(|id| *copies.entry(id).or_default() += 1);
    }
    let mut length: usize = turn.step.state.moves.iter().map(|running| running.entry().len() + 1).sum();
    let started: BTreeSet<_> = turn.step.start.iter().map(|change| change.partition.clone()).collect();
    for change in queue.iter().filter(|change| !started.contains(&change.partition)) {
        if turn.step.start.len() >= STARTS_MAX || length > LIST_BYTES_MAX {
            break;
        }
        let Some(leader) = cluster.partition(&change.partition).and_then(|it| it.leader) else { continue };
        if change.adding().next().is_none() {
            turn.step.start.push(change.clone());
            turn.step.elect.extend((leader != change.to[0]).then(|| change.partition.clone()));
            continue;
        }
        let is_free = |id: i32| copies.get(&id).is_none_or(|count| *count < settings.moves_per_broker);
        let places = || change.adding().filter_map(|id| cluster.place_of(id));
        let has_room = |place: usize| {
            cluster.brokers[place].has_room(change.bytes, arriving[place], settings.disk_max_percent)
        };
        if change.adding().chain([leader]).all(is_free)
            && places().all(has_room)
            && awaited_replica(change, turn).is_none()
            && turn.lists.has_room(cluster, &change.partition.topic)
        {
            change.adding().chain([leader]).for_each(|id| *copies.entry(id).or_default() += 1);
            places().for_each(|place| arriving[place] += change.bytes);
            length += begin(change, turn) + 1;
        }
    }
}

/// Returns the length of the move's entry in the state.
fn begin(change: &Move, turn: &mut Turn<'_>) -> usize {
    let Move { partition, from, to, .. } = change.clone();
    let throttled = turn.lists.add(turn.cluster, &partition, [&from, &change.adding().collect::<Vec<_>>()]);
    let running = RunningMove { partition, from, to, throttled };
    let length = running.entry().len();
    turn.step.state.moves.push(running);
    turn.step.start.push(change.clone());
    length
}

/// A replica that has to be in sync before the move may start.
fn awaited_replica(change: &Move, turn: &Turn<'_>) -> Option<i32> {
    let partition = turn.cluster.partition(&change.partition)?;
    let is_behind = |id: &i32| change.from.contains(id) && !partition.isr.contains(id);
    let behind = change.to.iter().copied().find(is_behind)?;
    let is_confirmed = turn.goal.allows_weaker_spread(&change.from);
    (!is_confirmed && weakens_isr(turn.cluster, partition, &change.to)).then_some(behind)
}

/// Explains a move of a new plan that cannot start although nothing else is running.
pub(super) fn explain(change: Move, turn: &Turn<'_>) -> Obstacle {
    let cause = match awaited_replica(&change, turn) {
        Some(broker) => Cause::OutOfSync { broker },
        None => Cause::NoRoom { bytes: change.bytes },
    };
    Obstacle { partition: Some(change.partition), cause, is_required: change.is_required }
}
