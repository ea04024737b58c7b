//! Log lines and messages of the program `klamm` contain no debug output of Rust, such as `Some(1)` or `Foo { .. }`.
//!
//! Such output names types and variants that only mean something in the code. It is allowed in tests, in implementations of
//! `Debug`, in the messages of broken invariants, and in a line below a comment that gives the reason.

use proc_macro2::{Literal, TokenStream, TokenTree};
use syn::Item;

use crate::Findings;
use crate::modules::Module;
use crate::repo::{Crate, line_of};
use crate::source::macros::is_punct;
use crate::source::{self, Scope, Source, ends_with, line};

/// Begins the comment that allows the debug format in the next line.
const EXCEPTION: &str = "// Debug format: ";

/// Crates that are not shipped or belong to other programs, with those whose names continue after a hyphen.
const OTHER_CRATES: [&str; 7] = ["bench", "connect", "formats", "sim", "streams", "testing", "xtask"];

/// Macros whose arguments are formatted for people, or for strings that may be shown to them.
const FORMATTING_MACROS: [&str; 8] =
    ["format", "format_args", "write", "writeln", "print", "println", "eprint", "eprintln"];

/// Macros of `tracing`, which also take fields in the debug format as `?value`.
const LOGGING_MACROS: [&str; 6] = ["trace", "debug", "info", "warn", "error", "event"];

pub fn check(package: &Crate, modules: &[Module]) -> Findings {
    let mut findings = Findings::new();
    if package.name.split('-').next().is_some_and(|family| OTHER_CRATES.contains(&family)) {
        return findings;
    }
    for module in modules.iter().filter(|module| !module.test) {
        for line in offending_lines(&module.source) {
            let file = module.file.display();
            findings.push(format!(
                "{file}:{line}: debug output in a message; use Display or klamm_base::text, or give the reason in a \
                 comment `{EXCEPTION}...` above the line"
            ));
        }
    }
    findings
}

fn offending_lines(source: &Source) -> Vec<usize> {
    let nodes = source.nodes(Scope::Shipped);
    let mut lines = Vec::new();
    for name in FORMATTING_MACROS.iter().chain(&LOGGING_MACROS) {
        let calls = nodes.macros.iter().filter(|call| ends_with(&call.path, name));
        lines.extend(calls.flat_map(|call| debug_formats(call.tokens.clone())));
    }
    // The messages of `thiserror`.
    let messages = nodes.attributes.iter().filter(|attribute| attribute.path().is_ident("error"));
    let messages = messages.filter_map(|attribute| attribute.meta.require_list().ok());
    lines.extend(messages.flat_map(|message| debug_formats(message.tokens.clone())));
    for item in &nodes.items {
        if let Item::Impl(block) = item
            && block.trait_.as_ref().is_some_and(|(name, _)| ends_with(name, "Debug"))
        {
            let body = source::lines(block.brace_token.span.join());
            lines.retain(|line| !body.contains(line));
        }
    }
    lines.retain(|line| !has_exception(&source.text, *line));
    lines.sort_unstable();
    lines.dedup();
    lines
}

/// The lines of debug placeholders, and of fields such as `?value` and `name = ?value`.
fn debug_formats(arguments: TokenStream) -> Vec<usize> {
    let mut lines = Vec::new();
    // The operator `?` follows an expression instead.
    let mut begins_value = true;
    for token in arguments {
        match &token {
            TokenTree::Group(group) => lines.extend(debug_formats(group.stream())),
            TokenTree::Literal(literal) => lines.extend(debug_placeholders(literal)),
            _ if begins_value && is_punct(&token, &['?']) => lines.push(line(token.span())),
            _ => {}
        }
        begins_value = is_punct(&token, &[',', '=']);
    }
    lines
}

/// The lines of placeholders such as `{:?}`, `{name:#?}` and `{0:02x?}`.
fn debug_placeholders(literal: &Literal) -> Vec<usize> {
    let text = literal.to_string();
    let ends = text.match_indices("?}").map(|(at, _)| at).filter(|at| {
        let inside = text[..*at].rsplit('{').next().unwrap_or_default();
        inside.contains(':') && !inside.contains([' ', '"', '}'])
    });
    ends.map(|at| line(literal.span()) + line_of(&text, at) - 1).collect()
}

fn has_exception(text: &str, line: usize) -> bool {
    let above = line.checked_sub(2).and_then(|index| text.lines().nth(index));
    above.is_some_and(|above| above.trim_start().starts_with(EXCEPTION))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines_of(lines: &[&str]) -> Vec<usize> {
        offending_lines(&Source::parse(&format!("fn f() {{ {} }}", lines.join("\n"))).unwrap())
    }

    #[test]
    fn placeholders_and_fields_are_found() {
        let lines = [
            r#"write!(f, "a {why:?}");"#,
            r#"format!("{:#?} ({})", a, b(c));"#,
            r#"eprintln!("first line \"#,
            r#"    {0:02x?}", bytes);"#,
            r#"tracing::warn!(?fault, "failed");"#,
            r#"info!(id, state = ?self.state, "changed");"#,
            r#"enum Fault { #[error("a {0:?}")] A(Why) }"#,
        ];
        assert_eq!(lines_of(&lines), [1, 2, 4, 5, 6, 7]);
    }

    #[test]
    fn invariants_tests_and_explained_lines_are_allowed() {
        let lines = [
            r#"assert!(a < b, "{a:?}");"#,
            r#"impl fmt::Debug for Log { fn fmt() { write!(f, "{:?}", self.0) } }"#,
            r#"#[cfg(test)] mod tests { fn a() { format!("{a:?}"); } }"#,
            r#"info!(size = size()?, %fault, "why?");"#,
            "// Debug format: it writes `.0`.",
            r#"format!("{number:?}");"#,
        ];
        assert_eq!(lines_of(&lines), [0; 0]);
    }
}
