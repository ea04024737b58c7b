//! Converters between Connect's values and the bytes in Kafka, with the output of the Java classes.
//!
//! - [`json`]: `JsonConverter`, and values as JSON for sinks
//! - [`avro`]: Confluent's `AvroConverter`, and values as Avro for sinks
//! - `string`, `binary`: strings, bytes, booleans and numbers; `header`: `SimpleHeaderConverter`
//! - `charset`: texts as bytes; `logical`: decimals and times as they are stored

pub mod avro;
mod binary;
mod charset;
mod header;
pub mod json;
mod logical;
mod string;
#[cfg(test)]
mod tests;

use klamm_connect_api::{Plugins, Role, Type};

use crate::binary::binary;

const ALL_ROLES: &[Role] = &[Role::Key, Role::Value, Role::Header];

/// Adds all converters under the names of their Java classes.
pub fn register(plugins: Plugins) -> Plugins {
    plugins
        .converter("org.apache.kafka.connect.json.JsonConverter", json::SETTINGS, ALL_ROLES, json::make)
        .converter(
            "org.apache.kafka.connect.storage.StringConverter",
            string::SETTINGS,
            ALL_ROLES,
            string::make,
        )
        .converter(
            "org.apache.kafka.connect.storage.SimpleHeaderConverter",
            &[],
            &[Role::Header],
            header::make,
        )
        .converter(
            "org.apache.kafka.connect.converters.ByteArrayConverter",
            binary::SETTINGS,
            ALL_ROLES,
            |_, _| binary(Type::Bytes),
        )
        .converter(
            "org.apache.kafka.connect.converters.BooleanConverter",
            binary::SETTINGS,
            ALL_ROLES,
            |_, _| binary(Type::Boolean),
        )
        .converter(
            "org.apache.kafka.connect.converters.ShortConverter",
            binary::SETTINGS,
            ALL_ROLES,
            |_, _| binary(Type::Int16),
        )
        .converter(
            "org.apache.kafka.connect.converters.IntegerConverter",
            binary::SETTINGS,
            ALL_ROLES,
            |_, _| binary(Type::Int32),
        )
        .converter(
            "org.apache.kafka.connect.converters.LongConverter",
            binary::SETTINGS,
            ALL_ROLES,
            |_, _| binary(Type::Int64),
        )
        .converter(
            "org.apache.kafka.connect.converters.FloatConverter",
            binary::SETTINGS,
            ALL_ROLES,
            |_, _| binary(Type::Float32),
        )
        .converter(
            "org.apache.kafka.connect.converters.DoubleConverter",
            binary::SETTINGS,
            ALL_ROLES,
            |_, _| binary(Type::Float64),
        )
        .converter(
            "io.confluent.connect.avro.AvroConverter",
            avro::SETTINGS,
            &[Role::Key, Role::Value],
            avro::make,
        )
}
