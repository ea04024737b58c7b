//! Chooses brokers for replicas, and leaves as many as possible where they are.
//!
//! The best broker for a replica has the fewest other replicas of the partition in its rack, then the fewest replicas of
//! the topic, then the fewest of all topics in the plan. A replica moves for balance only to a better broker, so the
//! search ends.

use std::collections::{BTreeMap, BTreeSet};

pub struct Goal<'a> {
    pub racks: &'a BTreeMap<i32, Option<String>>,
    /// The brokers that may get replicas.
    pub targets: BTreeSet<i32>,
    /// The brokers that lose their replicas.
    pub leaving: BTreeSet<i32>,
    /// Default: each partition keeps its own.
    pub factor: Option<usize>,
    /// Also moves replicas and preferred leaders between the targets until these have equal shares.
    pub balance: bool,
}

#[derive(Clone, Debug, Default)]
pub struct Assignment {
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
}

/// Changes the replicas of the partitions of each topic.
///
/// # Errors
/// The replication factor of a partition for which there are too few brokers.
pub fn plan(goal: &Goal, topics: &mut [Vec<Assignment>]) -> Result<(), usize> {
    let mut planner =
        Planner { goal, of_topic: Counts::default(), of_all: Counts::of(topics.iter().flatten()) };
    for partitions in topics.iter_mut() {
        planner.of_topic = Counts::of(partitions.iter());
        partitions.iter_mut().try_for_each(|partition| planner.fit(partition))?;
    }
    if goal.balance {
        topics.iter_mut().for_each(|partitions| planner.balance(partitions));
        balance_leaders(topics);
    }
    Ok(())
}

/// Number of replicas by broker.
#[derive(Default)]
struct Counts(BTreeMap<i32, i64>);

impl Counts {
    fn of<'a>(partitions: impl Iterator<Item = &'a Assignment>) -> Counts {
        let mut counts = Counts::default();
        partitions.flat_map(|partition| &partition.replicas).for_each(|broker| counts.add(*broker, 1));
        counts
    }

    fn get(&self, broker: i32) -> i64 {
        self.0.get(&broker).copied().unwrap_or(0)
    }

    fn add(&mut self, broker: i32, count: i64) {
        *self.0.entry(broker).or_default() += count;
    }
}

struct Planner<'a> {
    goal: &'a Goal<'a>,
    of_topic: Counts,
    of_all: Counts,
}

