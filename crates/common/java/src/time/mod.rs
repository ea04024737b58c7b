//! Java's `SimpleDateFormat` in UTC, with the names and weeks of American English. Parsing is lenient, as by default in Java.
//!
//! - `pattern`: the syntax; `calendar`: days and dates; `format`: writing
//! - `parse`: reading the fields of a text; `resolve`: the time that they mean

mod calendar;
mod format;
mod parse;
mod pattern;
mod resolve;

pub use calendar::DAY_MS;
pub use pattern::DatePattern;
