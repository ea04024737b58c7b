//! The program's dependencies have the same features with and without those of tests and examples. Otherwise Cargo builds
//! them, and all crates above them, once more for the first example.

use std::collections::BTreeSet;

use crate::Findings;
use crate::repo::Repo;

pub fn check(repo: &Repo) -> Findings {
    let tree = |edges: &str| -> Result<BTreeSet<String>, String> {
        let mut cargo = crate::child::cargo();
        cargo.current_dir(&repo.root).args(["tree", "--prefix", "none", "--format", "{p} [{f}]"]);
        let output = cargo.args(["--edges", edges]).output().map_err(|error| error.to_string())?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        let text = String::from_utf8_lossy(&output.stdout);
        Ok(text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect())
    };
    match (tree("normal,build"), tree("normal,build,dev")) {
        (Ok(program), Ok(all)) => different(&program, &all),
        (Err(error), _) | (_, Err(error)) => vec![format!("cargo tree: {error}")],
    }
}

fn different(program: &BTreeSet<String>, all: &BTreeSet<String>) -> Findings {
    let only_here = program.difference(all);
    only_here
        .map(|package| {
            format!("Cargo.toml: tests and examples need other features than the program: {package}")
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feature_that_only_tests_need_is_found() {
        let set = |lines: &[&str]| lines.iter().map(|line| (*line).to_owned()).collect::<BTreeSet<_>>();
        let program = set(&["rustix v1.1.6 [fs,std]", "bytes v1.12.1 [std]"]);
        assert_eq!(
            different(&program, &set(&["rustix v1.1.6 [fs,std]", "bytes v1.12.1 [std]", "tempfile v3"])),
            [""; 0]
        );
        let findings = different(&program, &set(&["rustix v1.1.6 [default,fs,std]", "bytes v1.12.1 [std]"]));
        assert_eq!(findings.len(), 1);
        assert!(findings[0].ends_with("rustix v1.1.6 [fs,std]"), "{findings:?}");
    }
}
