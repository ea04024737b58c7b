//! The paths that `use` items import.

use syn::{ItemUse, UseTree, Visibility};

/// One leaf of a `use` item.
pub struct Import {
    /// The segments, of which the last one may be `self` or `*`. A new name after `as` is not among them.
    pub path: Vec<String>,
    pub line: usize,
    /// Whether the item has `pub` in any form.
    pub is_re_export: bool,
}

pub fn of_item(item: &ItemUse) -> impl Iterator<Item = Import> {
    let line = super::line(item.use_token.span);
    let is_re_export = !matches!(item.vis, Visibility::Inherited);
    paths(&item.tree).into_iter().map(move |path| Import { path, line, is_re_export })
}

fn paths(tree: &UseTree) -> Vec<Vec<String>> {
    match tree {
        UseTree::Path(parent) => {
            let prefixed = |rest| [vec![parent.ident.to_string()], rest].concat();
            paths(&parent.tree).into_iter().map(prefixed).collect()
        }
        UseTree::Group(group) => group.items.iter().flat_map(paths).collect(),
        UseTree::Name(leaf) => vec![vec![leaf.ident.to_string()]],
        UseTree::Rename(leaf) => vec![vec![leaf.ident.to_string()]],
        UseTree::Glob(_) => vec![vec!["*".to_owned()]],
    }
}

#[cfg(test)]
mod tests {
    use crate::source::{Scope, Source};

    #[test]
    fn use_trees_unfold() {
        let source = Source::parse("use a::b; pub(crate) use crate::{c::{self, D as E}, f::*};").unwrap();
        let imports = source.nodes(Scope::Shipped).imports;
        let paths: Vec<String> = imports.iter().map(|import| import.path.join("::")).collect();
        assert_eq!(paths, ["a::b", "crate::c::self", "crate::c::D", "crate::f::*"]);
        assert_eq!(imports.iter().filter(|import| import.is_re_export).count(), 3);
    }
}
