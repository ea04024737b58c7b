//! Replaces the change event of an outbox table with the message in its row.

use std::sync::Arc;

use klamm_connect_api::data::Cache;
use klamm_connect_api::{
    Failure, Field, Header, Origin, Record, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Settings,
    Struct, Transform, Value, Verdict, Warnings,
};
use klamm_java::java_trim;

use super::columns::Columns;
use super::expansion::Expansion;
use super::settings::{EMPTY_IS_TOMBSTONE, EXPANDS, OLD_ON_UPDATE, ON_UPDATE, REGEX, REPLACEMENT};
use crate::common::settings::text_or_older;
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Made, Replacement, TopicCache};
use crate::debezium::envelope::{self, AFTER, OPERATION};
use crate::times;

struct EventRouter {
    settings: Settings,
    uses_defaults: bool,
    is_empty_a_tombstone: bool,
    /// The setting `table.op.invalid.behavior`, in lower case.
    on_update: String,
    dropped_updates: u64,
    warnings: Warnings,
    replacement: Replacement,
    /// The topic for each text of the routing column, or `None` if that text is the topic.
    topics: TopicCache<Option<Arc<str>>>,
    expansion: Option<Expansion>,
    columns: SchemaCache<Columns>,
    envelopes: Cache<EnvelopeKey, Schema>,
}

/// What the schema of a value with additional fields depends on.
#[derive(Clone, PartialEq, Eq, Hash)]
struct EnvelopeKey {
    row: Schema,
    payload: Schema,
    route: Arc<str>,
    version: Option<i32>,
}

pub fn make(settings: &Settings) -> Made {
    Ok(Box::new(EventRouter {
        settings: settings.clone(),
        uses_defaults: settings.flag(&USES_DEFAULTS),
        is_empty_a_tombstone: settings.flag(&EMPTY_IS_TOMBSTONE),
        on_update: text_or_older(settings, &ON_UPDATE, &OLD_ON_UPDATE).to_ascii_lowercase(),
        dropped_updates: 0,
        warnings: Warnings::default(),
        replacement: Replacement::new(settings.text(&REGEX), settings.text(&REPLACEMENT))?,
        topics: TopicCache::default(),
        expansion: settings.flag(&EXPANDS).then(|| Expansion::new(settings)),
        columns: SchemaCache::default(),
        envelopes: Cache::default(),
    }))
}

impl Transform for EventRouter {
    fn set_warnings(&mut self, warnings: &Warnings) {
        self.warnings = warnings.clone();
        if let Some(expansion) = &mut self.expansion {
            expansion.set_warnings(warnings);
        }
    }

    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        if record.value.value.is_null() {
            return Ok(Verdict::Drop);
        }
        if envelope::schema_of(&record.value).is_none() {
            return Ok(Verdict::Keep);
        }
        let event = std::mem::take(&mut record.value.value);
        match event.get(OPERATION).and_then(Value::as_str) {
            // Applications remove the rows whose messages are written.
            Some("d" | "t") => return Ok(Verdict::Drop),
            Some("u") => return self.drop_update(&record.topic),
            _ => {}
        }
        let Some(Value::Struct(row)) = event.get(AFTER) else {
            return Err(Failure::bad_record("the change event has no row"));
        };
        record.timestamp_ms = event.get("ts_ms").and_then(Value::as_i64);
        self.route(&Row { fields: row, uses_defaults: self.uses_defaults }, record)?;
        Ok(Verdict::Keep)
    }
}

impl EventRouter {
    fn drop_update(&mut self, topic: &str) -> Result<Verdict, Failure> {
        self.dropped_updates += 1;
        let count = self.dropped_updates;
        match self.on_update.as_str() {
            "fatal" => {
                return Err(Failure::bad_record("a row was updated, and table.op.invalid.behavior is fatal"));
            }
            // The lines become rarer, because some applications update every row.
            _ if !count.is_power_of_two() => {}
            "error" => tracing::error!("EventRouter drops an update in {topic} ({count} so far)"),
            _ => tracing::warn!("EventRouter drops an update in {topic} ({count} so far)"),
        }
        if count == 1 {
            self.warnings.set("outbox updates", "EventRouter drops updates; insert a row for each message");
        }
        Ok(Verdict::Drop)
    }

