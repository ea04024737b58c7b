//! Connect's schema for one of Avro (Confluent: `AvroData.toConnectSchema`).

use std::collections::HashMap;
use std::sync::Arc;

use klamm_connect_api::{Failure, Field, SchemaBuilder, Type};
use klamm_schema::Document;

use super::layout::{Form, Layout, Size, Symbols};
use super::names::{self, split};
use super::options::Options;
use super::properties::{Place, as_text, complete, scalar, text};

/// `json` is a valid schema as Java prints it: each named type is defined where it first occurs.
pub(super) fn from_avro(json: &Document, version: Option<i32>, options: Options) -> Result<Layout, Failure> {
    let mut converter =
        FromAvro { options, size: Size::default(), defined: HashMap::new(), open: Vec::new() };
    converter.convert(Avro { json, space: "" }, Place { version, ..Place::default() })
}

/// A type, and the namespace in which it is written.
#[derive(Clone, Copy)]
struct Avro<'a> {
    json: &'a Document,
    space: &'a str,
}

impl<'a> Avro<'a> {
    fn keyword(self) -> &'a str {
        self.json.as_str().or_else(|| text(self.json, "type")).unwrap_or("union")
    }

    fn own_space(self) -> &'a str {
        text(self.json, "namespace").unwrap_or(self.space)
    }

    fn full_name(self) -> Option<String> {
        Some(joined(self.own_space(), text(self.json, "name")?))
    }

    fn part(self, json: Option<&'a Document>) -> Avro<'a> {
        Avro { json: json.unwrap_or(&Document::Null), space: self.own_space() }
    }

    fn list(self, key: &str) -> &'a [Document] {
        self.json.get(key).and_then(Document::items).unwrap_or_default()
    }
}

fn joined(space: &str, name: &str) -> String {
    if space.is_empty() || name.contains('.') { name.to_owned() } else { format!("{space}.{name}") }
}

struct FromAvro<'a> {
    options: Options,
    size: Size,
    defined: HashMap<String, Avro<'a>>,
    /// The names of the records whose fields are being converted.
    open: Vec<String>,
}

/// A schema without the properties that `complete` adds.
type Base = Result<(SchemaBuilder, Form), Failure>;

