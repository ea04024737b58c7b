//! What a step is and how it runs.

use super::needs::Need;
use crate::Findings;
use crate::repo::Repo;
use std::fs::File;
use std::process::{Command, Stdio};

/// One check of continuous integration: a row of the table of steps.
#[derive(Clone, Copy)]
pub struct Step {
    pub name: &'static str,
    pub meaning: &'static str,
    pub needs: &'static [Need],
    /// Usual duration on two cores.
    pub seconds: u32,
    /// Folders whose changes the step can fail on. Those that nearly all steps depend on, such as `crates/common/wire`, are listed
    /// only where a change is tested best.
    pub covers: &'static [&'static str],
    pub run: Run,
}

/// A step of this run.
pub struct Planned {
    pub step: Step,
    pub reason: Reason,
}

/// Why a step runs, from the strongest reason to the weakest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// It runs for every commit, or was asked for.
    Always,
    /// It covers a changed file.
    Changed,
    /// Time was left.
    Spare,
    /// It covers a changed file, but there is no time for it. It is only reported.
    DoesNotFit,
}

/// What a step runs.
#[derive(Clone, Copy)]
pub enum Run {
    /// Cargo with these arguments.
    Cargo(&'static [&'static str]),
    /// A script of the repository that takes no arguments.
    Script(&'static str),
    /// A part of this program.
    Check(fn(&Repo) -> Findings),
    /// The `run.sh` of a folder in `interop/`. It uses its own broker and data, so that other suites can run at the same time.
    Suite { folder: &'static str, arguments: &'static [&'static str], variables: Variables },
}

/// Variables of a suite's environment.
pub type Variables = &'static [(&'static str, &'static str)];

/// Result of a step.
pub enum Outcome {
    Passed,
    Skipped(String),
    /// Skipped in continuous integration too, because no installation would help.
    Forbidden(String),
    /// Not begun, because the run would exceed its time limit.
    NoTime,
    Failed(String),
}

/// Destination of a step's output.
pub enum Output {
    /// The output of this program.
    Shown,
    Kept(File),
}

/// A suite that runs longer is stopped together with its processes.
const SUITE_LIMIT: &str = "20m";
/// Exit code of `timeout` in this case.
const TIMED_OUT: i32 = 124;
/// Exit code of a suite that cannot run here; the last line of its output is the reason.
const CANNOT_RUN: i32 = 77;
/// Exit code of a suite that needs what the kernel or the container forbids.
const FORBIDDEN: i32 = 69;

impl Step {
    /// The folder in `interop/` of a suite.
    pub fn suite(&self) -> Option<&'static str> {
        match self.run {
            Run::Suite { folder, .. } => Some(folder),
            _ => None,
        }
    }

    pub fn run(&self, repo: &Repo, output: &Output) -> Outcome {
        match self.run {
            Run::Cargo(arguments) => {
                let mut command = crate::child::cargo();
                run_command(command.args(arguments), repo, output)
            }
            Run::Script(path) => run_command(&mut crate::child::command(repo.root.join(path)), repo, output),
            Run::Check(check) => {
                let findings = check(repo);
                findings.iter().for_each(|finding| eprintln!("{finding}"));
                // The summary names one, because the beginning of a long output may be cut off.
                match &findings[..] {
                    [] => Outcome::Passed,
                    [only] => Outcome::Failed(only.clone()),
                    [first, others @ ..] => Outcome::Failed(format!("{first}, and {} more", others.len())),
                }
            }
            Run::Suite { folder, arguments, variables } => {
                let script = repo.root.join("interop").join(folder).join("run.sh");
                let mut command = crate::child::command("timeout");
                command.args(["--kill-after=10s", SUITE_LIMIT]).arg(script).args(arguments);
                command.env("KLAMM_BIN", repo.klamm_binary("release")).envs(variables.iter().copied());
                // Otherwise what it printed before an error would follow the error.
                command.env("PYTHONUNBUFFERED", "1");
                run_command(&mut command, repo, output)
            }
        }
    }
}

fn run_command(command: &mut Command, repo: &Repo, output: &Output) -> Outcome {
    if let Output::Kept(file) = output {
        match (file.try_clone(), file.try_clone()) {
            (Ok(out), Ok(err)) => command.stdout(out).stderr(err),
            (Err(error), _) | (_, Err(error)) => return Outcome::Failed(format!("no output: {error}")),
        };
    }
    match command.current_dir(&repo.root).stdin(Stdio::null()).status() {
        Ok(status) if status.success() => Outcome::Passed,
        Ok(status) => match status.code() {
            Some(CANNOT_RUN) => Outcome::Skipped("cannot run here, see above".into()),
            Some(FORBIDDEN) => Outcome::Forbidden("not allowed on this machine, see above".into()),
            Some(TIMED_OUT) => Outcome::Failed(format!("stopped after {SUITE_LIMIT}")),
            _ => Outcome::Failed(status.to_string()),
        },
        Err(e) => Outcome::Failed(format!("{}: {e}", command.get_program().display())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exit_code_decides_the_outcome() {
        let repo = Repo::open();
        let run = |script: &str| run_command(Command::new("sh").args(["-c", script]), &repo, &Output::Shown);
        assert!(matches!(run("! read line"), Outcome::Passed), "no standard input");
        assert!(matches!(run("exit 77"), Outcome::Skipped(_)));
        assert!(matches!(run("exit 69"), Outcome::Forbidden(_)));
        assert!(matches!(run("exit 1"), Outcome::Failed(_)));
        assert!(matches!(
            run_command(&mut Command::new("/no/such/program"), &repo, &Output::Shown),
            Outcome::Failed(_)
        ));
    }
}
