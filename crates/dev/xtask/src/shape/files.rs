//! Imports between the files of a crate.
//!
//! A file imports the one that defines what it names, outside tests, by a path through `crate::`, `super::`, `self::` or a module
//! below it. What a module re-exports belongs to the file that defines it; the re-export itself is no import. Using a
//! type of an enclosing module is no import either: that is how a type is divided into files.

use super::graph::Graph;
use crate::modules::Module;
use crate::source::{Import, Scope};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of re-exports that a name is followed through.
const RE_EXPORTS: usize = 8;

type Path = Vec<String>;

/// The files of a crate and what their modules re-export.
struct Files<'a> {
    names: BTreeMap<&'a [String], String>,
    /// By module and name.
    re_exports: BTreeMap<(&'a [String], String), Path>,
}

/// The imports between the files.
pub fn graph(modules: &[Module]) -> Graph {
    let mut files = Files { names: BTreeMap::new(), re_exports: BTreeMap::new() };
    for module in modules {
        files.names.entry(&module.path).or_insert_with(|| module.file.display().to_string());
    }
    for module in modules {
        let imports = module.source.nodes(Scope::Shipped).uses();
        for Import { path, .. } in imports.iter().filter(|import| import.is_re_export) {
            if let (Some(name), Some(target)) = (path.last().cloned(), files.resolve(&module.path, path)) {
                files.re_exports.insert((&module.path, name), target);
            }
        }
    }
    modules.iter().map(|module| (module.file.display().to_string(), files.imports(module))).collect()
}

impl Files<'_> {
    fn imports(&self, module: &Module) -> BTreeSet<String> {
        let nodes = module.source.nodes(Scope::Shipped);
        let is_used = |name: &String| nodes.paths.iter().any(|path| path.segments[0].ident == name);
        let mut imports = nodes.imports();
        imports.retain(|import| !import.is_re_export || import.path.last().is_some_and(is_used));
        let named = imports.into_iter().map(|import| import.path);
        let files = named.filter_map(|path| self.file_of(self.resolve(&module.path, &path)?, RE_EXPORTS));
        let enclosing: Vec<_> =
            (0..=module.path.len()).filter_map(|len| self.names.get(&module.path[..len])).collect();
        files.filter(|file| !enclosing.contains(&file)).collect()
    }

    /// A path as seen from the root of the crate; `None` if it leads to another crate or begins with a type.
    fn resolve(&self, module: &[String], path: &[String]) -> Option<Path> {
        let path = match path.last().map(String::as_str) {
            Some("self" | "*") => &path[..path.len() - 1],
            _ => path,
        };
        let first = path.first()?;
        let supers = path.iter().take_while(|segment| *segment == "super").count();
        let below = [module, std::slice::from_ref(first)].concat();
        let (start, rest) = match first.as_str() {
            "crate" => (&[][..], &path[1..]),
            "self" => (module, &path[1..]),
            "super" => (module.get(..module.len().checked_sub(supers)?)?, &path[supers..]),
            _ if self.names.contains_key(&below[..]) => (module, path),
            _ => return None,
        };
        Some([start, rest].concat())
    }

    /// The file that defines what a path from the root names.
    fn file_of(&self, path: Path, re_exports: usize) -> Option<String> {
        let is_module = |len: &usize| self.names.contains_key(&path[..*len]);
        let len = (0..=path.len()).take_while(is_module).last()?;
        let target = path.get(len).and_then(|name| self.re_exports.get(&(&path[..len], name.clone())));
        match target.filter(|_| re_exports > 0) {
            Some(target) => self.file_of([&target[..], &path[len + 1..]].concat(), re_exports - 1),
            None => self.names.get(&path[..len]).cloned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::Source;

    fn imports(files: &[(&str, &str)], from: &str) -> Vec<String> {
        let module = |(path, source): &(&str, &str)| Module {
            file: (*path).into(),
            path: path.split('/').filter(|part| *part != "lib").map(str::to_owned).collect(),
            test: false,
            source: Source::parse(source).unwrap(),
        };
        let modules: Vec<Module> = files.iter().map(module).collect();
        graph(&modules)[from].iter().cloned().collect()
    }

    #[test]
    fn every_notation_of_a_path_is_found() {
        for import in [
            "use crate::b::c::X;",
            "use super::b::{c::{X, Y}};",
            "fn f() -> crate::b::c::X {}",
            "use crate::b::X;",
            "use crate::X; use std::fmt;",
            "fn f() { super::b::c::f(Vec::new()) }",
        ] {
            let files =
                [("lib", "mod b; pub use b::X;"), ("a", import), ("b", "mod c; pub use c::X;"), ("b/c", "")];
            assert_eq!(imports(&files, "a"), ["b/c"], "{import}");
        }
    }

    #[test]
    fn enclosing_modules_are_no_imports() {
        let files =
            [("lib", ""), ("a", ""), ("a/b", "use super::X; use crate::Y; use super::c::Z;"), ("a/c", "")];
        assert_eq!(imports(&files, "a/b"), ["a/c"]);
    }

    #[test]
    fn a_module_imports_what_it_uses_of_those_below() {
        let from = |source: &str| imports(&[("lib", ""), ("a", source), ("a/b", "")], "a");
        assert_eq!(from("mod b; pub use b::X;"), [""; 0]);
        assert_eq!(from("mod b; pub use b::X; fn f(x: X) {}"), ["a/b"]);
        assert_eq!(from("mod b; fn f() { b::g() }"), ["a/b"]);
        assert_eq!(from("mod b;\n#[cfg(test)]\nmod tests { use super::b::X; }"), [""; 0]);
    }
}
