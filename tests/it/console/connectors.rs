//! Who may do what to connectors, and what reaches their workers. A mock is the worker.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver};

use serde_json::{Value, json};

use crate::console::harness::Api;
use crate::harness::Dev;
use crate::process::{eventually, refusal};

/// Its name does not look like that of a secret; the plug-in declares it as a password.
const PIN: &str = "4711-made-up";

struct Received {
    /// Method and target.
    line: String,
    authorization: Option<String>,
    body: Value,
}

/// A worker with one connector, `out`, whose task has failed.
struct Worker {
    /// The setting with its URL.
    setting: String,
    requests: Receiver<Received>,
}

impl Worker {
    fn start() -> Worker {
        let ((listener, setting), (sender, requests)) = (listen(), mpsc::channel());
        std::thread::spawn(move || {
            for mut socket in listener.incoming().flatten() {
                let request = receive(&socket);
                let body = respond(&request.line).to_string();
                let head = format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}", body.len());
                if sender.send(request).is_err() || write!(socket, "{head}\r\n\r\n{body}").is_err() {
                    return;
                }
            }
        });
        Worker { setting, requests }
    }

    /// The requests other than GET since the last call.
    fn writes(&self) -> Vec<(String, Value)> {
        let writes = self.requests.try_iter().filter(|it| !it.line.starts_with("GET "));
        writes.map(|it| (it.line, it.body)).collect()
    }
}

fn listen() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let setting = format!("klamm.console.connect.url=http://{}", listener.local_addr().expect("bound"));
    (listener, setting)
}

fn receive(socket: &TcpStream) -> Received {
    let mut reader = BufReader::new(socket);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
    let field = |name: &str| {
        let mut fields = head.iter().filter_map(|line| line.split_once(": "));
        fields.find(|(other, _)| other.eq_ignore_ascii_case(name)).map(|(_, value)| value.to_owned())
    };
    let mut body = vec![0; field("content-length").map_or(0, |length| length.parse().expect("a length"))];
    reader.read_exact(&mut body).expect("a body");
    Received {
        line: head[0]
            .trim_end_matches(" HTTP/1.1")
            .trim_end_matches("warnings=true")
            .trim_end_matches(['?', '&'])
            .to_owned(),
        authorization: field("authorization"),
        body: serde_json::from_slice(&body).unwrap_or_default(),
    }
}

fn respond(line: &str) -> Value {
    let config = json!({"name": "out", "connector.class": "Sink", "topics": "t", "pin": PIN});
    let info = json!({"name": "out", "type": "sink", "config": config, "tasks": [{"task": 0}]});
    let task = json!({"id": 0, "state": "FAILED", "worker_id": "a:8083", "trace": "the disk is full"});
    let status = json!({"connector": {"state": "RUNNING", "worker_id": "a:8083"}, "tasks": [task]});
    let pin = json!({"name": "pin", "type": "PASSWORD", "required": true});
    match line {
        "GET /connectors" => json!(["out"]),
        "GET /connectors/out" => info,
        "GET /connectors/out/status" => status,
        "GET /connector-plugins" => json!([{"class": "Sink", "type": "sink"}]),
        "GET /connector-plugins/Sink/config" => json!([pin]),
        _ if line.ends_with("/validate") => json!({"error_count": 0, "configs": [{"definition": pin}]}),
        _ if line.contains("?expand=") => json!({"out": {"info": info, "status": status}}),
        _ => json!({}),
    }
}

/// Method, target and a valid body of each route for connectors that is a change, or of each that is none.
fn routes(api: &Api, are_changes: bool) -> Vec<(String, String, Value)> {
    let all = api.document().operations().filter(|it| it.path.starts_with("/connector"));
    let routes = all.filter(|it| it.is_change() == are_changes).map(|it| {
        let body = match (it.method.as_str(), it.path) {
            ("POST", "/connectors") => json!({"name": "new", "config": {"connector.class": "Sink"}}),
            ("PUT", _) => json!({"set": {"topics": "u"}}),
            _ => Value::Null,
        };
        let name = if it.path.contains("plugins") { "Sink" } else { "out" };
        (it.method, it.path.replace("{name}", name), body)
    });
    let routes = Vec::from_iter(routes);
    assert!(routes.len() >= 4, "{routes:?}");
    routes
}

