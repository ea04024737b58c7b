//! `klamm dev --nodes N`: a cluster on localhost. Each node is a process of its own; the first three are also controllers, or
//! only node 1 when there are two.
//!
//! | In the directory | Content |
//! |---|---|
//! | `2` | the data of node 2 |
//! | `2.properties` | its settings, written at each start |
//! | `2.log` | its log since the start |
//! | `remote` | the store of `--tiered` |
//! | `.lock` | locked while the cluster runs |
//!
//! A node stops when its standard input ends. The nodes run in other process groups, so that Ctrl-C reaches only this
//! process, which then closes all inputs; that also happens when this process is killed. A node that ends by itself does
//! not stop the others.

use std::fs::{self, File};
use std::io::Write;
use std::net::TcpStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::Receiver;
use std::time::Duration;

use klamm_assembly::{
    ConsoleSettings, Disk, DiskLock, INPUT_END_VARIABLE, Properties, RealDisk, RegistrySettings,
    RestSettings, ServerFault, Settings, StartFault, dev_properties, forward_signals,
};
use klamm_server::listener::{Bound, bind};
use klamm_tool_base::command_line::print_stream::print_error;
use klamm_tools::commands::storage::directories::cluster_id;

use crate::arguments::DevArguments;
use crate::banner::ClusterBanner;
use crate::dev;
use crate::dev::console;
use crate::dev::files::{at, properties_text, write_private};
use crate::dev::quorum::{Kind, Quorum, properties_file};
use crate::dev::registry;
use crate::dev::secure::Secure;
use crate::dev::tiered::Tiered;
use crate::dev::{ServicePorts, rest};
use crate::fault::{CommandFault, StartedAs};
use crate::names::SERVER_START;

/// Interval at which the nodes are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// Maximum number of replicas of topics. With three, records and groups survive the loss of any one node.
const REPLICAS: u16 = 3;
/// Exit code of [`SERVER_START`] after a clean stop, as with Java.
const STOPPED: i32 = 143;

/// Ports of a node for clients, and of its services.
type Ports = (u16, ServicePorts);

/// A running node.
struct Node {
    id: u16,
    port: u16,
    settings: Settings,
    process: Child,
    log: PathBuf,
    has_ended: bool,
}

/// Runs the cluster until a signal stops it.
pub fn run(
    arguments: &DevArguments,
    dir: &Path,
    secure: Option<&Secure>,
    tiered: Option<&Tiered>,
) -> Result<(), CommandFault> {
    let signals = forward_signals().map_err(CommandFault::System)?;
    let _lock = lock(arguments, dir)?;
    let mut nodes = Vec::new();
    let done = start(arguments, dir, secure, tiered, &mut nodes)
        .and_then(|_reserved| supervise(arguments, dir, secure, tiered, &mut nodes, &signals));
    let stopped = stop(&mut nodes, &signals);
    done.and(stopped)
}

/// Locks the directory against another cluster, until the result is dropped.
fn lock(arguments: &DevArguments, dir: &Path) -> Result<Box<dyn DiskLock>, CommandFault> {
    let path = dir.join(".lock");
    let lock = fs::create_dir_all(dir).and_then(|()| RealDisk.lock(&path));
    match lock.map_err(at(&path))? {
        Some(lock) => Ok(lock),
        None => {
            if let Some(port) = port_of_first(dir) {
                return Err(CommandFault::DevRunning { dir: dir.to_owned(), port });
            }
            let fault = StartFault::Locked { dir: dir.to_owned() };
            Err(refused(arguments, dir, ServerFault::Start(fault)))
        }
    }
}

/// Port of node 1, as its settings have it.
fn port_of_first(dir: &Path) -> Option<u16> {
    let properties = klamm_assembly::parse_properties(&fs::read(properties_file(dir, 1)).ok()?).ok()?;
    let (_, port) = properties.get("advertised.listeners")?.rsplit_once(':')?;
    port.parse().ok()
}

