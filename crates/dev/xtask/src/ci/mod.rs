//! Runs the steps of continuous integration: for each commit a part of them, see [`choice`].
//!
//! A failed step does not stop the following ones, so that one run shows every problem. With `CI=true` in the
//! environment, a step that cannot run counts as failed; otherwise it is skipped with its reason. Steps that the machine
//! forbids, for instance a mount in a container, are left out and listed at the end, and so are optional steps for which
//! no time is left.
//!
//! Cargo's steps run one after the other. Suites wait more than they compute, so two of them run at a time; the output
//! of a suite is shown when it ends.

mod changes;
mod choice;
mod day;
mod deadline;
mod excerpt;
mod needs;
mod properties;
mod queue;
mod seeds;
mod steps;
mod suites;
mod table;

use crate::repo::Repo;
use crate::{Findings, is_strict};
use deadline::{Deadline, RUN_SECONDS_MAX};
use needs::Need;
use queue::{LANES, Queue};
use std::fs::File;
use std::io::{self, Read, Seek};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use steps::{Outcome, Output, Planned, Reason, Step};

/// Prints all steps in their order.
pub fn list() -> Findings {
    for step in table::all() {
        println!("{:<20}{:>4} s  {}", step.name, step.seconds, step.meaning);
    }
    Findings::new()
}

/// Runs the steps named.
pub fn run_named(repo: &Repo, names: &[&str]) -> Findings {
    let steps = table::all();
    let unknown = names.iter().filter(|name| !steps.iter().any(|step| step.name == **name));
    let unknown: Findings = unknown
        .map(|name| format!("ci: unknown step {name}; cargo xtask ci --list prints all steps"))
        .collect();
    if !unknown.is_empty() {
        return unknown;
    }
    run(repo, without_limit(named_with_build(steps, names)))
}

/// Includes the release build if a step needs it. Otherwise that step would test the program of an earlier commit.
fn named_with_build(mut steps: Vec<Step>, names: &[&str]) -> Vec<Step> {
    let is_named = |step: &Step| names.contains(&step.name);
    let needs_build = steps.iter().any(|step| is_named(step) && step.needs.contains(&Need::Klamm));
    steps.retain(|step| is_named(step) || (needs_build && step.name == "build"));
    steps
}

/// Runs every step.
pub fn run_all(repo: &Repo) -> Findings {
    run(repo, without_limit(table::all()))
}

fn without_limit(steps: Vec<Step>) -> Vec<Planned> {
    steps.into_iter().map(|step| Planned { step, reason: Reason::Always }).collect()
}

/// Runs the steps that the commit chooses, see [`choice`].
pub fn run_chosen(repo: &Repo) -> Findings {
    run(repo, plan(repo))
}

/// Prints the steps that the commit chooses, and runs nothing.
pub fn print_chosen(repo: &Repo) -> Findings {
    plan(repo);
    Findings::new()
}

/// Selects the steps for the commit and prints them.
fn plan(repo: &Repo) -> Vec<Planned> {
    let steps = table::all();
    let changes = changes::recent(&repo.root);
    match &changes {
        Some(changes) => println!("== files changed by recent commits: {}", changes.len()),
        None => println!("== git does not know which files have changed"),
    }
    let reasons = choice::choose(&steps, &changes.unwrap_or_default(), day::of_commit(&repo.root));
    for (reason, title) in [
        (Some(Reason::Always), "run always"),
        (Some(Reason::Changed), "cover changed files"),
        (Some(Reason::Spare), "fill the remaining time"),
        (Some(Reason::DoesNotFit), "cover changed files, but DO NOT FIT"),
        (None, "do not run, unless named or with --all"),
    ] {
        let these = steps.iter().zip(&reasons).filter(|(_, its)| **its == reason);
        let names: Vec<&str> = these.map(|(step, _)| step.name).collect();
        println!("   {title}: {}", if names.is_empty() { "none".into() } else { names.join(" ") });
    }
    let planned =
        steps.into_iter().zip(reasons).filter_map(|(step, reason)| Some(Planned { step, reason: reason? }));
    let planned: Vec<Planned> = planned.collect();
    let fitting = planned.iter().filter(|planned| planned.reason != Reason::DoesNotFit);
    let seconds = choice::duration(fitting.map(|planned| &planned.step));
    println!("   usual duration on two cores: {} minutes", seconds.div_ceil(60));
    planned
}

