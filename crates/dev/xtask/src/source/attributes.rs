//! The attributes of items, including their documentation.

use syn::punctuated::Punctuated;
use syn::{Attribute, Expr, ExprLit, Item, Lit, Meta, Token};

/// The arguments of the attributes with this name, such as `hidden` for `#[doc(hidden)]`.
pub fn arguments(attributes: &[Attribute], name: &str) -> impl Iterator<Item = Meta> {
    let named = attributes.iter().filter(move |attribute| attribute.path().is_ident(name));
    named.flat_map(|attribute| nested(&attribute.meta))
}

/// The strings of the attributes with this name, such as `a.rs` for `#[path = "a.rs"]`.
pub fn values(attributes: &[Attribute], name: &str) -> impl Iterator<Item = String> {
    attributes.iter().filter_map(move |attribute| {
        let Meta::NameValue(pair) = &attribute.meta else { return None };
        let Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) = &pair.value else { return None };
        pair.path.is_ident(name).then(|| text.value())
    })
}

fn nested(meta: &Meta) -> Punctuated<Meta, Token![,]> {
    let Meta::List(list) = meta else { return Punctuated::new() };
    list.parse_args_with(Punctuated::parse_terminated).unwrap_or_default()
}

/// Whether the item is for tests. This includes `any(test, feature = "sim")`, because only tests enable such features.
pub fn is_test_only(attributes: &[Attribute]) -> bool {
    fn names_test(condition: &Meta) -> bool {
        let name = condition.path();
        name.is_ident("test") || (!name.is_ident("not") && nested(condition).iter().any(names_test))
    }
    arguments(attributes, "cfg").any(|condition| names_test(&condition))
}

pub fn of_item(item: &Item) -> &[Attribute] {
    match item {
        Item::Const(item) => &item.attrs,
        Item::Enum(item) => &item.attrs,
        Item::Fn(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Macro(item) => &item.attrs,
        Item::Mod(item) => &item.attrs,
        Item::Static(item) => &item.attrs,
        Item::Struct(item) => &item.attrs,
        Item::Trait(item) => &item.attrs,
        Item::Type(item) => &item.attrs,
        Item::Use(item) => &item.attrs,
        _ => &[],
    }
}
