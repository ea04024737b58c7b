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

use std::str::Chars;

use klamm_base::SortedSet;

use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, Hir, Look, Repetition};

use super::{Alphabet, COMPILED_BYTES_MAX, class};

/// Maximum number of repetitions in RE2.
const REPETITIONS_MAX: u32 = 1_000;
/// Maximum depth of groups, since they are compiled recursively. RE2 allows about 2,000.
const DEPTH_MAX: u32 = 100;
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

struct Parser<'a> {
    rest: Chars<'a>,
    flags: Flags,
    alphabet: Alphabet,
    /// Names of groups.
    names: SortedSet<&'a str>,
    depth: u32,
    /// Number of ranges that further classes may have.
    ranges_left: usize,
    /// The rest has no `:]`, so `[:` is text. Otherwise each `[:` would search the whole rest.
    has_no_names: bool,
}

/// The expression for a whole text; `None` if RE2 refuses it, or if its groups are nested too deeply.
pub fn parse_whole(expression: &str, alphabet: Alphabet) -> Option<Hir> {
    let (rest, flags, names) = (expression.chars(), Flags::default(), SortedSet::new());
    let (depth, ranges_left, has_no_names) = (0, RANGES_MAX, false);
    let mut parser = Parser { rest, flags, alphabet, names, depth, ranges_left, has_no_names };
    let parsed = parser.alternation()?;
    // A parenthesis that closes nothing ends the parser early.
    let is_complete = parser.rest.as_str().is_empty();
    is_complete.then(|| Hir::concat(vec![Hir::look(Look::Start), parsed, Hir::look(Look::End)]))
}

impl<'a> Parser<'a> {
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

    /// Parses up to the end of the group or of the expression.
    fn alternation(&mut self) -> Option<Hir> {
        let (mut branches, mut items) = (Vec::new(), Vec::new());
        let mut was_repetition = false;
        while let Some(next) = self.peek().filter(|next| *next != ')') {
            let repetition = self.repetition()?;
            if let Some(repetition) = &repetition {
                // A repetition cannot be repeated itself.
                let repeated = items.pop().filter(|_| !was_repetition)?;
                items.push(Hir::repetition(repetition.with(repeated)));
            } else if self.takes("|") {
                branches.push(Hir::concat(std::mem::take(&mut items)));
            } else if self.takes(r"\Q") {
                let text = self.until(r"\E").unwrap_or_else(|| {
                    let all = self.rest.as_str();
                    self.rest = "".chars();
                    all
                });
                for character in text.chars() {
                    items.push(self.literal(character.into())?);
                }
            } else {
                self.rest.next();
                items.extend(self.item(next)?);
            }
            // re2j also refuses a repetition of an opening brace that is text.
            was_repetition = repetition.is_some() || next == '{';
        }
        branches.push(Hir::concat(items));
        Some(Hir::alternation(branches))
    }

    /// Parses the item that begins with `first`. Flags are none.
    fn item(&mut self, first: char) -> Option<Option<Hir>> {
        let look = |of_text: Look, of_line: Look| {
            Hir::look(if self.flags.is_multi_line { of_line } else { of_text })
        };
        let item = match first {
            '^' => look(Look::Start, Look::StartLF),
            '$' => look(Look::End, Look::EndLF),
            '.' => {
                let mut class = class::any();
                if !self.flags.dot_matches_all {
                    class.difference(&class::range('\n'.into(), '\n'.into()));
                }
                self.class(class)?
            }
            '[' => {
                let class = self.brackets()?;
                self.class(class)?
            }
            '(' => return self.group(),
            '\\' => self.escape()?,
            other => self.literal(other.into())?,
        };
        Some(Some(item))
    }

    /// After a parenthesis: a group, or only flags for the rest of the present one.
    fn group(&mut self) -> Option<Option<Hir>> {
        let outer = self.flags;
        if self.takes("?P<") || self.takes("?<") {
            let name = self.until(">")?;
            let is_valid = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
            (is_valid && self.names.insert(name)).then_some(())?;
        } else if self.takes("?") && self.change_flags()? == ')' {
            return Some(None);
        }
        self.depth += 1;
        let inside = if self.depth <= DEPTH_MAX { self.alternation()? } else { return None };
        self.depth -= 1;
        self.flags = outer;
        self.takes(")").then_some(Some(inside))
    }

    /// Applies flags such as `i` or `s-i`; returns the character that ends them.
    fn change_flags(&mut self) -> Option<char> {
        let (mut is_on, mut has_flag) = (true, false);
        loop {
            let next = self.rest.next()?;
            match next {
                'i' => self.flags.ignores_case = is_on,
                'm' => self.flags.is_multi_line = is_on,
                's' => self.flags.dot_matches_all = is_on,
                // Prefers fewer repetitions, which makes no difference for a whole text.
                'U' => {}
                '-' if is_on => {
                    (is_on, has_flag) = (false, false);
                    continue;
                }
                ':' | ')' if is_on || has_flag => return Some(next),
                _ => return None,
            }
            has_flag = true;
        }
    }

