//! Evens out the numbers of replicas: those of each topic, which approximates even traffic, and their totals.

use super::placement::Placement;

/// Number of replicas that can move among which the best one is chosen.
const CANDIDATES: usize = 32;

/// The pairs of hosts between which nothing could move in the current search.
struct Failed {
    hosts: usize,
    /// For each pair, the last search in which it has failed.
    searches: Vec<usize>,
    search: usize,
}

impl Failed {
    fn new(placement: &Placement<'_>) -> Failed {
        let hosts = placement.hosts.len();
        Failed { hosts, searches: vec![0; hosts * hosts], search: 0 }
    }
}

pub fn even_out_topics(placement: &mut Placement<'_>) {
    let mut failed = Failed::new(placement);
    for topic in 0..placement.held.len() {
        if placement.held[topic].values().any(|parts| parts.len() > 1) {
            let count = |placement: &Placement<'_>, host| placement.count(topic, host);
            even_out(placement, &mut failed, &count, &|placement, from, to| {
                of_topic(placement, topic, from, to)
            });
        }
    }
}

pub fn even_out_totals(placement: &mut Placement<'_>) {
    let mut failed = Failed::new(placement);
    even_out(placement, &mut failed, &|placement, host| placement.hosts[host].parts.len(), &of_any_topic);
}

/// Moves the replicas that `choose` finds from the hosts with the highest count to those with the lowest.
fn even_out(
    placement: &mut Placement<'_>,
    failed: &mut Failed,
    count: &dyn Fn(&Placement<'_>, usize) -> usize,
    choose: &dyn Fn(&Placement<'_>, usize, usize) -> Option<usize>,
) {
    failed.search += 1;
    let key =
        |placement: &Placement<'_>, host| (count(placement, host), placement.hosts[host].parts.len(), host);
    let mut order = Vec::from_iter(placement.targets.iter().map(|host| key(placement, *host)));
    order.sort();
    let mut next = |placement: &Placement<'_>, order: &[(usize, usize, usize)]| {
        for &(most, _, from) in order.iter().rev() {
            for &(_, _, to) in order.iter().take_while(|(least, ..)| least + 2 <= most) {
                let pair = &mut failed.searches[from * failed.hosts + to];
                match (*pair != failed.search).then(|| choose(placement, from, to)).flatten() {
                    Some(part) => return Some((part, from, to)),
                    None => *pair = failed.search,
                }
            }
        }
        None
    };
    while let Some((part, from, to)) = next(placement, &order) {
        placement.shift(part, from, to);
        order.retain(|(.., host)| *host != from && *host != to);
        for key in [key(placement, from), key(placement, to)] {
            order.insert(order.partition_point(|other| *other < key), key);
        }
    }
}

/// The replica of a topic whose size is closest to what the target lacks for each replica that it lacks.
fn of_topic(placement: &Placement<'_>, topic: usize, from: usize, to: usize) -> Option<usize> {
    let source = &placement.hosts[from];
    let target = &placement.hosts[to];
    let lacking = source.parts.len().saturating_sub(target.parts.len()).max(1);
    let wanted = (-target.surplus() - target.tolerance / 2).max(0) / lacking as i64;
    let parts = placement.held[topic].get(&from)?.iter().copied();
    let possible = parts.filter(|part| fits(placement, *part, from, to)).take(CANDIDATES);
    possible
        .min_by_key(|part| (placement.cost(*part, from) > 0, (placement.parts[*part].bytes - wanted).abs()))
}

/// The cheapest replica whose move makes neither its topic nor the disks less even.
fn of_any_topic(placement: &Placement<'_>, from: usize, to: usize) -> Option<usize> {
    let source = &placement.hosts[from];
    let target = &placement.hosts[to];
    let is_harmless = |part: &usize| {
        let topic = placement.parts[*part].topic;
        let bytes = placement.parts[*part].bytes;
        source.imbalance(-bytes) + target.imbalance(bytes) <= source.imbalance(0) + target.imbalance(0)
            && fits(placement, *part, from, to)
            && placement.count(topic, from) > placement.count(topic, to)
    };
    // Replicas that the plan has moved already are at the end.
    let possible = source.parts.iter().rev().copied().filter(is_harmless).take(CANDIDATES);
    possible.min_by_key(|part| placement.cost(*part, from))
}

fn fits(placement: &Placement<'_>, part: usize, from: usize, to: usize) -> bool {
    placement.may_shift(part, from, to) && placement.has_room(to, placement.parts[part].bytes)
}
