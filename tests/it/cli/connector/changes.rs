//! The requests that changes send, and those that they do not send.

use serde_json::json;

use super::shell;
use super::worker::{Worker, recorded};

const VALIDATE: &str = "PUT /connector-plugins/FileStreamSource/config/validate";

#[test]
fn a_connector_is_validated_and_then_created() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    let file = "\u{feff}{\"name\": \"new\",\r\n\"config\": {\"connector.class\": \"FileStreamSource\", \"tasks.max\": 1,},}";
    shell.file("new.json", file);
    worker.respond("GET /connectors/a%2Fb", 1, 400, "<html>");
    assert!(shell.fails("connector create new.json --name a/b").contains("refuses the name"));
    let tried = shell.ok("connector create new.json --set db.password=hunter2 --dry-run -o json");
    assert!(tried.contains("db.password=[hidden]") && !tried.contains("hunter2"), "{tried}");
    assert!(shell.fails("connector create new.json --name in --dry-run").contains("already exists"));
    assert!(shell.fails("connector create new.json -c db.password=[hidden]").contains("real value"));
    assert!(shell.fails("connector create new -c a=b").contains("--name"));
    let misspelt = shell.fails("connector create new.json -c connector.class=FileStreamSorce");
    assert!(misspelt.contains("Did you mean FileStreamSource?"), "{misspelt}");
    let unknown = recorded("PUT /connector-plugins/FileStreamSorce/config/validate").unwrap().1;
    worker.respond("PUT /connector-plugins/older.FileStreamSinkConnector/config/validate", 1, 500, unknown);
    let moved = shell.fails("connector create new.json -c connector.class=older.FileStreamSinkConnector");
    assert!(moved.contains("Did you mean org.apache.kafka.connect.file.FileStreamSinkConnector?"), "{moved}");
    worker.respond(VALIDATE, 1, 200, recorded(&format!("invalid {VALIDATE}")).unwrap().1);
    let invalid = shell.fails("connector create new.json");
    assert!(
        invalid.contains("\n  tasks.max: Invalid") && invalid.contains("\n  batch.size: Invalid"),
        "{invalid}"
    );
    assert_eq!(worker.changed_paths(), [""; 0]);

    let properties = "name=new\nconnector.class=FileStreamSource \ntasks.max=1\n";
    assert_eq!(
        shell.run_with_input("connector create - -c tasks.max=2 --initial-state paused", properties).status,
        0
    );
    let config = json!({"name": "new", "connector.class": "FileStreamSource", "tasks.max": "2"});
    assert_eq!(worker.changes()[0].body, json!({"name": "new", "config": config, "initial_state": "PAUSED"}));

    // Another user was quicker.
    worker.respond("POST /connectors", usize::MAX, 409, recorded("again POST /connectors").unwrap().1);
    assert!(shell.fails("connector create new.json").contains("already exists"));
    assert_eq!(worker.changed_paths(), ["POST /connectors"]);
}

#[test]
fn only_changed_settings_are_sent() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    shell.ok("connector set in batch.size=5 --dry-run");
    assert!(shell.ok("connector set in topic=lines file=[hidden]").starts_with("Nothing to change"));
    assert!(shell.ok("connector set in 'file=[hidden] '").starts_with("Nothing to change"));
    assert!(shell.fails("connector set in file=https://ann:[hidden]@host").contains("real value"));
    assert!(shell.fails("connector set in --unset topics").contains("Did you mean topic?"));
    shell.file("out.properties", "name=out\ntopics=a");
    assert!(shell.fails("connector set in --file out.properties").contains("those of connector out"));
    assert_eq!(shell.run("connector set in").status, 2);
    assert_eq!(worker.changed_paths(), [""; 0]);

    shell.ok("connector alter in batch.size=5 topic=lines --unset file");
    assert_eq!(worker.changes()[0].body, json!({"batch.size": "5", "file": null}));
    shell.ok("connector set in connector.class=FileStreamSource topic=lines --replace");
    assert_eq!(worker.changes()[0].body, json!({"file": null}));

    let refusal = json!({"error_code": 405, "message": "HTTP 405 Method Not Allowed"});
    worker.respond("PATCH /connectors/in/config", 1, 405, refusal);
    worker.respond("PUT /connectors/in/config", 1, 200, "{}");
    shell.ok("connector set in --unset file");
    assert_eq!(
        worker.changes()[1].body,
        json!({"name": "in", "connector.class": "FileStreamSource", "topic": "lines"})
    );
}

#[test]
fn each_verb_sends_its_requests_unless_it_is_a_dry_run() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    let (connector, task) = ("POST /connectors/out/restart", "POST /connectors/out/tasks/0/restart");
    let (all, failed) =
        (format!("{connector}?includeTasks=true"), format!("{connector}?includeTasks=true&onlyFailed=true"));
    for (line, requests) in [
        ("pause in", vec!["PUT /connectors/in/pause"]),
        ("resume in", vec!["PUT /connectors/in/resume"]),
        ("stop in", vec!["PUT /connectors/in/stop"]),
        ("delete in --yes", vec!["DELETE /connectors/in"]),
        ("restart out", vec![connector, failed.as_str()]),
        ("restart out --all", vec![all.as_str()]),
        ("restart out --task 0", vec![task]),
    ] {
        assert!(shell.ok(&format!("connector {line} --dry-run")).starts_with("Would "), "{line}");
        shell.ok(&format!("connector {line}"));
        assert_eq!(worker.changed_paths(), requests);
    }
    worker.respond(&all, 1, 204, "");
    shell.ok("connector restart out --all");
    assert_eq!(worker.changed_paths(), [all.as_str(), task]);

    assert!(shell.fails("connector restart out --task 7").contains("no task 7"));
    let question = shell.fails("connector delete in");
    assert!(question.contains(&format!("the Connect cluster at {}", worker.url)), "{question}");
    assert_eq!(worker.changed_paths(), [""; 0]);
}

#[test]
fn the_salt_of_a_mask_is_sent_but_not_shown() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    let mask = "column.mask.hash.MD5.with.salt.pepper";
    let changed = shell.ok(&format!("connector set in {mask}=d.t.c -o json"));
    assert_eq!(worker.changes()[0].body, json!({mask: "d.t.c"}));
    let mut info: serde_json::Value =
        serde_json::from_str(recorded("GET /connectors/in").unwrap().1).unwrap();
    info["config"][mask] = json!("d.t.c");
    worker.respond("GET /connectors/in", usize::MAX, 200, &info);
    for text in [changed, shell.ok("connector describe in")] {
        assert!(text.contains("with.salt.[hidden 1]") && !text.contains("pepper"), "{text}");
    }
}
