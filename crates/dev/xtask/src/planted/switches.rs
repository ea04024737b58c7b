//! Puts many bugs into one file, so that a single build serves all of them.
//!
//! A function with bugs gets one body for each, besides its own. The environment variable [`VARIABLE`] names the bug
//! whose body runs.

use std::collections::BTreeMap;
use std::ops::Range;

use syn::{ReturnType, Signature, Type};

use super::list::Plant;
use crate::source::{Scope, Source};

pub const VARIABLE: &str = "KLAMM_PLANTED_BUG";

/// The body of a function with a bug, including its braces.
struct FaultyBody {
    /// The bytes of the original body in its file.
    original: Range<usize>,
    code: String,
}

/// Returns the text of a file with these bugs, each behind its switch.
pub fn insert(text: &str, plants: &[&Plant]) -> Result<String, String> {
    let mut branches: BTreeMap<(usize, usize), String> = BTreeMap::new();
    for plant in plants {
        let FaultyBody { original, code } =
            faulty_body(text, plant).map_err(|why| format!("{}: {why}", plant.name))?;
        let branch = format!("if {} {code} else ", condition(&plant.name));
        branches.entry((original.start, original.end)).or_default().push_str(&branch);
    }
    let mut result = text.to_owned();
    // The last function is replaced first, so that the positions of the others remain valid.
    for ((start, end), branches) in branches.into_iter().rev() {
        result.replace_range(start..end, &format!("{{ {branches}{} }}", &text[start..end]));
    }
    Ok(result)
}

/// An expression that is true if the bug is switched on. It reads the variable only once, because it may be in a loop.
fn condition(name: &str) -> String {
    let is_named = format!("::std::env::var_os({VARIABLE:?}).is_some_and(|bug| bug == {name:?})");
    format!("({{ static ON: ::std::sync::LazyLock<bool> = ::std::sync::LazyLock::new(|| {is_named}); *ON }})")
}

/// Finds the outermost function that contains all that a bug changes.
fn faulty_body(text: &str, plant: &Plant) -> Result<FaultyBody, String> {
    let source = Source::parse(text).map_err(|error| format!("its file is not valid Rust: {error}"))?;
    let faulty = text.replacen(&plant.find, &plant.replace, 1);
    for (signature, body) in source.nodes(Scope::WithTests).functions {
        let original = body.brace_token.span.join().byte_range();
        let before = &text[..original.start];
        let after = &text[original.end..];
        let Some(code) = faulty.strip_prefix(before).and_then(|rest| rest.strip_suffix(after)) else {
            continue;
        };
        if !can_have_two_bodies(signature) {
            return Err(format!(
                "{} cannot have a bug, because it is const or returns impl",
                signature.ident
            ));
        }
        syn::parse_str::<syn::Block>(code).map_err(|error| format!("the bug is not valid Rust: {error}"))?;
        return Ok(FaultyBody { original, code: code.to_owned() });
    }
    Err("a bug must change the body of one function, and nothing else".to_owned())
}

/// A constant function cannot read the switch, and two bodies would return different types for one `impl Trait`.
fn can_have_two_bodies(signature: &Signature) -> bool {
    let is_opaque =
        matches!(&signature.output, ReturnType::Type(_, kind) if matches!(**kind, Type::ImplTrait(_)));
    signature.constness.is_none() && !is_opaque
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn plant(name: &str, find: &str, replace: &str) -> Plant {
        Plant { name: name.into(), find: find.into(), replace: replace.into(), ..Plant::default() }
    }

    #[test]
    fn a_program_has_only_the_bug_that_the_variable_names() {
        let text = "// ü\nfn sum() -> u32 { 1 + 20 }\nfn main() { print!(\"{}\", sum() + 400); }\n";
        let plants = [plant("a", "1 +", "2 +"), plant("b", "400", "500"), plant("c", "+ 20 }", "}")];
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("sum.rs"), insert(text, &plants.each_ref()).unwrap()).unwrap();
        let compiler = Command::new("rustc").arg("sum.rs").current_dir(&folder).output().unwrap();
        assert!(compiler.status.success(), "{compiler:?}");
        let run = |bug| Command::new(folder.path().join("sum")).env(VARIABLE, bug).output().unwrap().stdout;
        assert_eq!(["", "a", "b", "c"].map(run), [b"421", b"422", b"521", b"401"]);
    }

    #[test]
    fn a_bug_that_cannot_be_switched_is_refused() {
        let text = "const A: u8 = 1; const fn b() -> u8 { 2 } fn c() -> impl Copy { 3 } fn d(_: u64) { 5; }";
        let is_accepted = |find| faulty_body(text, &plant("a", find, "16")).is_ok();
        assert_eq!(["1", "2", "3", "64", "5"].map(is_accepted), [false, false, false, false, true]);
    }
}
