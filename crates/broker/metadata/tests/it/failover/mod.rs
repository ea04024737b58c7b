//! How controllers find brokers whose process has ended.
//!
//! - `rules`: one script for each rule; `survivors`: which replica leads after the others have failed
//! - `world`: controllers and brokers from a seed, without disks and without a quorum; `brokers`, `controllers` and
//!   `faults` have its events, and `host` has what a probe finds

mod brokers;
mod controllers;
mod faults;
mod host;
mod rules;
mod survivors;
mod world;

use klamm_testing::random::seeds_from;
use world::{Counts, Template, World};

#[test]
fn no_live_broker_is_fenced_and_a_killed_one_is_fenced_at_once_randomized() {
    let (template, mut counts) = (Template::new(), Counts::new());
    for seed in seeds_from("KLAMM_FAILOVER_SEEDS", 1..101) {
        let mut world = World::new(&template, seed);
        world.run_with_faults();
        world.kill_in_quiet_cluster();
        world.counts.into_iter().for_each(|(name, count)| *counts.entry(name).or_default() += count);
    }
    println!("{counts:#?}");
    for name in [
        "pauses",
        "broken links",
        "slow brokers",
        "resets",
        "expired sessions",
        "refusals by live brokers",
        "dead brokers",
        "dead active controllers",
    ] {
        assert!(counts.contains_key(name), "the runs have no {name}");
    }
}
