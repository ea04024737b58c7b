//! Random clusters with failures, operators and users. [`World`] checks the invariants of every step.

use klamm_balance::{Cluster, Executor, Leaving, Run, plan};
use klamm_base::rng::{Rng, SeededRng};
use klamm_testing::random::seeds_from;

use crate::build::*;
use crate::executor::{start, throttles};
use crate::users::{self, pick};
use crate::world::World;

fn random_world(rng: &mut SeededRng) -> World {
    let count = 3 + rng.below(5) as usize;
    let letters = ["-", "ab", "abc"][rng.below(3) as usize].as_bytes();
    let racks: String =
        (0..count).map(|_| letters[rng.below(letters.len() as u64) as usize] as char).collect();
    let mut topics = Vec::new();
    for name in 0..1 + rng.below(4) {
        let partitions = 1 + rng.below(10) as i32;
        let brokers = 3 + rng.below(count as u64 - 2) as i32;
        let factor = brokers.min(1 + rng.below(5) as i32);
        let mut topic = striped(&format!("t{name}"), partitions, factor, brokers, |_| {
            GB / 100 * [0, 1, 30, 1000][rng.below(4) as usize]
        });
        topic.min_isr = 1 + rng.below(2) as usize;
        topic.throttled[1] = ["", "", "*", "0:1,1:4"][rng.below(4) as usize].into();
        topics.push(topic);
    }
    let values = [
        ("moves.per.broker", ["1", "4"][rng.below(2) as usize]),
        ("exclude.topics", ["", "t2"][rng.below(2) as usize]),
    ];
    let totals = Vec::from_iter((0..=count).map(|_| GB * [60, 200, 1000][rng.below(3) as usize]));
    let mut world =
        World::new(Cluster::new(brokers(&racks), topics), settings(&values), |id| totals[id as usize]);
    world.broker(1).rates[0] = (rng.below(4) == 0).then(|| "7".into());
    world
}

fn disturb(world: &mut World, rng: &mut SeededRng) {
    let broker = &world.cluster.brokers[rng.below(world.cluster.brokers.len() as u64) as usize];
    let (id, is_up) = (broker.id, broker.is_active());
    match rng.below(28) {
        0 | 1 => world.change(|state| state.run = Some(Run::Running)),
        2 => world.change(|state| state.run = state.run.and(Some(Run::Cancelled))),
        3 => world.change(|state| state.is_paused = rng.below(3) == 0),
        4 if id != 1 => {
            let how = [Leaving::KeepingRacks, Leaving::AllowingFewerRacks][rng.below(2) as usize];
            world.broker(id).is_cordoned = is_up;
            world.change(|state| _ = state.decommission.insert(id, how));
        }
        5 | 6 => {
            world.broker(id).is_cordoned = rng.below(6) == 0;
            world.change(|state| _ = state.decommission.remove(&id));
        }
        7 => world.set_up(id, false),
        8..=11 => world.set_up(id, true),
        12 => world.executor = Executor::default(),
        13 => world.slow_down(id),
        14 => world.slow.clear(),
        15..=18 => {
            let moving = Vec::from_iter(world.state().moves.into_iter().map(|it| it.partition));
            users::act(world, rng, &moving);
        }
        _ => {}
    }
}

/// A step that is applied, one that the controller drops as outdated, or one of the command while a user changes a topic.
fn step(world: &mut World, rng: &mut SeededRng) {
    let seconds = pick(rng, &[1, 1, 5, 70]);
    match rng.below(10) {
        0 => world.step(seconds, false),
        1 => world.step_with_delay(seconds, |world, changed| users::act(world, rng, changed)),
        _ => world.step(seconds, true),
    }
}

/// The executor would hold back some unsafe moves, but a preview can also be given to `kafka-reassign-partitions`.
fn check_preview(world: &World) {
    for change in plan(&world.cluster, &world.settings, &BALANCE()).moves {
        assert!(survives_as_well(&world.cluster, &change.from, &change.to), "{change:?}");
        assert_eq!(change.to.len(), world.factors[&change.partition], "{change:?}");
    }
}

#[test]
fn invariants_hold_under_failures_and_every_run_ends_randomized() {
    let (mut started, mut cancelled, mut cases) = (0, 0, 0);
    for seed in seeds_from("KLAMM_BALANCE_SEEDS", 0..300) {
        let mut rng = SeededRng::new(seed);
        let mut world = random_world(&mut rng);
        let before = throttles(&world.cluster);
        check_preview(&world);
        for _ in 0..100 {
            disturb(&mut world, &mut rng);
            step(&mut world, &mut rng);
        }
        Vec::from_iter(world.cluster.brokers.iter().map(|it| it.id))
            .into_iter()
            .for_each(|id| world.set_up(id, true));
        world.slow.clear();
        world.change(|state| state.is_paused = false);
        world.until(|world| world.foreign.is_empty());
        let has_ended = |world: &World| world.state().run.is_none() && world.state().moves.is_empty();
        start(&mut world);
        world.until(has_ended);
        assert_eq!(throttles(&world.cluster), before);
        for id in world.state().decommission.keys().filter(|id| world.cluster.replicas_on(**id) > 0) {
            assert!(
                world.status.obstacles.iter().any(|it| it.prevents_removal()),
                "broker {id} stays without a reason"
            );
        }
        (started, cancelled, cases) = (started + world.started, cancelled + world.cancelled, cases + 1);
        world.started = 0;
        start(&mut world);
        assert!(has_ended(&world) && world.started == 0, "a second run moves: {:?}", world.state());
    }
    assert!(cases < 100 || (started > cases && cancelled > 0), "{started} moves, {cancelled} cancelled");
}
