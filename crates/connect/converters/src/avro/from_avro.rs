//! Connect's schema for one of Avro (Confluent: `AvroData.toConnectSchema`).

use std::collections::HashMap;
use std::sync::Arc;

use klamm_connect_api::{Failure, Field, SchemaBuilder, Type};
use klamm_schema::Document;

use super::layout::{Form, Layout, Size, Symbols};
use super::names::{self, split};
use super::options::Options;
use super::properties::{Place, as_text, complete, scalar, text};

/// Converts an Avro schema. `json` is a valid schema as Java prints it: each named type is defined where it
/// first occurs.
pub(super) fn from_avro(json: &Document, version: Option<i32>, options: Options) -> Result<Layout, Failure> {
    let mut converter =
        FromAvro { options, size: Size::default(), defined: HashMap::new(), open_records: Vec::new() };
    converter.convert(AvroType { json, enclosing_namespace: "" }, Place { version, ..Place::default() })
}

/// A type in the JSON of an Avro schema: a name, an object, or an array with the branches of a union.
#[derive(Clone, Copy)]
struct AvroType<'a> {
    json: &'a Document,
    /// The namespace of the types around it, which applies unless the type has its own.
    enclosing_namespace: &'a str,
}

impl<'a> AvroType<'a> {
    /// Returns a word such as `int` or `record`. A union has none in JSON, and gets `union`.
    fn keyword(self) -> &'a str {
        self.json.as_str().or_else(|| text(self.json, "type")).unwrap_or("union")
    }

    fn namespace(self) -> &'a str {
        text(self.json, "namespace").unwrap_or(self.enclosing_namespace)
    }

    /// Returns `None` unless this is the definition of a record, an enum or a fixed type.
    fn full_name(self) -> Option<String> {
        Some(qualified(self.namespace(), text(self.json, "name")?))
    }

    /// Returns a type within this one, such as that of a field.
    fn nested(self, json: Option<&'a Document>) -> AvroType<'a> {
        AvroType { json: json.unwrap_or(&Document::Null), enclosing_namespace: self.namespace() }
    }

    fn list(self, key: &str) -> &'a [Document] {
        self.json.get(key).and_then(Document::items).unwrap_or_default()
    }
}

/// Returns the full name. A name that has a dot is a full name already.
fn qualified(namespace: &str, name: &str) -> String {
    if namespace.is_empty() || name.contains('.') { name.to_owned() } else { format!("{namespace}.{name}") }
}

struct FromAvro<'a> {
    options: Options,
    size: Size,
    /// The definitions of the named types so far, by their full names.
    defined: HashMap<String, AvroType<'a>>,
    /// The names of the records whose fields are being converted.
    open_records: Vec<String>,
}

/// A schema without the properties that `complete` adds.
type Base = Result<(SchemaBuilder, Form), Failure>;

impl<'a> FromAvro<'a> {
    fn convert(&mut self, avro: AvroType<'a>, place: Place<'_>) -> Result<Layout, Failure> {
        self.size.enter()?;
        let avro = self.resolve(avro);
        let layout = match avro.json.items() {
            // A union of null and one other type becomes an optional schema.
            Some(branches @ [_, _]) if let Some(null) = null_among(avro, branches) => {
                // The default of the field is lost, as in Java.
                let optional = Place { is_optional: true, ..Place::default() };
                let other = self.convert(avro.nested(branches.get(1 - null)), optional)?;
                Layout { schema: other.schema.clone(), form: Form::Optional { null, other: Box::new(other) } }
            }
            Some([branch]) if self.options.flattens_single_branch => {
                let branch = self.convert(avro.nested(Some(branch)), Place::default())?;
                Layout { schema: branch.schema.clone(), form: Form::Single(Box::new(branch)) }
            }
            _ => {
                let (builder, form) = self.base(avro)?;
                let name = avro.full_name();
                let builder =
                    complete(builder, avro.json, name.as_deref(), place, self.options, &mut self.size)?;
                Layout { schema: builder.build(), form }
            }
        };
        self.size.leave();
        Ok(layout)
    }

