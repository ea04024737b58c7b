//! What several transforms need.
//!
//! - `part`: the key or the value; `path`: nested fields; [`lists`]: lists in settings
//! - [`structs`]: values with a schema; [`maps`]: values without one
//! - `replacement`: regular expressions that replace; `topic_cache`: what is derived from a topic's name

pub mod lists;
pub mod maps;
mod part;
mod path;
mod replacement;
pub mod structs;
mod topic_cache;

pub use part::{Change, Made, Part};
pub use path::{Path, SYNTAX_VERSION};
pub use replacement::Replacement;
pub use topic_cache::TopicCache;
