//! Reads the tokens and strings of source files, without those of tests.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};

use crate::{in_repository, read};

/// The strings in a file of the repository, or in all files below a folder.
pub fn strings(path: &str) -> BTreeSet<String> {
    strings_with_prefixes(path, &[""])
}

/// Like [`strings`], but only those that begin with one of the prefixes. It is fast enough for the whole repository.
pub fn strings_with_prefixes(path: &str, prefixes: &[&str]) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for file in files(&in_repository(path)) {
        let text = read(&file);
        if prefixes.iter().any(|prefix| text.contains(&format!("\"{prefix}"))) {
            found.extend(tokens(&text).iter().filter_map(string));
        }
    }
    found.retain(|text| prefixes.iter().any(|prefix| text.starts_with(prefix)));
    found
}

/// The strings below `path` that have the form of a setting's name or prefix.
pub fn setting_names(path: &str) -> BTreeSet<String> {
    let is_name = |text: &String| {
        text.starts_with(|first: char| first.is_ascii_lowercase())
            && text.chars().all(|each| each.is_ascii_alphanumeric() || ['.', '_'].contains(&each))
    };
    strings(path).into_iter().filter(is_name).collect()
}

/// The Rust files of the product at or below a path.
fn files(path: &Path) -> Vec<PathBuf> {
    if path.is_file() {
        return vec![path.to_owned()];
    }
    let not_product = ["tests", "tests.rs", "benches", "examples", "crates/dev", "simulation"];
    let entries = path.read_dir().unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()));
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.retain(|path| path.is_dir() || path.extension().is_some_and(|extension| extension == "rs"));
    paths.retain(|path| !not_product.iter().any(|name| path.ends_with(name)));
    paths.iter().flat_map(|path| files(path)).collect()
}

/// All tokens of a file at any depth. A group is followed by its tokens.
pub(crate) fn tokens(text: &str) -> Vec<TokenTree> {
    let mut all = Vec::new();
    add_tokens(text.parse().expect("Rust"), &mut all);
    all
}

fn add_tokens(stream: TokenStream, all: &mut Vec<TokenTree>) {
    let mut rest = stream.into_iter();
    while let Some(token) = rest.next() {
        match &token {
            TokenTree::Group(group) if is_cfg_test(group) => {
                // Skips the item that has this attribute.
                rest.find(ends_item);
            }
            TokenTree::Group(group) => {
                all.push(token.clone());
                add_tokens(group.stream(), all);
            }
            _ => all.push(token),
        }
    }
}

fn is_cfg_test(group: &Group) -> bool {
    group.delimiter() == Delimiter::Bracket && group.to_string().replace(' ', "") == "[cfg(test)]"
}

fn ends_item(token: &TokenTree) -> bool {
    match token {
        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
        TokenTree::Punct(sign) => sign.as_char() == ';',
        _ => false,
    }
}

/// The text of a string literal, with its escapes as they are written.
pub(crate) fn string(token: &TokenTree) -> Option<String> {
    let TokenTree::Literal(literal) = token else { return None };
    Some(literal.to_string().strip_prefix('"')?.strip_suffix('"')?.to_owned())
}
