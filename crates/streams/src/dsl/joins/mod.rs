//! Joins of two streams.

mod api;
mod list;
mod names;
mod operator;
mod recent;
mod unmatched;
mod window;

pub use window::JoinWindow;
