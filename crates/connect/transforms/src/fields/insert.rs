//! `InsertField`: adds fields with the record's topic, partition, offset or time, or with a constant.

use std::sync::Arc;

use klamm_connect_api::{
    Failure, Field, Logical, Origin, Record, Schema, SchemaBuilder, SchemaCache, Setting, Settings,
    Transform, Type, Value, Verdict,
};

use crate::common::maps::{self, HashedMap};
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Made, Part};

const TOPIC: Setting =
    Setting::string("topic.field").doc("The field for the topic. With the suffix !, it is required.");
const PARTITION: Setting =
    Setting::string("partition.field").doc("The field for the partition. With the suffix !, it is required.");
const OFFSET: Setting = Setting::string("offset.field")
    .doc("In a sink, the field for the offset. With the suffix !, it is required.");
const TIMESTAMP: Setting =
    Setting::string("timestamp.field").doc("The field for the timestamp. With the suffix !, it is required.");
const STATIC_FIELD: Setting =
    Setting::string("static.field").doc("The field for static.value. With the suffix !, it is required.");
const STATIC_VALUE: Setting = Setting::string("static.value").doc("The text of static.field.");
pub const SETTINGS: &[Setting] =
    &[TOPIC, PARTITION, OFFSET, TIMESTAMP, STATIC_FIELD, STATIC_VALUE, USES_DEFAULTS];
const PURPOSE: &str = "field insertion";

/// What an added field contains.
enum Content {
    Topic,
    Partition,
    Offset,
    Timestamp,
    Constant(Arc<str>),
}

pub struct InsertField {
    part: Part,
    additions: Vec<(Field, Content)>,
    uses_defaults: bool,
    schemas: SchemaCache<Schema>,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    let all = [
        (TOPIC, Content::Topic),
        (PARTITION, Content::Partition),
        (OFFSET, Content::Offset),
        (TIMESTAMP, Content::Timestamp),
        (STATIC_FIELD, Content::Constant(settings.text(&STATIC_VALUE).into())),
    ];
    let mut additions = Vec::new();
    for (setting, content) in all {
        if let Some(spec) = settings.optional(&setting) {
            additions.push(addition(spec, content));
        }
    }
    if additions.is_empty() {
        return Err(Failure::fatal("No field insertion configured"));
    }
    if settings.is_set(&STATIC_FIELD) && !settings.is_set(&STATIC_VALUE) {
        return Err(Failure::fatal("static.field needs static.value"));
    }
    Ok(Box::new(InsertField {
        part,
        additions,
        uses_defaults: settings.flag(&USES_DEFAULTS),
        schemas: SchemaCache::default(),
    }))
}

/// `spec` is the name of the field. With the suffix `!` it is required; with `?` or no suffix it is optional.
fn addition(spec: &str, content: Content) -> (Field, Content) {
    let schema = match content {
        Content::Topic | Content::Constant(_) => SchemaBuilder::new(Type::String),
        Content::Partition => SchemaBuilder::new(Type::Int32),
        Content::Offset => SchemaBuilder::new(Type::Int64),
        Content::Timestamp => SchemaBuilder::logical(Logical::Timestamp),
    };
    let name = spec.strip_suffix(['!', '?']).unwrap_or(spec);
    let is_optional = !spec.ends_with('!');
    (Field::new(name, SchemaBuilder { is_optional, ..schema }), content)
}

impl Content {
    /// Returns the value for a map without a schema, in which a timestamp is a number.
    fn value_for_map(&self, record: &Record, origin: Option<&Origin>) -> Result<Value, Failure> {
        Ok(match self {
            Content::Topic => Arc::clone(&record.topic).into(),
            Content::Partition => record.partition.into(),
            Content::Offset => {
                let origin =
                    origin.ok_or_else(|| Failure::bad_record("offset.field works only in a sink"))?;
                origin.offset.into()
            }
            Content::Timestamp => record.timestamp_ms.into(),
            Content::Constant(text) => Arc::clone(text).into(),
        })
    }

    /// Returns the value for a struct, in which a timestamp has its logical type.
    fn value_for_struct(&self, record: &Record, origin: Option<&Origin>) -> Result<Value, Failure> {
        match self {
            Content::Timestamp => Ok(record.timestamp_ms.map_or(Value::Null, Value::Timestamp)),
            _ => self.value_for_map(record, origin),
        }
    }
}

impl InsertField {
    /// Makes the transform that adds a field with this text to the value of each record.
    pub fn constant(name: &str, text: &str, uses_defaults: bool) -> InsertField {
        let additions = vec![addition(name, Content::Constant(text.into()))];
        InsertField { part: Part::Value, additions, uses_defaults, schemas: SchemaCache::default() }
    }

    fn insert_into_map(&self, record: &mut Record, origin: Option<&Origin>) -> Result<(), Failure> {
        let mut map = HashedMap::copy_of(maps::take(&mut self.part.of(record).value, PURPOSE)?);
        for (field, content) in &self.additions {
            let value = content.value_for_map(record, origin)?;
            if !value.is_null() {
                *map.entry(&field.name) = value;
            }
        }
        self.part.of(record).value = map.into_value();
        Ok(())
    }

    fn insert_into_struct(
        &mut self,
        old: &Schema,
        record: &mut Record,
        origin: Option<&Origin>,
    ) -> Result<(), Failure> {
        let source = structs::take(&mut self.part.of(record).value, old, PURPOSE)?;
        let mut values = structs::copied(source, self.uses_defaults)?;
        for (_, content) in &self.additions {
            values.push(content.value_for_struct(record, origin)?);
        }
        let added = self.additions.iter().map(|(field, _)| field.clone());
        let schema = self.schemas.get_or_derive(old, || structs::extended(old, added))?;
        *self.part.of(record) = structs::data(schema, values);
        Ok(())
    }
}

impl Transform for InsertField {
    fn apply(&mut self, record: &mut Record, origin: Option<&Origin>) -> Result<Verdict, Failure> {
        let data = self.part.of(record);
        if data.value.is_null() {
            return Ok(Verdict::Keep);
        }
        match data.schema.clone() {
            Some(old) => self.insert_into_struct(&old, record, origin)?,
            None => self.insert_into_map(record, origin)?,
        }
        Ok(Verdict::Keep)
    }
}
