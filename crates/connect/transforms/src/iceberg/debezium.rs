//! `DebeziumTransform`: replaces a change event with its row, and describes the change in a further field.

use klamm_connect_api::data::Cache;
use klamm_connect_api::{
    Failure, Field, Logical, Origin, Record, Schema, SchemaBuilder, Setting, Settings, Struct, Transform,
    Type, Value, Verdict, Warnings,
};

use super::change::{CHANGE, DELETE, INSERT, OPERATION, SOURCE, TIME, UPDATE, map_with_change, text_of};
use crate::common::{Made, maps, structs};

const TARGET_PATTERN: Setting = Setting::string("cdc.target.pattern")
    .doc("The text of _cdc.target, in which {db} and {table} are replaced. By default it is {db}.{table}.");
pub const SETTINGS: &[Setting] = &[TARGET_PATTERN];
const PURPOSE: &str = "Debezium transform";

const OFFSET: &str = "offset";
const TARGET: &str = "target";
const KEY: &str = "key";

struct DebeziumTransform {
    target_pattern: String,
    /// By the schemas of the row and of the key.
    schemas: Cache<(Schema, Option<Schema>), Schemas>,
    warnings: Warnings,
}

struct Schemas {
    change: Schema,
    row_with_change: Schema,
}

/// What is known of an event beside its row.
struct Change {
    operation: &'static str,
    time_ms: Value,
    offset: Option<i64>,
    source: String,
    target: String,
}

pub fn make(settings: &Settings) -> Made {
    Ok(Box::new(DebeziumTransform {
        target_pattern: settings.text(&TARGET_PATTERN).to_owned(),
        schemas: Cache::default(),
        warnings: Warnings::default(),
    }))
}

impl Transform for DebeziumTransform {
    fn set_warnings(&mut self, warnings: &Warnings) {
        self.warnings = warnings.clone();
    }

    fn apply(&mut self, record: &mut Record, origin: Option<&Origin>) -> Result<Verdict, Failure> {
        let event = &mut record.value.value;
        let has_schema = record.value.schema.is_some();
        match &*event {
            Value::Null => return Ok(Verdict::Keep),
            Value::Struct(_) if has_schema => {}
            Value::Map(_) if !has_schema => {}
            other if has_schema => return Err(structs::no_struct(other.type_name(), PURPOSE)),
            other => return Err(maps::no_map(other, PURPOSE)),
        }
        let operation = match text_of(event, OPERATION)? {
            "u" => UPDATE,
            "d" => DELETE,
            _ => INSERT,
        };
        match event.take_field(if operation == DELETE { "before" } else { "after" }) {
            Value::Struct(row) if has_schema => {
                let change = self.change(operation, event, origin)?;
                self.set_struct(record, row, change)?;
            }
            Value::Map(row) if !has_schema => {
                let change = self.change(operation, event, origin)?;
                set_map(record, row, change);
            }
            _ => return self.without_row(record),
        }
        Ok(Verdict::Keep)
    }
}

impl DebeziumTransform {
    fn change(
        &self,
        operation: &'static str,
        event: &Value,
        origin: Option<&Origin>,
    ) -> Result<Change, Failure> {
        let place = event.get(SOURCE).unwrap_or(&Value::Null);
        // Only some databases have schemas.
        let database = text_of(place, if place.get("schema").is_some() { "schema" } else { "db" })?;
        let table = text_of(place, "table")?;
        let source = format!("{database}.{table}");
        let target = match self.target_pattern.as_str() {
            "" => source.clone(),
            pattern => pattern.replace("{db}", database).replace("{table}", table),
        };
        let time_ms = event.get("ts_ms").cloned().unwrap_or_default();
        Ok(Change { operation, time_ms, offset: origin.map(|origin| origin.offset), source, target })
    }

    fn set_struct(&mut self, record: &mut Record, row: Struct, change: Change) -> Result<(), Failure> {
        let Change { operation, time_ms, offset, source, target } = change;
        let time_ms =
            time_ms.as_i64().ok_or_else(|| Failure::bad_record("the event has no number in ts_ms"))?;
        let mut members =
            vec![operation.into(), Value::Timestamp(time_ms), offset.into(), source.into(), target.into()];
        if record.key.schema.is_some() {
            members.push(record.key.value.clone());
        }
        let given = (row.schema().clone(), record.key.schema.clone());
        let schemas = self.schemas.get_or_derive(&given, || Schemas::of(&given.0, given.1.clone()))?;
        for (field, member) in schemas.change.fields().iter().zip(&members) {
            structs::check(field, member)?;
        }
        let mut values = structs::copied_with_nulls(row)?;
        values.push(Struct::new(schemas.change.clone(), members).into());
        record.value = structs::data(&schemas.row_with_change, values);
        Ok(())
    }

    /// For an event such as a truncation. As in Java, the result depends on whether it has a schema.
    fn without_row(&self, record: &Record) -> Result<Verdict, Failure> {
        let Record { topic, value, .. } = record;
        if value.schema.is_some() {
            let failure = Failure::bad_record("the event has no row, as after a TRUNCATE");
            return Err(failure.remedy("without DebeziumTransform, the sink gets such events"));
        }
        if text_of(&value.value, OPERATION)? == "t" {
            let warning = format!("DebeziumTransform drops a TRUNCATE in {topic}, so a copy keeps its rows");
            self.warnings.set(&format!("dropped TRUNCATE in {topic}"), warning);
        }
        Ok(Verdict::Drop)
    }
}

fn set_map(record: &mut Record, row: Vec<(Value, Value)>, change: Change) {
    let Change { operation, time_ms, offset, source, target } = change;
    let mut members = vec![(OPERATION, operation.into()), (TIME, time_ms)];
    members.extend(offset.map(|offset| (OFFSET, offset.into())));
    members.extend([(SOURCE, source.into()), (TARGET, target.into())]);
    if matches!(record.key.value, Value::Map(_)) {
        members.push((KEY, record.key.value.clone()));
    }
    record.value.value = map_with_change(row, members);
}

impl Schemas {
    fn of(row: &Schema, key: Option<Schema>) -> Result<Schemas, Failure> {
        let text = Schema::required(Type::String);
        let mut fields = vec![
            Field::new(OPERATION, text.clone()),
            Field::new(TIME, SchemaBuilder::logical(Logical::Timestamp)),
            Field::new(OFFSET, Schema::optional(Type::Int64)),
            Field::new(SOURCE, text.clone()),
            Field::new(TARGET, text),
        ];
        fields.extend(key.map(|key| Field::new(KEY, key)));
        let change = Schema::required(Type::Struct(fields));
        let row_with_change = structs::extended(row, [Field::new(CHANGE, change.clone())])?;
        Ok(Schemas { change, row_with_change })
    }
}
