//! Starts and removes the temporary node of `klamm restore --read-only`.
//!
//! The node is this program, called with [`COMMAND`], a private directory and a port. It reads its settings from standard
//! input, so that credentials are in no file and on no command line. It stops when that input ends, which also happens
//! when this process is killed.

use std::fs::{self, DirBuilder};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufRead, Write};
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use klamm_config::Properties;
use klamm_operations::{Fault, FaultKind, Result};
use serde::Serialize;

use crate::output::{Tone, notify};

/// The first argument of the node. It is not meant for users.
pub const COMMAND: &str = "__read-only-node";
/// The folder that the node creates in the directory.
pub const FOLDER: &str = "node";
/// The file in that folder in which a ready node has its address, a space, and the URL of its registry.
pub const ADDRESSES_FILE: &str = "addresses";

/// Interval at which processes are checked.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(50);
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Reads the settings that the node is sent.
pub fn read_settings(mut input: impl BufRead) -> io::Result<Properties> {
    let mut line = String::new();
    input.read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

#[derive(Serialize)]
pub(super) struct Addresses {
    pub bootstrap_server: String,
    pub registry: String,
}

/// Ends the process when it is dropped, and then removes the directory.
pub(super) struct Node {
    process: Child,
    dir: Directory,
}

impl Node {
    /// Port 0 is any free one.
    pub fn start(parent: Option<&Path>, port: u16, settings: &Properties) -> Result<Node> {
        Node::spawn(Directory::create(parent)?, port, settings).map_err(|error| {
            Fault::new(FaultKind::Unavailable, error).context("cannot start the temporary node")
        })
    }

    fn spawn(dir: Directory, port: u16, settings: &Properties) -> io::Result<Node> {
        let mut command = Command::new(std::env::current_exe()?);
        // In its own process group, it does not get Ctrl-C.
        command.arg(COMMAND).arg(&dir.0).arg(port.to_string()).process_group(0);
        // These are meant for another node. The others stay, because they may have the credentials of the store.
        for (name, _) in std::env::vars_os() {
            let starts = ["KAFKA_", "KLAMM_", "LOG_DIR", "NOTIFY_SOCKET"];
            if starts.iter().any(|start| name.to_string_lossy().starts_with(start)) {
                command.env_remove(name);
            }
        }
        // Its warnings go to standard error, because a log file would be removed before anyone could read it.
        command.env("KLAMM_STOP_AT_INPUT_END", "1").stdin(Stdio::piped()).stdout(io::stderr());
        let mut node = Node { process: command.spawn()?, dir };
        if let Some(input) = &mut node.process.stdin {
            writeln!(input, "{}", serde_json::to_string(settings)?)?;
        }
        Ok(node)
    }

    /// Waits until the node serves clients. An open port would not prove that, because another cluster may have it.
    pub async fn ready(&mut self) -> Result<Addresses> {
        let file = self.dir.0.join(FOLDER).join(ADDRESSES_FILE);
        let began = Instant::now();
        while began.elapsed() < START_TIMEOUT {
            self.check()?;
            if let Some((broker, registry)) = fs::read_to_string(&file).unwrap_or_default().split_once(' ') {
                return Ok(Addresses { bootstrap_server: broker.to_owned(), registry: registry.to_owned() });
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        Err(Fault::new(FaultKind::Unavailable, "the temporary node has not become ready"))
    }

    /// Waits until the node ends by itself.
    pub async fn failure(&mut self) -> Fault {
        loop {
            if let Err(fault) = self.check() {
                return fault;
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    fn check(&mut self) -> Result<()> {
        let text = match self.process.try_wait() {
            Ok(None) => return Ok(()),
            Ok(Some(status)) => format!("the temporary node has ended ({status})"),
            Err(error) => format!("cannot check the temporary node: {error}"),
        };
        Err(Fault::new(FaultKind::Unavailable, text))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // Its data is not kept, so a clean stop would only take longer.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// A new directory that only its owner can read. It is removed when it is dropped.
struct Directory(PathBuf);

impl Directory {
    fn create(parent: Option<&Path>) -> Result<Directory> {
        let parent = parent.map_or_else(std::env::temp_dir, Path::to_owned);
        let path =
            parent.join(format!("klamm-restore-{:016x}", RandomState::new().hash_one(std::process::id())));
        let refusal = |cause: String| {
            Fault::invalid(format!("cannot create a directory in {}: {cause}", parent.display()))
                .with_remedy("Choose another place with --dir.")
        };
        // The node would take a comma for the end of a log directory, and so write elsewhere.
        if path.to_str().is_none_or(|text| text.contains(',')) {
            return Err(refusal("the path must be UTF-8 without commas".to_owned()));
        }
        DirBuilder::new().mode(0o700).create(&path).map_err(|error| refusal(error.to_string()))?;
        Ok(Directory(path))
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(&self.0)
            && error.kind() != io::ErrorKind::NotFound
        {
            notify(Tone::Warning, "warning", &format!("cannot remove {}: {error}", self.0.display()));
        }
    }
}
