//! Runs from seeds, and damaged directories.

mod cluster;
mod corruption;

use klamm_sim::churn;
use klamm_sim::workload::{self, Outcome};
use klamm_testing::random::seeds_from;

/// Steps of one run.
const STEPS: u32 = 250;

/// Continuous integration runs these tests optimised, with new seeds in this variable.
const SEEDS_VARIABLE: &str = "KLAMM_SIM_SEEDS";

/// Minimum number of runs with any seeds that are expected to contain every kind of event.
const RUNS_WITH_ALL_EVENTS: usize = 5;

/// Checks that the runs contain the events that they test. The default seeds are chosen so; a few others may lack some.
fn expect_all(runs: usize, counts: &[(&str, u64)]) {
    println!("{runs} runs: {counts:?}");
    let has_all = counts.iter().all(|(_, count)| *count > 0);
    let may_lack = runs < RUNS_WITH_ALL_EVENTS && std::env::var_os(SEEDS_VARIABLE).is_some();
    assert!(has_all || may_lack, "something never happens: {counts:?}");
}

#[test]
fn nothing_acknowledged_is_lost_or_doubled_and_a_seed_repeats_itself() {
    let mut all = Vec::new();
    for seed in seeds_from(SEEDS_VARIABLE, 1..5) {
        let run = || std::panic::catch_unwind(|| workload::run(seed, STEPS));
        let outcome = run().unwrap_or_else(|_| panic!("seed {seed} fails"));
        // Every tenth seed twice: the same trace, down to the bytes on the disk.
        if seed % 10 == 1 {
            assert_eq!(run().ok(), Some(outcome), "seed {seed} does not repeat itself");
        }
        all.push(outcome);
    }
    let sum = |count: fn(&Outcome) -> u64| all.iter().map(count).sum::<u64>();
    println!(
        "{} seeds: {} restarts, {} records at the end, {} repeats recognised, {} acked records lost to power cuts",
        all.len(),
        sum(|run| run.restarts.into()),
        sum(|run| run.records as u64),
        sum(|run| run.repeats.into()),
        sum(|run| run.lost as u64)
    );
    expect_all(
        all.len(),
        &[("repeats", sum(|run| run.repeats.into())), ("lost records", sum(|run| run.lost as u64))],
    );
}

#[test]
fn acknowledged_records_survive_while_topics_are_deleted_and_created() {
    let mut all = Vec::new();
    for seed in seeds_from(SEEDS_VARIABLE, 1..2) {
        let run = || std::panic::catch_unwind(|| churn::run(seed, STEPS));
        let outcome = run().unwrap_or_else(|_| panic!("seed {seed} fails"));
        if seed % 3 == 1 {
            assert_eq!(run().ok(), Some(outcome), "seed {seed} does not repeat itself");
        }
        all.push(outcome);
    }
    let sum = |count: fn(&churn::Outcome) -> u32| all.iter().map(count).sum::<u32>();
    let deeds = [
        ("restarts", sum(|run| run.restarts)),
        ("topics deleted", sum(|run| run.topics_deleted)),
        ("log starts moved", sum(|run| run.starts_moved)),
        ("settings changed", sum(|run| run.settings_changed)),
        ("deletions by retention seen", sum(|run| run.retained)),
        ("records lost to power cuts", sum(|run| run.lost as u32)),
    ];
    expect_all(all.len(), &deeds.map(|(name, count)| (name, count.into())));
}
