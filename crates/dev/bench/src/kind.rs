//! The servers that can be measured, and the commands that start their nodes.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::certificate::Certificate;
use crate::floor;
use crate::kafka;

const CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";
/// Kafka keeps deleted topics for a minute by default, and Linux would write them to the disk during the turns of others.
/// Its cleaner looks for work only every 15 s.
const SHORT_DELAYS: [&str; 3] =
    ["log.segment.delete.delay.ms=100", "log.initial.task.delay.ms=100", "log.cleaner.backoff.ms=100"];
/// Name of the log directory in a node's directory.
pub const DATA: &str = "data";
pub const SECOND_DATA: &str = "data-2";
/// Names of Valgrind's files in a node's directory.
pub const PROFILE: &str = "profile";
pub const SYSTEM_CALLS: &str = "system-calls";
/// Name of the file with the samples of locks.
pub const LOCK_PROFILE: &str = "locks";
/// Distance from the port of a node to that behind its relay.
pub const BROKERS_PORT: u16 = 2;
/// Maximum number of controllers.
const VOTERS: usize = 3;

#[derive(Clone)]
pub enum Kind {
    Floor,
    /// Path of an earlier binary of Klamm.
    Before(PathBuf),
    /// Path of the binary.
    Klamm(PathBuf),
    /// Path of a binary whose node gets two log directories.
    TwoDirectories(PathBuf),
    /// A binary that runs under Valgrind, with or without an audit log of all topics.
    Counted {
        binary: PathBuf,
        is_audited: bool,
    },
    /// A binary that plans for `cores` and samples its locks. `settings` are further lines of its `server.properties`.
    Profiled {
        binary: PathBuf,
        cores: usize,
        settings: &'static str,
    },
    /// The directory with the jars of the broker.
    Kafka(PathBuf),
}

/// A node and its place in the cluster.
pub struct Place<'a> {
    /// Ports of all nodes. The first [`VOTERS`] nodes are also controllers, each on its next port.
    pub ports: &'a [u16],
    /// Index of the node.
    pub index: usize,
    /// The node's own directory.
    pub dir: &'a Path,
    /// If there is a certificate, the listener for clients uses TLS.
    pub certificate: Option<&'a Certificate>,
    /// The port at which other brokers reach the node, if they are distant.
    pub relay: Option<u16>,
}

impl Kind {
    pub fn name(&self) -> &'static str {
        match self {
            Kind::Floor => "floor",
            Kind::Before(_) => "before",
            Kind::Klamm(_) | Kind::Counted { .. } | Kind::Profiled { .. } => "klamm",
            Kind::TwoDirectories(_) => "two-dirs",
            Kind::Kafka(_) => "kafka",
        }
    }

    /// Prepares the directory of a new node.
    pub fn prepare(&self, place: &Place<'_>) -> io::Result<()> {
        let file = place.file();
        let mut format = match self {
            Kind::Before(_) | Kind::Klamm(_) if !place.needs_file() => return Ok(()),
            Kind::Before(binary) | Kind::Klamm(binary) | Kind::Profiled { binary, .. } => {
                let mut format = Command::new(binary);
                format.arg("kafka-storage");
                format
            }
            Kind::Kafka(jars) => kafka::tool(jars, place.dir, "kafka.tools.StorageTool"),
            _ => return Ok(()),
        };
        let mut properties = place.properties();
        if let Kind::Profiled { cores, settings, .. } = self {
            // Some numbers of threads depend on the memory too.
            let memory = (*cores).max(2) << 30;
            let settings = settings.replace("{dir}", &place.dir.to_string_lossy());
            properties += &format!(
                "klamm.processors={cores}\nklamm.memory.max.bytes={memory}\nlog.retention.check.interval.ms=1000\n{settings}\n"
            );
        }
        fs::write(&file, properties)?;
        let formatted =
            format.args(["format", "-t", CLUSTER_ID, "-c"]).arg(file).stdin(Stdio::null()).output()?;
        match formatted.status.success() {
            true => Ok(()),
            false => Err(io::Error::other(String::from_utf8_lossy(&formatted.stderr).into_owned())),
        }
    }

    /// The command that serves a prepared directory.
    pub fn command(&self, place: &Place<'_>) -> io::Result<Command> {
        let port = place.ports[place.index].to_string();
        Ok(match self {
            Kind::Floor => {
                let mut command = Command::new(std::env::current_exe()?);
                command.args([floor::COMMAND, &port]).arg(place.dir);
                command
            }
            Kind::Before(binary) | Kind::Klamm(binary) => {
                let mut command = Command::new(binary);
                match place.needs_file() {
                    true => command.arg("serve").arg(place.file()),
                    false => {
                        command.args(["dev", "--port", &port, "--dir"]).arg(place.dir.join(DATA));
                        command.args(SHORT_DELAYS.iter().flat_map(|setting| ["--override", setting]))
                    }
                };
                command
            }
            Kind::TwoDirectories(binary) => {
                let dirs = [DATA, SECOND_DATA].map(|name| place.dir.join(name).display().to_string());
                let mut command = Kind::Klamm(binary.clone()).command(place)?;
                command.args(["--override", &format!("log.dirs={}", dirs.join(","))]);
                command
            }
            Kind::Counted { binary, is_audited } => {
                let mut command = Kind::Klamm(binary.clone()).command(place)?;
                if *is_audited {
                    let log = format!("klamm.audit.log={}", place.dir.join("audit.log").display());
                    command.args(["--override", &log, "--override", "klamm.audit.topics=*"]);
                }
                under_valgrind(&command, place.dir)
            }
            Kind::Profiled { binary, .. } => {
                let mut command = Command::new(binary);
                command
                    .arg("serve")
                    .arg(place.file())
                    .env("KLAMM_LOCK_PROFILE", place.dir.join(LOCK_PROFILE));
                command
            }
            Kind::Kafka(jars) => kafka::command(jars, place.dir, &place.file()),
        })
    }
}

