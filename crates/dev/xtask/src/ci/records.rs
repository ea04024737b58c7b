//! The tracked file that says when each step last passed.

use super::git;
use super::steps::Step;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

/// Relative to the root of the repository.
pub const FILE: &str = ".ci/passed.txt";
const HEADER: &str = "\
# Written by `cargo xtask ci`, and printed by `cargo xtask ci --status`. Commit it after a run.
# The columns are the step, the last commit at which it passed, the start of that run, and its wall and processor seconds.
";

/// The last run in which a step passed.
#[derive(Debug, PartialEq)]
pub struct Pass {
    pub commit: String,
    /// The start of the run in UTC, as in `2027-01-04T05:38:14Z`, so that dates can be compared as texts. The date of the
    /// commit would not tell two runs of the same commit apart.
    pub date: String,
    pub wall_seconds: u64,
    pub processor_seconds: u64,
}

/// The content of the file, by the names of steps.
#[derive(Debug, Default, PartialEq)]
pub struct Records {
    passes: BTreeMap<String, Pass>,
}

impl Records {
    pub fn read(root: &Path) -> Result<Records, String> {
        let text = std::fs::read_to_string(root.join(FILE)).map_err(|error| format!("{FILE}: {error}"))?;
        Records::parse(&text)
    }

    fn parse(text: &str) -> Result<Records, String> {
        let mut records = Records::default();
        for (index, line) in text.lines().enumerate().filter(|(_, line)| !line.starts_with('#')) {
            let malformed = || format!("{FILE}:{}: correct or delete this malformed line: {line}", index + 1);
            match line.split_whitespace().collect::<Vec<_>>()[..] {
                [] => {}
                [step, commit, date, wall, processor] => {
                    let pass = Pass {
                        commit: commit.to_owned(),
                        date: date.to_owned(),
                        wall_seconds: wall.parse().map_err(|_| malformed())?,
                        processor_seconds: processor.parse().map_err(|_| malformed())?,
                    };
                    // A merge keeps the lines of both sides.
                    if records.passes.get(step).is_none_or(|other| other.date <= pass.date) {
                        records.add_pass(step, pass);
                    }
                }
                _ => return Err(malformed()),
            }
        }
        Ok(records)
    }

    fn text(&self) -> String {
        let mut text = HEADER.to_owned();
        for (step, Pass { commit, date, wall_seconds, processor_seconds }) in &self.passes {
            text += &format!("{step:<24} {commit:<12} {date} {wall_seconds:>5} {processor_seconds:>5}\n");
        }
        text
    }

    pub fn pass(&self, step: &Step) -> Option<&Pass> {
        self.passes.get(step.name)
    }

    /// `None` for a step that has never passed, which sorts before all dates.
    pub fn date_of_pass(&self, step: &Step) -> Option<&str> {
        self.pass(step).map(|pass| pass.date.as_str())
    }

    /// The duration of the step's last pass, or else the estimate of the table.
    pub fn usual_seconds(&self, step: &Step) -> u64 {
        self.pass(step).map_or(step.seconds, |pass| pass.wall_seconds)
    }

    pub fn add_pass(&mut self, step: &str, pass: Pass) {
        self.passes.insert(step.to_owned(), pass);
    }
}

/// Writes the results of one run to the file. It writes after each step, so that an interrupted run keeps its results.
pub struct Recorder<'a> {
    root: &'a Path,
    pub commit: String,
    pub date: String,
}

impl<'a> Recorder<'a> {
    /// Fails with the reason why the results of this run would say nothing about a commit.
    pub fn new(root: &'a Path) -> Result<Recorder<'a>, String> {
        let commit = git::head(root).ok_or("git knows no commit")?;
        // The standard library has no calendar, and a crate for it would delay the start of every command.
        let date = Command::new("date").args(["-u", "+%Y-%m-%dT%H:%M:%SZ"]).output();
        let date = date.ok().filter(|date| date.status.success()).ok_or("the program date has failed")?;
        let date = String::from_utf8_lossy(&date.stdout).trim_end().to_owned();
        let recorder = Recorder { root, commit, date };
        recorder.check_work_tree()?;
        Ok(recorder)
    }

    /// Changes the file, unless other files were edited during the run.
    pub fn update(&self, change: impl FnOnce(&mut Records)) -> Result<(), String> {
        self.check_work_tree()?;
        let mut records = Records::read(self.root)?;
        change(&mut records);
        std::fs::write(self.root.join(FILE), records.text()).map_err(|error| format!("{FILE}: {error}"))
    }

    fn check_work_tree(&self) -> Result<(), String> {
        if git::is_unchanged(self.root, &self.commit, FILE) {
            Ok(())
        } else {
            Err(format!("tracked files differ from commit {}", self.commit))
        }
    }
}

#[cfg(test)]
pub mod tests;
