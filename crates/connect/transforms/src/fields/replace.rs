//! `ReplaceField`: removes and renames fields.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Field, Problem, Schema, SchemaAndValue, SchemaCache, Setting, Settings, Value,
};
use klamm_java::JavaHashMap;

use crate::common::maps::{self, HashedMap};
use crate::common::nested::{self, FieldChange, Names};
use crate::common::settings::text_or_older;
use crate::common::structs::{self, Selection, USES_DEFAULTS};
use crate::common::{Change, Made, Part, SYNTAX_VERSION, lists};

const EXCLUDE: Setting = Setting::list("exclude")
    .default("")
    .rule(lists::NAMES)
    .doc("The fields that are removed, even if include has them.");
const INCLUDE: Setting = Setting::list("include")
    .default("")
    .rule(lists::NAMES)
    .doc("If it is not empty, the only fields that are kept.");
const RENAMES: Setting = Setting::list("renames")
    .default("")
    .rule(Rule::Custom(|list| parse_renames(list).err()))
    .doc("Entries old:new with the names of fields.");
const OLD_EXCLUDE: Setting = Setting { name: "blacklist", ..EXCLUDE }.doc("The older name of exclude.");
const OLD_INCLUDE: Setting = Setting { name: "whitelist", ..INCLUDE }.doc("The older name of include.");
pub const SETTINGS: &[Setting] =
    &[EXCLUDE, INCLUDE, OLD_EXCLUDE, OLD_INCLUDE, RENAMES, USES_DEFAULTS, SYNTAX_VERSION];
const PURPOSE: &str = "field replacement";

/// Pairs of an old and a new name. They are in the order of Java's `HashMap`, which decides between two old
/// names that have the same new one.
type Renames = Vec<(Arc<str>, Arc<str>)>;

pub struct ReplaceField {
    rules: Rules,
    uses_defaults: bool,
    selections: SchemaCache<Selection>,
}

#[derive(Default)]
struct Rules {
    excluded: Vec<Arc<str>>,
    included: Vec<Arc<str>>,
    renames: Renames,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    nested::make(
        settings,
        part,
        &[
            (EXCLUDE, Names::List),
            (OLD_EXCLUDE, Names::List),
            (INCLUDE, Names::Kept),
            (OLD_INCLUDE, Names::Kept),
            (RENAMES, Names::Pairs),
        ],
        of_one_level,
    )
}

fn of_one_level(settings: &Settings) -> Result<Box<dyn FieldChange>, Failure> {
    let renames = settings.text(&RENAMES);
    let rules = Rules {
        excluded: lists::distinct(text_or_older(settings, &EXCLUDE, &OLD_EXCLUDE)),
        included: lists::distinct(text_or_older(settings, &INCLUDE, &OLD_INCLUDE)),
        renames: parse_renames(renames).map_err(|reason| Problem::invalid(&RENAMES, renames, reason))?,
    };
    let uses_defaults = settings.flag(&USES_DEFAULTS);
    Ok(Box::new(ReplaceField { rules, uses_defaults, selections: SchemaCache::default() }))
}

fn parse_renames(list: &str) -> Result<Renames, String> {
    let mut renames = JavaHashMap::<String, &str>::default();
    for entry in lists::entries(list) {
        let [old, new] = lists::split(entry, ':')[..] else {
            return Err(format!("Invalid rename mapping: {entry}"));
        };
        renames.insert(old.to_owned(), new);
    }
    Ok(renames.into_iter().map(|(old, new)| (old.into(), new.into())).collect())
}

impl ReplaceField {
    /// Makes the transform that only removes these fields.
    pub fn excluding(excluded: Vec<Arc<str>>, uses_defaults: bool) -> ReplaceField {
        ReplaceField {
            rules: Rules { excluded, ..Rules::default() },
            uses_defaults,
            selections: SchemaCache::default(),
        }
    }
}

impl FieldChange for ReplaceField {
    fn schema_after(&self, old: &Schema) -> Result<Schema, Failure> {
        Ok(self.rules.selection(old)?.schema)
    }
}

impl Change for ReplaceField {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        if data.value.is_null() {
            return Ok(());
        }
        match &data.schema {
            None => {
                let entries = maps::take(&mut data.value, PURPOSE)?;
                data.value = self.rules.apply_to_map(entries)?;
            }
            Some(old) => {
                let source = structs::take(&mut data.value, old, PURPOSE)?;
                let selection = self.selections.get_or_derive(old, || self.rules.selection(old))?;
                *data = selection.apply(source, self.uses_defaults)?;
            }
        }
        Ok(())
    }
}

impl Rules {
    /// Returns the name that a field has afterwards, or `None` if it is removed.
    fn new_name(&self, name: &Arc<str>) -> Option<Arc<str>> {
        let is_included = self.included.is_empty() || self.included.contains(name);
        if !is_included || self.excluded.contains(name) {
            return None;
        }
        match self.renames.iter().find(|(old, _)| old == name) {
            Some((_, new)) => Some(Arc::clone(new)),
            None => Some(Arc::clone(name)),
        }
    }

    /// Returns the last old name that is renamed to `name`.
    fn renamed_to(&self, name: &str) -> Option<&str> {
        self.renames.iter().rfind(|(_, new)| **new == *name).map(|(old, _)| &**old)
    }

    fn apply_to_map(&self, entries: Vec<(Value, Value)>) -> Result<Value, Failure> {
        let mut map = HashedMap::with_capacity(entries.len());
        for (key, value) in entries {
            let Some(name) = self.new_name(&maps::name_of(key)?) else { continue };
            // Only a rename can give two entries the same name, so other names need no search.
            if self.renamed_to(&name).is_some() {
                *map.entry(&name) = value;
            } else {
                map.add(name, value);
            }
        }
        Ok(map.into_value())
    }

    /// Derives the new schema of a struct, and the sources of its values.
    ///
    /// As in Java, a field that has the new name of a rename always takes its value from the old name. That
    /// fails if the struct has no field with the old name.
    fn selection(&self, old: &Schema) -> Result<Selection, Failure> {
        let mut fields = Vec::new();
        let mut sources = Vec::new();
        for field in old.fields() {
            let Some(name) = self.new_name(&field.name) else { continue };
            let source_name = self.renamed_to(&name).unwrap_or(&name);
            sources.push(structs::index_of(old, source_name)?);
            fields.push(Field::new(name, field.schema.clone()));
        }
        Ok(Selection { schema: structs::like(old, structs::type_of(fields)?).build(), sources })
    }
}