impl<'a> FromAvro<'a> {
    fn convert(&mut self, avro: Avro<'a>, place: Place<'_>) -> Result<Layout, Failure> {
        self.size.enter()?;
        let avro = self.resolved(avro);
        let layout = match avro.json.items() {
            Some(branches @ [_, _]) if let Some(null) = null_among(avro, branches) => {
                // The default of the field is lost, as in Java.
                let other = self.convert(
                    avro.part(branches.get(1 - null)),
                    Place { is_optional: true, ..Place::default() },
                )?;
                Layout { schema: other.schema.clone(), form: Form::Optional { null, other: Box::new(other) } }
            }
            Some([branch]) if self.options.flattens_single_branch => {
                let branch = self.convert(avro.part(Some(branch)), Place::default())?;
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

    /// The definition for a name. A definition is remembered.
    fn resolved(&mut self, avro: Avro<'a>) -> Avro<'a> {
        if let Some(name) = avro.full_name() {
            self.defined.insert(name, avro);
        }
        let is_primitive = |name: &&str| *name == "null" || scalar(name, &Document::Null).is_ok();
        let find = |name: &str| {
            self.defined.get(&joined(avro.space, name)).or_else(|| self.defined.get(name)).copied()
        };
        avro.json.as_str().filter(|name| !is_primitive(name)).and_then(find).unwrap_or(avro)
    }

    fn base(&mut self, avro: Avro<'a>) -> Base {
        match avro.keyword() {
            "record" | "error" => self.record(avro),
            "enum" => Ok(self.enumeration(avro)),
            "array" => self.array(avro.part(avro.json.get("items"))),
            "map" => {
                let values = self.convert(avro.part(avro.json.get("values")), Place::default())?;
                let kind = Type::Map(SchemaBuilder::new(Type::String).build(), values.schema.clone());
                Ok((SchemaBuilder::new(kind), Form::Map(Box::new(values))))
            }
            "union" => self.union(avro),
            "fixed" => fixed(avro),
            keyword => Ok((scalar(keyword, avro.json)?, Form::Primitive)),
        }
    }

    fn array(&mut self, items: Avro<'a>) -> Base {
        let items = self.resolved(items);
        if items.full_name().as_deref() != Some(names::MAP_ENTRY)
            && text(items.json, names::INTERNAL_TYPE) != Some("MapEntry")
        {
            let element = self.convert(items, Place::default())?;
            return Ok((
                SchemaBuilder::new(Type::Array(element.schema.clone())),
                Form::Array(Box::new(element)),
            ));
        }
        let (first, second, is_key_first) = match items.list("fields") {
            [first, second] if let Some(order) = key_order(first, second) => (first, second, order),
            _ => {
                return Err(Failure::bad_record(
                    "the entries of a map must have only the fields key and value",
                ));
            }
        };
        let mut convert = |field: &'a Document| self.convert(items.part(field.get("type")), Place::default());
        let fields = Box::new([convert(first)?, convert(second)?]);
        let schema = |is_first: bool| fields[usize::from(!is_first)].schema.clone();
        Ok((
            SchemaBuilder::new(Type::Map(schema(is_key_first), schema(!is_key_first))),
            Form::Entries { fields, is_key_first },
        ))
    }

    fn record(&mut self, avro: Avro<'a>) -> Base {
        let name = avro.full_name().unwrap_or_default();
        if self.open.contains(&name) {
            return Err(Failure::bad_record(format!(
                "the record {name} contains itself, which Klamm does not support"
            )));
        }
        self.open.push(name);
        let mut docs = Vec::new();
        let mut fields = Vec::new();
        let mut layouts = Vec::new();
        docs.extend(self.note(names::RECORD_DOC, "", text(avro.json, "doc")));
        for field in avro.list("fields") {
            let name = text(field, "name").unwrap_or_default();
            let place = Place { default: field.get("default"), ..Place::default() };
            let layout = self
                .convert(avro.part(field.get("type")), place)
                .map_err(|it| it.context(format_args!("field {name}")))?;
            let layout = self.with_field_parameters(layout, field);
            docs.extend(self.note(names::FIELD_DOC, name, text(field, "doc")));
            fields.push(Field::new(name, layout.schema.clone()));
            layouts.push(layout);
        }
        self.open.pop();
        Ok((
            SchemaBuilder { parameters: docs, ..SchemaBuilder::new(Type::Struct(fields)) },
            Form::Record(layouts),
        ))
    }

    /// A field has parameters if its type is only named there.
    fn with_field_parameters(&self, layout: Layout, field: &Document) -> Layout {
        let parameters = field.get("connect.parameters").and_then(Document::members);
        let Some(parameters) = parameters.filter(|_| self.options.has_connect_metadata) else {
            return layout;
        };
        let add = |builder: SchemaBuilder, (name, value): &(String, Document)| {
            builder.with_parameter(name, &as_text(value))
        };
        let schema = parameters.iter().fold(layout.schema.to_builder(), add).build();
        layout.with_schema(&schema)
    }

    fn enumeration(&self, avro: Avro<'a>) -> (SchemaBuilder, Form) {
        let full_name = avro.full_name().unwrap_or_default();
        let mut parameters = Vec::new();
        let symbols: Vec<Arc<str>> =
            avro.list("symbols").iter().filter_map(Document::as_str).map(Arc::from).collect();
        parameters.extend(self.note(names::ENUM_DOC, split(&full_name).1, text(avro.json, "doc")));
        parameters.extend(self.note(names::ENUM_DEFAULT, split(&full_name).1, text(avro.json, "default")));
        parameters.push((names::ENUM.to_owned(), full_name));
        parameters
            .extend(symbols.iter().map(|symbol| ([names::ENUM_SYMBOL, symbol].concat(), symbol.to_string())));
        (SchemaBuilder { parameters, ..SchemaBuilder::new(Type::String) }, Form::Enum(Symbols::new(symbols)))
    }

    /// A parameter that only `connect.meta.data` adds.
    fn note(&self, prefix: &str, name: &str, text: Option<&str>) -> Option<(String, String)> {
        text.filter(|_| self.options.has_connect_metadata)
            .map(|text| ([prefix, name].concat(), text.to_owned()))
    }

    fn union(&mut self, avro: Avro<'a>) -> Base {
        let branches = avro.json.items().unwrap_or_default();
        let null = null_among(avro, branches);
        let mut fields = Vec::<Field>::new();
        let mut others = Vec::new();
        for (_, json) in branches.iter().enumerate().filter(|(index, _)| Some(*index) != null) {
            let branch = self.resolved(avro.part(Some(json)));
            let full_name = branch.full_name().unwrap_or_else(|| branch.keyword().to_owned());
            let name = if self.options.is_enhanced { &full_name } else { split(&full_name).1 };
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

fn fixed(avro: Avro<'_>) -> Base {
    let builder = scalar("fixed", avro.json)?;
    let size = avro.json.get("size").and_then(Document::as_i64).unwrap_or(0);
    Ok((builder.with_parameter(names::FIXED_SIZE, &size.to_string()), Form::Fixed(size as usize)))
}

fn null_among<'a>(union: Avro<'a>, branches: &'a [Document]) -> Option<usize> {
    branches.iter().position(|branch| union.part(Some(branch)).keyword() == "null")
}

/// Whether the key is first; `None` if the fields have other names.
fn key_order(first: &Document, second: &Document) -> Option<bool> {
    match (text(first, "name")?, text(second, "name")?) {
        ("key", "value") => Some(true),
        ("value", "key") => Some(false),
        _ => None,
    }
}
