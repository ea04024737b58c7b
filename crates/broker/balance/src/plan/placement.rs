//! The replicas of all partitions while a plan is made. Brokers, topics and partitions are positions in lists.

use std::collections::BTreeMap;

use klamm_settings::BalanceSettings;

use super::{Goal, Leaving, Load, Move};
use crate::{Broker, Cluster, Partition};

/// Minimum of the difference from its share that a broker is allowed, in bytes.
const TOLERANCE_BYTES_MIN: i64 = 1 << 20;

pub struct Placement<'a> {
    pub cluster: &'a Cluster,
    pub settings: &'a BalanceSettings,
    pub hosts: Vec<Host<'a>>,
    /// The hosts that may get replicas. They are also the only ones that give replicas for the sake of balance.
    pub targets: Vec<usize>,
    /// Sorted by topic.
    pub parts: Vec<Part<'a>>,
    /// For each topic, its parts by host.
    pub held: Vec<BTreeMap<usize, Vec<usize>>>,
    /// Number of replicas that were shifted.
    pub steps: usize,
    /// Number of racks of the hosts.
    racks: usize,
}

/// A broker with its planned replicas.
pub struct Host<'a> {
    pub broker: &'a Broker,
    /// Equal for brokers of one rack. As in Kafka, those without a rack count as one rack.
    pub rack: usize,
    pub leaving: Option<Leaving>,
    pub is_target: bool,
    pub parts: Vec<usize>,
    pub bytes: i64,
    /// What running reassignments and the plan add to its disks, less what the plan removes.
    pub growth: i64,
    /// Bytes that running reassignments remove, or that wait for their deletion.
    pub freeing: i64,
    /// The bytes that it would have if all targets were equally full.
    pub share: i64,
    /// The difference from the share above which balancing starts.
    pub tolerance: i64,
}

/// A partition with its planned replicas.
pub struct Part<'a> {
    pub partition: &'a Partition,
    pub topic: usize,
    pub number: usize,
    pub bytes: i64,
    pub hosts: Vec<usize>,
    /// It may move for the sake of balance.
    pub is_movable: bool,
    /// It has exactly one replica in each rack, so none can change its rack. This saves most of the time of a plan.
    fills_racks: bool,
}

