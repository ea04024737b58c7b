//! The resources under `/connector-plugins` (Kafka: `ConnectorPluginsResource`).

use klamm_connect_api::plugin::erased::Direction;
use klamm_connect_api::plugin::{Class, Factory};
use klamm_connect_api::{Plugins, Role};
use klamm_connect_runtime::{definitions_json, find_class};
use klamm_http::Request;
use serde_json::{Value, json};

use super::body;
use super::route::{flag, wants_warnings};
use crate::herder::{Herder, Probe, VERSION};
use crate::refusal::Refusal;

/// The types of plug-ins, in the order of Java's list.
const TYPES: [&str; 6] = ["sink", "source", "transformation", "predicate", "converter", "header_converter"];
const CONNECTOR_TYPES: [&str; 2] = ["sink", "source"];

pub fn list(plugins: &Plugins, request: &Request) -> Value {
    let only_connectors = flag(&request.head, "connectorsOnly").unwrap_or(true);
    let types: &[&str] = if only_connectors { &CONNECTOR_TYPES } else { &TYPES };
    let mut classes: Vec<&Class> = plugins.classes().iter().collect();
    classes.sort_by_key(|class| class.name);
    let mut list = Vec::new();
    for kind in types {
        let of_kind = classes.iter().filter(|class| has_type(class, kind));
        list.extend(of_kind.map(|class| json!({"class": class.name, "type": kind, "version": VERSION})));
    }
    Value::Array(list)
}

pub fn definitions(plugins: &Plugins, name: &str) -> Result<Value, Refusal> {
    find_class(plugins, name)
        .map(definitions_json)
        .ok_or_else(|| Refusal::not_found(format!("Unknown plugin {name}.")))
}

pub async fn validate(herder: &Herder, request: &Request, name: &str) -> Result<Value, Refusal> {
    let config = body::config(request)?;
    if let Some(included) = config.values.get("connector.class")
        && !shortened(included).ends_with(shortened(name))
    {
        return Err(Refusal::bad_request(format!(
            "Included connector type {included} does not match request type {name}"
        )));
    }
    let validation = herder.validate(&config.values, &config.nulls, Probe::ExternalSystem).await?;
    let mut response = validation.to_json();
    if wants_warnings(&request.head) {
        response["warnings"] = json!(validation.warnings);
    }
    Ok(response)
}

/// A class may be named without the suffix `Connector`.
fn shortened(class: &str) -> &str {
    class.strip_suffix("Connector").filter(|rest| !rest.is_empty()).unwrap_or(class)
}

fn has_type(class: &Class, kind: &str) -> bool {
    match class.factory {
        Factory::Connector(functions) => {
            let is_sink = matches!(functions.direction, Direction::Sink { .. });
            let class_type = if is_sink { "sink" } else { "source" };
            kind == class_type
        }
        Factory::Converter { roles, .. } => roles.iter().any(|role| {
            let role_type = if matches!(role, Role::Header) { "header_converter" } else { "converter" };
            kind == role_type
        }),
        Factory::Transform(_) => kind == "transformation",
        Factory::Predicate(_) => kind == "predicate",
    }
}
