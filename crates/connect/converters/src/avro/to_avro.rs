//! Avro's schema for one of Connect (Confluent: `AvroData.fromConnectSchema`).

use std::collections::{HashMap, HashSet};

use klamm_connect_api::{Failure, Field, Schema, SchemaBuilder, Type, Value};
use klamm_schema::Document;

use super::annotations::{Members, add_parameters, annotate};
use super::defaults::DefaultWriter;
use super::layout::{Form, Layout, Size, Symbols};
use super::names::{self, is_map_key, is_union, scrubbed, split};
use super::options::Options;

/// Maximum number of bytes of a fixed type.
const FIXED_BYTES_MAX: usize = 1 << 26;

/// The JSON of an Avro type, and the layout of its values.
type Converted = Result<(Document, Layout), Failure>;
/// A type without the attributes of `annotate`.
type Base = Result<(Members, Form), Failure>;

pub(super) fn to_avro(schema: &Schema, options: Options) -> Converted {
    let mut converter = ToAvro {
        options,
        size: Size::default(),
        generated_names: HashMap::new(),
        defined: HashMap::new(),
        field_type_names: HashSet::new(),
    };
    converter.convert(schema)
}

struct ToAvro {
    options: Options,
    size: Size,
    /// The names that were generated for schemas without one, because Avro needs a name.
    generated_names: HashMap<Schema, String>,
    /// For each full name in Avro, the first schema that has used it.
    defined: HashMap<String, Schema>,
    /// The names of the schemas of all fields so far.
    field_type_names: HashSet<String>,
}

impl ToAvro {
    fn convert(&mut self, schema: &Schema) -> Converted {
        self.size.enter()?;
        let (json, form) = match &schema.kind {
            Type::Struct(fields) if is_union(schema) => self.union(schema, fields)?,
            _ if schema.is_optional => self.optional(schema)?,
            _ => self.required(schema)?,
        };
        self.size.leave();
        Ok((json, Layout { schema: schema.clone(), form }))
    }

    /// Converts a struct that stands for a union. Each field is a branch, after null if the struct is
    /// optional.
    fn union(&mut self, schema: &Schema, fields: &[Field]) -> Result<(Document, Form), Failure> {
        let mut branches = Vec::new();
        let mut null = None;
        if schema.is_optional {
            branches.push(Document::from("null"));
            null = Some(0);
        }
        let mut others = Vec::new();
        for field in fields {
            let (json, layout) = self.convert(&as_required(&field.schema))?;
            branches.push(json);
            others.push(Layout { schema: field.schema.clone(), ..layout });
        }
        Ok((Document::Array(branches), Form::Union { null, others }))
    }

    /// Converts an optional schema to a union of null and its type.
    fn optional(&mut self, schema: &Schema) -> Result<(Document, Form), Failure> {
        let (json, form) = self.required(&as_required(schema))?;
        // In Avro, the default of a field must be a value of the first branch.
        let is_null_last = schema.default.is_some() && !matches!(schema.kind, Type::Struct(_));
        let null = if is_null_last { 1 } else { 0 };
        let mut branches = vec![json];
        branches.insert(null, "null".into());
        let other = Box::new(Layout { schema: schema.clone(), form });
        Ok((Document::Array(branches), Form::Optional { null, other }))
    }

    fn required(&mut self, schema: &Schema) -> Result<(Document, Form), Failure> {
        let (mut members, form) = self.base(schema)?;
        annotate(&mut members, schema, self.options)?;
        self.size.add(schema.parameters.len())?;
        Ok((self.defined_once(members, schema)?, form))
    }

    fn base(&mut self, schema: &Schema) -> Base {
        let primitive = |keyword| Ok((Members::of_type(keyword), Form::Primitive));
        match &schema.kind {
            Type::Int8 | Type::Int16 | Type::Int32 => primitive("int"),
            Type::Int64 => primitive("long"),
            Type::Float32 => primitive("float"),
            Type::Float64 => primitive("double"),
            Type::Boolean => primitive("boolean"),
            Type::String => match schema.parameter(names::ENUM) {
                Some(name) if self.options.is_enhanced => Ok(self.enumeration(schema, name)),
                _ => primitive("string"),
            },
            Type::Bytes => match schema.parameter(names::FIXED_SIZE) {
                Some(size) if schema.name.is_some() && !self.is_other_fixed_decimal(schema) => {
                    self.fixed(schema, size)
                }
                _ => primitive("bytes"),
            },
            Type::Array(element) => self.collection("array", "items", element, Form::Array),
            Type::Map(keys, values) if is_map_key(keys) => {
                self.collection("map", "values", values, Form::Map)
            }
            Type::Map(keys, values) => self.entries(schema, keys, values),
            Type::Struct(fields) => self.record(schema, fields),
        }
    }

