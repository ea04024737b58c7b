//! JSON as Kafka's `JsonConverter` writes and reads it.
//!
//! - `converter`: the converter and its settings; `options`: those that affect values
//! - `write`: values as text; `text`: strings and bytes as text
//! - `encodings`: input as UTF-8; `tokens`: its syntax; `strings`: its escapes; `node`: access to its parts
//! - `read`, `schemaless`: values from it, with and without a schema; `scalars`: their numbers; `layouts`: their keys
//! - `schema_text`, `schema_read`: schemas as text, and from it; `known_schemas`: their cache

mod converter;
mod encodings;
mod known_schemas;
mod layouts;
mod losses;
mod node;
mod options;
mod read;
mod scalars;
mod schema_read;
mod schema_text;
mod schemaless;
mod strings;
mod text;
mod tokens;
mod write;

pub(crate) use converter::{SETTINGS, make};
pub(crate) use node::Node;
pub use options::{DecimalFormat, Options};
pub(crate) use read::{logical_value, scalar};
pub(crate) use scalars::would_change;
pub use schemaless::read_in_order;
pub(crate) use schemaless::schemaless;
pub use text::write_string;
pub(crate) use tokens::{Kind, Tokens};
pub(crate) use write::Writer;
pub use write::write_value;
