//! Runs the property tests with more cases, and with the seed of the commit's [day].

use super::day;
use crate::Findings;
use crate::repo::Repo;
use std::process::Stdio;

/// Factor for the number of cases of each test.
const FACTOR: u32 = 5;
/// Arguments of cargo. With the whole workspace, it reuses the programs of the step `test`. `--tests` selects
/// the unit and integration tests, without the examples in the documentation.
const TEST: [&str; 5] = ["test", "--workspace", "--quiet", "--tests", "_randomized"];

pub fn run(repo: &Repo) -> Findings {
    let variables =
        [("KLAMM_PROPERTY_SEED", day::seed(&repo.root)), ("KLAMM_PROPERTY_FACTOR", FACTOR.into())];
    let assignments = variables.map(|(name, value)| format!("{name}={value}")).join(" ");
    let command = format!("{assignments} cargo {}", TEST.join(" "));
    println!("{command}");
    let mut cargo = crate::child::cargo();
    cargo.args(TEST).envs(variables.map(|(name, value)| (name, value.to_string())));
    match cargo.current_dir(&repo.root).stdin(Stdio::null()).status() {
        Ok(status) if status.success() => Findings::new(),
        Ok(status) => vec![format!("properties: {status}; repeat with {command}")],
        Err(error) => vec![format!("properties: cargo: {error}")],
    }
}
