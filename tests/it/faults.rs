//! What keeps a node from starting, in one line with the way out.

use std::fs;
use std::net::TcpListener;
use std::path::Path;

use tempfile::TempDir;

use crate::process::{Node, free_port, klamm, refusal, run};

fn text(path: &Path) -> &str {
    path.to_str().expect("a name of characters")
}

/// A properties file for one combined node with these log directories.
fn properties(dir: &TempDir, log_dirs: &str) -> String {
    let (port, controller) = (free_port(), free_port());
    let file = dir.path().join("server.properties");
    let content = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.bootstrap.servers=localhost:{controller}\n\
         listeners=PLAINTEXT://localhost:{port},CONTROLLER://localhost:{controller}\nlog.dirs={log_dirs}\n"
    );
    fs::write(&file, content).expect("a file");
    text(&file).to_owned()
}

fn format(file: &str, cluster_id: &str) {
    let output = run(&["kafka-storage", "format", "--standalone", "-t", cluster_id, "-c", file]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

const CLUSTER: &str = "MkU3OEVBNTcwNTJENDM2Qg";
const OTHER_CLUSTER: &str = "4L6g3nShT-eMCtK--X86sw";

#[test]
fn a_taken_port() {
    let dir = TempDir::new().expect("a folder");
    let other = TcpListener::bind(("127.0.0.1", 0)).expect("a free port");
    let port = other.local_addr().expect("has an address").port();
    let line = refusal(&["dev", "--dir", text(dir.path()), "--port", &port.to_string()]);
    assert!(line.contains(&format!("port {port} is taken")) && line.contains("klamm dev --port "), "{line}");
}

#[test]
fn a_second_start_names_the_running_node_and_another_command() {
    let dir = TempDir::new().expect("a folder");
    let node = Node::dev(dir.path());
    let port = node.port.to_string();
    for second_port in ["0", &port] {
        let line = refusal(&["dev", "--dir", text(dir.path()), "--port", second_port]);
        let running = format!(
            "already running on {} (port {port}). To start another one: klamm dev --port ",
            text(dir.path())
        );
        assert!(line.contains(&running) && line.ends_with(" --ephemeral\n"), "{line}");
    }
    assert!(node.connect().api_versions().is_some(), "the first one continues");
}

#[test]
fn a_folder_in_use() {
    let dir = TempDir::new().expect("a folder");
    let data = dir.path().join("data");
    let file = properties(&dir, text(&data));
    format(&file, CLUSTER);
    let _node = Node::serve(klamm().args(["serve", &file]));
    let line = refusal(&["dev", "--dir", text(&data), "--port", "0"]);
    assert!(line.contains("in use") && line.contains(text(&data)) && line.contains("--dir"), "{line}");
}

#[test]
fn a_folder_without_a_name() {
    for line in [["dev", "--dir="], ["install-links", ""]] {
        assert!(refusal(&line).contains("the name of the directory is empty"), "not the working directory");
    }
}

/// Standard error of `klamm serve` with these lines more in its file.
fn refused(more: &str) -> String {
    let dir = TempDir::new().expect("a folder");
    let file = properties(&dir, text(&dir.path().join("data")));
    let content = fs::read_to_string(&file).expect("a file") + more;
    fs::write(&file, content).expect("a file");
    let output = run(&["serve", &file]);
    assert_eq!(output.status.code(), Some(1));
    let started = run(&["kafka-server-start", &file]);
    let log = String::from_utf8(started.stdout).expect("text");
    let error = String::from_utf8(output.stderr).expect("text");
    for line in error.lines().skip(1) {
        assert!(log.contains(line.trim_end()), "{line} is not in the log: {log}");
    }
    error
}

#[test]
fn one_start_names_all_refused_settings() {
    let settings = [
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:SSL",
        "authorizer.class.name=com.example.Authorizer",
        "config.providers=file",
        "num.partitions=many",
    ];
    let error = refused(&settings.join("\n"));
    assert!(error.contains(": 4 settings are refused:\n"), "{error}");
    for word in
        ["TLS needs a key", "set ssl.keystore.location", "authorizer.class.name", "config.providers", "many"]
    {
        assert!(error.contains(word), "no {word} in {error}");
    }
}

#[test]
fn a_file_for_zookeeper_gets_the_lines_to_replace() {
    let dir = TempDir::new().expect("a folder");
    let file = dir.path().join("server.properties");
    fs::write(&file, "broker.id=3\nzookeeper.connect=z:2181\nzookeeper.ssl.keystore.password=secret\n")
        .expect("a file");
    let error = String::from_utf8(run(&["serve", text(&file)]).stderr).expect("text");
    assert!(error.contains("this file is for ZooKeeper (zookeeper.connect)"), "{error}");
    assert!(error.contains("\n  node.id=3\n") && !error.contains("secret"), "{error}");
}

#[test]
fn a_file_of_an_editor_on_windows() {
    let dir = TempDir::new().expect("a folder");
    let file = properties(&dir, text(&dir.path().join("data")));
    let lines = fs::read_to_string(&file).expect("a file").replace('=', "\t=  ").replace('\n', "  \r\n");
    fs::write(&file, format!("\u{feff}{lines}max.connections.per.ip.overrides = 127.0.0.1:100, \r\n"))
        .expect("a file");
    format(&file, CLUSTER);
    let node = Node::serve(klamm().args(["serve", &file]));
    assert!(node.connect().api_versions().is_some());
}

#[test]
fn an_unformatted_folder() {
    let dir = TempDir::new().expect("a folder");
    let data = dir.path().join("data");
    fs::create_dir(&data).expect("a folder");
    let line = refusal(&["serve", &properties(&dir, text(&data))]);
    assert!(
        line.contains("not formatted") && line.contains("klamm kafka-storage format --standalone"),
        "{line}"
    );
    let left = fs::read_dir(&data).expect("readable").map(|entry| entry.expect("an entry").file_name());
    assert_eq!(left.filter(|name| name != ".lock").count(), 0, "nothing is written into it");
}

#[test]
fn a_folder_that_came_later() {
    let dir = TempDir::new().expect("a folder");
    let (one, two) = (dir.path().join("one"), dir.path().join("two"));
    format(&properties(&dir, text(&one)), CLUSTER);
    let file = properties(&dir, &format!("{},{}", text(&one), text(&two)));
    let line = refusal(&["serve", &file]);
    let command =
        line.split_once("format it too: klamm ").unwrap_or_else(|| panic!("no way out in {line}")).1;
    let words: Vec<_> = command.split_whitespace().collect();
    assert!(command.contains(CLUSTER) && run(&words).status.success(), "{command}");
    let mut node = Node::spawn(crate::process::klamm().args(["serve", &file]));
    node.line_with("Kafka Server started");

    drop(node);
    fs::remove_dir_all(&one).expect("a folder");
    let line = refusal(&["serve", &file]);
    assert!(line.contains("restore it from a backup"), "its metadata must not be created again: {line}");
}

#[test]
fn a_folder_that_is_none() {
    let dir = TempDir::new().expect("a folder");
    let data = dir.path().join("data");
    fs::write(&data, "no folder").expect("a file");
    let line = refusal(&["serve", &properties(&dir, text(&data))]);
    assert!(line.contains(text(&data)), "{line}");
    let line = refusal(&["dev", "--port", "0", "--dir", text(&data)]);
    assert!(line.contains(text(&data)) && line.contains("--dir"), "{line}");
}

#[test]
fn folders_of_two_clusters() {
    let dir = TempDir::new().expect("a folder");
    let (one, two) = (dir.path().join("one"), dir.path().join("two"));
    format(&properties(&dir, text(&one)), CLUSTER);
    format(&properties(&dir, text(&two)), OTHER_CLUSTER);
    let both = format!("{},{}", text(&one), text(&two));
    let line = refusal(&["serve", &properties(&dir, &both)]);
    assert!(line.contains(CLUSTER) && line.contains(OTHER_CLUSTER) && line.contains("log.dirs"), "{line}");
}

#[test]
fn a_folder_of_another_node() {
    let dir = TempDir::new().expect("a folder");
    let data = dir.path().join("data");
    let file = properties(&dir, text(&data));
    format(&file, CLUSTER);
    let line = refusal(&["serve", &file, "--override", "node.id=7"]);
    assert!(line.contains("node.id"), "{line}");
}

#[test]
fn a_file_that_is_not_there_and_a_value_that_does_not_hold() {
    let line = refusal(&["serve", "/no/such/server.properties"]);
    assert!(line.contains("/no/such/server.properties"), "{line}");
    let dir = TempDir::new().expect("a folder");
    let file = properties(&dir, text(&dir.path().join("data")));
    let line = refusal(&["serve", &file, "--override", "num.partitions=many"]);
    assert!(line.contains("num.partitions") && line.contains(&file), "{line}");
    let line = refusal(&["dev", "--port", "0", "--dir", text(dir.path()), "--override", "num.partitions=0"]);
    assert!(line.contains("num.partitions"), "{line}");
}