    /// Sets all parts of the record from the row.
    fn route(&mut self, row: &Row<'_>, record: &mut Record) -> Result<(), Failure> {
        let schema = row.fields.schema();
        let found = self.columns.get_or_derive(schema, || Columns::find(schema, &self.settings));
        let columns = &*found.map_err(|failure| failure.context(&record.topic))?;
        let Value::String(route) = row.value(columns.route) else {
            return Err(row.invalid(columns.route, "text for the topic"));
        };
        // An invalid replacement fails for every row, so it must not be skipped.
        let topic =
            self.topics.get_or_derive(&route, || self.replacement.apply(&route).map_err(Failure::fatal))?;
        record.topic = Arc::clone(topic.as_ref().unwrap_or(&route));
        record.partition = row.integer(columns.partition)?;
        record.timestamp_ms = row.time(columns.timestamp)?.or(record.timestamp_ms);
        record.key = row.data(columns.key);
        for (name, column) in &columns.headers {
            record.headers.push(Header { key: Arc::clone(name), value: row.data(*column) });
        }

        let stored = row.value(columns.payload);
        let is_empty = stored.is_null() || stored.as_str().is_some_and(|text| java_trim(text).is_empty());
        if is_empty && self.is_empty_a_tombstone {
            record.value = SchemaAndValue::NULL;
            return Ok(());
        }
        let expanded = self.expansion.as_mut().and_then(|expansion| expansion.expand(&stored));
        let (payload_schema, payload) =
            expanded.unwrap_or_else(|| (row.schema(columns.payload).clone(), stored));
        let Some(additions) = &columns.envelope else {
            record.value = SchemaAndValue { schema: Some(payload_schema), value: payload };
            return Ok(());
        };

        let version = row.integer(columns.version)?;
        let key = EnvelopeKey { row: schema.clone(), payload: payload_schema, route, version };
        let envelope = self.envelopes.get_or_derive(&key, || key.schema(additions))?;
        let mut values = vec![payload];
        values.extend(additions.iter().map(|(_, column)| row.value(*column)));
        record.value = structs::data(envelope, values);
        Ok(())
    }
}

impl EnvelopeKey {
    fn schema(&self, additions: &[(Arc<str>, usize)]) -> Result<Schema, Failure> {
        let mut fields = vec![Field::new("payload", self.payload.clone())];
        for (name, column) in additions {
            fields.push(Field::new(Arc::clone(name), self.row.fields()[*column].schema.clone()));
        }
        let kind = structs::type_of(fields).map_err(Failure::fatal)?;
        // `shop.public.outbox.Value` becomes `shop.public.outbox.ROUTE.Value`.
        let mut parts: Vec<&str> = self.row.name.iter().flat_map(|name| name.split('.')).collect();
        parts.insert(parts.len().saturating_sub(1), &self.route);
        Ok(SchemaBuilder { name: Some(parts.join(".")), version: self.version, ..SchemaBuilder::new(kind) }
            .build())
    }
}

/// A row of the outbox. Its columns are given by their positions.
struct Row<'a> {
    fields: &'a Struct,
    uses_defaults: bool,
}

impl Row<'_> {
    fn field(&self, column: usize) -> &Field {
        &self.fields.schema().fields()[column]
    }

    fn schema(&self, column: usize) -> &Schema {
        &self.field(column).schema
    }

    fn value(&self, column: usize) -> Value {
        let mut value = self.fields.values()[column].clone();
        structs::fill(self.field(column), &mut value, self.uses_defaults);
        value
    }

    fn data(&self, column: usize) -> SchemaAndValue {
        SchemaAndValue::new(self.schema(column), self.value(column))
    }

    /// Returns `None` without a column, and for null.
    fn integer(&self, column: Option<usize>) -> Result<Option<i32>, Failure> {
        let Some(column) = column else { return Ok(None) };
        let value = self.value(column);
        match value.as_i64().and_then(|number| i32::try_from(number).ok()) {
            None if !value.is_null() => Err(self.invalid(column, "integer of 32 bits")),
            number => Ok(number),
        }
    }

    /// Returns `None` without a column, and for null. The default is not used: for `now()`, it is 1970.
    fn time(&self, column: Option<usize>) -> Result<Option<i64>, Failure> {
        let Some(column) = column else { return Ok(None) };
        let value = &self.fields.values()[column];
        match times::millis_of(Some(self.schema(column)), value).filter(|millis| *millis >= 0) {
            None if !value.is_null() => Err(self.invalid(column, "time since 1970")),
            millis => Ok(millis),
        }
    }

    fn invalid(&self, column: usize, expected: &str) -> Failure {
        Failure::bad_record(format!("the column {} has no {expected}", self.field(column).name))
    }
}