    /// A repetition, if one is next. Braces with anything but numbers are text. `None` with numbers that are too large.
    fn repetition(&mut self) -> Option<Option<Repetition>> {
        let (min, max) = match self.peek() {
            Some('*') => (0, None),
            Some('+') => (1, None),
            Some('?') => (0, Some(1)),
            Some('{') => match counts(&self.rest.as_str()[1..]) {
                Some((min, max, rest)) => {
                    let is_valid = min <= REPETITIONS_MAX
                        && max.is_none_or(|max| (min..=REPETITIONS_MAX).contains(&max));
                    is_valid.then_some(())?;
                    // The last character is taken below.
                    let end = self.rest.as_str().len() - rest.len() - 1;
                    self.rest = self.rest.as_str()[end..].chars();
                    (min, max)
                }
                None => return Some(None),
            },
            _ => return Some(None),
        };
        self.rest.next();
        let greedy = !self.takes("?");
        Some(Some(Repetition { min, max, greedy, sub: Box::new(Hir::empty()) }))
    }

    /// After a backslash outside of brackets.
    fn escape(&mut self) -> Option<Hir> {
        if let Some(class) = self.escaped_class()? {
            return self.class(class);
        }
        let look = match self.peek()? {
            'A' => Look::Start,
            'z' => Look::End,
            'b' => Look::WordAscii,
            'B' => Look::WordAsciiNegate,
            _ => {
                let code = self.escaped_character()?;
                return self.literal(code);
            }
        };
        self.rest.next();
        Some(Hir::look(look))
    }

    /// After a backslash: `\d`, `\p{Greek}` and the like, if one is next.
    fn escaped_class(&mut self) -> Option<Option<ClassUnicode>> {
        let letter = match self.peek()? {
            letter @ ('d' | 'D' | 's' | 'S' | 'w' | 'W' | 'p' | 'P') => letter,
            _ => return Some(None),
        };
        self.rest.next();
        let is_negated = letter.is_ascii_uppercase();
        if !letter.eq_ignore_ascii_case(&'p') {
            let class = class::perl(letter.to_ascii_lowercase())?;
            return self.complete(class, is_negated).map(Some);
        }
        let mut single = [0; 4];
        let name = match self.rest.next()? {
            '{' => self.until("}")?,
            name => name.encode_utf8(&mut single),
        };
        let plain = name.strip_prefix('^').unwrap_or(name);
        self.complete(class::unicode(plain)?, is_negated != (plain != name)).map(Some)
    }

    /// After a backslash: the code of a character.
    fn escaped_character(&mut self) -> Option<u32> {
        let next = self.rest.next()?;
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

    /// After an opening bracket.
    fn brackets(&mut self) -> Option<ClassUnicode> {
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
        Some(all)
    }

    /// Inside of brackets: `[:alpha:]` or an escape such as `\d`, if one is next.
    fn bracketed_class(&mut self) -> Option<Option<ClassUnicode>> {
        if let Some(rest) = self.rest.as_str().strip_prefix("[:").filter(|_| !self.has_no_names) {
            match rest.split_once(":]") {
                Some((name, rest)) => {
                    self.rest = rest.chars();
                    let plain = name.strip_prefix('^').unwrap_or(name);
                    return self.complete(class::posix(plain)?, plain != name).map(Some);
                }
                None => self.has_no_names = true,
            }
        }
        let before = self.rest.clone();
        let class = if self.takes(r"\") { self.escaped_class()? } else { None };
        if class.is_none() {
            self.rest = before;
        }
        Some(class)
    }

    /// Inside of brackets: `a` or `a-z`.
    fn character_range(&mut self) -> Option<ClassUnicode> {
        let first = self.bracketed_character()?;
        let rest = self.rest.as_str();
        let last = match rest.starts_with('-') && !rest.starts_with("-]") {
            true => {
                self.rest.next();
                self.bracketed_character()?
            }
            false => first,
        };
        (first <= last).then(|| class::range(first, last))
    }

    fn bracketed_character(&mut self) -> Option<u32> {
        if self.takes(r"\") { self.escaped_character() } else { self.rest.next().map(u32::from) }
    }

    fn literal(&mut self, code: u32) -> Option<Hir> {
        match char::from_u32(code).filter(|_| !self.flags.ignores_case) {
            Some(character) => Some(Hir::literal(character.encode_utf8(&mut [0; 4]).as_bytes())),
            None => {
                let class = self.complete(class::range(code, code), false)?;
                self.class(class)
            }
        }
    }

    /// Adds the other cases of its characters to a class if case is ignored, and then negates it.
    fn complete(&mut self, mut class: ClassUnicode, is_negated: bool) -> Option<ClassUnicode> {
        self.spend(class.ranges().len())?;
        if self.flags.ignores_case {
            let characters: usize = class.ranges().iter().map(ClassUnicodeRange::len).sum();
            self.spend(characters / CASES_PER_RANGE)?;
            class.try_case_fold_simple().ok()?;
        }
        if is_negated {
            class.negate();
        }
        Some(class)
    }

    fn class(&mut self, mut class: ClassUnicode) -> Option<Hir> {
        if self.alphabet == Alphabet::Ascii {
            class.intersect(&class::range(0, 0x7F));
        }
        self.spend(class.ranges().len())?;
        Some(Hir::class(Class::Unicode(class)))
    }

    fn spend(&mut self, ranges: usize) -> Option<()> {
        self.ranges_left = self.ranges_left.checked_sub(ranges)?;
        Some(())
    }
}

/// The numbers in braces, and what follows the closing one; `None` if something else is there.
fn counts(text: &str) -> Option<(u32, Option<u32>, &str)> {
    let end = text.find(|c: char| !c.is_ascii_digit() && c != ',')?;
    let (inside, rest) = (&text[..end], text[end..].strip_prefix('}')?);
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
