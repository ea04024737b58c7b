//! Parser for the syntax of RE2 with the flags that Kafka uses: `^` and `$` match at the ends of the text, and `.` matches no
//! line feed.
//!
//! ```text
//! alternation = sequence ('|' sequence)*
//! sequence    = (item repetition?)*
//! item        = character | '.' | '^' | '$' | escape | class | '(' alternation ')' | '(?flags:' alternation ')'
//!               | '(?P<name>' alternation ')' | '(?<name>' alternation ')'
//! repetition  = ('*' | '+' | '?' | '{2}' | '{2,}' | '{2,3}') '?'?
//! ```
//! `(?flags)` is no item: it changes the rest of its group, and a repetition after it belongs to the item before.

use std::collections::BTreeSet;
use std::str::Chars;

use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, Hir, Look, Repetition};

use super::{Alphabet, COMPILED_BYTES_MAX, SyntaxFault, class};

type Result<T> = std::result::Result<T, SyntaxFault>;

/// Maximum number of repetitions in RE2.
const REPETITIONS_MAX: u32 = 1_000;
/// Maximum depth of groups, since they are compiled recursively. RE2 allows about 2,000.
const DEPTH_MAX: usize = 100;
/// Maximum number of ranges in all classes. More would not fit into a compiled expression.
const RANGES_MAX: usize = COMPILED_BYTES_MAX / 8;
/// Number of characters whose other cases are found in the time that one range takes.
const CASES_PER_RANGE: usize = 16;

#[derive(Clone, Copy, Default)]
struct Flags {
    ignores_case: bool,
    is_multi_line: bool,
    dot_matches_all: bool,
}

/// The parsed part of a group, or of the whole expression.
#[derive(Default)]
struct Alternation {
    branches: Vec<Hir>,
    /// The items of the current branch.
    items: Vec<Hir>,
}

impl Alternation {
    fn end_branch(&mut self) {
        self.branches.push(Hir::concat(std::mem::take(&mut self.items)));
    }

    fn end(mut self) -> Hir {
        self.end_branch();
        Hir::alternation(self.branches)
    }
}

struct Parser<'a> {
    rest: Chars<'a>,
    flags: Flags,
    /// `None` if only the syntax is checked: classes are then not built, and no limits apply.
    alphabet: Option<Alphabet>,
    /// Names of groups.
    names: BTreeSet<&'a str>,
    /// Number of ranges that further classes may have.
    ranges_left: usize,
    /// The rest has no `:]`, so `[:` is text. Otherwise each `[:` would search the whole rest.
    has_no_names: bool,
}

/// Parses an expression that must match a whole text.
pub fn parse_whole(expression: &str, alphabet: Alphabet) -> Result<Hir> {
    let parsed = Parser::new(expression, Some(alphabet)).expression()?;
    Ok(Hir::concat(vec![Hir::look(Look::Start), parsed, Hir::look(Look::End)]))
}

/// Checks whether re2j accepts an expression, whatever its size.
///
/// # Errors
/// The first error that re2j finds.
pub fn check_syntax(expression: &str) -> Result<()> {
    Parser::new(expression, None).expression().map(drop)
}

impl<'a> Parser<'a> {
    fn new(expression: &'a str, alphabet: Option<Alphabet>) -> Parser<'a> {
        let rest = expression.chars();
        let flags = Flags::default();
        let names = BTreeSet::new();
        Parser { rest, flags, alphabet, names, ranges_left: RANGES_MAX, has_no_names: false }
    }

    fn peek(&self) -> Option<char> {
        self.rest.clone().next()
    }

    fn takes(&mut self, text: &str) -> bool {
        let rest = self.rest.as_str().strip_prefix(text);
        if let Some(rest) = rest {
            self.rest = rest.chars();
        }
        rest.is_some()
    }

    /// Takes the text up to `end`, and `end` itself; `None` without it.
    fn until(&mut self, end: &str) -> Option<&'a str> {
        let (text, rest) = self.rest.as_str().split_once(end)?;
        self.rest = rest.chars();
        Some(text)
    }

