//! The name of a field, or the path to a nested one (Kafka: `SingleFieldPath`).

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Failure, Field, Schema, Setting, Settings, Value};

use super::maps;

pub const SYNTAX_VERSION: Setting = Setting::string("field.syntax.version")
    .default("V1")
    .rule(Rule::OneOfAnyCase(&["V1", "V2"]))
    .doc("With V2, dots separate the names of nested fields, and backticks enclose a name that has dots.");

pub struct Path {
    text: String,
    parents: Vec<String>,
    last: String,
}

impl Path {
    /// # Errors
    /// A fatal failure if the path is invalid in the syntax of [`SYNTAX_VERSION`].
    pub fn new(text: &str, settings: &Settings) -> Result<Path, Failure> {
        let steps =
            if settings.is(&SYNTAX_VERSION, "V2") { steps_of(text) } else { Some(vec![text.to_owned()]) };
        let mut parents =
            steps.ok_or_else(|| Failure::fatal(format!("Incomplete backtick pair in path: [{text}]")))?;
        let last = parents.pop().ok_or_else(|| Failure::fatal("the path of the field is empty"))?;
        Ok(Path { text: text.to_owned(), parents, last })
    }

    /// # Errors
    /// A bad record, if the schema has no such field.
    pub fn field_in<'a>(&self, schema: &'a Schema) -> Result<&'a Field, Failure> {
        let field =
            |schema: &'a Schema, name: &str| schema.fields().iter().find(|field| *field.name == *name);
        let parent = self.parents.iter().try_fold(schema, |schema, name| Some(&field(schema, name)?.schema));
        let found = parent.and_then(|parent| field(parent, &self.last));
        found.ok_or_else(|| Failure::bad_record(format!("Unknown field: {}", self.text)))
    }

    /// Moves the value out of structs or, without a schema, out of maps; `None` if it is null or missing.
    pub fn take(&self, root: &mut Value, has_schema: bool) -> Option<Value> {
        let found = self.parents.iter().chain([&self.last]).try_fold(root, |value, name| match value {
            Value::Struct(parent) if has_schema => {
                let at = parent.schema().index_of(name)?;
                parent.values_mut().get_mut(at)
            }
            Value::Map(entries) if !has_schema => {
                entries.iter_mut().find(|(key, _)| key.as_str() == Some(name)).map(|(_, value)| value)
            }
            _ => None,
        });
        found.map(std::mem::take).filter(|value| !value.is_null())
    }

    /// The value in a struct; null if a struct on the way is null. Defaults always replace such structs.
    pub fn value_in_struct(&self, root: &Value, uses_defaults: bool) -> Value {
        let found = match self.parents.iter().try_fold(root, |value, name| value.get(name)) {
            Some(Value::Struct(parent)) if uses_defaults => parent.get(&self.last),
            Some(Value::Struct(parent)) => {
                parent.schema().index_of(&self.last).map(|at| &parent.values()[at])
            }
            _ => None,
        };
        found.cloned().unwrap_or_default()
    }

    /// The value in a map; null if it or a map on the way is missing.
    ///
    /// # Errors
    /// A bad record, if something on the way is no map.
    pub fn value_in_map(&self, root: &Value, purpose: &str) -> Result<Value, Failure> {
        let mut value = root;
        for name in self.parents.iter().chain([&self.last]) {
            value = match value {
                Value::Null => break,
                Value::Map(_) => value.get(name).unwrap_or(&Value::Null),
                other => return Err(maps::no_map(other, purpose)),
            };
        }
        Ok(value.clone())
    }
}

/// `None` if a backtick is not closed.
fn steps_of(path: &str) -> Option<Vec<String>> {
    let mut steps = Vec::new();
    let mut rest = path;
    while !rest.is_empty() {
        let step;
        (step, rest) = match rest.strip_prefix('`') {
            Some(quoted) => quoted_step(quoted)?,
            None => {
                rest.split_once('.').map_or((rest.to_owned(), ""), |(step, rest)| (step.to_owned(), rest))
            }
        };
        steps.push(step);
    }
    steps.extend(path.ends_with('.').then(String::new));
    Some(steps)
}

/// A step ends at a backtick before a dot or the end, unless a backslash precedes that backtick.
fn quoted_step(mut rest: &str) -> Option<(String, &str)> {
    let mut step = String::new();
    loop {
        let (name, after) = rest.split_once("`.").or_else(|| Some((rest.strip_suffix('`')?, "")))?;
        let Some(before) = name.strip_suffix('\\') else { return Some((step + name, after)) };
        step.extend([before, "`."]);
        rest = after;
    }
}
