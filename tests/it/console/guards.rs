//! What the console refuses, for each route of its OpenAPI document.

use std::collections::BTreeSet;

use crate::harness::Dev;
use serde_json::{Value, json};

#[test]
fn pages_of_other_origins_can_use_no_route() {
    let dev = Dev::with("--override klamm.console.host.names=https://proxy.example/");
    let api = dev.api();
    let foreign = [
        ("sec-fetch-site", "cross-site"),
        // Another port of localhost.
        ("sec-fetch-site", "same-site"),
        ("origin", "http://localhost:1"),
        ("origin", "null"),
    ];
    for operation in api.document().operations() {
        let send =
            |name, value| api.with(name, value).send(&operation.method, &operation.target(), Value::Null);
        for (name, value) in foreign {
            assert!(send(name, value).fault(403)["message"].to_string().contains("other origins"));
        }
        assert!(send("host", "rebound.example").fault(421)["remedy"].to_string().contains("host.names"));
        if operation.method != "GET" {
            assert!(send("x-klamm-console", "").fault(403)["remedy"].to_string().contains("x-klamm-console"));
        }
    }
    api.with("host", "rebound.example").raw("GET", "/", "").fault(421);
    api.with("host", "proxy.example").with("origin", "https://proxy.example").get("/session").ok();
    let preflight = api.with("origin", "http://localhost:1").raw("OPTIONS", "/api/v1/session", "");
    assert_eq!((preflight.status, preflight.field("access-control-allow-origin")), (405, None));
}

#[test]
fn only_the_session_needs_no_login() {
    let dev = Dev::with("--secure");
    let api = dev.anonymous();
    let port = api.address.rsplit(':').next().expect("a port");
    let with_made_up_cookie = api.with("cookie", &format!("klamm-console-{port}={}", "0".repeat(64)));
    for operation in api.document().operations() {
        assert_eq!(operation.is_public(), operation.path == "/session", "{}", operation.path);
        for api in [&api, &with_made_up_cookie].into_iter().filter(|_| !operation.is_public()) {
            let answer = api.send(&operation.method, &operation.target(), Value::Null);
            assert_eq!(
                (&answer.fault(401)["kind"], answer.field("www-authenticate")),
                (&json!("unauthenticated"), None)
            );
        }
    }
    assert_eq!(api.raw("GET", "/topics", "").status, 200);
}

#[test]
fn a_read_only_console_allows_only_dry_runs() {
    let dev = Dev::with("--override klamm.console.read.only=true");
    let api = dev.api();
    assert_eq!(api.get("/session").ok()["read_only"], true);
    for operation in api.document().operations().filter(|it| it.method != "GET" && !it.is_public()) {
        assert!(operation.is_change() || operation.method == "POST", "{}", operation.path);
        let send = |query: &str| api.send(&operation.method, &(operation.target() + query), Value::Null);
        if operation.is_change() {
            assert!(["", "?dry_run=false"].map(|query| send(query).fault(403)).iter().all(is_read_only));
            assert!(!send("?dry_run=true").text().contains("console is read-only"));
            send("?dry_run=maybe").fault(400);
        }
    }
}

fn is_read_only(fault: &Value) -> bool {
    fault["message"] == "this console is read-only"
}

#[test]
fn the_document_is_consistent() {
    let dev = Dev::start();
    let (document, mut ids) = (dev.api().document(), BTreeSet::new());
    for operation in document.operations() {
        let description = operation.description;
        assert!(ids.insert(description["operationId"].to_string()), "{}", operation.path);
        let in_path = operation.parameters().iter().filter(|it| it["in"] == "path");
        let declared: BTreeSet<_> = in_path.filter_map(|it| it["name"].as_str()).collect();
        let used = operation.path.split('/').filter_map(|it| it.strip_prefix('{')?.strip_suffix('}'));
        assert_eq!(declared, used.collect(), "{}", operation.path);
        let bodies = [&description["requestBody"], &description["responses"]["200"]];
        let contents =
            bodies.into_iter().filter_map(|body| body["content"].as_object()).flat_map(|it| it.values());
        for schema in contents.chain(operation.parameters()).filter_map(|it| it.get("schema")) {
            document.validator(schema);
        }
    }
}

#[test]
fn pages_are_revalidated_and_confined() {
    let dev = Dev::start();
    let api = dev.api().with("sec-fetch-site", "cross-site");
    let index = api.raw("GET", "/", "");
    let policy = index.field("content-security-policy").expect("a policy");
    assert!(policy.contains("frame-ancestors 'none'") && !policy.contains("unsafe"), "{policy}");
    assert_eq!(api.raw("GET", "/topics/orders.js", "").body, index.body);
    let again = api.with("if-none-match", index.field("etag").expect("a tag")).raw("GET", "/", "");
    assert_eq!((again.status, again.body.len(), again.field("cache-control")), (304, 0, Some("no-cache")));
    for path in ["/missing.js", "/../Cargo.toml", "/%2e%2e/Cargo.toml"] {
        assert_eq!(api.raw("GET", path, "").status, 404, "{path}");
    }
    assert_eq!(dev.api().get("/missing").fault(404)["kind"], "not_found");
    let other_method = dev.api().send("PUT", "/session", Value::Null);
    assert_eq!((other_method.status, other_method.field("allow")), (405, Some("GET, POST, DELETE")));
}
