//! What continuous integration needs to know from `git`.

use std::path::Path;
use std::process::{Command, Stdio};

/// What `git` prints, without the last line break, if it succeeds.
pub fn output(root: &Path, arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    let output = git.args(arguments).current_dir(root).stdin(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim_end().to_owned())
}

/// The abbreviated id of the last commit.
pub fn head(root: &Path) -> Option<String> {
    output(root, &["rev-parse", "--short=12", "HEAD"])
}

/// Number of commits after this one. A rebase or a shallow clone can make a commit unknown.
pub fn commits_since(root: &Path, commit: &str) -> Option<String> {
    output(root, &["rev-list", "--count", &format!("{commit}..HEAD"), "--"])
}

/// Number of commits after the last one that has changed the file.
pub fn commits_since_change(root: &Path, file: &str) -> Option<String> {
    let commit =
        output(root, &["log", "-1", "--format=%H", "--", file]).filter(|commit| !commit.is_empty())?;
    commits_since(root, &commit)
}

/// Whether all tracked files but one are as in the commit.
pub fn is_unchanged(root: &Path, commit: &str, except: &str) -> bool {
    output(root, &["diff", "--quiet", commit, "--", ".", &format!(":!{except}")]).is_some()
}
