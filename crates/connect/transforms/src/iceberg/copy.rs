//! `CopyValue`: adds a field with the value of another one.

use std::sync::Arc;

use klamm_connect_api::{Failure, Field, Schema, SchemaAndValue, SchemaCache, Setting, Settings};

use crate::common::maps::{self, HashedMap};
use crate::common::{Change, Made, Part, structs};

const SOURCE: Setting = Setting::string("source.field").required().doc("The field whose value is copied.");
const TARGET: Setting = Setting::string("target.field").required().doc("The name of the new field.");
pub const SETTINGS: &[Setting] = &[SOURCE, TARGET];
const PURPOSE: &str = "copy value";

struct CopyValue {
    source: String,
    target: Arc<str>,
    schemas: SchemaCache<Schema>,
}

pub fn make(settings: &Settings) -> Made {
    Ok(Part::Value.changed_by(Box::new(CopyValue {
        source: settings.text(&SOURCE).to_owned(),
        target: settings.text(&TARGET).into(),
        schemas: SchemaCache::default(),
    })))
}

impl Change for CopyValue {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        if data.value.is_null() {
            return Ok(());
        }
        let Some(old) = data.schema.clone() else {
            let copy = data.value.get(&self.source).cloned().unwrap_or_default();
            let mut map = HashedMap::copy_of(maps::take(&mut data.value, PURPOSE)?);
            *map.entry(&self.target) = copy;
            data.value = map.into_value();
            return Ok(());
        };
        let mut values = structs::copied_with_nulls(structs::take(&mut data.value, &old, PURPOSE)?)?;
        let position = structs::index_of(&old, &self.source)?;
        values.push(values[position].clone());
        let schema = self.schemas.get_or_derive(&old, || {
            structs::extended(&old, [Field::new(self.target.clone(), old.fields()[position].schema.clone())])
        })?;
        *data = structs::data(schema, values);
        Ok(())
    }
}