/// The fault with the advice that `klamm dev` gives.
fn refused(arguments: &DevArguments, dir: &Path, fault: ServerFault) -> CommandFault {
    match Settings::dev(dir, arguments.port, 0, &arguments.overrides) {
        Ok(settings) => CommandFault::Server {
            fault: Box::new(fault),
            started_as: StartedAs::Dev,
            settings: Box::new(settings),
        },
        Err(fault) => CommandFault::DevSetting { fault: Box::new(fault) },
    }
}

/// Formats the directories that are new, and starts all nodes. Returns the sockets that reserve their ports.
fn start(
    arguments: &DevArguments,
    dir: &Path,
    secure: Option<&Secure>,
    tiered: Option<&Tiered>,
    nodes: &mut Vec<Node>,
) -> Result<Vec<Bound>, CommandFault> {
    let mut quorum = Quorum::of_directory(dir, arguments.nodes);
    quorum.check_files(dir)?;
    let mut reserved = quorum.reserve_ports()?;
    let (ports, for_clients) = free_ports(arguments, dir)?;
    reserved.extend(for_clients);
    let mut cluster = match &quorum.kind {
        Kind::Dynamic { cluster_id } => Some(cluster_id.clone()),
        Kind::New | Kind::Static => None,
    };
    let first_voters = (quorum.kind == Kind::New).then(|| quorum.initial_controllers());
    for (id, (port, services)) in (1..).zip(ports) {
        let mut properties = properties(arguments, dir, id, port, &quorum, secure);
        tiered.inspect(|tiered| tiered.apply(&mut properties));
        registry::apply(&mut properties, arguments, services.registry);
        let settings = rest::settings(&properties, arguments, services.rest, services.console)
            .map_err(|fault| CommandFault::DevSetting { fault: Box::new(fault) })?;
        let voters = first_voters.as_deref().filter(|_| settings.identity.is_controller);
        dev::format(&settings, cluster.as_deref(), voters, secure)?;
        cluster = cluster.or_else(|| cluster_id(RealDisk::shared().as_ref(), &settings));
        nodes.push(start_node(dir, id, port, &properties, settings)?);
    }
    Ok(reserved)
}

/// The ports for clients, one set for each node. While the returned sockets are open, the system gives these ports to no
/// other program. They do not listen, so the nodes can still bind them.
fn free_ports(arguments: &DevArguments, dir: &Path) -> Result<(Vec<Ports>, Vec<Bound>), CommandFault> {
    let port = |node| if arguments.port == 0 { 0 } else { arguments.port.saturating_add(node) };
    // All are bound at the same time, so that no port is chosen twice.
    let bound: Result<Vec<_>, _> = (0..arguments.nodes).map(|node| bind("localhost", port(node))).collect();
    let bound = bound.map_err(|fault| {
        refused(arguments, dir, ServerFault::Listener { name: "PLAINTEXT".to_owned(), fault })
    })?;
    let for_service = |name: &str, port: fn(&DevArguments, u16) -> Option<u16>| {
        let of_node = |node| port(arguments, node).map(|port| bind("localhost", port)).transpose();
        let bound: Result<Vec<_>, _> = (0..arguments.nodes).map(of_node).collect();
        bound.map_err(|fault| refused(arguments, dir, ServerFault::Listener { name: name.to_owned(), fault }))
    };
    let for_registries = for_service(RegistrySettings::LISTENERS, registry::port)?;
    let for_consoles = for_service(ConsoleSettings::LISTENER, console::port)?;
    let for_rest = for_service(RestSettings::LISTENERS, rest::port)?;
    let port_of = |bound: &Option<Bound>| bound.as_ref().map(|bound| bound.port);
    let services = |at: usize| ServicePorts {
        registry: port_of(&for_registries[at]),
        console: port_of(&for_consoles[at]),
        rest: port_of(&for_rest[at]),
    };
    let ports = (0..bound.len()).map(|at| (bound[at].port, services(at))).collect();
    let for_services = for_registries.into_iter().chain(for_consoles).chain(for_rest).flatten();
    Ok((ports, bound.into_iter().chain(for_services).collect()))
}

