//! The HTTP routes of a node's services.

use klamm_offered::routes::Service;
use klamm_offered::{Entries, List, http, source};
use serde_json::Value;

use super::start;

#[test]
fn the_routes_of_the_console() {
    let (dev, _) = start(&[]);
    let mut offered = described(&format!("{}/api/v1/openapi.json", dev.field("console_url")));
    offered.insert("GET /api/v1/openapi.json".to_owned());
    List::read("routes/console").check(&offered);
}

#[test]
fn the_routes_of_the_rest_api() {
    let (dev, _) = start(&[]);
    let url = dev.field("rest_url");
    let mut offered = described(&format!("{url}/openapi.json"));
    // The service answers a few paths before it looks at its table.
    let router = "crates/services/rest/src/service.rs";
    let service = Service { url, router, is_unknown_path: |response| response.status == 404 };
    offered.extend(service.routes());
    // Confluent's brokers have the routes of v3 below this prefix.
    offered.extend(["GET /kafka/v3/clusters".to_owned()].into_iter().filter(|route| service.has(route)));
    List::read("routes/rest").check(&offered);
}

#[test]
fn the_routes_of_the_registry() {
    let (dev, _) = start(&[]);
    let service = Service {
        url: dev.field("registry_url"),
        router: "crates/services/registry/src/api/route.rs",
        is_unknown_path: |response| response.body.contains("HTTP 404 Not Found"),
    };
    service.check("routes/registry");
}

#[test]
fn the_routes_of_metrics_and_health() {
    let (_dev, http_url) = start(&[]);
    let router = "crates/services/assembly/src/http/page.rs";
    Service { url: &http_url, router, is_unknown_path: |response| response.status == 404 }
        .check("routes/node");
}

#[test]
fn the_routes_that_control_a_test_cluster() {
    let (dev, _) = start(&[]);
    let service = Service {
        url: dev.field("control_url"),
        router: "crates/services/assembly/src/supervision/control.rs",
        is_unknown_path: |response| response.body.contains("there is no route"),
    };
    let mut offered = service.routes();
    // These are read from the source, because a request would stop the node.
    let actions = source::setting_names("crates/services/assembly/src/supervision/actions.rs");
    offered.extend(actions.iter().map(|action| format!("POST /nodes/*/{action}")));
    List::read("routes/control").check(&offered);
}

/// The routes in an OpenAPI document, and the parameters of their queries.
fn described(url: &str) -> Entries {
    let document: Value = serde_json::from_str(&http::get(url)).expect("JSON");
    let prefix = document["servers"][0]["url"].as_str().unwrap_or_default();
    let mut found = Entries::new();
    for (path, methods) in document["paths"].as_object().expect("paths") {
        let segments = path.split('/').map(|segment| if segment.starts_with('{') { "*" } else { segment });
        let path = Vec::from_iter(segments).join("/");
        for (method, operation) in methods.as_object().expect("methods") {
            if method == "parameters" {
                continue;
            }
            let route = format!("{} {prefix}{path}", method.to_uppercase());
            let parameters = operation["parameters"].as_array().into_iter().flatten();
            let names = parameters.filter(|it| it["in"] == "query").filter_map(|it| it["name"].as_str());
            found.extend(names.map(|name| format!("{route}?{name}")));
            found.insert(route);
        }
    }
    found
}
