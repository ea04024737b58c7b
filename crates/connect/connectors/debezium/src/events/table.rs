//! The topic and the schemas of a table, and its keys and rows as structs.

use std::sync::Arc;

use klamm_connect_api::{Failure, Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value};
use tracing::warn;

use super::column::{Cell, Column};
use super::description::{Description, Relation};
use crate::settings::Options;
use crate::settings::supported::TOPIC_PREFIX;
use crate::types::{optional, required};

pub struct Table {
    pub relation: Relation,
    /// The name in messages and in the metadata of transactions: `schema.table`.
    pub id: Arc<str>,
    /// The fields `schema` and `table` of the source block.
    pub names: [Value; 2],
    pub topic: Arc<str>,
    /// The schema of the records' values.
    pub envelope: Schema,
    /// `None` if the table has no key.
    key: Option<ColumnStruct>,
    row: ColumnStruct,
    /// The positions of the enums in `row`.
    enums: Vec<usize>,
}

/// The struct that some columns form: the key, or the row in `before` and `after`.
struct ColumnStruct {
    schema: Schema,
    columns: Vec<Column>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    Required,
    Optional,
}

impl Table {
    /// `blocks` are the fields `source` and `transaction`.
    pub fn new(
        relation: Relation,
        description: &Description,
        options: &Options,
        blocks: [Field; 2],
    ) -> Result<Table, Failure> {
        let id = format!("{}.{}", relation.schema, relation.name);
        let parts = [options.text(&TOPIC_PREFIX), &relation.schema, &relation.name];
        let topic = options.topic(&parts);
        let named = |suffix| options.schema_names.of_schema(&format!("{topic}.{suffix}"));
        let mut columns = Vec::new();
        for (index, column) in relation.columns.iter().enumerate() {
            if options.columns.allows(&format!("{id}.{}", column.name))? {
                columns.extend(Column::new(&relation, index, description, options));
            }
        }
        // A row is optional, because an insert has no `before` and a delete no `after`.
        let row = ColumnStruct::new(&named("Value"), columns, Presence::Optional)?;
        let indexes = key_indexes(&relation, description, options)?;
        let key = if indexes.is_empty() {
            None
        } else {
            let columns = key_columns(&relation, &indexes, description, options)?;
            Some(ColumnStruct::new(&named("Key"), columns, Presence::Required)?)
        };
        let enums =
            (0..row.columns.len()).filter(|index| row.columns[*index].codec.labels().is_some()).collect();
        Ok(Table {
            id: id.into(),
            names: [relation.schema.as_str().into(), relation.name.as_str().into()],
            envelope: envelope(&named("Envelope"), &row.schema, blocks),
            topic: topic.into(),
            enums,
            key,
            row,
            relation,
        })
    }

    /// Whether a key or a value contains the column with this position.
    pub fn uses(&self, index: usize) -> bool {
        let is_in_key = self.key.as_ref().is_some_and(|key| key.contains(index));
        is_in_key || self.row.contains(index)
    }

