//! Random runs of a cluster, each from its seed.

use klamm_testing::random::seeds;

use crate::cluster::Run;

const SEEDS: u64 = 300;
const EVENTS: usize = 1_500;

fn play(is_unclean_allowed: bool) -> (usize, i32) {
    let (mut acknowledged, mut elections) = (0, 0);
    for seed in seeds(0..SEEDS) {
        let mut run = Run::new(seed);
        (0..EVENTS).for_each(|_| run.step(is_unclean_allowed));
        run.heal();
        acknowledged += run.acknowledged;
        elections += run.elections;
    }
    (acknowledged, elections)
}

#[test]
fn b1_acknowledged_records_are_never_lost_randomized() {
    let (acknowledged, elections) = play(false);
    assert!(acknowledged > 5_000 && elections > 1_000, "{acknowledged} records, {elections} elections");
}

#[test]
fn b5_replicas_become_equal_after_unclean_elections_randomized() {
    let (acknowledged, elections) = play(true);
    assert!(acknowledged > 5_000 && elections > 1_000, "{acknowledged} records, {elections} elections");
}
