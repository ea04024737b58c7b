//! Finding and repairing wrong data: warnings, comparisons and offsets.

use serde_json::json;

use super::worker::Worker;
use super::{row, shell};

#[test]
fn warnings_of_validation_and_status_are_shown() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    let validation = json!({"configs": [], "warnings": ["no key"]});
    worker.respond("PUT /connector-plugins/FileStreamSource/config/validate", usize::MAX, 200, validation);
    let status = json!({"connector": {"state": "RUNNING"}, "tasks": [{"id": 0, "warnings": ["no key"]}]});
    worker.respond("GET /connectors?expand=status", 1, 200, json!({"in": {"status": status}}));
    worker.respond("GET /connectors/in/status", usize::MAX, 200, status);
    shell.file("new.yaml", "kind: KafkaConnector\nmetadata:\n  name: new\nspec:\n  class: FileStreamSource");
    for verb in ["validate new.yaml --name in", "create new.yaml", "set in a=b", "list", "describe in"] {
        let ran = shell.run(&format!("connector {verb}"));
        let output = ran.stdout + &ran.stderr;
        assert!(ran.status == 0 && output.contains("no key"), "{verb}: {output}");
    }
}

#[test]
fn verify_outlasts_an_outage_and_succeeds_only_if_all_is_equal() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    assert!(shell.fails("connector verify out").contains("Klamm's"));
    worker.respond("POST /connectors/out/actions/verify", usize::MAX, 202, json!({"id": "7"}));
    let poll = "PUT /connectors/out/actions/verify/7";
    for (different, unverified, status) in [(0, 0, 0), (0, 1, 1), (1, 0, 1)] {
        let examples = vec![json!({"key": "id=4", "kind": "different", "columns": ["price"]}); different];
        let table = json!({
            "table": "a", "copy": "b", "rows": 9, "different": different, "unverified": unverified,
            "problems": [], "examples": examples,
        });
        worker.respond(poll, 2, 200, json!({"state": "DONE", "result": {"source": "in", "tables": [table]}}));
        worker.respond(poll, 1, 503, "");
        worker.respond(poll, 1, 200, json!({"state": "RUNNING"}));
        let ran = shell.run("connector verify out");
        assert_eq!([ran.status, shell.run("connector verify out -o json").status], [status; 2]);
        if different > 0 {
            assert_eq!(row(&ran.stdout, "id=4"), "id=4 different price");
        }
    }
}

#[test]
fn offsets_change_only_after_a_confirmation_and_skip_drops_only_one_record() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    assert!(shell.ok("connector offsets in").contains(r#"{"position":4}"#));
    assert!(shell.fails("connector reset-offsets in --yes").contains("not stopped"));
    let partition = json!({"kafka_topic": "t", "kafka_partition": 0});
    let at = |offset: i64| json!({"offsets": [{"partition": partition, "offset": {"kafka_offset": offset}}]});
    worker.respond(
        "GET /connectors/out",
        usize::MAX,
        200,
        json!({"type": "sink", "config": {}, "tasks": []}),
    );
    for method in ["GET", "PATCH", "DELETE"] {
        worker.respond(&format!("{method} /connectors/out/offsets"), usize::MAX, 200, at(5));
    }
    let place = "out --topic t --partition 0 --offset";
    for (end, cause) in [("5", "--yes"), ("4 --yes", "already"), ("8 --yes", "offsets 5 to 7")] {
        assert!(shell.fails(&format!("connector skip {place} {end}")).contains(cause), "{end}");
    }
    let refusal = shell.fails(&format!("connector skip {place} 8 --yes"));
    assert!(refusal.contains(&format!("klamm connector set-offset {place} 9")), "{refusal}");
    assert!(worker.changes().is_empty());
    for (verb, given, stored) in [("skip", 5, 6), ("set-offset", 2, 2)] {
        assert_eq!(shell.run(&format!("connector {verb} {place} {given} --yes")).status, 0);
        assert_eq!(worker.changes()[0].body, at(stored));
    }
    assert_eq!(shell.run("connector reset-offsets out --yes").status, 0);
    assert_eq!(worker.changed_paths(), ["DELETE /connectors/out/offsets"]);
}