    /// Makes an array or a map. `key` is the name of the member that has the type of its elements.
    fn collection(
        &mut self,
        keyword: &str,
        key: &str,
        element: &Schema,
        form: fn(Box<Layout>) -> Form,
    ) -> Base {
        let mut members = Members::of_type(keyword);
        let (json, layout) = self.convert(element)?;
        members.add(key, json);
        Ok((members, form(Box::new(layout))))
    }

    fn enumeration(&mut self, schema: &Schema, full_name: &str) -> (Members, Form) {
        let schema_name = self.name(schema);
        let (_, simple_name) = split(&schema_name);
        let parameter = |prefix: &str| schema.parameter(&[prefix, simple_name].concat());
        let mut members = named("enum", full_name);
        members.add_text("doc", parameter(names::ENUM_DOC));
        members.add("symbols", Document::Array(symbols(schema).map(Document::from).collect()));
        members.add_text("default", parameter(names::ENUM_DEFAULT));
        (members, Form::Enum(Symbols::new(symbols(schema).map(Into::into).collect())))
    }

    /// All decimals have one name, so only the first size and scale can be a fixed type. Others are written
    /// as bytes.
    fn is_other_fixed_decimal(&self, schema: &Schema) -> bool {
        let first = schema.name.as_ref().and_then(|name| self.defined.get(name));
        crate::logical::is_decimal(schema) && first.is_some_and(|first| !is_encoded_equally(first, schema))
    }

    fn fixed(&mut self, schema: &Schema, size: &str) -> Base {
        let size = size.parse().ok().filter(|size: &usize| *size <= FIXED_BYTES_MAX);
        let size = size.ok_or_else(|| {
            Failure::bad_record(format!("the parameter {} is not a size", names::FIXED_SIZE))
        })?;
        let mut members = named("fixed", &self.name(schema));
        members.add("size", (size as i64).into());
        Ok((members, Form::Fixed(size)))
    }

    /// Converts a map whose keys Avro does not allow to an array of records with a key and a value.
    fn entries(&mut self, schema: &Schema, keys: &Schema, values: &Schema) -> Base {
        let has_name = schema.name.is_some();
        let entry_name = if has_name { self.name(schema) } else { names::MAP_ENTRY.to_owned() };
        let mut entry = named("record", &entry_name);
        let (key_json, key_layout) = self.field("key", keys, None)?;
        let (value_json, value_layout) = self.field("value", values, None)?;
        entry.add("fields", Document::Array(vec![key_json, value_json]));
        if has_name {
            // The name no longer tells a reader that the record is the entry of a map.
            entry.add(names::INTERNAL_TYPE, "MapEntry".into());
        }
        let mut members = Members::of_type("array");
        members.add("items", self.defined_once(entry, schema)?);
        Ok((members, Form::Entries { fields: Box::new([key_layout, value_layout]), is_key_first: true }))
    }

    fn record(&mut self, schema: &Schema, fields: &[Field]) -> Base {
        let mut members = named("record", &self.name(schema));
        members.add_text("doc", schema.parameter(names::RECORD_DOC));
        let mut list = Vec::new();
        let mut layouts = Vec::new();
        for field in fields {
            let doc = schema.parameter(&[names::FIELD_DOC, &field.name].concat());
            let converted = self.field(&field.name, &field.schema, doc);
            let (json, layout) = converted.map_err(|failure| crate::logical::in_field(failure, field))?;
            list.push(json);
            layouts.push(layout);
        }
        members.add("fields", Document::Array(list));
        Ok((members, Form::Record(layouts)))
    }