impl Planner<'_> {
    /// The cost of a replica on this broker, which may be one of `replicas`.
    fn cost(&self, broker: i32, replicas: &[i32]) -> (usize, i64, i64) {
        let rack = |broker: &i32| self.goal.racks.get(broker).and_then(Option::as_ref);
        let shares_rack =
            |other: &&i32| **other != broker && rack(other).is_some() && rack(other) == rack(&broker);
        let own = i64::from(replicas.contains(&broker));
        (
            replicas.iter().filter(shares_rack).count(),
            self.of_topic.get(broker) - own,
            self.of_all.get(broker) - own,
        )
    }

    /// The best target for another replica next to these.
    fn best(&self, replicas: &[i32]) -> Option<i32> {
        let free = self.goal.targets.iter().copied().filter(|broker| !replicas.contains(broker));
        free.min_by_key(|broker| self.cost(*broker, replicas))
    }

    fn count(&mut self, broker: i32, change: i64) {
        self.of_topic.add(broker, change);
        self.of_all.add(broker, change);
    }

    /// Gives a partition the replication factor, without the brokers that leave.
    fn fit(&mut self, Assignment { replicas, isr }: &mut Assignment) -> Result<(), usize> {
        let factor = self.goal.factor.unwrap_or(replicas.len());
        let old = replicas.clone();
        let leaving: Vec<i32> =
            replicas.extract_if(.., |broker| self.goal.leaving.contains(broker)).collect();
        leaving.iter().for_each(|broker| self.count(*broker, -1));
        while replicas.len() > factor {
            let badness = |broker: i32| {
                (!isr.contains(&broker), Some(&broker) != old.first(), self.cost(broker, replicas))
            };
            let worst = (0..replicas.len()).max_by_key(|place| badness(replicas[*place])).unwrap_or(0);
            self.count(replicas.remove(worst), -1);
        }
        // A new broker takes the place of one that has left, so that the others do not lead more.
        let mut vacant = (0..old.len()).filter(|place| leaving.contains(&old[*place]));
        while replicas.len() < factor {
            let broker = self.best(replicas).ok_or(factor)?;
            replicas.insert(vacant.next().unwrap_or(replicas.len()), broker);
            self.count(broker, 1);
        }
        Ok(())
    }

    /// Brokers above their share give first; otherwise one in the middle would give replicas and then get others.
    fn balance(&mut self, partitions: &mut [Assignment]) {
        self.of_topic = Counts::of(partitions.iter());
        let replicas: usize = partitions.iter().map(|partition| partition.replicas.len()).sum();
        for above in [replicas.div_ceil(self.goal.targets.len().max(1)) as i64, 0] {
            while improve_each(partitions.iter_mut(), |replicas| self.improve(replicas, above)) {}
        }
    }

    /// Moves one replica from a broker with more than `above` replicas of the topic to a better broker, if there is one.
    fn improve(&mut self, replicas: &mut Vec<i32>, above: i64) -> bool {
        let mut places: Vec<usize> =
            (0..replicas.len()).filter(|place| self.of_topic.get(replicas[*place]) > above).collect();
        places.sort_by_cached_key(|place| self.cost(replicas[*place], replicas));
        places.into_iter().rev().any(|place| {
            let old = replicas.remove(place);
            self.count(old, -1);
            let better =
                self.best(replicas).filter(|new| self.cost(*new, replicas) < self.cost(old, replicas));
            replicas.insert(place, better.unwrap_or(old));
            self.count(replicas[place], 1);
            better.is_some()
        })
    }
}

/// Changes the order of replicas, which copies nothing.
fn balance_leaders(topics: &mut [Vec<Assignment>]) {
    let mut leads = Counts::default();
    topics
        .iter()
        .flatten()
        .filter_map(|partition| partition.replicas.first())
        .for_each(|first| leads.add(*first, 1));
    let mut improve = |replicas: &mut Vec<i32>| {
        let least = (0..replicas.len()).min_by_key(|place| leads.get(replicas[*place]));
        let better = least.filter(|place| leads.get(replicas[*place]) + 1 < leads.get(replicas[0]));
        if let Some(place) = better {
            leads.add(replicas[0], -1);
            leads.add(replicas[place], 1);
            replicas.swap(0, place);
        }
        better.is_some()
    };
    while improve_each(topics.iter_mut().flatten(), &mut improve) {}
}

