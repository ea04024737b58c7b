//! `ExtractNewRecordState`: replaces a change event with its row.

use std::sync::Arc;

use klamm_connect_api::{
    Failure, Header, Origin, Record, Schema, SchemaAndValue, SchemaCache, Setting, Settings, Struct,
    Transform, Type, Value, Verdict, Warnings,
};

use super::deletes::{Deletes, MODE, OLD_DELETE_MODE, OLD_DROPS_TOMBSTONES, handling_of_deletes};
use super::dropped_fields::{self, DroppedFields};
use super::envelope::{self, AFTER, BEFORE, OPERATION};
use super::metadata::Metadata;
use crate::common::Made;
use crate::common::structs::{self, USES_DEFAULTS};
use crate::fields::insert::InsertField;

const ROUTE: Setting =
    Setting::string("route.by.field").default("").doc("A field of the row whose text is the new topic.");
const FIELDS: Setting = Setting::list("add.fields")
    .default("")
    .doc("Fields of the event that are added to the row, such as op or source.lsn:position.");
const FIELDS_PREFIX: Setting =
    Setting::string("add.fields.prefix").default("__").doc("The beginning of the names of added fields.");
const HEADERS: Setting =
    Setting::list("add.headers").default("").doc("Fields of the event that are added as headers.");
const HEADERS_PREFIX: Setting =
    Setting::string("add.headers.prefix").default("__").doc("The beginning of the names of added headers.");
pub const SETTINGS: &[Setting] = &[
    MODE,
    ROUTE,
    FIELDS,
    FIELDS_PREFIX,
    HEADERS,
    HEADERS_PREFIX,
    USES_DEFAULTS,
    dropped_fields::HEADER,
    dropped_fields::FROM_KEY,
    dropped_fields::KEEPS_REQUIRED,
    OLD_DELETE_MODE,
    OLD_DROPS_TOMBSTONES,
];
const PURPOSE: &str = "extracting the row";

/// The last argument of `structs::copied` if nulls stay null.
const WITHOUT_DEFAULTS: bool = false;

struct ExtractNewRecordState {
    deletes: Deletes,
    keeps_tombstones: bool,
    /// In the modes that rewrite, these add the field `__deleted` with the text "true" or "false".
    deleted_marker: InsertField,
    not_deleted_marker: InsertField,
    /// The setting `route.by.field`. If it is empty, records keep their topic.
    route_field: String,
    /// The settings `add.fields` and `add.headers`.
    fields: Metadata,
    headers: Metadata,
    dropped: DroppedFields,
    /// The value of the header for the operation of a tombstone.
    delete_operation: SchemaAndValue,
    /// The schema of a row with the added fields, by the schema of the envelope and then by that of the row.
    schemas: SchemaCache<SchemaCache<Schema>>,
    warnings: Warnings,
}

pub fn make(settings: &Settings) -> Made {
    let uses_defaults = settings.flag(&USES_DEFAULTS);
    let (deletes, keeps_tombstones) = handling_of_deletes(settings);
    Ok(Box::new(ExtractNewRecordState {
        deletes,
        keeps_tombstones,
        deleted_marker: InsertField::constant("__deleted", "true", uses_defaults),
        not_deleted_marker: InsertField::constant("__deleted", "false", uses_defaults),
        route_field: settings.text(&ROUTE).to_owned(),
        fields: Metadata::new(settings.text(&FIELDS), settings.text(&FIELDS_PREFIX))?,
        headers: Metadata::new(settings.text(&HEADERS), settings.text(&HEADERS_PREFIX))?,
        dropped: DroppedFields::new(settings),
        delete_operation: SchemaAndValue::new(&Schema::required(Type::String), "d"),
        schemas: SchemaCache::default(),
        warnings: Warnings::default(),
    }))
}

