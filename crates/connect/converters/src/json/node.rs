//! One value of a scanned JSON text, with the conversions of Jackson's `JsonNode`.

use std::borrow::Cow;
use std::collections::HashMap;
use std::iter::from_fn;

use klamm_connect_api::Decimal;

use super::strings::unescaped;
use super::tokens::{Kind, Token};

#[derive(Clone, Copy)]
pub(super) struct Node<'a> {
    /// The whole text.
    pub bytes: &'a [u8],
    /// The first one is that of this value.
    pub tokens: &'a [Token],
}

impl<'a> Node<'a> {
    pub fn kind(self) -> Kind {
        self.tokens[0].kind
    }

    pub fn is_number(self) -> bool {
        matches!(self.kind(), Kind::Integer | Kind::Fraction)
    }

    /// For messages.
    pub fn description(self) -> &'static str {
        match self.kind() {
            Kind::Missing => "an empty text",
            Kind::Null => "null",
            Kind::True | Kind::False => "a boolean",
            Kind::Integer | Kind::Fraction => "a number",
            Kind::PlainString | Kind::String => "a string",
            Kind::Array => "an array",
            Kind::Object | Kind::Skipped => "an object",
        }
    }

    /// The value as it is written.
    pub fn source(self) -> &'a [u8] {
        &self.bytes[self.tokens[0].start as usize..self.tokens[0].end as usize]
    }

    /// `None` if it is not a string.
    pub fn text(self) -> Option<Cow<'a, str>> {
        match (self.kind(), self.source()) {
            (Kind::PlainString, [_, content @ .., _]) => str::from_utf8(content).ok().map(Cow::Borrowed),
            (Kind::String, [_, content @ .., _]) => Some(unescaped(content)),
            _ => None,
        }
    }

    /// Whether it is this string.
    pub fn is(self, text: &str) -> bool {
        match (self.kind(), self.source()) {
            (Kind::PlainString, [_, content @ .., _]) => content == text.as_bytes(),
            _ => self.text().is_some_and(|own| own == text),
        }
    }

    /// The lowest 64 bits of the part before the point; 0 if it is not a number.
    pub fn wrapping_i64(self) -> i64 {
        let add = |low: i64, digit: &u8| low.wrapping_mul(10).wrapping_add((digit - b'0').into());
        match (self.kind(), self.source()) {
            (Kind::Integer, [b'-', digits @ ..]) => digits.iter().fold(0, add).wrapping_neg(),
            (Kind::Integer, digits) => digits.iter().fold(0, add),
            _ => self.decimal().map_or(0, |number| number.wrapping_i64()),
        }
    }

    pub fn decimal(self) -> Option<Decimal> {
        Decimal::parse(self.number()?)
    }

    /// The text of a number; `None` for other values.
    pub fn number(self) -> Option<&'a str> {
        self.is_number().then(|| str::from_utf8(self.source()).ok())?
    }

    /// The text from which to parse a floating-point number. Java reads a decimal first, whose zero has no sign.
    pub fn floating(self) -> &'a str {
        let is_zero =
            |text: &str| !text.bytes().take_while(|it| !matches!(it, b'e' | b'E')).any(|it| it > b'0');
        self.number().filter(|text| !is_zero(text)).unwrap_or("0")
    }

    /// The elements of an array, or the names and values of an object in turn.
    pub fn children(self) -> impl Iterator<Item = Node<'a>> {
        let mut rest = &self.tokens[1..=self.tokens[0].inner as usize];
        from_fn(move || {
            Some(Node { bytes: self.bytes, tokens: rest.split_off(..=rest.first()?.inner as usize)? })
        })
    }

    /// The names and values of an object, with repetitions. Other values have none.
    pub fn members(self) -> impl Iterator<Item = (Node<'a>, Node<'a>)> {
        let mut children = self.children().take_while(move |_| self.kind() == Kind::Object);
        from_fn(move || children.next().zip(children.next()))
    }

    /// A repeated name keeps its first place and its last value.
    pub fn unique_members(self) -> Vec<(Cow<'a, str>, Node<'a>)> {
        let mut members = Vec::<(Cow<'a, str>, Node<'a>)>::new();
        let mut places = HashMap::new();
        for (name, value) in self.members() {
            let name = name.text().unwrap_or_default();
            match *places.entry(name.clone()).or_insert(members.len()) {
                place if place < members.len() => members[place].1 = value,
                _ => members.push((name, value)),
            }
        }
        members
    }

    /// The last value with this name.
    pub fn get(self, name: &str) -> Option<Node<'a>> {
        self.members().filter(|(own, _)| own.is(name)).last().map(|(_, value)| value)
    }
}
