//! `klamm schema`

use serde_json::json;

use crate::harness::Dev;

fn trip(more: &str) -> String {
    format!(
        "\u{feff}{{\"type\": \"record\", \"name\": \"Trip\",\r\n\"fields\": [{{\"name\": \"km\", \"type\": \"int\"}}{more}]}}\r\n"
    )
}

#[test]
fn a_schema_evolves() {
    let dev = Dev::start();
    dev.file("1.avsc", trip(""));
    dev.file("2.avsc", trip(r#", {"name": "tip", "type": "int"}"#));
    assert!(dev.ok("schema register trips-value 1.avsc").contains("as version 1, id 1"));
    assert!(dev.ok("schema register trips-value 1.avsc").contains("already"));
    let refusal = dev.fails("schema register trips-value 2.avsc --dry-run");
    assert!(
        refusal.contains("backward") && refusal.contains("tip") && !refusal.contains("errorType"),
        "{refusal}"
    );
    assert!(dev.fails("schema register other --text {} --dry-run").contains("invalid AVRO schema"));

    dev.ok("schema set-compatibility forward trips-value");
    dev.ok("schema register trips-value 2.avsc --dry-run");
    assert_eq!(dev.json("schema list")["items"][0]["latest_version"], 1);
    dev.ok("schema register trips-value 2.avsc");
    let diff = dev.ok("schema diff trips-value");
    let changed: Vec<&str> = diff.lines().filter(|line| line.starts_with(['+', '-'])).collect();
    assert_eq!(changed, [r#"+     {"name": "tip", "type": "int"}"#]);
    let first = dev.ok("schema describe trips-value --version 1 --text");
    assert!(
        dev.run_with_input("schema register trips-value -", first).stdout.contains("already as version 1")
    );

    dev.ok("schema set-compatibility full-transitive --global");
    assert_eq!(
        dev.json("schema set-compatibility inherit trips-value")["outcome"]["after"],
        "full_transitive"
    );
    assert!(dev.fails("schema set-compatibility none ''").contains("empty"));
    let subject = dev.json("schema describe trips-value");
    assert_eq!(
        (&subject["compatibility"], &subject["inherits_compatibility"]),
        (&json!("full_transitive"), &json!(true))
    );
}

#[test]
fn referenced_schemas_are_deleted_last() {
    let dev = Dev::start();
    dev.file("geo.proto", "syntax = \"proto3\"; message Place { double north = 1; }");
    dev.file("trip.proto", "syntax = \"proto3\"; import \"geo.proto\"; message Trip { Place end = 1; }");
    dev.ok("schema register geo/v1 geo.proto");
    dev.ok("schema register :.eu:trips trip.proto --reference geo.proto=:.:geo/v1:1");
    dev.ok("schema register trips trip.proto --reference geo.proto=geo/v1:1");
    assert_eq!(dev.ok("schema list protobuf -o name"), ":.eu:trips\ngeo/v1\ntrips\n");
    dev.ok("schema delete :.eu:trips --permanent --yes");
    assert_eq!(
        dev.json("schema describe geo/v1")["schema"]["referenced_by"],
        json!([{"subject": "trips", "version": 1}])
    );
    assert!(dev.fails("schema delete geo/v1 --dry-run").contains("trips version 1 refers to"));

    dev.ok("schema delete trips --yes");
    assert_eq!(dev.ok("schema list -o name"), "geo/v1\n");
    assert!(dev.ok("schema describe trips").contains("message Trip"));
    assert!(dev.fails("schema delete geo/v1 --permanent --yes").contains("deleted only softly"));
    dev.ok("schema delete trips --version 1 --permanent --yes");
    dev.ok("schema delete geo/v1 --permanent --yes");
    assert_eq!(dev.json("schema list --deleted")["total"], 0);
}
