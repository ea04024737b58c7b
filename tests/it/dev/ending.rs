//! However a test ends, no node and no temporary data remain. That includes paused nodes.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;
use tempfile::TempDir;

use super::harness::{TestCluster, signal};
use crate::process::{eventually, klamm, refusal, refusal_of};

/// Starts two nodes from a shell that stays their parent, in a new process group.
fn below_shell() -> TestCluster {
    let mut shell = Command::new("sh");
    shell.args(["-c", r#""$0" dev --test --nodes 2 & wait"#, env!("CARGO_BIN_EXE_klamm")]);
    let dev = TestCluster::spawn(shell.process_group(0));
    dev.post("/nodes/2/pause?wait=false");
    dev
}

/// Zombies count as ended, because a container may have no process that collects them.
fn have_ended(dev: &TestCluster) -> bool {
    let has_ended = |process: &Value| {
        let output = Command::new("ps").args(["-o", "stat=", "-p", &process["pid"].to_string()]).output();
        matches!(output.expect("ps runs").stdout.trim_ascii().first(), None | Some(b'Z'))
    };
    has_ended(&dev.description) && dev.description["nodes"].as_array().expect("a list").iter().all(has_ended)
}

fn is_gone(dev: &TestCluster) -> bool {
    have_ended(dev) && !Path::new(dev.field("dir")).exists()
}

#[test]
fn after_sigterm_nothing_is_left_when_the_program_ends() {
    let mut dev = TestCluster::start(&["--tiered"]);
    dev.post("/nodes/1/pause");
    signal("TERM", &dev.process.id().to_string());
    assert!(dev.process.wait().expect("a child").success());
    assert!(is_gone(&dev));
}

#[test]
fn nothing_outlives_a_killed_parent() {
    let dev = below_shell();
    signal("KILL", &dev.process.id().to_string());
    eventually("nothing is left", || is_gone(&dev));
}

#[test]
fn nothing_outlives_a_killed_process_group() {
    let dev = below_shell();
    signal("KILL", &format!("-{}", dev.process.id()));
    eventually("nothing is left", || is_gone(&dev));
}

#[test]
fn a_given_directory_outlives_the_killed_program() {
    let dir = TempDir::new().expect("a folder");
    let path = dir.path().to_str().expect("text");
    let mut dev = TestCluster::start(&["--dir", path]);
    dev.post("/topics/orders");
    dev.post("/nodes/1/pause");
    dev.process.kill().expect("a child");
    eventually("the node has ended", || have_ended(&dev));
    assert!(dir.path().join(".kafka_cleanshutdown").exists());
    assert!(refusal(&["dev-cleaner", path]).contains("not a temporary directory"));
    assert_eq!(TestCluster::start(&["--dir", path]).get("/topics/orders/partitions/0")["leader"], 1);
}

#[test]
fn a_signal_during_the_first_start_leaves_all_controllers_formatted() {
    let dir = TempDir::new().expect("a folder");
    let mut command = klamm();
    command.args(["dev", "--nodes", "3", "--port", "0", "--dir"]).arg(dir.path());
    let mut process = command.stdout(Stdio::null()).spawn().expect("the program runs");
    eventually("the directory is locked", || dir.path().join(".lock").exists());
    signal("TERM", &process.id().to_string());
    assert!(process.wait().expect("a child").code().is_some());
    assert!(dir.path().join("3/meta.properties").exists());
}

#[test]
fn the_program_ends_if_no_process_can_read_its_addresses() {
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    assert!(refusal_of(klamm().args(["dev", "--test"]).stdout(writer)).contains("standard output"));
}
