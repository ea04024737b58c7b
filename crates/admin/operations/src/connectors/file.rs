//! Reads the configuration of a connector from the files in which people keep it.

use klamm_config::{Properties, parse_unicode_properties};
use klamm_strimzi::{self as strimzi, KafkaConnector};
use serde_json::Value;

use super::status::ConnectorState;
use crate::{Fault, Result};

#[derive(Debug, Default, PartialEq)]
pub struct Content {
    /// May be empty.
    pub name: String,
    /// Without `name`.
    pub config: Properties,
    pub initial_state: Option<ConnectorState>,
}

pub fn parse(text: &str) -> Result<Content> {
    let text = text.trim_start_matches('\u{feff}');
    let strict = strict_json(text);
    let mut content = match strict.trim_start().starts_with(['{', '[']) {
        true => of_json(&strict)?,
        false if strimzi::is_resource(text) => of_resource(text)?,
        false => Content { config: of_properties(text)?, ..Content::default() },
    };
    match content.config.remove("name") {
        Some(name) if content.name.is_empty() => content.name = name,
        Some(name) if name != content.name => {
            return Err(Fault::invalid(format_args!("there are two names, {} and {name}", content.name)));
        }
        _ => {}
    }
    Ok(content)
}

fn of_resource(text: &str) -> Result<Content> {
    let KafkaConnector { name, config, state } = strimzi::parse(text).map_err(Fault::invalid)?;
    let initial_state = state.map(|state| match state {
        strimzi::State::Running => ConnectorState::Running,
        strimzi::State::Paused => ConnectorState::Paused,
        strimzi::State::Stopped => ConnectorState::Stopped,
    });
    Ok(Content { name, config, initial_state })
}

fn of_properties(text: &str) -> Result<Properties> {
    let config = parse_unicode_properties(text);
    let config = config.map_err(|fault| Fault::invalid(format_args!("line {}: {fault}", fault.line)))?;
    // Almost any text is valid as properties, and Java's workers store settings that they do not know.
    let is_foreign = |(name, value): (&String, &String)| {
        name.starts_with(['"', '{', '`']) || (value.is_empty() && ["config", "spec"].contains(&name.as_str()))
    };
    if config.iter().any(is_foreign) {
        let fault = Fault::invalid("the text is neither JSON nor properties");
        return Err(
            fault.with_remedy("Remove what stands before and after the JSON. YAML must be a KafkaConnector.")
        );
    }
    Ok(config)
}

fn of_json(text: &str) -> Result<Content> {
    let json: Value = serde_json::from_str(text).map_err(|error| {
        // The column is not that of the original text.
        let message = error.to_string();
        let cause = message.split(" at line ").next().unwrap_or_default();
        Fault::invalid(format_args!("line {}: invalid JSON: {cause}", error.line()))
    })?;
    if !json["config"].is_object() {
        return Ok(Content { config: settings(&json)?, ..Content::default() });
    }
    let mut content = Content { config: settings(&json["config"])?, ..Content::default() };
    for (member, value) in json.as_object().into_iter().flatten() {
        match (member.as_str(), value) {
            ("name", Value::String(name)) => content.name.clone_from(name),
            ("initial_state", Value::String(state)) => content.initial_state = Some(state.parse()?),
            // The response about a connector has `tasks` and `type`.
            ("config" | "tasks" | "type", _) | ("name" | "initial_state", Value::Null) => {}
            ("name" | "initial_state", _) => {
                return Err(Fault::invalid(format_args!("{member} is not text")));
            }
            _ => {
                let fault = Fault::invalid(format_args!("{member} is outside of config"));
                return Err(fault.with_remedy("Move it into config."));
            }
        }
    }
    Ok(content)
}

fn settings(json: &Value) -> Result<Properties> {
    let mut config = Properties::new();
    for (name, value) in json.as_object().ok_or_else(|| Fault::invalid("the JSON is not an object"))? {
        let value = match value {
            Value::String(text) => text.clone(),
            Value::Bool(flag) => flag.to_string(),
            _ => {
                let fault =
                    Fault::invalid(format_args!("the value of {name} is not text, a number or a boolean"));
                return Err(
                    fault.with_remedy("Write a list as text with commas, and leave out what is null.")
                );
            }
        };
        config.insert(name.clone(), value);
    }
    Ok(config)
}

/// Removes comments and trailing commas, and quotes numbers so that they keep their digits. The lines stay.
fn strict_json(text: &str) -> String {
    let mut strict = String::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let until = |end: Option<usize>| end.unwrap_or(rest.len());
        let length = match first {
            '"' => until(string_length(rest)),
            '/' if rest.starts_with("//") => until(rest.find('\n')),
            '/' if rest.starts_with("/*") => until(rest[2..].find("*/").map(|at| at + 4)),
            '-' | '0'..='9' => until(rest.find(|c: char| !c.is_ascii_digit() && !"+-.eE".contains(c))),
            _ => first.len_utf8(),
        };
        let token = &rest[..length];
        rest = &rest[length..];
        match first {
            '/' if length > 1 => strict.extend(token.matches('\n')),
            '-' | '0'..='9' => strict.extend(["\"", token, "\""]),
            '}' | ']' if strict.trim_end().ends_with(',') => {
                strict.remove(strict.trim_end().len() - 1);
                strict.push(first);
            }
            _ => strict.push_str(token),
        }
    }
    strict
}

/// The length of the string at the start, with its quotes.
fn string_length(text: &str) -> Option<usize> {
    let mut bytes = text.bytes().enumerate().skip(1);
    loop {
        match bytes.next()? {
            (at, b'"') => return Some(at + 1),
            (_, b'\\') => _ = bytes.next(),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_usual_files_have_the_same_content() {
        let config = [("url", "http://é/€\",}"), ("size", "1.50"), ("on", "true")];
        let config = config.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let expected = Content { name: "a".to_owned(), config, initial_state: None };
        let members = r#""url": "http://é/€\",}", "size": 1.50, /* why */ "on": true, // last"#;
        for text in [
            format!(
                "\u{feff}// A sink\r\n{{\"name\": \"a\", \"config\": {{{members}\r\n}}, \"tasks\": [],}}\r\n"
            ),
            format!("{{\"name\": \"a\", {members}\n}}"),
            "\u{feff}# A sink\r\nname=a\r\nurl = http://é/€\",}\r\nsize:1.\\\r\n  50\r\non=true".to_owned(),
        ] {
            assert_eq!(parse(&text).as_ref(), Ok(&expected), "{text}");
        }
    }

    #[test]
    fn errors_name_their_place_and_no_value() {
        for (text, part) in [
            ("{\n/* a\nb */\n\"password\": hunter2}", "line 4"),
            (r#"{"password": "hunter2"#, "line 1"),
            (r#"{"topics": ["hunter2"]}"#, "topics"),
            (r#"{"config": {}, "password": "hunter2"}"#, "password is outside"),
            (r#"{"name": "a", "config": {"name": "b"}}"#, "two names"),
            ("[{}]", "not an object"),
            ("# A sink\n{\n\"password\": \"hunter2\"\n}", "neither JSON"),
            ("```json\n{}\n```", "neither JSON"),
            ("spec:\n  config:\n    password: hunter2", "neither JSON"),
            ("a=b\npassword=hunter2\\u1", "line 2"),
        ] {
            let message = parse(text).unwrap_err().message;
            assert!(message.contains(part) && !message.contains("hunter2"), "{text}: {message}");
        }
    }
}
