//! The lists of bugs: what each is, where it goes, and which test must find it.
//!
//! ````text
//! ## name-of-the-bug
//!
//! What it breaks, in a sentence or two.
//!
//! - file: `crates/broker/log/src/files/log_files.rs`
//! - test: `crash::`
//!
//! ```rust
//! the code as it is, exactly once in the file
//! ```
//!
//! ```rust
//! the code with the bug
//! ```
//! ````
//!
//! `- unit test:` instead of `- test:` names a test in the crate's source. A bug changes the body of one function, and
//! its name is unique among all lists.

use std::path::{Path, PathBuf};

use crate::Findings;
use crate::repo::Repo;

/// A planted bug.
#[derive(Debug, Default)]
pub struct Plant {
    pub name: String,
    pub target: Target,
    /// A part of the names of the tests that must find the bug.
    pub filter: String,
    /// The file that is changed, relative to the root.
    pub file: PathBuf,
    pub find: String,
    pub replace: String,
}

/// A test program.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Target {
    /// The folder of its package, relative to the root.
    pub folder: PathBuf,
    /// Whether it has the tests in `src`, or those in `tests/it`.
    pub has_unit_tests: bool,
}

/// The bugs of all crates, or the errors in their lists.
pub fn all(repo: &Repo) -> Result<Vec<Plant>, Findings> {
    let mut plants: Vec<Plant> = Vec::new();
    let mut findings = Findings::new();
    for file in repo.files.iter().filter(|file| file.ends_with("tests/planted.md")) {
        let text = repo.text(file).unwrap_or_default();
        let folder = file.ancestors().nth(2).unwrap_or(file);
        let [unit_tests, tests] = ["src", "tests"].map(|part| source_of(repo, &folder.join(part)));
        for section in text.split("\n## ").skip(1) {
            let name = section.lines().next().unwrap_or_default();
            let plant = parse(section, folder).and_then(|plant| placed(repo, plant));
            match plant.and_then(|plant| with_test(plant, &unit_tests, &tests)) {
                Ok(_) if plants.iter().any(|other| other.name == name) => {
                    findings.push(format!("{}: {name}: another bug has this name", file.display()));
                }
                Ok(plant) => plants.push(plant),
                Err(why) => findings.push(format!("{}: {name}: {why}", file.display())),
            }
        }
    }
    if findings.is_empty() { Ok(plants) } else { Err(findings) }
}

fn parse(section: &str, folder: &Path) -> Result<Plant, String> {
    let field = |name: &str| {
        let start = format!("- {name}: `");
        let line = section.lines().find_map(|line| line.strip_prefix(&start));
        let value = line.and_then(|line| line.strip_suffix('`'));
        value.map(str::to_owned).ok_or(format!("no line of the form {start}..`"))
    };
    let mut code = section.split("```rust\n").skip(1).map(|block| block.split("```").next());
    let mut block = || code.next().flatten().map(str::to_owned).ok_or("two blocks of code are needed");
    let find = block()?;
    let replace = block()?;
    let name = section.lines().next().unwrap_or_default().to_owned();
    let file = field("file")?.into();
    let target = Target { folder: folder.to_owned(), has_unit_tests: field("unit test").is_ok() };
    let filter = field("unit test").or_else(|_| field("test"))?;
    Ok(Plant { name, target, filter, file, find, replace })
}

/// Checks that the code to change is in the file exactly once.
fn placed(repo: &Repo, plant: Plant) -> Result<Plant, String> {
    let file = plant.file.display();
    if !repo.files.contains(&plant.file) {
        return Err(format!("there is no {file}"));
    }
    let text = repo.text(&plant.file).unwrap_or_default();
    match text.matches(&plant.find).count() {
        1 if plant.find != plant.replace => Ok(plant),
        1 => Err("the bug changes nothing".to_owned()),
        0 => Err(format!("the code to change is not in {file}")),
        count => Err(format!("the code to change is in {file} {count} times")),
    }
}

/// All Rust code in a folder.
fn source_of(repo: &Repo, folder: &Path) -> String {
    let is_code = |file: &&PathBuf| file.starts_with(folder) && file.extension().is_some_and(|it| it == "rs");
    repo.files.iter().filter(is_code).filter_map(|file| repo.text(file)).collect()
}

/// Checks that the code of the test program has all names of the filter. Only a run shows that it matches a test.
fn with_test(plant: Plant, unit_tests: &str, tests: &str) -> Result<Plant, String> {
    let (folder, source) = if plant.target.has_unit_tests { ("src", unit_tests) } else { ("tests", tests) };
    match plant.filter.split("::").find(|name| !source.contains(name)) {
        Some(name) => Err(format!("the test's name has {name}, which is not in the folder {folder}")),
        None => Ok(plant),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECTION: &str = "a-bug\n\nIt breaks.\n\n- file: `crates/dev/xtask/src/planted/list.rs`\n- test: `it`\n\n\
        ```rust\nfn placed(\n```\n\n```rust\nfn lost(\n```\n";

    #[test]
    fn a_section_is_a_bug() {
        let plant = parse(SECTION, Path::new("log")).expect("a whole section");
        assert_eq!((&*plant.name, &*plant.filter), ("a-bug", "it"));
        assert_eq!(plant.target, Target { folder: "log".into(), has_unit_tests: false });
        let unit =
            parse(&SECTION.replace("- test", "- unit test"), Path::new("log")).expect("a whole section");
        assert_eq!((unit.target.has_unit_tests, &*unit.filter), (true, "it"));
        assert_eq!((&*plant.find, &*plant.replace), ("fn placed(\n", "fn lost(\n"));
        assert!(parse("a-bug\n- file: `x`\n```rust\none\n```\n", Path::new("log")).is_err());
        assert!(parse(&SECTION.replace("- test", "- tests"), Path::new("log")).is_err());
    }

    #[test]
    fn a_unit_test_that_is_listed_as_another_test_is_reported() {
        let check =
            |section: &str| with_test(parse(section, Path::new("log"))?, "fn it() {}", "fn other() {}");
        assert!(check(SECTION).is_err());
        assert!(check(&SECTION.replace("- test", "- unit test")).is_ok());
    }

    #[test]
    fn code_that_is_missing_or_there_twice_is_reported() {
        let repo = Repo::open();
        let plant = |find: &str| {
            let mut plant = parse(SECTION, Path::new("log")).expect("a whole section");
            plant.find = find.to_owned();
            placed(&repo, plant)
        };
        assert!(plant(concat!("the bug changes", " nothing")).is_ok());
        assert!(plant("not in the file\0").is_err());
        assert!(plant("plant").is_err());
    }
}
