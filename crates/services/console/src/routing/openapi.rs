//! The OpenAPI 3.1 document, derived from the routes and their types.

use klamm_http::Method;
use klamm_operations::Fault;
use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

use super::path::parameter;
use super::responses::JSON;
use super::route::{CHANGE_FIELD, Kind, PREFIX, Route};
use super::streams::EVENT_STREAM;

const DESCRIPTION: &str = "The API of Klamm's web console. Requests run with the permissions of the user who sends them. \
    A `~` in front of a parameter of a path is dropped, so `~..` is the name `..`, and `~` the empty name.";
const EVENTS: &str = "Server-sent events, whose data has this schema. The last event has the type `end`, or the type \
    `fault` and an error as data.";

pub fn document<H>(routes: &[Route<H>]) -> Value {
    let settings =
        SchemaSettings::draft2020_12().with(|it| it.definitions_path = "/components/schemas".into());
    let mut schemas = settings.for_serialize().into_generator();
    let mut paths = json!({});
    for route in routes {
        paths[route.path][route.method.name().to_lowercase()] = operation(route, &mut schemas);
    }
    json!({
        "openapi": "3.1.0",
        "info": {"title": "Klamm console", "version": env!("CARGO_PKG_VERSION"), "description": DESCRIPTION},
        "servers": [{"url": PREFIX}],
        "security": [{"password": []}, {"token": []}],
        "paths": paths,
        "components": {
            "schemas": schemas.take_definitions(true),
            "securitySchemes": {
                "password": {"type": "http", "scheme": "basic", "description": "A user of SCRAM or PLAIN."},
                "token": {"type": "http", "scheme": "bearer", "description": "A token for OAUTHBEARER."},
            },
        },
    })
}

fn operation<H>(route: &Route<H>, schemas: &mut SchemaGenerator) -> Value {
    let fault =
        json!({"description": "An error.", "content": {JSON: {"schema": schemas.subschema_for::<Fault>()}}});
    let mut operation = json!({
        "operationId": operation_id(route),
        "summary": route.summary,
        "tags": [route.path.split('/').nth(1)],
        "parameters": parameters(route),
        "responses": {"200": success(route, schemas), "default": fault},
    });
    if let Some(schema) = body(route) {
        operation["requestBody"] = json!({"content": {JSON: {"schema": schema}}});
    }
    if route.kind == Kind::Public {
        operation["security"] = json!([]);
    }
    operation
}

/// Such as `get_topics_by_name`.
fn operation_id<H>(route: &Route<H>) -> String {
    let path = route.path.replace('{', "by_").replace('}', "").replace(['/', '-', '.'], "_");
    route.method.name().to_lowercase() + &path
}

fn success<H>(route: &Route<H>, schemas: &mut SchemaGenerator) -> Value {
    let schema = (route.output)(schemas);
    match route.kind {
        Kind::Download => json!({"description": "A file.", "content": {"*/*": {}}}),
        Kind::Events => json!({"description": EVENTS, "content": {EVENT_STREAM: {"schema": schema}}}),
        _ => json!({"description": "The result.", "content": {JSON: {"schema": schema}}}),
    }
}

fn is_in_path<H>(route: &Route<H>, name: &str) -> bool {
    route.path.split('/').any(|segment| parameter(segment) == Some(name))
}

fn parameters<H>(route: &Route<H>) -> Vec<Value> {
    let is_required =
        |name: &str| route.input.schema["required"].as_array().is_some_and(|all| all.contains(&name.into()));
    let of_field = |(name, schema): (&String, &Value)| match is_in_path(route, name) {
        true => Some(described(name, "path", true, schema)),
        false => (route.method == Method::Get).then(|| described(name, "query", is_required(name), schema)),
    };
    let mut parameters: Vec<_> = route.input.fields().filter_map(of_field).collect();
    if route.kind == Kind::Change {
        let schema = json!({"type": "boolean", "description": "Describe the effect, and change nothing."});
        parameters.push(described("dry_run", "query", false, &schema));
    }
    if route.method != Method::Get {
        let schema = json!({"const": "1", "description": "Required unless the request has Authorization."});
        parameters.push(described(CHANGE_FIELD, "header", false, &schema));
    }
    parameters
}

fn described(name: &str, place: &str, is_required: bool, schema: &Value) -> Value {
    let description = schema["description"].as_str().unwrap_or_default();
    json!({"name": name, "in": place, "required": is_required, "description": description, "schema": schema})
}

/// The input without the parameters of the path.
fn body<H>(route: &Route<H>) -> Option<Value> {
    if route.method == Method::Get || route.input.fields().all(|(name, _)| is_in_path(route, name)) {
        return None;
    }
    let mut schema = route.input.schema.clone();
    if let Some(Value::Object(fields)) = schema.get_mut("properties") {
        fields.retain(|name, _| !is_in_path(route, name));
    }
    if let Some(Value::Array(required)) = schema.get_mut("required") {
        required.retain(|name| !is_in_path(route, name.as_str().unwrap_or_default()));
    }
    Some(schema)
}
