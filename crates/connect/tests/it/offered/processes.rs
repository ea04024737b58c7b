//! Starts a broker and workers.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::NamedTempFile;

const PROGRAM: &str = env!("CARGO_BIN_EXE_klamm-connect");
/// Maximum time for a start.
const PATIENCE: Duration = Duration::from_secs(60);

/// The program with an empty environment and without standard input.
pub fn klamm_connect() -> Command {
    let mut command = Command::new(PROGRAM);
    command.env_clear().stdin(Stdio::null());
    command
}

/// Dropping it kills the process.
pub struct Process {
    child: Child,
    lines: Receiver<String>,
}

impl Process {
    fn spawn(command: &mut Command) -> Process {
        let mut child = command.stdout(Stdio::piped()).spawn().expect("the program runs");
        let output = BufReader::new(child.stdout.take().expect("piped"));
        let (sender, lines) = channel();
        // Reads on after the receiver is dropped, so that the program never blocks on a full pipe.
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).for_each(|line| drop(sender.send(line)))
        });
        Process { child, lines }
    }

    /// The rest of the next line that contains `text`, beginning with that text.
    fn line_from(&self, text: &str) -> String {
        let end = Instant::now() + PATIENCE;
        while let Ok(line) = self.lines.recv_timeout(end.saturating_duration_since(Instant::now())) {
            if let Some(start) = line.find(text) {
                return line[start..].to_owned();
            }
            println!("{line}");
        }
        panic!("no line with {text:?}")
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Like [`klamm_connect`], for the broker's program.
pub fn klamm() -> Command {
    let program = Path::new(PROGRAM).with_file_name("klamm");
    assert!(
        program.exists(),
        "this test needs a broker: run `cargo build` first, or `cargo test --workspace`"
    );
    let mut command = Command::new(program);
    command.env_clear().stdin(Stdio::null());
    command
}

/// A broker and its address. Another process removes its directory when it is killed.
pub fn broker() -> (Process, String) {
    let process = Process::spawn(klamm().args(["dev", "--test"]));
    let description: Value = serde_json::from_str(&process.line_from("{")).expect("JSON");
    (process, description["bootstrap_servers"].as_str().expect("an address").to_owned())
}

/// A worker, and the URL without a path that it logs after `announcement`.
pub fn worker(command: &str, properties: &str, announcement: &str) -> (Process, String) {
    let file = NamedTempFile::new().expect("a file");
    std::fs::write(&file, properties).expect("the properties are written");
    let process = Process::spawn(klamm_connect().arg(command).arg(file.path()));
    let line = process.line_from(announcement);
    let address = line.split('/').nth(2).and_then(|rest| rest.split(' ').next()).expect("a URL");
    (process, format!("http://{address}"))
}
