//! Evens out how full the disks are, without making a topic less even.
//!
//! The search starts if a broker differs from its share by more than the tolerance, and stops at half of it.

use std::collections::BTreeSet;

use super::placement::Placement;

/// Number of brokers with which a broker tries to exchange replicas, in its rack and in others.
const PARTNERS: usize = 3;
/// A step must move at least this fraction of the source's mean replica. Otherwise one huge replica would drive all others
/// off its broker.
const STEP_MIN_DIVISOR: i64 = 100;

/// Number of replicas that can move among which the best one is chosen.
const CANDIDATES: usize = 64;

/// The pairs of hosts between which no single replica, or no swap, has helped. The next pass tries them again.
type Failed = BTreeSet<(usize, usize, bool)>;

/// A replica moves, and maybe a smaller one of its topic moves the other way.
struct Exchange {
    from: usize,
    to: usize,
    part: usize,
    back: Option<usize>,
}

pub fn even_out(placement: &mut Placement<'_>) {
    let targets = placement.targets.clone();
    let mut failed = Failed::new();
    if !targets.iter().any(|host| improve(placement, *host, 1, &mut failed).is_some()) {
        return;
    }
    let mut open = targets;
    while let Some(place) = (0..open.len()).max_by_key(|place| placement.hosts[open[*place]].imbalance(0)) {
        match improve(placement, open[place], 2, &mut failed) {
            Some(Exchange { from, to, part, back }) => {
                placement.shift(part, from, to);
                back.into_iter().for_each(|back| placement.shift(back, to, from));
            }
            None => drop(open.remove(place)),
        }
    }
}

/// A step for a host that differs from its share, and from a partner, by more than the tolerance divided by `divisor`.
fn improve(placement: &Placement<'_>, place: usize, divisor: i64, failed: &mut Failed) -> Option<Exchange> {
    let host = &placement.hosts[place];
    let limit = host.tolerance / divisor;
    let sign = host.surplus().signum();
    if host.surplus().abs() <= limit {
        return None;
    }
    let gap = |other: &usize| sign * (host.surplus() - placement.hosts[*other].surplus());
    let mut partners = Vec::from_iter(placement.targets.iter().copied().filter(|other| gap(other) > limit));
    partners.sort_by_cached_key(|other| -gap(other));
    let mut taken = [0; 2];
    partners.retain(|other| {
        let taken = &mut taken[usize::from(placement.hosts[*other].rack == host.rack)];
        *taken += 1;
        *taken <= PARTNERS
    });
    let pair = |other: &usize| {
        if sign > 0 { Pair::new(placement, place, *other) } else { Pair::new(placement, *other, place) }
    };
    let mut attempts =
        [false, true].into_iter().flat_map(|swaps| partners.iter().map(move |other| (other, swaps)));
    attempts.find_map(|(other, swaps)| {
        let pair = pair(other);
        if failed.contains(&(pair.from, pair.to, swaps)) {
            return None;
        }
        let found = if swaps { pair.swap() } else { pair.single() };
        failed.extend(found.is_none().then_some((pair.from, pair.to, swaps)));
        found
    })
}

/// A fuller and an emptier host.
struct Pair<'a> {
    placement: &'a Placement<'a>,
    from: usize,
    to: usize,
    /// The best number of bytes to move.
    wanted: i64,
}

impl<'a> Pair<'a> {
    fn new(placement: &'a Placement<'a>, from: usize, to: usize) -> Pair<'a> {
        let surplus = placement.hosts[from].surplus();
        let lack = -placement.hosts[to].surplus();
        Pair { placement, from, to, wanted: (surplus + lack) / 2 }
    }

    fn helps(&self, bytes: i64) -> bool {
        let source = &self.placement.hosts[self.from];
        let target = &self.placement.hosts[self.to];
        bytes > source.bytes / source.parts.len() as i64 / STEP_MIN_DIVISOR
            && bytes <= self.wanted + self.wanted / 2
            && source.imbalance(-bytes) + target.imbalance(bytes) < source.imbalance(0) + target.imbalance(0)
    }

    fn single(&self) -> Option<Exchange> {
        let Pair { placement, from, to, wanted } = *self;
        let is_possible = |part: &usize| {
            let topic = placement.parts[*part].topic;
            let bytes = placement.parts[*part].bytes;
            self.helps(bytes)
                && placement.may_shift(*part, from, to)
                && placement.count(topic, from) > placement.count(topic, to)
                && placement.has_room(to, bytes)
        };
        let possible = placement.hosts[from].parts.iter().copied().filter(is_possible).take(CANDIDATES);
        let part = possible.min_by_key(|part| (placement.parts[*part].bytes - wanted).abs())?;
        Some(Exchange { from, to, part, back: None })
    }

    fn swap(&self) -> Option<Exchange> {
        let Pair { placement, from, to, wanted } = *self;
        let sized = |part: &usize| (placement.parts[*part].topic, placement.parts[*part].bytes, *part);
        let backs = placement.hosts[to].parts.iter().filter(|part| placement.may_shift(**part, to, from));
        let mut backs = Vec::from_iter(backs.map(sized));
        backs.sort();
        let mut best: Option<(i64, Exchange)> = None;
        let parts = placement.hosts[from].parts.iter().filter(|part| placement.may_shift(**part, from, to));
        for (topic, bytes, part) in parts.map(sized).filter(|(_, bytes, _)| placement.has_room(to, *bytes)) {
            let place = backs.partition_point(|back| *back < (topic, bytes - wanted, 0));
            for &(_, less, back) in backs[place.saturating_sub(1)..].iter().take(2).filter(|it| it.0 == topic)
            {
                // Bytes that are copied back count against the step.
                let distance = (bytes - less - wanted).abs() + less / 2;
                if best.as_ref().is_none_or(|(least, _)| distance < *least)
                    && self.helps(bytes - less)
                    && placement.has_room(from, less)
                {
                    best = Some((distance, Exchange { from, to, part, back: Some(back) }));
                }
            }
        }
        best.map(|(_, exchange)| exchange)
    }
}
