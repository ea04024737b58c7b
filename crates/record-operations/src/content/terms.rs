//! The syntax of filters.
//!
//! ```text
//! filter   = terms {"OR" terms}
//! term     = ["-"] [target operator] (word | "phrase")
//! target   = ("key" | "value") {"." field} | "header" ["." name]
//! operator = ":" | "=" | "!=" | "<" | "<=" | ">" | ">="
//! ```
//!
//! A word that does not begin with a target is searched as it is, so a URL or a time needs no quotes.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use klamm_operations::{Fault, Result};

use super::decode::Part;

/// Maximum number of terms, each of which reads the whole record.
const TERMS_MAX: usize = 32;

#[derive(Debug, PartialEq)]
pub struct Term {
    pub is_negated: bool,
    pub target: Target,
    pub test: Test,
}

#[derive(Debug, PartialEq)]
pub enum Target {
    Anywhere,
    /// The key or value, or the JSON field at this path if the path is not empty.
    Part(Part, Vec<String>),
    /// The names and values of all headers, or the values of those with this name.
    Header(Option<String>),
}

#[derive(Debug, PartialEq)]
pub enum Test {
    /// The target contains this text, which is in lower case.
    Contains(String),
    /// Comparing with the operand has one of these results.
    Compares(&'static [Ordering], String),
}

/// Alternatives, each with terms that must all match.
pub fn parse(text: &str) -> Result<Vec<Vec<Term>>> {
    let (mut rest, mut alternatives, mut terms) = (text.trim(), Vec::new(), Vec::new());
    for _ in 0..TERMS_MAX {
        match rest.strip_prefix("OR").filter(|after| after.starts_with(char::is_whitespace)) {
            Some(after) if !terms.is_empty() => {
                alternatives.push(std::mem::take(&mut terms));
                rest = after;
            }
            _ if rest.is_empty() => break,
            _ => terms.push(term(&mut rest)?),
        }
        rest = rest.trim_start();
    }
    alternatives.push(terms);
    match rest {
        "" => Ok(alternatives),
        _ => Err(Fault::invalid(format!("the filter has more than {TERMS_MAX} terms"))),
    }
}

fn term(rest: &mut &str) -> Result<Term> {
    let has_more = rest.chars().nth(1).is_some_and(|second| !second.is_whitespace());
    let has_minus = has_more && take(rest, "-");
    let Some(target) = target(rest) else {
        let test = Test::Contains(operand(rest)?.to_lowercase());
        return Ok(Term { is_negated: has_minus, target: Target::Anywhere, test });
    };
    let is_unequal = rest.starts_with("!=");
    let operators: [(&str, &'static [Ordering]); 6] = [
        ("!=", &[Equal]),
        ("=", &[Equal]),
        ("<=", &[Less, Equal]),
        (">=", &[Greater, Equal]),
        ("<", &[Less]),
        (">", &[Greater]),
    ];
    let test = match operators.into_iter().find(|(operator, _)| take(rest, operator)) {
        Some((_, results)) => Test::Compares(results, operand(rest)?),
        None => {
            take(rest, ":");
            Test::Contains(operand(rest)?.to_lowercase())
        }
    };
    Ok(Term { is_negated: has_minus != is_unequal, target, test })
}

/// Takes a target, if the text begins with one and an operator follows.
fn target(rest: &mut &str) -> Option<Target> {
    let (name, after) = rest.split_at(rest.find(|c: char| c.is_whitespace() || ":=!<>".contains(c))?);
    let mut fields = name.split('.').map(str::to_owned);
    let target = match fields.next()?.as_str() {
        _ if !after.starts_with([':', '=', '<', '>']) && !after.starts_with("!=") => return None,
        "key" => Target::Part(Part::Key, fields.collect()),
        "value" => Target::Part(Part::Value, fields.collect()),
        "header" => Target::Header(name.strip_prefix("header.").map(str::to_owned)),
        _ => return None,
    };
    *rest = after;
    Some(target)
}

/// Takes a phrase, in which `\` escapes the next character, or a word. Text like `"id":7`, pasted from JSON, is a word.
fn operand(rest: &mut &str) -> Result<String> {
    let (word, after) = rest.split_at(rest.find(char::is_whitespace).unwrap_or(rest.len()));
    let (operand, after) = match rest.strip_prefix('"').map(phrase).transpose()? {
        Some((phrase, after)) if after.chars().next().is_none_or(char::is_whitespace) => (phrase, after),
        _ => (word.to_owned(), after),
    };
    *rest = after;
    Ok(operand)
}

fn phrase(text: &str) -> Result<(String, &str)> {
    let (mut characters, mut phrase) = (text.chars(), String::new());
    while let Some(character) = characters.next() {
        match character {
            '"' => return Ok((phrase, characters.as_str())),
            '\\' => phrase.extend(characters.next()),
            character => phrase.push(character),
        }
    }
    Err(Fault::invalid("a phrase in the filter has no closing quote"))
}

fn take(rest: &mut &str, prefix: &str) -> bool {
    rest.strip_prefix(prefix).map(|after| *rest = after).is_some()
}
