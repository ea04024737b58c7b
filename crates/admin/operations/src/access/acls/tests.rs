//! Which ACLs a change names, and what they decide.

use klamm_client_core::admin::acls::AclBinding;
use serde_json::{Value, from_value, json};

use super::create::binding;
use super::list::select;
use super::set::grouped;
use super::*;
use crate::Result;
use crate::words::listed;

fn resources(texts: &[&str]) -> Vec<AclResource> {
    texts.iter().map(|text| text.parse().unwrap()).collect()
}

fn created(acls: Value) -> Result<Vec<AclBinding>> {
    let selection = CreateAcls { acls: from_value(acls).unwrap() }.checked()?;
    Ok(selection.filters()?.iter().filter_map(binding).collect())
}

fn lines(sets: Vec<AclSet>) -> Vec<String> {
    let line = |it: AclSet| {
        format!("{} {} {} {} {}", it.principal, it.permission, it.host, it.resource, listed(it.operations))
    };
    sets.into_iter().map(line).collect()
}

fn example() -> Vec<AclBinding> {
    let acls = [
        json!({"principals": ["ann"], "resources": resources(&["topic:prefixed:shop."]), "operations": ["read", "write"]}),
        json!({"principals": ["ann"], "resources": resources(&["topic:literal:shop.pay"]), "operations": ["read"],
            "permission": "deny", "hosts": ["10.0.0.0/8"]}),
        json!({"principals": ["*"], "resources": resources(&["group:literal:*"]), "operations": ["all"]}),
    ];
    acls.into_iter().flat_map(|acls| created(acls).unwrap()).collect()
}

#[test]
fn presets_give_each_resource_its_operations() {
    let resources = resources(&["topic:literal:t", "group:prefixed:g", "transactional-id:literal:x"]);
    let presets = ["consumer", "transactional_producer"];
    let acls = created(
        json!({"principals": [" ann "], "hosts": ["::1"], "resources": resources, "presets": presets}),
    );
    let expected = [
        "User:ann allow 0:0:0:0:0:0:0:1 topic:literal:t read, write, create, describe",
        "User:ann allow 0:0:0:0:0:0:0:1 group:prefixed:g read",
        "User:ann allow 0:0:0:0:0:0:0:1 transactional_id:literal:x write, describe",
    ];
    assert_eq!(lines(grouped(acls.unwrap())), expected);
}

#[test]
fn acls_that_match_nothing_are_refused() {
    for (field, value, cause) in [
        ("principals", json!(["user:ann"]), "no client has"),
        ("principals", json!([" "]), "is empty"),
        ("hosts", json!(["app.example"]), "would match no client"),
        ("resources", json!(resources(&["group:literal:shop-*"])), "not a wildcard"),
        ("resources", json!(resources(&["topic:literal:a,b"])), "matches no topic"),
        ("operations", json!(["cluster_action"]), "a topic has no operation"),
        ("operations", json!([]), "no operation or preset"),
        ("presets", json!(["consumer"]), "needs a group"),
        ("principals", (0..10_001).map(|number| number.to_string()).collect(), "at most 10000"),
    ] {
        let mut acls = json!({"principals": ["ann"], "resources": resources(&["topic:literal:t"]), "operations": ["read"]});
        acls[field] = value;
        let message = created(acls).unwrap_err().message;
        assert!(message.contains(cause), "{message}");
    }
}

#[test]
fn a_missing_field_widens_a_deletion_only_on_request() {
    let deleted = |acls: &Value, all_matching| -> Result<usize> {
        let selection =
            DeleteAcls { acls: from_value(acls.clone()).unwrap(), all_matching, expected_count: None }
                .checked()?;
        Ok(select(example(), &selection.filters()?).len())
    };
    let (pay, shop) = (resources(&["topic:literal:shop.pay"]), resources(&["topic:prefixed:shop."]));
    for (acls, exactly, widened) in [
        (json!({}), None, None),
        (json!({"operations": ["read"]}), None, None),
        (json!({"principals": [""]}), None, None),
        (json!({"principals": ["ann"]}), None, Some(3)),
        (json!({"principals": ["*"]}), None, Some(1)),
        (json!({"principals": ["ann"], "resources": shop}), None, Some(2)),
        (json!({"principals": ["ann"], "resources": shop, "operations": ["read"]}), Some(1), Some(1)),
        (json!({"principals": ["ann"], "resources": pay, "operations": ["read"]}), Some(0), Some(1)),
        (
            json!({"principals": ["ann"], "resources": resources(&["topic:literal:t", "group:literal:*"]),
            "presets": ["producer"]}),
            None,
            None,
        ),
    ] {
        assert_eq!((deleted(&acls, false).ok(), deleted(&acls, true).ok()), (exactly, widened), "{acls}");
    }
}

#[test]
fn a_list_has_the_acls_that_apply() {
    let total = |query: Value| list(&grouped(example()), &from_value(query).unwrap()).total;
    assert_eq!(total(json!({"principal": "bob"})), 1);
    assert_eq!(total(json!({"resource_type": "topic", "resource_name": "shop.pay"})), 2);
    assert_eq!(total(json!({"operation": "write"})), 2);
    assert_eq!(total(json!({"search": "ANN deny"})), 1);
}

#[test]
fn a_decision_names_its_acl_and_its_limits() {
    let decide = |principal: &str, operation: &str, name: &str, host: Option<&str>| {
        let question = json!({"principal": principal, "operation": operation, "resource_type": "topic",
            "resource_name": name, "host": host});
        from_value::<AccessQuestion>(question).unwrap().decide(&example())
    };
    let anywhere = decide("ann", "read", "shop.pay", None);
    assert!(anywhere.allowed && anywhere.caveats[0].contains("certain hosts"), "{anywhere:?}");
    let inside = decide("ann", "read", "shop.pay", Some("10.1.2.3"));
    assert_eq!(lines(Vec::from_iter(inside.acl)), ["User:ann deny 10.0.0.0/8 topic:literal:shop.pay read"]);
    assert!(!inside.allowed && inside.caveats[0].contains("super.users"));
    assert!(decide("ann", "describe", "shop.a", None).explanation.contains("which includes describe"));
    assert_eq!(decide("bob", "read", "shop.a", None).reason, AccessReason::NotAllowed);
    assert_eq!(decide("bob", "read", "other", None).reason, AccessReason::NoAcls);
}
