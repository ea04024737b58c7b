//! The measures of `cargo xtask shape`.

use super::graph::{self, Graph};
use super::{files, items, top_modules};
use crate::modules::Module;
use crate::repo::Repo;
use crate::source::{Nodes, Scope};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Functions above this number of lines are counted.
const LONG_FUNCTION: usize = 70;

/// A number that must not exceed its limit in the table.
pub struct Measure {
    pub name: &'static str,
    pub value: f64,
    /// What a new limit is rounded up to. The limit of a count is its value, so that it can only shrink.
    pub step: Option<f64>,
    pub meaning: &'static str,
    /// The place with the largest value, or other details.
    pub note: String,
}

impl Measure {
    pub fn count(name: &'static str, value: usize, meaning: &'static str) -> Measure {
        Measure { name, value: value as f64, step: None, meaning, note: String::new() }
    }

    /// An average or percentile, which changes a little with ordinary work.
    fn rounded(name: &'static str, value: f64, step: f64, meaning: &'static str) -> Measure {
        Measure { name, value, step: Some(step), meaning, note: String::new() }
    }

    /// Whether a count has become smaller, so that its limit must follow.
    pub fn is_far_below(&self, limit: f64) -> bool {
        self.step.is_none() && self.value < limit
    }

    /// The largest of several numbers, with its place.
    fn largest(
        name: &'static str,
        numbers: impl Iterator<Item = (usize, String)>,
        meaning: &'static str,
    ) -> Measure {
        let (value, place) = numbers.max().unwrap_or_default();
        Measure::count(name, value, meaning).with_note(place)
    }

    fn with_note(self, note: String) -> Measure {
        Measure { note, ..self }
    }

    pub fn shown(&self) -> f64 {
        (self.value * 100.0).round() / 100.0
    }

    /// The limit that belongs to the value.
    pub fn new_limit(&self) -> f64 {
        self.step.map_or(self.value, |step| (self.value / step).ceil() * step)
    }
}

/// The shipped modules of a package.
pub struct Package {
    pub name: String,
    pub modules: Vec<Module>,
}

impl Package {
    pub fn file_imports(&self) -> Graph {
        files::graph(&self.modules)
    }

    pub fn module_imports(&self) -> Graph {
        top_modules::graph(&self.modules)
    }
}

/// All measures of the repository.
pub fn all(repo: &Repo, packages: &[Package]) -> Vec<Measure> {
    let modules: Vec<&Module> = packages.iter().flat_map(|package| &package.modules).collect();
    let files: Vec<(&Module, Nodes)> =
        modules.iter().map(|module| (*module, module.source.nodes(Scope::Shipped))).collect();
    let mut measures = sizes(&modules);
    measures.push(folders(repo));
    measures.extend(functions(&files));
    measures.extend(types(&files, packages));
    measures.extend(imports(packages));
    measures.push(panics(&files));
    measures
}

/// File sizes, tests inside files included.
fn sizes(modules: &[&Module]) -> Vec<Measure> {
    let lines = |module: &&Module| module.source.text.lines().count();
    let mut sizes: Vec<usize> = modules.iter().map(lines).collect();
    sizes.sort_unstable();
    let files = modules.iter().map(|module| (lines(module), module.file.display().to_string()));
    vec![
        Measure::rounded("files.median", percentile(&sizes, 50), 20.0, "lines"),
        Measure::rounded("files.p90", percentile(&sizes, 90), 50.0, "lines"),
        Measure::largest("files.largest", files, "lines"),
    ]
}

/// Entries of the folders with sources.
fn folders(repo: &Repo) -> Measure {
    let mut entries: BTreeMap<&Path, BTreeSet<&Path>> = BTreeMap::new();
    for file in repo.files.iter().filter(|file| file.iter().any(|part| part == "src")) {
        let paths: Vec<&Path> = file.ancestors().take_while(|path| !path.ends_with("src")).collect();
        for path in paths {
            entries.entry(path.parent().unwrap_or(path)).or_default().insert(path);
        }
    }
    let folders = entries.iter().map(|(folder, entries)| (entries.len(), folder.display().to_string()));
    Measure::largest("folders.largest", folders, "entries")
}

