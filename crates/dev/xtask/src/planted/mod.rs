//! `cargo xtask planted`: puts bugs into a copy of the code, which the tests must find.
//!
//! A crate's `tests/planted.md` lists the bugs that its tests must find ([`list`]). A copy of the workspace under
//! `target/planted` is built once with all of them ([`copy`]), each behind a switch ([`switches`]). A bug is found if one
//! of the tests that it names fails with the bug and passes without it ([`program`]).
//!
//! A test of this crate checks that the code and the test of every bug are still there.

mod copy;
mod list;
mod program;
mod switches;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Instant;

use self::copy::Copy;
use self::list::{Plant, Target};
use self::program::{Case, Outcome, Program};
use crate::Findings;
use crate::repo::Repo;

/// The sizes of the samples of randomized tests, in the order in which they are tried. Those of `cargo test` are too
/// small to find some of the bugs.
const FACTORS: [u32; 2] = [1, 5];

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
    let programs = Copy::make(repo, &plants).and_then(|copy| copy.build(repo, &chosen));
    let findings = programs.and_then(|programs| search_all(&programs, &chosen));
    findings.unwrap_or_else(|error| vec![format!("planted: {error}")])
}

fn search_all(programs: &BTreeMap<Target, Program>, plants: &[&Plant]) -> io::Result<Findings> {
    let mut findings = Findings::new();
    let mut passing: BTreeMap<&Target, BTreeSet<Case>> = BTreeMap::new();
    for plant in plants {
        let start = Instant::now();
        let verdict = match programs.get(&plant.target) {
            Some(program) => search(program, plant, passing.entry(&plant.target).or_default())?,
            None => Verdict::NoSuchTest,
        };
        println!("{:<60} {:>6.1} s  {}", plant.name, start.elapsed().as_secs_f64(), verdict.text());
        if !matches!(verdict, Verdict::Found(..)) {
            findings.push(format!("planted: {}: {}", plant.name, verdict.text()));
        }
    }
    println!("{} of {} planted bugs found", plants.len() - findings.len(), plants.len());
    Ok(findings)
}

/// Runs the tests of a bug until one fails. `passing` has the cases that are known to pass without a bug.
fn search(program: &Program, plant: &Plant, passing: &mut BTreeSet<Case>) -> io::Result<Verdict> {
    let tests = program.tests(&plant.filter)?;
    for factor in FACTORS {
        for test in &tests {
            let case = Case { test: test.clone(), factor };
            let outcome = program.run(&case, Some(&plant.name))?;
            if outcome == Outcome::Passed {
                continue;
            }
            if !passing.contains(&case) && program.run(&case, None)? != Outcome::Passed {
                return Ok(Verdict::FailsWithoutBug(case));
            }
            passing.insert(case.clone());
            return Ok(Verdict::Found(case, outcome));
        }
    }
    Ok(if tests.is_empty() { Verdict::NoSuchTest } else { Verdict::NotFound })
}

enum Verdict {
    Found(Case, Outcome),
    NotFound,
    FailsWithoutBug(Case),
    NoSuchTest,
}

impl Verdict {
    fn text(&self) -> String {
        let name = |case: &Case| format!("{} (factor {})", case.test, case.factor);
        match self {
            Verdict::Found(case, Outcome::TimedOut) => format!("found: {} does not end", name(case)),
            Verdict::Found(case, _) => format!("found by {}", name(case)),
            Verdict::NotFound => "NOT FOUND: the tests pass".to_owned(),
            Verdict::FailsWithoutBug(case) => format!("NOT FOUND: {} also fails without the bug", name(case)),
            Verdict::NoSuchTest => "NOT FOUND: the filter matches no test".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_code_of_every_planted_bug_is_there() {
        let repo = Repo::open();
        let plants = list::all(&repo).unwrap_or_else(|findings| panic!("{findings:#?}"));
        assert!(plants.len() >= 10, "{} bugs", plants.len());
        for plant in &plants {
            assert_eq!(switches::insert(&repo.text(&plant.file).unwrap(), &[plant]).err(), None);
        }
    }
}
