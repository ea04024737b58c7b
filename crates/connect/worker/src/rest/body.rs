//! Reads the JSON of requests. Messages quote no values, which may be secrets.

use klamm_connect_api::Properties;
use klamm_http::{Request, Status, count_json_values};
use klamm_java::java_trim;
use serde_json::Value;

use crate::options::{NewConnector, TargetState};
use crate::refusal::Refusal;

/// Maximum number of values in a body. It is enough for the offsets of 100,000 partitions.
const VALUES_MAX: usize = 4_000_000;

/// The settings in a request.
#[derive(Debug, Default, PartialEq)]
pub struct Config {
    pub values: Properties,
    /// The names whose value is null.
    pub nulls: Vec<String>,
}

impl Config {
    /// Numbers and booleans become text.
    pub fn of(json: &Value) -> Result<Config, String> {
        let mut config = Config::default();
        for (name, value) in json.as_object().ok_or("A configuration must be a JSON object")? {
            let text = match value {
                Value::Null => {
                    config.nulls.push(name.clone());
                    continue;
                }
                Value::String(text) => text.clone(),
                Value::Bool(_) | Value::Number(_) => value.to_string(),
                Value::Object(_) if name == "config" => {
                    return Err("Send only the object in the field config".to_owned());
                }
                Value::Array(_) | Value::Object(_) => {
                    return Err(format!("The value of {name} must be a string, a number or a boolean"));
                }
            };
            config.values.insert(name.clone(), text);
        }
        Ok(config)
    }

    /// Adds the setting `name`, or checks it.
    pub fn named(mut self, name: &str) -> Result<Config, String> {
        self.nulls.retain(|null| null != "name");
        let included = self.values.entry("name".to_owned()).or_insert_with(|| name.to_owned());
        if included != name {
            return Err(format!(
                "Connector name configuration ({included}) doesn't match connector name in the URL ({name})"
            ));
        }
        Ok(self)
    }
}

/// The body of a request.
pub fn json(request: &Request) -> Result<Value, Refusal> {
    let content_type = request.head.field("content-type");
    let media_type = content_type.split(';').next().unwrap_or_default().trim();
    if !media_type.is_empty() && !media_type.eq_ignore_ascii_case("application/json") {
        return Err(Refusal::http(Status::UnsupportedMediaType));
    }
    parse(&request.body).map_err(Refusal::bad_request)
}

/// The body of a request that is only a configuration.
pub fn config(request: &Request) -> Result<Config, Refusal> {
    Config::of(&json(request)?).map_err(Refusal::bad_request)
}

/// Skips a byte-order mark, with which editors on Windows begin files.
pub fn parse(text: &[u8]) -> Result<Value, String> {
    let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
    if count_json_values(text) > VALUES_MAX {
        return Err(format!("The JSON has more than {VALUES_MAX} values"));
    }
    serde_json::from_slice(text).map_err(|fault| format!("Invalid JSON: {fault}"))
}

/// Reads the body of `POST /connectors`. Also returns the settings that are null.
pub fn creation(json: &Value) -> Result<(NewConnector, Vec<String>), String> {
    // `tasks` and `type` are ignored. They are in the response to GET, which users send again.
    const FIELDS: [&str; 5] = ["name", "config", "initial_state", "tasks", "type"];
    if let Some(fields) = json.as_object()
        && let Some(field) = fields.keys().find(|field| !FIELDS.contains(&field.as_str()))
    {
        return Err(format!("Unrecognized field \"{field}\"; the fields are name, config and initial_state"));
    }
    let name = match &json["name"] {
        Value::String(name) => java_trim(name).to_owned(),
        name @ (Value::Bool(_) | Value::Number(_)) => name.to_string(),
        _ => String::new(),
    };
    let initial_state = match json["initial_state"].as_str().map(str::to_ascii_uppercase).as_deref() {
        None if json["initial_state"].is_null() => None,
        Some("RUNNING") => Some(TargetState::Started),
        Some("PAUSED") => Some(TargetState::Paused),
        Some("STOPPED") => Some(TargetState::Stopped),
        _ => return Err("initial_state must be RUNNING, PAUSED or STOPPED".to_owned()),
    };
    let Config { values, nulls } = Config::of(&json["config"])?.named(&name)?;
    Ok((NewConnector { name, config: values, initial_state }, nulls))
}

/// See [`NewConnector::from_json`].
pub fn new_connector(text: &[u8]) -> Result<NewConnector, String> {
    let json = parse(text)?;
    let is_only_config = !json["config"].is_object();
    let (connector, nulls) = if is_only_config {
        creation(&serde_json::json!({"name": json["name"], "config": json}))?
    } else {
        creation(&json)?
    };
    if let Some(name) = nulls.first() {
        return Err(format!("The value of {name} must not be null"));
    }
    Ok(connector)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_of_a_connector_are_read() {
        let expected = [("a", "true"), ("name", "n"), ("tasks.max", "2")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let wrapped = "\u{feff}{\"name\": \" n \", \"initial_state\": \"paused\", \"config\": {\"tasks.max\": 2, \"a\": true}}";
        for (text, state) in
            [(wrapped, Some(TargetState::Paused)), (r#"{"name": "n", "tasks.max": "2", "a": true}"#, None)]
        {
            let NewConnector { name, config, initial_state } = new_connector(text.as_bytes()).unwrap();
            assert_eq!((&*name, config, initial_state), ("n", Properties::from(expected.clone()), state));
        }
    }

    #[test]
    fn the_number_of_values_is_limited() {
        let offset =
            r#"{"partition": {"cluster": "a", "partition": 0, "topic": "t"}, "offset": {"offset": 1}},"#;
        let count = count_json_values(offset.as_bytes());
        assert!(100_000 * count < VALUES_MAX, "{count}");
        let objects = format!("[{}0]", "{},".repeat(VALUES_MAX / 10));
        assert_eq!(parse(objects.as_bytes()), Err("The JSON has more than 4000000 values".to_owned()));
    }

    #[test]
    fn mistakes_are_named() {
        let mistakes = [
            (r#"{"name": "n", "initialState": "STOPPED", "config": {}}"#, "initialState"),
            (r#"{"name": "n", "initial_state": "FAILED", "config": {}}"#, "initial_state"),
            (r#"{"name": "n", "config": {"name": "m"}}"#, "(m) doesn't match"),
            (r#"{"name": "n", "config": {"topics": ["a"]}}"#, "topics"),
            (r#"{"name": "n", "topics": null}"#, "topics"),
            (r#"{"name": "n",}"#, "line 1"),
            ("[]", "JSON object"),
        ];
        for (text, part) in mistakes {
            assert!(
                new_connector(text.as_bytes()).err().is_some_and(|message| message.contains(part)),
                "{text}"
            );
        }
    }
}