fn functions(files: &[(&Module, Nodes)]) -> Vec<Measure> {
    let mut lengths: Vec<(usize, String)> = Vec::new();
    for (module, nodes) in files {
        let own = items::function_lengths(nodes);
        lengths.extend(own.into_iter().map(|lines| (lines, module.file.display().to_string())));
    }
    let mut sorted: Vec<usize> = lengths.iter().map(|(lines, _)| *lines).collect();
    sorted.sort_unstable();
    let long = sorted.iter().filter(|&&lines| lines > LONG_FUNCTION).count();
    vec![
        Measure::rounded("functions.median", percentile(&sorted, 50), 2.0, "lines"),
        Measure::rounded("functions.p90", percentile(&sorted, 90), 5.0, "lines"),
        Measure::count("functions.long", long, "functions above 70 lines"),
        Measure::largest("functions.longest", lengths.into_iter(), "lines"),
    ]
}

fn types(files: &[(&Module, Nodes)], packages: &[Package]) -> [Measure; 2] {
    let structs = files.iter().flat_map(|(module, nodes)| {
        let structs = items::structs(nodes).into_iter();
        structs.map(|(name, fields)| (fields, format!("{name} in {}", module.file.display())))
    });
    let methods = modules_of(packages, "node")
        .map(|module| items::methods(&module.source.nodes(Scope::Shipped), "Node"));
    [
        Measure::largest("structs.largest", structs, "named fields"),
        Measure::count("node.methods", methods.sum(), "methods of klamm_node::Node"),
    ]
}

fn modules_of<'a>(packages: &'a [Package], name: &'a str) -> impl Iterator<Item = &'a Module> {
    packages.iter().filter(move |package| package.name == name).flat_map(|package| &package.modules)
}

fn imports(packages: &[Package]) -> [Measure; 2] {
    let in_cycles = |graph: fn(&Package) -> Graph| -> (usize, String) {
        let cycles = |package: &Package| graph::cycles(&graph(package)).iter().map(Vec::len).sum();
        let counts =
            packages.iter().map(|package| (cycles(package), &package.name)).filter(|(files, _)| *files > 0);
        let counts: Vec<(usize, &String)> = counts.collect();
        let note: Vec<String> = counts.iter().map(|(files, name)| format!("{name} {files}")).collect();
        (counts.iter().map(|(files, _)| files).sum(), note.join(", "))
    };
    let (modules, module_note) = in_cycles(Package::module_imports);
    let (files, file_note) = in_cycles(Package::file_imports);
    [
        Measure::count("cycles.modules", modules, "top-level modules in import cycles")
            .with_note(module_note),
        Measure::count("cycles.files", files, "files in import cycles").with_note(file_note),
    ]
}

fn panics(files: &[(&Module, Nodes)]) -> Measure {
    let mut calls = 0;
    let mut lines = 0;
    for (module, nodes) in files {
        calls += nodes.method_calls("unwrap").count() + nodes.method_calls("expect").count();
        lines += module.source.text.lines().count() - nodes.skipped.iter().cloned().flatten().count();
    }
    let panics = calls as f64 * 1000.0 / lines.max(1) as f64;
    Measure::rounded("panics.per_kloc", panics, 0.25, "unwrap and expect per 1000 lines outside tests")
}

/// The nearest rank; 0 for an empty list.
fn percentile(sorted: &[usize], percent: usize) -> f64 {
    let rank = (sorted.len() * percent).div_ceil(100).max(1);
    sorted.get(rank - 1).map_or(0.0, |&value| value as f64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::Source;

    #[test]
    fn percentiles_are_nearest_ranks() {
        let values: Vec<usize> = (1..=10).collect();
        assert_eq!((percentile(&values, 50), percentile(&values, 90), percentile(&[], 50)), (5.0, 9.0, 0.0));
    }

    #[test]
    fn panics_are_counted_outside_tests() {
        let source = "//! A.\nfn a() {\n    b.unwrap();\n    assert!(c);\n}\n#[cfg(test)]\nmod t { fn d() { e.unwrap() } }\n";
        let source = Source::parse(source).unwrap();
        let module = Module { file: "a.rs".into(), path: vec![], test: false, source };
        assert_eq!(panics(&[(&module, module.source.nodes(Scope::Shipped))]).value, 200.0);
    }

    #[test]
    fn only_averages_are_rounded() {
        assert_eq!(Measure::count("a", 7, "").new_limit(), 7.0);
        assert_eq!(Measure::rounded("a", 101.0, 20.0, "").new_limit(), 120.0);
        assert_eq!(Measure::rounded("a", 0.5, 0.25, "").new_limit(), 0.5);
    }
}
