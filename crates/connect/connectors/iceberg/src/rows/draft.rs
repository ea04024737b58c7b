//! The schema that a table needs for some records. Columns are added, widened and made optional, but never dropped or renamed.

use std::collections::HashMap;
use std::sync::Arc;

use iceberg::spec::{ListType, MapType, NestedField, NestedFieldRef, PrimitiveType, StructType, Type};
use klamm_base::text::Quoted;
use klamm_connect_api::{self as connect, Failure, Schema, SchemaAndValue, Value};

use super::scalar;
use super::shape::{Aliases, has_content, parts_of, whole_name};
use super::types::{inferred, primitive_of};
use crate::options::RowOptions;

/// Maximum number of structs, lists and maps around a column. Parsers of JSON refuse the metadata of a much deeper schema, and
/// a table keeps all its schemas for ever.
const DEPTH_MAX: usize = 30;

/// The schema of a record's fields, if it has one.
pub fn schema_of(data: &SchemaAndValue) -> Option<&Schema> {
    if let Value::Struct(fields) = &data.value { Some(fields.schema()) } else { None }
}

#[derive(Clone, PartialEq)]
enum Kind {
    Primitive(PrimitiveType),
    Struct,
    List,
    Map,
    /// A type that stays as it is.
    Other,
}

#[derive(Clone, PartialEq)]
struct Column {
    name: String,
    /// The field that the table has.
    existing: Option<NestedFieldRef>,
    other_names: Vec<String>,
    is_required: bool,
    /// Identifier fields, the structs around them and the keys of maps stay required.
    must_be_required: bool,
    kind: Kind,
    parts: Vec<Column>,
}

impl Column {
    fn new(name: &str, kind: Kind, parts: Vec<Column>) -> Column {
        let name = name.to_owned();
        Column {
            name,
            existing: None,
            other_names: Vec::new(),
            is_required: false,
            must_be_required: false,
            kind,
            parts,
        }
    }

    fn of_field(field: NestedFieldRef, identifiers: &[i32], aliases: &Aliases) -> Column {
        let kind = match &*field.field_type {
            Type::Primitive(kind) => Kind::Primitive(kind.clone()),
            Type::Struct(_) => Kind::Struct,
            Type::List(_) => Kind::List,
            Type::Map(_) => Kind::Map,
            Type::Variant(_) => Kind::Other,
        };
        let parts =
            parts_of(&field.field_type).into_iter().map(|part| Column::of_field(part, identifiers, aliases));
        let mut column = Column::new(&field.name, kind, parts.collect());
        column.is_required = field.required;
        column.must_be_required =
            identifiers.contains(&field.id) || column.parts.iter().any(|it| it.must_be_required);
        column.other_names = aliases.get(&field.id).cloned().unwrap_or_default();
        column.existing = Some(field);
        column
    }

    /// `may_require` is false for a column that old rows lack.
    fn of_schema(name: &str, schema: &Schema, may_require: bool, options: RowOptions) -> Column {
        let part = |name: &str, schema: &Schema| Column::of_schema(name, schema, true, options);
        let mut column = match (primitive_of(schema), &schema.kind) {
            (Some(kind), _) => Column::new(name, Kind::Primitive(kind), Vec::new()),
            (_, connect::Type::Array(element)) => {
                Column::new(name, Kind::List, vec![part("element", element)])
            }
            (_, connect::Type::Map(key, value)) => {
                Column::new(name, Kind::Map, vec![part("key", key), part("value", value)])
            }
            _ => Column::new(
                name,
                Kind::Struct,
                schema.fields().iter().map(|it| part(&it.name, &it.schema)).collect(),
            ),
        };
        column.is_required = may_require && !schema.is_optional && !options.forces_optional;
        column
    }

    /// Checks the depth of the parts, and notes their whole names in lower case, each with whether it is new.
    fn check(&self, name: &str, depth: usize, names: &mut HashMap<String, bool>) -> Result<(), String> {
        for part in &self.parts {
            let name = whole_name(name, &part.name);
            let is_new = part.existing.is_none();
            if is_new && depth >= DEPTH_MAX {
                return Err(format!("its fields are nested more than {DEPTH_MAX} levels deep"));
            }
            if names.insert(name.to_lowercase(), is_new).is_some_and(|was_new| was_new || is_new) {
                return Err(format!(
                    "engines could not tell {} from another column or a partition field; rename the field, or set \
                     iceberg.tables.schema-case-insensitive=true if only the case differs",
                    Quoted(&name)
                ));
            }
            part.check(&name, depth + 1, names)?;
        }
        Ok(())
    }

    fn count(&self) -> usize {
        self.parts.iter().map(|part| 1 + part.count()).sum()
    }

