//! `klamm topic`, `klamm group` and the other commands for people. See ADR 0010.
//!
//! A command parses its flags, calls `klamm-operations`, and describes the result on a [`Page`](output::Page):
//!
//! ```text
//! let topics = topics::list(&context.cluster().await?, &query).await?;
//! context.show(&topics, |page| {
//!     page.table(&topics.items).column("NAME", |topic| &topic.name).column("SIZE", |topic| bytes(topic.size));
//! })
//! ```
//!
//! Not in this crate: Kafka's tools, and the commands that start a node.
//!
//! - [`commands`]: one module for each noun; `tree`: the whole command line; `habits`: the words of rpk and kcat;
//!   `manual`: completions and man pages
//! - [`context`]: what a command works with; [`client`]: which cluster it uses; [`change`]: dry runs and confirmations
//! - [`output`]: tables and formats; [`input`]: files and prompts; [`parse`]: values of flags; [`exit`]: errors

pub mod change;
pub mod client;
pub mod commands;
pub mod context;
pub mod exit;
mod habits;
pub mod input;
mod manual;
pub mod output;
pub mod parse;
mod program;
#[cfg(test)]
pub mod testing;
mod tree;

pub use commands::restore::node as read_only_node;
pub use program::Program;
pub use tree::{accepts, definition, nouns, run};
