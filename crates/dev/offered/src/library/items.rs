//! Describes an item, and the members that its definition has: fields, variants, derived traits and the items of a trait.

use quote::quote;
use syn::{Attribute, Fields, Ident, Item, ItemEnum, ItemStruct, ItemTrait, TraitItem, Visibility};

use super::exports::Exports;
use super::modules::Workspace;
use super::names::Definition;
use super::text::{self, normal};

/// An item with the rest of an entry that begins with its path, such as `::new: fn() -> Config`.
pub type Member = (Definition, String);

/// What follows the path in the entry of an item.
pub fn description(workspace: &Workspace, definition: &Definition) -> String {
    let item = match definition {
        Definition::Module(_) => return "mod".to_owned(),
        Definition::Foreign(path) => return format!("use {path}"),
        Definition::Item(module, position) => &workspace.modules[*module].items[*position],
    };
    let (tokens, generics) = match item {
        Item::Fn(item) => return text::signature(&item.sig, "Self"),
        Item::Const(syn::ItemConst { ty, .. }) => return normal(quote!(const #ty)),
        Item::Static(syn::ItemStatic { ty, .. }) => return normal(quote!(static #ty)),
        Item::Type(syn::ItemType { generics, ty, .. }) => (quote!(type #generics = #ty), generics),
        Item::Struct(ItemStruct { generics, .. }) => (quote!(struct #generics), generics),
        Item::Enum(ItemEnum { generics, .. }) => (quote!(enum #generics), generics),
        Item::Trait(ItemTrait { generics, colon_token, supertraits, .. }) => {
            (quote!(trait #generics #colon_token #supertraits), generics)
        }
        _ => unreachable!("other items have no name"),
    };
    let bounds = &generics.where_clause;
    normal(quote!(#tokens #bounds))
}

pub fn members(workspace: &Workspace, exports: &Exports) -> Vec<Member> {
    let mut found = Vec::new();
    for definition in exports.paths.keys() {
        if let Definition::Item(module, position) = definition
            && !exports.is_listed_elsewhere(workspace, *module)
        {
            let members = match &workspace.modules[*module].items[*position] {
                Item::Struct(item) => [derived(&item.ident, &item.attrs), of_struct(item)].concat(),
                Item::Enum(item) => [derived(&item.ident, &item.attrs), of_enum(item)].concat(),
                Item::Trait(item) => of_trait(item),
                _ => Vec::new(),
            };
            found.extend(members.into_iter().map(|member| (definition.clone(), member)));
        }
    }
    found
}

/// For a type without parameters, these have the same form as implementations that are written out.
fn derived(type_name: &Ident, attributes: &[Attribute]) -> Vec<String> {
    let lists: Vec<String> = text::attribute(attributes, "derive").collect();
    let names = lists.iter().flat_map(|list| list.trim_matches(['(', ')']).split(", "));
    let traits = names.flat_map(|name| match name {
        // The macro of thiserror implements both traits.
        "Error" => vec!["Display", "Error"],
        _ => vec![name],
    });
    traits.map(|name| format!(": impl {name} for {type_name}")).collect()
}

fn of_struct(item: &ItemStruct) -> Vec<String> {
    let mut members = Vec::new();
    let mut names = Vec::new();
    for (number, field) in item.fields.iter().enumerate() {
        if matches!(field.vis, Visibility::Public(_)) && text::is_promised(&field.attrs) {
            let name = field.ident.as_ref().map_or_else(|| number.to_string(), ToString::to_string);
            members.push(format!(".{name}: {}{}", normal(&field.ty), text::conditions(&field.attrs)));
            names.push(name);
        }
    }
    // Programs can create such a struct, so a new field breaks them.
    if names.len() == item.fields.len() && is_exhaustive(&item.attrs) {
        members.push(complete_set("has only", names));
    }
    members
}

fn of_enum(item: &ItemEnum) -> Vec<String> {
    let mut members = Vec::new();
    for variant in item.variants.iter().filter(|variant| text::is_promised(&variant.attrs)) {
        let start = format!("::{}", variant.ident);
        let conditions = text::conditions(&variant.attrs);
        if let Fields::Named(fields) = &variant.fields
            && !is_exhaustive(&variant.attrs)
        {
            members.extend(fields.named.iter().map(|field| format!("{start}.{}", normal(field))));
            members.push(format!("{start}: variant {{ .. }}{conditions}"));
        } else {
            let fields = &variant.fields;
            members.push(format!("{start}: {}{conditions}", normal(quote!(variant #fields))));
        }
    }
    // Programs can match such an enum without a wildcard, so a new variant breaks them.
    if is_exhaustive(&item.attrs) {
        members.push(complete_set("has only", item.variants.iter().map(|it| it.ident.to_string()).collect()));
    }
    members
}

fn of_trait(item: &ItemTrait) -> Vec<String> {
    let mut members = Vec::new();
    let mut required = Vec::new();
    let mut can_be_implemented = true;
    for member in &item.items {
        let (name, attributes, description, has_default) = match member {
            TraitItem::Fn(it) => {
                (&it.sig.ident, &it.attrs, text::signature(&it.sig, "Self"), it.default.is_some())
            }
            TraitItem::Const(syn::TraitItemConst { ident, attrs, ty, default, .. }) => {
                (ident, attrs, normal(quote!(const #ty)), default.is_some())
            }
            TraitItem::Type(syn::TraitItemType { ident, attrs, generics, colon_token, bounds, .. }) => {
                (ident, attrs, normal(quote!(type #generics #colon_token #bounds)), false)
            }
            _ => continue,
        };
        if text::is_promised(attributes) {
            members.push(format!("::{name}: {description}{}", text::conditions(attributes)));
        } else if !has_default {
            can_be_implemented = false;
        }
        if !has_default {
            required.push(name.to_string());
        }
    }
    // A new item without a default breaks the implementations in programs.
    if can_be_implemented {
        members.push(complete_set("requires only", required));
    }
    members
}

fn is_exhaustive(attributes: &[Attribute]) -> bool {
    text::attribute(attributes, "non_exhaustive").next().is_none()
}

/// An entry that changes when a name is added, so that the addition counts as a break.
fn complete_set(verb: &str, mut names: Vec<String>) -> String {
    names.sort();
    format!(": {verb} {{{}}}", names.join(", "))
}
