//! Removes the fields whose names a header lists, such as those that an update has not changed.

use std::collections::HashMap;
use std::sync::Arc;

use klamm_connect_api::{Failure, Record, SchemaAndValue, Setting, Settings, Value};

use crate::common::{Change, structs};
use crate::fields::replace::ReplaceField;

pub const HEADER: Setting = Setting::string("drop.fields.header.name")
    .doc("A header whose value is a list of fields that are removed.");
pub const FROM_KEY: Setting =
    Setting::boolean("drop.fields.from.key", false).doc("Whether they are also removed from the key.");
pub const KEEPS_REQUIRED: Setting = Setting::boolean("drop.fields.keep.schema.compatible", true)
    .doc("Whether only optional fields are removed.");

/// Maximum number of lists of names whose transforms are cached. A full cache is cleared.
const LISTS_MAX: usize = 1000;

pub struct DroppedFields {
    /// The name of the header. If it is empty, nothing is removed.
    header: String,
    /// Whether the fields are removed from the key too.
    is_for_key: bool,
    keeps_required: bool,
    uses_defaults: bool,
    /// A transform for each list of names. It is kept because it caches the new schemas.
    removals: HashMap<Vec<Arc<str>>, ReplaceField>,
}

impl DroppedFields {
    pub fn new(settings: &Settings) -> DroppedFields {
        DroppedFields {
            header: settings.text(&HEADER).to_owned(),
            is_for_key: settings.flag(&FROM_KEY),
            keeps_required: settings.flag(&KEEPS_REQUIRED),
            uses_defaults: settings.flag(&structs::USES_DEFAULTS),
            removals: HashMap::new(),
        }
    }

    /// # Errors
    /// A bad record, if the header is not a list, or the key or value has no fields.
    pub fn apply(&mut self, record: &mut Record) -> Result<(), Failure> {
        if self.header.is_empty() {
            return Ok(());
        }
        let Some(header) = record.headers.iter().find(|header| *header.key == *self.header) else {
            return Ok(());
        };
        // The header converter leaves a list with spaces as text.
        let parsed = header.value.value.as_str().and_then(klamm_connect_converters::parse_literal);
        let names: Vec<Arc<str>> = match &parsed.as_ref().unwrap_or(&header.value).value {
            Value::Null => return Ok(()),
            Value::Array(names) if names.is_empty() => return Ok(()),
            Value::Array(names) => names.iter().filter_map(Value::as_str).map(Arc::from).collect(),
            _ => return Err(Failure::bad_record(format!("the header {} is not a list", self.header))),
        };
        if self.is_for_key && !record.key.value.is_null() {
            self.remove(names.clone(), &mut record.key)?;
        }
        self.remove(names, &mut record.value)
    }

    fn remove(&mut self, mut names: Vec<Arc<str>>, data: &mut SchemaAndValue) -> Result<(), Failure> {
        if self.keeps_required {
            let Some(schema) = &data.schema else {
                return Err(Failure::bad_record(format!("{} needs a schema", KEEPS_REQUIRED.name)));
            };
            let fields = structs::fields_of(schema, "dropping fields")?;
            names.retain(|name| fields.iter().any(|field| field.name == *name && field.schema.is_optional));
        }
        if names.is_empty() {
            return Ok(());
        }
        if self.removals.len() >= LISTS_MAX {
            self.removals.clear();
        }
        let removal = self
            .removals
            .entry(names)
            .or_insert_with_key(|names| ReplaceField::excluding(names.clone(), self.uses_defaults));
        removal.change(data)
    }
}