/// The settings of one node: those of `klamm dev`, for a cluster.
fn properties(
    arguments: &DevArguments,
    dir: &Path,
    id: u16,
    port: u16,
    quorum: &Quorum,
    secure: Option<&Secure>,
) -> Properties {
    let controller_port = quorum.ports.get(&id).copied();
    let mut properties = dev_properties(&dir.join(id.to_string()), port, controller_port.unwrap_or_default());
    quorum.apply(&mut properties, id);
    let mut set = |name: &str, value: String| drop(properties.insert(name.to_owned(), value));
    set("node.id", id.to_string());
    let replicas = arguments.nodes.min(REPLICAS);
    for topics in ["default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"] {
        set(&format!("{topics}.replication.factor"), replicas.to_string());
    }
    // One replica may be missing. Topics with fewer replicas, which earlier versions created, need no more than they have.
    let in_sync = (replicas - 1).max(1);
    for name in
        ["min.insync.replicas", "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr"]
    {
        set(name, in_sync.to_string());
    }
    if controller_port.is_none() {
        set("process.roles", "broker".to_owned());
        set("listeners", format!("PLAINTEXT://localhost:{port}"));
    }
    secure.inspect(|secure| secure.apply(&mut properties));
    properties.extend(arguments.overrides.iter().cloned());
    properties
}

fn start_node(
    dir: &Path,
    id: u16,
    port: u16,
    properties: &Properties,
    settings: Settings,
) -> Result<Node, CommandFault> {
    let file = properties_file(dir, id);
    write_private(&file, &properties_text(properties))?;
    let log = dir.join(format!("{id}.log"));
    let output = File::create(&log).map_err(at(&log))?;
    let errors = output.try_clone().map_err(at(&log))?;
    let mut command = Command::new(std::env::current_exe().map_err(CommandFault::System)?);
    command.arg(SERVER_START).arg(&file).process_group(0);
    command.env_remove("LOG_DIR").env(INPUT_END_VARIABLE, "1");
    // Not in the file, with which users may start the node themselves: its services would be open to everyone.
    command.args(console::overrides(&settings)).args(rest::overrides(&settings));
    let process = command.stdin(Stdio::piped()).stdout(output).stderr(errors).spawn();
    let process = process.map_err(CommandFault::System)?;
    Ok(Node { id, port, settings, process, log, has_ended: false })
}

/// Shows the addresses when all nodes accept connections, then waits for a signal or the end of all nodes.
fn supervise(
    arguments: &DevArguments,
    dir: &Path,
    secure: Option<&Secure>,
    tiered: Option<&Tiered>,
    nodes: &mut [Node],
    signals: &Receiver<()>,
) -> Result<(), CommandFault> {
    loop {
        nodes.iter_mut().try_for_each(Node::check)?;
        if nodes.iter().any(|node| node.has_ended) {
            return Ok(());
        }
        if nodes.iter().all(|node| TcpStream::connect(("localhost", node.port)).is_ok()) {
            break;
        }
        if signals.recv_timeout(CHECK_INTERVAL).is_ok() {
            return Ok(());
        }
    }
    let mut text = banner(arguments.ephemeral, dir, secure, nodes);
    text.extend(tiered.map(|tiered| tiered.hint(&dev::program(), &nodes[0].settings, secure.is_some())));
    // The nodes also run when standard output is closed.
    let _ = std::io::stdout().write_all(text.as_bytes());
    while signals.recv_timeout(CHECK_INTERVAL).is_err() {
        for node in nodes.iter_mut().filter(|node| !node.has_ended) {
            if let Err(fault) = node.check() {
                print_error(format_args!("klamm: {fault}\n"));
            }
        }
        if nodes.iter().all(|node| node.has_ended) {
            return Ok(());
        }
    }
    Ok(())
}

fn banner(ephemeral: bool, dir: &Path, secure: Option<&Secure>, nodes: &[Node]) -> String {
    let urls = &dev::urls(nodes.iter().map(|node| &node.settings));
    if let Some(secure) = secure {
        let addresses: Vec<_> = nodes.iter().map(|node| format!("localhost:{}", node.port)).collect();
        return dev::announce(secure, &addresses, urls, ephemeral);
    }
    let shown: Vec<_> = nodes.iter().map(|node| (node.port, node.settings.identity.is_controller)).collect();
    ClusterBanner { program: &dev::program(), nodes: &shown, urls, dir, ephemeral }.text()
}

