//! Chooses the replicas of every partition. The same input gives the same plan.
//!
//! | Goal | Module |
//! |---|---|
//! | 1. Brokers that leave have no replicas | `repairs` |
//! | 2. Each partition is spread over the racks as evenly as possible | `repairs` |
//! | 3. Disks are below their limit | `repairs` |
//! | 4. Each topic has the same number of replicas on each broker | `counts` |
//! | 5. Disks are equally full; then, brokers have the same number of replicas | `sizes`, `counts` |
//! | 6. Brokers are the preferred leaders of the same number of partitions, of each topic and in total | `leaders` |
//!
//! Each step improves one goal and makes no earlier one worse, so the search ends. It ends where no step is possible, so a
//! plan for the resulting cluster is empty.

mod counts;
mod leaders;
mod placement;
mod repairs;
mod sizes;

use std::collections::BTreeMap;

use klamm_base::TopicPartition;
use klamm_settings::BalanceSettings;

use crate::{Cause, Cluster, Obstacle};
use placement::Placement;

/// Maximum number of passes over the goals. A plan that is cut short is valid, and the next one continues it.
const PASSES_MAX: usize = 20;

/// What a plan is for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Goal {
    /// The brokers to empty.
    pub leaving: BTreeMap<i32, Leaving>,
    /// Without it, only the first goal counts.
    pub balances: bool,
    /// For each broker, the bytes on its disks that wait for their deletion.
    pub deleting: BTreeMap<i32, i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leaving {
    KeepingRacks,
    /// Its partitions may be in fewer racks afterwards, or be spread over them less evenly.
    AllowingFewerRacks,
}

#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// Required moves come first.
    pub moves: Vec<Move>,
    pub obstacles: Vec<Obstacle>,
    /// In the order of [`Cluster::brokers`].
    pub brokers: Vec<BrokerLoad>,
    /// Whether a partition is spread unevenly over racks, or a disk above its limit, and moves improve that.
    pub has_repairs: bool,
}

/// A new list of replicas for a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    pub partition: TopicPartition,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    /// Size of one replica.
    pub bytes: i64,
    /// It takes a replica off a broker that leaves.
    pub is_required: bool,
}

#[derive(Clone, Debug, Default)]
pub struct BrokerLoad {
    pub id: i32,
    /// Running reassignments count as finished.
    pub before: Load,
    pub after: Load,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    pub replicas: usize,
    /// Number of partitions of which the broker is the preferred leader.
    pub leaders: usize,
    pub bytes: i64,
}

pub fn plan(cluster: &Cluster, settings: &BalanceSettings, goal: &Goal) -> Plan {
    let mut placement = Placement::new(cluster, settings, goal);
    let before = placement.loads();
    let mut obstacles = repairs::empty_leaving(&mut placement);
    let mut has_repairs = false;
    if goal.balances {
        for _ in 0..PASSES_MAX {
            let steps = placement.steps;
            repairs::spread_over_racks(&mut placement);
            repairs::relieve_full_disks(&mut placement);
            has_repairs |= placement.steps > steps;
            counts::even_out_topics(&mut placement);
            sizes::even_out(&mut placement);
            counts::even_out_totals(&mut placement);
            if placement.steps == steps {
                break;
            }
        }
        leaders::even_out(&mut placement);
        obstacles.extend(limits(&placement));
    }
    let mut moves = placement.moves();
    moves.sort_by_key(|change| !change.is_required);
    let loads = cluster.brokers.iter().zip(before.into_iter().zip(placement.loads()));
    let brokers =
        loads.map(|(broker, (before, after))| BrokerLoad { id: broker.id, before, after }).collect();
    Plan { moves, obstacles, brokers, has_repairs }
}

/// What keeps the plan from being even.
fn limits(placement: &Placement<'_>) -> Vec<Obstacle> {
    let mut obstacles = Vec::new();
    for (place, host) in placement.hosts.iter().enumerate().filter(|(_, host)| host.leaving.is_none()) {
        let broker = host.broker.id;
        let cause = match () {
            () if !host.broker.is_active() => Cause::Down { broker },
            () if host.broker.is_cordoned => Cause::Cordoned { broker },
            () if !placement.has_room(place, 0) => Cause::Full { broker },
            () => continue,
        };
        obstacles.push(Obstacle::general(cause));
    }
    for topic in &placement.cluster.topics {
        if placement.settings.excludes(&topic.name) {
            obstacles.push(Obstacle::general(Cause::Excluded { topic: topic.name.to_string() }));
            continue;
        }
        for (number, _) in topic.partitions.iter().enumerate().filter(|(_, it)| it.leader.is_none()) {
            obstacles.push(Obstacle {
                partition: Some(topic.id_of(number)),
                ..Obstacle::general(Cause::NoLeader)
            });
        }
    }
    obstacles
}

impl Goal {
    /// Whether the user has accepted a weaker spread over racks for a partition with these replicas.
    pub(crate) fn allows_weaker_spread(&self, replicas: &[i32]) -> bool {
        replicas.iter().any(|id| self.leaving.get(id) == Some(&Leaving::AllowingFewerRacks))
    }
}

impl Move {
    /// The brokers that get a replica.
    pub fn adding(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }

    pub fn copy_bytes(&self) -> i64 {
        self.bytes * self.adding().count() as i64
    }
}

impl Plan {
    pub fn copy_bytes(&self) -> i64 {
        self.moves.iter().map(Move::copy_bytes).sum()
    }

    /// The time that the busiest broker needs at this rate, without records that arrive meanwhile.
    pub fn seconds(&self, cluster: &Cluster, bytes_per_second: i64) -> u64 {
        let mut traffic = BTreeMap::<(Option<i32>, bool), i64>::new();
        for change in &self.moves {
            let leader = cluster.partition(&change.partition).and_then(|partition| partition.leader);
            *traffic.entry((leader, false)).or_default() += change.copy_bytes();
            change.adding().for_each(|id| *traffic.entry((Some(id), true)).or_default() += change.bytes);
        }
        let most = traffic.values().copied().max().unwrap_or(0);
        most.unsigned_abs().div_ceil(bytes_per_second.max(1).unsigned_abs())
    }
}
