//! Finds the forms of a topic's keys and values, from its oldest and newest records or else from its subjects.
//!
//! - `form`: that of one key, value or schema; `topic`: that of all

mod form;
mod topic;

pub use topic::content_of;
