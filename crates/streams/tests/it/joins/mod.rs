//! Joins of two streams.

mod failures;
mod rules;
pub mod setup;
mod topics;
