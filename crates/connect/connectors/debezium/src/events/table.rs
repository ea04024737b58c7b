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
    /// `schema.table`.
    pub id: Arc<str>,
    /// The fields `schema` and `table` of the source block.
    pub names: [Value; 2],
    pub topic: Arc<str>,
    pub envelope: Schema,
    key: Option<Part>,
    row: Part,
    /// The positions of the enums in `row`.
    enums: Vec<usize>,
}

/// A struct of columns.
struct Part {
    schema: Schema,
    columns: Vec<Column>,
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
        let column = |index| Column::new(&relation, index, description, options);
        let mut columns = Vec::new();
        for (index, it) in relation.columns.iter().enumerate() {
            if options.columns.allows(&format!("{id}.{}", it.name))? {
                columns.extend(column(index));
            }
        }
        let row = Part::new(&named("Value"), columns, true)?;
        let indexes = key_indexes(&relation, description, options)?;
        let key = match indexes.is_empty() {
            true => None,
            false => Some(Part::new(
                &named("Key"),
                key_columns(&relation, &indexes, description, options)?,
                false,
            )?),
        };
        Ok(Table {
            id: id.into(),
            names: [relation.schema.as_str().into(), relation.name.as_str().into()],
            envelope: envelope(&named("Envelope"), &row.schema, blocks),
            topic: topic.into(),
            enums: (0..row.columns.len())
                .filter(|index| row.columns[*index].codec.labels().is_some())
                .collect(),
            key,
            row,
            relation,
        })
    }

    /// Whether a key or a value contains the column with this position.
    pub fn uses(&self, index: usize) -> bool {
        self.key.iter().chain([&self.row]).flat_map(|part| &part.columns).any(|column| column.index == index)
    }

    /// The labels of a row that the schemas of their enums lack, with the positions of their columns.
    pub fn unknown_labels(&self, row: &[Cell<'_>]) -> impl Iterator<Item = (usize, String)> {
        self.enums.iter().map(|index| &self.row.columns[*index]).filter_map(|column| {
            let Some(Cell::Text(text)) = row.get(column.index) else { return None };
            let is_known = column.codec.labels().unwrap_or_default().iter().any(|label| label == text);
            (!is_known).then(|| (column.index, (*text).to_owned()))
        })
    }

    /// The positions, in ascending order, of the unchanged values that `old` lacks too and that have no placeholder.
    pub fn unavailable(&self, row: &[Cell<'_>], old: Option<&[Cell<'_>]>) -> Vec<usize> {
        let lacks =
            |index: &usize| row.get(*index).is_some_and(|it| it.or_from(old, *index) == Cell::Unchanged);
        self.row.columns.iter().filter(|it| it.unchanged.is_none()).map(|it| it.index).filter(lacks).collect()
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

impl Part {
    fn new(name: &str, columns: Vec<Column>, is_optional: bool) -> Result<Part, Failure> {
        let fields: Vec<Field> = columns.iter().map(|column| column.field.clone()).collect();
        let schema =
            SchemaBuilder { is_optional, ..SchemaBuilder::new(Type::Struct(fields)).named(name) }.build();
        match schema.fields().iter().enumerate().find(|(index, it)| schema.index_of(&it.name) != Some(*index))
        {
            Some((_, field)) => Err(Failure::fatal(format!(
                "{name} would have two fields named {}; use field.name.adjustment.mode=avro_unicode",
                field.name
            ))),
            None => Ok(Part { schema, columns }),
        }
    }

    fn read(&self, row: &[Cell<'_>], old: Option<&[Cell<'_>]>) -> Result<Value, Failure> {
        let mut values = Vec::with_capacity(self.columns.len());
        for column in &self.columns {
            values.push(column.value(row, old)?);
        }
        Ok(Struct::new(self.schema.clone(), values).into())
    }
}

/// None may be left out, because different rows would then have one key.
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
        columns.push(Column::new(relation, index, description, options).ok_or_else(|| {
            Failure::fatal(format!(
                "the key column {path} has an unknown type; set include.unknown.datatypes=true"
            ))
        })?);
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
            indexes.extend((pattern.matches(&path)? && !indexes.contains(&index)).then_some(index));
        }
    }
    if !indexes.is_empty() {
        return Ok(indexes);
    }
    let mut key: Vec<_> = description.columns.iter().filter(|it| it.key_place.is_some()).collect();
    klamm_base::sorting::sort_by_key(&mut key, |it| it.key_place);
    let found = key.iter().map(|it| relation.columns.iter().position(|column| column.name == it.column.name));
    let identity =
        || (0..relation.columns.len()).filter(|index| relation.columns[*index].is_identity).collect();
    Ok(found.collect::<Option<Vec<_>>>().filter(|found| !found.is_empty()).unwrap_or_else(identity))
}

fn envelope(name: &str, row: &Schema, blocks: [Field; 2]) -> Schema {
    let mut fields = vec![Field::new("before", row.clone()), Field::new("after", row.clone())];
    fields.extend(blocks);
    fields.push(required("op", Type::String));
    fields.extend(["ts_ms", "ts_us", "ts_ns"].map(|name| optional(name, Type::Int64)));
    SchemaBuilder::new(Type::Struct(fields)).named(name).with_version(2).build()
}
