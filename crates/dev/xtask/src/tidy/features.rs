//! Cargo builds a package again, with all crates above it, for each set of its features. So these builds must agree:
//!
//! - the program, and the examples of its package;
//! - `cargo klamm`, and the tests of the workspace. `crates/dev/features` adds what only the tests would have.

use std::collections::BTreeSet;

use crate::Findings;
use crate::repo::Repo;

pub fn check(repo: &Repo) -> Findings {
    let compare =
        |first: &[&str], second: &[&str], problem: &str| match (tree(repo, first), tree(repo, second)) {
            (Ok(first), Ok(second)) => different(&first, &second, problem),
            (Err(error), _) | (_, Err(error)) => vec![format!("cargo tree: {error}")],
        };
    let mut findings = compare(
        &["--edges=normal,build"],
        &["--edges=normal,build,dev"],
        "Cargo.toml: tests and examples need other features than the program",
    );
    findings.extend(compare(
        &["--edges=normal,build", "--features=as-in-tests"],
        &["--edges=normal,build,dev", "--workspace"],
        "crates/dev/features/Cargo.toml: add the features that `cargo tree --workspace` has beyond",
    ));
    findings
}

/// The dependencies of a build, each with its features.
fn tree(repo: &Repo, arguments: &[&str]) -> Result<BTreeSet<String>, String> {
    let mut cargo = crate::child::cargo();
    cargo.current_dir(&repo.root).args(["tree", "--prefix", "none", "--format", "{p} [{f}]"]);
    let output = cargo.args(arguments).output().map_err(|error| error.to_string())?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    let text = String::from_utf8_lossy(&output.stdout);
    let dependencies = text.lines().filter(|line| !line.starts_with("klamm v"));
    Ok(dependencies.map(|line| line.trim_end_matches(" (*)").to_owned()).collect())
}

fn different(first: &BTreeSet<String>, second: &BTreeSet<String>, problem: &str) -> Findings {
    first.difference(second).map(|package| format!("{problem}: {package}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feature_that_only_tests_need_is_found() {
        let set = |lines: &[&str]| lines.iter().map(|line| (*line).to_owned()).collect::<BTreeSet<_>>();
        let program = set(&["rustix v1.1.6 [fs,std]", "bytes v1.12.1 [std]"]);
        assert_eq!(
            different(&program, &set(&["rustix v1.1.6 [fs,std]", "bytes v1.12.1 [std]", "tempfile v3"]), ""),
            [""; 0]
        );
        let findings =
            different(&program, &set(&["rustix v1.1.6 [default,fs,std]", "bytes v1.12.1 [std]"]), "");
        assert_eq!(findings.len(), 1);
        assert!(findings[0].ends_with("rustix v1.1.6 [fs,std]"), "{findings:?}");
    }
}
