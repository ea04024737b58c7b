//! Large values that an update has not changed. Debezium writes a placeholder for them, so they are taken
//! from the stored document. A partial update could not have the offset as its version.

use klamm_connect_api::placeholder::Placeholders;
use klamm_connect_api::{Schema, SchemaAndValue, Struct, Type, Value};

/// The names of the fields of a row that have the placeholder.
pub fn unchanged_fields(row: &Value, placeholders: &Placeholders) -> Vec<String> {
    match row {
        Value::Struct(fields) => {
            let unchanged = fields.iter().filter(|(_, value)| placeholders.contains(value));
            unchanged.map(|(field, _)| field.name.to_string()).collect()
        }
        Value::Map(entries) => {
            let unchanged = entries.iter().filter(|entry| placeholders.contains(&entry.1));
            unchanged.map(|entry| entry.0.to_string()).collect()
        }
        _ => Vec::new(),
    }
}

/// Removes fields from a row.
pub fn without_fields(mut row: SchemaAndValue, names: &[String]) -> SchemaAndValue {
    if names.is_empty() {
        return row;
    }
    let is_kept = |name: &str| names.iter().all(|removed| removed != name);
    if let Value::Map(entries) = &mut row.value {
        entries.retain(|entry| entry.0.as_str().is_none_or(is_kept));
    }
    let Value::Struct(all) = &row.value else { return row };
    let kept = all.iter().filter(|(field, _)| is_kept(&field.name));
    let (fields, values) = kept.map(|(field, value)| (field.clone(), value.clone())).unzip();
    let schema = Schema::required(Type::Struct(fields));
    SchemaAndValue::new(&schema, Struct::new(schema.clone(), values))
}
