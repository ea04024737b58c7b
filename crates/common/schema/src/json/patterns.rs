//! Regular expressions of ECMA-262, with limits on their memory and on backtracking.

use std::collections::HashMap;

use fancy_regex::RegexBuilder;
use jsonschema_regex::{PatternAnalysis, RepeatedClass, Search};
use regex_automata::meta;

use crate::budget::{Budget, Exhausted};

/// Maximum memory of all compiled expressions of a schema.
const SCHEMA_BYTES_MAX: usize = 128 << 20;
/// Maximum memory of one compiled expression.
const PATTERN_BYTES_MAX: usize = 16 << 20;
/// Maximum number of backtracking steps in one match. Only look-around and back references need any.
const BACKTRACKS_MAX: usize = 100_000;

#[derive(Debug)]
pub(super) struct Pattern {
    pub source: String,
    /// A text must match all of them. There are several if the expression begins with look-aheads.
    parts: Vec<Engine>,
}

#[derive(Debug)]
enum Engine {
    Prefix(String),
    OneOf(Vec<String>),
    /// A repeated class such as `^[a-z]{1,100000}$`, whose automaton would be very large.
    Repetition(RepeatedClass),
    Linear(meta::Regex),
    Backtracking(fancy_regex::Regex),
}

impl Pattern {
    /// Returns `None` if the expression is invalid, or too large for one of the `count` expressions of a schema.
    pub fn new(source: &str, count: usize) -> Option<Pattern> {
        let bytes = (SCHEMA_BYTES_MAX / count.max(1)).min(PATTERN_BYTES_MAX);
        let parts = match jsonschema_regex::analyze_pattern(source) {
            Some(PatternAnalysis::Prefix(prefix)) => vec![Engine::Prefix(prefix.into())],
            Some(PatternAnalysis::Exact(text)) => vec![Engine::OneOf(vec![text.into()])],
            Some(PatternAnalysis::Alternation(texts)) => vec![Engine::OneOf(texts)],
            _ => compile(source, bytes).or_else(|| compile(&with_strict_classes(source)?, bytes))?,
        };
        Some(Pattern { source: source.into(), parts })
    }

    /// Returns `None` if the match needs too much backtracking.
    pub fn matches(&self, text: &str) -> Option<bool> {
        for part in &self.parts {
            let matches = match part {
                Engine::Prefix(prefix) => text.starts_with(prefix.as_str()),
                Engine::OneOf(texts) => texts.iter().any(|allowed| allowed == text),
                Engine::Repetition(class) => class.is_match(text),
                Engine::Linear(regex) => regex.is_match(text),
                Engine::Backtracking(regex) => regex.is_match(text).ok()?,
            };
            if !matches {
                return Some(false);
            }
        }
        Some(true)
    }
}

/// Rewrites two forms that JavaScript accepts and the translation refuses: a hyphen next to a class escape, as in
/// `[\w-.]`, and `[^]`. Returns `None` if the expression has neither.
fn with_strict_classes(source: &str) -> Option<String> {
    let is_class_escape =
        |text: &str| matches!(text.as_bytes(), [b'\\', letter, ..] if b"dDsSwW".contains(letter));
    let mut strict = String::new();
    let mut rest = source;
    let mut previous = "";
    let mut in_class = false;
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '[' if !in_class && rest.starts_with("[^]") => 3,
            '\\' => 1 + rest[1..].chars().next().map_or(0, char::len_utf8),
            other => other.len_utf8(),
        };
        let (token, after) = rest.split_at(length);
        strict.push_str(match token {
            "[^]" => r"[\s\S]",
            "-" if in_class && (is_class_escape(previous) || is_class_escape(after)) => r"\-",
            _ => token,
        });
        in_class = token == "[" || (in_class && token != "]");
        previous = token;
        rest = after;
    }
    (strict != source).then_some(strict)
}

/// Why an expression has no engine.
enum Refusal {
    TooLarge,
    /// It is invalid, or needs backtracking.
    Unsupported,
}

/// Splits an expression such as `^(?=.*[0-9])(?=.*[a-z]).{8,}$` into parts that all match in linear time, if that is
/// possible. The parts share `bytes`.
fn compile(source: &str, bytes: usize) -> Option<Vec<Engine>> {
    let mut share = bytes;
    if let Some(parts) = jsonschema_regex::split_leading_lookaheads(source) {
        let mut left = bytes;
        match parts.iter().map(|part| Engine::new(part, &mut |it| linear(it, &mut left))).collect() {
            Ok(engines) => return Some(engines),
            Err(Refusal::TooLarge) => return None,
            // The backtracking engine applies its limit to each look-ahead separately.
            Err(Refusal::Unsupported) => share /= parts.len(),
        }
    }
    Some(vec![Engine::new(source, &mut |it| backtracking(it, share)).ok()?])
}

/// Subtracts the memory of the engine from `bytes_left`.
fn linear(expression: &str, bytes_left: &mut usize) -> Result<Engine, Refusal> {
    let config = meta::Config::new().nfa_size_limit(Some(*bytes_left));
    let regex = meta::Builder::new().configure(config).build(expression).map_err(|error| {
        if error.size_limit().is_some() { Refusal::TooLarge } else { Refusal::Unsupported }
    })?;
    *bytes_left = bytes_left.checked_sub(regex.memory_usage()).ok_or(Refusal::TooLarge)?;
    Ok(Engine::Linear(regex))
}

fn backtracking(expression: &str, bytes: usize) -> Result<Engine, Refusal> {
    let built =
        RegexBuilder::new(expression).delegate_size_limit(bytes).backtrack_limit(BACKTRACKS_MAX).build();
    built.map(Engine::Backtracking).map_err(|_| Refusal::Unsupported)
}

impl Engine {
    /// `build` receives the expression in Rust's syntax, unless it needs no automaton.
    fn new(source: &str, build: &mut dyn FnMut(&str) -> Result<Engine, Refusal>) -> Result<Engine, Refusal> {
        let translated = jsonschema_regex::to_rust_regex(source).map_err(|_| Refusal::Unsupported)?;
        match jsonschema_regex::search_form(source, &translated) {
            Some(Search::RepeatedClass(class)) => Ok(Engine::Repetition(class)),
            Some(Search::Collapsed(shorter)) => build(&shorter),
            None => build(&translated),
        }
    }
}

/// Matches expressions during a comparison of schemas, and compiles each of them once.
#[derive(Default)]
pub(super) struct Matcher<'a>(HashMap<&'a str, Option<Pattern>>);

impl<'a> Matcher<'a> {
    pub fn matches(&mut self, pattern: &'a str, text: &str, budget: &mut Budget) -> Result<bool, Exhausted> {
        let may_backtrack =
            ["(?=", "(?!", "(?<", "(?>", "\\k", "\\1", "\\2"].iter().any(|mark| pattern.contains(mark));
        let compiling = if self.0.contains_key(pattern) { 0 } else { 1000 };
        budget.spend(compiling + if may_backtrack { 500 } else { 1 } + (pattern.len() + text.len()) / 16)?;
        let compiled = self.0.entry(pattern).or_insert_with(|| Pattern::new(pattern, 1));
        compiled.as_ref().and_then(|compiled| compiled.matches(text)).ok_or(Exhausted::Steps)
    }
}
