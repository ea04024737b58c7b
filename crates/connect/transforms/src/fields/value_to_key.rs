//! `ValueToKey`: replaces the key with some fields of the value.

use std::sync::Arc;

use klamm_connect_api::{
    Failure, Field, Origin, Record, Schema, SchemaAndValue, SchemaCache, Setting, Settings, Transform, Value,
    Verdict,
};

use crate::common::maps::{self, HashedMap};
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Made, Path, SYNTAX_VERSION, lists};

const FIELDS: Setting = Setting::list("fields")
    .required()
    .rule(lists::SOME_NAMES)
    .doc("The fields of the value that form the key.");
pub const SETTINGS: &[Setting] = &[FIELDS, USES_DEFAULTS, SYNTAX_VERSION];
const PURPOSE: &str = "copying fields from value to key";

struct ValueToKey {
    /// Each path with its text, which is also the name of its field in the key.
    paths: Vec<(Arc<str>, Path)>,
    uses_defaults: bool,
    /// The schema of the key, for each schema of a value.
    schemas: SchemaCache<Schema>,
}

pub fn make(settings: &Settings) -> Made {
    let mut paths = Vec::new();
    for name in lists::distinct(settings.text(&FIELDS)) {
        paths.push((Arc::clone(&name), Path::new(&name, settings)?));
    }
    Ok(Box::new(ValueToKey {
        paths,
        uses_defaults: settings.flag(&USES_DEFAULTS),
        schemas: SchemaCache::default(),
    }))
}

impl ValueToKey {
    fn key_of_map(&self, value: &Value) -> Result<SchemaAndValue, Failure> {
        let mut key = HashedMap::with_capacity(self.paths.len());
        for (name, path) in &self.paths {
            key.add(Arc::clone(name), path.value_in_map(value, PURPOSE)?);
        }
        Ok(SchemaAndValue::schemaless(key.into_value()))
    }

    fn key_of_struct(&mut self, value_schema: &Schema, value: &Value) -> Result<SchemaAndValue, Failure> {
        let schema = self.schemas.get_or_derive(value_schema, || {
            let mut fields = Vec::new();
            for (name, path) in &self.paths {
                fields.push(Field::new(Arc::clone(name), path.field_in(value_schema)?.schema.clone()));
            }
            structs::type_of(fields).map(Schema::required)
        })?;
        let values: Vec<Value> =
            self.paths.iter().map(|(_, path)| path.value_in_struct(value, self.uses_defaults)).collect();
        for (field, value) in schema.fields().iter().zip(&values) {
            structs::check(field, value)?;
        }
        Ok(structs::data(schema, values))
    }
}

impl Transform for ValueToKey {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        record.key = match (&record.value.schema, &record.value.value) {
            (None, value @ Value::Map(_)) => self.key_of_map(value)?,
            (None, other) => return Err(maps::no_map(other, PURPOSE)),
            (Some(schema), value @ Value::Struct(_)) => self.key_of_struct(schema, value)?,
            (Some(_), other) => return Err(structs::no_struct(other.type_name(), PURPOSE)),
        };
        Ok(Verdict::Keep)
    }
}
