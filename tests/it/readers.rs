//! Tools with a reader that closes the pipe early (`kafka-topics --list | grep -q NAME` under `set -o pipefail`) or pauses.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Write};
use std::process::{Output, Stdio};
use std::time::Duration;

use klamm_testing::timing::with_growing_limit;
use tempfile::TempDir;

use crate::process::{Node, klamm, run};

/// The exit code if standard output and error are closed pipes.
fn unread(arguments: &[&str]) -> Option<i32> {
    let closed = || std::io::pipe().expect("a pipe").1;
    let status = klamm().args(arguments).stdout(closed()).stderr(closed()).status();
    status.expect("the program runs").code()
}

#[test]
fn exit_codes_of_help_and_version_do_not_depend_on_a_reader() {
    for tool in klamm_tools::names().chain(["kafka-server-start", "kafka-run-class", "no-such-tool"]) {
        for arguments in [&[tool][..], &[tool, "--help"], &[tool, "--version"], &[tool, "x", "--version"]] {
            // This one would stop other nodes.
            if tool == "kafka-server-stop" {
                continue;
            }
            assert_eq!(unread(arguments), run(arguments).status.code(), "{arguments:?}");
        }
    }
    for arguments in [&["--help"][..], &["--version"], &["help", "serve"], &["brew"], &["dev", "--port", "x"]]
    {
        assert_eq!(unread(arguments), run(arguments).status.code(), "{arguments:?}");
    }
}

#[test]
fn tools_do_their_work_without_a_reader() {
    let dir = TempDir::new().expect("a folder");
    let node = Node::dev(dir.path());
    let server = format!("127.0.0.1:{}", node.port);
    let with_server = |arguments: &[&'static str]| -> Vec<String> {
        let words = arguments.iter().map(|word| (*word).to_owned());
        words.chain(["--bootstrap-server".to_owned(), server.clone()]).collect()
    };
    let ends = |arguments: &[&'static str]| {
        let words = with_server(arguments);
        unread(&words.iter().map(String::as_str).collect::<Vec<_>>())
    };
    assert_eq!(ends(&["kafka-topics", "--create", "--topic", "kept", "--partitions", "30"]), Some(0));
    assert_eq!(ends(&["kafka-topics", "--create", "--topic", "kept"]), Some(1), "it is there");
    let listed = klamm().args(with_server(&["kafka-topics", "--list"])).output().expect("the program runs");
    assert_eq!(String::from_utf8_lossy(&listed.stdout), "kept\n");
    for arguments in [
        &["kafka-topics", "--list"][..],
        &["kafka-topics", "--describe"],
        &["kafka-broker-api-versions"],
        &["kafka-cluster", "cluster-id"],
        &["kafka-configs", "--describe", "--entity-type", "topics", "--all"],
        &["kafka-consumer-groups", "--list"],
        &["kafka-get-offsets"],
        &["kafka-log-dirs", "--describe"],
    ] {
        assert_eq!(ends(arguments), Some(0), "{arguments:?}");
    }
}

#[test]
fn a_consumer_ends_when_its_reader_closes_the_pipe() {
    let dir = TempDir::new().expect("a folder");
    let node = Node::dev(dir.path());
    let server = format!("127.0.0.1:{}", node.port);
    let mut producer = klamm();
    producer.args(["kafka-console-producer", "--bootstrap-server", &server, "--topic", "t"]);
    let mut producer = producer.stdin(Stdio::piped()).spawn().expect("the program runs");
    producer.stdin.take().expect("piped").write_all(b"a\nb\n").expect("the producer reads");
    assert!(producer.wait().expect("our child").success());
    let words = ["kafka-console-consumer", "--bootstrap-server", &server, "--topic", "t", "--from-beginning"];
    let closed = std::io::pipe().expect("a pipe").1;
    let Output { status, stderr, .. } =
        klamm().args(words).stdout(closed).stderr(Stdio::piped()).output().expect("the program runs");
    let text = String::from_utf8_lossy(&stderr).into_owned();
    assert!(
        status.success() && text.contains("Unable to write to standard out, closing consumer."),
        "{text}"
    );
}

/// The consumer sends heartbeats while its output is blocked, so that the group neither removes it nor delivers records
/// twice.
#[test]
fn a_consumer_stays_in_its_group_while_its_reader_pauses() {
    with_growing_limit(Duration::from_millis(1500), |limit| {
        const LINES: usize = 50_000;
        let dir = TempDir::new().expect("a folder");
        let mut command = klamm();
        command.args(["dev", "--port", "0", "--override", "group.min.session.timeout.ms=500", "--dir"]);
        let node = Node::start(command.arg(dir.path()));
        let server = format!("127.0.0.1:{}", node.port);
        let mut producer = klamm();
        producer.args(["kafka-console-producer", "--bootstrap-server", &server, "--topic", "t"]);
        let mut producer = producer.stdin(Stdio::piped()).spawn().expect("the program runs");
        // More than the pipe and the consumer's buffers hold.
        let lines: String = (0..LINES).map(|number| format!("line number {number:08}\n")).collect();
        producer.stdin.take().expect("piped").write_all(lines.as_bytes()).expect("the producer reads");
        assert!(producer.wait().expect("our child").success());
        let mut consumer = klamm();
        consumer.args([
            "kafka-console-consumer",
            "--bootstrap-server",
            &server,
            "--topic",
            "t",
            "--group",
            "g",
        ]);
        consumer.args(["--from-beginning", "--max-messages", &LINES.to_string()]);
        for property in [&format!("session.timeout.ms={}", limit.as_millis()), "heartbeat.interval.ms=300"] {
            consumer.args(["--command-property", property]);
        }
        let mut consumer = consumer.stdout(Stdio::piped()).spawn().expect("the program runs");
        let mut output = BufReader::new(consumer.stdout.take().expect("piped")).lines();
        let mut read = vec![output.next().expect("a line").expect("text")];
        // Two session timeouts.
        std::thread::sleep(2 * limit);
        let members =
            run(&["kafka-consumer-groups", "--bootstrap-server", &server, "--describe", "--group", "g"]);
        let members = String::from_utf8_lossy(&members.stdout).into_owned();
        assert!(members.contains("console-consumer-"), "the group has no member: {members}");
        read.extend(output.map(|line| line.expect("text")));
        assert!(consumer.wait().expect("our child").success());
        assert_eq!(read.len(), LINES);
        assert_eq!(read.iter().collect::<BTreeSet<_>>().len(), LINES, "each record once");
    });
}

#[test]
fn lost_output_is_a_failure() {
    let full = std::fs::File::options().write(true).open("/dev/full").expect("every Linux has it");
    let output = klamm().args(["kafka-storage", "random-uuid"]).stdout(full).stderr(Stdio::piped()).output();
    let Output { status, stderr, .. } = output.expect("the program runs");
    let text = String::from_utf8_lossy(&stderr).into_owned();
    assert!(
        status.code() == Some(1) && text.starts_with("klamm: cannot write to standard output: No space left"),
        "{text}"
    );
}
