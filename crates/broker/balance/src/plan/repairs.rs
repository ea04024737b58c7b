//! The goals that are not about equal shares: brokers that leave, racks, and the limit of disks.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::Leaving;
use super::placement::{Part, Placement};
use crate::spread::Spread;
use crate::{Cause, Obstacle};

/// Moves the replicas off the brokers that leave, large ones first, while there is most room.
pub fn empty_leaving(placement: &mut Placement<'_>) -> Vec<Obstacle> {
    let leaving = placement.hosts.iter().filter(|host| host.leaving.is_some());
    let parts: BTreeSet<usize> = leaving.flat_map(|host| host.parts.iter().copied()).collect();
    let mut parts = Vec::from_iter(parts);
    parts.sort_by_cached_key(|part| Reverse(placement.parts[*part].bytes));
    let mut obstacles = Vec::new();
    for part in parts {
        let Part { topic, number, .. } = placement.parts[part];
        let topic = &placement.cluster.topics[topic];
        match replace(placement, part) {
            Ok(()) => placement.parts[part].is_movable = !placement.settings.excludes(&topic.name),
            Err(cause) => {
                obstacles.push(Obstacle { partition: Some(topic.id_of(number)), cause, is_required: true })
            }
        }
    }
    obstacles
}

/// Replaces all hosts of a part that leave or are cordoned, or none.
fn replace(placement: &mut Placement<'_>, part: usize) -> Result<(), Cause> {
    let partition = placement.parts[part].partition;
    let before = placement.parts[part].hosts.clone();
    let old = Vec::from_iter(before.iter().copied().filter(|host| placement.hosts[*host].must_be_replaced()));
    let free = placement.targets.iter().filter(|host| !before.contains(host)).count();
    if free < old.len() {
        return Err(Cause::TooFewBrokers {
            factor: before.len(),
            available: before.len() - old.len() + free,
        });
    } else if partition.leader.is_none() {
        return Err(Cause::NoLeader);
    } else if partition.is_moving() {
        return Err(Cause::Reassigning);
    }
    let mut after = Vec::from_iter(before.iter().copied().filter(|host| !old.contains(host)));
    for _ in &old {
        let bytes = placement.parts[part].bytes;
        after.push(best_target(placement, part, &after).ok_or(Cause::NoRoom { bytes })?);
    }
    let is_confirmed = |host: &usize| placement.hosts[*host].leaving == Some(Leaving::AllowingFewerRacks);
    if !old.iter().any(is_confirmed) {
        check_spread(spread(placement, &before), spread(placement, &after))?;
    }
    old.iter().zip(after.iter().rev()).for_each(|(from, to)| placement.shift(part, *from, *to));
    Ok(())
}

fn spread(placement: &Placement<'_>, hosts: &[usize]) -> Spread {
    Spread::of(placement.cluster, hosts.iter().map(|host| placement.hosts[*host].broker.id))
}

fn check_spread(before: Spread, after: Spread) -> Result<(), Cause> {
    if !after.is_weaker_than(&before) {
        return Ok(());
    }
    let before = before.into_counts();
    let after = after.into_counts();
    if after.len() < before.len() {
        return Err(Cause::FewerRacks { before: before.len(), after: after.len() });
    }
    Err(Cause::UnevenRacks { before, after })
}

/// The target with room that is best for another replica of a part next to those on `others`. Of the racks with the fewest
/// replicas, it is in one with the fewest that are in sync, because the move would otherwise wait for the others.
fn best_target(placement: &Placement<'_>, part: usize, others: &[usize]) -> Option<usize> {
    let Part { partition, topic, bytes, ref hosts, .. } = placement.parts[part];
    let is_free = |host: &usize| !hosts.contains(host) && !others.contains(host);
    let is_behind = |id: i32| partition.replicas.contains(&id) && !partition.isr.contains(&id);
    let free = placement.targets.iter().copied().filter(is_free);
    free.filter(|host| placement.has_room(*host, bytes)).min_by_key(|place| {
        let host = &placement.hosts[*place];
        let near = others.iter().map(|other| &placement.hosts[*other]).filter(|it| it.rack == host.rack);
        let in_rack = near.clone().count();
        let in_sync_in_rack = near.filter(|other| !is_behind(other.broker.id)).count();
        let fullness = host.surplus().div_euclid(host.tolerance);
        (in_rack, in_sync_in_rack, placement.count(topic, *place), fullness, host.parts.len())
    })
}

/// Moves replicas from the fullest rack of a partition to racks with at least two less.
pub fn spread_over_racks(placement: &mut Placement<'_>) {
    let available = spread(placement, &placement.targets).into_counts().len();
    for part in 0..placement.parts.len() {
        while available > 1
            && let Some((from, to)) = shift_to_other_rack(placement, part)
        {
            placement.shift(part, from, to);
        }
    }
}

fn shift_to_other_rack(placement: &Placement<'_>, part: usize) -> Option<(usize, usize)> {
    let Part { topic, ref hosts, is_movable, .. } = placement.parts[part];
    let neighbours = |host: usize| placement.in_rack(part, host, host);
    let is_crowded = |host: &usize| is_movable && placement.hosts[*host].is_target && neighbours(*host) > 0;
    let from = hosts.iter().copied().filter(is_crowded).max_by_key(|host| {
        (neighbours(*host), placement.count(topic, *host), placement.hosts[*host].parts.len())
    })?;
    let to = best_target(placement, part, hosts)?;
    let is_more_even = placement.in_rack(part, to, from) < neighbours(from);
    is_more_even.then_some((from, to))
}

/// Moves replicas off brokers whose disks together are above the limit.
pub fn relieve_full_disks(placement: &mut Placement<'_>) {
    for from in placement.targets.clone() {
        let host = &placement.hosts[from];
        let rooms = host.broker.disks.iter().map(|disk| disk.room(placement.settings.disk_max_percent));
        let room = rooms.reduce(|sum, room| sum + room).map(|room| room + host.freeing);
        let Some(room) = room.filter(|room| *room < host.growth) else { continue };
        let mut parts = host.parts.clone();
        parts.retain(|part| placement.parts[*part].is_movable && placement.parts[*part].bytes > 0);
        // Replicas that are larger than the excess come last, the smallest of them first.
        parts.sort_by_key(|part| match placement.parts[*part].bytes {
            bytes if bytes <= host.growth - room => -bytes,
            bytes => bytes,
        });
        for part in parts {
            if placement.hosts[from].growth <= room {
                break;
            }
            let others =
                Vec::from_iter(placement.parts[part].hosts.iter().copied().filter(|host| *host != from));
            if let Some(to) =
                best_target(placement, part, &others).filter(|to| placement.may_shift(part, from, *to))
            {
                placement.shift(part, from, to);
            }
        }
    }
}
