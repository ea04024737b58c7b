//! What the `kafka-*` commands have in common.
//!
//! - [`cluster`]: the cluster behind `--bootstrap-server`, and what goes there
//! - [`command_line`]: options, streams, and the end of a command
//! - [`json`]: messages, records and files as JSON
//! - [`exception`]: the exceptions of Kafka's tools

#![deny(clippy::print_stdout, clippy::print_stderr)]

pub mod cluster;
pub mod command_line;
pub mod exception;
pub mod json;

pub use command_line::environment::Environment;
pub use command_line::exit;
