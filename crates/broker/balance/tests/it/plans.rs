//! The planner's goals.

use klamm_balance::{BrokerState, Cause, Cluster, Leaving, Plan, plan};
use klamm_base::rng::{Rng, SeededRng};
use klamm_testing::random::seeds;

use crate::build::*;

/// Balances a cluster, and checks that a second plan is empty.
fn balanced(cluster: &Cluster) -> (Plan, Cluster) {
    let planned = plan(cluster, &settings(&[]), &BALANCE());
    let after = applied(cluster, &planned);
    assert_eq!(plan(&after, &settings(&[]), &BALANCE()).moves, []);
    (planned, after)
}

fn causes(plan: &Plan) -> Vec<Cause> {
    plan.obstacles.iter().map(|obstacle| obstacle.cause.clone()).collect()
}

#[test]
fn a_fourth_broker_gets_its_share_with_the_fewest_bytes() {
    let topics = [(1, 3), (3, 3), (6, 3), (7, 2), (12, 1), (50, 3), (24, 3)].into_iter().enumerate();
    let topics = topics.map(|(name, (count, factor))| striped(&format!("t{name}"), count, factor, 3, |_| GB));
    let cluster = with_disks(Cluster::new(brokers("----"), topics.collect()), |_| 1000 * GB);
    let (planned, after) = balanced(&cluster);
    for topic in &after.topics {
        assert!(
            spread(1..=4, |id| topic.partitions.iter().filter(|it| it.replicas.contains(&id)).count()) <= 1
        );
        assert!(spread(1..=4, |id| topic.partitions.iter().filter(|it| it.replicas[0] == id).count()) <= 1);
    }
    assert!(spread(1..=4, |id| after.replicas_on(id)) <= 1);
    assert!(spread(1..=4, |id| after.partitions().filter(|it| it.replicas[0] == id).count()) <= 1);
    let least = (1..=3).map(|id| bytes_on(&cluster, id)).sum::<i64>() / 4;
    assert!(planned.copy_bytes() <= least * 11 / 10, "{} GB", planned.copy_bytes() / GB);
}

#[test]
fn disks_are_even_with_sizes_that_differ_a_thousandfold_randomized() {
    for seed in seeds(0..30) {
        let mut rng = SeededRng::new(seed);
        let mut topic = |name: usize| {
            striped(&format!("t{name}"), 40, 2, 4, |_| GB / 1000 * [1, 10, 100, 1000][rng.below(4) as usize])
        };
        let cluster = Cluster::new(brokers("-----"), (0..5).map(&mut topic).collect());
        let after = balanced(&with_disks(cluster, |_| 1000 * GB)).1;
        let mean = (1..=5).map(|id| bytes_on(&after, id)).sum::<i64>() / 5;
        assert!((1..=5).all(|id| (bytes_on(&after, id) - mean).abs() <= mean / 10));
    }
}

#[test]
fn a_larger_disk_gets_the_larger_replicas() {
    let topic = striped("t", 40, 1, 2, |number| if number % 4 < 2 { 4 * GB } else { GB });
    let after =
        balanced(&with_disks(Cluster::new(brokers("--"), vec![topic]), |id| i64::from(id) * 100 * GB)).1;
    assert_eq!((after.replicas_on(1), after.replicas_on(2)), (20, 20));
    assert!((30..=36).contains(&(bytes_on(&after, 1) / GB)), "{}", bytes_on(&after, 1) / GB);
}

#[test]
fn a_difference_within_the_tolerance_moves_nothing() {
    let topic =
        striped("t", 20, 1, 2, |number| if number % 2 == 0 { 108 * GB } else { 92 * GB } + i64::from(number));
    assert_eq!(balanced(&Cluster::new(brokers("--"), vec![topic])).0.moves, []);
}

#[test]
fn partitions_are_spread_over_racks_and_unequal_racks_are_even_within() {
    let after = balanced(&Cluster::new(brokers("aaabbc"), vec![striped("t", 60, 3, 3, |_| GB)])).1;
    assert!(after.partitions().all(|partition| racks(&after, &partition.replicas) == 3));
    assert_eq!(Vec::from_iter((1..=6).map(|id| after.replicas_on(id))), [20, 20, 20, 30, 30, 60]);
}

