//! Builds the graph of types from JSON, by the rules of Java's `Schema.Parser` 1.12.
//!
//! Spellings of names and defaults are checked in `strict.rs`: registries contain schemas that older versions accepted.

use std::collections::{HashMap, HashSet};

use super::attributes::{self, required, required_list, required_text};
use super::parse_fault::ParseFault;
use super::types::{Field, Id, Kind, Name, Naming, Properties, Record, Type, Types};
use crate::document::Document;

#[derive(Default)]
pub(super) struct Parser {
    /// The types by id; `None` for a name that is used, but not defined yet.
    slots: Vec<Option<Type>>,
    names: HashMap<Name, Id>,
    /// The names of the slots in `names`.
    labels: HashMap<Id, Name>,
}

impl Parser {
    /// The depth of the recursion is that of the JSON text.
    pub fn parse(&mut self, json: &Document, space: &str) -> Result<Id, ParseFault> {
        match json {
            Document::String(name) => Ok(self.find(name, space)),
            Document::Array(branches) => self.union(branches, space),
            Document::Object(_) => self.object(json, space),
            _ => Err(ParseFault::NotAType(json.excerpt())),
        }
    }

    pub fn next_id(&self) -> Id {
        self.slots.len()
    }

    pub fn finish(self) -> Result<Types, ParseFault> {
        let undefined = |id| {
            let name = self.labels.get(&id).map_or("", |name| &name.0);
            ParseFault::Undefined(name.into())
        };
        let types = self.slots.into_iter().enumerate().map(|(id, slot)| slot.ok_or_else(|| undefined(id)));
        types.collect::<Result<_, _>>().map(Types)
    }

    fn add(&mut self, kind: Kind, properties: Properties) -> Id {
        self.slots.push(Some(Type { kind, naming: None, properties }));
        self.slots.len() - 1
    }

    fn slot_of(&mut self, name: &Name) -> Id {
        *self.names.entry(name.clone()).or_insert_with(|| {
            self.labels.insert(self.slots.len(), name.clone());
            self.slots.push(None);
            self.slots.len() - 1
        })
    }

    fn find(&mut self, name: &str, space: &str) -> Id {
        if let Some(kind) = Kind::primitive(name) {
            return self.add(kind, Vec::new());
        }
        let full = Name::new(name, space);
        let known = self.names.get(&full).or_else(|| self.names.get(&Name::new(name, ""))).copied();
        known.unwrap_or_else(|| self.slot_of(&full))
    }

    fn label(&self, id: Id) -> &str {
        let unnamed = || self.slots[id].as_ref().map_or("", Type::label);
        self.labels.get(&id).map_or_else(unnamed, |name| &name.0)
    }

    fn kind(&self, id: Id) -> Option<&Kind> {
        self.slots[id].as_ref().map(|defined| &defined.kind)
    }

    fn union(&mut self, branches: &[Document], space: &str) -> Result<Id, ParseFault> {
        let ids = branches.iter().map(|branch| self.parse(branch, space)).collect::<Result<Vec<_>, _>>()?;
        if branches.iter().any(|branch| branch.items().is_some()) {
            return Err(ParseFault::NestedUnion);
        }
        let mut seen = HashSet::new();
        if let Some(label) = ids.iter().map(|&id| self.label(id)).find(|label| !seen.insert(*label)) {
            return Err(ParseFault::RepeatedBranch(label.into()));
        }
        Ok(self.add(Kind::Union(ids), Vec::new()))
    }

    fn object(&mut self, json: &Document, space: &str) -> Result<Id, ParseFault> {
        let kind = match required_text(json, "type")? {
            keyword @ ("record" | "error" | "enum" | "fixed") => return self.named(json, keyword, space),
            "array" => Kind::Array(self.parse(required(json, "items")?, space)?),
            "map" => Kind::Map(self.parse(required(json, "values")?, space)?),
            name => match Kind::primitive(name) {
                Some(kind) => kind,
                None => return Ok(self.find(name, space)),
            },
        };
        let properties = attributes::type_properties(json, &kind);
        Ok(self.add(kind, properties))
    }

