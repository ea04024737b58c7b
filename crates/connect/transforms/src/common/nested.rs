//! Lets a transform that changes the fields of one struct or map reach nested fields
//! (`field.syntax.version=V2`).
//!
//! The paths in its settings are grouped by their parents. Each parent gets its own instance of the
//! transform, whose settings have only plain names.

use std::collections::BTreeMap;
use std::mem::take;

use klamm_connect_api::{
    Failure, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings, Struct, Type, Value,
    Warnings,
};
use klamm_java::java_trim;

use super::part::{Change, Made, Part};
use super::path::{Path, SYNTAX_VERSION};
use super::settings::with_value;
use super::{lists, maps, structs};

const PURPOSE: &str = "nested fields";
/// Maximum number of names in a path. Each needs a frame on the stack.
const STEPS_MAX: usize = 100;

/// A change of the fields of a struct or map.
pub trait FieldChange: Change {
    /// The schema of the result. A nested struct needs it also while it is null.
    fn schema_after(&self, old: &Schema) -> Result<Schema, Failure>;
}

type MakeLevel = fn(&Settings) -> Result<Box<dyn FieldChange>, Failure>;

/// How a setting names fields.
#[derive(Clone, Copy, PartialEq)]
pub enum Names {
    Single,
    List,
    /// A list of `field:argument`.
    Pairs,
    /// A list of the only fields that are kept. So their parents must be kept too.
    Kept,
}

impl Names {
    /// Returns each path, and the rest of its entry.
    fn entries(self, text: &str) -> Vec<(&str, &str)> {
        if self == Names::Single && !text.is_empty() {
            return vec![(text, "")];
        }
        let mut found = Vec::new();
        for entry in lists::entries(text) {
            let colon = entry.find(':').filter(|_| self == Names::Pairs);
            let (path, rest) = entry.split_at(colon.unwrap_or(entry.len()));
            found.push((java_trim(path), rest));
        }
        found
    }
}

/// Makes a transform. `naming` has those of its settings that name fields.
pub fn make(settings: &Settings, part: Part, naming: &[(Setting, Names)], make_level: MakeLevel) -> Made {
    let mut changes = Vec::new();
    if settings.is(&SYNTAX_VERSION, "V2") {
        // In reverse order, a struct is changed before its parent can rename it.
        for (parents, entries) in group_by_parents(settings, naming)?.into_iter().rev() {
            let mut own = settings.clone();
            for (setting, _) in naming.iter().filter(|(setting, _)| settings.is_set(setting)) {
                let list = entries.get(setting.name).map(|list| list.join(",")).unwrap_or_default();
                own = with_value(&own, setting.name, &list)?;
            }
            let mut change = make_level(&own)?;
            for name in parents.into_iter().rev() {
                change = Box::new(Within { name, inner: change, schemas: SchemaCache::default() });
            }
            changes.push(change);
        }
    }
    if changes.is_empty() {
        changes.push(make_level(settings)?);
    }
    let mut dotted_names = Vec::new();
    if !settings.is_set(&SYNTAX_VERSION) {
        let entries = naming.iter().flat_map(|(setting, names)| names.entries(settings.text(setting)));
        dotted_names.extend(entries.filter(|(name, _)| name.contains('.')).map(|(name, _)| name.to_owned()));
    }
    Ok(part.changed_by(Box::new(Levels { changes, dotted_names, warnings: Warnings::default() })))
}

/// For each path of a parent, and each name of a setting, the entries that name fields of that parent.
type Groups = BTreeMap<Vec<String>, BTreeMap<&'static str, Vec<String>>>;

