//! Every public type of the libraries has an example, which `cargo test --doc` compiles.
//!
//! A method has one only if it shows more than the signature does, which a check cannot decide.

use crate::Findings;
use crate::modules::Module;
use crate::repo::Crate;
use crate::source::{Scope, Source, attributes, line};
use syn::{Attribute, Item, Visibility};

/// For each library: its crate, and the files in `src` whose `pub use` items export its items.
const LIBRARIES: [(&str, &[&str]); 2] =
    [("client", &["lib.rs", "admin/mod.rs", "registry/mod.rs"]), ("streams", &["lib.rs"])];

pub fn check(package: &Crate, modules: &[Module]) -> Findings {
    let mut findings = Findings::new();
    let Some((_, roots)) = LIBRARIES.iter().find(|(name, _)| *name == package.name) else { return findings };
    let folder = package.folder.join("src");
    let roots = modules.iter().filter(|module| roots.iter().any(|root| module.file == folder.join(root)));
    let imports = roots.flat_map(|root| root.source.nodes(Scope::Shipped).uses());
    let exported: Vec<String> =
        imports.filter(|import| import.is_re_export).filter_map(|mut import| import.path.pop()).collect();
    if exported.is_empty() {
        findings
            .push(format!("{}: no exports found; correct the table in tidy/examples.rs", folder.display()));
    }
    for module in modules.iter().filter(|module| !module.test) {
        for line in without_example(&module.source, &exported) {
            findings.push(format!("{}:{line}: a public type needs an example", module.file.display()));
        }
    }
    findings
}

/// The lines of exported types that have no example and are not hidden.
fn without_example(source: &Source, exported: &[String]) -> Vec<usize> {
    let mut lines = Vec::new();
    for item in source.tree.items.iter().filter(|item| !is_excused(attributes::of_item(item))) {
        if let Item::Struct(syn::ItemStruct { vis, ident, .. })
        | Item::Enum(syn::ItemEnum { vis, ident, .. })
        | Item::Trait(syn::ItemTrait { vis, ident, .. })
        | Item::Type(syn::ItemType { vis, ident, .. }) = item
            && matches!(vis, Visibility::Public(_))
            && exported.iter().any(|name| ident == name)
        {
            lines.push(line(ident.span()));
        }
    }
    lines
}

/// Whether an item has an example or is hidden.
fn is_excused(of_item: &[Attribute]) -> bool {
    attributes::values(of_item, "doc").any(|line| line.starts_with(" ```"))
        || attributes::arguments(of_item, "doc").any(|argument| argument.path().is_ident("hidden"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exported_types_need_examples_unless_they_are_hidden() {
        let source = "pub struct Bare;\npub struct Inner;\n/// ```\n/// ```\npub enum Shown {}\n#[doc(hidden)]\n\
                      pub struct Hidden;\npub trait Last {}\nimpl Shown {\n    pub fn method() {}\n}";
        let exported = ["Bare", "Shown", "Hidden", "Last"].map(str::to_owned);
        assert_eq!(without_example(&Source::parse(source).unwrap(), &exported), [1, 8]);
    }
}
