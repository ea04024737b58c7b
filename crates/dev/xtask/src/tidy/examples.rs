//! Every public type and function of the libraries has an example, which `cargo test --doc` compiles.

use crate::Findings;
use crate::modules::Module;
use crate::repo::Crate;
use crate::source::{Scope, Source, attributes, implemented_type, line};
use syn::{Attribute, Ident, ImplItem, Item, Visibility};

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
            findings.push(format!("{}:{line}: a public item needs an example", module.file.display()));
        }
    }
    findings
}

/// The lines of exported types and of their methods that have no example and are not hidden.
fn without_example(source: &Source, exported: &[String]) -> Vec<usize> {
    let is_exported = |name: &Ident| exported.iter().any(|exported| name == exported);
    let mut candidates = Vec::new();
    for item in source.tree.items.iter().filter(|item| !is_excused(attributes::of_item(item))) {
        match item {
            Item::Struct(syn::ItemStruct { vis, ident, .. })
            | Item::Enum(syn::ItemEnum { vis, ident, .. })
            | Item::Trait(syn::ItemTrait { vis, ident, .. })
            | Item::Type(syn::ItemType { vis, ident, .. })
                if is_exported(ident) =>
            {
                candidates.push((vis, ident));
            }
            Item::Impl(block) if implemented_type(block).is_some_and(is_exported) => {
                for member in &block.items {
                    let ImplItem::Fn(syn::ImplItemFn { attrs, vis, sig, .. }) = member else { continue };
                    candidates.extend((!is_excused(attrs)).then_some((vis, &sig.ident)));
                }
            }
            _ => {}
        }
    }
    candidates.retain(|(visibility, _)| matches!(visibility, Visibility::Public(_)));
    candidates.iter().map(|(_, name)| line(name.span())).collect()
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
    fn exported_types_and_their_methods_need_examples() {
        let source = "pub struct A;\npub struct Inner;\nimpl<T: Clone> A<T> {\n    pub fn bare() {}\n    /// ```\n    \
                      /// ```\n    #[must_use]\n    pub fn shown() {}\n    pub const fn next() {}\n}\n\
                      impl Inner {\n    pub fn inner() {}\n}";
        assert_eq!(without_example(&Source::parse(source).unwrap(), &["A".to_owned()]), [1, 4, 9]);
    }

    #[test]
    fn hidden_methods_need_none() {
        let source = "#[doc(hidden)]\nimpl A {\n    pub fn a() {}\n}\nimpl A {\n    #[doc(hidden)]\n    pub fn b() {}\n    \
                      pub fn c() {}\n}";
        assert_eq!(without_example(&Source::parse(source).unwrap(), &["A".to_owned()]), [8]);
    }
}