#[test]
fn a_full_disk_is_relieved_and_gets_nothing() {
    let cluster = with_disks(Cluster::new(brokers("--"), vec![striped("t", 20, 1, 2, |_| GB)]), |id| {
        [11, 100][id as usize - 1] * GB
    });
    assert_eq!(balanced(&cluster).1.replicas_on(1), 8);
    let mut cluster =
        with_disks(Cluster::new(brokers("--"), vec![striped("t", 4, 1, 1, |_| GB)]), |_| 100 * GB);
    cluster.brokers[1].disks[0].usable_bytes = 10 * GB;
    let planned = plan(&cluster, &settings(&[]), &BALANCE());
    assert_eq!((planned.moves.len(), causes(&planned)), (0, vec![Cause::Full { broker: 2 }]));
}

#[test]
fn leaderships_are_passed_along_a_chain() {
    let partitions = [[1, 2], [1, 2], [2, 3], [3, 4]].map(|replicas| partition(&replicas, 0));
    let extra = [[1], [4], [4], [3]].map(|replicas| partition(&replicas, 0));
    let mut cluster = Cluster::new(brokers("----"), vec![topic("t", partitions), topic("x", extra)]);
    // No replica can move to a full disk.
    cluster = with_disks(cluster, |_| GB);
    cluster.brokers.iter_mut().for_each(|broker| broker.disks[0].usable_bytes = 0);
    let planned = plan(&cluster, &settings(&[]), &BALANCE());
    assert_eq!(Vec::from_iter(planned.moves.iter().map(|it| it.to.clone())), [[2, 1], [3, 2], [4, 3]]);
}

#[test]
fn what_may_not_move_is_named() {
    let topics =
        vec![striped("kept", 8, 1, 1, |_| GB), topic("t", [partition(&[1, 3], GB), partition(&[1, 3], GB)])];
    let mut cluster = Cluster::new(brokers("----"), topics);
    (cluster.brokers[2].is_cordoned, cluster.brokers[3].state) = (true, BrokerState::Fenced);
    let planned = plan(&cluster, &settings(&[("exclude.topics", "k*")]), &BALANCE());
    assert_eq!(planned.moves, []);
    assert_eq!(
        causes(&planned),
        [Cause::Cordoned { broker: 3 }, Cause::Down { broker: 4 }, Cause::Excluded { topic: "kept".into() }]
    );
    assert_eq!(plan(&cluster, &settings(&[("exclude.topics", "k*")]), &leaving(&[1])).obstacles.len(), 2);
}

#[test]
fn a_broker_is_emptied_together_with_the_cordoned_replicas_of_its_partitions() {
    let mut cluster = Cluster::new(
        brokers("-----"),
        vec![topic("t", [partition(&[3, 4, 1], GB), partition(&[4, 1, 2], GB)])],
    );
    cluster.brokers[3].is_cordoned = true;
    let moves = plan(&cluster, &settings(&[("exclude.topics", "t")]), &leaving(&[3])).moves;
    assert_eq!(moves.len(), 1);
    assert!(moves[0].is_required && [[2, 5, 1], [5, 2, 1]].iter().any(|to| moves[0].to == to), "{moves:?}");
}

#[test]
fn an_impossible_removal_names_partition_and_reason() {
    let reason = |cluster: &Cluster| plan(cluster, &settings(&[]), &leaving(&[3])).obstacles[0].to_string();
    let three = |racks| Cluster::new(brokers(racks), vec![topic("t", [partition(&[1, 2, 3], GB)])]);
    assert!(reason(&three("---")).starts_with(
        "t-0 cannot move: it has 3 replicas, and the number of brokers that can hold them is 2"
    ));
    assert!(reason(&three("abca")).contains("racks would fall from 3 to 2"));
    assert!(reason(&with_disks(three("----"), |_| GB)).contains("klamm.balance.disk.max.percent"));
    let mut offline = three("----");
    offline.topics[0].partitions[0].leader = None;
    assert!(reason(&offline).contains("no leader"));
    let mut confirmed = leaving(&[]);
    confirmed.leaving.insert(3, Leaving::AllowingFewerRacks);
    assert_eq!(plan(&three("abca"), &settings(&[]), &confirmed).moves[0].to, [1, 2, 4]);
}

#[test]
fn bytes_on_their_way_take_room() {
    let mut moving = partition(&[2, 1], 7 * GB);
    (moving.adding, moving.removing, moving.leader) = (vec![2], vec![1], Some(1));
    let cluster =
        with_disks(Cluster::new(brokers("--"), vec![topic("t", [moving, partition(&[1], 2 * GB)])]), |_| {
            10 * GB
        });
    assert_eq!(causes(&plan(&cluster, &settings(&[]), &leaving(&[1]))), [Cause::NoRoom { bytes: 2 * GB }]);
}
