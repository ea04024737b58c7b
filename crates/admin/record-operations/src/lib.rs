//! Reads, searches and writes records, for the console and `klamm record`. Reading needs no consumer group and creates no
//! topic.
//!
//! Unlike `klamm-operations`, this crate is optimised in `release`. Its public functions return boxed futures, because an
//! `async fn` is compiled in the crate that awaits it.
//!
//! - [`selection`]: which records a user asks for
//! - [`content`]: keys and values as text, and filters for them
//! - [`read`]: pages, streams and the live tail; [`write`]: new records
//! - [`sample`]: the forms of a topic's keys and values
//! - [`files`]: records as JSON lines and CSV, in both directions
//! - [`jobs`]: the unfinished records of a share group; [`letters`]: its dead ones
//! - [`links`]: compares the copies of a link with their source

pub mod content;
pub mod files;
pub mod jobs;
pub mod letters;
pub mod links;
pub mod read;
pub mod sample;
pub mod selection;
pub mod write;
