//! The executor in a simulated cluster.

use klamm_balance::{Cause, Cluster, Leaving, Run, State, Waiting};
use klamm_base::TopicPartition;

use crate::build::*;
use crate::world::World;

/// Twelve partitions with two replicas on the first three brokers.
fn world(racks: &str, values: &[(&str, &str)]) -> World {
    World::new(
        Cluster::new(brokers(racks), vec![striped("t", 12, 2, 3, |_| 20 * GB)]),
        settings(values),
        |_| 1000 * GB,
    )
}

pub fn start(world: &mut World) {
    world.change(|state| state.run = Some(Run::Running));
    world.step(1, true);
}

pub fn decommission(world: &mut World, id: i32) {
    world.change(|state| _ = state.decommission.insert(id, Leaving::KeepingRacks));
    world.step(1, true);
}

pub fn is_idle(world: &World) -> bool {
    !world.state().is_busy()
}

pub fn throttles(cluster: &Cluster) -> Vec<String> {
    let rates = cluster.brokers.iter().flat_map(|broker| broker.rates.iter().flatten());
    rates
        .chain(cluster.topics.iter().flat_map(|topic| &topic.throttled))
        .filter(|it| !it.is_empty())
        .cloned()
        .collect()
}

#[test]
fn a_run_ends_with_preferred_leaders_and_leaves_only_the_throttles_of_others() {
    let mut world = world("----", &[]);
    world.broker(2).rates[0] = Some("7".into());
    world.topic("t").throttled =
        ["*".into(), (0..12).map(|number| format!("{number}:4")).take(6).collect::<Vec<_>>().join(",")];
    let before = throttles(&world.cluster);
    start(&mut world);
    assert_eq!(world.broker(2).rates, [Some("7".into()), Some("52428800".into())]);
    assert!(matches!(world.status.obstacles[0].cause, Cause::Throttled { broker: 2, .. }));
    world.settings.bytes_per_second = 5;
    world.step(1, true);
    assert_eq!(world.broker(4).rates, [Some("5".into()), Some("5".into())]);
    world.until(is_idle);
    assert_eq!((throttles(&world.cluster), world.cluster.replicas_on(4)), (before, 6));
    assert!(world.cluster.partitions().all(|partition| partition.leader == Some(partition.replicas[0])));
}

#[test]
fn a_pause_lets_moves_finish_and_a_cancellation_does_not() {
    let mut world = world("----", &[("moves.per.broker", "2")]);
    start(&mut world);
    world.change(|state| state.is_paused = true);
    world.until(|world| world.state().moves.is_empty());
    assert_eq!((world.cluster.replicas_on(4), &world.status.waiting), (2, &Some(Waiting::Paused)));
    world.change(|state| state.is_paused = false);
    world.step(1, true);
    let running = world.state().moves;
    world.change(|state| state.run = Some(Run::Cancelled));
    world.until(is_idle);
    assert!(running.iter().all(|it| world.partition(&it.partition).replicas == it.from), "{running:?}");
    assert_eq!((world.cluster.replicas_on(4), world.cancelled, throttles(&world.cluster)), (2, 2, vec![]));
}

#[test]
fn a_dead_target_is_replaced_and_an_emptied_broker_is_unregistered_after_its_stop() {
    let mut world = world("-----", &[]);
    decommission(&mut world, 1);
    world.set_up(4, false);
    world.step(1, true);
    world.step(59, true);
    assert_eq!(world.cancelled, 0);
    world.until(|world| world.cluster.replicas_on(1) == 0 && world.state().moves.is_empty());
    assert!(world.cancelled > 0 && world.cluster.replicas_on(4) == 0 && throttles(&world.cluster).is_empty());
    world.step(600, true);
    world.set_up(1, false);
    world.step(1, true);
    assert!(world.cluster.broker(1).is_some());
    world.step(60, true);
    assert!(world.cluster.broker(1).is_none() && is_idle(&world));
}

#[test]
fn throttles_that_a_tool_removes_are_set_again() {
    let mut world = world("----", &[]);
    start(&mut world);
    let set = std::mem::take(&mut world.topic("t").throttled);
    world.step(1, true);
    assert_eq!(world.topic("t").throttled, set);
    world.until(is_idle);
    assert!(throttles(&world.cluster).is_empty());
}

