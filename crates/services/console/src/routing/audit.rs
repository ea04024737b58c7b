//! What the audit log records of a request. The brokers, the registry and Connect record the new values, but they see only
//! the address of the console.

use klamm_audit::{Client, Event, Resource};
use klamm_http::Head;
use serde_json::Value;

/// The fields of inputs that name a resource, besides `name` and `names`. No other field is recorded, because inputs have
/// passwords and records too.
const NAMING: [(&str, &str); 5] = [
    ("topic", "topic"),
    ("topics", "topic"),
    ("group", "group"),
    ("subject", "subject"),
    ("transactional_id", "transactional_id"),
];

/// `route` is the path of the route, such as `/topics/{name}`.
pub fn event(client: Client, head: &Head, route: &str, input: &Value) -> Event {
    let kind_of_name = match route.split('/').nth(1).unwrap_or_default() {
        "topics" | "topic-deletions" => "topic",
        "users" => "user",
        "links" => "link",
        "connectors" => "connector",
        "configs" if input["kind"] == "topic" => "topic",
        "configs" if input["kind"] == "group" => "group",
        "configs" if input["kind"] == "broker" => "node",
        _ => "other",
    };
    let target = route.ends_with("/replay").then_some(("to", "topic"));
    let fields = [("name", kind_of_name), ("names", kind_of_name)].into_iter().chain(NAMING).chain(target);
    let resources = fields.flat_map(|(field, kind)| {
        let values = input[field].as_array().map_or(std::slice::from_ref(&input[field]), Vec::as_slice);
        let names = values.iter().filter_map(|value| value.as_str().or(value["topic"].as_str()));
        names.map(move |name| Resource::new(kind, name))
    });
    Event::of_http(client, head.method.name(), &head.path, resources.collect())
}
