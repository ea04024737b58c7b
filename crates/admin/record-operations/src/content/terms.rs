//! The syntax of filters.
//!
//! ```text
//! filter   = terms {("OR" | "||") terms}
//! terms    = term {["AND" | "&&"] term}
//! term     = ["-" | "NOT"] [target operator] (word | "phrase" | 'phrase')
//! target   = ("key" | "value") {"." field | "[" index "]"} | "header" ["." name]
//! operator = ":" | "=" | "==" | "!=" | "<>" | "<" | "<=" | ">" | ">="
//! ```
//!
//! A word that does not begin with a target is searched as it is, so a URL or a time needs no quotes. A word that looks
//! like syntax of another language is refused, because a search for it would find nothing.

use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::fmt;

use klamm_base::text::Quoted;
use klamm_operations::{Fault, Result};

use super::part::Part;

/// Maximum number of terms, each of which reads the whole record.
const TERMS_MAX: usize = 32;
/// Characters that people write in and after numbers.
const MARKS: [char; 5] = [',', '_', ';', '\'', ')'];
/// The operators that compare, each before those with which it begins.
const OPERATORS: [(&str, &[Ordering]); 10] = [
    ("!==", &[Equal]),
    ("!=", &[Equal]),
    ("<>", &[Equal]),
    ("===", &[Equal]),
    ("==", &[Equal]),
    ("=", &[Equal]),
    ("<=", &[Less, Equal]),
    (">=", &[Greater, Equal]),
    ("<", &[Less]),
    (">", &[Greater]),
];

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
    let mut rest = text.trim();
    let mut alternatives = Vec::new();
    let mut terms = Vec::new();
    for _ in 0..TERMS_MAX {
        if rest.is_empty() {
            break;
        }
        // In a search for words, `and` and `or` in lower case are words, too.
        let follows_target = terms.last().is_some_and(|last: &Term| last.target != Target::Anywhere);
        let (word, after) = split_word(rest);
        let word = if follows_target { word.to_uppercase() } else { word.to_owned() };
        let is_named = matches!(&*word, "AND" | "OR");
        if !terms.is_empty() && (is_named || rest.starts_with("&&") || rest.starts_with("||")) {
            alternatives.extend((word == "OR" || rest.starts_with("||")).then(|| std::mem::take(&mut terms)));
            rest = if is_named { after } else { &rest[2..] }.trim_start();
        }
        terms.push(term(&mut rest)?);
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
    let has_not = rest.strip_prefix("not ").is_some_and(|after| target(&mut after.trim_start()).is_some());
    let has_minus = (has_more && take(rest, "-")) || take(rest, "NOT ") || (has_not && take(rest, "not "));
    *rest = rest.trim_start();
    let Some(target) = target(rest) else {
        check_word(split_word(rest).0)?;
        let test = Test::Contains(operand(rest, false)?.to_lowercase());
        return Ok(Term { is_negated: has_minus, target: Target::Anywhere, test });
    };
    let Some((operator, results)) = OPERATORS.into_iter().find(|(operator, _)| take(rest, operator)) else {
        take(rest, ":");
        return Ok(Term {
            is_negated: has_minus,
            target,
            test: Test::Contains(operand(rest, true)?.to_lowercase()),
        });
    };
    let is_separator =
        matches!(split_word(rest.trim_start()).0, "AND" | "OR" | "&&" | "||") && rest.starts_with(' ');
    if !is_separator && self::target(&mut rest.trim_start()).is_none() {
        *rest = rest.trim_start();
    }
    let is_reversed = split_word(rest)
        .0
        .strip_prefix(['>', '<'])
        .is_some_and(|after| after.is_empty() || after.parse::<f64>().is_ok());
    if operator == "=" && (is_reversed || rest.starts_with('~')) {
        return Err(refused(format!("={} is no operator", &rest[..1])));
    }
    let operand = operand(rest, true)?;
    if results != [Equal] && operand.contains(MARKS) && operand.replace(MARKS, "").parse::<f64>().is_ok() {
        return Err(Fault::invalid(format!("the number {operand} in the filter has a separator"))
            .with_remedy("Write numbers like 1234.5."));
    }
    let is_unequal = operator.starts_with('!') || operator == "<>";
    Ok(Term { is_negated: has_minus != is_unequal, target, test: Test::Compares(results, operand) })
}

/// Refuses a word that is hardly meant as text.
fn check_word(word: &str) -> Result<()> {
    let is_field = |word| matches!(Target::named(word), Some(Target::Part(_, path)) if !path.is_empty());
    let inner = word.trim_start_matches("NOT(").trim_start_matches(['(', '!']);
    let is_grouped = inner != word
        && (is_field(inner) || target(&mut &*inner).is_some() || (word.contains('(') && !word.contains(')')));
    let cause = match word {
        "" => "a term is missing at its end".to_owned(),
        "AND" | "OR" | "&&" | "||" => format!("{word} needs a term on each side"),
        _ if OPERATORS.iter().any(|(operator, _)| *operator == word) => {
            format!("{word} needs a field before it")
        }
        _ if is_grouped => {
            "it cannot have parentheses or !; AND binds more tightly than OR, and - negates".to_owned()
        }
        _ if is_field(word) => format!("{word} needs one of the operators : = != < <= > >="),
        _ => return Ok(()),
    };
    Err(refused(cause))
}

