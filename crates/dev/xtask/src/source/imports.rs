//! The paths that a file names, in `use` items and elsewhere.

use super::{Nodes, line};
use syn::{Item, UseTree, Visibility};

/// One leaf of a `use` item, or a path of at least two segments in other code.
pub struct Import {
    /// The segments, of which the last one may be `self` or `*`. A new name after `as` is not among them.
    pub path: Vec<String>,
    pub line: usize,
    /// Whether it is in a `use` item that has `pub` in any form.
    pub is_re_export: bool,
}

impl Nodes<'_> {
    /// The paths in `use` items.
    pub fn uses(&self) -> Vec<Import> {
        let mut imports = Vec::new();
        for item in &self.items {
            let Item::Use(item) = item else { continue };
            let line = line(item.use_token.span);
            let is_re_export = !matches!(item.vis, Visibility::Inherited);
            imports.extend(paths(&item.tree).into_iter().map(|path| Import { path, line, is_re_export }));
        }
        imports
    }

    /// The paths in `use` items, followed by those in other code.
    pub fn imports(&self) -> Vec<Import> {
        let mut imports = self.uses();
        for syn::Path { segments, .. } in self.paths.iter().filter(|path| path.segments.len() > 1) {
            let path = segments.iter().map(|segment| segment.ident.to_string()).collect();
            imports.push(Import { path, line: line(segments[0].ident.span()), is_re_export: false });
        }
        imports
    }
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
        let imports = source.nodes(Scope::Shipped).imports();
        let paths: Vec<String> = imports.iter().map(|import| import.path.join("::")).collect();
        assert_eq!(paths, ["a::b", "crate::c::self", "crate::c::D", "crate::f::*"]);
        assert_eq!(imports.iter().filter(|import| import.is_re_export).count(), 3);
    }
}
