//! Checks a record against the columns of a table, and makes its row.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::Arc;

use iceberg::spec::{MappedField, NameMapping, NestedField, NestedFieldRef, SchemaRef, Type};
use klamm_base::text::Quoted;
use klamm_connect_api::placeholder::Placeholders;
use klamm_connect_api::{self as connect, Failure, Schema, Value};

use super::cell::{self, Cell};
use super::scalar;
use crate::options::RowOptions;

/// The further names of fields by their ids.
pub type Aliases = HashMap<i32, Vec<String>>;

/// Reads the table property `schema.name-mapping.default`.
pub fn aliases(properties: &HashMap<String, String>) -> Aliases {
    fn collect(field: &MappedField, all: &mut Aliases) {
        all.extend(field.field_id().map(|id| (id, field.names().to_vec())));
        field.fields().iter().for_each(|inner| collect(inner, all));
    }
    let mut all = Aliases::new();
    let mapping =
        properties.get("schema.name-mapping.default").and_then(|text| text.parse::<NameMapping>().ok());
    mapping.iter().flat_map(NameMapping::fields).for_each(|field| collect(field, &mut all));
    all
}

/// The fields of a struct, the element of a list, or the key and the value of a map.
pub fn parts_of(kind: &Type) -> Vec<NestedFieldRef> {
    match kind {
        Type::Struct(fields) => fields.fields().to_vec(),
        Type::List(list) => vec![list.element_field.clone()],
        Type::Map(map) => vec![map.key_field.clone(), map.value_field.clone()],
        Type::Primitive(_) | Type::Variant(_) => Vec::new(),
    }
}

/// The schemas of the elements of a list, or of the keys and values of a map.
pub fn part_schemas(schema: Option<&Schema>) -> [Option<&Schema>; 2] {
    match schema.map(|schema| &schema.kind) {
        Some(connect::Type::Array(element)) => [Some(element), None],
        Some(connect::Type::Map(key, value)) => [Some(key), Some(value)],
        _ => [None, None],
    }
}

/// Whether a value shows a type from which a column can be made.
pub fn has_content(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Array(elements) => elements.iter().any(has_content),
        Value::Map(entries) => entries.iter().any(|entry| has_content(&entry.1)),
        _ => true,
    }
}

/// A column, or a part of one.
pub struct Node {
    pub field: NestedFieldRef,
    /// The whole name, such as `address.city`.
    name: String,
    pub parts: Vec<Node>,
    positions: HashMap<String, usize>,
    /// The fields of the last record, and the positions of their columns. Most records have the same ones.
    recent: RefCell<Vec<(Arc<str>, Option<usize>)>>,
}

impl Node {
    fn new(field: NestedFieldRef, name: String, aliases: &Aliases, ignores_case: bool) -> Node {
        let fields = parts_of(&field.field_type);
        let mut positions = HashMap::new();
        // Later entries replace earlier ones, so a column's own name comes last.
        for (position, part) in fields.iter().enumerate() {
            let others = aliases.get(&part.id).into_iter().flatten().cloned();
            positions.extend(
                others.chain(ignores_case.then(|| part.name.to_lowercase())).map(|name| (name, position)),
            );
        }
        positions.extend(fields.iter().enumerate().map(|(position, part)| (part.name.clone(), position)));
        let node_of = |part: NestedFieldRef| {
            let name = whole_name(&name, &part.name);
            Node::new(part, name, aliases, ignores_case)
        };
        let parts = fields.into_iter().map(node_of).collect();
        Node { field, name, parts, positions, recent: RefCell::default() }
    }

    pub fn look_up(&self, name: &str, ignores_case: bool) -> Option<usize> {
        let in_lower_case = || self.positions.get(&name.to_lowercase()).filter(|_| ignores_case);
        self.positions.get(name).or_else(in_lower_case).copied()
    }

    /// The position of the column for the field that a record has at `index`.
    #[inline]
    fn position(&self, index: usize, name: &Arc<str>, ignores_case: bool) -> Option<usize> {
        let mut recent = self.recent.borrow_mut();
        if let Some((known, position)) = recent.get(index)
            && (Arc::ptr_eq(known, name) || known == name)
        {
            return *position;
        }
        let position = self.look_up(name, ignores_case);
        recent.truncate(index);
        recent.push((name.clone(), position));
        position
    }

    /// The value is not shown, because it may be confidential.
    fn misfit(&self, value: &Value, schema: Option<&Schema>) -> Failure {
        let name = schema.and_then(|schema| schema.name.as_ref()).filter(|name| name.contains(".time"));
        let given = name.map_or(value.type_name(), String::as_str);
        let kind = match &*self.field.field_type {
            _ if self.name.is_empty() => {
                return Failure::bad_record(format!(
                    "a row needs a value with fields, but this one has the type {given}; check value.converter"
                ));
            }
            Type::Struct(_) => "struct".to_owned(),
            other => other.to_string(),
        };
        let column = Quoted(&self.name);
        Failure::bad_record(format!(
            "the column {column} has the type {kind}, which cannot hold this value of type {given} exactly; to \
             get a column of another type, rename this one"
        ))
    }
}

pub fn whole_name(parent: &str, name: &str) -> String {
    if parent.is_empty() { name.to_owned() } else { format!("{parent}.{name}") }
}

/// A schema, prepared for records.
pub struct Shape {
    pub schema: SchemaRef,
    pub root: Node,
}

