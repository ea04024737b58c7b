//! Which files of a package are modules, found as the compiler finds them.

use crate::repo::{Crate, Repo};
use crate::source::{Scope, Source, attributes, line};
use std::path::{Path, PathBuf};
use syn::{Item, ItemMod};

/// A file that the compiler reads.
pub struct Module {
    /// Relative to the root of the repository.
    pub file: PathBuf,
    /// Names from the root of its crate; empty for `lib.rs` and `main.rs`.
    pub path: Vec<String>,
    /// Read in tests only.
    pub test: bool,
    pub source: Source,
}

/// Every module file of a package. Roots are `src/lib.rs`, `src/main.rs`, the files in `src/bin`, and the files and
/// directories of `tests`, `benches` and `examples`.
pub fn of_crate(repo: &Repo, package: &Crate, scope: Scope) -> Vec<Module> {
    let mut modules = Vec::new();
    for file in repo.rust_files(package) {
        let inside = file.strip_prefix(&package.folder).unwrap_or(&file);
        let test = !inside.starts_with("src");
        if is_root(inside) {
            modules.extend(follow(repo, scope, file, Vec::new(), test));
        }
    }
    modules
}

fn is_root(inside: &Path) -> bool {
    let parts: Vec<_> = inside.iter().filter_map(|part| part.to_str()).collect();
    matches!(
        parts[..],
        ["build.rs"]
            | ["src", "lib.rs" | "main.rs"]
            | ["src", "bin", _]
            | ["tests" | "benches" | "examples", _]
            | ["tests" | "benches" | "examples", _, "main.rs"]
    )
}

/// A module, followed by the modules below it.
fn follow(repo: &Repo, scope: Scope, file: PathBuf, path: Vec<String>, test: bool) -> Vec<Module> {
    if test && scope == Scope::Shipped {
        return Vec::new();
    }
    let text = repo.text(&file).unwrap_or_else(|| panic!("{} is not UTF-8", file.display()));
    let source =
        Source::parse(&text).unwrap_or_else(|e| panic!("{}:{}: {e}", file.display(), line(e.span())));
    let folder = inner_folder(&file, path.is_empty());
    let mut modules = Vec::new();
    for item in &source.tree.items {
        let Item::Mod(ItemMod { attrs, ident, content: None, .. }) = item else { continue };
        let name = ident.to_string();
        let candidates = match attributes::values(attrs, "path").next() {
            Some(written) => vec![file.with_file_name(written)],
            None => vec![folder.join(format!("{name}.rs")), folder.join(&name).join("mod.rs")],
        };
        // The compiler complains about a missing file; both forms of `json` may be declared.
        if let Some(found) = candidates.into_iter().find(|file| repo.files.binary_search(file).is_ok()) {
            let inner = [&path[..], &[name]].concat();
            modules.extend(follow(repo, scope, found, inner, test || attributes::is_test_only(attrs)));
        }
    }
    modules.insert(0, Module { file, path, test, source });
    modules
}

/// Where the modules that a file declares lie.
fn inner_folder(file: &Path, is_root: bool) -> PathBuf {
    let owns_folder = is_root || file.file_name().is_some_and(|name| name == "mod.rs");
    if owns_folder { file.with_file_name("") } else { file.with_extension("") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declarations_know_their_attributes() {
        let source = "//! mod a;\nmod b;\n#[cfg(test)]\npub mod c;\n#[path = \"e.rs\"]\nmod d;\nmod f { }\n";
        let root = tempfile::tempdir().unwrap();
        std::fs::write(root.path().join("lib.rs"), source).unwrap();
        for name in ["a.rs", "b.rs", "c.rs", "d.rs", "e.rs", "f.rs"] {
            std::fs::write(root.path().join(name), "").unwrap();
        }
        let repo = Repo::at(root.path().to_owned());
        let files = |scope| -> Vec<PathBuf> {
            let modules = follow(&repo, scope, "lib.rs".into(), Vec::new(), false);
            modules.into_iter().map(|module| module.file).collect()
        };
        assert_eq!(files(Scope::WithTests), ["lib.rs", "b.rs", "c.rs", "e.rs"].map(PathBuf::from));
        assert_eq!(files(Scope::Shipped), ["lib.rs", "b.rs", "e.rs"].map(PathBuf::from));
    }
}
