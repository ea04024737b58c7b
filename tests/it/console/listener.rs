//! Where a console listens, and when a node refuses to start with one.

use std::net::TcpListener;

use crate::console::harness::Api;
use crate::harness::Dev;
use crate::process::{Node, eventually, free_port, klamm, refusal, refusal_of};

const DEV: [&str; 4] = ["dev", "--ephemeral", "--port", "0"];

#[test]
fn each_node_has_a_console_and_describes_its_port() {
    for (nodes, count) in [("1", 1), ("3", 3)] {
        let dev = Dev::with_arguments(&["--nodes", nodes]);
        assert_eq!(dev.consoles.len(), count);
        for (id, url) in (1..).zip(&dev.consoles) {
            let session = dev.api().at(url).get("/session").ok();
            assert!(session["node_id"] == id && session["logged_in"] == true, "{session}");
            let settings =
                dev.tool(&["kafka-configs", "--describe", "--all", "--broker", &id.to_string()], "");
            assert!(settings.contains(&format!("klamm.console.listener={url} ")), "{settings}");
        }
    }
}

#[test]
fn a_taken_port_is_refused_and_off_starts_no_console() {
    let taken = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = taken.local_addr().expect("bound").port().to_string();
    let line = refusal(&[&DEV[..], &["--console-port", &port]].concat());
    assert!(line.contains(&format!("port {port} is taken")) && line.contains("--console-port"), "{line}");
    let lines = Node::start(klamm().args(DEV).args(["--console-port", "off"])).stop_and_read();
    assert!(
        lines.iter().all(|line| !line.contains("console    ") && !line.contains("console is at")),
        "{lines:?}"
    );
}

#[test]
fn a_console_without_logins_is_a_choice_with_a_warning_and_changes_are_another() {
    for (changes, status) in [(false, 403), (true, 200)] {
        let dir = tempfile::tempdir().expect("a directory");
        let port = free_port();
        let settings = [
            &format!("advertised.listeners=PLAINTEXT://localhost:{port}"),
            &format!("log.dirs={}", dir.path().display()),
            &format!("listeners=PLAINTEXT://localhost:{port},CONTROLLER://localhost:0"),
            "klamm.console.listener=http://127.0.0.1:0",
            "klamm.console.allow.anonymous=true",
            &format!("klamm.console.allow.anonymous.changes={changes}"),
        ];
        let overrides = settings.into_iter().flat_map(|setting| ["--override", setting]);
        let mut node = Node::spawn(klamm().args(["serve", "--format"]).args(overrides));
        let warning = node.line_with("the console needs no login");
        let api = Api::new(warning.split(' ').find(|word| word.starts_with("http://")).expect("a URL"), None);
        eventually("the topics are listed", || api.get("/topics").status == 200);
        assert_eq!(api.post("/topics", serde_json::json!({"name": "t"})).status, status);
    }
}

/// All addresses of 127.0.0.0/8 are loopback only on Linux.
#[cfg(target_os = "linux")]
#[test]
fn a_console_without_logins_does_not_lend_its_address() {
    let dev = Dev::with_arguments(&[
        "--override",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "--override",
        "allow.everyone.if.no.acl.found=true",
    ]);
    let acl = [
        "kafka-acls",
        "--add",
        "--deny-principal",
        "User:ANONYMOUS",
        "--deny-host",
        "127.0.0.2",
        "--topic",
        "a",
    ];
    dev.tool(&acl, "");
    let status = |last: u8| dev.anonymous().sent_from([127, 0, 0, last].into()).get("/topics").status;
    eventually("the address is refused", || status(2) == 403);
    assert_eq!(status(1), 200);
}

#[test]
fn a_console_must_not_admit_more_clients_than_the_broker() {
    let line = refusal(&[&DEV[..], &["--override", "klamm.console.listener=http://0.0.0.0:0"]].concat());
    assert!(line.contains("add a listener with SASL"), "{line}");
    let with_certificates = [
        "--secure",
        "--registry-port",
        "off",
        "--override",
        "listener.name.sasl_ssl.ssl.client.auth=required",
    ];
    let line = refusal(&[&DEV[..], &with_certificates, &["--console-port", "0"]].concat());
    assert!(line.contains("listener SASL_SSL requires certificates"), "{line}");
    let dir = tempfile::tempdir().expect("a directory");
    let mut serve = klamm();
    serve.args(["serve", "--override", "klamm.console.listener=http://:0", "--override"]);
    serve.arg(format!("log.dirs={}", dir.path().display()));
    serve.args(["--override", "listeners=PLAINTEXT://localhost:0,CONTROLLER://localhost:0"]);
    let line = refusal_of(serve.env("KLAMM_DEV_NODE", "1"));
    assert!(line.contains("add a listener with SASL"), "{line}");
}