impl<'a> Placement<'a> {
    pub fn new(cluster: &'a Cluster, settings: &'a BalanceSettings, goal: &Goal) -> Placement<'a> {
        let host = |(broker, growth): (&'a Broker, i64)| {
            let leaving = goal.leaving.get(&broker.id).copied();
            let rack = cluster.brokers.iter().position(|other| other.rack == broker.rack).unwrap_or(0);
            let is_target = broker.is_active() && !broker.is_cordoned && leaving.is_none();
            Host {
                broker,
                rack,
                leaving,
                is_target,
                parts: Vec::new(),
                bytes: 0,
                growth,
                freeing: goal.deleting.get(&broker.id).copied().unwrap_or(0),
                share: 0,
                tolerance: 0,
            }
        };
        let hosts: Vec<_> = cluster.brokers.iter().zip(cluster.arriving()).map(host).collect();
        let targets = (0..hosts.len()).filter(|place| hosts[*place].is_target).collect();
        let parts = Vec::new();
        let held = Vec::new();
        let racks = hosts.iter().enumerate().filter(|(place, host)| host.rack == *place).count();
        let mut placement = Placement { cluster, settings, hosts, targets, parts, held, steps: 0, racks };
        (0..cluster.topics.len()).for_each(|topic| placement.add_topic(topic));
        placement.divide_bytes();
        placement
    }

    fn add_topic(&mut self, topic: usize) {
        let cluster = self.cluster;
        let found = &self.cluster.topics[topic];
        let mean_bytes = found.mean_bytes();
        let is_excluded = self.settings.excludes(&found.name);
        let mut held = BTreeMap::<usize, Vec<usize>>::new();
        for (number, partition) in found.partitions.iter().enumerate() {
            let bytes = partition.bytes.unwrap_or(mean_bytes);
            let hosts: Vec<_> = partition.target().filter_map(|id| cluster.place_of(id)).collect();
            for &place in &hosts {
                self.hosts[place].parts.push(self.parts.len());
                self.hosts[place].bytes += bytes;
                held.entry(place).or_default().push(self.parts.len());
            }
            for place in partition.removing.iter().filter_map(|id| cluster.place_of(*id)) {
                self.hosts[place].freeing += bytes;
            }
            let is_free = !is_excluded && !partition.is_moving() && partition.leader.is_some();
            let is_movable = is_free && !hosts.iter().any(|place| self.hosts[*place].must_be_replaced());
            let fills_racks = self.fills_racks(&hosts);
            self.parts.push(Part { partition, topic, number, bytes, hosts, is_movable, fills_racks });
        }
        self.held.push(held);
    }

    fn fills_racks(&self, hosts: &[usize]) -> bool {
        let rack = |host: &usize| self.hosts[*host].rack;
        hosts.len() == self.racks
            && (1..hosts.len()).all(|at| hosts[..at].iter().all(|host| rack(host) != rack(&hosts[at])))
    }

    /// Sets the shares. The capacity of a broker is what its replicas and its free space add up to, so other files on its
    /// disks count as a smaller disk.
    fn divide_bytes(&mut self) {
        let capacity = |host: &Host<'_>| {
            Some((host.broker.usable_bytes()? + host.freeing + host.bytes - host.growth).max(1) as f64)
        };
        let known: Vec<f64> = self.targets.iter().filter_map(|place| capacity(&self.hosts[*place])).collect();
        let mean = if known.is_empty() { 1.0 } else { known.iter().sum::<f64>() / known.len() as f64 };
        let divided = self.hosts.iter().filter(|host| host.is_target || host.leaving.is_some());
        let per_capacity =
            divided.map(|host| host.bytes as f64).sum::<f64>() / (mean * self.targets.len() as f64);
        for host in self.hosts.iter_mut().filter(|host| host.is_target) {
            host.share = (capacity(host).unwrap_or(mean) * per_capacity) as i64;
            host.tolerance = (host.share / 100 * self.settings.tolerance_percent).max(TOLERANCE_BYTES_MIN);
        }
    }

    /// Number of replicas of a topic on a host.
    pub fn count(&self, topic: usize, host: usize) -> usize {
        self.held[topic].get(&host).map_or(0, Vec::len)
    }

    pub fn has_room(&self, host: usize, bytes: i64) -> bool {
        let Host { broker, growth, .. } = self.hosts[host];
        broker.has_room(bytes, growth, self.settings.disk_max_percent)
    }

    /// Number of replicas of a part in the rack of `host`, without that on `except`.
    pub fn in_rack(&self, part: usize, host: usize, except: usize) -> usize {
        let is_near = |other: &&usize| **other != except && self.hosts[**other].rack == self.hosts[host].rack;
        self.parts[part].hosts.iter().filter(is_near).count()
    }

    /// Whether a replica may move for the sake of balance, if there is room: the racks of its partition become no less even.
    pub fn may_shift(&self, part: usize, from: usize, to: usize) -> bool {
        let Part { is_movable, hosts, fills_racks, .. } = &self.parts[part];
        if *fills_racks {
            return *is_movable && from != to && self.hosts[from].rack == self.hosts[to].rack;
        }
        let keeps_spread = || self.in_rack(part, to, from) <= self.in_rack(part, from, from);
        *is_movable && !hosts.contains(&to) && keeps_spread()
    }

    /// The bytes that the plan copies in addition if this replica moves.
    pub fn cost(&self, part: usize, from: usize) -> i64 {
        let Part { partition, bytes, .. } = self.parts[part];
        if partition.replicas.contains(&self.hosts[from].broker.id) { bytes + 1 } else { 0 }
    }

    /// Moves a replica. The new host takes the position of the old one, also that of the preferred leader.
    pub fn shift(&mut self, part: usize, from: usize, to: usize) {
        let Part { topic, bytes, ref mut hosts, .. } = self.parts[part];
        hosts.iter_mut().filter(|host| **host == from).for_each(|host| *host = to);
        for list in [&mut self.hosts[from].parts, self.held[topic].entry(from).or_default()] {
            let place = list.iter().position(|other| *other == part).expect("the host has the replica");
            list.swap_remove(place);
        }
        self.hosts[to].parts.push(part);
        self.held[topic].entry(to).or_default().push(part);
        for (host, change) in [(from, -bytes), (to, bytes)] {
            self.hosts[host].bytes += change;
            self.hosts[host].growth += change;
        }
        self.parts[part].fills_racks = self.fills_racks(&self.parts[part].hosts);
        self.steps += 1;
    }

    pub fn loads(&self) -> Vec<Load> {
        let load = |host: &Host<'_>| Load { replicas: host.parts.len(), leaders: 0, bytes: host.bytes };
        let mut loads: Vec<Load> = self.hosts.iter().map(load).collect();
        self.parts.iter().filter_map(|part| part.hosts.first()).for_each(|first| loads[*first].leaders += 1);
        loads
    }

    pub fn moves(&self) -> Vec<Move> {
        let is_leaving =
            |id: &i32| self.cluster.place_of(*id).is_some_and(|it| self.hosts[it].leaving.is_some());
        let mut moves = Vec::new();
        for Part { partition, topic, number, bytes, hosts, .. } in &self.parts {
            let to = || hosts.iter().map(|host| self.hosts[*host].broker.id);
            if !to().eq(partition.target()) {
                let from = partition.replicas.clone();
                let partition = self.cluster.topics[*topic].id_of(*number);
                let is_required = from.iter().any(is_leaving);
                moves.push(Move { partition, from, to: to().collect(), bytes: *bytes, is_required });
            }
        }
        moves
    }
}

impl Host<'_> {
    /// Whether no new list of replicas may name it.
    pub fn must_be_replaced(&self) -> bool {
        self.leaving.is_some() || self.broker.is_cordoned
    }

    /// Bytes above its share; negative below it.
    pub fn surplus(&self) -> i64 {
        self.bytes - self.share
    }

    /// The square of the distance from half of the tolerance after a change of its bytes; 0 within it.
    pub fn imbalance(&self, change: i64) -> i128 {
        i128::from(((self.surplus() + change).abs() - self.tolerance / 2).max(0)).pow(2)
    }
}
