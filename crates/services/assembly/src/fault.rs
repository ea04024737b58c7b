//! Why a server does not start, or stops. Each message is one line with the cause; the program adds the remedy, which
//! depends on how the server was started.

use std::fmt;
use std::io;

use klamm_log::LogFault;
use klamm_node::{NodeFault, StartFault};

use klamm_server::listener::BindFault;
use klamm_store::SetupFault;

#[derive(Debug)]
pub enum ServerFault {
    /// A listener cannot be opened. Nothing in the data directories was touched.
    Listener {
        name: String,
        fault: BindFault,
    },
    /// A setting of TLS, SASL or the audit log cannot be honoured. The text names the setting, the cause and the remedy.
    Security(String),
    /// The settings or credentials of tiered storage cannot be used.
    Store(SetupFault),
    Start(StartFault),
    /// The system gave no thread, descriptor or timer.
    System {
        what: &'static str,
        source: io::Error,
    },
    /// The node failed while it ran. There is no clean-shutdown marker.
    Node(NodeFault),
    /// The node stopped and could not leave everything clean.
    Stop(NodeFault),
}

impl ServerFault {
    /// The remedy if a disk or the metadata has failed, which is the same for each way to start a server.
    pub fn disk_remedy(&self) -> Option<String> {
        let remedy = match self {
            ServerFault::Node(fault) | ServerFault::Stop(fault) => fault.remedy(),
            ServerFault::Start(StartFault::Stopped { fault, .. }) => fault.remedy()?,
            ServerFault::Start(StartFault::Unreadable { fault: fault @ LogFault::Disk(disk), .. })
                if !matches!(
                    disk.source.kind(),
                    io::ErrorKind::PermissionDenied | io::ErrorKind::NotADirectory
                ) =>
            {
                fault.remedy()
            }
            ServerFault::Start(StartFault::Unreadable {
                fault: fault @ (LogFault::Malformed { .. } | LogFault::DamagedTopicId { .. }),
                ..
            }) => fault.remedy(),
            _ => return None,
        };
        Some(format!("{remedy}, then restart"))
    }
}

impl fmt::Display for ServerFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ServerFault::Listener { name, fault } => write!(f, "listener {name}: {fault}"),
            ServerFault::Security(line) => f.write_str(line),
            ServerFault::Store(fault) => write!(f, "tiered storage: {fault}"),
            ServerFault::Start(fault) => write!(f, "{fault}"),
            ServerFault::System { what, source } => write!(f, "operating system error ({what}): {source}"),
            ServerFault::Node(fault) => write!(f, "cannot continue: {fault}"),
            ServerFault::Stop(fault) => write!(f, "the node has not stopped cleanly: {fault}"),
        }
    }
}

impl std::error::Error for ServerFault {}

impl From<StartFault> for ServerFault {
    fn from(fault: StartFault) -> Self {
        ServerFault::Start(fault)
    }
}