#[test]
fn reading_needs_describe_and_changing_needs_alter_and_workers_get_only_the_consoles_login() {
    let (worker, file) = (Worker::start(), tempfile::NamedTempFile::new().expect("a file"));
    std::fs::write(&file, "connect.bearer.auth.token=of-the-console").expect("the file is written");
    let login = format!("klamm.console.connect.properties.file={}", file.path().display());
    let dev = Dev::with_arguments(&["--secure", "--override", &worker.setting, "--override", &login]);
    let (admin, app) = (dev.api(), dev.api_of("app"));
    let (questions, changes) = (routes(&admin, false), routes(&admin, true));
    let grant = |operation: &str| {
        let acls = json!({"principals": ["app"], "resources": [{"type": "cluster", "name": "kafka-cluster"}], "operations": [operation]});
        admin.post("/acls", json!({"acls": acls})).ok();
    };
    for (method, target, body) in questions.iter().chain(&changes) {
        app.send(method, target, body.clone()).fault(403);
    }
    assert_eq!(worker.requests.try_iter().count(), 0);

    grant("describe");
    eventually("the user may read", || app.get("/connectors").status == 200);
    for (_, target, _) in &questions {
        assert!(!app.get(target).ok().to_string().contains(PIN), "{target}");
    }
    for (method, target, body) in &changes {
        for query in ["", "?dry_run=true"] {
            let fault = app.send(method, &format!("{target}{query}"), body.clone()).fault(403);
            assert!(fault["remedy"].to_string().contains("Alter"), "{fault}");
        }
    }
    assert_eq!(worker.writes(), []);

    grant("alter");
    eventually("the user may change", || app.post("/connectors/out/pause", Value::Null).status == 200);
    for (method, target, body) in changes {
        app.send(&method, &target, body).ok();
    }
    let mut logins = Vec::from_iter(worker.requests.try_iter().map(|it| it.authorization));
    logins.dedup();
    assert_eq!(logins, [Some("Bearer of-the-console".to_owned())]);
}

#[test]
fn a_read_only_console_sends_no_settings_to_workers() {
    let worker = Worker::start();
    let dev =
        Dev::with_arguments(&["--override", &worker.setting, "--override", "klamm.console.read.only=true"]);
    let api = dev.api();
    for (method, target, body) in routes(&api, true) {
        let status = if body.is_null() { 200 } else { 403 };
        api.send(&method, &format!("{target}?dry_run=true"), body.clone()).fault(status);
        api.send(&method, &target, body).fault(403);
    }
    assert_eq!(worker.writes(), []);
    let listed = &api.get("/connectors?failed=true").ok()["items"][0];
    assert_eq!((&listed["tasks_failed"], &listed["last_error"]), (&json!(1), &json!("the disk is full")));
}

#[test]
fn pasted_text_is_read_and_a_hidden_value_is_never_stored() {
    let worker = Worker::start();
    let dev = Dev::with_arguments(&["--override", &worker.setting]);
    let (api, text) = (dev.api(), format!("name=old\nconnector.class=Sink\npin={PIN}"));
    let created =
        api.post("/connectors", json!({"name": "new", "text": text, "initial_state": "paused"})).ok();
    assert!(!created.to_string().contains(PIN), "{created}");
    let config = json!({"name": "new", "connector.class": "Sink", "pin": PIN});
    let body = json!({"name": "new", "config": config, "initial_state": "PAUSED"});
    assert_eq!(worker.writes().pop(), Some(("POST /connectors".to_owned(), body)));

    let mut shown = api.get("/connectors/out").ok()["config"].take();
    assert_eq!(shown["pin"], "[hidden]");
    shown["topics"] = json!("u");
    api.send("PUT", "/connectors/out/config", json!({"set": shown, "replace": true})).ok();
    let patch = ("PATCH /connectors/out/config".to_owned(), json!({"topics": "u"}));
    assert_eq!(worker.writes().pop(), Some(patch));
    let copy = json!({"name": "copy", "config": {"connector.class": "Sink", "pin": "[hidden]"}});
    api.post("/connectors", copy).fault(400);
}

#[test]
fn a_worker_that_does_not_respond_leaves_room_for_other_pages() {
    let (listener, setting) = listen();
    let dev = Dev::with_arguments(&["--override", &setting]);
    let api = dev.api();
    std::thread::scope(|scope| {
        for _ in 0..16 {
            scope.spawn(|| api.get("/connectors/out").fault(503));
        }
        let _waiting = Vec::from_iter(listener.incoming().take(16));
        assert!(api.get("/connectors").fault(503)["message"].to_string().contains("too many"));
        api.get("/topics").ok();
    });
    drop(listener);
    assert!(api.get("/connectors").fault(503)["message"].to_string().contains("cannot reach Kafka Connect"));
}

#[test]
fn missing_and_wrong_settings_are_named() {
    let dev = Dev::start();
    assert_eq!(dev.api().get("/session").ok()["has_connect"], false);
    assert!(dev.api().get("/connectors").fault(501)["remedy"].to_string().contains("console.connect.url"));

    let start = ["dev", "--ephemeral", "--port", "0", "--override"];
    let line = refusal(&[&start[..], &["klamm.console.connect.url=http://ann:made-up@localhost:1"]].concat());
    assert!(line.contains("without a login") && !line.contains("made-up"), "{line}");
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, "basic.auth.user.info=ann:made-up").expect("the file is written");
    let login = format!("klamm.console.connect.properties.file={}", file.path().display());
    let line = refusal(&[&start[..], &[&listen().1, "--override", &login]].concat());
    assert!(line.contains("use connect.basic.auth.user.info") && !line.contains("made-up"), "{line}");
}
