//! `klamm install-links`, and the scripts that it creates.

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use tempfile::TempDir;

use crate::process::{Node, eventually, run};

pub fn text(path: &Path) -> &str {
    path.to_str().expect("a name of characters")
}

pub fn installed() -> TempDir {
    let directory = TempDir::new().expect("a folder");
    let output = run(&["install-links", text(directory.path())]);
    assert!(output.status.success(), "{output:?}");
    directory
}

/// Exit code, standard output and standard error of `bin/NAME`.
pub fn script(tree: &Path, name: &str, arguments: &[&str]) -> (Option<i32>, String, String) {
    let mut command = Command::new(tree.join("bin").join(name));
    let output: Output = command.args(arguments).env_remove("LOG_DIR").output().expect("the program runs");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (output.status.code(), text(output.stdout), text(output.stderr))
}

#[test]
fn the_scripts_of_connect_start_the_worker_next_to_the_program() {
    let tree = TempDir::new().expect("a folder");
    let (klamm, worker) = (tree.path().join("klamm"), tree.path().join("klamm-connect"));
    // Another process copies it: a child that is forked meanwhile would keep the file open for writing.
    assert!(Command::new("cp").arg(env!("CARGO_BIN_EXE_klamm")).arg(&klamm).status().unwrap().success());
    let run =
        |arguments: &[&str]| Command::new(&klamm).args(arguments).env("PATH", tree.path()).output().unwrap();
    let missing = run(&["connect-distributed.sh", "a"]);
    assert!(String::from_utf8_lossy(&missing.stderr).contains("cargo build -p klamm-connect"), "{missing:?}");
    std::os::unix::fs::symlink("/bin/echo", worker).unwrap();
    assert_eq!(run(&["connect-standalone.sh", "a", "b"]).stdout, b"standalone a b\n");
    let class = "org.apache.kafka.connect.mirror.MirrorMaker";
    assert_eq!(run(&["kafka-run-class", class, "a"]).stdout, b"mirror-maker a\n");
}

#[test]
fn scripts_have_the_names_of_kafkas() {
    let tree = installed();
    for name in ["kafka-topics.sh", "kafka-topics"] {
        let (code, out, _) = script(tree.path(), name, &["--version"]);
        assert_eq!((code, out.as_str()), (Some(0), "4.4.0\n"), "{name}");
    }
    let class = "org.apache.kafka.tools.TopicCommand";
    let (code, out, _) = script(tree.path(), "kafka-run-class.sh", &["-loggc", class, "--version"]);
    assert_eq!((code, out.as_str()), (Some(0), "4.4.0\n"));
    let (code, out, _) = script(tree.path(), "kafka-run-class.sh", &[]);
    assert!(
        code == Some(1) && out.starts_with("USAGE: ") && out.contains("bin/kafka-run-class.sh ["),
        "{out}"
    );
    let (code, _, err) = script(tree.path(), "kafka-run-class", &["org.apache.kafka.tools.JmxTool"]);
    assert_eq!(
        (code, err.as_str()),
        (
            Some(1),
            "klamm: kafka-jmx reads the metrics of Java processes; klamm serves its metrics over HTTP, at /metrics\n"
        )
    );
    for (name, alternative) in
        [("trogdor.sh", "kafka-producer-perf-test"), ("connect-plugin-path.sh", "klamm-connect plugins")]
    {
        let (code, _, err) = script(tree.path(), name, &[]);
        assert!(code == Some(1) && err.contains(alternative), "{err}");
    }
    for name in [
        "kafka-share-groups.sh",
        "kafka-streams-groups",
        "kafka-console-share-consumer.sh",
        "kafka-client-metrics.sh",
    ] {
        assert_eq!(script(tree.path(), name, &["--version"]).1, "4.4.0\n", "{name}");
    }
    let (code, out, err) = script(tree.path(), "kafka-topics.sh", &["--help"]);
    assert!(
        code == Some(1) && out.is_empty() && err.contains("--bootstrap-server <String: server to"),
        "{err}"
    );
}

