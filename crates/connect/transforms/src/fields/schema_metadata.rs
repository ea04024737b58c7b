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
            let missing = || Failure::bad_record(format!("Schema required for [{PURPOSE}]"));
            return data.value.is_null().then_some(()).ok_or_else(missing);
        };
        let schema = self.schemas.get_or_derive(old, || {
            structs::fields_of(old, PURPOSE)?;
            let name = self.name.as_ref().or(old.name.as_ref()).cloned();
            Ok(SchemaBuilder { name, version: self.version.or(old.version), ..old.to_builder() }.build())
        })?;
        *data = match data.value {
            Value::Null => SchemaAndValue::new(schema, Value::Null),
            _ => structs::data(
                schema,
                structs::copied(structs::take(&mut data.value, old, PURPOSE)?, self.uses_defaults)?,
            ),
        };
        Ok(())
    }
}
