//! Which steps run for a commit, so that continuous integration ends in time and a few commits run every step.
//!
//! These run for each commit: the steps in [`ALWAYS`], and the suites whose folder in `interop/` has changed. The time that is
//! left belongs first to the steps that cover other changed files, then to the rest. If it is too short for all of them, the
//! commit chooses where in the table the selection begins, and each following step runs that still fits in.

use super::queue::LANES;
use super::steps::Step;
use std::path::PathBuf;

/// Steps that run for each commit.
const ALWAYS: [&str; 7] = ["fmt", "tidy", "shape", "clippy", "lint", "test", "build"];
/// Usual duration of the chosen steps in seconds. The rest of the maximum of an hour is for installations and slow machines.
const BUDGET: u32 = 47 * 60;
/// Folders that most suites use.
const SHARED: [&str; 1] = ["interop/lib"];

/// Why a step runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    Always,
    /// It covers a changed file.
    Changed,
    /// It is its turn.
    Turn,
}

/// Chooses among the steps; `None` stands for those that do not run. `turn` is a part of 2⁶⁴: where in the table
/// the selection begins.
pub fn choose(steps: &[Step], changed: &[PathBuf], turn: u64) -> Vec<Option<Reason>> {
    let is_changed = |folder: &str| changed.iter().any(|file| file.starts_with(folder));
    let must_run = |step: &Step| {
        ALWAYS.contains(&step.name)
            || step.suite().is_some_and(|folder| is_changed(&format!("interop/{folder}")))
    };
    let covers_change = |step: &Step| {
        step.covers.iter().any(|folder| is_changed(folder))
            || step.suite().is_some() && SHARED.iter().any(|folder| is_changed(folder))
    };
    let mut chosen: Vec<_> = steps.iter().map(|step| must_run(step).then_some(Reason::Always)).collect();
    let used: u32 = steps.iter().filter(|step| must_run(step)).map(share).sum();
    let mut left = BUDGET.saturating_sub(used);
    // Enough for any one of the other steps, so that they have their turn even if every commit changes much.
    let others = steps.iter().filter(|step| !must_run(step) && !covers_change(step));
    let kept = others.map(share).max().unwrap_or(0);

    for (reason, kept) in [(Reason::Changed, kept), (Reason::Turn, 0), (Reason::Changed, 0)] {
        let is_next = |place: &usize| {
            chosen[*place].is_none() && covers_change(&steps[*place]) == (reason == Reason::Changed)
        };
        for place in in_turn(steps, (0..steps.len()).filter(is_next).collect(), turn) {
            if share(&steps[place]) + kept <= left {
                chosen[place] = Some(reason);
                left -= share(&steps[place]);
            }
        }
    }
    chosen
}

/// The places in the order of the table, from the step on that runs at the chosen second if all run one after the other. So
/// long steps, which fit in only at the beginning, are the first more often.
fn in_turn(steps: &[Step], mut places: Vec<usize>, turn: u64) -> Vec<usize> {
    let seconds: u64 = places.iter().map(|place| u64::from(share(&steps[*place]))).sum();
    let mut second = u64::try_from((u128::from(turn) * u128::from(seconds)) >> 64).expect("a part of a u64");
    let is_over = |place: &usize| {
        let rest = second.checked_sub(share(&steps[*place]).into());
        second = rest.unwrap_or(second);
        rest.is_none()
    };
    let first = places.iter().position(is_over).unwrap_or(0);
    places.rotate_left(first);
    places
}

/// Usual duration of the chosen steps in seconds.
pub fn duration<'a>(chosen: impl Iterator<Item = &'a Step>) -> u32 {
    chosen.map(share).sum()
}

/// Seconds by which a step makes the run longer.
fn share(step: &Step) -> u32 {
    if step.suite().is_some() { step.seconds.div_ceil(LANES as u32) } else { step.seconds }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ci::{changes, table};

    fn chosen(changed: &[&str], commit: u64) -> Vec<(&'static str, Reason)> {
        let steps = table::all();
        let changed: Vec<PathBuf> = changed.iter().map(PathBuf::from).collect();
        let reasons = choose(&steps, &changed, changes::turn_of(commit));
        steps.iter().zip(reasons).filter_map(|(step, reason)| Some((step.name, reason?))).collect()
    }

    fn names(changed: &[&str], commit: u64) -> Vec<&'static str> {
        chosen(changed, commit).into_iter().map(|(name, _)| name).collect()
    }

    const CHANGES: [&[&str]; 6] = [
        &[],
        &["README.md"],
        &["crates/node/src/lib.rs", "crates/wire/src/lib.rs"],
        &["crates/coordinator/src/lib.rs", "crates/log/src/lib.rs"],
        &["interop/lib/env.sh"],
        &["interop/cluster/quorum/run.sh", "crates/console/src/lib.rs"],
    ];

    #[test]
    fn the_basic_steps_always_run_and_the_time_is_kept() {
        let steps = table::all();
        for (changed, commit) in
            CHANGES.into_iter().flat_map(|changed| (0..40).map(move |commit| (changed, commit)))
        {
            let names = names(changed, commit);
            assert!(ALWAYS.iter().all(|name| names.contains(name)), "{changed:?} {commit}");
            let time = duration(steps.iter().filter(|step| names.contains(&step.name)));
            assert!((BUDGET * 3 / 4..=BUDGET).contains(&time), "{changed:?} {commit}: {time} s");
        }
    }

    #[test]
    fn a_few_commits_run_every_step() {
        for (changed, first) in
            CHANGES.into_iter().flat_map(|changed| [0, 100, 2000].map(|first| (changed, first)))
        {
            let run: Vec<_> = (first..first + 30).flat_map(|commit| names(changed, commit)).collect();
            let missing: Vec<_> =
                table::all().iter().map(|step| step.name).filter(|name| !run.contains(name)).collect();
            assert_eq!(missing, [""; 0], "{changed:?}, commits from {first} on");
        }
    }

    #[test]
    fn a_changed_suite_runs_in_all_its_forms() {
        for commit in 0..20 {
            let chosen =
                chosen(&["interop/clients/matrix/clients.py", "interop/operations/cli/cli.py"], commit);
            for name in ["clients", "clients-cluster", "cli"] {
                assert!(chosen.contains(&(name, Reason::Always)), "{name} {commit}");
            }
        }
    }

    #[test]
    fn steps_that_cover_a_change_come_before_others() {
        for commit in 0..20 {
            let chosen = chosen(&["crates/console/src/lib.rs", "examples/truck_gps/main.rs"], commit);
            for name in ["console", "example"] {
                assert!(chosen.contains(&(name, Reason::Changed)), "{name} {commit}");
            }
            assert!(chosen.iter().any(|(_, reason)| *reason == Reason::Turn));
        }
    }
}
