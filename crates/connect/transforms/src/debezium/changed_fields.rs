//! `ExtractChangedRecordState`: adds headers that list the changed and the unchanged columns of an update.

use std::sync::Arc;

use klamm_connect_api::{
    Failure, Field, Header, Origin, Record, Schema, SchemaAndValue, SchemaBuilder, Setting, Settings,
    Transform, Type, Value, Verdict,
};

use super::envelope::{self, AFTER, BEFORE};
use crate::common::Made;

const CHANGED: Setting = Setting::string("header.changed.name").doc("The header for the changed columns.");
const UNCHANGED: Setting = Setting::string("header.unchanged.name").doc("The header for the other columns.");
pub const SETTINGS: &[Setting] = &[CHANGED, UNCHANGED];

/// The name and the schema of each header that is added.
struct ChangedFields {
    changed: Option<Field>,
    unchanged: Option<Field>,
}

pub fn make(settings: &Settings) -> Made {
    Ok(Box::new(ChangedFields {
        changed: header_named(settings.text(&CHANGED)),
        unchanged: header_named(settings.text(&UNCHANGED)),
    }))
}

fn header_named(name: &str) -> Option<Field> {
    let list = SchemaBuilder::new(Type::Array(Schema::optional(Type::String)));
    (!name.is_empty()).then(|| Field::new(name, list.optional().named(name)))
}

impl Transform for ChangedFields {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        let event = &record.value.value;
        if event.is_null() || envelope::schema_of(&record.value).is_none() {
            return Ok(Verdict::Keep);
        }
        let mut changed = Vec::new();
        let mut unchanged = Vec::new();
        if let Some(Value::Struct(before)) = event.get(BEFORE)
            && let Some(Value::Struct(after)) = event.get(AFTER)
        {
            for (field, value) in after.iter() {
                let is_same = before.get_without_default(&field.name) == Some(value);
                let names = if is_same { &mut unchanged } else { &mut changed };
                names.push(Value::String(Arc::clone(&field.name)));
            }
        }
        for (header, names) in [(&self.changed, changed), (&self.unchanged, unchanged)] {
            let Some(header) = header else { continue };
            let value = SchemaAndValue::new(&header.schema, Value::Array(names));
            record.headers.push(Header { key: Arc::clone(&header.name), value });
        }
        Ok(Verdict::Keep)
    }
}
