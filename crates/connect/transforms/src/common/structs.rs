//! Structs and their schemas, with the checks of Java's `Struct.put` and `SchemaBuilder`.

use klamm_connect_api::{
    Failure, Field, Schema, SchemaAndValue, SchemaBuilder, Setting, Struct, Type, Value,
};

pub const USES_DEFAULTS: Setting = Setting::boolean("replace.null.with.default", true)
    .doc("Whether a field that is null gets the default of its schema. Unless it is set, a sink keeps null.");

/// Takes the struct out of a value that has `schema`, and leaves null. `purpose` names the transform in the
/// failure's message.
///
/// # Errors
/// A bad record, if the value is not a struct with the fields of the schema.
pub fn take(value: &mut Value, schema: &Schema, purpose: &str) -> Result<Struct, Failure> {
    match std::mem::take(value) {
        Value::Struct(found) if found.schema() == schema || found.schema().kind == schema.kind => Ok(found),
        Value::Struct(_) => Err(Failure::bad_record("the struct does not have the fields of its schema")),
        other => Err(no_struct(other.type_name(), purpose)),
    }
}

/// The failure for a value with a schema that is not a struct. `found` is the name of its type.
pub fn no_struct(found: &str, purpose: &str) -> Failure {
    Failure::bad_record(format!("Only Struct objects supported for [{purpose}], found: {found}"))
}

/// # Errors
/// A bad record, if the schema is not that of a struct.
pub fn fields_of<'a>(schema: &'a Schema, purpose: &str) -> Result<&'a [Field], Failure> {
    match &schema.kind {
        Type::Struct(fields) => Ok(fields),
        _ => Err(no_struct(schema.type_name(), purpose)),
    }
}

/// # Errors
/// A bad record, if the schema has no such field.
pub fn index_of(schema: &Schema, name: &str) -> Result<usize, Failure> {
    schema.index_of(name).ok_or_else(|| Failure::bad_record(format!("{name} is not a valid field name")))
}

/// Makes the type of a struct with these fields.
///
/// # Errors
/// A bad record, if a name is empty or repeated.
pub fn type_of(fields: Vec<Field>) -> Result<Type, Failure> {
    let mut names = std::collections::HashSet::new();
    for field in &fields {
        if field.name.is_empty() {
            return Err(Failure::bad_record("a field would have an empty name"));
        }
        if !names.insert(field.name.clone()) {
            return Err(Failure::bad_record(format!("two fields would have the name {}", field.name)));
        }
    }
    Ok(Type::Struct(fields))
}

/// A required schema without a default, with the name, version, description and parameters of `source`.
pub fn like(source: &Schema, kind: Type) -> SchemaBuilder {
    SchemaBuilder {
        name: source.name.clone(),
        version: source.version,
        doc: source.doc.clone(),
        parameters: source.parameters.clone(),
        ..SchemaBuilder::new(kind)
    }
}

/// Like [`like`], with further fields after those of `source`.
///
/// # Errors
/// As [`type_of`].
pub fn extended(source: &Schema, added: impl IntoIterator<Item = Field>) -> Result<Schema, Failure> {
    let mut fields = source.fields().to_vec();
    fields.extend(added);
    Ok(like(source, type_of(fields)?).build())
}

/// Replaces a null with the field's default, if `uses_defaults`.
pub fn fill(field: &Field, value: &mut Value, uses_defaults: bool) {
    if uses_defaults
        && value.is_null()
        && let Some(default) = &field.schema.default
    {
        *value = default.clone();
    }
}

/// Checks a value that has the field's type. What it contains was checked by its converter or connector.
///
/// # Errors
/// A bad record, if the field is required and null, or if the value is a struct with another schema. That
/// includes each struct that is a default, because its own schema lacks that default.
pub fn check(field: &Field, value: &Value) -> Result<(), Failure> {
    match value {
        Value::Null if !field.schema.is_optional => Err(Failure::bad_record(format!(
            "Invalid value: null used for required field: \"{}\"",
            field.name
        ))),
        Value::Struct(nested) if *nested.schema() != field.schema => {
            Err(Failure::bad_record(format!("the struct in the field {} has another schema", field.name)))
        }
        _ => Ok(()),
    }
}

/// Takes the values out of a struct, for another one with the same fields. Each passes [`fill`] and
/// [`check`].
///
/// # Errors
/// As [`check`].
pub fn copied(source: Struct, uses_defaults: bool) -> Result<Vec<Value>, Failure> {
    let schema = source.schema().clone();
    let mut values = source.into_values();
    for (field, value) in schema.fields().iter().zip(&mut values) {
        fill(field, value, uses_defaults);
        check(field, value)?;
    }
    Ok(values)
}

/// Like [`copied`], but only a required field gets its default, because it cannot stay null.
///
/// # Errors
/// As [`check`].
pub fn copied_with_nulls(mut source: Struct) -> Result<Vec<Value>, Failure> {
    let schema = source.schema().clone();
    for (field, value) in schema.fields().iter().zip(source.values_mut()) {
        fill(field, value, !field.schema.is_optional);
    }
    copied(source, false)
}

/// Makes a struct from `values`, and pairs it with its schema.
pub fn data(schema: &Schema, values: Vec<Value>) -> SchemaAndValue {
    SchemaAndValue::new(schema, Struct::new(schema.clone(), values))
}

/// Makes a struct from some fields of another one.
pub struct Selection {
    pub schema: Schema,
    /// For each field of `schema`, the position of its value in the other struct. No position is repeated,
    /// because the value is moved.
    pub sources: Vec<usize>,
}

impl Selection {
    /// # Errors
    /// A bad record, if a value does not fit its new field.
    pub fn apply(&self, source: Struct, uses_defaults: bool) -> Result<SchemaAndValue, Failure> {
        let old_schema = source.schema().clone();
        let mut old_values = source.into_values();
        let mut values = Vec::with_capacity(self.sources.len());
        for (field, &position) in self.schema.fields().iter().zip(&self.sources) {
            let old_field = &old_schema.fields()[position];
            let mut value = std::mem::take(&mut old_values[position]);
            fill(old_field, &mut value, uses_defaults);
            // The value is known to fit its old schema. Only another schema needs a complete validation.
            if old_field.schema == field.schema {
                check(field, &value)?;
            } else {
                field.schema.validate(&value).map_err(|failure| failure.context(&field.name))?;
            }
            values.push(value);
        }
        Ok(data(&self.schema, values))
    }
}
