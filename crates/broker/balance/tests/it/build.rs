//! Clusters and settings for tests.

use klamm_balance::{Broker, Cluster, Disk, Goal, Leaving, Partition, Plan, Topic};
use klamm_settings::BalanceSettings;

pub const GB: i64 = 1 << 30;
pub const BALANCE: fn() -> Goal = || Goal { balances: true, ..Goal::default() };

pub fn settings(values: &[(&str, &str)]) -> BalanceSettings {
    let properties = values.iter().map(|(name, value)| (format!("klamm.balance.{name}"), value.to_string()));
    BalanceSettings::of(&properties.collect()).unwrap()
}

pub fn leaving(ids: &[i32]) -> Goal {
    Goal { leaving: ids.iter().map(|id| (*id, Leaving::KeepingRacks)).collect(), ..Goal::default() }
}

/// Brokers from 1 on, one for each letter, which is its rack; `-` is none.
pub fn brokers(racks: &str) -> Vec<Broker> {
    let broker = |(id, rack): (i32, char)| Broker {
        id,
        rack: (rack != '-').then(|| rack.to_string()),
        ..Broker::default()
    };
    (1..).zip(racks.chars()).map(broker).collect()
}

pub fn partition(replicas: &[i32], bytes: i64) -> Partition {
    let (replicas, isr, leader) = (replicas.to_vec(), replicas.to_vec(), Some(replicas[0]));
    Partition { replicas, isr, leader, bytes: Some(bytes), ..Partition::default() }
}

pub fn topic(name: &str, partitions: impl IntoIterator<Item = Partition>) -> Topic {
    Topic { name: name.into(), min_isr: 1, partitions: partitions.into_iter().collect(), ..Topic::default() }
}

/// Replicas in turn on the first `brokers` brokers.
pub fn striped(
    name: &str,
    partitions: i32,
    factor: i32,
    brokers: i32,
    mut bytes: impl FnMut(i32) -> i64,
) -> Topic {
    let replicas = |number: i32| Vec::from_iter((0..factor).map(|place| (number + place) % brokers + 1));
    topic(name, (0..partitions).map(|number| partition(&replicas(number), bytes(number))))
}

pub fn bytes_on(cluster: &Cluster, id: i32) -> i64 {
    let size = |it: &Partition| {
        if it.adding.contains(&id) { it.copied_bytes / it.adding.len() as i64 } else { it.bytes.unwrap_or(0) }
    };
    cluster.partitions().filter(|partition| partition.replicas.contains(&id)).map(size).sum()
}

/// Gives each broker a disk of this size, on which only its replicas are.
pub fn with_disks(mut cluster: Cluster, total: impl Fn(i32) -> i64) -> Cluster {
    for place in 0..cluster.brokers.len() {
        let id = cluster.brokers[place].id;
        cluster.brokers[place].disks =
            vec![Disk::new(total(id), (total(id) - bytes_on(&cluster, id)).max(0)).unwrap()];
    }
    cluster
}

pub fn applied(cluster: &Cluster, plan: &Plan) -> Cluster {
    let mut after = cluster.clone();
    for change in &plan.moves {
        let topic = after.topics.iter_mut().find(|topic| topic.name == change.partition.topic).unwrap();
        topic.partitions[change.partition.partition as usize] = partition(&change.to, change.bytes);
    }
    match cluster.brokers[0].disks.is_empty() {
        true => after,
        false => with_disks(after, |id| cluster.broker(id).unwrap().disks[0].total_bytes),
    }
}

pub fn racks(cluster: &Cluster, replicas: &[i32]) -> usize {
    let racks = replicas.iter().map(|id| &cluster.broker(*id).unwrap().rack);
    racks.collect::<std::collections::BTreeSet<_>>().len()
}

/// Whether for every number of lost racks, the worst choice of them leaves as many replicas as `before`.
pub fn survives_as_well(cluster: &Cluster, before: &[i32], after: &[i32]) -> bool {
    let all = cluster.brokers.iter().map(|broker| &broker.rack).collect::<std::collections::BTreeSet<_>>();
    let bit = |id: i32| 1 << all.iter().position(|rack| **rack == cluster.broker(id).unwrap().rack).unwrap();
    let worst = |replicas: &[i32], lost_racks: u32| {
        let losses = (0u32..1 << all.len()).filter(|lost| lost.count_ones() == lost_racks);
        losses.map(|lost| replicas.iter().filter(|id| lost & bit(**id) == 0).count()).min()
    };
    (0..all.len() as u32).all(|lost_racks| worst(after, lost_racks) >= worst(before, lost_racks))
}

/// The difference between the largest and the smallest count of these brokers.
pub fn spread(ids: impl IntoIterator<Item = i32>, count: impl Fn(i32) -> usize) -> usize {
    let counts = Vec::from_iter(ids.into_iter().map(count));
    counts.iter().max().unwrap() - counts.iter().min().unwrap()
}
