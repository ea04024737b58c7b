//! Finds the paths under which programs can name the items of a library.

use std::collections::BTreeMap;

use syn::{Item, ItemUse, Visibility};

use super::modules::{ModuleId, Workspace};
use super::names::{self, Definition, GLOB};
use super::{LIBRARIES, text};

#[derive(Default)]
pub struct PublicPath {
    /// The path without the name of the library, such as `admin::NewTopic`.
    pub text: String,
    /// The `cfg` attributes of its last segment. Those of other segments are in the entries of the modules.
    pub conditions: String,
}

pub struct Exports {
    library: String,
    /// The paths of each item, beginning with the shortest.
    pub paths: BTreeMap<Definition, Vec<PublicPath>>,
}

impl Exports {
    pub fn of(workspace: &mut Workspace, library: &str) -> Exports {
        let mut exports = Exports { library: library.to_owned(), paths: BTreeMap::new() };
        let root = workspace.root(library).expect("a crate of the workspace");
        exports.add_module(workspace, root, "");
        for paths in exports.paths.values_mut() {
            paths.sort_by_key(|path| (path.text.matches("::").count(), path.text.clone()));
        }
        exports
    }

    fn add_module(&mut self, workspace: &mut Workspace, module: ModuleId, prefix: &str) {
        for (mut path, definition) in public_names(workspace, module) {
            path.text.insert_str(0, prefix);
            if let Definition::Module(child) = definition {
                self.add_module(workspace, child, &format!("{}::", path.text));
            }
            self.paths.entry(definition).or_default().push(path);
        }
    }

    /// Whether a module belongs to the other library, whose own list has the members of its items.
    pub fn is_listed_elsewhere(&self, workspace: &Workspace, module: ModuleId) -> bool {
        let crate_name = &workspace.modules[module].crate_name;
        *crate_name != self.library && LIBRARIES.contains(&crate_name.as_str())
    }
}

/// What a module defines or imports with `pub`.
fn public_names(workspace: &mut Workspace, module: ModuleId) -> Vec<(PublicPath, Definition)> {
    let mut found = Vec::new();
    for (position, item) in workspace.modules[module].items.clone().iter().enumerate() {
        if let Some((name, Visibility::Public(_), attributes)) = names::declaration(item)
            && text::is_promised(attributes)
            && let Some(definition) = names::definition_at(workspace, module, position)
        {
            let path = PublicPath { text: name.to_string(), conditions: text::conditions(attributes) };
            found.push((path, definition));
        }
        // Hidden imports count, because the client's first API is kept in this way.
        if let Item::Use(item @ ItemUse { vis: Visibility::Public(_), .. }) = item
            && !text::is_for_tests(&item.attrs)
        {
            found.extend(imported_names(workspace, module, item));
        }
    }
    found
}

fn imported_names(
    workspace: &mut Workspace,
    module: ModuleId,
    item: &ItemUse,
) -> Vec<(PublicPath, Definition)> {
    let mut found = Vec::new();
    for import in names::imports(&item.tree, &[]) {
        let definitions = names::resolve(workspace, module, &import.path);
        assert!(!definitions.is_empty(), "cannot resolve {}", import.path.join("::"));
        for definition in definitions {
            match definition {
                Definition::Module(source) if import.name == GLOB => {
                    found.extend(public_names(workspace, source))
                }
                _ if is_private(workspace, &definition) => {}
                _ => found
                    .push((PublicPath { text: import.name.clone(), ..PublicPath::default() }, definition)),
            }
        }
    }
    for (path, _) in &mut found {
        path.conditions += &text::conditions(&item.attrs);
    }
    found
}

/// `pub use a::b` imports only the public one of a function and a module that are both named `b`.
fn is_private(workspace: &Workspace, definition: &Definition) -> bool {
    let (module, position) = match definition {
        Definition::Item(module, position) => (*module, Some(*position)),
        Definition::Module(child) => {
            let Some(parent) = workspace.modules[*child].parent else { return false };
            let mut positions = 0..workspace.modules[parent].items.len();
            (
                parent,
                positions
                    .find(|at| names::definition_at(workspace, parent, *at).as_ref() == Some(definition)),
            )
        }
        Definition::Foreign(_) => return false,
    };
    let declaration = position.and_then(|at| names::declaration(&workspace.modules[module].items[at]));
    !matches!(declaration, Some((_, Visibility::Public(_), _)))
}