    fn expression(&mut self) -> Result<Hir> {
        // The groups around the current one, each with the flags that apply after the inner group.
        let mut enclosing: Vec<(Alternation, Flags)> = Vec::new();
        let mut current = Alternation::default();
        let mut was_repetition = false;
        while let Some(next) = self.peek() {
            let repetition = self.repetition()?;
            let flags = self.flags;
            if let Some(repetition) = &repetition {
                require(!was_repetition, SyntaxFault::RepeatOp)?;
                let repeated = current.items.pop().ok_or(SyntaxFault::MissingRepeatArgument)?;
                current.items.push(Hir::repetition(repetition.with(repeated)));
            } else if self.takes("|") {
                current.end_branch();
            } else if self.takes("(") {
                if self.opens_group()? {
                    require(enclosing.len() < DEPTH_MAX || self.alphabet.is_none(), SyntaxFault::TooLarge)?;
                    enclosing.push((std::mem::take(&mut current), flags));
                }
            } else if self.takes(")") {
                let group = current.end();
                (current, self.flags) = enclosing.pop().ok_or(SyntaxFault::Internal)?;
                current.items.push(group);
            } else if self.takes(r"\Q") {
                let text = self.until(r"\E");
                for character in
                    text.map_or_else(|| std::mem::replace(&mut self.rest, "".chars()), str::chars)
                {
                    current.items.push(self.literal(character.into())?);
                }
            } else {
                self.rest.next();
                current.items.push(self.item(next)?);
            }
            // re2j also refuses a repetition of an opening brace that is text.
            was_repetition = repetition.is_some() || next == '{';
        }
        require(enclosing.is_empty(), SyntaxFault::MissingParen)?;
        Ok(current.end())
    }

    /// Parses the item that begins with `first`, unless it is a group.
    fn item(&mut self, first: char) -> Result<Hir> {
        let look = |of_text: Look, of_line: Look| {
            Ok(Hir::look(if self.flags.is_multi_line { of_line } else { of_text }))
        };
        match first {
            '^' => look(Look::Start, Look::StartLF),
            '$' => look(Look::End, Look::EndLF),
            '.' => {
                let mut class = class::any();
                if !self.flags.dot_matches_all {
                    class.difference(&class::range('\n'.into(), '\n'.into()));
                }
                self.class(class)
            }
            '[' => {
                let class = self.brackets()?;
                self.class(class)
            }
            '\\' => self.escape(),
            other => self.literal(other.into()),
        }
    }

    /// Parses the name or the flags after `(`. Returns false for `(?flags)`, which changes the current group.
    fn opens_group(&mut self) -> Result<bool> {
        if self.takes("?P<") || self.takes("?<") {
            let name = self.until(">").unwrap_or_default();
            let is_valid = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
            require(is_valid, SyntaxFault::NamedCapture)?;
            require(self.names.insert(name), SyntaxFault::DuplicateName)?;
            return Ok(true);
        }
        Ok(!self.takes("?") || self.change_flags().ok_or(SyntaxFault::PerlOp)? == ':')
    }

    /// Applies flags such as `i` or `s-i`; returns the character that ends them.
    fn change_flags(&mut self) -> Option<char> {
        let mut is_on = true;
        let mut has_flag = false;
        loop {
            let next = self.rest.next()?;
            match next {
                'i' => self.flags.ignores_case = is_on,
                'm' => self.flags.is_multi_line = is_on,
                's' => self.flags.dot_matches_all = is_on,
                // Prefers fewer repetitions, which makes no difference for a whole text.
                'U' => {}
                '-' if is_on => {
                    is_on = false;
                    has_flag = false;
                    continue;
                }
                ':' | ')' if is_on || has_flag => return Some(next),
                _ => return None,
            }
            has_flag = true;
        }
    }

    /// Parses a repetition, if one is next. Braces with anything but numbers are text.
    fn repetition(&mut self) -> Result<Option<Repetition>> {
        let text = self.rest.as_str();
        let found = match self.peek() {
            Some('*') => Some((0, None, &text[1..])),
            Some('+') => Some((1, None, &text[1..])),
            Some('?') => Some((0, Some(1), &text[1..])),
            Some('{') => counts(&text[1..]),
            _ => None,
        };
        let Some((min, max, rest)) = found else { return Ok(None) };
        require((min..=REPETITIONS_MAX).contains(&max.unwrap_or(min)), SyntaxFault::RepeatSize)?;
        self.rest = rest.chars();
        let greedy = !self.takes("?");
        Ok(Some(Repetition { min, max, greedy, sub: Box::new(Hir::empty()) }))
    }