    fn named(&mut self, json: &Document, keyword: &str, space: &str) -> Result<Id, ParseFault> {
        let naming = attributes::naming(json, space)?;
        let id = self.slot_of(&naming.name);
        let kind = match keyword {
            "enum" => attributes::enumeration(json),
            "fixed" => attributes::fixed(json),
            _ => self.record(json, keyword == "error", naming.name.space()),
        };
        let kind = kind.map_err(|cause| cause.within(keyword, &naming.name.0))?;
        self.define(id, json, naming, kind)
    }

    /// A definition may be repeated, as happens when two references contain the same type.
    fn define(&mut self, id: Id, json: &Document, naming: Naming, kind: Kind) -> Result<Id, ParseFault> {
        let new = Type { properties: attributes::type_properties(json, &kind), kind, naming: Some(naming) };
        match &self.slots[id] {
            None => self.slots[id] = Some(new),
            Some(old) if self.is_same(old, &new) => {}
            Some(_) => return Err(ParseFault::Redefined(new.label().into())),
        }
        Ok(id)
    }

    fn record(&mut self, json: &Document, is_error: bool, space: &str) -> Result<Kind, ParseFault> {
        let mut fields = Vec::new();
        for field in required_list(json, "fields")? {
            let name = required_text(field, "name")?;
            fields.push(self.field(field, name, space).map_err(|cause| cause.within("field", name))?);
        }
        let positions = attributes::positions(fields.iter().map(|field| field.name.as_str()))
            .map_err(|name| ParseFault::Repeated { what: "field", name: name.into() })?;
        Ok(Kind::Record(Record { is_error, fields, positions }))
    }

    fn field(&mut self, json: &Document, name: &str, space: &str) -> Result<Field, ParseFault> {
        let type_id = self.parse(required(json, "type")?, space)?;
        Ok(Field {
            name: name.into(),
            type_id,
            doc: attributes::text(json, "doc").map(String::from),
            default: attributes::default(json, self.kind(type_id)),
            order: attributes::order(json)?,
            aliases: attributes::aliases(json, str::to_owned)?,
            properties: attributes::field_properties(json),
        })
    }

    /// Documentation and aliases do not count, as in Java's `equals`.
    fn is_same(&self, old: &Type, new: &Type) -> bool {
        let same_field = |(old, new): (&Field, &Field)| {
            (&old.name, &old.default, old.order) == (&new.name, &new.default, new.order)
                && same_properties(&old.properties, &new.properties)
                && self.is_same_id(old.type_id, new.type_id)
        };
        same_properties(&old.properties, &new.properties)
            && match (&old.kind, &new.kind) {
                (Kind::Array(old), Kind::Array(new)) | (Kind::Map(old), Kind::Map(new)) => {
                    self.is_same_id(*old, *new)
                }
                (Kind::Union(old), Kind::Union(new)) => {
                    old.len() == new.len()
                        && old.iter().zip(new).all(|(old, new)| self.is_same_id(*old, *new))
                }
                (Kind::Record(old), Kind::Record(new)) => {
                    old.fields.len() == new.fields.len() && old.fields.iter().zip(&new.fields).all(same_field)
                }
                (Kind::Enum(old), Kind::Enum(new)) => old.symbols == new.symbols,
                (Kind::Fixed(old), Kind::Fixed(new)) => old == new,
                (old, new) => old.keyword() == new.keyword(),
            }
    }

    fn is_same_id(&self, old: Id, new: Id) -> bool {
        match (&self.slots[old], &self.slots[new]) {
            (Some(old), Some(new)) if old.naming.is_none() && new.naming.is_none() => self.is_same(old, new),
            _ => old == new,
        }
    }
}

fn same_properties(old: &Properties, new: &Properties) -> bool {
    let sorted = |properties: &Properties| {
        let mut object = Document::Object(properties.clone());
        object.sort_keys();
        object
    };
    old.len() == new.len() && sorted(old) == sorted(new)
}
