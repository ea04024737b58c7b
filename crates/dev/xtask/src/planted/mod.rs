//! `cargo xtask planted`: puts bugs into a copy of the code, which the tests must find.
//!
//! A crate's `tests/planted.md` lists the bugs that its tests must find ([`list`]). All named tests must pass
//! without a bug. Then each bug is put into a copy of the workspace under `target/planted`, which has a target folder of its
//! own ([`copy`]): the copy must compile, and the named test must fail.
//!
//! A test of this crate checks that the code and the test of every bug are still there.

mod copy;
mod list;

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use self::copy::Copy;
use self::list::{Plant, Test};
use crate::Findings;
use crate::repo::Repo;

/// Maximum time of a test in seconds, since a bug can cause an endless loop.
const TEST_LIMIT: &str = "300";
/// Exit code of `timeout` in this case.
const TIMED_OUT: i32 = 124;
/// Exit code of a test program with a failed test.
const TEST_FAILED: i32 = 101;

/// [`run_some`] puts in one of this number of bugs.
const SAMPLE: u64 = 10;

/// Does it with a part of the bugs, which the seed chooses.
pub fn run_some(repo: &Repo, seed: u64) -> Findings {
    let plants = match list::all(repo) {
        Ok(plants) => plants,
        Err(findings) => return findings,
    };
    let chosen = (0..).zip(&plants).filter(|(number, _)| number % SAMPLE == seed % SAMPLE);
    let names: Vec<&str> = chosen.map(|(_, plant)| plant.name.as_str()).collect();
    run(repo, &names)
}

/// Plants the named bugs, or all of them.
pub fn run(repo: &Repo, names: &[&str]) -> Findings {
    let plants = match list::all(repo) {
        Ok(plants) => plants,
        Err(findings) => return findings,
    };
    let unknown = names.iter().filter(|name| !plants.iter().any(|plant| plant.name == **name));
    let unknown: Findings = unknown.map(|name| format!("planted: unknown bug {name}")).collect();
    if !unknown.is_empty() {
        return unknown;
    }
    let chosen = plants.iter().filter(|plant| names.is_empty() || names.contains(&plant.name.as_str()));
    let chosen: Vec<&Plant> = chosen.collect();
    match plant_all(repo, &chosen) {
        Ok(findings) => findings,
        Err(error) => vec![format!("planted: {error}")],
    }
}

fn plant_all(repo: &Repo, plants: &[&Plant]) -> std::io::Result<Findings> {
    let copy = Copy::make(repo)?;
    let mut findings = Findings::new();
    let tests: BTreeSet<Test> = plants.iter().map(|plant| plant.test()).collect();
    for test in tests {
        let Test { package, filter, .. } = test;
        match build(&copy, test)?.and(find(&copy, test)?) {
            Verdict::Passed => println!("{package}: {filter} passes without a bug"),
            other => findings.push(format!("planted: {package}: {filter} without a bug: {}", other.text())),
        }
    }
    if !findings.is_empty() {
        return Ok(findings);
    }
    for plant in plants {
        let start = Instant::now();
        let test = plant.test();
        let verdict = copy.with(plant, || Ok(build(&copy, test)?.and(find(&copy, test)?)))?;
        report(plant, verdict, start.elapsed());
        if verdict != Verdict::Found {
            findings.push(format!("planted: {}: {}", plant.name, verdict.text()));
        }
    }
    println!("{} of {} planted bugs found", plants.len() - findings.len(), plants.len());
    Ok(findings)
}

fn report(plant: &Plant, verdict: Verdict, took: Duration) {
    println!("{:<44} {:>6.1} s  {}", plant.name, took.as_secs_f64(), verdict.text());
}

/// Result of a build and a test.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Verdict {
    /// The code compiles, or the test passes.
    Passed,
    /// The test fails.
    Found,
    DoesNotCompile,
    NoSuchTest,
    /// The test program ended with another exit code.
    Unclear,
}

impl Verdict {
    /// Combines the result of a build with that of the test after it.
    fn and(self, test: Verdict) -> Verdict {
        if self == Verdict::Passed { test } else { self }
    }

    fn text(self) -> &'static str {
        match self {
            Verdict::Passed => "not found: the test passes",
            Verdict::Found => "found",
            Verdict::DoesNotCompile => "it does not compile",
            Verdict::NoSuchTest => "the filter matches no test",
            Verdict::Unclear => "the tests ended with an unexpected exit code",
        }
    }
}

fn build(copy: &Copy, test: Test) -> std::io::Result<Verdict> {
    let output = cargo(copy, test).arg("--no-run").stdin(Stdio::null()).output()?;
    if output.status.success() {
        return Ok(Verdict::Passed);
    }
    eprintln!("{}", String::from_utf8_lossy(&output.stderr));
    Ok(Verdict::DoesNotCompile)
}

/// Runs the tests whose names contain the filter.
fn find(copy: &Copy, test: Test) -> std::io::Result<Verdict> {
    let cargo = cargo(copy, test);
    let mut limited = crate::child::command("timeout");
    limited.arg(TEST_LIMIT).arg(cargo.get_program()).args(cargo.get_args()).args(["--", test.filter]);
    limited.current_dir(&copy.root).envs(cargo.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let output = limited.stdin(Stdio::null()).output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(match output.status.code() {
        _ if text.contains("running 0 tests") => Verdict::NoSuchTest,
        Some(0) => Verdict::Passed,
        Some(TEST_FAILED) if text.contains("test result: FAILED") => Verdict::Found,
        // An endless loop, or a signal, for instance after a stack overflow.
        Some(TIMED_OUT) | None => Verdict::Found,
        Some(_) => Verdict::Unclear,
    })
}

/// Builds and runs the tests of one program in the copy.
fn cargo(copy: &Copy, test: Test) -> Command {
    let mut command = crate::child::cargo();
    command.args(["test", "--quiet", "--locked", test.program, "--package", test.package]);
    command.current_dir(&copy.root).env("CARGO_TARGET_DIR", &copy.target);
    // Without debug information, linking is faster; each program is linked again for every bug.
    command.env("CARGO_PROFILE_DEV_DEBUG", "0").env("RUST_BACKTRACE", "0");
    // Each bug changes one file of a crate that is compiled already.
    command.env("CARGO_INCREMENTAL", "1");
    // The samples of `cargo test` are too small to find some of the bugs.
    command.env("KLAMM_PROPERTY_SEED", "0").env("KLAMM_PROPERTY_FACTOR", "5");
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_code_of_every_planted_bug_is_there() {
        let repo = Repo::open();
        let plants = list::all(&repo).unwrap_or_else(|findings| panic!("{findings:#?}"));
        assert!(plants.len() >= 10, "{} bugs", plants.len());
    }
}