    /// Parses what follows a backslash outside of brackets.
    fn escape(&mut self) -> Result<Hir> {
        if let Some(class) = self.escaped_class()? {
            return self.class(class);
        }
        let look = match self.peek() {
            Some('A') => Look::Start,
            Some('z') => Look::End,
            Some('b') => Look::WordAscii,
            Some('B') => Look::WordAsciiNegate,
            _ => {
                let code = self.escaped_character()?;
                return self.literal(code);
            }
        };
        self.rest.next();
        Ok(Hir::look(look))
    }

    /// Parses the rest of a class such as `\d` or `\p{Greek}`, if one follows the backslash.
    fn escaped_class(&mut self) -> Result<Option<ClassUnicode>> {
        let Some(letter @ ('d' | 'D' | 's' | 'S' | 'w' | 'W' | 'p' | 'P')) = self.peek() else {
            return Ok(None);
        };
        self.rest.next();
        let is_negated = letter.is_ascii_uppercase();
        if let Some(class) = class::perl(letter.to_ascii_lowercase()) {
            return self.complete(class, is_negated).map(Some);
        }
        let mut single = [0; 4];
        let name = match self.rest.next().ok_or(SyntaxFault::CharRange)? {
            '{' => self.until("}").ok_or(SyntaxFault::CharRange)?,
            name => name.encode_utf8(&mut single),
        };
        let plain = name.strip_prefix('^').unwrap_or(name);
        let class = class::unicode(plain).ok_or(SyntaxFault::CharRange)?;
        self.complete(class, is_negated != (plain != name)).map(Some)
    }

    /// Parses the character after a backslash, and returns its code.
    fn escaped_character(&mut self) -> Result<u32> {
        let first = self.rest.next().ok_or(SyntaxFault::TrailingBackslash)?;
        self.escaped_code(first).ok_or(SyntaxFault::Escape)
    }

    fn escaped_code(&mut self, next: char) -> Option<u32> {
        let code = match next {
            'a' => 0x07,
            'f' => 0x0C,
            'n' => 0x0A,
            'r' => 0x0D,
            't' => 0x09,
            'v' => 0x0B,
            'x' if self.takes("{") => {
                let digits =
                    self.until("}").filter(|digits| digits.chars().all(|c| c.is_ascii_hexdigit()))?;
                u32::from_str_radix(digits, 16).ok().filter(|code| *code <= char::MAX.into())?
            }
            'x' => {
                let digits = [self.rest.next()?.to_digit(16)?, self.rest.next()?.to_digit(16)?];
                16 * digits[0] + digits[1]
            }
            // A single digit would be a reference to a group.
            '1'..='7' if !self.peek().is_some_and(|next| next.is_digit(8)) => return None,
            '0'..='7' => {
                let mut code = next.to_digit(8)?;
                for _ in 0..2 {
                    let Some(digit) = self.peek().and_then(|next| next.to_digit(8)) else { break };
                    self.rest.next();
                    code = 8 * code + digit;
                }
                code
            }
            _ if next.is_ascii_alphanumeric() => return None,
            other => other.into(),
        };
        Some(code)
    }

    /// Parses a class after its opening bracket.
    fn brackets(&mut self) -> Result<ClassUnicode> {
        let is_negated = self.takes("^");
        let mut characters: Vec<ClassUnicodeRange> = Vec::new();
        let mut classes: Vec<ClassUnicodeRange> = Vec::new();
        // A closing bracket is text if it is the first character.
        let mut is_first = true;
        while is_first || !self.takes("]") {
            is_first = false;
            match self.bracketed_class()? {
                Some(class) => classes.extend(class.ranges()),
                None => characters.extend(self.character_range()?.ranges()),
            }
        }
        let mut all = self.complete(ClassUnicode::new(characters), false)?;
        all.union(&ClassUnicode::new(classes));
        if is_negated {
            all.negate();
        }
        Ok(all)
    }

