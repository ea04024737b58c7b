//! Resolves a path in a module to what it names, through `use` declarations and into other crates of the workspace.

use syn::{Attribute, Ident, Item, UseTree, Visibility};

use super::modules::{ModuleId, Workspace};

/// The name of an [`Import`] of all public names.
pub const GLOB: &str = "*";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Definition {
    Module(ModuleId),
    /// An item with its position in its module.
    Item(ModuleId, usize),
    /// The path of something outside the workspace.
    Foreign(String),
}

/// One name of a `use` declaration.
pub struct Import {
    pub name: String,
    pub path: Vec<String>,
}

pub fn imports(tree: &UseTree, prefix: &[String]) -> Vec<Import> {
    let path_to = |last: &Ident| {
        if last == "self" { prefix.to_vec() } else { [prefix, &[last.to_string()]].concat() }
    };
    match tree {
        UseTree::Path(step) => imports(&step.tree, &path_to(&step.ident)),
        UseTree::Group(group) => group.items.iter().flat_map(|tree| imports(tree, prefix)).collect(),
        UseTree::Glob(_) => vec![Import { name: GLOB.to_owned(), path: prefix.to_vec() }],
        UseTree::Rename(leaf) => vec![Import { name: leaf.rename.to_string(), path: path_to(&leaf.ident) }],
        UseTree::Name(leaf) => {
            let path = path_to(&leaf.ident);
            vec![Import { name: path.last().cloned().unwrap_or_default(), path }]
        }
    }
}

/// The name, visibility and attributes of an item that defines a name.
pub fn declaration(item: &Item) -> Option<(&Ident, &Visibility, &[Attribute])> {
    Some(match item {
        Item::Const(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Enum(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Fn(item) => (&item.sig.ident, &item.vis, &item.attrs),
        Item::Mod(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Static(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Struct(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Trait(item) => (&item.ident, &item.vis, &item.attrs),
        Item::Type(item) => (&item.ident, &item.vis, &item.attrs),
        _ => return None,
    })
}

/// What the item at this position defines. A module of tests defines nothing.
pub fn definition_at(workspace: &Workspace, module: ModuleId, position: usize) -> Option<Definition> {
    let parent = &workspace.modules[module];
    match &parent.items[position] {
        Item::Mod(child) => parent.children.get(&child.ident.to_string()).copied().map(Definition::Module),
        _ => Some(Definition::Item(module, position)),
    }
}

/// What a path names in a module. A function and a module may have the same name, so there can be several.
pub fn resolve(workspace: &mut Workspace, module: ModuleId, path: &[String]) -> Vec<Definition> {
    Resolver { workspace, pending: Vec::new() }.resolve(module, path)
}

struct Resolver<'a> {
    workspace: &'a mut Workspace,
    /// The names that are being looked up. Imports of all names can form a cycle.
    pending: Vec<(ModuleId, String)>,
}

impl Resolver<'_> {
    fn resolve(&mut self, module: ModuleId, path: &[String]) -> Vec<Definition> {
        let mut found = self.look_up(module, &path[0]);
        // A function with the name of a crate, such as `bytes`, does not hide that crate.
        let is_start = |it: &Definition| path.len() == 1 || !self.is_function(it);
        found.retain(is_start);
        if found.is_empty() {
            match self.workspace.root(&path[0]) {
                Some(root) => found.push(Definition::Module(root)),
                None => return vec![Definition::Foreign(path.join("::"))],
            }
        }
        for segment in &path[1..] {
            let parent = found.iter().find_map(|definition| match definition {
                Definition::Module(parent) => Some(*parent),
                _ => None,
            });
            // The rest of a path such as `Type::Member` leads to no other item.
            let Some(parent) = parent else { break };
            found = self.look_up(parent, segment);
        }
        found
    }

    fn is_function(&self, definition: &Definition) -> bool {
        let Definition::Item(module, position) = definition else { return false };
        matches!(self.workspace.modules[*module].items[*position], Item::Fn(_))
    }

    fn look_up(&mut self, module: ModuleId, name: &str) -> Vec<Definition> {
        let crate_name = self.workspace.modules[module].crate_name.clone();
        let keyword = match name {
            "self" => Some(module),
            "super" => self.workspace.modules[module].parent,
            "crate" => self.workspace.root(&crate_name),
            _ => None,
        };
        if let Some(named) = keyword {
            return vec![Definition::Module(named)];
        }
        let mut found = self.defined(module, name);
        let key = (module, name.to_owned());
        if !self.pending.contains(&key) {
            self.pending.push(key);
            for path in self.imported(module, name) {
                found.extend(self.resolve(module, &path));
            }
            if found.is_empty() {
                found = self.through_globs(module, name);
            }
            self.pending.pop();
        }
        found
    }

    fn defined(&self, module: ModuleId, name: &str) -> Vec<Definition> {
        let items = self.workspace.modules[module].items.iter().enumerate();
        let named = items.filter(|(_, item)| declaration(item).is_some_and(|(ident, ..)| ident == name));
        named.filter_map(|(position, _)| definition_at(self.workspace, module, position)).collect()
    }

    /// The paths that a module imports under this name.
    fn imported(&self, module: ModuleId, name: &str) -> Vec<Vec<String>> {
        let all = self.workspace.modules[module].items.iter().flat_map(|item| match item {
            Item::Use(item) => imports(&item.tree, &[]),
            _ => Vec::new(),
        });
        all.filter(|import| import.name == name).map(|import| import.path).collect()
    }

    fn through_globs(&mut self, module: ModuleId, name: &str) -> Vec<Definition> {
        let mut found = Vec::new();
        for path in self.imported(module, GLOB) {
            for source in self.resolve(module, &path) {
                if let Definition::Module(source) = source {
                    found.extend(self.look_up(source, name));
                }
            }
        }
        found
    }
}
