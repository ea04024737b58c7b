//! The modules of the workspace's crates with their items. A crate is read when a path first leads to it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use syn::{Item, ItemMod};

use super::{macros, text};
use crate::{in_repository, read, source};

/// A position in [`Workspace::modules`].
pub type ModuleId = usize;

pub struct Module {
    /// The name of its crate, with underscores.
    pub crate_name: String,
    pub parent: Option<ModuleId>,
    pub children: BTreeMap<String, ModuleId>,
    /// Its items, including those that macros generate.
    pub items: Rc<Vec<Item>>,
}

pub struct Workspace {
    pub modules: Vec<Module>,
    /// The folder of each crate.
    folders: BTreeMap<String, PathBuf>,
    roots: BTreeMap<String, ModuleId>,
}

impl Workspace {
    pub fn new() -> Workspace {
        let mut folders = BTreeMap::new();
        for line in read(&in_repository("Cargo.toml")).lines() {
            if let Some((package, rest)) = line.split_once(" = { path = \"")
                && let Some((folder, _)) = rest.split_once('"')
            {
                folders.insert(package.replace('-', "_"), in_repository(folder));
            }
        }
        Workspace { modules: Vec::new(), folders, roots: BTreeMap::new() }
    }

    pub fn folder(&self, crate_name: &str) -> &Path {
        &self.folders[crate_name]
    }

    /// The root module of a crate, or `None` if the workspace has no such crate.
    pub fn root(&mut self, crate_name: &str) -> Option<ModuleId> {
        if !self.roots.contains_key(crate_name) {
            let folder = self.folders.get(crate_name)?.join("src");
            let root = self.add(crate_name, None, parse(&folder.join("lib.rs")), &folder);
            self.roots.insert(crate_name.to_owned(), root);
            let items = self.modules[root..].iter_mut().map(|module| Rc::make_mut(&mut module.items));
            macros::expand_all(items.collect());
        }
        Some(self.roots[crate_name])
    }

    /// Adds a module and its descendants. `folder` has the files of its children.
    fn add(
        &mut self,
        crate_name: &str,
        parent: Option<ModuleId>,
        items: Vec<Item>,
        folder: &Path,
    ) -> ModuleId {
        let id = self.modules.len();
        let items = Rc::new(items);
        let crate_name = crate_name.to_owned();
        self.modules.push(Module {
            crate_name: crate_name.clone(),
            parent,
            children: BTreeMap::new(),
            items: items.clone(),
        });
        for item in items.iter() {
            if let Item::Mod(child) = item
                && !text::is_for_tests(&child.attrs)
            {
                let name = child.ident.to_string();
                let child_id = self.add(&crate_name, Some(id), content(child, folder), &folder.join(&name));
                // Of the variants of a module for different features, the first one counts.
                self.modules[id].children.entry(name).or_insert(child_id);
            }
        }
        id
    }
}

fn content(module: &ItemMod, folder: &Path) -> Vec<Item> {
    if let Some((_, items)) = &module.content {
        return items.clone();
    }
    let attribute = text::attribute(&module.attrs, "path").next();
    let named = attribute.and_then(|text| source::tokens(&text).iter().find_map(source::string));
    let file = folder.join(named.unwrap_or_else(|| format!("{}.rs", module.ident)));
    if file.exists() { parse(&file) } else { parse(&folder.join(format!("{}/mod.rs", module.ident))) }
}

fn parse(file: &Path) -> Vec<Item> {
    syn::parse_file(&read(file)).unwrap_or_else(|error| panic!("{}: {error}", file.display())).items
}
