//! Kafka's `SimpleHeaderConverter`, which writes values as text, and guesses their types when it reads them.
//!
//! - `converter`: the converter; `print`: values as text
//! - `parse`: values from text; `tokens`: its parts; `scalars`: numbers and times; `guess`: common types of elements

mod converter;
mod guess;
mod parse;
mod print;
mod scalars;
mod tokens;

pub(crate) use converter::make;
pub use converter::parse_literal;