    fn position(&self, name: &str, options: RowOptions) -> Option<usize> {
        let is_similar = |part: &Column| {
            part.other_names.iter().any(|other| other == name)
                || (options.ignores_case && part.name.to_lowercase() == name.to_lowercase())
        };
        self.parts
            .iter()
            .position(|part| part.name == name)
            .or_else(|| self.parts.iter().position(is_similar))
    }

    fn allow_null(&mut self) {
        self.is_required &= self.must_be_required;
    }

    fn fit_schema(&mut self, schema: &Schema, options: RowOptions) {
        if schema.is_optional {
            self.allow_null();
        }
        match (&mut self.kind, &schema.kind) {
            (Kind::Primitive(kind @ PrimitiveType::Int), connect::Type::Int64) => *kind = PrimitiveType::Long,
            (Kind::Primitive(kind @ PrimitiveType::Float), connect::Type::Float64) => {
                *kind = PrimitiveType::Double
            }
            (Kind::List, connect::Type::Array(element)) => self.parts[0].fit_schema(element, options),
            (Kind::Map, connect::Type::Map(_, value)) => self.parts[1].fit_schema(value, options),
            (Kind::Struct, connect::Type::Struct(fields)) => {
                let is_first = self.parts.is_empty();
                let mut is_given = vec![false; self.parts.len()];
                for field in fields {
                    match self.position(&field.name, options) {
                        Some(position) => {
                            is_given.get_mut(position).into_iter().for_each(|flag| *flag = true);
                            self.parts[position].fit_schema(&field.schema, options);
                        }
                        None => {
                            self.parts.push(Column::of_schema(&field.name, &field.schema, is_first, options))
                        }
                    }
                }
                let absent = self.parts.iter_mut().zip(is_given).filter(|(_, is_given)| !is_given);
                absent.for_each(|(part, _)| part.allow_null());
            }
            _ => {}
        }
    }

    /// A column of the table is only widened. A new one takes the type that all its values so far have room in.
    fn fit_value(&mut self, value: &Value, options: RowOptions) {
        match (&mut self.kind, value) {
            (_, Value::Null) => {}
            (_, Value::Struct(fields)) => self.fit_schema(fields.schema(), options),
            (Kind::Primitive(kind), _) => {
                let fits =
                    |kind: &PrimitiveType| scalar::encode(kind, value, None, &mut Vec::new()).is_some();
                let wider = match (&*kind, inferred(value)) {
                    (PrimitiveType::Int, Some(wider @ PrimitiveType::Long)) => wider,
                    (PrimitiveType::Float, Some(PrimitiveType::Double | PrimitiveType::Long)) => {
                        PrimitiveType::Double
                    }
                    (
                        PrimitiveType::Long,
                        Some(wider @ (PrimitiveType::Double | PrimitiveType::Decimal { .. })),
                    ) if self.existing.is_none() => {
                        return *kind = wider;
                    }
                    _ => return,
                };
                if !fits(kind) {
                    *kind = wider;
                }
            }
            (Kind::List, Value::Array(elements)) => {
                elements.iter().for_each(|it| self.parts[0].fit_value(it, options))
            }
            (Kind::Map, Value::Map(entries)) => {
                entries.iter().for_each(|it| self.parts[1].fit_value(&it.1, options))
            }
            (Kind::Struct, Value::Map(entries)) => {
                for (name, value) in entries {
                    let Some(name) = name.as_str() else { continue };
                    match self.position(name, options) {
                        Some(position) => self.parts[position].fit_value(value, options),
                        // The caller refuses the record at the limit, so further fields would only cost time.
                        None if self.parts.len() > options.columns_max => {}
                        None => self.parts.extend(Column::of_value(name, value, options)),
                    }
                }
            }
            _ => {}
        }
    }

    /// `None` if the value shows no type.
    fn of_value(name: &str, value: &Value, options: RowOptions) -> Option<Column> {
        let mut column = match value {
            Value::Struct(fields) => Column::of_schema(name, fields.schema(), false, options),
            Value::Map(_) => Column::new(name, Kind::Struct, Vec::new()),
            Value::Array(elements) => {
                let first = elements.iter().find(|element| has_content(element))?;
                Column::new(name, Kind::List, vec![Column::of_value("element", first, options)?])
            }
            _ => Column::new(name, Kind::Primitive(inferred(value)?), Vec::new()),
        };
        column.fit_value(value, options);
        (column.kind != Kind::Struct || !column.parts.is_empty()).then_some(column)
    }

    /// New fields get the ids after `last_id`.
    fn to_field(&self, last_id: &mut i32) -> NestedField {
        let mut field = self.existing.as_deref().cloned().unwrap_or_else(|| {
            *last_id += 1;
            NestedField::optional(*last_id, &self.name, Type::Primitive(PrimitiveType::Boolean))
        });
        let parts: Vec<NestedFieldRef> =
            self.parts.iter().map(|part| Arc::new(part.to_field(last_id))).collect();
        field.required = self.is_required;
        *field.field_type = match &self.kind {
            Kind::Primitive(kind) => Type::Primitive(kind.clone()),
            Kind::Struct => Type::Struct(StructType::new(parts)),
            Kind::List => Type::List(ListType::new(parts[0].clone())),
            Kind::Map => {
                let key = NestedField { required: true, ..NestedField::clone(&parts[0]) };
                Type::Map(MapType::new(Arc::new(key), parts[1].clone()))
            }
            Kind::Other => return field,
        };
        field
    }
}

