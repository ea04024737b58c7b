//! Runs steps, records their results, and prints a summary.
//!
//! A failed step does not stop the following ones, so that one run shows every problem. With `CI=true` in the environment,
//! a step that lacks a program fails; otherwise it is left out. Steps that the machine forbids, for instance a mount in a
//! container, are always left out.
//!
//! Suites wait more than they compute, so two steps run at a time unless one must run alone. Their output is then shown when
//! they end.

use super::deadline::{self, Deadline, Limit};
use super::group::Group;
use super::queue::{LANES, Queue};
use super::records::{self, Pass, Recorder, Records};
use super::steps::Step;
use super::{excerpt, needs, process, rotation, table};
use crate::repo::Repo;
use crate::{Findings, is_strict};
use std::fs::File;
use std::io::{self, Read, Seek};
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// Exit code of a suite that cannot run here; the last line of its output is the reason.
const CANNOT_RUN: i32 = 77;
/// Exit code of a suite that needs what the kernel or the container forbids.
const FORBIDDEN: i32 = 69;

enum Outcome {
    Passed {
        processor_time: Duration,
    },
    /// The step has neither passed nor failed, for this reason.
    LeftOut(String),
    Failed(String),
}

struct Report {
    step: Step,
    outcome: Outcome,
    took: Duration,
    /// What is printed again of a failed step.
    excerpt: String,
}

struct Runner<'a> {
    repo: &'a Repo,
    /// The path of this program. It is read at the start, because a step's build may replace the file.
    xtask: PathBuf,
    /// As they were before the run.
    records: &'a Records,
    deadline: Option<Deadline>,
    /// Locked during an installation, because two would disturb each other.
    installer: Mutex<()>,
    /// Or the reason why no further results are recorded.
    recorder: Mutex<Result<Recorder<'a>, String>>,
    reports: Mutex<Vec<Report>>,
}

/// Runs the steps, and returns a finding for each that failed.
pub fn run(
    repo: &Repo,
    mut steps: Vec<Step>,
    records: &Records,
    deadline: Option<Deadline>,
) -> Result<Findings, String> {
    let start = Instant::now();
    let runner = Runner {
        repo,
        xtask: std::env::current_exe().map_err(|error| format!("the path of xtask: {error}"))?,
        records,
        deadline,
        installer: Mutex::new(()),
        recorder: Mutex::new(Recorder::new(&repo.root)),
        reports: Mutex::new(Vec::new()),
    };
    if let Err(reason) = &*lock(&runner.recorder) {
        println!("== this run is not recorded, because {reason}");
    }
    rotation::sort(&mut steps, records);
    for batch in steps.chunk_by(|first, second| !first.runs_alone() && !second.runs_alone()) {
        match batch {
            [only] => runner.run_step(only, false),
            several => runner.run_in_lanes(several),
        }
    }
    Ok(runner.summarize(runner.deadline.as_ref().map_or(start.elapsed(), Deadline::elapsed)))
}

