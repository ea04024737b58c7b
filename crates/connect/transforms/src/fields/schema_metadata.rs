//! `SetSchemaMetadata`: sets the name and the version of a struct's schema.

use klamm_connect_api::{
    Failure, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings, Value,
};

use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Change, Made, Part};

const NAME: Setting = Setting::string("schema.name").doc("The new name of the schema.");
const VERSION: Setting = Setting::int("schema.version").doc("The new version of the schema.");
pub const SETTINGS: &[Setting] = &[NAME, VERSION, USES_DEFAULTS];
const PURPOSE: &str = "updating schema metadata";

struct SetSchemaMetadata {
    name: Option<String>,
    version: Option<i32>,
    uses_defaults: bool,
    schemas: SchemaCache<Schema>,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    let name = settings.optional(&NAME).map(str::to_owned);
    let version = settings.text(&VERSION).parse().ok();
    if name.is_none() && version.is_none() {
        return Err(Failure::fatal("Neither schema name nor version configured"));
    }
    let uses_defaults = settings.flag(&USES_DEFAULTS);
    Ok(part.changed_by(Box::new(SetSchemaMetadata {
        name,
        version,
        uses_defaults,
        schemas: SchemaCache::default(),
    })))
}

impl Change for SetSchemaMetadata {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        let Some(old) = &data.schema else {
            if data.value.is_null() {
                return Ok(());
            }
            return Err(Failure::bad_record(format!("Schema required for [{PURPOSE}]")));
        };
        let schema = self.schemas.get_or_derive(old, || {
            // This refuses a schema that is not that of a struct.
            structs::fields_of(old, PURPOSE)?;
            let name = self.name.as_ref().or(old.name.as_ref()).cloned();
            let version = self.version.or(old.version);
            Ok(SchemaBuilder { name, version, ..old.to_builder() }.build())
        })?;
        if data.value.is_null() {
            *data = SchemaAndValue::new(schema, Value::Null);
            return Ok(());
        }
        let source = structs::take(&mut data.value, old, PURPOSE)?;
        let values = structs::copied(source, self.uses_defaults)?;
        *data = structs::data(schema, values);
        Ok(())
    }
}