/// Whether one of the partitions has changed.
fn improve_each<'a>(
    partitions: impl Iterator<Item = &'a mut Assignment>,
    mut improve: impl FnMut(&mut Vec<i32>) -> bool,
) -> bool {
    partitions.fold(false, |has_changed, partition| improve(&mut partition.replicas) | has_changed)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Brokers 1 to 6 with their racks.
    fn racks(names: &str) -> BTreeMap<i32, Option<String>> {
        (1..=6).map(|id| (id, names.get(id as usize - 1..id as usize).map(str::to_owned))).collect()
    }

    fn goal<'a>(racks: &'a BTreeMap<i32, Option<String>>, targets: &[i32]) -> Goal<'a> {
        let leaving = (1..=6).filter(|broker| !targets.contains(broker)).collect();
        Goal { racks, targets: targets.iter().copied().collect(), leaving, factor: None, balance: false }
    }

    fn planned(goal: &Goal, partitions: &[Vec<i32>]) -> Vec<Vec<i32>> {
        let in_sync = |replicas: &Vec<i32>| Assignment { replicas: replicas.clone(), isr: replicas.clone() };
        let mut topics = [partitions.iter().map(in_sync).collect::<Vec<_>>()];
        plan(goal, &mut topics).expect("enough brokers");
        topics[0].iter().map(|partition| partition.replicas.clone()).collect()
    }

    /// Round robin over the first brokers.
    fn spread(partitions: i32, factor: i32, brokers: i32) -> Vec<Vec<i32>> {
        (0..partitions).map(|first| (first..first + factor).map(|at| at % brokers + 1).collect()).collect()
    }

    fn copies(before: &[Vec<i32>], after: &[Vec<i32>]) -> usize {
        before.iter().zip(after).map(|(old, new)| new.iter().filter(|id| !old.contains(id)).count()).sum()
    }

    fn load(brokers: impl Iterator<Item = i32> + Clone) -> Vec<usize> {
        (1..=6).map(|id| brokers.clone().filter(|broker| *broker == id).count()).collect()
    }

    #[test]
    fn a_broker_that_leaves_is_replaced_in_its_place_and_rack() {
        let racks = racks("abcabc");
        let after = planned(&goal(&racks, &[2, 3, 4, 5, 6]), &spread(3, 3, 3));
        assert_eq!(after, [[4, 2, 3], [2, 3, 4], [3, 4, 2]]);
        let after = planned(&goal(&racks, &[3, 4, 5]), &spread(3, 3, 3));
        assert_eq!(
            after.iter().map(|replicas| replicas.iter().position(|id| *id == 3)).collect::<Vec<_>>(),
            [2, 1, 0].map(Some)
        );
    }

    #[test]
    fn another_factor_keeps_the_preferred_leaders() {
        let (racks, before) = (racks(""), spread(12, 2, 4));
        for (factor, copied) in [(1, 0), (3, 12)] {
            let after = planned(&Goal { factor: Some(factor), ..goal(&racks, &[1, 2, 3, 4]) }, &before);
            assert!(before.iter().zip(&after).all(|(old, new)| old[0] == new[0] && new.len() == factor));
            assert_eq!(copies(&before, &after), copied);
            assert_eq!(load(after.iter().flatten().copied())[..4], [3 * factor; 4]);
        }
    }

    #[test]
    fn a_replica_that_is_out_of_sync_is_dropped_first() {
        let racks = racks("");
        let mut topics = [vec![Assignment { replicas: vec![1, 2, 3], isr: vec![2, 3] }]];
        assert_eq!(plan(&Goal { factor: Some(2), ..goal(&racks, &[1, 2, 3]) }, &mut topics), Ok(()));
        assert_eq!(topics[0][0].replicas, [2, 3]);
        assert_eq!(plan(&Goal { factor: Some(4), ..goal(&racks, &[1, 2, 3]) }, &mut topics), Err(4));
    }

    #[test]
    fn new_brokers_get_their_share_and_no_more_is_copied() {
        let (racks, before) = (racks("abcabc"), spread(60, 3, 3));
        let goal = Goal { balance: true, ..goal(&racks, &[1, 2, 3, 4, 5, 6]) };
        let after = planned(&goal, &before);
        assert_eq!(load(after.iter().flatten().copied()), [30; 6]);
        assert!(load(after.iter().map(|replicas| replicas[0])).iter().all(|count| (9..=11).contains(count)));
        assert_eq!(copies(&before, &after), 90);
        assert!(
            after.iter().all(|replicas| BTreeSet::from_iter(replicas.iter().map(|id| id % 3)).len() == 3)
        );
        assert_eq!(planned(&goal, &after), after);
    }

    #[test]
    fn a_broker_with_its_share_keeps_its_replicas() {
        let (racks, before) = (racks(""), [vec![vec![2]; 5], vec![vec![1]; 10]].concat());
        let after = planned(&Goal { balance: true, ..goal(&racks, &[1, 2, 3]) }, &before);
        assert_eq!(
            (copies(&before, &after), load(after.iter().flatten().copied())),
            (5, vec![5, 5, 5, 0, 0, 0])
        );
    }

    #[test]
    fn topics_with_one_partition_are_spread_too() {
        let racks = racks("");
        let mut topics = vec![vec![Assignment { replicas: vec![1], isr: vec![1] }]; 6];
        assert_eq!(plan(&Goal { balance: true, ..goal(&racks, &[1, 2, 3]) }, &mut topics), Ok(()));
        assert_eq!(load(topics.iter().map(|topic| topic[0].replicas[0]))[..3], [2; 3]);
    }
}