    /// Parses `[:alpha:]` or an escape such as `\d` inside of brackets, if one is next.
    fn bracketed_class(&mut self) -> Result<Option<ClassUnicode>> {
        if let Some(rest) = self.rest.as_str().strip_prefix("[:").filter(|_| !self.has_no_names) {
            match rest.split_once(":]") {
                Some((name, rest)) => {
                    self.rest = rest.chars();
                    let plain = name.strip_prefix('^').unwrap_or(name);
                    let class = class::posix(plain).ok_or(SyntaxFault::CharRange)?;
                    return self.complete(class, plain != name).map(Some);
                }
                None => self.has_no_names = true,
            }
        }
        let before = self.rest.clone();
        let class = if self.takes(r"\") { self.escaped_class()? } else { None };
        if class.is_none() {
            self.rest = before;
        }
        Ok(class)
    }

    /// Parses `a` or `a-z` inside of brackets.
    fn character_range(&mut self) -> Result<ClassUnicode> {
        let first = self.bracketed_character()?;
        let is_range = !self.rest.as_str().starts_with("-]") && self.takes("-");
        let last = if is_range { self.bracketed_character()? } else { first };
        require(first <= last, SyntaxFault::CharRange)?;
        Ok(class::range(first, last))
    }

    fn bracketed_character(&mut self) -> Result<u32> {
        match self.rest.next().ok_or(SyntaxFault::MissingBracket)? {
            '\\' => self.escaped_character(),
            other => Ok(other.into()),
        }
    }

    fn literal(&mut self, code: u32) -> Result<Hir> {
        match char::from_u32(code).filter(|_| !self.flags.ignores_case) {
            Some(character) => Ok(Hir::literal(character.encode_utf8(&mut [0; 4]).as_bytes())),
            None => {
                let class = self.complete(class::range(code, code), false)?;
                self.class(class)
            }
        }
    }

    /// Adds the other cases of its characters to a class if case is ignored, and then negates it.
    fn complete(&mut self, mut class: ClassUnicode, is_negated: bool) -> Result<ClassUnicode> {
        if self.alphabet.is_none() {
            return Ok(ClassUnicode::empty());
        }
        self.spend(class.ranges().len())?;
        if self.flags.ignores_case {
            let characters: usize = class.ranges().iter().map(ClassUnicodeRange::len).sum();
            self.spend(characters / CASES_PER_RANGE)?;
            class.try_case_fold_simple().map_err(|_| SyntaxFault::Internal)?;
        }
        if is_negated {
            class.negate();
        }
        Ok(class)
    }

    fn class(&mut self, mut class: ClassUnicode) -> Result<Hir> {
        match self.alphabet {
            None => return Ok(Hir::empty()),
            Some(Alphabet::Ascii) => class.intersect(&class::range(0, 0x7F)),
            Some(Alphabet::Unicode) => {}
        }
        self.spend(class.ranges().len())?;
        Ok(Hir::class(Class::Unicode(class)))
    }

    fn spend(&mut self, ranges: usize) -> Result<()> {
        self.ranges_left = self.ranges_left.checked_sub(ranges).ok_or(SyntaxFault::TooLarge)?;
        Ok(())
    }
}

fn require(holds: bool, fault: SyntaxFault) -> Result<()> {
    if holds { Ok(()) } else { Err(fault) }
}

/// The numbers in braces, and what follows the closing one; `None` if something else is there.
fn counts(text: &str) -> Option<(u32, Option<u32>, &str)> {
    let end = text.find(|c: char| !c.is_ascii_digit() && c != ',')?;
    let inside = &text[..end];
    let rest = text[end..].strip_prefix('}')?;
    let number = |digits: &str| {
        let is_number = !digits.is_empty() && !digits.contains(',');
        let has_leading_zero = digits.len() > 1 && digits.starts_with('0');
        (is_number && !has_leading_zero).then(|| digits.parse().unwrap_or(u32::MAX))
    };
    let (min, max) = match inside.split_once(',') {
        None => (number(inside)?, Some(number(inside)?)),
        Some((min, "")) => (number(min)?, None),
        Some((min, max)) => (number(min)?, Some(number(max)?)),
    };
    Some((min, max, rest))
}