    /// Replaces a reference to a named type with its definition. If `avro` is a definition, it is remembered
    /// for later references.
    fn resolve(&mut self, avro: AvroType<'a>) -> AvroType<'a> {
        if let Some(name) = avro.full_name() {
            self.defined.insert(name, avro);
        }
        let Some(name) = avro.json.as_str() else { return avro };
        let is_primitive = name == "null" || scalar(name, &Document::Null).is_ok();
        if is_primitive {
            return avro;
        }
        let in_namespace = self.defined.get(&qualified(avro.enclosing_namespace, name));
        let definition = in_namespace.or_else(|| self.defined.get(name));
        definition.copied().unwrap_or(avro)
    }

    fn base(&mut self, avro: AvroType<'a>) -> Base {
        match avro.keyword() {
            "record" | "error" => self.record(avro),
            "enum" => Ok(self.enumeration(avro)),
            "array" => self.array(avro.nested(avro.json.get("items"))),
            "map" => {
                let values = self.convert(avro.nested(avro.json.get("values")), Place::default())?;
                let kind = Type::Map(SchemaBuilder::new(Type::String).build(), values.schema.clone());
                Ok((SchemaBuilder::new(kind), Form::Map(Box::new(values))))
            }
            "union" => self.union(avro),
            "fixed" => fixed(avro),
            keyword => Ok((scalar(keyword, avro.json)?, Form::Primitive)),
        }
    }

    fn array(&mut self, items: AvroType<'a>) -> Base {
        let items = self.resolve(items);
        let is_map_entry = items.full_name().as_deref() == Some(names::MAP_ENTRY)
            || text(items.json, names::INTERNAL_TYPE) == Some("MapEntry");
        if is_map_entry {
            return self.map_of_entries(items);
        }
        let element = self.convert(items, Place::default())?;
        let kind = Type::Array(element.schema.clone());
        Ok((SchemaBuilder::new(kind), Form::Array(Box::new(element))))
    }

    /// Avro's maps have only strings as keys, so any other map is an array of `entry` records.
    fn map_of_entries(&mut self, entry: AvroType<'a>) -> Base {
        let invalid = || Failure::bad_record("the entries of a map must have only the fields key and value");
        let [first, second] = entry.list("fields") else { return Err(invalid()) };
        let is_key_first = match (text(first, "name"), text(second, "name")) {
            (Some("key"), Some("value")) => true,
            (Some("value"), Some("key")) => false,
            _ => return Err(invalid()),
        };
        let first = self.convert(entry.nested(first.get("type")), Place::default())?;
        let second = self.convert(entry.nested(second.get("type")), Place::default())?;
        let (key, value) = if is_key_first { (&first, &second) } else { (&second, &first) };
        let kind = Type::Map(key.schema.clone(), value.schema.clone());
        Ok((SchemaBuilder::new(kind), Form::Entries { fields: Box::new([first, second]), is_key_first }))
    }

    fn record(&mut self, avro: AvroType<'a>) -> Base {
        let name = avro.full_name().unwrap_or_default();
        if let Some(distance) = self.open_records.iter().rev().position(|open| *open == name) {
            // This schema only fills the place: the decoder drops the schemas of a recursive type.
            return Ok((SchemaBuilder::new(Type::Struct(Vec::new())), Form::Recursive(distance)));
        }
        self.open_records.push(name);
        let mut docs = Vec::new();
        let mut fields = Vec::new();
        let mut layouts = Vec::new();
        docs.extend(self.metadata_parameter(names::RECORD_DOC, "", text(avro.json, "doc")));
        for field in avro.list("fields") {
            let name = text(field, "name").unwrap_or_default();
            let place = Place { default: field.get("default"), ..Place::default() };
            let converted = self.convert(avro.nested(field.get("type")), place);
            let layout = converted.map_err(|failure| failure.context(format_args!("field {name}")))?;
            let layout = self.with_field_parameters(layout, field);
            docs.extend(self.metadata_parameter(names::FIELD_DOC, name, text(field, "doc")));
            fields.push(Field::new(name, layout.schema.clone()));
            layouts.push(layout);
        }
        self.open_records.pop();
        let builder = SchemaBuilder { parameters: docs, ..SchemaBuilder::new(Type::Struct(fields)) };
        Ok((builder, Form::Record(layouts)))
    }

    /// Adds the `connect.parameters` of a field to its schema. They are on the field if its type is only a
    /// reference, which cannot have attributes.
    fn with_field_parameters(&self, layout: Layout, field: &Document) -> Layout {
        if !self.options.has_connect_metadata {
            return layout;
        }
        let Some(parameters) = field.get("connect.parameters").and_then(Document::members) else {
            return layout;
        };
        let mut builder = layout.schema.to_builder();
        for (name, value) in parameters {
            builder = builder.with_parameter(name, &as_text(value));
        }
        layout.with_schema(&builder.build())
    }

    /// An enum becomes a string whose parameters keep its name and its symbols.
    fn enumeration(&self, avro: AvroType<'a>) -> (SchemaBuilder, Form) {
        let full_name = avro.full_name().unwrap_or_default();
        let (_, simple_name) = split(&full_name);
        let symbols: Vec<Arc<str>> =
            avro.list("symbols").iter().filter_map(Document::as_str).map(Arc::from).collect();
        let mut parameters = Vec::new();
        parameters.extend(self.metadata_parameter(names::ENUM_DOC, simple_name, text(avro.json, "doc")));
        parameters.extend(self.metadata_parameter(
            names::ENUM_DEFAULT,
            simple_name,
            text(avro.json, "default"),
        ));
        parameters.push((names::ENUM.to_owned(), full_name));
        for symbol in &symbols {
            parameters.push((format!("{}{symbol}", names::ENUM_SYMBOL), symbol.to_string()));
        }
        (SchemaBuilder { parameters, ..SchemaBuilder::new(Type::String) }, Form::Enum(Symbols::new(symbols)))
    }

    /// Returns the name and the value of a parameter, if there is a value and `connect.meta.data` is true.
    fn metadata_parameter(&self, prefix: &str, name: &str, value: Option<&str>) -> Option<(String, String)> {
        if !self.options.has_connect_metadata {
            return None;
        }
        value.map(|value| ([prefix, name].concat(), value.to_owned()))
    }

    /// A union becomes a struct with an optional field for each branch other than null.
    fn union(&mut self, avro: AvroType<'a>) -> Base {
        let branches = avro.json.items().unwrap_or_default();
        let null = null_among(avro, branches);
        let mut fields = Vec::<Field>::new();
        let mut others = Vec::new();
        for (index, json) in branches.iter().enumerate() {
            if null == Some(index) {
                continue;
            }
            let branch = self.resolve(avro.nested(Some(json)));
            let full_name = branch.full_name().unwrap_or_else(|| branch.keyword().to_owned());
            let (_, simple_name) = split(&full_name);
            let name = if self.options.is_enhanced { full_name.as_str() } else { simple_name };
            if fields.iter().any(|field| *field.name == *name) {
                let remedy = "set enhanced.avro.schema.support=true";
                return Err(Failure::bad_record(format!(
                    "two branches of a union have the name {name}; {remedy}"
                )));
            }
            let layout = self.convert(branch, Place { is_optional: true, ..Place::default() })?;
            fields.push(Field::new(name, layout.schema.clone()));
            others.push(layout);
        }
        let builder =
            SchemaBuilder { is_optional: null.is_some(), ..SchemaBuilder::new(Type::Struct(fields)) };
        Ok((builder.named(names::UNION), Form::Union { null, others }))
    }
}

fn fixed(avro: AvroType<'_>) -> Base {
    let builder = scalar("fixed", avro.json)?;
    let size = avro.json.get("size").and_then(Document::as_i64).unwrap_or(0);
    Ok((builder.with_parameter(names::FIXED_SIZE, &size.to_string()), Form::Fixed(size as usize)))
}

/// Returns the position of the branch `null` in a union.
fn null_among<'a>(union: AvroType<'a>, branches: &'a [Document]) -> Option<usize> {
    branches.iter().position(|branch| union.nested(Some(branch)).keyword() == "null")
}
