//! How an input is to be read, and what is found in it.

use klamm_operations::Result;
use klamm_schema::Document;
use schemars::JsonSchema;
use serde::Deserialize;

pub(super) const IGNORED: &str = "; changes of the decoded keys and values are ignored";

/// What an input is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum InputKind {
    /// Each line that is not empty is a value.
    Lines,
    /// Objects like `{"key":"k","value":"v","headers":{"h":"1"}}`, one after the other or in an array.
    Json,
    /// A table with a header.
    Csv,
    /// All of it is one value.
    Whole,
}

impl InputKind {
    /// The value of the option `--input`.
    pub fn name(self) -> &'static str {
        match self {
            InputKind::Lines => "lines",
            InputKind::Json => "json",
            InputKind::Csv => "csv",
            InputKind::Whole => "whole",
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Default: JSON or CSV for exported records, or else lines.
    pub kind: Option<InputKind>,
    /// The column of CSV that has the keys.
    pub key_column: Option<String>,
    /// The columns of CSV that have numbers. All others are text.
    pub numbers: Vec<String>,
    /// Rows of CSV that look like totals are records too.
    pub keep_totals: bool,
}

pub struct Entry {
    /// The line at which it begins.
    pub line: u64,
    /// Number of bytes of the input up to its end.
    pub position: u64,
    pub content: Result<Content>,
}

pub enum Content {
    Value(Vec<u8>),
    /// A record in the form of a JSON line.
    Record(Document),
}

/// What the user should know about an input.
#[derive(Debug, PartialEq, Eq)]
pub enum Remark {
    /// How it is read, unless that is as lines.
    Reading(String),
    /// It was converted from UTF-16.
    Utf16,
    Warning(String),
}
