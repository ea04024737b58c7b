//! Runs single tests of a test program in the copy, with or without a bug.

use std::io;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use super::switches::VARIABLE;

/// Maximum time of a test in seconds, since a bug can cause an endless loop.
const TEST_LIMIT: &str = "600";
/// Exit code of `timeout` in this case.
const TIMED_OUT: i32 = 124;

pub struct Program {
    pub file: PathBuf,
    /// The folder of its package, in which cargo would run it.
    pub folder: PathBuf,
}

/// One test with one size of its sample.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Case {
    pub test: String,
    /// The value of `KLAMM_PROPERTY_FACTOR`.
    pub factor: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Passed,
    /// This includes a signal, for instance after a stack overflow.
    Failed,
    TimedOut,
}

impl Program {
    /// The full names of the tests that match a filter.
    pub fn tests(&self, filter: &str) -> io::Result<Vec<String>> {
        let output = Command::new(&self.file).args(["--list", filter]).output()?;
        let list = String::from_utf8_lossy(&output.stdout);
        Ok(list.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
    }

    pub fn run(&self, case: &Case, bug: Option<&str>) -> io::Result<Outcome> {
        let mut command = Command::new("timeout");
        command.arg(TEST_LIMIT).arg(&self.file).args(["--exact", &case.test]).current_dir(&self.folder);
        command.env(VARIABLE, bug.unwrap_or_default());
        command.env("KLAMM_PROPERTY_SEED", "0").env("KLAMM_PROPERTY_FACTOR", case.factor.to_string());
        // The report of a failure is discarded, so it needs neither a backtrace nor a minimal input.
        command.env("RUST_BACKTRACE", "0").env("PROPTEST_MAX_SHRINK_ITERS", "0");
        let status = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status()?;
        Ok(match status.code() {
            Some(0) => Outcome::Passed,
            Some(TIMED_OUT) => Outcome::TimedOut,
            _ => Outcome::Failed,
        })
    }
}
