//! Which files of a package are modules, found as the compiler finds them.

use crate::repo::{Crate, Repo};
use crate::source::{Scope, Source, attributes, line};
use std::path::{Path, PathBuf};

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
            follow(repo, scope, file, Vec::new(), test, &mut modules);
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

fn follow(
    repo: &Repo,
    scope: Scope,
    file: PathBuf,
    path: Vec<String>,
    test: bool,
    modules: &mut Vec<Module>,
) {
    if test && scope == Scope::Shipped {
        return;
    }
    let text = repo.text(&file).unwrap_or_else(|| panic!("{} is not UTF-8", file.display()));
    let source =
        Source::parse(&text).unwrap_or_else(|e| panic!("{}:{}: {e}", file.display(), line(e.span())));
    let declarations = declarations(&source);
    let folder = inner_folder(&file, path.is_empty());
    modules.push(Module { file: file.clone(), path: path.clone(), test, source });
    for declaration in declarations {
        let candidates = match &declaration.written_path {
            Some(written) => vec![file.with_file_name(written)],
            None => vec![
                folder.join(format!("{}.rs", declaration.name)),
                folder.join(&declaration.name).join("mod.rs"),
            ],
        };
        let mut inner = path.clone();
        inner.push(declaration.name);
        // The compiler complains about a missing file; both forms of `json` may be declared.
        if let Some(found) =
            candidates.into_iter().find(|candidate| repo.files.binary_search(candidate).is_ok())
        {
            follow(repo, scope, found, inner, test || declaration.test, modules);
        }
    }
}

/// Where the modules that a file declares lie.
fn inner_folder(file: &Path, is_root: bool) -> PathBuf {
    let owns_folder = is_root || file.file_name().is_some_and(|name| name == "mod.rs");
    if owns_folder { file.with_file_name("") } else { file.with_extension("") }
}

struct Declaration {
    name: String,
    test: bool,
    written_path: Option<String>,
}

/// The `mod name;` items of a file.
fn declarations(source: &Source) -> Vec<Declaration> {
    let declarations = source.tree.items.iter().filter_map(|item| match item {
        syn::Item::Mod(module) if module.content.is_none() => Some(Declaration {
            name: module.ident.to_string(),
            test: attributes::is_test_only(&module.attrs),
            written_path: attributes::values(&module.attrs, "path").next(),
        }),
        _ => None,
    });
    declarations.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declarations_know_their_attributes() {
        let source = "//! mod a;\nmod b;\n#[cfg(test)]\npub mod c;\n#[path = \"e.rs\"]\nmod d;\nmod f { }\n";
        let found = declarations(&Source::parse(source).unwrap());
        let names: Vec<_> =
            found.iter().map(|d| (d.name.as_str(), d.test, d.written_path.as_deref())).collect();
        assert_eq!(names, [("b", false, None), ("c", true, None), ("d", false, Some("e.rs"))]);
    }
}
