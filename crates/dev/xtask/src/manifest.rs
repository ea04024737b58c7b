//! The name and the dependencies in a `Cargo.toml`. `cargo metadata` cannot serve, because it omits the comments.

use toml_edit::{DocumentMut, Item};

/// The table of the manifest that has the dependency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Table {
    Normal,
    Dev,
    Build,
    Workspace,
}

/// One entry of a table of dependencies.
#[derive(Debug, PartialEq, Eq)]
pub struct Dependency {
    pub name: String,
    pub table: Table,
    /// Whether a comment is above it, or above a neighbour that belongs with it.
    pub explained: bool,
}

/// Number of dependencies that one comment can explain, such as a parser, its printer and their tokens.
const EXPLAINED_MAX: usize = 3;

const TABLES: [(&str, Table); 3] =
    [("dependencies", Table::Normal), ("dev-dependencies", Table::Dev), ("build-dependencies", Table::Build)];

fn parse(manifest: &str) -> DocumentMut {
    manifest.parse().expect("Cargo has read this manifest to build this program")
}

pub fn package_name(manifest: &str) -> Option<String> {
    Some(parse(manifest).get("package")?.get("name")?.as_str()?.to_owned())
}

/// The dependencies of the package for all targets, and those of the workspace.
pub fn dependencies(manifest: &str) -> Vec<Dependency> {
    let document = parse(manifest);
    let targets = document.get("target").and_then(Item::as_table).into_iter().flatten();
    let sections = [document.as_item()].into_iter().chain(targets.map(|(_, section)| section));
    let mut found = Vec::new();
    for section in sections {
        for (key, table) in TABLES {
            found.extend(entries(section.get(key), table));
        }
    }
    let of_workspace = document.get("workspace").and_then(|workspace| workspace.get("dependencies"));
    found.extend(entries(of_workspace, Table::Workspace));
    found
}

fn entries(item: Option<&Item>, table: Table) -> Vec<Dependency> {
    let Some(entries) = item.and_then(Item::as_table) else { return Vec::new() };
    let mut found = Vec::new();
    let mut explained_left = 0;
    for (name, _) in entries {
        let above = entries.key(name).and_then(|key| key.leaf_decor().prefix()?.as_str()).unwrap_or_default();
        if above.contains('#') {
            explained_left = EXPLAINED_MAX;
        } else if above.contains('\n') {
            explained_left = 0;
        }
        found.push(Dependency { name: name.to_owned(), table, explained: explained_left > 0 });
        explained_left = explained_left.saturating_sub(1);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_table_of_dependencies_is_read() {
        let manifest = "[package]\nname = \"x\"\n[dependencies]\n# why\na = \"1\"\n\nb = { path = \"b\" }\n\
                        [target.'cfg(unix)'.dependencies]\nc = \"1\"\n[dev-dependencies]\nd.workspace = true\n";
        let found = dependencies(manifest);
        let found: Vec<_> = found.iter().map(|it| (&*it.name, it.table, it.explained)).collect();
        let expected = [
            ("a", Table::Normal, true),
            ("b", Table::Normal, false),
            ("d", Table::Dev, false),
            ("c", Table::Normal, false),
        ];
        assert_eq!(found, expected);
        assert_eq!(package_name(manifest).as_deref(), Some("x"));
    }
}
