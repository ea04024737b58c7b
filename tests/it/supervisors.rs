//! What systemd and scripts learn about a node.

use std::fs;
use std::os::unix::net::UnixDatagram;
use std::process::Command;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::cluster::kill;
use crate::harness::Shell;
use crate::metrics::{get, observed};
use crate::process::{Node, PATIENCE};

#[track_caller]
fn wait_for(expected: &str, read: impl Fn() -> String) {
    let end = Instant::now() + PATIENCE;
    while !read().contains(expected) {
        assert!(Instant::now() < end, "{}", read());
        std::thread::sleep(Duration::from_millis(20));
    }
}

#[test]
fn a_node_reports_its_start_and_its_stop() {
    let dir = TempDir::new().unwrap();
    let (socket, file) = (dir.path().join("notify"), dir.path().join("status"));
    let systemd = UnixDatagram::bind(&socket).unwrap();
    systemd.set_read_timeout(Some(PATIENCE)).unwrap();
    let next = || {
        let mut buffer = [0; 100];
        let length = systemd.recv(&mut buffer).unwrap();
        String::from_utf8_lossy(&buffer[..length]).into_owned()
    };
    let mut command = crate::variables::container(&dir.path().join("data"));
    let node = Node::serve(command.env("NOTIFY_SOCKET", &socket).env("KLAMM_STATUS_FILE", &file));
    assert_eq!(next(), "READY=1");
    wait_for("ready: yes\nstop: disruptive", || fs::read_to_string(&file).unwrap_or_default());
    node.signal("TERM");
    assert_eq!(next(), "STOPPING=1");
    assert!(node.wait().0.success() && !file.exists());
}

#[test]
fn a_node_says_whether_the_others_can_do_without_it() {
    let dir = TempDir::new().unwrap();
    let (_node, servers, ports) = observed(dir.path());
    let status = || get(ports[0], "/status").1;
    wait_for("ready: yes\nstop: safe\nmetadata: present", status);
    let shell = Shell::new();
    shell.ok(&format!("topic create single --partitions 3 --replication-factor 1 -b {servers}"));
    wait_for("stop: disruptive (single-", status);
    kill(dir.path(), 3);
    wait_for("stop: later (the quorum needs controller 3", status);
}

#[test]
fn the_unit_waits_for_the_file_systems_of_the_configuration() {
    let dir = TempDir::new().unwrap();
    let file = dir.path().join("server.properties");
    fs::write(
        &file,
        "#log.dirs=/old\r\n log.dirs = /a b, \\\r\n  /c%d,\r\nmetadata.log.dir:/m\r\nlog.dirs.x=/n",
    )
    .unwrap();
    let mut generator = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/debian/mounts"));
    assert!(generator.arg(dir.path()).env("KLAMM_CONFIGURATION", &file).status().unwrap().success());
    assert_eq!(
        fs::read_to_string(dir.path().join("klamm.service.d/mounts.conf")).unwrap(),
        "[Unit]\nRequiresMountsFor=\"/a b\"\nRequiresMountsFor=\"/c%%d\"\nRequiresMountsFor=\"/m\"\n"
    );
}