fn refused(cause: String) -> Fault {
    Fault::invalid(format!("the filter is invalid: {cause}")).with_remedy(
        "Compare fields like this: value.total > 100. Put text in quotes to search for it as it is.",
    )
}

/// Takes a target, if the text begins with one and an operator follows.
fn target(rest: &mut &str) -> Option<Target> {
    let (name, after) = rest.split_at(rest.find(|c: char| c.is_whitespace() || ":=!<>".contains(c))?);
    let compares = OPERATORS.iter().any(|(operator, _)| after.trim_start().starts_with(operator));
    let target = match name.strip_prefix('$').unwrap_or(name).strip_prefix('.') {
        _ if !compares && !after.starts_with(':') => return None,
        // The paths of jq and JSONPath.
        Some(path) if compares => Target::named(&format!("value.{path}")),
        _ => Target::named(name),
    }?;
    *rest = after.trim_start();
    Some(target)
}

impl Target {
    /// `value.items[0].price`, `header.source` and so on.
    pub fn named(name: &str) -> Option<Target> {
        let (first, rest) = name.split_at(name.find(['.', '[']).unwrap_or(name.len()));
        let fields = rest.split(['.', '[']).map(|field| field.trim_matches([']', '"', '\'']));
        let path = || fields.filter(|field| !matches!(*field, "" | "*")).map(str::to_owned).collect();
        match first.to_ascii_lowercase().as_str() {
            "key" => Some(Target::Part(Part::Key, path())),
            "value" => Some(Target::Part(Part::Value, path())),
            "header" | "headers" => {
                Some(Target::Header(rest.get(1..).map(|name| name.trim_matches([']', '"', '\'']).to_owned())))
            }
            _ => None,
        }
    }
}

/// Takes a phrase, in which `\` escapes the next character, or a word. Text like `"id":7`, pasted from JSON, is a word.
fn operand(rest: &mut &str, follows_target: bool) -> Result<String> {
    let is_end = |text: &str| {
        text.chars().next().is_none_or(char::is_whitespace)
            || (follows_target && (text.starts_with("&&") || text.starts_with("||")))
    };
    let end = rest.char_indices().map(|(at, _)| at).find(|at| is_end(&rest[*at..]));
    let (word, after) = rest.split_at(end.unwrap_or(rest.len()));
    let (operand, after) = match phrase(rest) {
        Some((phrase, after)) if is_end(after) => (phrase, after),
        None if rest.starts_with('"') => {
            return Err(Fault::invalid("a phrase in the filter has no closing quote"));
        }
        _ => (word.to_owned(), after),
    };
    *rest = after;
    Ok(operand)
}

/// The text between straight or typographic quotes, and what follows them.
fn phrase(text: &str) -> Option<(String, &str)> {
    let mut characters = text.chars();
    let mut phrase = String::new();
    let closing = match characters.next()? {
        quote @ ('"' | '\'') => quote,
        '“' => '”',
        '‘' => '’',
        _ => return None,
    };
    loop {
        match characters.next()? {
            '\\' => phrase.extend(characters.next()),
            character if character == closing => return Some((phrase, characters.as_str())),
            character => phrase.push(character),
        }
    }
}

fn split_word(text: &str) -> (&str, &str) {
    text.split_at(text.find(char::is_whitespace).unwrap_or(text.len()))
}

fn take(rest: &mut &str, prefix: &str) -> bool {
    rest.strip_prefix(prefix).map(|after| *rest = after).is_some()
}

/// The term in words, such as `value.total > 100` or `the record contains "paid"`.
impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_negated { "not " } else { "" })?;
        match &self.target {
            Target::Anywhere => f.write_str("the record")?,
            Target::Part(part, path) => {
                f.write_str(&[&[part.name().to_owned()], &path[..]].concat().join("."))?
            }
            Target::Header(None) => f.write_str("a header")?,
            Target::Header(Some(name)) => write!(f, "header {name}")?,
        }
        match &self.test {
            Test::Contains(text) => write!(f, " contains {}", Quoted(text)),
            Test::Compares(results, operand) => {
                let operator =
                    OPERATORS.iter().rfind(|(_, known)| known == results).map_or("", |(name, _)| name);
                let quote = if operand.parse::<f64>().is_ok_and(f64::is_finite) { "" } else { "\"" };
                write!(f, " {operator} {quote}{operand}{quote}")
            }
        }
    }
}
