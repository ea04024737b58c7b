//! Lists the public API of a library from its source, because stable Rust cannot print it.
//!
//! - `modules`: reads crates; `macros`: expands their `macro_rules!`; `names`: resolves paths
//! - `exports`: the public paths; `items`, `impls`: their entries; `text`: signatures in a normal form

mod exports;
mod impls;
mod items;
mod macros;
mod modules;
mod names;
mod text;

use crate::{Entries, List, read};
use exports::Exports;
use modules::Workspace;

/// The libraries whose APIs stay compatible.
const LIBRARIES: [&str; 2] = ["klamm_client", "klamm_streams"];

/// Compares the features and public items of a library, such as `klamm-client`, with the list of this name.
#[track_caller]
pub fn check(package: &str, list: &str) {
    let name = package.replace('-', "_");
    let mut workspace = Workspace::new();
    let exports = Exports::of(&mut workspace, &name);
    let mut members = items::members(&workspace, &exports);
    members.extend(impls::members(&mut workspace, &exports));

    let mut offered = features(&read(&workspace.folder(&name).join("Cargo.toml")));
    let mut at_other_paths = Entries::new();
    for (definition, paths) in &exports.paths {
        let description = items::description(&workspace, definition);
        offered.extend(paths.iter().map(|path| format!("{}: {description}{}", path.text, path.conditions)));
    }
    // An item with several paths has its members listed under the shortest. A later release may add a shorter one.
    for (owner, member) in &members {
        let mut entries = exports.paths[owner].iter().map(|path| format!("{}{member}", path.text));
        offered.extend(entries.next());
        at_other_paths.extend(entries);
    }
    List::read(list).check_or(&offered, |entry| at_other_paths.contains(entry));
}

/// The features in a manifest, and the library's other features that each enables.
fn features(manifest: &str) -> Entries {
    let (_, rest) = manifest.split_once("\n[features]\n").expect("a library with features");
    let table = rest.split("\n[").next().unwrap_or_default();
    let without_comments: String = table.lines().filter(|line| !line.starts_with('#')).collect();
    let mut entries = Entries::new();
    for (name, values) in without_comments.split(']').filter_map(|row| row.split_once(" = [")) {
        entries.insert(format!("feature {name}"));
        let own = values.split('"').skip(1).step_by(2).filter(|value| !value.contains([':', '/']));
        entries.extend(own.map(|other| format!("feature {name} enables {other}")));
    }
    entries
}