fn group_by_parents(settings: &Settings, naming: &[(Setting, Names)]) -> Result<Groups, Failure> {
    let mut groups = Groups::new();
    for (setting, names) in naming {
        for (path, rest) in names.entries(settings.text(setting)) {
            let mut steps: Vec<String> = Path::new(path, settings)?.steps().cloned().collect();
            if steps.len() > STEPS_MAX || steps.iter().any(|step| java_trim(step).is_empty()) {
                return Err(Failure::fatal(format!(
                    "the path {path} has an empty name, or more than {STEPS_MAX}"
                )));
            }
            while let Some(last) = steps.pop() {
                let group = groups.entry(steps.clone()).or_default();
                group.entry(setting.name).or_default().push(last + rest);
                if *names != Names::Kept {
                    break;
                }
            }
        }
    }
    Ok(groups)
}

/// The changes of all parents.
struct Levels {
    changes: Vec<Box<dyn FieldChange>>,
    /// The plain names that may be meant as paths. Each is removed after its warning.
    dotted_names: Vec<String>,
    warnings: Warnings,
}

impl Change for Levels {
    fn set_warnings(&mut self, warnings: &Warnings) {
        self.warnings = warnings.clone();
    }

    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        self.dotted_names.retain(|name| {
            let is_nested = name.split('.').try_fold(&data.value, Value::get).is_some();
            if is_nested {
                let warning = format!(
                    "a transform names {name}, but does not reach this nested field; set its field.syntax.version=V2"
                );
                self.warnings.set(&format!("nested field {name}"), warning);
            }
            !is_nested
        });
        self.changes.iter_mut().try_for_each(|level| level.change(data))
    }
}

/// Applies a change to the struct or map in the field `name`. A value without that field stays unchanged.
struct Within {
    name: String,
    inner: Box<dyn FieldChange>,
    schemas: SchemaCache<Schema>,
}

impl FieldChange for Within {
    fn schema_after(&self, old: &Schema) -> Result<Schema, Failure> {
        with_changed_field(old, &self.name, &*self.inner)
    }
}

fn with_changed_field(old: &Schema, name: &str, change: &dyn FieldChange) -> Result<Schema, Failure> {
    let Some(position) = old.index_of(name) else { return Ok(old.clone()) };
    let mut fields = old.fields().to_vec();
    let child = &old.fields()[position].schema;
    // This refuses a path through an array or a scalar.
    structs::fields_of(child, PURPOSE).map_err(|failure| failure.context(name))?;
    fields[position].schema = with_fields(child, change.schema_after(child)?.kind.clone());
    Ok(with_fields(old, Type::Struct(fields)))
}

/// The result has no default, because that of `old` has the old fields.
fn with_fields(old: &Schema, kind: Type) -> Schema {
    SchemaBuilder { is_optional: old.is_optional, ..structs::like(old, kind) }.build()
}

impl Change for Within {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        if data.value.is_null() {
            return Ok(());
        }
        let Some(old) = &data.schema else { return self.change_map(&mut data.value) };
        let Some(position) = old.index_of(&self.name) else { return Ok(()) };
        let schema = self.schemas.get_or_derive(old, || with_changed_field(old, &self.name, &*self.inner))?;
        let mut values = structs::take(&mut data.value, old, PURPOSE)?.into_values();
        let mut child = SchemaAndValue::new(&old.fields()[position].schema, take(&mut values[position]));
        self.inner.change(&mut child)?;
        values[position] = match child.value {
            Value::Struct(changed) => {
                Struct::new(schema.fields()[position].schema.clone(), changed.into_values()).into()
            }
            null => null,
        };
        *data = structs::data(schema, values);
        Ok(())
    }
}

impl Within {
    fn change_map(&mut self, map: &mut Value) -> Result<(), Failure> {
        let mut entries = maps::take(map, PURPOSE)?;
        let found = entries.iter_mut().find(|(key, _)| key.as_str() == Some(self.name.as_str()));
        if let Some((_, value)) = found {
            let mut child = SchemaAndValue::schemaless(take(value));
            self.inner.change(&mut child)?;
            *value = child.value;
        }
        *map = Value::Map(entries);
        Ok(())
    }
}