#[test]
fn a_server_is_started_as_by_kafkas_script() {
    let tree = installed();
    let data = tree.path().join("data");
    let file = tree.path().join("config/server.properties");
    let properties = fs::read_to_string(&file).expect("laid out");
    let properties = properties.replace("/tmp/kraft-combined-logs", text(&data));
    // Free ports, which no other test uses.
    fs::write(&file, properties.replace(":9092", ":0").replace(":9093", ":0")).expect("a file");
    let voters = "controller.quorum.voters=1@localhost:1";
    let overrides = ["--override", "controller.quorum.bootstrap.servers=", "--override", voters];

    let id = script(tree.path(), "kafka-storage.sh", &["random-uuid"]).1;
    fs::write(&file, format!("{}{voters}\n", fs::read_to_string(&file).expect("there"))).expect("a file");
    let (code, _, err) =
        script(tree.path(), "kafka-storage.sh", &["format", "-t", id.trim_end(), "-c", text(&file)]);
    assert_eq!(code, Some(0), "{err}");
    let mut command = Command::new(tree.path().join("bin/kafka-server-start.sh"));
    let node = Node::serve(command.arg(&file).args(overrides).env_remove("LOG_DIR"));
    assert!(node.connect().api_versions().is_some());
    node.signal("TERM");
    assert_eq!(node.wait().0.code(), Some(143), "as Java");
    assert!(!tree.path().join("logs").exists(), "the log goes to standard output only");

    let start = ["-daemon", text(&file)].into_iter().chain(overrides).collect::<Vec<_>>();
    assert_eq!(script(tree.path(), "kafka-server-start.sh", &start).0, Some(0));
    let daemon = Daemon::of(&file);
    let log = |name: &str| fs::read_to_string(tree.path().join("logs").join(name)).unwrap_or_default();
    eventually("it has started", || log("server.log").contains("Kafka Server started"));
    daemon.signal("HUP");
    daemon.signal("QUIT");
    eventually("it continues after SIGHUP and SIGQUIT", || {
        log("kafkaServer.out").contains("Log directories:")
    });
    assert!(log("kafkaServer.out").contains("Kafka Server started"));
    assert!(!log("server.log").contains("thread dump"), "thread dumps are not part of the log");
    daemon.signal("TERM");
    eventually("it has stopped", || log("server.log").contains("Kafka Server stopped"));
}

/// The process id of a daemon, which is found by its properties file.
struct Daemon(String);

impl Daemon {
    fn of(file: &Path) -> Daemon {
        let pid = || {
            let mut processes = klamm_system::processes().expect("the processes");
            processes.retain(|process| process.words.iter().any(|word| word == text(file)));
            let daemon = processes.iter().find(|process| process.words[0].ends_with("kafka-server-start"));
            daemon.map(|process| process.id.to_string())
        };
        eventually("it runs", || pid().is_some());
        Daemon(pid().expect("it runs"))
    }

    fn signal(&self, name: &str) {
        assert!(Command::new("kill").args(["-s", name, &self.0]).status().expect("kill is there").success());
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = Command::new("kill").args(["-s", "KILL", &self.0]).stderr(Stdio::null()).status();
    }
}

#[test]
fn what_kafkas_script_refuses_is_refused() {
    let tree = installed();
    let start = |arguments: &[&str]| script(tree.path(), "kafka-server-start.sh", arguments);
    let (code, out, _) = start(&[]);
    assert!(
        code == Some(1) && out.ends_with("[-daemon] server.properties [--override property=value]*\n"),
        "{out}"
    );
    let (code, out, err) = start(&["no.properties", "--no-such-flag"]);
    assert_eq!((code, err.as_str()), (Some(1), ""));
    assert!(out.contains("] ERROR Exiting Kafka due to fatal exception: no.properties: "), "{out}");
    let (code, _, err) = start(&["--help"]);
    assert!(code == Some(1) && err.starts_with("USAGE: java [options] kafka.Kafka "), "{err}");
    let (code, out, _) = start(&["x", "--version"]);
    assert_eq!((code, out.as_str()), (Some(0), "4.4.0\n"));
}
