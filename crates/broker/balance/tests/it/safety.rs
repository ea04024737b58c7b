//! Cases in which balancing could make a partition less safe, or change its number of replicas.

use klamm_balance::{Cause, Cluster, Leaving, Partition, Run, plan};
use klamm_base::TopicPartition;

use crate::build::*;
use crate::executor::{decommission, is_idle, start};
use crate::users;
use crate::world::World;

fn first() -> TopicPartition {
    TopicPartition::new("t", 0)
}

/// One partition, whose copy takes 20 seconds.
fn world(racks: &str, replicas: &[i32]) -> World {
    let cluster = Cluster::new(brokers(racks), vec![topic("t", [partition(replicas, 20 * GB)])]);
    World::new(cluster, settings(&[]), |_| 1000 * GB)
}

/// Balances 20 partitions with these replicas between two sites. Returns the numbers of replicas of the five brokers.
fn balanced_between_two_sites(replicas: &[i32]) -> Vec<usize> {
    let cluster = Cluster::new(brokers("aabba"), vec![topic("t", vec![partition(replicas, GB); 20])]);
    let after = applied(&cluster, &plan(&cluster, &settings(&[]), &BALANCE()));
    (1..=5).map(|id| after.replicas_on(id)).collect()
}

#[test]
fn two_sites_keep_or_get_two_replicas_each() {
    for replicas in [[1, 3, 2, 4], [1, 2, 5, 3]] {
        let counts = balanced_between_two_sites(&replicas);
        assert_eq!(counts[2..4], [20, 20], "{replicas:?}");
        assert!([0, 1, 4].iter().all(|place| (13..=14).contains(&counts[*place])), "{counts:?}");
    }
}

#[test]
fn a_removal_that_makes_racks_less_even_needs_consent() {
    let cluster = world("aabba", &[1, 3, 2, 4]).cluster;
    let refused = plan(&cluster, &settings(&[]), &leaving(&[4]));
    assert_eq!(refused.moves, []);
    assert!(refused.obstacles[0].to_string().contains("as 3+1 instead of 2+2"), "{refused:?}");
    let mut confirmed = leaving(&[]);
    confirmed.leaving.insert(4, Leaving::AllowingFewerRacks);
    assert_eq!(plan(&cluster, &settings(&[]), &confirmed).moves[0].to, [1, 3, 2, 5]);
}

#[test]
fn a_move_waits_if_the_in_sync_replicas_would_end_in_one_rack() {
    let mut world = world("abab", &[1, 2, 3]);
    world.slow_down(3);
    decommission(&mut world, 1);
    assert_eq!(world.started, 0);
    assert_eq!(world.status.obstacles[0].cause, Cause::OutOfSync { broker: 3 });
    world.slow.clear();
    world.until(|world| world.cluster.replicas_on(1) == 0);
}

#[test]
fn a_target_is_chosen_for_which_the_move_need_not_wait() {
    let mut world = world("ababa", &[1, 2, 3]);
    world.set_up(3, false);
    decommission(&mut world, 1);
    assert_eq!(world.partition(&first()).adding, [5]);
}

#[test]
fn a_move_is_cancelled_if_its_target_returns_in_another_rack() {
    let mut world = world("aba", &[1, 2]);
    decommission(&mut world, 1);
    world.broker(3).rack = Some("b".into());
    (0..10).for_each(|_| world.step(10, true));
    assert_eq!(world.cancelled, 1);
    assert_eq!(world.cluster.replicas_on(1), 1);
}

#[test]
fn a_move_is_not_cancelled_while_a_new_replica_makes_up_for_a_former_one() {
    let mut world = world("-----", &[1, 2, 3]);
    for id in [2, 3] {
        world.set_up(id, false);
        world.change(|state| _ = state.decommission.insert(id, Leaving::KeepingRacks));
    }
    world.step(1, true);
    world.partition(&first()).isr.push(4);
    world.change(|state| _ = state.decommission.insert(5, Leaving::KeepingRacks));
    world.until(|world| world.state().moves.is_empty());
    assert_eq!(world.cancelled, 0);
    assert_eq!(world.partition(&first()).isr, [1, 4, 5]);
}

#[test]
fn a_users_reassignment_with_the_same_target_is_not_cancelled() {
    let mut world = world("---", &[1, 2]);
    decommission(&mut world, 1);
    users::reach_same_target_from_fewer(&mut world, &first());
    world.change(|state| state.run = Some(Run::Cancelled));
    world.until(|world| world.state().moves.is_empty());
    assert_eq!(world.partition(&first()).replicas, [3, 2]);
}

#[test]
fn a_user_who_replaces_a_move_and_cancels_gets_the_former_replicas() {
    let mut world = world("-----", &[1, 2]);
    decommission(&mut world, 1);
    users::reassign(&mut world, &first(), &[2, 4, 5]);
    users::cancel(&mut world, &first());
    assert_eq!(world.partition(&first()).replicas, [2, 1]);
}

#[test]
fn a_move_is_not_replaced_if_a_cancellation_would_keep_its_new_replica() {
    let mut moving = Partition { isr: vec![1, 4], ..partition(&[1, 4, 5, 2, 3], GB) };
    moving.adding = vec![4, 5];
    moving.removing = vec![2, 3];
    assert!(!moving.redirect(&[1, 6, 7]));
    assert_eq!(moving.replicas, [1, 4, 5, 2, 3]);
    assert!(moving.redirect(&[1, 4, 7]));
    assert_eq!(moving.replicas, [1, 4, 7, 2, 3]);
    assert_eq!(moving.adding, [4, 7]);
}

#[test]
fn the_command_leaves_a_partition_alone_that_changes_after_its_survey() {
    let mut world = world("----", &[1, 2]);
    world.change(|state| _ = state.decommission.insert(1, Leaving::KeepingRacks));
    world.step_with_delay(1, |world, changed| users::reassign(world, &changed[0], &[1, 2, 4]));
    assert_eq!(world.started, 0);
    world.until(|world| world.cluster.replicas_on(1) == 0);
    assert_eq!(world.partition(&first()).replicas, [3, 2, 4]);
}

#[test]
fn queued_moves_do_not_apply_to_a_new_topic_of_the_same_name() {
    let cluster = Cluster::new(brokers("----"), vec![striped("t", 12, 2, 3, |_| 20 * GB)]);
    let mut world = World::new(cluster, settings(&[("moves.per.broker", "1")]), |_| 1000 * GB);
    start(&mut world);
    assert!(world.status.queued > 0);
    users::recreate(&mut world, "t", 12, &[1, 2, 3]);
    world.until(is_idle);
    assert!(world.cluster.partitions().all(|partition| partition.replicas.len() == 3));
    assert_eq!(world.cluster.replicas_on(4), 9);
}