impl Shape {
    /// The path and the node of a column with this whole name.
    pub(super) fn find(&self, name: &str, ignores_case: bool) -> Option<(Vec<usize>, &Node)> {
        let is_flat = self.root.look_up(name, ignores_case).is_some();
        let mut path = Vec::new();
        let mut node = &self.root;
        for step in name.split(|character| character == '.' && !is_flat) {
            let position = node.look_up(step, ignores_case).filter(|_| node.field.field_type.is_struct())?;
            path.push(position);
            node = &node.parts[position];
        }
        Some((path, node))
    }

    pub fn new(schema: SchemaRef, aliases: &Aliases, ignores_case: bool) -> Shape {
        let field = NestedField::required(0, "", Type::Struct(schema.as_struct().clone()));
        Shape { root: Node::new(Arc::new(field), String::new(), aliases, ignores_case), schema }
    }
}

/// Makes rows.
pub struct Encoder<'a> {
    pub options: RowOptions,
    /// With upserts, the values that become [`Cell::Unchanged`].
    pub placeholders: Option<&'a Placeholders>,
    pub out: &'a mut Vec<u8>,
    /// Whether the row has such a cell.
    pub has_unchanged: bool,
    /// A field that has a value, but no column.
    pub left_out: Option<String>,
}

/// A field of a record, and its schema.
pub type Given<'a> = (&'a Value, Option<&'a Schema>);

impl Encoder<'_> {
    /// Replaces `out` by the row of a record's value.
    ///
    /// # Errors
    /// A bad record. If the table may change, this includes a value for which it has no column.
    pub fn row(&mut self, shape: &Shape, value: &Value, schema: Option<&Schema>) -> Result<(), Failure> {
        self.out.clear();
        self.value(&shape.root, value, schema)
    }

    fn value(&mut self, node: &Node, value: &Value, schema: Option<&Schema>) -> Result<(), Failure> {
        match (&*node.field.field_type, value) {
            (_, Value::Null) if node.field.required => {
                let column = Quoted(&node.name);
                return Err(Failure::bad_record(format!(
                    "the column {column} is required, but has no value"
                )));
            }
            (_, Value::Null) => Cell::Null.write(self.out),
            (Type::Primitive(kind), _) => {
                scalar::encode(kind, value, schema, self.out).ok_or_else(|| node.misfit(value, schema))?;
            }
            (Type::Struct(_), Value::Struct(_) | Value::Map(_)) => self.fields(node, value, schema)?,
            (Type::List(_), Value::Array(elements)) => {
                Cell::Group(elements.len()).write(self.out);
                let [element_schema, _] = part_schemas(schema);
                for element in elements {
                    self.value(&node.parts[0], element, element_schema)?;
                }
            }
            (Type::Map(_), Value::Map(entries)) => {
                Cell::Group(2 * entries.len()).write(self.out);
                let [key_schema, value_schema] = part_schemas(schema);
                for (key, value) in entries {
                    self.value(&node.parts[0], key, key_schema)?;
                    self.value(&node.parts[1], value, value_schema)?;
                }
            }
            _ => return Err(node.misfit(value, schema)),
        }
        Ok(())
    }

    fn fields(&mut self, node: &Node, value: &Value, schema: Option<&Schema>) -> Result<(), Failure> {
        let mut slots: Vec<Option<Given<'_>>> = vec![None; node.parts.len()];
        match value {
            Value::Struct(fields) => {
                for (index, (field, value)) in fields.iter().enumerate() {
                    let uses_default = value.is_null() && self.options.uses_defaults;
                    let value =
                        if uses_default { field.schema.default.as_ref().unwrap_or(value) } else { value };
                    self.place(node, index, &field.name, (value, Some(&field.schema)), &mut slots)?;
                }
            }
            Value::Map(entries) => {
                let [_, value_schema] = part_schemas(schema);
                for (index, (key, entry)) in entries.iter().enumerate() {
                    let Value::String(name) = key else { return Err(node.misfit(value, schema)) };
                    self.place(node, index, name, (entry, value_schema), &mut slots)?;
                }
            }
            _ => {}
        }
        // A small record can have a long list of empty objects, each of which gets a cell for every column.
        if self.out.len() > self.options.row_bytes_max {
            return Err(Failure::bad_record("its row is too large for klamm.buffer.bytes"));
        }
        Cell::Group(slots.len()).write(self.out);
        let placeholders = self.placeholders.filter(|_| node.name.is_empty());
        for (part, slot) in node.parts.iter().zip(slots) {
            match slot {
                Some((value, _)) if placeholders.is_some_and(|all| all.contains(value)) => {
                    self.has_unchanged = true;
                    Cell::Unchanged.write(self.out);
                }
                Some((value, schema)) => self.value(part, value, schema)?,
                None => match part.field.write_default.as_ref().and_then(cell::of_literal) {
                    Some(default) => self.out.extend(default),
                    None => self.value(part, &Value::Null, None)?,
                },
            }
        }
        Ok(())
    }

    /// Puts a field into the slot of its column.
    #[inline]
    fn place<'v>(
        &mut self,
        node: &Node,
        index: usize,
        name: &Arc<str>,
        given: Given<'v>,
        slots: &mut [Option<Given<'v>>],
    ) -> Result<(), Failure> {
        let whole = || whole_name(&node.name, name);
        match node.position(index, name, self.options.ignores_case) {
            Some(position) if slots[position].is_some() => {
                let column = Quoted(&node.parts[position].name);
                return Err(Failure::bad_record(format!("two fields belong to the column {column}")));
            }
            Some(position) => slots[position] = Some(given),
            None if given.0.is_null() => {}
            None if self.options.evolves && has_content(given.0) => {
                return Err(Failure::bad_record(format!("the field {} has no column", Quoted(&whole()))));
            }
            None => _ = self.left_out.get_or_insert_with(whole),
        }
        Ok(())
    }
}
