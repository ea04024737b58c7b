//! `HoistField`: makes the key or value the only field of a struct or a map.

use std::sync::Arc;

use klamm_connect_api::{Failure, Field, Schema, SchemaAndValue, SchemaCache, Setting, Settings, Value};

use crate::common::{Change, Made, Part, structs};

const FIELD: Setting =
    Setting::string("field").required().doc("The name of the field that gets the key or value.");
pub const SETTINGS: &[Setting] = &[FIELD];

struct HoistField {
    name: Arc<str>,
    schemas: SchemaCache<Schema>,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    Ok(part.changed_by(Box::new(HoistField {
        name: settings.text(&FIELD).into(),
        schemas: SchemaCache::default(),
    })))
}

impl Change for HoistField {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        let value = std::mem::take(&mut data.value);
        let Some(old) = &data.schema else {
            data.value = Value::Map(vec![(Value::String(Arc::clone(&self.name)), value)]);
            return Ok(());
        };
        let schema = self.schemas.get_or_derive(old, || {
            let field = Field::new(Arc::clone(&self.name), old.clone());
            Ok(Schema::required(structs::type_of(vec![field])?))
        })?;
        structs::check(&schema.fields()[0], &value)?;
        *data = structs::data(schema, vec![value]);
        Ok(())
    }
}
