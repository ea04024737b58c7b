//! Checks the syntax of JSON with the rules of Kafka's `JsonDeserializer`, and lists where its values are.
//!
//! The list is flat and used again for each record, so parsing allocates nothing and needs no recursion. Beyond strict JSON,
//! numbers may have leading zeros, what follows the first value is ignored, and an empty text is valid.

use std::ops::Range;

use klamm_connect_api::{Decimal, Failure};

use super::options::DEPTH_MAX;
use super::strings::{has_whole_characters, plain_length, special, unescaped};

/// Jackson's maximum lengths.
const NUMBER_DIGITS_MAX: usize = 1000;
const NAME_BYTES_MAX: usize = 50_000;
const STRING_UNITS_MAX: usize = 20_000_000;
/// Maximum number of tokens for which memory is kept between records.
const KEPT_MAX: usize = 1 << 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The text is empty.
    Missing,
    Null,
    True,
    False,
    Integer,
    /// A number with a fraction or an exponent.
    Fraction,
    /// A string of ASCII without escapes.
    PlainString,
    String,
    Array,
    /// Its tokens are names and values in turn.
    Object,
    /// An object that the caller knows already. It has no tokens.
    Skipped,
}

#[derive(Clone, Copy)]
pub(super) struct Token {
    pub kind: Kind,
    /// The bytes of the value, with quotation marks and brackets.
    pub start: u32,
    pub end: u32,
    /// Number of the following tokens that are within this array or object.
    pub inner: u32,
}

#[derive(Default)]
pub(super) struct Tokens {
    list: Vec<Token>,
    /// The places of the arrays and objects that have not ended.
    open: Vec<usize>,
}

impl Tokens {
    /// Returns at least one token. An object at `skipped` is not checked.
    pub fn scan(&mut self, bytes: &[u8], skipped: Option<Range<usize>>) -> Result<&[Token], Failure> {
        self.list.clear();
        self.list.shrink_to(KEPT_MAX);
        self.open.clear();
        let mut scanner = Scanner { tokens: self, bytes, at: 0, skipped };
        let scanned =
            if u32::try_from(bytes.len()).is_ok() { scanner.text() } else { Err("less than 4 GiB") };
        let at = scanner.at;
        scanned.map_err(|expected| {
            Failure::bad_record(format!("invalid JSON at byte {at}: expected {expected}"))
        })?;
        Ok(&self.list)
    }
}

/// The error says what was expected.
type Scanned<T = ()> = Result<T, &'static str>;

struct Scanner<'a> {
    tokens: &'a mut Tokens,
    bytes: &'a [u8],
    at: usize,
    skipped: Option<Range<usize>>,
}