impl Runner<'_> {
    fn run_in_lanes(&self, steps: &[Step]) {
        let queue = Mutex::new(Queue::new(steps, self.records));
        let next = |finished| lock(&queue).next(finished);
        std::thread::scope(|scope| {
            for _ in 0..LANES {
                scope.spawn(|| {
                    let mut finished = None;
                    while let Some(step) = next(finished) {
                        self.run_step(step, true);
                        finished = Some(step);
                    }
                });
            }
        });
    }

    fn run_step(&self, step: &Step, is_in_lane: bool) {
        let start = Instant::now();
        let elapsed = self.deadline.as_ref().map(Deadline::elapsed);
        let mut output = Vec::new();
        let outcome = match deadline::limit(step, self.records.usual_seconds(step), elapsed) {
            Some(limit) => {
                let outcome = self.execute(step, &limit, is_in_lane.then_some(&mut output));
                outcome.unwrap_or_else(|error| Outcome::Failed(format!("cannot start: {error}")))
            }
            None => out_of_time(step, "no time was left for it"),
        };
        let output = String::from_utf8_lossy(&output);
        if !output.is_empty() {
            println!("== {}: output\n{}", step.name, output.trim_end());
        }
        let has_failed = matches!(outcome, Outcome::Failed(_));
        let excerpt = if has_failed { excerpt::of_failure(&output) } else { String::new() };
        let report = Report { step: *step, outcome, took: start.elapsed(), excerpt };
        self.record(&report);
        lock(&self.reports).push(report);
    }

    /// Installs what the step needs and runs it. Its output is shown at once, unless it is to be `kept`.
    fn execute(&self, step: &Step, limit: &Limit, kept: Option<&mut Vec<u8>>) -> io::Result<Outcome> {
        println!("== {}: {}", step.name, step.meaning);
        let stop_at = Instant::now() + limit.duration;
        let installing = lock(&self.installer);
        let installed = needs::satisfy(step.needs, stop_at);
        drop(installing);
        if Instant::now() >= stop_at {
            return Ok(stopped(step, limit));
        }
        if let Err(missing) = installed {
            return Ok(cannot_run(&missing));
        }
        let mut command = step.command(self.repo, &self.xtask);
        let outcome = if let Some(kept) = kept {
            // A pipe would not end while a leftover process of the suite holds it.
            let mut file = temporary_file(step)?;
            let outcome = outcome_of(command.stdout(file.try_clone()?).stderr(file.try_clone()?), stop_at)?;
            file.rewind()?;
            file.read_to_end(kept)?;
            outcome
        } else {
            outcome_of(&mut command, stop_at)?
        };
        Ok(outcome.unwrap_or_else(|| stopped(step, limit)))
    }

    fn record(&self, Report { step, outcome, took, .. }: &Report) {
        let mut state = lock(&self.recorder);
        let Ok(recorder) = &*state else { return };
        let written = match outcome {
            Outcome::Passed { processor_time } => {
                let pass = Pass {
                    commit: recorder.commit.clone(),
                    date: recorder.date.clone(),
                    wall_seconds: took.as_secs(),
                    processor_seconds: processor_time.as_secs(),
                };
                recorder.update(|records| records.add_pass(step.name, pass))
            }
            // The suites would test the program of an earlier commit.
            _ if step.name == table::BUILD => Err("the build has not passed".to_owned()),
            Outcome::LeftOut(_) | Outcome::Failed(_) => Ok(()),
        };
        if let Err(reason) = written {
            *state = Err(reason);
        }
    }

    fn summarize(&self, took: Duration) -> Findings {
        let reports = lock(&self.reports);
        for Report { step, excerpt, .. } in reports.iter().filter(|report| !report.excerpt.is_empty()) {
            println!("== {}: the failure and the end of the output\n{excerpt}", step.name);
        }
        println!("==");
        let mut findings = Findings::new();
        for Report { step, outcome, took, .. } in reports.iter() {
            let result = match outcome {
                Outcome::Passed { processor_time } => {
                    format!("passed, with {:.1} s of processor time", processor_time.as_secs_f64())
                }
                Outcome::LeftOut(reason) => format!("NOT RUN: {reason}"),
                Outcome::Failed(reason) => {
                    findings.push(format!("ci: {}: {reason}", step.name));
                    format!("FAILED: {reason}")
                }
            };
            println!("{:<24} {:>7.1} s  {result}", step.name, took.as_secs_f64());
        }
        println!("{:<24} {:>7.1} s", "in all", took.as_secs_f64());
        let left_out = reports.iter().filter(|report| matches!(report.outcome, Outcome::LeftOut(_)));
        let left_out: Vec<&str> = left_out.map(|report| report.step.name).collect();
        if !left_out.is_empty() {
            println!("== WARNING: this commit still needs cargo xtask ci {}", left_out.join(" "));
        }
        match &*lock(&self.recorder) {
            Ok(_) => println!("== the steps that passed are recorded in {}; commit it", records::FILE),
            Err(reason) => println!("== {} lacks results of this run, because {reason}", records::FILE),
        }
        findings
    }
}

/// Runs a command. Returns `None` if it was stopped at `stop_at`.
fn outcome_of(command: &mut Command, stop_at: Instant) -> io::Result<Option<Outcome>> {
    Ok(process::run(command, stop_at)?.map(|exit| match exit.status.code() {
        Some(0) => Outcome::Passed { processor_time: exit.processor_time },
        Some(CANNOT_RUN) => cannot_run("a program or a download is missing, see above"),
        Some(FORBIDDEN) => Outcome::LeftOut("not allowed on this machine, see above".into()),
        _ => Outcome::Failed(exit.status.to_string()),
    }))
}

fn cannot_run(reason: &str) -> Outcome {
    if is_strict() {
        Outcome::Failed(format!("could not run: {reason}"))
    } else {
        Outcome::LeftOut(reason.into())
    }
}

fn stopped(step: &Step, limit: &Limit) -> Outcome {
    if limit.is_own {
        Outcome::Failed(format!("stopped at its limit of {} minutes", limit.duration.as_secs() / 60))
    } else {
        out_of_time(step, "stopped for lack of time")
    }
}

fn out_of_time(step: &Step, reason: &str) -> Outcome {
    if step.group == Group::Fixed { Outcome::Failed(reason.into()) } else { Outcome::LeftOut(reason.into()) }
}

/// A file that disappears when it is closed.
fn temporary_file(step: &Step) -> io::Result<File> {
    let path = std::env::temp_dir().join(format!("klamm-ci-{}-{}", std::process::id(), step.name));
    let file = File::options().read(true).write(true).create(true).truncate(true).open(&path)?;
    std::fs::remove_file(path)?;
    Ok(file)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no thread panics with a lock")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exit_code_decides_the_outcome() {
        let stop_at = Instant::now() + Duration::from_hours(1);
        let run = |script| outcome_of(Command::new("sh").args(["-c", script]), stop_at).unwrap().unwrap();
        assert!(matches!(run("! read line"), Outcome::Passed { .. }), "no standard input");
        assert_eq!(matches!(run("exit 77"), Outcome::Failed(_)), is_strict());
        assert!(matches!(run("exit 69"), Outcome::LeftOut(_)));
        assert!(matches!(run("exit 1"), Outcome::Failed(_)));
        assert!(outcome_of(&mut Command::new("/no/such/program"), stop_at).is_err());
    }

    #[test]
    fn a_stopped_step_fails_unless_it_is_in_a_part_and_the_run_had_no_time() {
        let fails = |name, is_own| {
            let limit = Limit { duration: Duration::from_mins(20), is_own };
            matches!(stopped(&table::step(name), &limit), Outcome::Failed(_))
        };
        assert!(!fails("quorum", false));
        assert!(fails("quorum", true));
        assert!(fails("kill9", false));
    }
}
