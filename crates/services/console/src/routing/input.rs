//! Makes one JSON value of a request's path, query and body. The schema of the handler's input says which texts are
//! numbers, flags and lists.

use klamm_base::text::Quoted;
use klamm_http::count_json_values;
use klamm_operations::{Fault, Result};
use schemars::generate::SchemaSettings;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value};

/// Maximum number of values in a body. Each needs far more memory than its text.
const VALUES_MAX: usize = 1_000_000;
/// Keywords whose schemas also describe the value of their parent.
const ALTERNATIVES: [&str; 3] = ["allOf", "anyOf", "oneOf"];

/// The type of a handler's input: a struct, or `()`.
pub struct Input {
    /// Its schema, without references.
    pub schema: Value,
}

impl Input {
    pub fn of(schema_of: fn(&mut SchemaGenerator) -> Schema) -> Input {
        let settings = SchemaSettings::draft2020_12().with(|settings| settings.inline_subschemas = true);
        Input { schema: schema_of(&mut settings.into_generator()).to_value() }
    }

    /// Names and schemas, including those of flattened enums.
    pub fn fields(&self) -> impl Iterator<Item = (&String, &Value)> {
        parts(&self.schema).into_iter().filter_map(|part| part["properties"].as_object()).flatten()
    }

    /// `parameters` are those of the path and the query.
    pub fn read(&self, parameters: Vec<(String, String)>, body: &[u8]) -> Result<Value> {
        let mut given = Map::new();
        for (name, text) in parameters {
            add(&mut given, self.field(&name)?, name, &text)?;
        }
        for (name, value) in object(body)? {
            self.field(&name)?;
            if given.get(&name).is_some_and(|other| *other != value) {
                return Err(Fault::invalid(format_args!("{name} differs between the URL and the body")));
            }
            given.insert(name, value);
        }
        Ok(if self.schema["type"] == "null" { Value::Null } else { given.into() })
    }

    fn field(&self, name: &str) -> Result<&Value> {
        self.fields().find(|(known, _)| *known == name).map(|(_, schema)| schema).ok_or_else(|| {
            let known: Vec<_> = self.fields().map(|(known, _)| known.as_str()).collect();
            let remedy =
                if known.is_empty() { "send none".to_owned() } else { format!("use {}", known.join(", ")) };
            Fault::invalid(format_args!("unknown parameter or field {name}")).with_remedy(remedy)
        })
    }
}

/// A schema and its alternatives.
fn parts(schema: &Value) -> Vec<&Value> {
    let alternatives = ALTERNATIVES.into_iter().filter_map(|keyword| schema[keyword].as_array()).flatten();
    [schema].into_iter().chain(alternatives.flat_map(parts)).collect()
}

/// The part of a schema that allows values of a type.
fn allowing<'a>(schema: &'a Value, name: &str) -> Option<&'a Value> {
    let has =
        |types: &Value| types == name || types.as_array().is_some_and(|all| all.iter().any(|it| it == name));
    parts(schema).into_iter().find(|part| has(&part["type"]))
}

fn is_free_text(schema: &Value) -> bool {
    allowing(schema, "string").is_some_and(|part| part["enum"].is_null() && part["const"].is_null())
}

/// An empty value counts as absent, unless it is text. A list is repeated; unless it has texts, commas separate too.
fn add(given: &mut Map<String, Value>, schema: &Value, name: String, text: &str) -> Result<()> {
    if let Some(items) = allowing(schema, "array").map(|list| &list["items"]) {
        let words = match is_free_text(items) {
            true => vec![text],
            false => text.split(',').map(str::trim).filter(|word| !word.is_empty()).collect(),
        };
        let values = words.into_iter().map(|word| scalar(items, &name, word)).collect::<Result<Vec<_>>>()?;
        if let Value::Array(list) = given.entry(name).or_insert(Value::Array(Vec::new())) {
            list.extend(values);
        }
    } else if given.contains_key(&name) {
        return Err(Fault::invalid(format_args!("the parameter {name} is given twice")));
    } else if !text.is_empty() || is_free_text(schema) {
        let value = scalar(schema, &name, text)?;
        given.insert(name, value);
    }
    Ok(())
}

fn scalar(schema: &Value, name: &str, text: &str) -> Result<Value> {
    let allows = |kind| allowing(schema, kind).is_some();
    let expected = match serde_json::from_str::<Value>(text) {
        Ok(Value::Number(number)) if allows("number") || (allows("integer") && !number.is_f64()) => {
            return Ok(number.into());
        }
        Ok(Value::Bool(flag)) if allows("boolean") => return Ok(flag.into()),
        _ if allows("string") => return Ok(text.into()),
        _ if allows("boolean") => "true or false",
        _ if allows("integer") => "a whole number",
        _ if allows("number") => "a number",
        _ => return Ok(text.into()),
    };
    Err(Fault::invalid(format_args!("{name} must be {expected}, not {}", Quoted(text))))
}

fn object(body: &[u8]) -> Result<Map<String, Value>> {
    let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).trim_ascii();
    if body.is_empty() {
        return Ok(Map::new());
    }
    if count_json_values(body) > VALUES_MAX {
        return Err(Fault::invalid(format_args!("the body has more than {VALUES_MAX} values")));
    }
    serde_json::from_slice(body)
        .map_err(|error| Fault::invalid(error).context("the body is not a JSON object"))
}

#[cfg(test)]
mod tests {
    use schemars::JsonSchema;
    use serde::{Deserialize, Serialize};
    use serde_json::json;

    use super::*;

    #[derive(Serialize, Deserialize, JsonSchema)]
    struct Window {
        limit: Option<u32>,
        #[serde(default)]
        descending: bool,
    }

    #[derive(Serialize, Deserialize, JsonSchema)]
    struct Query {
        name: String,
        #[serde(default)]
        partitions: Vec<i32>,
        #[serde(flatten)]
        window: Window,
    }

    fn read(query: &str, body: &str) -> Result<Value> {
        Input::of(SchemaGenerator::subschema_for::<Query>)
            .read(serde_urlencoded::from_str(query).unwrap(), body.as_bytes())
    }

    #[test]
    fn texts_get_the_types_of_their_fields() {
        assert_eq!(
            read("name=12&partitions=1,+2,&partitions=3&limit=5", "\u{feff}{\"descending\": true}\r\n"),
            Ok(json!({"name": "12", "partitions": [1, 2, 3], "limit": 5, "descending": true}))
        );
        assert_eq!(read("name=&limit=", ""), Ok(json!({"name": ""})));
        assert_eq!(Input::of(SchemaGenerator::subschema_for::<()>).read(Vec::new(), b"{}"), Ok(Value::Null));
    }

    #[test]
    fn a_refusal_names_the_field() {
        let many = format!("{{\"name\": \"\\\"\", \"partitions\": [{}0]}}", "0,".repeat(VALUES_MAX));
        for (query, body, expected) in [
            ("limit=many", "", "limit must be a whole number"),
            ("dryrun=true", "", "unknown parameter or field dryrun"),
            ("", r#"{"dry_run": true}"#, "unknown parameter or field dry_run"),
            ("name=a&name=b", "", "name is given twice"),
            ("name=a", r#"{"name": "b"}"#, "name differs"),
            ("", "[]", "not a JSON object"),
            ("", &many, "more than"),
        ] {
            let message = read(query, body).unwrap_err().message;
            assert!(message.contains(expected), "{message}");
        }
    }
}
