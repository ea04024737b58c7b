//! Values from the text of a header (Kafka: `Values.parseString`).
//!
//! A text is a string unless it begins with another value. What follows that value is dropped, so `1,2` is the number 1.

use klamm_connect_api::{SchemaAndValue, Value};
use klamm_java::java_trim;

use super::guess::{Elements, Schemas};
use super::scalars::{digit, number, temporal};
use super::tokens::Tokens;

/// Maximum number of arrays and maps around a value.
const DEPTH_MAX: usize = 100;

/// `None` if the text is nested too deeply.
pub(super) fn parse(text: &str, schemas: &Schemas) -> Option<SchemaAndValue> {
    let mut parser = Parser { tokens: Tokens(text), schemas, depth: 0 };
    let parsed = parser.value();
    (parser.depth <= DEPTH_MAX).then(|| parsed.unwrap_or_else(|| schemas.scalar(as_string(text).into())))
}

/// If spaces precede an invalid array or map, Java keeps only the spaces.
fn as_string(text: &str) -> &str {
    let rest = text.trim_start_matches(|character| character <= ' ');
    if rest.len() < text.len() && rest.starts_with(['[', '{']) {
        &text[..text.len() - rest.len()]
    } else {
        text
    }
}

/// Its functions return `None` if the text is not what they read.
struct Parser<'a> {
    tokens: Tokens<'a>,
    schemas: &'a Schemas,
    /// Number of open arrays and maps. It stays as it is after a failure.
    depth: usize,
}

impl Parser<'_> {
    fn value(&mut self) -> Option<SchemaAndValue> {
        if self.depth > 0 && self.tokens.takes("\"") {
            return Some(self.quoted());
        }
        if let Some(value) = self.word() {
            return Some(value);
        }
        let is_array = self.tokens.takes("[");
        if !is_array && !self.tokens.takes("{") {
            return self.scalar();
        }
        self.depth += 1;
        let value = match is_array {
            _ if self.depth > DEPTH_MAX => None,
            true => self.array(),
            false => self.map(),
        }?;
        self.depth -= 1;
        Some(value)
    }

    fn word(&mut self) -> Option<SchemaAndValue> {
        let mut after = self.tokens;
        let value = match java_trim(after.take()) {
            _ if self.depth == 0 && !after.is_empty() => return None,
            "null" => SchemaAndValue::NULL,
            word @ ("true" | "false") => self.schemas.scalar(Value::Boolean(word == "true")),
            _ => return None,
        };
        self.tokens = after;
        Some(value)
    }

    fn scalar(&mut self) -> Option<SchemaAndValue> {
        let token = java_trim(self.tokens.take());
        let first = token.chars().next()?;
        if digit(first).is_some()
            && let Some(time) = self.temporal(token)
        {
            return Some(time);
        }
        let is_number = digit(first).is_some() || matches!(first, '+' | '-');
        Some(self.schemas.scalar(is_number.then(|| number(token))??))
    }

    /// A time has two colons, so it consists of five tokens.
    fn temporal(&mut self, first: &str) -> Option<SchemaAndValue> {
        let mut after = self.tokens;
        if (0..4).all(|_| !after.take().is_empty()) {
            let rest = &self.tokens.0[..self.tokens.0.len() - after.0.len()];
            if let Some((logical, millis)) = temporal(&[first, rest].concat()) {
                self.tokens = after;
                return Some(self.schemas.temporal(logical, millis));
            }
        }
        temporal(first).map(|(logical, millis)| self.schemas.temporal(logical, millis))
    }

    /// Backslashes stay in the string.
    fn quoted(&mut self) -> SchemaAndValue {
        let mut content = String::new();
        while !self.tokens.is_empty() && !self.tokens.takes("\"") {
            content.push_str(self.tokens.take());
        }
        match temporal(&content) {
            Some((logical, millis)) => self.schemas.temporal(logical, millis),
            None => self.schemas.scalar(content.into()),
        }
    }

    fn array(&mut self) -> Option<SchemaAndValue> {
        let mut elements = Elements::default();
        while !self.tokens.takes("]") {
            elements.push(self.value()?);
            if self.tokens.takes("]") {
                break;
            }
            self.tokens.takes(",").then_some(())?;
        }
        elements.into_array()
    }

    /// Commas between the entries are optional.
    fn map(&mut self) -> Option<SchemaAndValue> {
        let mut keys = Elements::default();
        let mut values = Elements::default();
        while !self.tokens.takes("}") {
            keys.push(self.value().filter(|key| !key.value.is_null())?);
            self.tokens.takes(":").then_some(())?;
            values.push(self.value()?);
            self.tokens.takes(",");
        }
        keys.into_map(values)
    }
}
