//! What every assignment must be: complete, without duplicates, balanced, and close to the one before.

use proptest::prelude::*;

use super::*;

fn topic(number: u8) -> Uuid {
    Uuid([number; 16])
}

fn members(subscriptions: &[Vec<u8>]) -> Vec<(String, BTreeSet<Uuid>)> {
    let member = |(index, topics): (usize, &Vec<u8>)| {
        (format!("m{index:02}"), topics.iter().map(|number| topic(*number)).collect())
    };
    subscriptions.iter().enumerate().map(member).collect()
}

fn assign(
    assignor: ServerAssignor,
    members: &[(String, BTreeSet<Uuid>)],
    topics: &BTreeMap<Uuid, i32>,
    before: &[Partitions],
) -> Vec<Partitions> {
    let none = Partitions::new();
    let subscribers = members.iter().enumerate().map(|(index, (member_id, topics))| Subscriber {
        member_id,
        instance_id: None,
        topics: topics.clone(),
        assigned: before.get(index).unwrap_or(&none),
    });
    let subscribers: Vec<_> = subscribers.collect();
    super::assign(assignor, &subscribers, topics)
}

fn count(partitions: &Partitions) -> usize {
    partitions.values().map(BTreeSet::len).sum()
}

/// Every partition of a topic that is read belongs to exactly one of its readers (invariant 41).
fn check(members: &[(String, BTreeSet<Uuid>)], topics: &BTreeMap<Uuid, i32>, assigned: &[Partitions]) {
    let mut seen = BTreeSet::new();
    for ((member_id, subscribed), partitions) in members.iter().zip(assigned) {
        for (topic, partitions) in partitions {
            assert!(subscribed.contains(topic), "{member_id} does not read {topic}");
            assert!(!partitions.is_empty());
            partitions
                .iter()
                .for_each(|partition| assert!(seen.insert((*topic, *partition)), "{partition} twice"));
        }
    }
    let read = |topic: &Uuid| members.iter().any(|(_, topics)| topics.contains(topic));
    let all = topics.iter().filter(|(topic, _)| read(topic)).map(|(_, partitions)| *partitions as usize);
    assert_eq!(seen.len(), all.sum::<usize>());
}

#[test]
fn ranges_are_continuous_and_the_first_are_larger() {
    let members = members(&[vec![1, 2], vec![1, 2], vec![1]]);
    let topics = BTreeMap::from([(topic(1), 7), (topic(2), 3)]);
    let assigned = assign(ServerAssignor::Range, &members, &topics, &[]);
    let of =
        |index: usize, number| assigned[index].get(&topic(number)).map(|set| set.iter().copied().collect());
    assert_eq!([of(0, 1), of(1, 1), of(2, 1)], [Some(vec![0, 1, 2]), Some(vec![3, 4]), Some(vec![5, 6])]);
    assert_eq!([of(0, 2), of(1, 2), of(2, 2)], [Some(vec![0, 1]), Some(vec![2]), None]);
}

#[test]
fn static_members_come_first() {
    let none = Partitions::new();
    let subscriber = |member_id, instance_id| Subscriber {
        member_id,
        instance_id,
        topics: BTreeSet::from([topic(1)]),
        assigned: &none,
    };
    let members = [subscriber("a", None), subscriber("z", Some("i2")), subscriber("y", Some("i3"))];
    let assigned = super::assign(ServerAssignor::Range, &members, &BTreeMap::from([(topic(1), 3)]));
    let first = |index: usize| assigned[index][&topic(1)].first().copied();
    assert_eq!([first(0), first(1), first(2)], [Some(2), Some(0), Some(1)]);
}

#[test]
fn uniform_members_keep_what_they_have() {
    let topics = BTreeMap::from([(topic(1), 5), (topic(2), 5)]);
    let two = members(&[vec![1, 2], vec![1, 2]]);
    let before = assign(ServerAssignor::Uniform, &two, &topics, &[]);
    assert_eq!([count(&before[0]), count(&before[1])], [5, 5]);
    let three = members(&[vec![1, 2], vec![1, 2], vec![1, 2]]);
    let after = assign(ServerAssignor::Uniform, &three, &topics, &before);
    assert_eq!([count(&after[0]), count(&after[1]), count(&after[2])], [4, 3, 3]);
    for (before, after) in before.iter().zip(&after) {
        let is_kept = |(topic, partitions): (&Uuid, &BTreeSet<i32>)| partitions.is_subset(&before[topic]);
        assert!(after.iter().all(is_kept), "nothing moves between the first two");
    }
}

#[test]
fn a_reader_of_more_topics_gets_fewer_partitions_of_the_shared_one() {
    let topics = BTreeMap::from([(topic(1), 4), (topic(2), 2)]);
    let members = members(&[vec![1], vec![1, 2]]);
    let assigned = assign(ServerAssignor::Uniform, &members, &topics, &[]);
    assert_eq!([count(&assigned[0]), count(&assigned[1])], [3, 3]);
}

proptest! {
    #![proptest_config(klamm_testing::proptest_config!(256))]

    #[test]
    fn assignments_are_complete_and_balanced_randomized(
        subscriptions in proptest::collection::vec(proptest::collection::vec(0..5_u8, 1..5), 1..9),
        sizes in proptest::collection::vec(1..12_i32, 5),
        is_even in any::<bool>(),
        leaves in 0..9_usize,
    ) {
        let mut subscriptions = subscriptions;
        if is_even {
            let first = subscriptions[0].clone();
            subscriptions.fill(first);
        }
        let topics: BTreeMap<Uuid, i32> = (0..5).map(|number| (topic(number), sizes[number as usize])).collect();
        for assignor in ServerAssignor::ALL {
            let mut members = members(&subscriptions);
            let mut assigned = assign(assignor, &members, &topics, &[]);
            check(&members, &topics, &assigned);
            // The same members again: nothing moves.
            prop_assert_eq!(&assigned, &assign(assignor, &members, &topics, &assigned));
            if members.len() > 1 {
                members.remove(leaves % subscriptions.len());
                assigned.remove(leaves % subscriptions.len());
                assigned = assign(assignor, &members, &topics, &assigned);
                check(&members, &topics, &assigned);
            }
            if is_even && assignor == ServerAssignor::Uniform {
                let counts = || assigned.iter().map(count);
                prop_assert!(counts().max() <= counts().min().map(|least| least + 1));
            }
            // No partition could move to a reader with at least two fewer.
            for (giver, partitions) in assigned.iter().enumerate().filter(|_| assignor == ServerAssignor::Uniform) {
                for (taker, (_, read)) in members.iter().enumerate() {
                    let shares = partitions.keys().any(|topic| read.contains(topic));
                    let difference = count(partitions).saturating_sub(count(&assigned[taker]));
                    prop_assert!(!shares || difference <= 1, "{giver} has {difference} more than {taker}");
                }
            }
        }
    }
}
