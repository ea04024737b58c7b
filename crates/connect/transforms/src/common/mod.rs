//! What several transforms need.
//!
//! - `part`: the key or the value; `path`: nested fields; [`lists`]: lists in settings
//! - [`structs`]: values with a schema; [`maps`]: values without one
//! - `replacement`: regular expressions that replace; [`settings`]: older names, and derived settings
//! - [`nested`]: changes of nested fields; [`nulls`]: whether null gets its default

pub mod lists;
pub mod maps;
pub mod nested;
pub mod nulls;
mod part;
mod path;
mod replacement;
pub mod settings;
pub mod structs;

pub use part::{Change, Made, Part};
pub use path::{Path, SYNTAX_VERSION};
pub use replacement::Replacement;

/// What a transform derives from the name of a topic.
pub type TopicCache<T> = klamm_connect_api::data::Cache<std::sync::Arc<str>, T>;
