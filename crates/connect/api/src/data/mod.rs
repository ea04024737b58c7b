//! Connect's types and values (Kafka: `org.apache.kafka.connect.data`).
//!
//! - `schema`: types; `cache`: what is derived from them; `value`: values; `decimal`: exact numbers
//! - `validation`: whether a value fits a schema; `java`: values as Java orders and prints them
//! - `number_text`: numbers as Java prints them; `meaning`: the times and decimals of Debezium and Avro

mod cache;
mod decimal;
mod java;
mod meaning;
mod number_text;
mod schema;
mod validation;
mod value;

pub use cache::{Cache, SchemaCache};
pub use decimal::Decimal;
pub use java::{hash_code, in_hash_order};
pub use meaning::{Meaning, TimeUnit};
pub use number_text::{write_f32, write_f64, write_integer};
pub use schema::{Field, Logical, Schema, SchemaBuilder, Type};
pub use value::{SchemaAndValue, Struct, Value};

#[cfg(test)]
mod tests;