/// The command that runs `program` under Valgrind, with its output in `dir`.
fn under_valgrind(program: &Command, dir: &Path) -> Command {
    let mut valgrind = Command::new("valgrind");
    valgrind.args(["--tool=callgrind", "--compress-strings=no", "--trace-syscalls=yes", "--fair-sched=yes"]);
    valgrind.arg(format!("--callgrind-out-file={}", dir.join(PROFILE).display()));
    valgrind.arg(format!("--log-file={}", dir.join(SYSTEM_CALLS).display()));
    valgrind.arg(program.get_program()).args(program.get_args());
    valgrind
}

impl Place<'_> {
    /// Whether Klamm needs other settings than those of `klamm dev`.
    fn needs_file(&self) -> bool {
        self.ports.len() > 1 || self.certificate.is_some()
    }

    fn file(&self) -> PathBuf {
        self.dir.join("server.properties")
    }

    /// All other settings have their defaults.
    fn properties(&self) -> String {
        let port = self.ports[self.index];
        let (roles, mut listeners) = match self.index {
            ..VOTERS => ("broker,controller", format!(",CONTROLLER://127.0.0.1:{}", port + 1)),
            _ => ("broker", String::new()),
        };
        let voters =
            self.ports.iter().zip(1..=VOTERS).map(|(port, id)| format!("{id}@127.0.0.1:{}", port + 1));
        let voters = voters.collect::<Vec<_>>().join(",");
        let (protocol, further) = match (self.certificate, self.relay) {
            (Some(certificate), _) => ("SSL", certificate.properties()),
            (None, Some(relay)) => {
                listeners += &format!(",BROKERS://127.0.0.1:{}", port + BROKERS_PORT);
                let lines = format!(
                    "advertised.listeners=PLAINTEXT://127.0.0.1:{port},BROKERS://127.0.0.1:{relay}\n\
                     inter.broker.listener.name=BROKERS\n\
                     listener.security.protocol.map=PLAINTEXT:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT\n"
                );
                ("PLAINTEXT", lines)
            }
            (None, None) => ("PLAINTEXT", String::new()),
        };
        format!(
            "process.roles={roles}\nnode.id={}\ncontroller.quorum.voters={voters}\n\
             listeners={protocol}://127.0.0.1:{port}{listeners}\ncontroller.listener.names=CONTROLLER\n\
             offsets.topic.replication.factor=1\n{}\nlog.dirs={}\n{further}",
            self.index + 1,
            SHORT_DELAYS.join("\n"),
            self.dir.join(DATA).display()
        )
    }
}
