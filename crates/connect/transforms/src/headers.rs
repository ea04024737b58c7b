//! `DropHeaders`, `InsertHeader` and `HeaderFrom`.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Header, Origin, Record, Schema, SchemaAndValue, SchemaCache, Setting, Settings, Transform, Type,
    Value, Verdict,
};
use klamm_connect_converters::parse_literal;

use crate::common::maps::{self, HashedMap};
use crate::common::structs::{self, Selection, USES_DEFAULTS};
use crate::common::{Made, Part, lists};

const DROPPED: Setting =
    Setting::list("headers").required().rule(lists::SOME_NAMES).doc("The headers that are removed.");
pub const DROP_SETTINGS: &[Setting] = &[DROPPED];

struct DropHeaders {
    names: Vec<Arc<str>>,
}

pub fn dropping(settings: &Settings) -> Made {
    Ok(Box::new(DropHeaders { names: lists::distinct(settings.text(&DROPPED)) }))
}

impl Transform for DropHeaders {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        record.headers.retain(|header| !self.names.contains(&header.key));
        Ok(Verdict::Keep)
    }
}

const HEADER: Setting = Setting::string("header").required().doc("The name of the header that is added.");
const LITERAL: Setting =
    Setting::string("value.literal").required().doc("Its value, whose type is derived from the text.");
pub const INSERT_SETTINGS: &[Setting] = &[HEADER, LITERAL];

struct InsertHeader {
    header: Header,
}

pub fn inserting(settings: &Settings) -> Made {
    let value = parse_literal(settings.text(&LITERAL))
        .ok_or_else(|| Failure::fatal("value.literal is nested more than 100 levels deep"))?;
    let header = Header { key: settings.text(&HEADER).into(), value };
    Ok(Box::new(InsertHeader { header }))
}

impl Transform for InsertHeader {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        record.headers.push(self.header.clone());
        Ok(Verdict::Keep)
    }
}

const FIELDS: Setting =
    Setting::list("fields").required().rule(Rule::NotEmpty).doc("The fields that become headers.");
const HEADERS: Setting =
    Setting::list("headers").required().rule(Rule::NotEmpty).doc("The name of the header for each field.");
const OPERATION: Setting = Setting::string("operation")
    .required()
    .rule(Rule::OneOf(&["move", "copy"]))
    .doc("With move, the fields are removed from the key or value.");
pub const FROM_SETTINGS: &[Setting] = &[FIELDS, HEADERS, OPERATION, USES_DEFAULTS];
const PURPOSE: &str = "header from field";

struct HeaderFrom {
    part: Part,
    fields: Vec<Arc<str>>,
    /// The name of the header for each of `fields`.
    headers: Vec<Arc<str>>,
    /// Whether the fields are removed from the key or value.
    moves: bool,
    uses_defaults: bool,
    /// For each schema, the fields that remain after a move.
    selections: SchemaCache<Selection>,
}

pub fn from_fields(settings: &Settings, part: Part) -> Made {
    let names = |setting: &Setting| {
        lists::entries(settings.text(setting)).into_iter().map(Arc::from).collect::<Vec<Arc<str>>>()
    };
    let fields = names(&FIELDS);
    let headers = names(&HEADERS);
    if fields.len() != headers.len() {
        return Err(Failure::fatal(
            "'fields' config must have the same number of elements as 'headers' config.",
        ));
    }
    let moves = settings.is(&OPERATION, "move");
    let uses_defaults = settings.flag(&USES_DEFAULTS);
    Ok(Box::new(HeaderFrom {
        part,
        fields,
        headers,
        moves,
        uses_defaults,
        selections: SchemaCache::default(),
    }))
}

impl HeaderFrom {
    fn apply_to_map(&self, value: &mut Value, headers: &mut Vec<Header>) -> Result<(), Failure> {
        for (field, header) in self.fields.iter().zip(&self.headers) {
            let value = value.get(field).cloned().unwrap_or_default();
            headers.push(Header { key: Arc::clone(header), value: SchemaAndValue::schemaless(value) });
        }
        let mut map = HashedMap::copy_of(maps::take(value, PURPOSE)?);
        if self.moves {
            map.remove_all(&self.fields);
        }
        *value = map.into_value();
        Ok(())
    }

    fn apply_to_struct(
        &mut self,
        old: &Schema,
        value: &mut Value,
        headers: &mut Vec<Header>,
    ) -> Result<SchemaAndValue, Failure> {
        let source = structs::take(value, old, PURPOSE)?;
        for (name, header) in self.fields.iter().zip(&self.headers) {
            let index = structs::index_of(old, name)?;
            let field = &old.fields()[index];
            let mut value = source.values()[index].clone();
            structs::fill(field, &mut value, self.uses_defaults);
            if value.is_null() {
                structs::check(field, &value)?;
            }
            let value = SchemaAndValue::new(&field.schema, value);
            headers.push(Header { key: Arc::clone(header), value });
        }
        if !self.moves {
            return Ok(SchemaAndValue::new(old, source));
        }
        let selection = self.selections.get_or_derive(old, || Ok(selection_without(old, &self.fields)))?;
        selection.apply(source, self.uses_defaults)
    }
}

/// Selects all fields of a struct except those that are `moved` to headers.
fn selection_without(old: &Schema, moved: &[Arc<str>]) -> Selection {
    let mut fields = Vec::new();
    let mut sources = Vec::new();
    for (position, field) in old.fields().iter().enumerate() {
        if !moved.contains(&field.name) {
            fields.push(field.clone());
            sources.push(position);
        }
    }
    Selection { schema: structs::like(old, Type::Struct(fields)).build(), sources }
}

impl Transform for HeaderFrom {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        let mut data = std::mem::take(self.part.of(record));
        match data.schema.take() {
            Some(old) => data = self.apply_to_struct(&old, &mut data.value, &mut record.headers)?,
            None => self.apply_to_map(&mut data.value, &mut record.headers)?,
        }
        *self.part.of(record) = data;
        Ok(Verdict::Keep)
    }
}
