//! The fields of a value that settings name.

use klamm_connect_api::{Schema, Value};

/// The schema and the value of a field. Dots separate nested fields, unless a field has the whole name.
pub fn find<'a>(value: &'a Value, path: &str) -> Option<(Option<&'a Schema>, &'a Value)> {
    if let Some(found) = direct(value, path) {
        return Some(found);
    }
    let (name, rest) = path.split_once('.')?;
    match direct(value, name)? {
        (_, null @ Value::Null) => Some((None, null)),
        (_, parent) => find(parent, rest),
    }
}

fn direct<'a>(value: &'a Value, name: &str) -> Option<(Option<&'a Schema>, &'a Value)> {
    let schema = match value {
        Value::Struct(fields) => Some(&fields.iter().find(|(field, _)| *field.name == *name)?.0.schema),
        _ => None,
    };
    Some((schema, value.get(name)?))
}
