//! The properties of Connect's schema, from the attributes of an Avro type.

use klamm_connect_api::{Failure, Logical, SchemaBuilder, Type};
use klamm_schema::Document;

use super::annotations::logical_type;
use super::defaults::default_value;
use super::layout::Size;
use super::names::{FIELD_DEFAULT, PRECISION, PRECISION_DEFAULT, UNNAMED};
use super::options::Options;

/// What the place of a type adds to its attributes.
#[derive(Clone, Copy, Default)]
pub(super) struct Place<'a> {
    pub is_optional: bool,
    /// The default of the field that has the type.
    pub default: Option<&'a Document>,
    /// The version in the registry, for the outermost type.
    pub version: Option<i32>,
}

pub(super) fn text<'a>(json: &'a Document, key: &str) -> Option<&'a str> {
    json.get(key)?.as_str()
}

/// A string without its quotation marks, or other JSON as it is.
pub(super) fn as_text(json: &Document) -> String {
    json.as_str().map_or_else(|| json.to_string(), str::to_owned)
}

/// The schema of a primitive or fixed type.
pub(super) fn scalar(keyword: &str, json: &Document) -> Result<SchemaBuilder, Failure> {
    let is = |logical| {
        text(json, "logicalType").is_some_and(|name| name.eq_ignore_ascii_case(logical_type(logical)))
    };
    Ok(SchemaBuilder::new(match keyword {
        "bytes" | "fixed" if is(Logical::Decimal) => return Ok(decimal(json)),
        "int" if is(Logical::Date) => return Ok(SchemaBuilder::logical(Logical::Date)),
        "int" if is(Logical::Time) => return Ok(SchemaBuilder::logical(Logical::Time)),
        "long" if is(Logical::Timestamp) => return Ok(SchemaBuilder::logical(Logical::Timestamp)),
        "int" => match text(json, "connect.type").filter(|_| text(json, "logicalType").is_none()) {
            None => Type::Int32,
            Some("int8") => Type::Int8,
            Some("int16") => Type::Int16,
            Some(_) => return Err(Failure::bad_record("connect.type must be int8 or int16")),
        },
        "long" => Type::Int64,
        "float" => Type::Float32,
        "double" => Type::Float64,
        "boolean" => Type::Boolean,
        "string" => Type::String,
        "bytes" | "fixed" => Type::Bytes,
        _ => return Err(Failure::bad_record("Connect has no type for a null outside a union")),
    }))
}

fn decimal(json: &Document) -> SchemaBuilder {
    let number = |key| json.get(key).and_then(Document::as_i64);
    let builder = SchemaBuilder::decimal(number("scale").unwrap_or(0) as i32);
    match number("precision") {
        None | Some(PRECISION_DEFAULT) => builder,
        Some(precision) => builder.with_parameter(PRECISION, &precision.to_string()),
    }
}

/// `full_name` is that of a record, an enum or a fixed type. A logical type keeps its own name and version.
pub(super) fn complete(
    mut builder: SchemaBuilder,
    json: &Document,
    full_name: Option<&str>,
    place: Place<'_>,
    options: Options,
    size: &mut Size,
) -> Result<SchemaBuilder, Failure> {
    let name = text(json, "connect.name").or(full_name).filter(|name| !name.starts_with(UNNAMED));
    let version = json.get("connect.version").and_then(Document::as_i64).map(|version| version as i32);
    builder.name = builder.name.or(name.map(str::to_owned));
    builder.version = builder.version.or(version.or(place.version).filter(|version| *version >= 0));
    builder.doc = text(json, "connect.doc").filter(|_| options.has_connect_metadata).map(str::to_owned);
    builder.is_optional |= place.is_optional;
    let mut builder = with_parameters(builder, json, options)?;
    let own_default = json.get("connect.default");
    if place.default.is_some() && own_default.is_none() && options.has_connect_metadata {
        builder = builder.with_parameter(FIELD_DEFAULT, "true");
    }
    // An invalid default is ignored.
    let default =
        place.default.or(own_default).and_then(|json| default_value(&builder.clone().build(), json, size));
    size.add(weight(&builder))?;
    Ok(builder.with_default(default.unwrap_or_default()))
}

fn with_parameters(
    mut builder: SchemaBuilder,
    json: &Document,
    options: Options,
) -> Result<SchemaBuilder, Failure> {
    let refused = || Failure::bad_record("connect.parameters must be an object of strings");
    if let Some(parameters) = json.get("connect.parameters").filter(|_| options.has_connect_metadata) {
        for (name, value) in parameters.members().ok_or_else(refused)? {
            builder = builder.with_parameter(name, value.as_str().ok_or_else(refused)?);
        }
    }
    for (name, value) in
        json.members().unwrap_or_default().iter().filter(|(name, _)| name.starts_with("avro"))
    {
        builder = builder.with_parameter(name, &as_text(value));
    }
    Ok(builder)
}

/// The size of the texts of a schema, for [`Size::add`].
fn weight(builder: &SchemaBuilder) -> usize {
    let parameters = builder.parameters.iter().map(|(name, value)| name.len() + value.len());
    let names = builder.fields().iter().map(|field| field.name.len());
    parameters.chain(names).chain(builder.doc.iter().chain(&builder.name).map(String::len)).sum::<usize>()
        / 100
}
