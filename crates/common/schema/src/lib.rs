//! Schemas in Avro, JSON Schema and Protobuf: their text as a registry stores it, whether one can read the data of another,
//! and their data as JSON. Each format is a feature. Nothing here reads a file or a URL.

#[cfg(feature = "avro")]
mod avro;
#[cfg(any(feature = "avro", feature = "json-schema"))]
mod budget;
#[cfg(any(feature = "avro", feature = "json-schema"))]
mod comparison;
mod document;
mod fault;
mod format;
#[cfg(feature = "json-schema")]
mod json;
mod parsed;
#[cfg(feature = "protobuf")]
mod protobuf;
#[cfg(feature = "avro")]
mod readable;
mod rules;
mod schema;

#[cfg(feature = "avro")]
pub use avro::binary as avro_binary;
pub use document::Document;
pub use fault::{Incompatibility, SchemaFault};
pub use format::Format;
pub use parsed::Dependency;
#[cfg(feature = "protobuf")]
pub use protobuf::Protobuf;
#[cfg(feature = "avro")]
pub use readable::readable_connect_json;
pub use rules::Rules;
pub use schema::Schema;