impl Scanner<'_> {
    fn text(&mut self) -> Scanned {
        if self.after_spaces().is_none() {
            self.push(Kind::Missing, self.at);
            return Ok(());
        }
        let mut is_first = self.value()?;
        while let Some(&place) = self.tokens.open.last() {
            let is_object = self.tokens.list[place].kind == Kind::Object;
            if self.takes(if is_object { b'}' } else { b']' }) {
                self.close(place);
                is_first = false;
                continue;
            }
            if !is_first && !self.takes(b',') {
                return Err("a comma or a closing bracket");
            }
            if is_object {
                self.name()?;
            }
            is_first = self.value()?;
        }
        self.end()
    }

    /// A number or a word must be separated from what follows.
    fn end(&self) -> Scanned {
        let is_separated = match (self.tokens.list[0].kind, &self.bytes[self.at..]) {
            (Kind::Integer | Kind::Fraction, [next, ..]) => matches!(next, b' ' | b'\t' | b'\n' | b'\r'),
            (Kind::Null | Kind::True | Kind::False, [next @ 0..0x80, ..]) => {
                !next.is_ascii_alphanumeric() && !matches!(next, b'_' | 0x7f)
            }
            (Kind::Null | Kind::True | Kind::False, rest @ [_, ..]) => special(rest)
                .and_then(|(code, _)| char::from_u32(code))
                .is_some_and(|next| !next.is_alphanumeric()),
            _ => true,
        };
        if is_separated { Ok(()) } else { Err("the end of the value") }
    }

    fn name(&mut self) -> Scanned {
        if self.after_spaces() != Some(b'"') {
            return Err("a name in quotation marks");
        }
        let start = self.at;
        let kind = self.string()?;
        if self.at - start > NAME_BYTES_MAX + 2 {
            return Err("a name of at most 50000 bytes");
        }
        if kind == Kind::String && !has_whole_characters(&self.bytes[start + 1..self.at - 1]) {
            return Err("a name without single surrogates");
        }
        self.push(kind, start);
        if self.takes(b':') { Ok(()) } else { Err("a colon") }
    }

    /// Returns whether an array or an object has begun.
    fn value(&mut self) -> Scanned<bool> {
        let first = self.after_spaces();
        let start = self.at;
        let kind = match first {
            Some(b'"') => self.string()?,
            Some(b'-' | b'0'..=b'9') => self.number()?,
            Some(b'n') => self.word(b"null", Kind::Null)?,
            Some(b't') => self.word(b"true", Kind::True)?,
            Some(b'f') => self.word(b"false", Kind::False)?,
            Some(b'[') => self.open(Kind::Array)?,
            Some(b'{') => self.open(Kind::Object)?,
            _ => return Err("a value"),
        };
        self.push(kind, start);
        Ok(matches!(kind, Kind::Array | Kind::Object))
    }

    fn open(&mut self, kind: Kind) -> Scanned<Kind> {
        if let Some(skipped) = self.skipped.as_ref().filter(|skipped| skipped.start == self.at) {
            self.at = skipped.end;
            return Ok(Kind::Skipped);
        }
        if self.tokens.open.len() == DEPTH_MAX {
            return Err("at most 1000 levels of arrays and objects");
        }
        self.tokens.open.push(self.tokens.list.len());
        self.at += 1;
        Ok(kind)
    }

    fn close(&mut self, place: usize) {
        let inner = self.tokens.list.len() - place - 1;
        let token = &mut self.tokens.list[place];
        token.end = self.at as u32;
        token.inner = inner as u32;
        self.tokens.open.pop();
    }

    fn word(&mut self, word: &[u8], kind: Kind) -> Scanned<Kind> {
        if !self.bytes[self.at..].starts_with(word) {
            return Err("a value");
        }
        self.at += word.len();
        Ok(kind)
    }

    fn string(&mut self) -> Scanned<Kind> {
        self.at += 1;
        let start = self.at;
        let mut kind = Kind::PlainString;
        loop {
            self.at += plain_length(&self.bytes[self.at..]);
            if self.bytes.get(self.at) == Some(&b'"') {
                break;
            }
            self.at += special(&self.bytes[self.at..])
                .ok_or("a character in UTF-8, an escape or the end of the string")?
                .1;
            kind = Kind::String;
        }
        let content = &self.bytes[start..self.at];
        if content.len() > STRING_UNITS_MAX && unescaped(content).encode_utf16().count() > STRING_UNITS_MAX {
            return Err("a string of at most 20000000 characters");
        }
        self.at += 1;
        Ok(kind)
    }

    fn number(&mut self) -> Scanned<Kind> {
        let start = self.at;
        self.takes_any(b"-");
        while matches!(self.bytes[self.at..], [b'0', b'0'..=b'9', ..]) {
            self.at += 1;
        }
        let whole = self.digits()?;
        let fraction = if self.takes_any(b".") { self.digits()? } else { 0 };
        let exponent = if self.takes_any(b"eE") { self.exponent(start)? } else { 0 };
        if whole + fraction + exponent > NUMBER_DIGITS_MAX {
            return Err("a number of at most 1000 digits");
        }
        Ok(if fraction + exponent == 0 { Kind::Integer } else { Kind::Fraction })
    }

    fn exponent(&mut self, start_of_number: usize) -> Scanned<usize> {
        self.takes_any(b"+-");
        let digits = self.digits()?;
        let decimal = || str::from_utf8(&self.bytes[start_of_number..self.at]).ok().and_then(Decimal::parse);
        if digits >= 10 && decimal().is_none() { Err("an exponent of 32 bits") } else { Ok(digits) }
    }

    fn digits(&mut self) -> Scanned<usize> {
        let count = self.bytes[self.at..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        self.at += count;
        if count > 0 { Ok(count) } else { Err("a digit") }
    }

    #[inline]
    fn push(&mut self, kind: Kind, start: usize) {
        self.tokens.list.push(Token { kind, start: start as u32, end: self.at as u32, inner: 0 });
    }

    #[inline]
    fn takes_any(&mut self, expected: &[u8]) -> bool {
        let is_next = self.bytes.get(self.at).is_some_and(|next| expected.iter().any(|byte| byte == next));
        self.at += usize::from(is_next);
        is_next
    }

    /// Skips spaces, and `expected` if it follows them.
    #[inline]
    fn takes(&mut self, expected: u8) -> bool {
        let is_next = self.after_spaces() == Some(expected);
        self.at += usize::from(is_next);
        is_next
    }

    #[inline]
    fn after_spaces(&mut self) -> Option<u8> {
        loop {
            match *self.bytes.get(self.at)? {
                b' ' | b'\t' | b'\n' | b'\r' => self.at += 1,
                other => return Some(other),
            }
        }
    }
}
