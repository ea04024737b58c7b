//! What `git` knows about a commit: the files that recent commits have changed.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Names of the main branch. The first that exists counts.
const MAIN: [&str; 3] = ["origin/HEAD", "origin/main", "main"];
/// A clone of the main branch does not show which commits were pushed together, so all commits count as recent that are at
/// most this number of seconds older than the last one.
const RECENT_SECONDS: u64 = 12 * 60 * 60;

/// A changed file.
#[derive(Debug, PartialEq, Eq)]
pub struct Change {
    pub file: PathBuf,
    /// Number of added and removed lines; 0 for a file that is binary or was only renamed.
    pub lines: u32,
}

/// The changes of the recent commits, and those that are not committed. `None` in a clone with a single commit, and in a
/// folder without `git`.
pub fn recent(root: &Path) -> Option<Vec<Change>> {
    let base = base(root)?;
    let mut changes = parse_numstat(&git(root, &["diff", "--numstat", "--find-renames", "-z", &base])?)?;
    for name in git(root, &["ls-files", "--others", "--exclude-standard", "-z"])?.split_terminator('\0') {
        let lines = std::fs::read_to_string(root.join(name)).map_or(0, |text| text.lines().count());
        changes.push(Change { file: name.into(), lines: lines.try_into().unwrap_or(u32::MAX) });
    }
    Some(changes)
}

/// The last commit that is not recent. On a branch, the commits that the main branch lacks are recent, whatever their age.
fn base(root: &Path) -> Option<String> {
    let log = git(root, &["log", "--first-parent", "--format=%H %ct", "HEAD", "--"])?;
    let mut commits: Vec<(&str, u64)> = Vec::new();
    for line in log.lines() {
        let (hash, time) = line.split_once(' ')?;
        commits.push((hash, time.parse().ok()?));
    }
    let ahead = MAIN.iter().find_map(|main| count(root, &format!("{main}..HEAD"))).filter(|ahead| *ahead > 0);
    let since = commits.first()?.1.saturating_sub(RECENT_SECONDS);
    // A rebase can leave older commits between newer ones.
    let recent =
        ahead.unwrap_or_else(|| commits.iter().rposition(|(_, time)| *time >= since).unwrap_or(0) + 1);
    let base = recent.min(commits.len() - 1);
    (base > 0).then(|| commits[base].0.to_owned())
}

/// Reads the output of `git diff --numstat -z`. A renamed file has an empty name, followed by its old and its new name.
fn parse_numstat(output: &str) -> Option<Vec<Change>> {
    let mut changes = Vec::new();
    let mut entries = output.split_terminator('\0');
    while let Some(entry) = entries.next() {
        let (added, rest) = entry.split_once('\t')?;
        let (removed, name) = rest.split_once('\t')?;
        let name = if name.is_empty() { entries.nth(1)? } else { name };
        // A binary file has dashes instead of numbers.
        let lines = added.parse().unwrap_or(0) + removed.parse().unwrap_or(0);
        changes.push(Change { file: name.into(), lines });
    }
    Some(changes)
}

/// Number of commits in a range, without those of merged branches.
fn count(root: &Path, range: &str) -> Option<usize> {
    git(root, &["rev-list", "--count", "--first-parent", range, "--"])?.trim().parse().ok()
}

/// What `git` prints, if it succeeds.
pub fn git(root: &Path, arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    let output = git.args(arguments).current_dir(root).stdin(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::ops::Range;

    const HOUR: u64 = 60 * 60;

    fn run(folder: &Path, arguments: &[&str], time: u64) {
        let mut git = Command::new("git");
        git.args(["-c", "user.name=a", "-c", "user.email=a@b"]).args(arguments).current_dir(folder);
        git.env("GIT_COMMITTER_DATE", format!("@{} +0000", 1_800_000_000 + time));
        assert!(git.status().is_ok_and(|status| status.success()), "git {}", arguments.join(" "));
    }

    /// Commits one file for each number, which is its name and its content.
    fn commit(folder: &Path, numbers: Range<u64>, time: impl Fn(u64) -> u64) {
        for number in numbers {
            fs::write(folder.join(number.to_string()), format!("{number}\n")).unwrap();
            run(folder, &["add", "."], 0);
            run(folder, &["commit", "-q", "-m", "a commit"], time(number));
        }
    }

    /// A repository in `home` with the commits 0 to 9 on `main`, one day after the other.
    fn origin(home: &Path) -> PathBuf {
        run(home, &["init", "-q", "-b", "main", "origin"], 0);
        commit(&home.join("origin"), 0..10, |number| number * 24 * HOUR);
        home.join("origin")
    }

    fn clone(home: &Path, name: &str, options: &[&str]) -> PathBuf {
        let url = format!("file://{}", home.join("origin").display());
        run(home, &[&["clone", "-q"], options, &[&url, name]].concat(), 0);
        home.join(name)
    }

    fn assert_recent(folder: &Path, numbers: Range<u64>) {
        let changes = recent(folder).unwrap();
        let mut found: Vec<u64> =
            changes.iter().map(|change| change.file.to_str().unwrap().parse().unwrap()).collect();
        found.sort_unstable();
        assert_eq!(found, numbers.collect::<Vec<_>>());
    }

    #[test]
    fn a_fresh_clone_sees_all_commits_of_the_last_hours() {
        let home = tempfile::tempdir().unwrap();
        let origin = origin(home.path());
        assert_recent(&origin, 9..10);
        commit(&origin, 10..22, |number| (1000 + number) * HOUR);
        let fresh = clone(home.path(), "fresh", &[]);
        assert_recent(&fresh, 10..22);
        fs::write(fresh.join("22"), "not committed").unwrap();
        assert_recent(&fresh, 10..23);
    }

    #[test]
    fn a_branch_sees_all_commits_since_the_main_branch() {
        let home = tempfile::tempdir().unwrap();
        origin(home.path());
        let branch = clone(home.path(), "branch", &[]);
        commit(&branch, 10..20, |number| number * 24 * HOUR);
        assert_recent(&branch, 10..20);
    }

    #[test]
    fn a_shallow_clone_sees_what_it_has() {
        let home = tempfile::tempdir().unwrap();
        commit(&origin(home.path()), 10..15, |_| 1000 * HOUR);
        assert_recent(&clone(home.path(), "three", &["--depth", "3"]), 13..15);
        let one = clone(home.path(), "one", &["--depth", "1"]);
        assert_eq!(recent(&one), None);
    }

    #[test]
    fn renamed_and_binary_files_are_read() {
        let output = ["3\t4\ta b", "-\t-\timage", "0\t1\t", "old", "new", ""].join("\0");
        let change = |file: &str, lines| Change { file: file.into(), lines };
        assert_eq!(
            parse_numstat(&output),
            Some(vec![change("a b", 7), change("image", 0), change("new", 1)])
        );
    }
}
