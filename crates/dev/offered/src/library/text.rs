//! Writes signatures in a form that does not depend on their layout, the names of arguments or the style of imports.

use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::{Attribute, FnArg, ReceiverKind, Signature};

/// What follows the name in each attribute with this name, such as `(Clone, Debug)` for `derive`.
pub fn attribute(attributes: &[Attribute], name: &str) -> impl Iterator<Item = String> {
    let named = attributes.iter().filter(move |attribute| attribute.path().is_ident(name));
    named.map(|attribute| normal(&attribute.meta)[name.len()..].to_owned())
}

pub fn is_for_tests(attributes: &[Attribute]) -> bool {
    attribute(attributes, "cfg").any(|condition| condition == "(test)" || condition.starts_with("(all(test,"))
}

/// A hidden item is public only for the other crates of the workspace.
pub fn is_promised(attributes: &[Attribute]) -> bool {
    !is_for_tests(attributes) && !attribute(attributes, "doc").any(|text| text == "(hidden)")
}

/// The `cfg` attributes, each after a space.
pub fn conditions(attributes: &[Attribute]) -> String {
    attribute(attributes, "cfg").map(|condition| format!(" cfg{condition}")).collect()
}

/// A signature without the names of the function and its arguments.
pub fn signature(signature: &Signature, self_type: &str) -> String {
    let Signature { constness, asyncness, safety, generics, output, .. } = signature;
    let arguments = signature.inputs.iter().map(|argument| match argument {
        // Callers cannot tell `mut self` from `self`.
        FnArg::Receiver(receiver) if matches!(receiver.kind, ReceiverKind::Value) => quote!(self),
        FnArg::Receiver(receiver) => receiver.to_token_stream(),
        FnArg::Typed(argument) => argument.ty.to_token_stream(),
    });
    let bounds = &generics.where_clause;
    normal_in(quote!(#constness #asyncness #safety fn #generics (#(#arguments),*) #output #bounds), self_type)
}

pub fn normal(tokens: impl ToTokens) -> String {
    normal_in(tokens, "Self")
}

/// Like [`normal`], and replaces `Self`.
pub fn normal_in(tokens: impl ToTokens, self_type: &str) -> String {
    let words = words(tokens.into_token_stream());
    let mut text = String::new();
    let mut previous = "";
    let mut position = 0;
    while let Some(word) = words.get(position) {
        let next = words.get(position + 1).map_or("", String::as_str);
        position += 1;
        if next == "::" && word.starts_with(|first: char| first.is_ascii_lowercase()) {
            // `std::time::Duration` becomes `Duration`.
            position += 1;
        } else if word != "," || !["", ")", ">", "}"].contains(&next) {
            if has_space(previous, word) {
                text.push(' ');
            }
            text += if word == "Self" && next != "::" { self_type } else { word };
            previous = word;
        }
    }
    text
}

/// The paths among the tokens, each as its segments.
pub fn paths(tokens: TokenStream) -> Vec<Vec<String>> {
    let mut paths: Vec<Vec<String>> = Vec::new();
    let mut previous = String::new();
    for word in words(tokens) {
        if word.starts_with(char::is_alphabetic) {
            match paths.last_mut() {
                Some(path) if previous == "::" => path.push(word.clone()),
                _ => paths.push(vec![word.clone()]),
            }
        }
        previous = word;
    }
    paths
}

/// The tokens at any depth, without attributes. A lifetime, `::` and `->` are one word each.
fn words(stream: TokenStream) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    let mut tokens = stream.into_iter().peekable();
    while let Some(token) = tokens.next() {
        match token {
            TokenTree::Group(group) => {
                let signs = match group.delimiter() {
                    Delimiter::Parenthesis => "()",
                    Delimiter::Brace => "{}",
                    Delimiter::Bracket => "[]",
                    Delimiter::None => "",
                };
                all.extend(signs.get(..1).map(str::to_owned));
                all.extend(words(group.stream()));
                all.extend(signs.get(1..).map(str::to_owned));
            }
            TokenTree::Punct(sign) if sign.as_char() == '#' => drop(tokens.next()),
            TokenTree::Punct(sign) if sign.spacing() == Spacing::Joint && "':-".contains(sign.as_char()) => {
                all.push(format!("{sign}{}", tokens.next().expect("a joint sign has a successor")));
            }
            token => all.push(token.to_string()),
        }
    }
    all
}

fn has_space(left: &str, right: &str) -> bool {
    const SURROUNDED: [&str; 5] = ["->", "+", "=", "{", "}"];
    let is_word =
        |text: &str| text.starts_with(|first: char| first.is_alphanumeric() || "_'".contains(first));
    let is_before_type = ["const", "static", "mut", "for", "where"].contains(&left) || left.starts_with('\'');
    match right {
        _ if left.is_empty() => false,
        "," | ";" | ":" => false,
        _ if SURROUNDED.contains(&left) || SURROUNDED.contains(&right) || [",", ";", ":"].contains(&left) => {
            true
        }
        "(" | "[" | "&" => is_before_type,
        _ => is_word(right) && (is_word(left) || [")", "]", ">"].contains(&left)),
    }
}
