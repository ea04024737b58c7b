//! Values from the text of a header (Kafka: `Values.parseString`).
//!
//! A text is a string unless it begins with another value. What follows that value is dropped, so `1,2` is
//! the number 1.

use klamm_connect_api::{SchemaAndValue, Value};
use klamm_java::java_trim;

use super::guess::{Elements, Schemas};
use super::scalars::{digit, number, temporal};
use super::tokens::Tokens;

/// Maximum number of arrays and maps around a value.
const DEPTH_MAX: usize = 100;

/// Returns `None` if the text is nested too deeply.
pub(super) fn parse(text: &str, schemas: &Schemas) -> Option<SchemaAndValue> {
    let mut parser = Parser { tokens: Tokens(text), schemas, depth: 0 };
    let parsed = parser.value();
    if parser.depth > DEPTH_MAX {
        return None;
    }
    Some(parsed.unwrap_or_else(|| schemas.scalar(as_string(text).into())))
}

/// Returns the string for a text that is no other value. That is the whole text, with one exception: if
/// spaces precede an invalid array or map, Java keeps only the spaces.
fn as_string(text: &str) -> &str {
    let rest = text.trim_start_matches(|character| character <= ' ');
    let spaces = &text[..text.len() - rest.len()];
    if !spaces.is_empty() && rest.starts_with(['[', '{']) { spaces } else { text }
}

/// A recursive descent parser. Each method returns `None` if the text does not continue with its kind of
/// value.
struct Parser<'a> {
    tokens: Tokens<'a>,
    schemas: &'a Schemas,
    /// Number of open arrays and maps. A failure leaves it as it is, so that `parse` can tell whether the
    /// text was too deep.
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
        if self.depth > DEPTH_MAX {
            return None;
        }
        let value = if is_array { self.array()? } else { self.map()? };
        self.depth -= 1;
        Some(value)
    }

    /// Reads `null`, `true` or `false`. Outside arrays and maps, the word must be the whole text.
    fn word(&mut self) -> Option<SchemaAndValue> {
        let mut after = self.tokens;
        let token = java_trim(after.take());
        if self.depth == 0 && !after.is_empty() {
            return None;
        }
        let value = match token {
            "null" => SchemaAndValue::NULL,
            word @ ("true" | "false") => self.schemas.scalar(Value::Boolean(word == "true")),
            _ => return None,
        };
        self.tokens = after;
        Some(value)
    }

    /// Reads a date, a time, a timestamp or a number.
    fn scalar(&mut self) -> Option<SchemaAndValue> {
        let token = java_trim(self.tokens.take());
        let first = token.chars().next()?;
        let begins_with_digit = digit(first).is_some();
        if begins_with_digit && let Some(time) = self.temporal(token) {
            return Some(time);
        }
        if !begins_with_digit && !matches!(first, '+' | '-') {
            return None;
        }
        Some(self.schemas.scalar(number(token)?))
    }

    /// Reads a date, a time or a timestamp whose `first` token was taken already.
    fn temporal(&mut self, first: &str) -> Option<SchemaAndValue> {
        // A time has two colons, which are delimiters. So four more tokens can belong to it.
        let mut after = self.tokens;
        let has_four_more = (0..4).all(|_| !after.take().is_empty());
        if has_four_more {
            let unread = self.tokens.0;
            let four_tokens = &unread[..unread.len() - after.0.len()];
            if let Some((logical, millis)) = temporal(&[first, four_tokens].concat()) {
                self.tokens = after;
                return Some(self.schemas.temporal(logical, millis));
            }
        }
        let (logical, millis) = temporal(first)?;
        Some(self.schemas.temporal(logical, millis))
    }

    /// Reads what follows an opening quotation mark: a date, a time, a timestamp, or else a string.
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
            if !self.tokens.takes(",") {
                return None;
            }
        }
        elements.into_array()
    }

    /// Commas between the entries are optional.
    fn map(&mut self) -> Option<SchemaAndValue> {
        let mut keys = Elements::default();
        let mut values = Elements::default();
        while !self.tokens.takes("}") {
            let key = self.value()?;
            if key.value.is_null() || !self.tokens.takes(":") {
                return None;
            }
            keys.push(key);
            values.push(self.value()?);
            self.tokens.takes(",");
        }
        keys.into_map(values)
    }
}
