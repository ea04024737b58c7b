//! The fields that a record has. Records of a topic that have the same shapes share a statement.

use std::sync::Arc;

use klamm_connect_api::{Record, Schema, SchemaAndValue, Value};

use super::config::{Config, KeyMode};

/// The shape of a key or a value.
pub enum Shape {
    Null,
    /// Has no fields.
    Single(Option<Schema>),
    Struct(Schema),
    /// The keys of a map, such as a JSON object without a schema.
    Names(Vec<Arc<str>>),
}

/// The shape of a record.
pub struct Shapes {
    /// `None` if the key is not written.
    pub key: Option<Shape>,
    pub value: Shape,
    /// The positions of the value's fields that hold Debezium's placeholder.
    pub unchanged: Vec<usize>,
}

impl Shape {
    fn of(data: &SchemaAndValue) -> Shape {
        match &data.value {
            Value::Null => Shape::Null,
            Value::Struct(fields) => Shape::Struct(fields.schema().clone()),
            Value::Map(entries) => {
                let names: Option<_> = entries.iter().map(|(key, _)| key.as_str().map(Arc::from)).collect();
                names.map_or_else(|| Shape::Single(data.schema.clone()), Shape::Names)
            }
            _ => Shape::Single(data.schema.clone()),
        }
    }

    fn matches(&self, data: &SchemaAndValue) -> bool {
        match (self, &data.value) {
            (Shape::Null, Value::Null) => true,
            (Shape::Struct(schema), Value::Struct(fields)) => schema == fields.schema(),
            (Shape::Names(names), Value::Map(entries)) => {
                names.len() == entries.len()
                    && names.iter().zip(entries).all(|(name, (key, _))| key.as_str() == Some(name))
            }
            (_, Value::Null | Value::Struct(_) | Value::Map(_)) => false,
            (Shape::Single(schema), _) => *schema == data.schema,
            _ => false,
        }
    }

    /// The names and schemas of the fields; `None` if the shape cannot have any.
    pub fn fields(&self) -> Option<Vec<(Arc<str>, Option<Schema>)>> {
        match self {
            Shape::Struct(schema) => {
                Some(schema.fields().iter().map(|it| (it.name.clone(), Some(it.schema.clone()))).collect())
            }
            Shape::Names(names) => Some(names.iter().map(|name| (name.clone(), None)).collect()),
            Shape::Null | Shape::Single(_) => None,
        }
    }
}

impl Shapes {
    pub fn of(record: &Record, config: &Config) -> Shapes {
        let key = (config.key_mode == KeyMode::RecordKey).then(|| Shape::of(&record.key));
        Shapes { key, value: Shape::of(&record.value), unchanged: unchanged(record, config) }
    }

    /// `unchanged` is the result of [`unchanged`] for the record.
    pub fn matches(&self, record: &Record, unchanged: &[usize]) -> bool {
        self.value.matches(&record.value)
            && self.key.as_ref().is_none_or(|key| key.matches(&record.key))
            && self.unchanged == unchanged
    }
}

/// See [`Shapes::unchanged`].
pub fn unchanged(record: &Record, config: &Config) -> Vec<usize> {
    let values = (0..).map_while(|at| field(&record.value.value, at));
    values.enumerate().filter(|(_, value)| config.placeholders.contains(value)).map(|(at, _)| at).collect()
}

/// The value of a struct's field or a map's entry.
pub fn field(value: &Value, position: usize) -> Option<&Value> {
    match value {
        Value::Struct(fields) => fields.values().get(position),
        Value::Map(entries) => entries.get(position).map(|(_, value)| value),
        _ => None,
    }
}