/// Stops all nodes. Another signal kills those that are still stopping.
fn stop(nodes: &mut [Node], signals: &Receiver<()>) -> Result<(), CommandFault> {
    nodes.iter_mut().for_each(|node| drop(node.process.stdin.take()));
    let mut must_kill = false;
    let mut done = Ok(());
    while nodes.iter().any(|node| !node.has_ended) {
        for node in nodes.iter_mut().filter(|node| !node.has_ended) {
            done = done.and(if must_kill { node.kill() } else { node.check() });
        }
        must_kill = signals.recv_timeout(CHECK_INTERVAL).is_ok();
    }
    done
}

impl Node {
    fn kill(&mut self) -> Result<(), CommandFault> {
        self.has_ended = true;
        self.process.kill().and_then(|()| self.process.wait()).map(drop).map_err(CommandFault::System)
    }

    /// Checks whether the process has ended.
    ///
    /// # Errors
    /// It has ended, and not by a clean stop.
    fn check(&mut self) -> Result<(), CommandFault> {
        let Some(status) = self.process.try_wait().map_err(CommandFault::System)? else { return Ok(()) };
        self.has_ended = true;
        if status.code() == Some(STOPPED) {
            return Ok(());
        }
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        let line = match status.code() {
            Some(_) => reason(log.lines().last().unwrap_or_default()).to_owned(),
            None => status.to_string(),
        };
        Err(CommandFault::NodeEnded { node: self.id, log: self.log.clone(), line })
    }
}

/// The reason in the line that [`SERVER_START`] logs when it fails; other lines as they are.
fn reason(line: &str) -> &str {
    let fatal = line.split_once("fatal exception: ");
    fatal.and_then(|(_, reason)| reason.strip_suffix(" (kafka.Kafka$)")).unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_replica_of_a_topic_may_be_missing() {
        for (nodes, replicas, in_sync) in [(2, "2", "1"), (3, "3", "2"), (9, "3", "2")] {
            let arguments = DevArguments { nodes, ..DevArguments::default() };
            let quorum = Quorum { ports: [(1, 9991)].into(), kind: Kind::New };
            let properties = properties(&arguments, Path::new("/data"), 1, 9092, &quorum, None);
            for topics in
                ["default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"]
            {
                assert_eq!(properties[&format!("{topics}.replication.factor")], replicas, "{nodes} nodes");
            }
            for name in [
                "min.insync.replicas",
                "transaction.state.log.min.isr",
                "share.coordinator.state.topic.min.isr",
            ] {
                assert_eq!(properties[name], in_sync, "{nodes} nodes: {name}");
            }
        }
    }

    #[test]
    fn three_nodes_are_controllers() {
        let arguments = DevArguments {
            nodes: 4,
            overrides: vec![("num.partitions".to_owned(), "3".to_owned())],
            ..DevArguments::default()
        };
        let quorum = Quorum { ports: [(1, 9991), (2, 9992), (3, 9993)].into(), kind: Kind::New };
        let of_node = |id, port| {
            let properties = properties(&arguments, Path::new("/data"), id, port, &quorum, None);
            let read = klamm_assembly::parse_properties(properties_text(&properties).as_bytes())
                .expect("valid escapes");
            assert_eq!(read, properties);
            Settings::from_properties(&properties, &[]).expect("valid settings")
        };
        let (third, fourth) = (of_node(3, 9094), of_node(4, 9095));
        assert!(third.identity.is_controller && third.identity.is_broker);
        assert!(!fourth.identity.is_controller && fourth.identity.is_broker);
        assert_eq!(third.quorum.bootstrap_servers.len(), 3);
        assert_eq!(third.quorum.bootstrap_servers, fourth.quorum.bootstrap_servers);
        assert_eq!(fourth.log.dirs, [Path::new("/data/4")]);
        assert_eq!(fourth.topics.num_partitions, 3);
        assert_eq!(fourth.topics.default_replication_factor, 3);
        assert_eq!(fourth.topic_defaults.min_insync_replicas, 2);
    }
}
