//! Every public type and function of the libraries has an example, which `cargo test --doc` compiles.

use crate::Findings;
use crate::repo::Repo;

/// For each library: its sources, and the files in them whose `pub use` lines export its items.
const LIBRARIES: [(&str, &[&str]); 2] = [
    ("crates/client/src", &["lib.rs", "admin/mod.rs", "registry/mod.rs"]),
    ("crates/streams/src", &["lib.rs"]),
];
const TYPES: [&str; 4] = ["pub struct ", "pub enum ", "pub trait ", "pub type "];
const FUNCTIONS: [&str; 3] = ["pub fn ", "pub async fn ", "pub const fn "];

pub fn check(repo: &Repo) -> Findings {
    let mut findings = Findings::new();
    for (folder, roots) in LIBRARIES {
        let roots = roots.iter().filter_map(|root| repo.text(format!("{folder}/{root}").as_ref()));
        let roots: String = roots.collect();
        let exports = roots.split("\npub use ").skip(1).filter_map(|text| text.split(';').next());
        let exported: Vec<&str> = exports.flat_map(names).collect();
        if exported.is_empty() {
            findings.push(format!("{folder}: no exports found; correct the table in tidy/examples.rs"));
        }
        for file in repo.files.iter().filter(|file| file.starts_with(folder)) {
            for line in without_example(&repo.text(file).unwrap_or_default(), &exported) {
                findings.push(format!("{}:{line}: a public item needs an example", file.display()));
            }
        }
    }
    findings
}

fn names(text: &str) -> impl Iterator<Item = &str> {
    text.split(|char: char| !char.is_alphanumeric() && char != '_').filter(|name| !name.is_empty())
}

/// The lines of exported types and of their methods that have no example and are not hidden.
fn without_example(source: &str, exported: &[&str]) -> Vec<usize> {
    let mut lines = Vec::new();
    let mut owner = None;
    let mut is_excused = false;
    for (line, number) in source.lines().zip(1..) {
        if let Some(rest) = line.strip_prefix("impl") {
            let rest =
                if rest.starts_with('<') { rest.split_once("> ").map_or(rest, |it| it.1) } else { rest };
            owner = names(rest).next().filter(|_| !is_excused);
        }
        let is_member = line.starts_with(' ');
        let line = line.trim_start();
        let item = match is_member {
            true => owner.filter(|_| FUNCTIONS.iter().any(|prefix| line.starts_with(prefix))),
            false => TYPES.iter().find_map(|prefix| names(line.strip_prefix(prefix)?).next()),
        };
        if !is_excused && item.is_some_and(|name| exported.contains(&name)) {
            lines.push(number);
        }
        // Documentation and attributes lead to their item, whose line opens or ends it.
        let continues = line.starts_with("///") || !(line.is_empty() || line.ends_with(['{', '}', ';']));
        is_excused = (is_excused && continues) || line.starts_with("/// ```") || line == "#[doc(hidden)]";
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exported_types_and_their_methods_need_examples() {
        let source = "pub struct A;\npub struct Inner;\nimpl<T: Clone> A<T> {\n    pub fn bare() {}\n    /// ```\n    \
                      /// ```\n    #[must_use]\n    pub fn shown() {}\n    pub const fn next() {}\n}\n\
                      impl Inner {\n    pub fn inner() {}\n}";
        assert_eq!(without_example(source, &["A"]), [1, 4, 9]);
    }

    #[test]
    fn hidden_methods_need_none() {
        let source = "#[doc(hidden)]\nimpl A {\n    pub fn a() {}\n}\nimpl A {\n    #[doc(hidden)]\n    pub fn b() {}\n    \
                      pub fn c() {}\n}";
        assert_eq!(without_example(source, &["A"]), [8]);
    }
}
