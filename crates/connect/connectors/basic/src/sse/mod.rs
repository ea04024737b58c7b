//! A source for server-sent events (HTML standard, section 9.2).
//!
//! - `source`: the connector; `settings`: its settings
//! - `parser`: events from bytes; `request`: opens a stream, and follows redirects

#[cfg(test)]
mod mutated;
pub mod parser;
mod request;
mod settings;
mod source;
#[cfg(test)]
mod tests;

pub use source::SseSource;
