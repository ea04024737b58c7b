//! ACLs, users and quotas.

use crate::harness::Dev;
use serde_json::{Value, json};

fn on_topic(name: &str, pattern: &str, operations: &[&str]) -> Value {
    json!({"principals": ["app"], "resources": [{"type": "topic", "name": name, "pattern": pattern}], "operations": operations})
}

#[test]
fn acls_are_listed_checked_and_deleted_as_previewed() {
    let dev = Dev::with("--secure");
    let (admin, app) = (dev.api(), dev.api_of("app"));
    let shop = json!({"acls": on_topic("shop.", "prefixed", &["read", "write"])});
    assert!(app.get("/acls").fault(403)["remedy"].to_string().contains("describe on the cluster"));
    app.post("/acls?dry_run=true", shop.clone()).fault(403);
    admin.post("/acls?dry_run=true", shop.clone()).ok();
    assert_eq!(admin.get("/acls").ok()["total"], 0);
    admin.post("/acls", shop).ok();
    let listed = admin.get("/acls?resource_type=topic&resource_name=shop.pay").ok();
    assert_eq!(listed["items"][0]["operations"], json!(["read", "write"]));
    let decision = admin
        .get("/acls/check?principal=app&operation=write&resource_type=topic&resource_name=shop.pay")
        .ok();
    assert_eq!((&decision["allowed"], &decision["acl"]["operations"]), (&json!(true), &json!(["write"])));

    let delete = |body: Value| admin.send("DELETE", "/acls", body);
    delete(json!({"acls": {"principals": ["app"]}})).fault(400);
    delete(json!({"acls": {"principals": ["app"], "resource": []}, "all_matching": true})).fault(400);
    let all = |count: usize| json!({"acls": {"principals": ["app"]}, "all_matching": true, "expected_count": count});
    assert_eq!(admin.send("DELETE", "/acls?dry_run=true", all(2)).ok()["outcome"]["count"], 2);
    admin.post("/acls", json!({"acls": on_topic("other", "literal", &["read"])})).ok();
    delete(all(2)).fault(409);
    assert!(delete(all(3)).text().contains("klamm acl delete --principal app --all-matching -b "));
    assert_eq!(admin.get("/acls").ok()["total"], 0);
}

#[test]
fn a_user_sees_the_part_that_their_rights_allow() {
    let dev = Dev::with("--secure");
    let admin = dev.api();
    let created = admin.post("/users", json!({"name": "a/b", "password": "first secret"}));
    assert!(created.text().contains("klamm user create a/b -b ") && !created.text().contains("secret"));
    admin.post("/users", json!({"name": "a/b", "password": "other"})).fault(409);
    admin.send("PUT", "/users/a%2Fb/password", json!({"password": "second secret"})).ok();
    let cluster = json!([{"type": "cluster", "name": "kafka-cluster"}]);
    admin
        .post(
            "/acls",
            json!({"acls": {"principals": ["a/b"], "resources": cluster, "operations": ["describe"]}}),
        )
        .ok();
    let quota = json!({"entity": {"user": "a/b"}, "set": {"producer_byte_rate": 1_048_576, "request_percentage": "80 %"}});
    admin.send("PATCH", "/quotas", quota.clone()).ok();
    assert_eq!(admin.get("/quotas?search=a/b").ok()["total"], 1);
    assert_eq!(
        admin.get("/users?search=a/b").ok()["items"][0]["quotas"]["producer_byte_rate"]["text"],
        "1 MiB/s"
    );

    let user = dev.anonymous().with_password("a/b", "second secret");
    let own = &user.get("/users?search=a/b").ok()["items"][0];
    assert_eq!((&own["acl_count"], &own["quotas"]), (&json!(1), &Value::Null));
    user.send("PATCH", "/quotas", quota).fault(403);
    user.delete("/users/admin").fault(403);
    admin.delete("/users/a%2Fb").ok();
    admin.delete("/users/a%2Fb").fault(404);
}
