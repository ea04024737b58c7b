//! Selects the fields that are written, by `pk.mode`, `pk.fields` and `fields.whitelist`.

use std::sync::Arc;

use klamm_base::SortedSet;
use klamm_connect_api::{Failure, Schema, Type};

use super::config::{Config, KeyMode};
use super::shape::{Shape, Shapes};

pub const KAFKA_NAMES: [&str; 3] = ["__connect_topic", "__connect_partition", "__connect_offset"];

/// Where a column's value is in a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    Topic,
    Partition,
    Offset,
    WholeKey,
    /// The position of a field.
    Key(usize),
    Value(usize),
}

/// A field that is written.
#[derive(Clone)]
pub struct Selected {
    /// The name of its column.
    pub name: Arc<str>,
    pub schema: Option<Schema>,
    pub source: Source,
    pub is_key: bool,
}

/// The fields of the row's key, and then the others.
pub fn select(shapes: &Shapes, config: &Config) -> Result<Vec<Selected>, Failure> {
    let of_value = of_value(&shapes.value, config)?;
    let mut selected = keys(shapes, &of_value, config)?;
    let is_listed = |name: &str| config.whitelist.is_empty() || config.whitelist.iter().any(|it| it == name);
    let key_count = selected.len();
    for field in of_value {
        if is_listed(&field.name) && !selected[..key_count].iter().any(|key| key.name == field.name) {
            selected.push(field);
        }
    }
    if selected.is_empty() || key_count == 0 && config.key_mode != KeyMode::None {
        return Err(Failure::bad_record("the record has no fields to write, or none for the key of its row"));
    }
    name_columns(&mut selected, config)?;
    Ok(selected)
}

fn of_value(shape: &Shape, config: &Config) -> Result<Vec<Selected>, Failure> {
    match shape {
        Shape::Null if config.deletes => Ok(Vec::new()),
        Shape::Null => {
            Err(Failure::bad_record("the record is a tombstone; set delete.enabled=true, or filter it out"))
        }
        _ => all(shape, Source::Value).ok_or_else(|| {
            Failure::bad_record("the value is neither a struct nor a JSON object; check value.converter")
        }),
    }
}

fn all(shape: &Shape, source: fn(usize) -> Source) -> Option<Vec<Selected>> {
    let select = |(at, (name, schema))| Selected { name, schema, source: source(at), is_key: false };
    Some(shape.fields()?.into_iter().enumerate().map(select).collect())
}

fn keys(shapes: &Shapes, of_value: &[Selected], config: &Config) -> Result<Vec<Selected>, Failure> {
    match (&shapes.key, config.key_mode) {
        (Some(Shape::Null), _) => {
            Err(Failure::bad_record("the record has no key, but pk.mode is record_key"))
        }
        (Some(Shape::Single(schema)), _) => match &config.key_fields[..] {
            [name] => Ok(vec![key(name, schema.clone(), Source::WholeKey)]),
            _ => Err(Failure::bad_record("the key has no fields, so pk.fields must name exactly one column")),
        },
        (Some(shape), _) => named(&all(shape, Source::Key).unwrap_or_default(), "key", config),
        (None, KeyMode::RecordValue) => named(of_value, "value", config),
        (None, KeyMode::Kafka) => Ok(coordinates(config)),
        (None, _) => Ok(Vec::new()),
    }
}

fn key(name: &str, schema: Option<Schema>, source: Source) -> Selected {
    Selected { name: name.into(), schema, source, is_key: true }
}

/// The fields that `pk.fields` names, or all.
fn named(fields: &[Selected], part: &str, config: &Config) -> Result<Vec<Selected>, Failure> {
    let as_key = |field: &Selected| Selected { is_key: true, ..field.clone() };
    let find = |name: &String| {
        let found = fields.iter().find(|field| *field.name == **name).map(as_key);
        found.ok_or_else(|| Failure::bad_record(format!("the {part} lacks the field {name} of pk.fields")))
    };
    match config.key_fields.is_empty() {
        true => Ok(fields.iter().map(as_key).collect()),
        false => config.key_fields.iter().map(find).collect(),
    }
}

fn coordinates(config: &Config) -> Vec<Selected> {
    let parts =
        [(Type::String, Source::Topic), (Type::Int32, Source::Partition), (Type::Int64, Source::Offset)];
    let name = |at: usize| config.key_fields.get(at).map_or(KAFKA_NAMES[at], String::as_str);
    let select = |(at, (kind, source))| key(name(at), Some(Schema::required(kind)), source);
    parts.into_iter().enumerate().map(select).collect()
}

/// Replaces the names of fields by those of their columns.
fn name_columns(selected: &mut [Selected], config: &Config) -> Result<(), Failure> {
    let mut seen = SortedSet::new();
    for field in selected {
        let name = config.names.stored(&field.name).filter(|name| seen.insert(name.clone()));
        let invalid =
            || Failure::bad_record(format!("the field {:?} has no column name of its own", field.name));
        field.name = name.ok_or_else(invalid)?.into();
    }
    Ok(())
}
