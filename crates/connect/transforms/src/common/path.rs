//! The name of a field, or the path to a nested one (Kafka: `SingleFieldPath`).

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Failure, Field, Schema, Setting, Settings, Value};

use super::maps;

pub const SYNTAX_VERSION: Setting = Setting::string("field.syntax.version")
    .default("V1")
    .rule(Rule::OneOfAnyCase(&["V1", "V2"]))
    .doc("With V2, dots separate the names of nested fields, and backticks enclose a name that has dots.");

pub struct Path {
    /// The path as it is configured, for messages.
    text: String,
    /// The names of the structs or maps around the field, with the outermost one first.
    parents: Vec<String>,
    /// The name of the field itself.
    last: String,
}

impl Path {
    /// # Errors
    /// A fatal failure if the path is invalid in the syntax of [`SYNTAX_VERSION`].
    pub fn new(text: &str, settings: &Settings) -> Result<Path, Failure> {
        let mut parents = if settings.is(&SYNTAX_VERSION, "V2") {
            steps_of(text)
                .ok_or_else(|| Failure::fatal(format!("Incomplete backtick pair in path: [{text}]")))?
        } else {
            vec![text.to_owned()]
        };
        let last = parents.pop().ok_or_else(|| Failure::fatal("the path of the field is empty"))?;
        Ok(Path { text: text.to_owned(), parents, last })
    }

    /// Returns the names of the parents, and then that of the field.
    pub fn steps(&self) -> impl Iterator<Item = &String> {
        self.parents.iter().chain([&self.last])
    }

    /// Finds the field in a schema.
    ///
    /// # Errors
    /// A bad record, if the schema has no such field.
    pub fn field_in<'a>(&self, schema: &'a Schema) -> Result<&'a Field, Failure> {
        let unknown = || Failure::bad_record(format!("Unknown field: {}", self.text));
        let mut parent = schema;
        for name in &self.parents {
            parent = &field_named(parent, name).ok_or_else(unknown)?.schema;
        }
        field_named(parent, &self.last).ok_or_else(unknown)
    }

    /// Moves the value out of structs or, without a schema, out of maps. Returns `None` and changes nothing
    /// if the value is null or missing.
    pub fn take(&self, root: &mut Value, has_schema: bool) -> Option<Value> {
        let mut value = root;
        for name in self.steps() {
            value = child_mut(value, name, has_schema)?;
        }
        if value.is_null() { None } else { Some(std::mem::take(value)) }
    }

    /// Returns a copy of the value in a struct, or null if a struct on the way is null.
    ///
    /// `uses_defaults` applies only to the field itself. A parent that is null always gets its default.
    pub fn value_in_struct(&self, root: &Value, uses_defaults: bool) -> Value {
        let mut parent = root;
        for name in &self.parents {
            let Some(child) = parent.get(name) else { return Value::Null };
            parent = child;
        }
        let Value::Struct(parent) = parent else { return Value::Null };
        let found = if uses_defaults {
            parent.get(&self.last)
        } else {
            parent.schema().index_of(&self.last).map(|index| &parent.values()[index])
        };
        found.cloned().unwrap_or_default()
    }

    /// Returns a copy of the value in a map, or null if it or a map on the way is missing.
    ///
    /// # Errors
    /// A bad record, if something on the way is not a map.
    pub fn value_in_map(&self, root: &Value, purpose: &str) -> Result<Value, Failure> {
        let mut value = root;
        for name in self.steps() {
            value = match value {
                Value::Null => break,
                Value::Map(_) => value.get(name).unwrap_or(&Value::Null),
                other => return Err(maps::no_map(other, purpose)),
            };
        }
        Ok(value.clone())
    }
}

fn field_named<'a>(schema: &'a Schema, name: &str) -> Option<&'a Field> {
    schema.fields().iter().find(|field| *field.name == *name)
}

/// Returns a field of a struct or, without a schema, an entry of a map.
fn child_mut<'a>(parent: &'a mut Value, name: &str, has_schema: bool) -> Option<&'a mut Value> {
    match parent {
        Value::Struct(fields) if has_schema => {
            let index = fields.schema().index_of(name)?;
            fields.values_mut().get_mut(index)
        }
        Value::Map(entries) if !has_schema => {
            let (_, value) = entries.iter_mut().find(|(key, _)| key.as_str() == Some(name))?;
            Some(value)
        }
        _ => None,
    }
}

/// Splits a path of the syntax V2 into the names of its fields. Returns `None` if a backtick is not closed.
fn steps_of(path: &str) -> Option<Vec<String>> {
    let mut steps = Vec::new();
    let mut rest = path;
    while !rest.is_empty() {
        if let Some(quoted) = rest.strip_prefix('`') {
            let (step, after) = quoted_step(quoted)?;
            steps.push(step);
            rest = after;
        } else {
            let (step, after) = rest.split_once('.').unwrap_or((rest, ""));
            steps.push(step.to_owned());
            rest = after;
        }
    }
    if path.ends_with('.') {
        steps.push(String::new());
    }
    Some(steps)
}

/// Reads the name after an opening backtick, and returns it with the rest of the path.
///
/// The name ends at a backtick before a dot or the end, unless a backslash precedes that backtick.
fn quoted_step(mut rest: &str) -> Option<(String, &str)> {
    let mut step = String::new();
    loop {
        let (name, after) = match rest.split_once("`.") {
            Some(parts) => parts,
            None => (rest.strip_suffix('`')?, ""),
        };
        let Some(before_backslash) = name.strip_suffix('\\') else {
            step.push_str(name);
            return Some((step, after));
        };
        step.push_str(before_backslash);
        step.push_str("`.");
        rest = after;
    }
}
