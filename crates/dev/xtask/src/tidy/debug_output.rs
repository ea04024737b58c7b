//! Log lines and messages of the program `klamm` contain no debug output of Rust, such as `Some(1)` or `Foo { .. }`.
//!
//! Such output names types and variants that only mean something in the code. It is allowed in tests, in implementations of
//! `Debug`, in the messages of broken invariants, and in a line below a comment that gives the reason.

use std::ops::Range;

use crate::Findings;
use crate::modules::Module;
use crate::repo::Crate;
use crate::rust_text::{RustText, closing_brace, line_of, words};

/// Begins the comment that allows the debug format in the next line.
const EXCEPTION: &str = "// Debug format: ";

/// Crates that are not shipped or belong to other programs, with those whose names continue after a hyphen.
const OTHER_CRATES: [&str; 6] = ["bench", "connect", "sim", "streams", "testing", "xtask"];

/// Macros whose arguments are formatted for people, or for strings that may be shown to them.
const FORMATTING_MACROS: [&str; 8] =
    ["format!", "format_args!", "write!", "writeln!", "print!", "println!", "eprint!", "eprintln!"];

/// Macros of `tracing`, which also take fields in the debug format as `?value`.
const LOGGING_MACROS: [&str; 6] = ["trace!", "debug!", "info!", "warn!", "error!", "event!"];

pub fn check(package: &Crate, modules: &[Module]) -> Findings {
    let mut findings = Findings::new();
    if package.name.split('-').next().is_some_and(|family| OTHER_CRATES.contains(&family)) {
        return findings;
    }
    for module in modules.iter().filter(|module| !module.test) {
        for line in offending_lines(&module.text) {
            let file = module.file.display();
            findings.push(format!(
                "{file}:{line}: debug output in a message; use Display or klamm_base::text, or give the reason in a \
                 comment `{EXCEPTION}...` above the line"
            ));
        }
    }
    findings
}

fn offending_lines(source: &RustText) -> Vec<usize> {
    let code = &source.shipped;
    let mut positions = Vec::new();
    for arguments in FORMATTING_MACROS.iter().chain(&LOGGING_MACROS).flat_map(|name| calls(code, name)) {
        positions.extend(debug_placeholders(&source.text[arguments.clone()]).map(|at| arguments.start + at));
    }
    for arguments in LOGGING_MACROS.iter().flat_map(|name| calls(code, name)) {
        positions.extend(debug_fields(&code[arguments.clone()]).map(|at| arguments.start + at));
    }
    let implementations = debug_implementations(code);
    positions.retain(|at| !implementations.iter().any(|body| body.contains(at)));
    let mut lines: Vec<usize> = positions.into_iter().map(|at| line_of(code, at)).collect();
    lines.retain(|line| !has_exception(&source.text, *line));
    lines.sort_unstable();
    lines.dedup();
    lines
}

/// The arguments of each call of a macro, with their parentheses.
fn calls<'a>(code: &'a str, name: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
    words(code, name).filter_map(move |at| {
        let open = at + name.len();
        let mut depth = 0;
        let length = code[open..].bytes().position(|byte| {
            depth += i32::from(byte == b'(') - i32::from(byte == b')');
            depth == 0
        })?;
        Some(open..open + length)
    })
}

/// The positions of placeholders such as `{:?}`, `{name:#?}` and `{0:02x?}`.
fn debug_placeholders(text: &str) -> impl Iterator<Item = usize> + '_ {
    text.match_indices("?}").map(|(at, _)| at).filter(|at| {
        let inside = text[..*at].rsplit('{').next().unwrap_or_default();
        inside.contains(':') && !inside.contains([' ', '"', '}'])
    })
}

/// The positions of fields such as `?value` and `name = ?value`. The operator `?` follows an expression instead.
fn debug_fields(code: &str) -> impl Iterator<Item = usize> + '_ {
    code.match_indices('?').map(|(at, _)| at).filter(|at| code[..*at].trim_end().ends_with(['(', ',', '=']))
}

fn debug_implementations(code: &str) -> Vec<Range<usize>> {
    let bodies = words(code, "Debug for").filter_map(|at| code[at..].find('{').map(|length| at + length));
    bodies.map(|open| open..closing_brace(code, open)).collect()
}

fn has_exception(text: &str, line: usize) -> bool {
    let above = line.checked_sub(2).and_then(|index| text.lines().nth(index));
    above.is_some_and(|above| above.trim_start().starts_with(EXCEPTION))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines_of(lines: &[&str]) -> Vec<usize> {
        offending_lines(&RustText::new(lines.join("\n")))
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
        ];
        assert_eq!(lines_of(&lines), [1, 2, 4, 5, 6]);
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
