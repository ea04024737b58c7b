//! The attributes of an Avro type that keep the properties of Connect's schema. Their order is part of the
//! registered text.

use klamm_connect_api::{Failure, Logical, Schema, Type};
use klamm_schema::Document;

use super::defaults::DefaultWriter;
use super::names::{FIELD_DEFAULT, PRECISION, PRECISION_DEFAULT};
use super::options::Options;
use crate::logical;

/// The members of an object in JSON.
#[derive(Default)]
pub(super) struct Members(pub Vec<(String, Document)>);

impl Members {
    pub fn of_type(keyword: &str) -> Members {
        Members(vec![("type".to_owned(), keyword.into())])
    }

    pub fn add(&mut self, key: &str, value: Document) {
        self.0.push((key.to_owned(), value));
    }

    /// Adds nothing if `text` is `None`.
    pub fn add_text(&mut self, key: &str, text: Option<&str>) {
        if let Some(text) = text {
            self.add(key, text.into());
        }
    }
}

/// Adds the attributes that keep the logical type, the metadata and the parameters of `schema`.
pub(super) fn annotate(members: &mut Members, schema: &Schema, options: Options) -> Result<(), Failure> {
    if logical::is_decimal(schema) {
        members.add("scale", i64::from(logical::scale(schema)?).into());
        members.add("precision", precision(schema)?.into());
    }
    if options.has_connect_metadata {
        add_metadata(members, schema, options)?;
    }
    members.add_text("logicalType", schema.logical().map(logical_type));
    for (name, value) in schema.parameters.iter().filter(|(name, _)| name.starts_with("avro")) {
        members.add_text(name, Some(value));
    }
    Ok(())
}

pub(super) fn logical_type(logical: Logical) -> &'static str {
    match logical {
        Logical::Decimal => "decimal",
        Logical::Date => "date",
        Logical::Time => "time-millis",
        Logical::Timestamp => "timestamp-millis",
    }
}

fn precision(schema: &Schema) -> Result<i64, Failure> {
    let Some(precision) = schema.parameter(PRECISION) else { return Ok(PRECISION_DEFAULT) };
    precision.parse().map_err(|_| Failure::bad_record(format!("the parameter {PRECISION} is not an integer")))
}

fn add_metadata(members: &mut Members, schema: &Schema, options: Options) -> Result<(), Failure> {
    members.add_text("connect.doc", schema.doc.as_deref());
    if let Some(version) = schema.version {
        members.add("connect.version", i64::from(version).into());
    }
    add_parameters(members, schema);
    let is_default_of_field = schema.parameter(FIELD_DEFAULT).is_some();
    if !is_default_of_field && let Some(default) = &schema.default {
        let writer = DefaultWriter { scrubs_names: options.scrubs_names };
        members.add("connect.default", writer.json(schema, default)?);
    }
    members.add_text("connect.name", schema.name.as_deref());
    // Avro has no integers that are smaller than `int`.
    if matches!(schema.kind, Type::Int8 | Type::Int16) {
        members.add_text("connect.type", Some(&schema.kind.name().to_ascii_lowercase()));
    }
    Ok(())
}

/// Adds the attribute `connect.parameters`, unless it would be empty.
pub(super) fn add_parameters(members: &mut Members, schema: &Schema) {
    let mut parameters = Members::default();
    for (name, value) in schema.parameters.iter().filter(|(name, _)| name != FIELD_DEFAULT) {
        parameters.add_text(name, Some(value));
    }
    if !parameters.0.is_empty() {
        members.add("connect.parameters", Document::Object(parameters.0));
    }
}
