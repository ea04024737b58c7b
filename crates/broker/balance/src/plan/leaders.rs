//! Evens out the preferred leaders by changing the order of replicas, which copies nothing.
//!
//! If the broker with the most leaderships shares no partition with the one that has the fewest, a leadership is passed
//! along a chain of brokers.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Range;

use super::placement::Placement;

struct Leaders<'a, 'b> {
    placement: &'a mut Placement<'b>,
    /// Number of leaderships of each host.
    totals: Vec<usize>,
    /// Number of leaderships by topic and host.
    of_topics: Vec<BTreeMap<usize, usize>>,
}

/// The leaderships that are evened out: those of one topic, or all.
type Scope = Option<usize>;

pub fn even_out(placement: &mut Placement<'_>) {
    let totals = vec![0; placement.hosts.len()];
    let of_topics = vec![BTreeMap::new(); placement.held.len()];
    let mut leaders = Leaders { placement, totals, of_topics };
    for part in &leaders.placement.parts {
        if let Some(&first) = part.hosts.first() {
            leaders.totals[first] += 1;
            *leaders.of_topics[part.topic].entry(first).or_default() += 1;
        }
    }
    let mut start = 0;
    for (topic, found) in leaders.placement.cluster.topics.iter().enumerate() {
        leaders.even_out(Some(topic), start..start + found.partitions.len());
        start += found.partitions.len();
    }
    leaders.even_out(None, 0..start);
}

impl Leaders<'_, '_> {
    fn count(&self, scope: Scope, host: usize) -> usize {
        scope.map_or(self.totals[host], |topic| self.of_topics[topic].get(&host).copied().unwrap_or(0))
    }

    /// The hosts that may become the preferred leader of a part. For the totals, its topic must not become less even.
    fn successors(&self, scope: Scope, part: usize) -> impl Iterator<Item = usize> {
        let part = &self.placement.parts[part];
        let hosts = &self.placement.hosts;
        let topic = Some(part.topic);
        let first = part.hosts.first().copied();
        let leader = first.filter(|first| part.is_movable && hosts[*first].is_target);
        part.hosts.iter().copied().skip(1).filter(move |host| {
            let keeps_topic =
                |leader| scope.is_some() || self.count(topic, leader) > self.count(topic, *host);
            hosts[*host].is_target && leader.is_some_and(keeps_topic)
        })
    }

    fn even_out(&mut self, scope: Scope, parts: Range<usize>) {
        while self.pass_on(scope, parts.clone()) || self.pass_along_chain(scope, parts.clone()) {}
    }

    /// Gives each leadership to the replica with the fewest, if that has at least two less.
    fn pass_on(&mut self, scope: Scope, parts: Range<usize>) -> bool {
        let mut has_changed = false;
        for part in parts {
            let best = self
                .successors(scope, part)
                .min_by_key(|host| (self.count(scope, *host), self.totals[*host]));
            if let Some(host) = best
                && self.count(scope, host) + 2 <= self.count(scope, self.placement.parts[part].hosts[0])
            {
                self.promote(part, host);
                has_changed = true;
            }
        }
        has_changed
    }

    /// Searches from the hosts with the most leaderships for one with at least two less, and changes that chain.
    fn pass_along_chain(&mut self, scope: Scope, parts: Range<usize>) -> bool {
        let mut edges = BTreeMap::<usize, BTreeMap<usize, usize>>::new();
        for part in parts {
            let leader = self.placement.parts[part].hosts.first();
            for (from, to) in
                leader.into_iter().flat_map(|it| self.successors(scope, part).map(|to| (*it, to)))
            {
                edges.entry(from).or_default().insert(to, part);
            }
        }
        // For each host that was reached, the part whose leadership it would get.
        let mut reached = BTreeMap::<usize, Option<usize>>::new();
        let unvisited = |reached: &BTreeMap<_, _>| {
            let open = edges.keys().copied().filter(|host| !reached.contains_key(host));
            open.min_by_key(|host| Reverse(self.count(scope, *host)))
        };
        while let Some(start) = unvisited(&reached) {
            reached.insert(start, None);
            let mut queue = std::collections::VecDeque::from([start]);
            while let Some(mut host) = queue.pop_front() {
                if self.count(scope, host) + 2 <= self.count(scope, start) {
                    while let Some(part) = reached[&host] {
                        host = self.promote(part, host);
                    }
                    return true;
                }
                for (&next, &part) in edges.get(&host).into_iter().flatten() {
                    if let Entry::Vacant(entry) = reached.entry(next) {
                        entry.insert(Some(part));
                        queue.push_back(next);
                    }
                }
            }
        }
        false
    }

    /// Makes a replica the preferred leader, and returns the one before.
    fn promote(&mut self, part: usize, host: usize) -> usize {
        let part = &mut self.placement.parts[part];
        let before = part.hosts[0];
        let place = part.hosts.iter().position(|other| *other == host).unwrap_or(0);
        part.hosts.swap(0, place);
        self.totals[before] -= 1;
        self.totals[host] += 1;
        *self.of_topics[part.topic].entry(before).or_default() -= 1;
        *self.of_topics[part.topic].entry(host).or_default() += 1;
        before
    }
}
