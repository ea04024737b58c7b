//! `ExtractField`: replaces the key or value with one of its fields.

use klamm_connect_api::{Failure, SchemaAndValue, Setting, Settings, Value};

use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Change, Made, Part, Path, SYNTAX_VERSION};

const FIELD: Setting = Setting::string("field").required().doc("The field that replaces the key or value.");
pub const SETTINGS: &[Setting] = &[FIELD, USES_DEFAULTS, SYNTAX_VERSION];
const PURPOSE: &str = "field extraction";

struct ExtractField {
    path: Path,
    uses_defaults: bool,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    let path = Path::new(settings.text(&FIELD), settings)?;
    Ok(part.changed_by(Box::new(ExtractField { path, uses_defaults: settings.flag(&USES_DEFAULTS) })))
}

impl Change for ExtractField {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        // Usually the value can be moved out. If it is null or missing, the slower lookups below find its
        // default, or the reason for a failure.
        let taken = self.path.take(&mut data.value, data.schema.is_some());
        *data = match (&data.schema, &data.value) {
            (None, root) => match taken {
                Some(value) => SchemaAndValue::schemaless(value),
                None => SchemaAndValue::schemaless(self.path.value_in_map(root, PURPOSE)?),
            },
            (Some(schema), root @ (Value::Null | Value::Struct(_))) => {
                let value = taken.unwrap_or_else(|| self.path.value_in_struct(root, self.uses_defaults));
                SchemaAndValue::new(&self.path.field_in(schema)?.schema, value)
            }
            (Some(_), other) => return Err(structs::no_struct(other.type_name(), PURPOSE)),
        };
        Ok(())
    }
}
