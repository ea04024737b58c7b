//! JSON that keeps the order of keys and the spelling of numbers, which `serde_json::Value` does not.

mod numbers;
mod read;
#[cfg(test)]
mod tests;
mod value;

#[cfg(any(feature = "avro", feature = "json-schema"))]
pub(crate) use read::DEPTH_MAX;
pub use value::Document;
#[cfg(feature = "avro")]
pub(crate) use value::Quoted;