/// Runs the steps in the order of their reasons, so that a slow machine leaves out the spare ones first.
fn run(repo: &Repo, planned: Vec<Planned>) -> Findings {
    let mut deadline = match Deadline::new() {
        Ok(deadline) => deadline,
        Err(fault) => return vec![fault],
    };
    let (left_out, planned): (Vec<_>, Vec<_>) =
        planned.into_iter().partition(|planned| planned.reason == Reason::DoesNotFit);
    let affected = planned.iter().filter(|planned| planned.reason == Reason::Changed);
    let affected: Vec<&str> = affected.map(|planned| planned.step.name).collect();
    let (suites, alone): (Vec<_>, Vec<_>) =
        planned.into_iter().partition(|planned| planned.step.suite().is_some());
    let with_reason = |reason| alone.iter().filter(move |planned| planned.reason == reason);
    let run_alone = |reason, deadline: Deadline| {
        with_reason(reason).map(move |planned| run_step(repo, planned, deadline))
    };

    let mut results: Vec<_> = run_alone(Reason::Always, deadline).collect();
    let usual = choice::duration(with_reason(Reason::Always).map(|planned| &planned.step));
    deadline.calibrate(usual, results.iter().map(|result| result.took).sum());
    let (spare, needed): (Vec<_>, Vec<_>) =
        suites.into_iter().partition(|suite| suite.reason == Reason::Spare);
    for (suites, reason) in [(needed, Reason::Changed), (spare, Reason::Spare)] {
        results.extend(match &suites[..] {
            [one] => vec![run_step(repo, one, deadline)],
            many => run_in_lanes(repo, many, deadline),
        });
        results.extend(run_alone(reason, deadline));
    }
    let findings = summarize(&results, deadline.elapsed());
    let late = results.iter().filter(|result| matches!(result.outcome, Outcome::NoTime));
    let late = late.map(|result| result.name).filter(|name| affected.contains(name));
    warn_of_untested(late.chain(left_out.iter().map(|planned| planned.step.name)).collect());
    findings
}

/// Ends the output with the steps that cover changed files and did not run.
fn warn_of_untested(names: Vec<&str>) {
    if !names.is_empty() {
        println!("== WARNING: {} steps cover changed files, but had no time. Run them with", names.len());
        println!("   .ci/run {}", names.join(" "));
    }
}

struct StepResult {
    name: &'static str,
    outcome: Outcome,
    took: Duration,
    /// What is printed again of a failed suite.
    excerpt: String,
}

/// The result of an optional step that would end too late, or `None` if the step can begin.
fn too_late(Planned { step, reason }: &Planned, deadline: Deadline) -> Option<StepResult> {
    let can_begin = *reason == Reason::Always || deadline.allows(step.seconds, deadline.elapsed());
    let result = StepResult {
        name: step.name,
        outcome: Outcome::NoTime,
        took: Duration::ZERO,
        excerpt: String::new(),
    };
    (!can_begin).then_some(result)
}

/// Runs a step and shows its output at once.
fn run_step(repo: &Repo, planned: &Planned, deadline: Deadline) -> StepResult {
    too_late(planned, deadline).unwrap_or_else(|| {
        let step = &planned.step;
        println!("== {}: {}", step.name, step.meaning);
        let start = Instant::now();
        let missing = needs::satisfy(step.needs);
        let outcome = outcome_of(repo, step, missing, &Output::Shown);
        StepResult { name: step.name, outcome, took: start.elapsed(), excerpt: String::new() }
    })
}

