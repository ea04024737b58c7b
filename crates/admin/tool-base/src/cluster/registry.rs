//! What the console tools for schemas have in common: Confluent's class names, the default registry, and exceptions.

use klamm_client_core::registry::{Cause, Format, RegistryFault};
use klamm_config::Properties;

use crate::exception::{CONFIG, Exception};

pub const SERIALIZATION: &str = "org.apache.kafka.common.errors.SerializationException";

/// The part of `--help` that producers and consumers share.
pub const HELP: &str = "  schema.registry.url=http://localhost:8081   several URLs are separated by commas
  basic.auth.user.info=USER:PASSWORD, bearer.auth.token=TOKEN, schema.registry.ssl.*, max.retries=3";

/// The name of a format in sentences.
pub fn title(format: Format) -> &'static str {
    match format {
        Format::Avro => "Avro",
        Format::Json => "JSON Schema",
        Format::Protobuf => "Protobuf",
    }
}

/// Confluent's class for a format. `role` is `MessageReader` or `MessageFormatter`.
pub fn class(format: Format, role: &str) -> String {
    let name = match format {
        Format::Avro => "Avro",
        Format::Json => "json.JsonSchema",
        Format::Protobuf => "protobuf.Protobuf",
    };
    format!("io.confluent.kafka.formatter.{name}{role}")
}

/// The inverse of [`class`].
pub fn format_of(name: &str, role: &str) -> Option<Format> {
    Format::ALL.into_iter().find(|format| class(*format, role) == name)
}

/// Adds the URL that Confluent's scripts add.
pub fn with_default_url(mut properties: Properties) -> Properties {
    properties.entry("schema.registry.url".to_owned()).or_insert_with(|| "http://localhost:8081".to_owned());
    properties
}

pub fn exception(fault: &RegistryFault) -> Exception {
    Exception::new(if fault.cause == Cause::Settings { CONFIG } else { SERIALIZATION }, fault.to_string())
}
