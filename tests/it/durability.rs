//! `klamm prepare-for-kafka` after a crash. `interop/storage/power` has real power failures, and Kafka.

use std::fs::{self, File};
use std::io::Write;
use std::process::Stdio;

use tempfile::TempDir;

use crate::process::{Node, klamm, refusal, run};

/// Produces one record and waits for its acknowledgement.
fn produce(node: &Node, value: &str) {
    let server = format!("localhost:{}", node.port);
    let mut command = klamm();
    command.args(["kafka-console-producer", "--topic", "t", "--bootstrap-server", &server]);
    let mut producer = command.stdin(Stdio::piped()).spawn().expect("the program runs");
    writeln!(producer.stdin.take().expect("a pipe"), "{value}").expect("it reads");
    assert!(producer.wait().expect("it ends").success());
}

#[test]
fn records_of_the_write_ahead_log_are_written_to_their_segments() {
    let dir = TempDir::new().expect("a folder");
    let data = dir.path().to_str().expect("a name of characters");
    let node = Node::start(klamm().args([
        "dev",
        "--port",
        "0",
        "--dir",
        data,
        "--override",
        "klamm.durability=commit",
    ]));
    let segment = dir.path().join("t-0/00000000000000000000.log");
    produce(&node, "synced with its segment");
    let synced = fs::metadata(&segment).expect("a segment").len();
    produce(&node, "synced in the write-ahead log");
    let whole = fs::read(&segment).expect("a segment");

    let log_dirs = format!("log.dirs={data}");
    let prepare = ["prepare-for-kafka", "--override", &log_dirs];
    let line = refusal(&prepare);
    assert!(line.contains(data) && line.ends_with("stop the node first\n"), "{line}");
    node.signal("KILL");
    node.wait();
    // What a power failure may leave.
    File::options().write(true).open(&segment).and_then(|file| file.set_len(synced)).expect("a segment");

    let never_synced = dir.path().join("new-0/partition.metadata");
    fs::create_dir(dir.path().join("new-0")).and_then(|()| fs::write(&never_synced, "")).expect("a file");

    let restored =
        format!("restored {} bytes of 1 segment from the write-ahead log", whole.len() as u64 - synced);
    for outcome in [restored.as_str(), "it has no write-ahead log"] {
        let output = run(&prepare);
        assert_eq!(
            String::from_utf8_lossy(&output.stdout),
            format!("{data} is ready for Kafka: {outcome}\n")
        );
        assert!(output.status.success() && !dir.path().join("klamm-wal").exists() && !never_synced.exists());
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        assert_eq!(fs::read(&segment).expect("a segment"), whole);
    }
}

#[test]
fn a_directory_that_does_not_exist_is_not_created() {
    let dir = TempDir::new().expect("a folder");
    let missing = dir.path().join("missing");
    let line = refusal(&["prepare-for-kafka", "--override", &format!("log.dirs={}", missing.display())]);
    assert!(line.contains("not a formatted log directory") && !missing.exists(), "{line}");
}
