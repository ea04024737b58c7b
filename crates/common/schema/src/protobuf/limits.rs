//! Limits that are checked before the parser sees a text. The parser is recursive, and it copies names and options.

use std::fmt;

use klamm_base::text::QuotedChar;

/// Maximum depth of brackets. protoc allows 31 levels of messages.
const DEPTH_MAX: usize = 48;
/// Maximum number of names, numbers and signs in a schema and its references. The parser needs about 200 bytes for each.
const TOKENS_MAX: usize = 500_000;
pub(super) const NAME_BYTES_MAX: usize = 1024;
const NAME_DOTS_MAX: usize = 48;
/// Maximum number of ranges in an `extensions` statement with options. The parser copies the options for each range.
const RANGES_WITH_OPTIONS_MAX: usize = 16;

/// Checks `text`, which follows other files with `tokens` tokens. Returns the number of tokens in all of them.
pub(super) fn check(text: &str, tokens: usize) -> Result<usize, String> {
    let mut scan = Scan { tokens, ..Scan::default() };
    let mut rest = text;
    while !rest.is_empty() {
        let length = scan
            .next(rest)
            .map_err(|cause| at_end_of(&text[..text.len() - rest.len()], &cause.to_string()))?;
        rest = &rest[length..];
    }
    Ok(scan.tokens)
}

pub(super) fn at_end_of(text: &str, cause: &str) -> String {
    let column = text.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    format!("line {}, column {column}: {cause}", text.matches('\n').count() + 1)
}

/// What is wrong at the position that a scan has reached.
enum ScanFault {
    InvalidCharacter(char),
    LongName,
    TooManyRanges,
    TooDeep,
    TooManyTokens,
    WrongBracket { expected: char, found: char },
    UnopenedBracket(char),
    UnendedComment,
    NestedComment,
    UnendedString,
}

impl fmt::Display for ScanFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ScanFault::InvalidCharacter(character) => {
                write!(f, "invalid character {}", QuotedChar(*character))
            }
            ScanFault::LongName => {
                write!(f, "a name has more than {NAME_BYTES_MAX} characters or {NAME_DOTS_MAX} dots")
            }
            ScanFault::TooManyRanges => {
                write!(f, "a statement with options has more than {RANGES_WITH_OPTIONS_MAX} ranges")
            }
            ScanFault::TooDeep => write!(f, "brackets are nested more than {DEPTH_MAX} levels deep"),
            ScanFault::TooManyTokens => {
                write!(f, "the schema and its references have more than {TOKENS_MAX} tokens")
            }
            ScanFault::WrongBracket { expected, found } => {
                write!(f, "expected '{expected}', but found '{found}'")
            }
            ScanFault::UnopenedBracket(sign) => write!(f, "'{sign}' closes no bracket"),
            ScanFault::UnendedComment => f.write_str("the comment does not end"),
            ScanFault::NestedComment => f.write_str("the comment contains '/*'"),
            ScanFault::UnendedString => f.write_str("the string does not end"),
        }
    }
}

#[derive(Default)]
struct Scan {
    tokens: usize,
    /// The brackets that close the open ones.
    closing: Vec<u8>,
    /// Bytes and dots in the words since the last sign. Parentheses, which are part of names of options, are no signs.
    name_bytes: usize,
    name_dots: usize,
    after_dot: bool,
    /// Commas since the last other sign.
    commas: usize,
}

impl Scan {
    /// Returns the length of the token, space or comment at the start of `rest`, which is not empty.
    fn next(&mut self, rest: &str) -> Result<usize, ScanFault> {
        let is_word = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_';
        match rest.as_bytes() {
            [b' ' | b'\t'..=b'\r' | b'(' | b')', ..] => Ok(1),
            [b'/', b'/', ..] | [b'#', ..] => Ok(rest.find('\n').unwrap_or(rest.len())),
            [b'/', b'*', ..] => comment_length(rest),
            [quote @ (b'"' | b'\''), ..] => self.sign(*quote).and_then(|()| string_length(rest.as_bytes())),
            [b'.', ..] => self.name_part(1, true),
            [first, ..] if is_word(first) => self.name_part(rest.bytes().take_while(is_word).count(), false),
            [sign, ..] if b"{}[]<>,;:=+-/".contains(sign) => self.sign(*sign).map(|()| 1),
            _ => Err(ScanFault::InvalidCharacter(rest.chars().next().unwrap_or_default())),
        }
    }

    fn name_part(&mut self, length: usize, is_dot: bool) -> Result<usize, ScanFault> {
        if !is_dot && !self.after_dot {
            self.count()?;
        }
        self.after_dot = is_dot;
        self.name_bytes += length;
        self.name_dots += usize::from(is_dot);
        if self.name_bytes > NAME_BYTES_MAX || self.name_dots > NAME_DOTS_MAX {
            return Err(ScanFault::LongName);
        }
        Ok(length)
    }

    fn sign(&mut self, sign: u8) -> Result<(), ScanFault> {
        if sign == b'[' && self.commas >= RANGES_WITH_OPTIONS_MAX {
            return Err(ScanFault::TooManyRanges);
        }
        self.commas = if sign == b',' { self.commas + 1 } else { 0 };
        self.name_bytes = 0;
        self.name_dots = 0;
        self.after_dot = false;
        match sign {
            b'{' => self.closing.push(b'}'),
            b'[' => self.closing.push(b']'),
            b'<' => self.closing.push(b'>'),
            b'}' | b']' | b'>' => self.close(sign)?,
            _ => {}
        }
        if self.closing.len() > DEPTH_MAX {
            return Err(ScanFault::TooDeep);
        }
        self.count()
    }

    fn close(&mut self, sign: u8) -> Result<(), ScanFault> {
        match self.closing.pop() {
            Some(expected) if expected == sign => Ok(()),
            Some(expected) => Err(ScanFault::WrongBracket { expected: expected.into(), found: sign.into() }),
            None => Err(ScanFault::UnopenedBracket(sign.into())),
        }
    }

    fn count(&mut self) -> Result<(), ScanFault> {
        self.tokens += 1;
        if self.tokens > TOKENS_MAX {
            return Err(ScanFault::TooManyTokens);
        }
        Ok(())
    }
}

fn comment_length(rest: &str) -> Result<usize, ScanFault> {
    let end = rest[2..].find("*/").ok_or(ScanFault::UnendedComment)? + 2;
    if rest[2..=end].contains("/*") {
        return Err(ScanFault::NestedComment);
    }
    Ok(end + 2)
}

fn string_length(rest: &[u8]) -> Result<usize, ScanFault> {
    let mut escaped = false;
    for (i, byte) in rest.iter().enumerate().skip(1).take_while(|(_, byte)| !matches!(byte, b'\n' | 0)) {
        if !escaped && *byte == rest[0] {
            return Ok(i + 1);
        }
        escaped = !escaped && *byte == b'\\';
    }
    Err(ScanFault::UnendedString)
}
