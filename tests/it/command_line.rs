//! Command lines: help, invalid arguments, tools, `klamm dev`.

use std::process::Command;

use tempfile::TempDir;

use crate::process::{Node, klamm, refusal, run};

#[test]
fn help_and_version_are_printed() {
    let helps = [
        (&["--help"][..], "klamm serve [FILE]"),
        (&["help"], "klamm serve [FILE]"),
        (&["dev", "--help"], "--ephemeral"),
        (&["help", "serve"], "CLUSTER_ID=ID"),
        (&["help", "install-links"], "DIR/bin"),
        (&["help", "kafka-topics"], "--partitions"),
        (&["help", "kafka-storage"], "random-uuid"),
        (&["help", "kafka-server-start"], "--override"),
    ];
    for (arguments, text) in helps {
        let output = run(arguments);
        let help = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && help.contains(text), "{arguments:?}: {help}");
    }
    let version = run(&["--version"]);
    assert_eq!(String::from_utf8_lossy(&version.stdout), format!("klamm {}\n", env!("CARGO_PKG_VERSION")));
}

#[test]
fn an_invalid_command_line_prints_one_line() {
    let line = refusal(&["brew"]);
    assert_eq!(line, "klamm: unknown command brew (see klamm --help)\n");
    refusal(&["dev", "--port", "many"]);
    let line = refusal(&["connect-plugin-path.sh"]);
    assert!(line.starts_with("klamm: connect-plugin-path examines plugins written in Java"), "{line}");
}

#[test]
fn tools_run_by_the_names_of_their_links() {
    let dir = TempDir::new().expect("a folder");
    for name in ["kafka-storage", "kafka-storage.sh"] {
        let link = dir.path().join(name);
        std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_klamm"), &link).expect("a link");
        let output = Command::new(&link).arg("random-uuid").output().expect("the program runs");
        let id = String::from_utf8(output.stdout).expect("text");
        assert!(output.status.success() && id.trim_end().len() == 22, "{name}: {id}");
    }
    assert!(run(&["kafka-storage", "random-uuid"]).status.success());
    assert!(!run(&["kafka-mirror-maker"]).status.success());
}

#[test]
fn dev_prints_its_directory_and_serves_clients() {
    let dir = TempDir::new().expect("a folder");
    let mut node = Node::dev(dir.path());
    node.line_with(dir.path().to_str().expect("a name of characters"));
    node.line_with("stop       Ctrl-C");
    assert!(node.connect().api_versions().expect("an answer").len() > 5);
}

#[test]
fn dev_uses_the_data_folder_of_the_user() {
    let home = TempDir::new().expect("a folder");
    let node = Node::start(klamm().args(["dev", "--port", "0"]).env("HOME", home.path()));
    assert!(node.connect().api_versions().is_some());
    assert!(home.path().join(".local/share/klamm/meta.properties").is_file());
    let line = refusal(&["dev", "--port", "0"]);
    assert!(line.contains("--dir DIR"), "neither HOME nor XDG_DATA_HOME: {line}");
}

#[test]
fn ephemeral_data_is_deleted_at_the_stop() {
    let temporary = TempDir::new().expect("a folder");
    let node = Node::start(klamm().args(["dev", "--port=0", "--ephemeral"]).env("TMPDIR", temporary.path()));
    assert!(node.connect().api_versions().is_some());
    let entries = || std::fs::read_dir(temporary.path()).expect("readable").count();
    assert_eq!(entries(), 1);
    node.signal("TERM");
    assert!(node.wait().0.success());
    assert_eq!(entries(), 0);
}

/// Scripts and test frameworks wait for these lines in Kafka's format.
#[test]
fn the_log_has_kafkas_lines_of_a_start() {
    let dir = TempDir::new().expect("a folder");
    let output = Node::dev(dir.path()).stop_and_read();
    let line =
        |text: &str| output.iter().find(|line| line.contains(text)).unwrap_or_else(|| panic!("no {text}"));
    line("Transitioning from RECOVERY to RUNNING");
    line("[KafkaRaftServer nodeId=1] Kafka Server started");
    let stamp = line("Kafka Server started").as_bytes();
    assert!(
        stamp[0] == b'[' && stamp[5] == b'-' && stamp[11] == b' ' && stamp[20] == b',' && stamp[24] == b']'
    );
    assert!(line("Kafka Server started").ends_with("(kafka.server.KafkaRaftServer)"));
}
