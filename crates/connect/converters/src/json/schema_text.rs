//! Schemas as JSON (Kafka: `JsonConverter.asJsonSchema`).

use klamm_connect_api::{Failure, Schema, Type, Value};

use super::options::Options;
use super::text::write_string;
use super::write::Writer;

/// The depth of the member `schema` in a record: the envelope is one open object around it.
const ENVELOPE_DEPTH: usize = 1;

/// Returns the text of a schema, for the member `schema` of an envelope.
pub(super) fn schema_text(schema: &Schema, options: Options) -> Result<Vec<u8>, Failure> {
    let mut out = Vec::new();
    write_schema(&mut Writer { out: &mut out, options, depth: ENVELOPE_DEPTH }, schema, None)?;
    Ok(out)
}

pub(super) fn type_name(kind: &Type) -> &'static str {
    match kind {
        Type::Int8 => "int8",
        Type::Int16 => "int16",
        Type::Int32 => "int32",
        Type::Int64 => "int64",
        Type::Float32 => "float",
        Type::Float64 => "double",
        Type::Boolean => "boolean",
        Type::String => "string",
        Type::Bytes => "bytes",
        Type::Array(_) => "array",
        Type::Map(..) => "map",
        Type::Struct(_) => "struct",
    }
}

/// Appends a schema. `field` is its name if it belongs to a field of a struct.
///
/// A comma follows each member and each nested schema. [`Writer::close`] removes the last one.
fn write_schema(writer: &mut Writer<'_>, schema: &Schema, field: Option<&str>) -> Result<(), Failure> {
    writer.open(b'{')?;
    text_member(writer, "type", Some(type_name(&schema.kind)));
    write_nested_schemas(writer, &schema.kind)?;
    value_member(writer, "optional", None, &Value::Boolean(schema.is_optional))?;
    text_member(writer, "name", schema.name.as_deref());
    if let Some(version) = schema.version {
        value_member(writer, "version", None, &Value::Int32(version))?;
    }
    text_member(writer, "doc", schema.doc.as_deref());
    if !schema.parameters.is_empty() {
        let entries =
            schema.parameters.iter().map(|(name, value)| (name.as_str().into(), value.as_str().into()));
        value_member(writer, "parameters", None, &Value::Map(entries.collect()))?;
    }
    if let Some(default) = &schema.default {
        value_member(writer, "default", Some(schema), default)
            .map_err(|failure| failure.context("the default"))?;
    }
    text_member(writer, "field", field);
    writer.close(b'}');
    if writer.depth > ENVELOPE_DEPTH {
        writer.out.push(b',');
    }
    Ok(())
}

/// Appends the members that contain the nested schemas of an array, a map or a struct.
fn write_nested_schemas(writer: &mut Writer<'_>, kind: &Type) -> Result<(), Failure> {
    match kind {
        Type::Array(element) => schema_member(writer, "items", element),
        Type::Map(keys, values) => {
            schema_member(writer, "keys", keys)?;
            schema_member(writer, "values", values)
        }
        Type::Struct(fields) => {
            name(writer, "fields");
            writer.open(b'[')?;
            for field in fields {
                write_schema(writer, &field.schema, Some(&field.name))?;
            }
            writer.close(b']');
            writer.out.push(b',');
            Ok(())
        }
        _ => Ok(()),
    }
}

fn name(writer: &mut Writer<'_>, key: &str) {
    write_string(writer.out, key);
    writer.out.push(b':');
}

fn schema_member(writer: &mut Writer<'_>, key: &str, schema: &Schema) -> Result<(), Failure> {
    name(writer, key);
    write_schema(writer, schema, None)
}

/// Appends nothing if `text` is `None`.
fn text_member(writer: &mut Writer<'_>, key: &str, text: Option<&str>) {
    if let Some(text) = text {
        name(writer, key);
        write_string(writer.out, text);
        writer.out.push(b',');
    }
}

fn value_member(
    writer: &mut Writer<'_>,
    key: &str,
    schema: Option<&Schema>,
    value: &Value,
) -> Result<(), Failure> {
    name(writer, key);
    writer.value(schema, value)?;
    writer.out.push(b',');
    Ok(())
}
