//! Reads JSON text, strictly or as people write it.

use std::collections::HashMap;

use klamm_base::text::QuotedChar;

use super::value::Document;
use crate::fault::SchemaFault;

/// Maximum depth of JSON texts, of Avro values and of comparisons. It fits into a stack of 2 MiB.
pub(crate) const DEPTH_MAX: usize = 200;

impl Document {
    /// Parses strict JSON. A repeated key keeps its first position and its last value.
    pub fn parse(text: &str) -> Result<Document, SchemaFault> {
        Reader { text, at: 0, relaxed: false }.whole()
    }

    /// Parses JSON that may have a byte-order mark, comments as in Java, and trailing commas.
    pub fn parse_relaxed(text: &str) -> Result<Document, SchemaFault> {
        Reader { text: text.strip_prefix('\u{feff}').unwrap_or(text), at: 0, relaxed: true }.whole()
    }
}

struct Reader<'a> {
    text: &'a str,
    /// The position in `text`, always at the boundary of a character.
    at: usize,
    relaxed: bool,
}

impl<'a> Reader<'a> {
    fn whole(mut self) -> Result<Document, SchemaFault> {
        let value = self.value(0)?;
        self.skip_space();
        if self.rest().is_empty() { Ok(value) } else { Err(self.expected("the end of the text")) }
    }

    fn rest(&self) -> &'a str {
        &self.text[self.at..]
    }

    fn skip_space(&mut self) {
        loop {
            let rest = self.rest().trim_start_matches([' ', '\t', '\r', '\n']);
            self.at = self.text.len() - rest.len();
            self.at += match rest.as_bytes() {
                [b'/', b'/', ..] if self.relaxed => rest.find(['\n', '\r']).unwrap_or(rest.len()),
                [b'/', b'*', ..]
                    if self.relaxed
                        && let Some(length) = rest[2..].find("*/") =>
                {
                    length + 4
                }
                _ => return,
            };
        }
    }

    fn take(&mut self, token: &str) -> bool {
        let found = self.rest().starts_with(token);
        self.at += if found { token.len() } else { 0 };
        found
    }

    fn value(&mut self, depth: usize) -> Result<Document, SchemaFault> {
        self.skip_space();
        match self.rest().bytes().next() {
            Some(b'[' | b'{') if depth == DEPTH_MAX => {
                Err(self.fault(&format!("it is nested more than {DEPTH_MAX} levels deep")))
            }
            Some(b'[') => self.list("]", |reader| reader.value(depth + 1)).map(Document::Array),
            Some(b'{') => self.list("}", |reader| reader.member(depth + 1)).map(unique),
            Some(b'"') => self.string().map(Document::String),
            Some(b'-' | b'0'..=b'9') => self.number(),
            _ if self.take("null") => Ok(Document::Null),
            _ if self.take("true") => Ok(Document::Bool(true)),
            _ if self.take("false") => Ok(Document::Bool(false)),
            _ => Err(self.expected("a value")),
        }
    }

    fn list<T>(
        &mut self,
        end: &str,
        element: impl Fn(&mut Self) -> Result<T, SchemaFault>,
    ) -> Result<Vec<T>, SchemaFault> {
        self.at += 1;
        let mut elements = Vec::new();
        loop {
            self.skip_space();
            if (elements.is_empty() || self.relaxed) && self.take(end) {
                return Ok(elements);
            }
            elements.push(element(self)?);
            self.skip_space();
            if self.take(end) {
                return Ok(elements);
            }
            if !self.take(",") {
                return Err(self.expected(&format!("',' or '{end}'")));
            }
        }
    }

    fn member(&mut self, depth: usize) -> Result<(String, Document), SchemaFault> {
        if !self.rest().starts_with('"') {
            return Err(self.expected("a key in double quotes"));
        }
        let key = self.string()?;
        self.skip_space();
        if self.take(":") { Ok((key, self.value(depth)?)) } else { Err(self.expected("':'")) }
    }

    fn string(&mut self) -> Result<String, SchemaFault> {
        let rest = self.rest();
        let mut escaped = false;
        let last = rest.bytes().skip(1).position(|byte| {
            let is_end = byte == b'"' && !escaped;
            escaped = byte == b'\\' && !escaped;
            is_end
        });
        let quoted = &rest[..last.ok_or_else(|| self.fault("the string has no end"))? + 2];
        let text = serde_json::from_str(quoted)
            .map_err(|_| self.fault("the string contains a control character or an invalid escape"))?;
        self.at += quoted.len();
        Ok(text)
    }

    fn number(&mut self) -> Result<Document, SchemaFault> {
        let start = self.at;
        self.take("-");
        if !self.take("0") {
            self.digits()?;
        }
        if self.take(".") {
            self.digits()?;
        }
        if self.take("e") || self.take("E") {
            let _ = self.take("+") || self.take("-");
            self.digits()?;
        }
        Ok(Document::Number(self.text[start..self.at].into()))
    }

    fn digits(&mut self) -> Result<(), SchemaFault> {
        let count = self.rest().bytes().take_while(u8::is_ascii_digit).count();
        self.at += count;
        if count == 0 { Err(self.expected("a digit")) } else { Ok(()) }
    }

    fn expected(&self, what: &str) -> SchemaFault {
        match self.rest().chars().next() {
            Some(found) => self.fault(&format!("expected {what}, found {}", QuotedChar(found))),
            None => self.fault(&format!("expected {what}, found the end of the text")),
        }
    }

    fn fault(&self, cause: &str) -> SchemaFault {
        let before = &self.text[..self.at];
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|&character| character != '\n').count() + 1;
        SchemaFault(format!("invalid JSON at line {line}, column {column}: {cause}"))
    }
}

fn unique(members: Vec<(String, Document)>) -> Document {
    let mut positions: HashMap<&str, usize> = HashMap::with_capacity(members.len());
    let mut position_of = |key| {
        let next = positions.len();
        *positions.entry(key).or_insert(next)
    };
    let places: Vec<usize> = members.iter().map(|(key, _)| position_of(key.as_str())).collect();
    let mut kept = Vec::with_capacity(members.len());
    for (member, place) in members.into_iter().zip(places) {
        match kept.get_mut(place) {
            Some(earlier) => *earlier = member,
            None => kept.push(member),
        }
    }
    Document::Object(kept)
}