impl Transform for ExtractNewRecordState {
    fn set_warnings(&mut self, warnings: &Warnings) {
        self.warnings = warnings.clone();
    }

    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        if record.value.value.is_null() {
            for name in self.headers.names_of_operation() {
                record.headers.push(Header { key: Arc::clone(name), value: self.delete_operation.clone() });
            }
            return Ok(if self.keeps_tombstones { Verdict::Keep } else { Verdict::Drop });
        }
        let Some(schema) = envelope::schema_of(&record.value) else { return Ok(Verdict::Keep) };
        let event = structs::take(&mut record.value.value, &schema, PURPOSE)?;
        for located in self.headers.locate(&schema)? {
            let value = SchemaAndValue::new(&located.field.schema, located.value_in(&event));
            record.headers.push(Header { key: Arc::clone(&located.field.name), value });
        }
        let after = structs::index_of(&schema, AFTER)?;
        let is_delete = event.values()[after].is_null();
        let row = if is_delete { structs::index_of(&schema, BEFORE)? } else { after };
        // A truncation has no row.
        if event.values()[row].is_null() {
            if event.get(OPERATION).and_then(Value::as_str) == Some("t") {
                let warning = format!(
                    "ExtractNewRecordState drops a TRUNCATE in {}, so a copy keeps its rows; \
                     io.debezium.connector.jdbc.JdbcSinkConnector applies it with truncate.enabled=true \
                     and without this transform",
                    record.topic
                );
                self.warnings.set(&format!("dropped TRUNCATE in {}", record.topic), warning);
            }
            return Ok(Verdict::Drop);
        }
        if is_delete && self.deletes == Deletes::Dropped {
            return Ok(Verdict::Drop);
        }
        if is_delete {
            self.route(&event.values()[row], &mut record.topic)?;
        }
        self.extract(event, row, after, record)?;
        Ok(Verdict::Keep)
    }
}

impl ExtractNewRecordState {
    /// Replaces `topic` with the text of the row's field `route.by.field`, unless that is null or blank.
    fn route(&self, row: &Value, topic: &mut Arc<str>) -> Result<(), Failure> {
        if self.route_field.is_empty() {
            return Ok(());
        }
        let Value::Struct(row) = row else { return Err(structs::no_struct(row.type_name(), PURPOSE)) };
        let position = structs::index_of(row.schema(), &self.route_field)?;
        let kind = &row.schema().fields()[position].schema.kind;
        match (kind, &row.values()[position]) {
            (_, Value::String(text)) if !text.trim().is_empty() => *topic = Arc::clone(text),
            (Type::String, _) => {}
            _ => {
                return Err(Failure::bad_record(format!(
                    "Field '{}' is not of type STRING",
                    self.route_field
                )));
            }
        }
        Ok(())
    }

    /// Replaces the value of the record with the row of its event.
    ///
    /// `after` is the position of the field `after` in the event. `row` is the same position, or that of the
    /// field `before` if the event is a delete.
    fn extract(
        &mut self,
        mut event: Struct,
        row: usize,
        after: usize,
        record: &mut Record,
    ) -> Result<(), Failure> {
        let schema = event.schema().clone();
        let is_delete = row != after;
        if is_delete && self.deletes != Deletes::OldRow {
            let has_schema = self.deletes == Deletes::NullWithSchema;
            let row_schema = if has_schema { Some(schema.fields()[after].schema.clone()) } else { None };
            record.value = SchemaAndValue { schema: row_schema, value: Value::Null };
            return self.dropped.apply(record);
        }
        let added: Vec<Value> =
            self.fields.locate(&schema)?.iter().map(|located| located.value_in(&event)).collect();
        let value = std::mem::take(&mut event.values_mut()[row]);
        record.value = SchemaAndValue::new(&schema.fields()[row].schema, value);
        if self.deletes == Deletes::OldRow {
            let marker = if is_delete { &mut self.deleted_marker } else { &mut self.not_deleted_marker };
            marker.apply(record, None)?;
        }
        // Debezium removes fields from a delete before it adds others, and from other events afterwards.
        if is_delete {
            self.dropped.apply(record)?;
            return self.add_fields(&schema, added, &mut record.value);
        }
        self.route(&record.value.value, &mut record.topic)?;
        self.add_fields(&schema, added, &mut record.value)?;
        self.dropped.apply(record)
    }

    /// Appends the fields of `add.fields` to the row in `data`. `added` has their values.
    fn add_fields(
        &mut self,
        envelope: &Schema,
        added: Vec<Value>,
        data: &mut SchemaAndValue,
    ) -> Result<(), Failure> {
        let row = match std::mem::take(&mut data.value) {
            Value::Struct(row) => row,
            other => return Err(structs::no_struct(other.type_name(), PURPOSE)),
        };
        let old = row.schema().clone();
        let located = self.fields.locate(envelope)?;
        let schemas_by_row = self.schemas.get_or_derive(envelope, || Ok(SchemaCache::default()))?;
        let schema = schemas_by_row.get_or_derive(&old, || {
            let mut fields = old.fields().to_vec();
            fields.extend(located.iter().map(|located| located.field.clone()));
            Ok(structs::like(&old, structs::type_of(fields)?).build())
        })?;
        for (located, value) in located.iter().zip(&added) {
            structs::check(&located.field, value)?;
        }
        let mut values = structs::copied(row, WITHOUT_DEFAULTS)?;
        values.extend(added);
        *data = structs::data(schema, values);
        Ok(())
    }
}