    fn field(&mut self, name: &str, schema: &Schema, doc: Option<&str>) -> Converted {
        let is_repeated = match &schema.name {
            Some(type_name) => !self.field_type_names.insert(type_name.clone()),
            None => false,
        };
        let mut members = Members::default();
        let (json, layout) = self.convert(schema)?;
        members.add_text("name", Some(&self.scrubbed_if_enabled(name)));
        members.add("type", json);
        members.add_text("doc", doc);
        let writer = DefaultWriter { scrubs_names: self.options.scrubs_names };
        match &schema.default {
            Some(default) if has_pairs(schema, default) => {}
            Some(default) => members.add("default", writer.json(schema, default)?),
            None if schema.is_optional => members.add("default", Document::Null),
            None => {}
        }
        // A repeated type is only a reference, which cannot have attributes. So the field gets the
        // parameters.
        if is_repeated && layout.is_named() && self.options.has_connect_metadata {
            add_parameters(&mut members, schema);
        }
        Ok((Document::Object(members.0), layout))
    }

    /// Returns the full name of a schema in Avro. Equal schemas without a name get the same generated one.
    fn name(&mut self, schema: &Schema) -> String {
        if let Some(name) = &schema.name {
            let parts: Vec<String> = name.split('.').map(|part| self.scrubbed_if_enabled(part)).collect();
            return parts.join(".");
        }
        if let Some(name) = self.generated_names.get(schema) {
            return name.clone();
        }
        let number = self.generated_names.len() + 1;
        let name =
            if number == 1 { names::UNNAMED.to_owned() } else { format!("{}{number}", names::UNNAMED) };
        self.generated_names.insert(schema.clone(), name.clone());
        name
    }

    fn scrubbed_if_enabled(&self, name: &str) -> String {
        if self.options.scrubs_names { scrubbed(name) } else { name.to_owned() }
    }

    /// Returns the JSON of a type. Avro allows only one definition of each name, so a later type with that
    /// name becomes a reference to the first. That is correct only if both are encoded in the same way.
    fn defined_once(&mut self, members: Members, schema: &Schema) -> Result<Document, Failure> {
        let json = Document::Object(members.0);
        let text = |key| json.get(key).and_then(Document::as_str);
        let name = match (text("namespace"), text("name")) {
            (Some(""), Some(name)) => name.to_owned(),
            (Some(namespace), Some(name)) => format!("{namespace}.{name}"),
            _ => return Ok(json),
        };
        match self.defined.get(&name) {
            Some(first) if is_encoded_equally(first, schema) => Ok(Document::String(name)),
            Some(_) => Err(Failure::bad_record(format!(
                "two different types have the name {name}; give each its own"
            ))),
            None => {
                self.defined.insert(name, schema.clone());
                Ok(json)
            }
        }
    }
}

/// Begins the definition of a record, an enum or a fixed type.
fn named(keyword: &str, full_name: &str) -> Members {
    let mut members = Members::of_type(keyword);
    let (namespace, name) = split(full_name);
    members.add_text("name", Some(name));
    members.add_text("namespace", Some(namespace));
    members
}

fn as_required(schema: &Schema) -> Schema {
    SchemaBuilder { is_optional: false, ..schema.to_builder() }.build()
}

/// Returns the symbols of an enum, each of which is a parameter of its schema.
fn symbols(schema: &Schema) -> impl Iterator<Item = &str> {
    schema.parameters.iter().filter_map(|(name, _)| name.strip_prefix(names::ENUM_SYMBOL))
}

fn is_encoded_equally(first: &Schema, other: &Schema) -> bool {
    let is_same = |name| first.parameter(name) == other.parameter(name);
    first.kind == other.kind
        && symbols(first).eq(symbols(other))
        && is_same(names::FIXED_SIZE)
        && is_same("scale")
}

/// Whether a default contains an entry of a map as a pair. Avro has a record there, so the field gets no
/// default.
fn has_pairs(schema: &Schema, value: &Value) -> bool {
    match (&schema.kind, value) {
        (Type::Array(element), Value::Array(values)) => values.iter().any(|value| has_pairs(element, value)),
        (Type::Map(keys, values), Value::Map(entries)) => {
            entries.iter().any(|(_, value)| !is_map_key(keys) || has_pairs(values, value))
        }
        (_, Value::Struct(fields)) => fields.iter().any(|(field, value)| has_pairs(&field.schema, value)),
        _ => false,
    }
}
