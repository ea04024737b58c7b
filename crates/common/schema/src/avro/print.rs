//! Writes a schema as Java's `Schema.toString` does: each named type is defined where it first occurs.

use std::collections::HashSet;

use super::types::{Field, Id, Kind, Naming, Properties, Type, Types};
use crate::document::{DEPTH_MAX, Document};
use crate::fault::SchemaFault;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    Java,
    /// Aliases, properties and the keys in defaults are sorted.
    Sorted,
}

/// The types in `known` are only named.
pub(super) fn print(types: &Types, root: Id, known: &[Id], style: Style) -> Result<Document, SchemaFault> {
    Printer { types, known: known.iter().copied().collect(), style }.type_of(root, "", 0)
}

struct Printer<'a> {
    types: &'a Types,
    known: HashSet<Id>,
    style: Style,
}

#[derive(Default)]
struct Members(Vec<(String, Document)>);

impl Members {
    fn add(&mut self, key: &str, value: impl Into<Document>) {
        self.0.push((key.into(), value.into()));
    }

    fn add_some(&mut self, key: &str, value: Option<impl Into<Document>>) {
        self.0.extend(value.map(|value| (key.into(), value.into())));
    }
}

impl Printer<'_> {
    /// `depth` is that of the JSON text. Names that are used before their definition can make it greater than in the original.
    fn type_of(&mut self, id: Id, space: &str, depth: usize) -> Result<Document, SchemaFault> {
        let this = &self.types[id];
        match (&this.kind, &this.naming) {
            (_, Some(naming)) if !self.known.insert(id) => Ok(naming.name.within(space).into()),
            (kind, None) if this.properties.is_empty() && Kind::primitive(kind.keyword()).is_some() => {
                Ok(kind.keyword().into())
            }
            _ if depth >= DEPTH_MAX => {
                Err(SchemaFault(format!("the types are nested more than {DEPTH_MAX} levels deep")))
            }
            (Kind::Union(branches), _) => {
                let branches = branches.iter().map(|&branch| self.type_of(branch, space, depth + 1));
                branches.collect::<Result<_, _>>().map(Document::Array)
            }
            _ => self.object(this, space, depth + 1),
        }
    }

    fn object(&mut self, this: &Type, space: &str, depth: usize) -> Result<Document, SchemaFault> {
        let mut members = head(this, space);
        let space = this.naming.as_ref().map_or(space, |naming| naming.name.space());
        match &this.kind {
            Kind::Array(items) => members.add("items", self.type_of(*items, space, depth)?),
            Kind::Map(values) => members.add("values", self.type_of(*values, space, depth)?),
            Kind::Fixed(size) => members.add("size", *size as i64),
            Kind::Record(record) => {
                let fields = record.fields.iter().map(|field| self.field(field, space, depth + 2));
                members.add("fields", Document::Array(fields.collect::<Result<_, _>>()?));
            }
            Kind::Enum(of) => {
                members
                    .add("symbols", Document::Array(of.symbols.iter().map(|s| s.as_str().into()).collect()));
                members.add_some("default", of.default.map(|position| of.symbols[position].as_str()));
            }
            _ => {}
        }
        members.0.extend(self.properties(&this.properties));
        let aliases = this.naming.iter().flat_map(|naming| &naming.aliases);
        members.add_some("aliases", self.aliases(aliases.map(|alias| alias.within(space)).collect()));
        Ok(Document::Object(members.0))
    }

    fn field(&mut self, field: &Field, space: &str, depth: usize) -> Result<Document, SchemaFault> {
        let mut members = Members::default();
        members.add("name", field.name.as_str());
        members.add("type", self.type_of(field.type_id, space, depth)?);
        members.add_some("doc", field.doc.as_deref());
        members.add_some("default", field.default.as_ref().map(|default| self.value(default)));
        members.add_some("order", field.order);
        members.add_some("aliases", self.aliases(field.aliases.iter().map(String::as_str).collect()));
        members.0.extend(self.properties(&field.properties));
        Ok(Document::Object(members.0))
    }

    fn value(&self, value: &Document) -> Document {
        let mut value = value.clone();
        if self.style == Style::Sorted {
            value.sort_keys();
        }
        value
    }

    fn properties(&self, properties: &Properties) -> Properties {
        let mut all: Properties =
            properties.iter().map(|(key, value)| (key.clone(), self.value(value))).collect();
        if self.style == Style::Sorted {
            all.sort_by(|(left, _), (right, _)| left.cmp(right));
        }
        all
    }

    fn aliases(&self, mut aliases: Vec<&str>) -> Option<Document> {
        if self.style == Style::Sorted {
            aliases.sort_by(Ord::cmp);
        }
        (!aliases.is_empty()).then(|| Document::Array(aliases.into_iter().map(Document::from).collect()))
    }
}

fn head(this: &Type, space: &str) -> Members {
    let mut members = Members::default();
    let is_error = matches!(&this.kind, Kind::Record(record) if record.is_error);
    members.add("type", if is_error { "error" } else { this.kind.keyword() });
    if let Some(Naming { name, doc, .. }) = &this.naming {
        members.add("name", name.simple());
        members.add_some("namespace", Some(name.space()).filter(|own| *own != space));
        members.add_some("doc", doc.as_deref());
    }
    members
}
