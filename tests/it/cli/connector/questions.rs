//! `list`, `describe` and `plugins`.

use serde_json::{Value, json};

use super::worker::{Worker, recorded};
use super::{row, shell};
use crate::harness::Dev;

#[test]
fn states_and_errors_are_shown_without_brokers() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    let list = shell.run("connector list");
    assert_eq!(row(&list.stdout, "in"), "in source FileStreamSource running 1/1 - -");
    let failed = "out sink FileStreamSink running 0/1 unknown JsonParseException: Unrecognized token 'a'";
    assert!(row(&list.stdout, "out").starts_with(failed), "{list:?}");
    assert!(list.stderr.contains("the lag of out is unknown: cannot ask the brokers"), "{list:?}");
    assert_eq!(shell.ok("connector list --failed -o name"), "out\n");
    assert_eq!(shell.ok("connector list source -o name"), "in\n");

    let sink = shell.ok("connector describe out");
    assert!(sink.contains("worker-1:8083") && sink.contains("Trace of task 0\norg.apache"), "{sink}");
    assert_eq!(
        row(&sink, "consumer.override.ssl.key.password"),
        "consumer.override.ssl.key.password [hidden]"
    );
    let source = shell.json("connector describe in");
    assert_eq!(
        source["offsets"],
        json!([{"partition": {"filename": "/data/in"}, "offset": {"position": 4}}])
    );
    assert_eq!((&source["topics"], &source["missing"]), (&json!(["lines"]), &json!([])));
    assert!(shell.fails("connector describe ouut").contains("Did you mean out?"));
    assert!(shell.ok("connector plugins").contains("file.FileStreamSinkConnector"));
    assert_eq!(row(&shell.ok("connector plugins FileStreamSource"), "batch.size"), "batch.size int no 2000");
}

#[test]
fn progress_is_shown_beside_warnings_and_is_no_problem() {
    let worker = Worker::start();
    let shell = shell(&worker.url);
    let respond = |tasks: Value| {
        let status = json!({"connector": {"state": "RUNNING"}, "tasks": tasks});
        worker.respond("GET /connectors/out/status", usize::MAX, 200, status);
    };
    let first = json!({"id": 0, "state": "RUNNING", "progress": ["12 files with hunter2"]});
    respond(json!([first]));
    let healthy = shell.ok("connector describe out");
    assert!(
        healthy.contains("Progress\n12 files with [hidden]\n") && !healthy.contains("Warning"),
        "{healthy}"
    );

    let second =
        json!({"id": 1, "state": "FAILED", "trace": "gone", "warnings": ["late"], "progress": ["none"]});
    respond(json!([first, second]));
    let described = shell.ok("connector describe out");
    for part in ["Warnings\nlate\n", "task 1: none\n", "Trace of task 1\ngone"] {
        assert!(described.contains(part), "{part}: {described}");
    }
    let lines = json!(["task 0: 12 files with [hidden]", "task 1: none"]);
    assert_eq!(shell.json("connector describe out")["progress"], lines);
}

#[test]
fn lag_comes_only_from_the_cluster_of_the_workers() {
    let (dev, worker) = (Dev::with("--registry-port off"), Worker::start());
    dev.ok("topic create lines -p 1");
    assert_eq!(dev.run_with_input("record produce lines", "a\nb\nc\n").status, 0);
    let sink = || dev.json(&format!("connector list sink --connect-url {}", worker.url))["items"][0].take();
    let unknown = |part: &str| {
        let sink = sink();
        assert!(sink["lag"].is_null() && sink["lag_unknown"].as_str().unwrap().contains(part), "{sink}");
    };
    dev.ok("group reset connect-out --to earliest --topic lines --yes");
    unknown("another Kafka cluster");

    let id = dev.json("cluster describe")["cluster_id"].take();
    worker.respond("GET /", usize::MAX, 200, json!({"kafka_cluster_id": id.as_str().unwrap()}));
    assert_eq!((&sink()["lag"], &sink()["group"]), (&json!(3), &json!("connect-out")));
    let described = dev.ok(&format!("connector describe out --connect-url {}", worker.url));
    assert_eq!(row(&described, "lines"), "lines 0 0 3 3");

    let request = "GET /connectors?expand=info";
    let mut infos: Value = serde_json::from_str(recorded(request).unwrap().1).unwrap();
    infos["out"]["info"]["config"]["consumer.override.group.id"] = json!("own");
    worker.respond(request, usize::MAX, 200, &infos);
    unknown("group own does not exist");
    dev.ok("group reset own --to latest --topic lines --yes");
    assert_eq!(sink()["lag"], 0);
    infos["out"]["info"]["config"]["consumer.override.bootstrap.servers"] = json!("other:9092");
    worker.respond(request, usize::MAX, 200, &infos);
    unknown("another Kafka cluster");
}

#[test]
fn declared_passwords_stay_hidden_in_lists_and_during_outages() {
    let worker = Worker::start();
    let config = json!({"connector.class": "Own", "pin": "first-4711", "table": "orders",
        "transforms.t.type": "Seal", "transforms.t.pin": "second-4711"});
    let info = json!({"config": config, "type": "source"});
    let status = json!({"connector": {"state": "FAILED", "trace": "first-4711 or second-4711 is wrong"}});
    let (both, pin) =
        (json!({"own": {"info": info, "status": status}}), json!([{"name": "pin", "type": "PASSWORD"}]));
    for (path, body) in [
        ("connectors?expand=info", &both),
        ("connectors?expand=status", &both),
        ("connectors/own", &info),
        ("connectors/own/status", &status),
        ("connector-plugins/Own/config", &pin),
        ("connector-plugins/Seal/config", &pin),
    ] {
        worker.respond(&format!("GET /{path}"), usize::MAX, 200, body);
    }
    let shell = shell(&worker.url);
    for table in ["table orders", "table [hidden]"] {
        let (list, described) = (shell.ok("connector list"), shell.ok("connector describe own"));
        assert!(list.contains("[hidden] or [hidden] is wrong"), "{list}");
        assert!(!described.contains("-4711"), "{described}");
        assert_eq!(row(&described, "table"), table);
        worker.respond("GET /connector-plugins/Own/config", usize::MAX, 503, "");
    }
}

#[test]
fn names_stay_text_and_passwords_stay_hidden() {
    let (worker, name) = (Worker::start(), "a/b é\u{1b}[2J?");
    let (shell, path) = (shell(&worker.url), "GET /connectors/a%2Fb%20%C3%A9%1B%5B2J%3F");
    let config = json!({"connector.class": "Own", "pin": "open-sesame"});
    worker.respond(path, usize::MAX, 200, json!({"config": config, "type": "source"}));
    let status = json!({"connector": {"state": "FAILED", "trace": "open-sesame is wrong\u{1b}[2J"}});
    worker.respond(&format!("{path}/status"), usize::MAX, 200, status);
    worker.respond(
        "GET /connector-plugins/Own/config",
        usize::MAX,
        200,
        json!([{"name": "pin", "type": "PASSWORD"}]),
    );
    for format in ["table", "json"] {
        let ran = shell.run(&format!("connector describe '{name}' -o {format}"));
        assert!(
            ran.stdout.contains("[hidden] is wrong") && ran.stderr.contains("cannot read the offsets"),
            "{ran:?}"
        );
        let all = ran.stdout + &ran.stderr;
        assert!(!all.contains("open-sesame") && !all.contains('\u{1b}'), "{all}");
    }
    assert!(shell.fails("connector delete '' --yes").contains("empty"));
}
