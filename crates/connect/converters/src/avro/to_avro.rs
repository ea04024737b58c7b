//! Avro's schema for one of Connect (Confluent: `AvroData.fromConnectSchema`).

use std::collections::{HashMap, HashSet};

use klamm_connect_api::{Failure, Field, Schema, SchemaBuilder, Type, Value};
use klamm_schema::Document;

use super::annotations::{Members, add_parameters, annotate};
use super::defaults::DefaultWriter;
use super::layout::{Form, Layout, Size, Symbols};
use super::names::{self, is_map_key, is_union, scrubbed, split};
use super::options::Options;

type Converted = Result<(Document, Layout), Failure>;
/// A type without the attributes of `annotate`.
type Base = Result<(Members, Form), Failure>;

pub(super) fn to_avro(schema: &Schema, options: Options) -> Converted {
    ToAvro {
        options,
        size: Size::default(),
        unnamed: HashMap::new(),
        defined: HashMap::new(),
        of_fields: HashSet::new(),
    }
    .convert(schema)
}

struct ToAvro {
    options: Options,
    size: Size,
    /// The names that were made for schemas without one.
    unnamed: HashMap<Schema, String>,
    /// The first schema with each name.
    defined: HashMap<String, Schema>,
    /// The names of the schemas of fields.
    of_fields: HashSet<String>,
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

    fn union(&mut self, schema: &Schema, fields: &[Field]) -> Result<(Document, Form), Failure> {
        let mut branches = Vec::from_iter(schema.is_optional.then(|| "null".into()));
        let mut others = Vec::new();
        for field in fields {
            let (json, layout) = self.convert(&as_required(&field.schema))?;
            branches.push(json);
            others.push(Layout { schema: field.schema.clone(), ..layout });
        }
        Ok((Document::Array(branches), Form::Union { null: schema.is_optional.then_some(0), others }))
    }

    /// The default of a field belongs to the first branch.
    fn optional(&mut self, schema: &Schema) -> Result<(Document, Form), Failure> {
        let (json, form) = self.required(&as_required(schema))?;
        let null = usize::from(schema.default.is_some() && !matches!(schema.kind, Type::Struct(_)));
        let mut branches = vec![json];
        branches.insert(null, "null".into());
        Ok((
            Document::Array(branches),
            Form::Optional { null, other: Box::new(Layout { schema: schema.clone(), form }) },
        ))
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
            Type::Array(element) => self.collection(["array", "items"], element, Form::Array),
            Type::Map(keys, values) if is_map_key(keys) => {
                self.collection(["map", "values"], values, Form::Map)
            }
            Type::Map(keys, values) => self.entries(schema, keys, values),
            Type::Struct(fields) => self.record(schema, fields),
        }
    }

    fn collection(
        &mut self,
        [keyword, key]: [&str; 2],
        element: &Schema,
        form: fn(Box<Layout>) -> Form,
    ) -> Base {
        let mut members = Members::of_type(keyword);
        let (json, layout) = self.convert(element)?;
        members.add(key, json);
        Ok((members, form(Box::new(layout))))
    }

    fn enumeration(&mut self, schema: &Schema, full_name: &str) -> (Members, Form) {
        let own_name = self.name(schema);
        let parameter = |prefix: &str| schema.parameter(&[prefix, split(&own_name).1].concat());
        let mut members = named("enum", full_name);
        members.add_text("doc", parameter(names::ENUM_DOC));
        members.add("symbols", Document::Array(symbols(schema).map(Document::from).collect()));
        members.add_text("default", parameter(names::ENUM_DEFAULT));
        (members, Form::Enum(Symbols::new(symbols(schema).map(Into::into).collect())))
    }

    /// All decimals have one name, so only the first size and scale can be a fixed type. Others are written as bytes.
    fn is_other_fixed_decimal(&self, schema: &Schema) -> bool {
        let first = schema.name.as_ref().and_then(|name| self.defined.get(name));
        crate::logical::is_decimal(schema) && first.is_some_and(|first| !is_encoded_equally(first, schema))
    }

    fn fixed(&mut self, schema: &Schema, size: &str) -> Base {
        let size = size.parse().ok().filter(|size: &usize| *size <= 1 << 26);
        let size = size.ok_or_else(|| {
            Failure::bad_record(format!("the parameter {} is not a size", names::FIXED_SIZE))
        })?;
        let mut members = named("fixed", &self.name(schema));
        members.add("size", (size as i64).into());
        Ok((members, Form::Fixed(size)))
    }

    fn entries(&mut self, schema: &Schema, keys: &Schema, values: &Schema) -> Base {
        let mut entry = named(
            "record",
            &if schema.name.is_some() { self.name(schema) } else { names::MAP_ENTRY.to_owned() },
        );
        let key = self.field("key", keys, None)?;
        let value = self.field("value", values, None)?;
        entry.add("fields", Document::Array(vec![key.0, value.0]));
        entry.add_text(names::INTERNAL_TYPE, schema.name.is_some().then_some("MapEntry"));
        let mut members = Members::of_type("array");
        members.add("items", self.defined_once(entry, schema)?);
        Ok((members, Form::Entries { fields: Box::new([key.1, value.1]), is_key_first: true }))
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
        let is_repeated = schema.name.as_ref().is_some_and(|name| !self.of_fields.insert(name.clone()));
        let mut members = Members::default();
        let (json, layout) = self.convert(schema)?;
        members.add_text("name", Some(&self.valid(name)));
        members.add("type", json);
        members.add_text("doc", doc);
        let writer = DefaultWriter { scrubs_names: self.options.scrubs_names };
        match &schema.default {
            Some(default) if has_pairs(schema, default) => {}
            Some(default) => members.add("default", writer.json(schema, default)?),
            None if schema.is_optional => members.add("default", Document::Null),
            None => {}
        }
        if is_repeated && layout.is_named() && self.options.has_connect_metadata {
            add_parameters(&mut members, schema);
        }
        Ok((Document::Object(members.0), layout))
    }

    fn name(&mut self, schema: &Schema) -> String {
        if let Some(name) = &schema.name {
            return name.split('.').map(|part| self.valid(part)).collect::<Vec<_>>().join(".");
        }
        let number = self.unnamed.len() + 1;
        let make =
            || if number == 1 { names::UNNAMED.to_owned() } else { format!("{}{number}", names::UNNAMED) };
        self.unnamed.entry(schema.clone()).or_insert_with(make).clone()
    }

    fn valid(&self, name: &str) -> String {
        if self.options.scrubs_names { scrubbed(name) } else { name.to_owned() }
    }

    /// A type whose name is defined already is replaced by that name, so it must be encoded in the same way.
    fn defined_once(&mut self, members: Members, schema: &Schema) -> Result<Document, Failure> {
        let json = Document::Object(members.0);
        let text = |key| json.get(key).and_then(Document::as_str);
        let name = match (text("namespace"), text("name")) {
            (Some(""), Some(name)) => name.to_owned(),
            (Some(space), Some(name)) => format!("{space}.{name}"),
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

fn named(keyword: &str, full_name: &str) -> Members {
    let mut members = Members::of_type(keyword);
    let (space, name) = split(full_name);
    members.add_text("name", Some(name));
    members.add_text("namespace", Some(space));
    members
}

fn as_required(schema: &Schema) -> Schema {
    SchemaBuilder { is_optional: false, ..schema.to_builder() }.build()
}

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

/// Whether a default contains an entry of a map as a pair. Avro has a record there, so the field gets no default.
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
