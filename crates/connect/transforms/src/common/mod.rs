//! What several transforms need.
//!
//! - `part`: the key or the value; `path`: nested fields; [`lists`]: lists in settings
//! - [`structs`]: values with a schema; [`maps`]: values without one
//! - `replacement`: regular expressions that replace

pub mod lists;
pub mod maps;
mod part;
mod path;
mod replacement;
pub mod structs;

pub use part::{Change, Made, Part};
pub use path::{Path, SYNTAX_VERSION};
pub use replacement::Replacement;

/// What a transform derives from the name of a topic.
pub type TopicCache<T> = klamm_connect_api::data::Cache<std::sync::Arc<str>, T>;
