//! Runs the simulator on the seeds of the commit's [day](super::day).

use crate::Findings;
use crate::repo::Repo;
use std::process::Stdio;
use std::time::{Duration, Instant};

/// Time after which no further seeds begin. It counts from the end of the first batch, which may include a long build.
const DURATION: Duration = Duration::from_secs(150);
/// Number of seeds that each test gets at a time.
const BATCH: u64 = 20;

/// Runs the tests of the simulator on one batch of seeds after the other, until one fails or the time is over.
pub fn run(repo: &Repo) -> Findings {
    let first = super::day::seed(&repo.root);
    let mut next = first;
    let mut start: Option<Instant> = None;
    println!("seeds from {first} on");
    while start.is_none_or(|start| start.elapsed() < DURATION) {
        let seeds = format!("{next}-{}", next + BATCH - 1);
        if let Err(why) = run_tests(repo, &seeds) {
            return vec![format!(
                "seeds: {why}; repeat with KLAMM_SIM_SEEDS={seeds} cargo {}",
                TEST.join(" ")
            )];
        }
        next += BATCH;
        start.get_or_insert_with(Instant::now);
    }
    println!("{} seeds in each test", next - first);
    Findings::new()
}

/// Arguments of cargo.
const TEST: [&str; 7] =
    ["test", "--release", "--quiet", "--package=klamm-sim", "--test=it", "--", "--skip=corruption"];

fn run_tests(repo: &Repo, seeds: &str) -> Result<(), String> {
    let mut cargo = crate::child::cargo();
    cargo.args(TEST).env("KLAMM_SIM_SEEDS", seeds).current_dir(&repo.root).stdin(Stdio::null());
    match cargo.output() {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => {
            print!("{}{}", String::from_utf8_lossy(&output.stderr), String::from_utf8_lossy(&output.stdout));
            Err(output.status.to_string())
        }
        Err(error) => Err(error.to_string()),
    }
}
