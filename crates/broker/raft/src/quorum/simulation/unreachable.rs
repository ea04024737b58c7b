//! Leaders whose connections are refused, because their process has ended or a firewall is in the way.

use klamm_base::Mono;
use klamm_testing::random::seeds;

use super::{FAULTS_END, World};
use crate::{Event, Role};

const SEEDS: u64 = 30;
/// Maximum time in milliseconds in which a dead leader is replaced, if no two voters stand at the same time.
const REPLACED_MS: i64 = 200;

/// A quorum without faults that has a leader, and the leader's id.
fn healthy(seed: u64) -> (World, i32) {
    let mut world = World::new(seed);
    (world.now, world.split_at, world.removal_at) = (FAULTS_END, Mono::NEVER, Mono::NEVER);
    world.run_until(FAULTS_END.plus_ms(6_000));
    let leader = world.leader().expect("a leader");
    (world, leader)
}

/// All followers of the leader find that it cannot be reached.
fn refuse_all(world: &mut World, leader: i32) {
    let ids: Vec<i32> = world.controllers.iter().map(|controller| controller.key().id).collect();
    for id in ids.into_iter().filter(|id| *id != leader) {
        assert_eq!(world.controller(id).quorum.leader_id(), Some(leader), "{id} has another leader");
        world.step(id, Event::Unreachable { voter_id: leader });
    }
}

#[test]
fn a_leader_stays_whose_connections_were_refused_for_a_moment_randomized() {
    for seed in seeds(0..SEEDS) {
        let (mut world, leader) = healthy(seed);
        let epoch = world.controller(leader).quorum.epoch();
        for _ in 0..5 {
            refuse_all(&mut world, leader);
            world.run_until(world.now.plus_ms(500));
        }
        let quorum = &world.controller(leader).quorum;
        assert!(
            matches!(quorum.role(), Role::Leader { epoch: now, .. } if now == epoch),
            "seed {seed}: {quorum:?}"
        );
    }
}

#[test]
fn a_leader_whose_process_has_ended_is_replaced_at_once_randomized() {
    let mut replaced = 0;
    for seed in seeds(0..SEEDS) {
        let (mut world, leader) = healthy(seed);
        world.controller(leader).dead_until = Some(Mono::NEVER);
        refuse_all(&mut world, leader);
        world.run_until(world.now.plus_ms(REPLACED_MS));
        replaced += u64::from(world.leader().is_some());
    }
    assert!(replaced * 10 >= SEEDS * 9, "{replaced} of {SEEDS} leaders replaced within {REPLACED_MS} ms");
}

#[test]
fn a_split_vote_delays_the_replacement_by_less_than_an_election_timeout_randomized() {
    let mut splits = 0;
    for seed in seeds(0..SEEDS) {
        let (mut world, leader) = healthy(seed);
        let epoch = world.controller(leader).quorum.epoch();
        world.controller(leader).dead_until = Some(Mono::NEVER);
        refuse_all(&mut world, leader);
        // The machines pause, so that all followers ask for votes at the same time.
        world.now = world.now.plus_ms(100);
        world.run_until(world.now.plus_ms(3 * REPLACED_MS));
        let next = world.leader().unwrap_or_else(|| panic!("seed {seed}: no leader"));
        splits += u64::from(world.controller(next).quorum.epoch() > epoch + 1);
    }
    assert!(splits > 0, "no vote was split");
}