    /// The labels of a row that the schemas of their enums lack, with the positions of their columns.
    pub fn unknown_labels(&self, row: &[Cell<'_>]) -> impl Iterator<Item = (usize, String)> {
        self.enums.iter().map(|index| &self.row.columns[*index]).filter_map(|column| {
            let Some(Cell::Text(text)) = row.get(column.index) else { return None };
            let is_known = column.codec.labels().unwrap_or_default().iter().any(|label| label == text);
            if is_known { None } else { Some((column.index, (*text).to_owned())) }
        })
    }

    /// The positions, in ascending order, of the unchanged values that `old` lacks too and that have no placeholder.
    pub fn unavailable(&self, row: &[Cell<'_>], old: Option<&[Cell<'_>]>) -> Vec<usize> {
        let mut indexes = Vec::new();
        for column in &self.row.columns {
            let Some(cell) = row.get(column.index) else { continue };
            if column.placeholder.is_none() && cell.or_from(old, column.index) == Cell::Unchanged {
                indexes.push(column.index);
            }
        }
        indexes
    }

    /// The key and the value of a row. Unchanged values are taken from `old`, which must have been read before.
    pub fn read(
        &self,
        row: &[Cell<'_>],
        old: Option<&[Cell<'_>]>,
    ) -> Result<(SchemaAndValue, Value), Failure> {
        let id = &self.id;
        let found = row.len();
        let expected = self.relation.columns.len();
        if found != expected {
            return Err(Failure::fatal(format!("a row of {id} has {found} columns instead of {expected}")));
        }
        let key = match &self.key {
            Some(key) => SchemaAndValue::new(&key.schema, key.read(row, old)?),
            None => SchemaAndValue::NULL,
        };
        Ok((key, self.row.read(row, old)?))
    }
}

impl ColumnStruct {
    fn new(name: &str, columns: Vec<Column>, presence: Presence) -> Result<ColumnStruct, Failure> {
        let fields: Vec<Field> = columns.iter().map(|column| column.field.clone()).collect();
        let is_optional = presence == Presence::Optional;
        let schema =
            SchemaBuilder { is_optional, ..SchemaBuilder::new(Type::Struct(fields)).named(name) }.build();
        // The adjustment of names can give two columns the same field name.
        for (index, field) in schema.fields().iter().enumerate() {
            if schema.index_of(&field.name) != Some(index) {
                return Err(Failure::fatal(format!(
                    "{name} would have two fields named {}; use field.name.adjustment.mode=avro_unicode",
                    field.name
                )));
            }
        }
        Ok(ColumnStruct { schema, columns })
    }

    fn contains(&self, index: usize) -> bool {
        self.columns.iter().any(|column| column.index == index)
    }

    fn read(&self, row: &[Cell<'_>], old: Option<&[Cell<'_>]>) -> Result<Value, Failure> {
        let mut values = Vec::with_capacity(self.columns.len());
        for column in &self.columns {
            values.push(column.value(row, old)?);
        }
        Ok(Struct::new(self.schema.clone(), values).into())
    }
}

/// The columns of the key. One of an unknown type is an error: if it were left out, different rows would have
/// one key.
fn key_columns(
    relation: &Relation,
    indexes: &[usize],
    description: &Description,
    options: &Options,
) -> Result<Vec<Column>, Failure> {
    let has_identity = relation.columns.iter().any(|column| column.is_identity);
    let mut columns = Vec::new();
    for &index in indexes {
        let path = format!("{}.{}.{}", relation.schema, relation.name, relation.columns[index].name);
        if has_identity && !relation.columns[index].is_identity {
            warn!(
                "The key column {path} is outside the replica identity, so deletes have wrong keys; set REPLICA IDENTITY FULL"
            );
        }
        let Some(column) = Column::new(relation, index, description, options) else {
            return Err(Failure::fatal(format!(
                "the key column {path} has an unknown type; set include.unknown.datatypes=true"
            )));
        };
        columns.push(column);
    }
    Ok(columns)
}

/// The positions of the key's columns: those of `message.key.columns`, or else of the catalog's key. If the catalog no longer
/// fits the rows, because the table was dropped or a column renamed, the replica identity is the key.
fn key_indexes(
    relation: &Relation,
    description: &Description,
    options: &Options,
) -> Result<Vec<usize>, Failure> {
    let mut indexes = Vec::new();
    for pattern in &options.key_columns {
        for (index, column) in relation.columns.iter().enumerate() {
            let path = format!("{}.{}.{}", relation.schema, relation.name, column.name);
            if pattern.matches(&path)? && !indexes.contains(&index) {
                indexes.push(index);
            }
        }
    }
    if !indexes.is_empty() {
        return Ok(indexes);
    }
    if let Some(indexes) = catalog_key_indexes(relation, description) {
        return Ok(indexes);
    }
    Ok((0..relation.columns.len()).filter(|index| relation.columns[*index].is_identity).collect())
}

/// The positions of the columns of the catalog's key; `None` if there is no key, or if the rows lack one of
/// its columns.
fn catalog_key_indexes(relation: &Relation, description: &Description) -> Option<Vec<usize>> {
    let mut key: Vec<_> = description.columns.iter().filter(|known| known.key_place.is_some()).collect();
    if key.is_empty() {
        return None;
    }
    key.sort_by_key(|known| known.key_place);
    let mut indexes = Vec::new();
    for known in key {
        indexes.push(relation.columns.iter().position(|column| column.name == known.column.name)?);
    }
    Some(indexes)
}

/// The schema of a record's value: the old row, the new row, and what describes the change.
fn envelope(name: &str, row: &Schema, blocks: [Field; 2]) -> Schema {
    let mut fields = vec![Field::new("before", row.clone()), Field::new("after", row.clone())];
    fields.extend(blocks);
    fields.push(required("op", Type::String));
    fields.extend(["ts_ms", "ts_us", "ts_ns"].map(|name| optional(name, Type::Int64)));
    SchemaBuilder::new(Type::Struct(fields)).named(name).with_version(2).build()
}