#[test]
fn a_move_stays_if_the_partition_needs_its_new_replica() {
    let cluster = Cluster::new(brokers("-----"), vec![topic("t", [partition(&[1, 4, 5], GB)])]);
    let (mut world, id) = (World::new(cluster, settings(&[]), |_| 1000 * GB), TopicPartition::new("t", 0));
    for broker in [4, 5] {
        world.set_up(broker, false);
        world.change(|state| _ = state.decommission.insert(broker, Leaving::KeepingRacks));
    }
    world.step(1, true);
    world.set_up(3, false);
    world.partition(&id).isr.push(2);
    (0..40).for_each(|_| world.step(10, true));
    assert_eq!(world.partition(&id).isr, [1, 2]);
    assert!(world.status.obstacles.iter().any(|it| it.to_string().contains("its new broker 3 is down")));
}

#[test]
fn a_full_disk_is_relieved_once_although_removed_replicas_stay_on_it() {
    let cluster = Cluster::new(brokers("---"), vec![striped("t", 18, 2, 3, |_| GB)]);
    let replicas = [true, false].map(|deletes| {
        let mut world =
            World::new(cluster.clone(), settings(&[]), |id| if id == 1 { 14 * GB } else { 100 * GB });
        world.deletes = deletes;
        start(&mut world);
        world.until(is_idle);
        world.cluster.replicas_on(1)
    });
    assert_eq!(replicas, [11, 11]);
}

#[test]
fn the_throttle_of_a_broker_is_removed_when_someone_unregisters_it() {
    let mut world = world("----", &[]);
    world.change(|state| _ = state.rates.insert(9, 5));
    world.step(1, true);
    assert!(is_idle(&world) && world.cleared == [(9, None), (9, None)]);
}

#[test]
fn a_move_without_progress_is_reported() {
    let mut world = world("----", &[("moves.per.broker", "1")]);
    world.speed = 0;
    start(&mut world);
    world.step(1, true);
    world.step(299, true);
    assert_eq!(world.status.obstacles, []);
    world.step(1, true);
    assert_eq!(world.status.obstacles[0].cause, Cause::Stalled(None));
    world.speed = 1;
    world.step(1, true);
    assert_eq!(world.status.obstacles, []);
}

#[test]
fn a_replica_may_jump_to_the_local_start_of_its_leader_once() {
    let mut world = world("----", &[("moves.per.broker", "1")]);
    world.speed = 0;
    start(&mut world);
    let moving = world.state().moves[0].partition.clone();
    world.speed = 1;
    world.step(1000, true);
    for expected in [None, Some(Cause::Stalled(None))] {
        world.partition(&moving).copied_bytes = 0;
        (0..40).for_each(|_| world.step(10, true));
        assert_eq!(world.status.obstacles.first().map(|it| &it.cause), expected.as_ref());
    }
}

#[test]
fn a_run_waits_for_a_broker_that_is_down() {
    let mut world = world("----", &[]);
    world.set_up(2, false);
    start(&mut world);
    assert_eq!((world.started, &world.status.waiting), (0, &Some(Waiting::Broker(2))));
    world.set_up(2, true);
    world.until(is_idle);
    assert_eq!(world.cluster.replicas_on(4), 6);
}

#[test]
fn the_mode_decides_what_starts_a_run() {
    for (mode, moves_uneven, moves_joined) in
        [("manual", false, false), ("on-join", false, true), ("continuous", true, true)]
    {
        let mut world = world("----", &[("mode", mode)]);
        (0..200).for_each(|_| world.step(10, true));
        assert_eq!(world.cluster.replicas_on(4) > 0, moves_uneven, "{mode}");
        world.join(5, 1000 * GB);
        (0..30).for_each(|_| world.step(10, true));
        assert_eq!(world.cluster.replicas_on(5), 0, "{mode}");
        (0..200).for_each(|_| world.step(10, true));
        assert!((world.cluster.replicas_on(5) > 0) == moves_joined && is_idle(&world), "{mode}");
    }
}

#[test]
fn the_replicas_of_a_broker_that_stays_down_are_replaced() {
    let mut world = world("---", &[("replace.after.ms", "600000")]);
    world.set_up(3, false);
    (0..60).for_each(|_| world.step(10, true));
    assert_eq!(world.started, 0);
    world.until(|world| world.cluster.replicas_on(3) == 0 && is_idle(world));
    assert!(world.cluster.broker(3).is_some());
}

#[test]
fn entries_that_cannot_be_read_are_named() {
    let (state, ignored) = State::read(
        &[("klamm.balance.state.decommission".to_owned(), " 4 ,x,5:fewer-racks,".to_owned())].into(),
    );
    assert_eq!(
        Vec::from_iter(state.decommission),
        [(4, Leaving::KeepingRacks), (5, Leaving::AllowingFewerRacks)]
    );
    assert_eq!(ignored[0].to_string(), "ignored the invalid entry \"x\" of klamm.balance.state.decommission");
}
