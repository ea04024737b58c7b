//! Describes the members that `impl` blocks give to public items: methods, constants and implementations of traits.

use std::collections::BTreeSet;

use quote::quote;
use syn::{ImplItem, Item, ItemImpl, Visibility};

use super::exports::Exports;
use super::items::Member;
use super::modules::{ModuleId, Workspace};
use super::names::{self, Definition};
use super::text::{self, normal};

/// The members from all crates that define a public item.
pub fn members(workspace: &mut Workspace, exports: &Exports) -> Vec<Member> {
    let mut crate_names = BTreeSet::new();
    for definition in exports.paths.keys() {
        if let Definition::Item(module, _) = definition
            && !exports.is_listed_elsewhere(workspace, *module)
        {
            crate_names.insert(workspace.modules[*module].crate_name.clone());
        }
    }
    let mut modules: Vec<ModuleId> = (0..workspace.modules.len()).collect();
    modules.retain(|module| crate_names.contains(&workspace.modules[*module].crate_name));
    let mut found = Vec::new();
    for module in modules {
        for item in workspace.modules[module].items.clone().iter() {
            if let Item::Impl(block) = item
                && text::is_promised(&block.attrs)
                && let Some(owner) = owner(workspace, exports, module, block)
            {
                let members = if block.trait_.is_some() { of_trait(block) } else { inherent(block) };
                let conditions = text::conditions(&block.attrs);
                found.extend(members.into_iter().map(|member| (owner.clone(), member + &conditions)));
            }
        }
    }
    found
}

/// The public item under which a block is listed: its type, or else its trait. Programs cannot use a block whose
/// head names a private item, so that has none.
fn owner(
    workspace: &mut Workspace,
    exports: &Exports,
    module: ModuleId,
    block: &ItemImpl,
) -> Option<Definition> {
    let self_type = &block.self_ty;
    let trait_path = block.trait_.as_ref().map(|(path, _)| path);
    let mut owner = None;
    for path in text::paths(quote!(#self_type, #trait_path)) {
        for definition in names::resolve(workspace, module, &path) {
            let Definition::Item(home, _) = definition else { continue };
            if exports.is_listed_elsewhere(workspace, home) {
                continue;
            }
            if !exports.paths.contains_key(&definition) {
                return None;
            }
            owner.get_or_insert(definition);
        }
    }
    owner
}

fn inherent(block: &ItemImpl) -> Vec<String> {
    let self_type = normal(&block.self_ty);
    // The arguments and bounds of the block decide which types have the member.
    let context = if self_type.contains('<') { format!(" in {}", head(block)) } else { String::new() };
    let mut members = Vec::new();
    for item in &block.items {
        let (name, visibility, attributes, description) = match item {
            ImplItem::Fn(item) => {
                (&item.sig.ident, &item.vis, &item.attrs, text::signature(&item.sig, &self_type))
            }
            ImplItem::Const(syn::ImplItemConst { ident, vis, attrs, ty, .. }) => {
                (ident, vis, attrs, text::normal_in(quote!(const #ty), &self_type))
            }
            _ => continue,
        };
        if matches!(visibility, Visibility::Public(_)) && text::is_promised(attributes) {
            members.push(format!("::{name}: {description}{context}{}", text::conditions(attributes)));
        }
    }
    members
}

/// The trait has the signatures, so only the associated types are listed.
fn of_trait(block: &ItemImpl) -> Vec<String> {
    let mut entry = format!(": {}", head(block));
    for item in &block.items {
        if let ImplItem::Type(syn::ImplItemType { ident, ty, .. }) = item {
            entry += &format!(", {}", normal(quote!(#ident = #ty)));
        }
    }
    vec![entry]
}

fn head(block: &ItemImpl) -> String {
    let ItemImpl { generics, self_ty, .. } = block;
    let bounds = &generics.where_clause;
    match &block.trait_ {
        None => normal(quote!(impl #generics #self_ty #bounds)),
        Some((path, _)) => normal(quote!(impl #generics #path for #self_ty #bounds)),
    }
}
