//! Imports between the top-level modules of a crate.
//!
//! A module imports each other one that it names through `crate::` or, at the same depth, `super::`, outside tests. A name
//! that `lib.rs` re-exports (`pub use words::Word;`) counts as its module.

use super::graph::Graph;
use crate::modules::Module;
use crate::source::{Import, Scope};
use std::collections::{BTreeMap, BTreeSet};

/// The imports between the modules.
pub fn graph(modules: &[Module]) -> Graph {
    let mut graph: Graph = modules.iter().filter_map(top).map(|name| (name, BTreeSet::new())).collect();
    let re_exports = re_exports(modules, &graph);
    for module in modules {
        let Some(from) = top(module) else { continue };
        for name in names_from_root(module) {
            let target = if graph.contains_key(&name) { Some(&name) } else { re_exports.get(&name) };
            if let Some(target) = target.filter(|target| **target != from) {
                graph.get_mut(&from).expect("every module is in the graph").insert(target.clone());
            }
        }
    }
    graph
}

fn top(module: &Module) -> Option<String> {
    module.path.first().cloned()
}

/// Names that the crate's root imports or re-exports, with the module that each comes from.
fn re_exports(modules: &[Module], graph: &Graph) -> BTreeMap<String, String> {
    let mut names = BTreeMap::new();
    for root in modules.iter().filter(|module| module.path.is_empty()) {
        for Import { mut path, .. } in root.source.nodes(Scope::Shipped).uses() {
            path.retain(|segment| segment != "self" && segment != "crate");
            if let [first, .., last] = &path[..]
                && graph.contains_key(first)
            {
                names.insert(last.clone(), first.clone());
            }
        }
    }
    names
}

/// The first name after each `crate::` and each chain of `super::` that reaches the root.
fn names_from_root(module: &Module) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for Import { path, .. } in module.source.nodes(Scope::Shipped).imports() {
        let supers = path.iter().take_while(|segment| *segment == "super").count();
        let from_root = match path.first().map(String::as_str) {
            Some("crate") => path.get(1),
            Some("super") if supers == module.path.len() => path.get(supers),
            _ => None,
        };
        names.extend(from_root.cloned());
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shape::graph::cycles;
    use crate::source::Source;

    fn cycle(files: &[(&str, &str)]) -> Vec<String> {
        let module = |(path, source): &(&str, &str)| Module {
            file: format!("{path}.rs").into(),
            path: path.split('/').filter(|part| !part.is_empty()).map(str::to_owned).collect(),
            test: false,
            source: Source::parse(source).unwrap(),
        };
        cycles(&graph(&files.iter().map(module).collect::<Vec<_>>())).concat()
    }

    #[test]
    fn modules_without_a_cycle_are_no_cycle() {
        assert_eq!(cycle(&[("", ""), ("a", "use crate::b::X;"), ("b", "use crate::c;"), ("c", "")]).len(), 0);
        assert_eq!(cycle(&[("", "")]).len(), 0);
    }

    #[test]
    fn cycles_are_found_in_every_notation() {
        for back in [
            "use crate::a::X;",
            "use crate::{c, a::{self, Y}};",
            "fn f() -> crate::a::X {}",
            "use super::a::X;",
            "use crate::X;",
        ] {
            let files = [("", "pub use a::X;"), ("a", "use crate::b::Z;"), ("b", back), ("c", "")];
            assert_eq!(cycle(&files), ["a", "b"], "{back}");
        }
        let deep = [("", ""), ("a", "use crate::b::Z;"), ("b", ""), ("b/d", "use super::super::a;")];
        assert_eq!(cycle(&deep), ["a", "b"]);
    }

    #[test]
    fn tests_and_comments_are_ignored() {
        let files = [
            ("", ""),
            ("a", "use crate::b::Z;"),
            ("b", "// crate::a\n#[cfg(test)]\nmod tests { use crate::a; }"),
        ];
        assert_eq!(cycle(&files).len(), 0);
        let inner = [("", ""), ("a", "use crate::b;"), ("b", ""), ("b/d", "use super::a;")];
        assert_eq!(cycle(&inner).len(), 0, "b::a is another module than a");
    }
}
