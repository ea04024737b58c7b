//! The operators, each with the results of its class in Java's `kstream.internals`.

mod aggregate;
pub mod builder;
pub mod joins;
pub mod processor;
mod sink;
mod source;
pub mod stream;
pub mod table;
pub mod windows;