/// A schema that records can still change.
pub struct Draft {
    root: Column,
    identifiers: Vec<i32>,
    /// The names of partition fields, which no new column may have.
    reserved: Vec<String>,
    options: RowOptions,
    /// Why the last value that has got no columns has not.
    pub refusal: Option<String>,
}

impl Draft {
    /// `schema` is `None` for a new table.
    pub fn new(
        schema: Option<&iceberg::spec::Schema>,
        aliases: &Aliases,
        reserved: Vec<String>,
        options: RowOptions,
    ) -> Draft {
        let identifiers: Vec<i32> = schema.iter().flat_map(|schema| schema.identifier_field_ids()).collect();
        let fields = schema.iter().flat_map(|schema| schema.as_struct().fields());
        let parts = fields.map(|field| Column::of_field(field.clone(), &identifiers, aliases)).collect();
        Draft { root: Column::new("", Kind::Struct, parts), identifiers, reserved, options, refusal: None }
    }

    /// Makes room for these values, and returns whether anything has changed. A value that would need a column which is not
    /// allowed gets none.
    pub fn fit<'a>(&mut self, values: impl Iterator<Item = &'a Value> + Clone) -> bool {
        let mut changed = self.root.clone();
        values.clone().for_each(|value| changed.fit_value(value, self.options));
        if changed == self.root {
            return false;
        }
        if self.check(&changed).is_err() {
            changed = self.root.clone();
            for value in values {
                let mut further = changed.clone();
                further.fit_value(value, self.options);
                match self.check(&further) {
                    Ok(()) => changed = further,
                    Err(reason) => self.refusal = Some(reason),
                }
            }
        }
        std::mem::replace(&mut self.root, changed) != self.root
    }

    fn check(&self, changed: &Column) -> Result<(), String> {
        if changed.count() > self.options.columns_max.max(self.root.count()) {
            return Err("the table would have more columns than klamm.iceberg.columns.max; if the names of fields are \
                        data, give it a column of type map or string for them"
                .to_owned());
        }
        changed.check("", 0, &mut self.reserved.iter().map(|name| (name.to_lowercase(), false)).collect())
    }

    /// The column with this whole name, after `visit` has seen it and the structs around it.
    fn find(&mut self, name: &str, visit: fn(&mut Column)) -> Option<&mut Column> {
        let options = self.options;
        let is_flat = self.root.position(name, options).is_some();
        let steps: Vec<&str> = if is_flat { vec![name] } else { name.split('.').collect() };
        let mut column = &mut self.root;
        for step in steps {
            let position = column.position(step, options)?;
            column = &mut column.parts[position];
            visit(column);
        }
        Some(column)
    }

    /// For a new table: lets a column of texts become one of timestamps, so that it can be partitioned by time.
    pub fn read_as_time(&mut self, name: &str) {
        if let Some(column) = self.find(name, |_| {})
            && column.kind == Kind::Primitive(PrimitiveType::String)
        {
            column.kind = Kind::Primitive(PrimitiveType::Timestamptz);
        }
    }

    /// `last_id` is the highest id that the table has ever used. `id_columns` become the identifier fields of a new table.
    ///
    /// # Errors
    /// A fatal failure if Iceberg does not allow the schema.
    pub fn build(
        mut self,
        mut last_id: i32,
        id_columns: &[String],
    ) -> Result<iceberg::spec::Schema, Failure> {
        let refused = |error: iceberg::Error| {
            Failure::fatal(format!("the records need an invalid schema: {}", error.message()))
        };
        for name in id_columns {
            // A float cannot identify a row, so a record with a fraction there is a bad one.
            if let Some(column) = self.find(name, |column| column.is_required = true)
                && column.kind == Kind::Primitive(PrimitiveType::Double)
            {
                column.kind = Kind::Primitive(PrimitiveType::Long);
            }
        }
        let fields = self.root.parts.iter().map(|column| Arc::new(column.to_field(&mut last_id)));
        let schema = iceberg::spec::Schema::builder().with_fields(fields).build().map_err(refused)?;
        for name in id_columns {
            let in_any_case =
                || schema.field_by_name_case_insensitive(name).filter(|_| self.options.ignores_case);
            let Some(field) = schema.field_by_name(name).or_else(in_any_case) else {
                return Err(Failure::fatal(format!("the records have no field for the id column {name}")));
            };
            self.identifiers.push(field.id);
        }
        schema.into_builder().with_identifier_field_ids(self.identifiers).build().map_err(refused)
    }
}
