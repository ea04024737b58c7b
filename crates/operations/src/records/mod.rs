//! Reads, searches and writes records. Reading needs no consumer group and creates no topic.
//!
//! - [`selection`]: which records a user asks for
//! - [`content`]: keys and values as text, and filters for them
//! - [`read`]: pages, streams and the live tail; [`write`]: new records
//! - [`lines`]: records as JSON lines, in both directions

pub mod content;
pub mod lines;
pub mod read;
pub mod selection;
pub mod write;
