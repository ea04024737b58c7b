//! `Cast`: changes the type of fields, or of the whole key or value.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Field, Problem, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings, Type,
};
use klamm_java::{JavaHashMap, java_trim};

use super::conversion::{TARGETS, cast};
use crate::common::maps::{self, HashedMap};
use crate::common::nested::{self, FieldChange, Names};
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Change, Made, Part, SYNTAX_VERSION, lists};

const SPEC: Setting = Setting::list("spec")
    .required()
    .rule(Rule::Custom(|spec| parse(spec).err()))
    .doc("Entries field:type, or one type for the whole key or value: int8 to int64, float32, float64, boolean or string.");
pub const SETTINGS: &[Setting] = &[SPEC, USES_DEFAULTS, SYNTAX_VERSION];
const PURPOSE: &str = "cast types";

// The two values of the last argument of `cast`.
const WITH_SCHEMA: bool = true;
const WITHOUT_SCHEMA: bool = false;

/// The parsed setting `spec`.
enum Spec {
    /// The type for the whole key or value.
    Whole(Type),
    /// The type for each field. They are in the order of Java's `HashMap`, because the fields that a map
    /// lacks are added to it in that order.
    Fields(Vec<(Arc<str>, Type)>),
}

pub fn make(settings: &Settings, part: Part) -> Made {
    nested::make(settings, part, &[(SPEC, Names::Pairs)], of_one_level)
}

fn of_one_level(settings: &Settings) -> Result<Box<dyn FieldChange>, Failure> {
    let text = settings.text(&SPEC);
    let spec = parse(text).map_err(|reason| Problem::invalid(&SPEC, text, reason))?;
    let change: Box<dyn FieldChange> = match spec {
        Spec::Whole(target) => Box::new(CastWhole { target, schemas: SchemaCache::default() }),
        Spec::Fields(targets) => Box::new(CastFields {
            targets,
            uses_defaults: settings.flag(&USES_DEFAULTS),
            plans: SchemaCache::default(),
        }),
    };
    Ok(change)
}

fn parse(spec: &str) -> Result<Spec, String> {
    let entries = lists::entries(spec);
    let mut targets = JavaHashMap::<String, Type>::default();
    for entry in &entries {
        match lists::split(entry, ':')[..] {
            [target] if entries.len() == 1 => return type_named(target).map(Spec::Whole),
            [field, target] => targets.insert(java_trim(field).to_owned(), type_named(target)?),
            _ => {
                return Err(format!(
                    "\"{entry}\" must have the form field:type, unless it is the only entry"
                ));
            }
        }
    }
    if targets.is_empty() {
        return Err("Must specify at least one field to cast.".to_owned());
    }
    Ok(Spec::Fields(targets.into_iter().map(|(field, target)| (field.into(), target)).collect()))
}

fn type_named(name: &str) -> Result<Type, String> {
    let found = TARGETS.into_iter().find(|target| target.name().eq_ignore_ascii_case(java_trim(name)));
    found.ok_or_else(|| format!("Invalid type found in casting spec: {name}"))
}

/// Completes `new` with the optionality of `old` and the cast of its default.
fn with_default_of(old: &Schema, new: SchemaBuilder) -> Result<Schema, Failure> {
    let default = match &old.default {
        Some(default) => Some(cast(default, &new.kind, WITH_SCHEMA)?),
        None => None,
    };
    let schema = SchemaBuilder { is_optional: old.is_optional, default, ..new }.build();
    if let Some(default) = &schema.default {
        schema.validate(default)?;
    }
    Ok(schema)
}

struct CastWhole {
    target: Type,
    schemas: SchemaCache<Schema>,
}

impl FieldChange for CastWhole {
    fn schema_after(&self, old: &Schema) -> Result<Schema, Failure> {
        with_default_of(old, structs::like(old, self.target.clone()))
    }
}

impl Change for CastWhole {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        if data.value.is_null() {
            return Ok(());
        }
        data.value = cast(&data.value, &self.target, data.schema.is_some())?;
        if let Some(old) = data.schema.take() {
            let derive = || with_default_of(&old, structs::like(&old, self.target.clone()));
            data.schema = Some(self.schemas.get_or_derive(&old, derive)?.clone());
        }
        Ok(())
    }
}

struct CastFields {
    targets: Vec<(Arc<str>, Type)>,
    uses_defaults: bool,
    plans: SchemaCache<Plan>,
}

/// How the structs of one schema are cast.
struct Plan {
    /// The schema of the result.
    schema: Schema,
    /// The positions of the fields that are cast.
    positions: Vec<usize>,
}

impl FieldChange for CastFields {
    fn schema_after(&self, old: &Schema) -> Result<Schema, Failure> {
        Ok(Plan::new(old, &self.targets)?.schema)
    }
}

impl Change for CastFields {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        if data.value.is_null() {
            return Ok(());
        }
        let Some(old) = &data.schema else {
            let mut map = HashedMap::copy_of(maps::take(&mut data.value, PURPOSE)?);
            for (name, target) in &self.targets {
                let value = map.entry(name);
                *value = cast(value, target, WITHOUT_SCHEMA).map_err(|failure| failure.context(name))?;
            }
            data.value = map.into_value();
            return Ok(());
        };
        let source = structs::take(&mut data.value, old, PURPOSE)?;
        let mut values = structs::copied(source, self.uses_defaults)?;
        let plan = self.plans.get_or_derive(old, || Plan::new(old, &self.targets))?;
        for &position in &plan.positions {
            let field = &plan.schema.fields()[position];
            let result = cast(&values[position], &field.schema.kind, WITH_SCHEMA);
            values[position] = result.map_err(|failure| failure.context(&field.name))?;
        }
        *data = structs::data(&plan.schema, values);
        Ok(())
    }
}

impl Plan {
    /// A target for a field that the schema lacks is ignored.
    fn new(old: &Schema, targets: &[(Arc<str>, Type)]) -> Result<Plan, Failure> {
        let mut fields = old.fields().to_vec();
        let mut positions = Vec::new();
        for (name, target) in targets {
            let Some(position) = old.index_of(name) else { continue };
            let schema = with_default_of(&fields[position].schema, SchemaBuilder::new(target.clone()))?;
            fields[position] = Field::new(Arc::clone(name), schema);
            positions.push(position);
        }
        let schema = with_default_of(old, structs::like(old, Type::Struct(fields)))?;
        Ok(Plan { schema, positions })
    }
}
