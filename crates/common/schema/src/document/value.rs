//! A JSON value and its compact text, which is the same as that of Java's Jackson.

use std::fmt::{self, Write};

use klamm_base::json_string::{self, Target};

/// A JSON value. `Display` writes it without spaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Document {
    Null,
    Bool(bool),
    /// A number as it is written in JSON.
    Number(String),
    String(String),
    Array(Vec<Document>),
    /// Keys are unique.
    Object(Vec<(String, Document)>),
}

impl Document {
    pub fn get(&self, key: &str) -> Option<&Document> {
        self.members()?.iter().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    pub fn members(&self) -> Option<&[(String, Document)]> {
        if let Document::Object(members) = self { Some(members) } else { None }
    }

    pub fn items(&self) -> Option<&[Document]> {
        if let Document::Array(items) = self { Some(items) } else { None }
    }

    pub fn as_str(&self) -> Option<&str> {
        if let Document::String(text) = self { Some(text) } else { None }
    }

    /// Returns `None` for other values, and for a number with a fraction or an exponent.
    pub fn as_i64(&self) -> Option<i64> {
        if let Document::Number(text) = self { text.parse().ok() } else { None }
    }

    /// Sorts the keys of all objects.
    pub fn sort_keys(&mut self) {
        match self {
            Document::Array(items) => items.iter_mut().for_each(Document::sort_keys),
            Document::Object(members) => {
                members.sort_by(|(left, _), (right, _)| left.cmp(right));
                members.iter_mut().for_each(|(_, value)| value.sort_keys());
            }
            _ => {}
        }
    }

    /// The beginning of the text, for messages.
    pub fn excerpt(&self) -> String {
        crate::fault::shortened(&self.to_string(), 60)
    }
}

impl From<&str> for Document {
    fn from(text: &str) -> Document {
        Document::String(text.into())
    }
}

impl From<i64> for Document {
    fn from(number: i64) -> Document {
        Document::Number(number.to_string())
    }
}

impl fmt::Display for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Document::Null => f.write_str("null"),
            Document::Bool(value) => write!(f, "{value}"),
            Document::Number(text) => f.write_str(text),
            Document::String(text) => Quoted(text).fmt(f),
            Document::Array(items) => {
                f.write_char('[')?;
                for (index, item) in items.iter().enumerate() {
                    f.write_str(if index == 0 { "" } else { "," })?;
                    item.fmt(f)?;
                }
                f.write_char(']')
            }
            Document::Object(members) => {
                f.write_char('{')?;
                for (index, (key, value)) in members.iter().enumerate() {
                    write!(f, "{}{}:", if index == 0 { "" } else { "," }, Quoted(key))?;
                    value.fmt(f)?;
                }
                f.write_char('}')
            }
        }
    }
}

/// Displays a text as a JSON string.
pub(crate) struct Quoted<'a>(pub &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut result = Ok(());
        json_string::write(self.0, Target::Text, |part| result = result.and_then(|()| f.write_str(part)));
        result
    }
}
