//! `KafkaMetadataTransform`: adds the topic, the partition, the offset and the time of a sink's record to its value.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Field, Origin, Record, Schema, SchemaAndValue, SchemaCache, Setting, Settings, Struct,
    Transform, Type, Value, Verdict,
};

use crate::common::maps::{self, HashedMap};
use crate::common::{Made, structs};

const FIELD_NAME: Setting = Setting::string("field_name")
    .default("_kafka_metadata")
    .doc("The name of the nested field, or else the beginning of the names of the new fields.");
const NESTED: Setting =
    Setting::boolean("nested", false).doc("Whether the new fields are in one nested field.");
const EXTERNAL: Setting = Setting::string("external_field")
    .rule(Rule::Custom(|text| (text.matches(',').count() != 1).then(|| "it must be NAME,TEXT".to_owned())))
    .doc("A further field with a constant, as NAME,TEXT.");
pub const SETTINGS: &[Setting] = &[FIELD_NAME, NESTED, EXTERNAL];
const PURPOSE: &str = "KafkaMetadata transform";

struct KafkaMetadata {
    /// Those of the topic, the partition, the offset, the time and the constant.
    fields: Vec<Field>,
    constant: Option<Value>,
    /// The field that contains `fields`, unless they are added to the value itself.
    nest: Option<Field>,
    schemas: SchemaCache<Schema>,
}

pub fn make(settings: &Settings) -> Made {
    let name = settings.text(&FIELD_NAME);
    let is_nested = settings.flag(&NESTED);
    let prefix = if is_nested { String::new() } else { format!("{name}_") };
    let field = |name: &str, schema: Schema| Field::new(format!("{prefix}{name}"), schema);
    let mut fields = vec![
        field("topic", Schema::required(Type::String)),
        field("partition", Schema::required(Type::Int32)),
        field("offset", Schema::required(Type::Int64)),
        field("timestamp", Schema::optional(Type::Int64)),
    ];
    let external = settings.text(&EXTERNAL).split_once(',');
    fields.extend(external.map(|(name, _)| field(name, Schema::required(Type::String))));
    let kind = structs::type_of(fields.clone()).map_err(|failure| Failure::fatal(failure.message))?;
    Ok(Box::new(KafkaMetadata {
        fields,
        constant: external.map(|(_, text)| text.into()),
        nest: is_nested.then(|| Field::new(name, Schema::required(kind))),
        schemas: SchemaCache::default(),
    }))
}

impl Transform for KafkaMetadata {
    fn apply(&mut self, record: &mut Record, origin: Option<&Origin>) -> Result<Verdict, Failure> {
        if record.value.value.is_null() {
            return Ok(Verdict::Keep);
        }
        let origin = origin.ok_or_else(|| Failure::fatal("KafkaMetadataTransform works only in a sink"))?;
        let partition = record.partition.unwrap_or(origin.partition.partition);
        let topic = Arc::clone(&record.topic);
        let mut added =
            vec![topic.into(), partition.into(), origin.offset.into(), record.timestamp_ms.into()];
        added.extend(self.constant.clone());
        match record.value.schema.clone() {
            Some(old) => self.add_to_struct(&mut record.value, &old, added)?,
            None => self.add_to_map(&mut record.value.value, added)?,
        }
        Ok(Verdict::Keep)
    }
}

impl KafkaMetadata {
    fn add_to_struct(
        &mut self,
        data: &mut SchemaAndValue,
        old: &Schema,
        added: Vec<Value>,
    ) -> Result<(), Failure> {
        let mut values = structs::copied_with_nulls(structs::take(&mut data.value, old, PURPOSE)?)?;
        let fields = match &self.nest {
            Some(nest) => {
                values.push(Struct::new(nest.schema.clone(), added).into());
                std::slice::from_ref(nest)
            }
            None => {
                values.extend(added);
                self.fields.as_slice()
            }
        };
        let schema = self.schemas.get_or_derive(old, || structs::extended(old, fields.iter().cloned()))?;
        *data = structs::data(schema, values);
        Ok(())
    }

    /// A record without a time gets no entry for it.
    fn add_to_map(&self, value: &mut Value, added: Vec<Value>) -> Result<(), Failure> {
        let mut map = HashedMap::copy_of(maps::take(value, PURPOSE)?);
        let names = self.fields.iter().map(|field| Arc::clone(&field.name));
        let entries = names.zip(added).filter(|(_, value)| !value.is_null());
        match &self.nest {
            Some(nest) => *map.entry(&nest.name) = HashedMap::of(entries).into_value(),
            None => entries.for_each(|(name, value)| *map.entry(&name) = value),
        }
        *value = map.into_value();
        Ok(())
    }
}
