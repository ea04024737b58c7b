//! The flags of `klamm dev`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{OsStringValueParser, TypedValueParser};

use super::fault::UsageFault;
use super::values::{directory, setting};

/// Maximum number of nodes of `klamm dev`: more do not fit on its screen.
const NODES_MAX: u16 = 9;
const DEFAULT_PORT: u16 = 9092;

#[derive(Debug, PartialEq, Eq, Args)]
pub struct DevArguments {
    /// Data directory (default: ~/.local/share/klamm)
    #[arg(long, allow_hyphen_values = true, value_parser = OsStringValueParser::new().try_map(directory))]
    pub dir: Option<PathBuf>,
    /// Port for clients; 0 chooses a free port
    #[arg(long, allow_hyphen_values = true, default_value_t = DEFAULT_PORT, value_parser = port)]
    #[arg(default_value_if("test", "true", "0"))]
    pub port: u16,
    /// Port of the web console (default: 8080, or a free port if that is taken,
    /// or with --port 0 or --test); off starts none. Further nodes use free ports
    #[arg(long = "console-port", value_name = "PORT", allow_hyphen_values = true, verbatim_doc_comment)]
    #[arg(value_parser = |text: &str| service_port("--console-port", text))]
    pub console: Option<ServicePort>,
    /// Port of the Schema Registry (default: 8081, or a free port if that is taken,
    /// or with --port 0 or --test); off starts none
    #[arg(long = "registry-port", value_name = "PORT", allow_hyphen_values = true, verbatim_doc_comment)]
    #[arg(value_parser = |text: &str| service_port("--registry-port", text))]
    pub registry: Option<ServicePort>,
    /// Port of the REST API for records and queues (default: 8082, or a free port if
    /// that is taken, or with --port 0, --test or several nodes); off starts none
    #[arg(long = "rest-port", value_name = "PORT", allow_hyphen_values = true, verbatim_doc_comment)]
    #[arg(value_parser = |text: &str| service_port("--rest-port", text))]
    pub rest: Option<ServicePort>,
    /// Number of nodes, on consecutive ports; several nodes have their data
    /// in ~/.local/share/klamm-cluster
    #[arg(long, value_name = "N", allow_hyphen_values = true, verbatim_doc_comment)]
    #[arg(default_value_t = 1, value_parser = nodes)]
    pub nodes: u16,
    /// Use TLS, SCRAM and ACLs: create an authority, passwords and files for
    /// clients in the data directory, whose default name then ends in -secure
    #[arg(long, verbatim_doc_comment)]
    pub secure: bool,
    /// Use tiered storage in a directory next to the data directory, whose
    /// default name then ends in -tiered
    #[arg(long, verbatim_doc_comment)]
    pub tiered: bool,
    /// Delete the data when the node stops
    #[arg(long)]
    pub ephemeral: bool,
    /// When the nodes are ready, print only one line of JSON with their addresses and
    /// that of an API that stops, kills, pauses and starts them; logs go to N.log
    #[arg(long, verbatim_doc_comment)]
    pub json: bool,
    /// Stop when the process that has started this one ends; logs go to N.log
    #[arg(long)]
    pub exit_with_parent: bool,
    /// For tests: --json --exit-with-parent, settings that avoid waiting, a free
    /// port for each that is not given, and --ephemeral without a directory
    #[arg(long, verbatim_doc_comment)]
    pub test: bool,
    /// Setting as in server.properties; may be repeated
    #[arg(long = "override", value_name = "NAME=VALUE", allow_hyphen_values = true, value_parser = setting)]
    pub overrides: Vec<(String, String)>,
}

impl DevArguments {
    /// Sets the flags that `--test` stands for.
    pub(super) fn with_implied(mut self) -> DevArguments {
        self.json |= self.test;
        self.exit_with_parent |= self.test;
        self.ephemeral |= self.test && self.dir.is_none();
        self
    }

    /// Whether services without a given port try their usual ones. Tests that start together would compete for these.
    pub fn tries_usual_ports(&self) -> bool {
        self.port != 0 && !self.test
    }

    /// Whether the nodes run as child processes.
    pub fn is_supervised(&self) -> bool {
        self.nodes > 1 || self.json || self.exit_with_parent
    }

    /// Whether files are never synced. The temporary data of a test need not survive a crash of the machine.
    pub fn skips_syncs(&self) -> bool {
        self.test && self.ephemeral
    }
}

impl Default for DevArguments {
    fn default() -> Self {
        DevArguments {
            dir: None,
            port: DEFAULT_PORT,
            console: None,
            registry: None,
            rest: None,
            nodes: 1,
            secure: false,
            tiered: false,
            ephemeral: false,
            json: false,
            exit_with_parent: false,
            test: false,
            overrides: Vec::new(),
        }
    }
}

/// Port of the first node's console, Schema Registry or REST API. Without one, the usual port is used if it is free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServicePort {
    Given(u16),
    Off,
}

fn service_port(option: &'static str, text: &str) -> Result<ServicePort, UsageFault> {
    match text {
        "off" => Ok(ServicePort::Off),
        _ => {
            text.parse().map(ServicePort::Given).map_err(|_| UsageFault::BadServicePort(option, text.into()))
        }
    }
}

fn port(text: &str) -> Result<u16, UsageFault> {
    text.parse().map_err(|_| UsageFault::BadPort(text.into()))
}

fn nodes(text: &str) -> Result<u16, UsageFault> {
    let nodes = text.parse().ok().filter(|nodes| (1..=NODES_MAX).contains(nodes));
    nodes.ok_or_else(|| UsageFault::BadNodes(text.into(), NODES_MAX))
}