/// Runs suites in parallel and returns the results in the order of the suites.
fn run_in_lanes(repo: &Repo, suites: &[Planned], deadline: Deadline) -> Vec<StepResult> {
    let queue = Mutex::new(Queue::new(suites));
    // Two installations at a time would disturb each other.
    let installer = Mutex::new(());
    let run_suite = |step: &Step| {
        let start = Instant::now();
        let missing = {
            let _guard = installer.lock().expect("no thread panics with this lock");
            needs::satisfy(step.needs)
        };
        let (outcome, excerpt) = run_captured(repo, step, missing);
        StepResult { name: step.name, outcome, took: start.elapsed(), excerpt }
    };
    let done = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        for _ in 0..LANES.min(suites.len()) {
            scope.spawn(|| {
                let mut last = None;
                loop {
                    last = queue.lock().expect("no thread panics with this lock").next(last);
                    let Some(suite) = last else { return };
                    let result = too_late(suite, deadline).unwrap_or_else(|| run_suite(&suite.step));
                    done.lock().expect("no thread panics with this lock").push(result);
                }
            });
        }
    });
    let mut done = done.into_inner().expect("no thread panics with this lock");
    done.sort_by_key(|result| suites.iter().position(|suite| suite.step.name == result.name));
    done
}

/// Runs a suite and shows its output at its end. Also returns what explains a failure.
fn run_captured(repo: &Repo, step: &Step, missing: Result<(), String>) -> (Outcome, String) {
    println!("== {} begins: {}", step.name, step.meaning);
    let printed = || -> io::Result<File> {
        let path = std::env::temp_dir().join(format!("klamm-ci-{}-{}", std::process::id(), step.name));
        let file = File::options().read(true).write(true).create(true).truncate(true).open(&path)?;
        std::fs::remove_file(path)?;
        Ok(file)
    };
    let mut file = match printed() {
        Ok(file) => file,
        Err(error) => {
            return (Outcome::Failed(format!("cannot create a temporary file: {error}")), String::new());
        }
    };
    let outcome = match file.try_clone() {
        Ok(copy) => outcome_of(repo, step, missing, &Output::Kept(copy)),
        Err(error) => Outcome::Failed(format!("cannot create a temporary file: {error}")),
    };
    let mut out = io::stdout().lock();
    println!("== {}: output", step.name);
    // A failure to print does not change the result.
    let _ = file.rewind().and_then(|()| io::copy(&mut file, &mut out));
    let excerpt = match outcome {
        Outcome::Failed(_) => excerpt_of(&mut file).unwrap_or_default(),
        _ => String::new(),
    };
    (outcome, excerpt)
}

/// The parts of the output that explain a failure.
fn excerpt_of(file: &mut File) -> io::Result<String> {
    file.rewind()?;
    let mut output = Vec::new();
    file.read_to_end(&mut output)?;
    Ok(excerpt::of_failure(&String::from_utf8_lossy(&output)))
}

fn outcome_of(repo: &Repo, step: &Step, missing: Result<(), String>, output: &Output) -> Outcome {
    let outcome = match missing {
        Ok(()) => step.run(repo, output),
        Err(missing) => Outcome::Skipped(missing),
    };
    match outcome {
        Outcome::Skipped(reason) if is_strict() => Outcome::Failed(format!("could not run: {reason}")),
        other => other,
    }
}

fn summarize(results: &[StepResult], took: Duration) -> Findings {
    for StepResult { name, excerpt, .. } in results.iter().filter(|result| !result.excerpt.is_empty()) {
        println!("== {name}: the failure and the end of the output\n{excerpt}");
    }
    println!("==");
    let mut findings = Findings::new();
    for StepResult { name, outcome, took, .. } in results {
        let word = match outcome {
            Outcome::Passed => "passed".to_owned(),
            Outcome::Skipped(reason) => format!("skipped: {reason}"),
            Outcome::Forbidden(reason) => format!("LEFT OUT: {reason}"),
            Outcome::NoTime => format!("NOT RUN: it would not end within {} minutes", RUN_SECONDS_MAX / 60),
            Outcome::Failed(reason) => format!("FAILED: {reason}"),
        };
        println!("{name:<20} {:>7.1} s  {word}", took.as_secs_f64());
        if let Outcome::Failed(reason) = outcome {
            findings.push(format!("ci: {name}: {reason}"));
        }
    }
    println!("{:<20} {:>7.1} s", "in all", took.as_secs_f64());
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_named_suite_gets_a_fresh_build() {
        let run = |names| Vec::from_iter(named_with_build(table::all(), names).iter().map(|step| step.name));
        assert_eq!(run(&["kill9", "fmt"][..]), ["fmt", "build", "kill9"]);
        assert_eq!(run(&["fmt"][..]), ["fmt"]);
    }
}
