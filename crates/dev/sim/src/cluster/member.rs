//! The nodes of a cluster: their roles, settings and log directories.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use klamm_base::Uuid;
use klamm_base::rng::{SeededRng, random_uuid};
use klamm_config::Properties;
use klamm_log::disk::sim::SimDisk;
use klamm_metadata::bootstrap::FormatQuorum;
use klamm_node::{ListenerRole, Phase};
use klamm_raft::{KRAFT_VERSION_0, KRAFT_VERSION_1, ReplicaKey, VoterEndpoint, VoterNode};
use klamm_settings::Settings;

use crate::machine::{Clocks, DIR, Machine, format_log_dir};

/// Ports of the two listeners, the same on all machines.
const BROKER_PORT: u16 = 9092;
const CONTROLLER_PORT: u16 = 9093;
const CONTROLLER_LISTENER: &str = "CONTROLLER";
/// Node id of the first controller; in most runs it is the only one.
pub const CONTROLLER: i32 = 1;

/// Log directories of the brokers in runs with several of them. The first one has the metadata log too.
pub const DIRECTORIES: [&str; 3] = [DIR, "/two", "/three"];

/// The value of `process.roles`.
#[derive(Clone, Copy)]
struct Roles {
    is_broker: bool,
    is_controller: bool,
}

impl Machine {
    /// A machine with a formatted disk. The first `controllers` nodes have the controller role, all others have the broker
    /// role; combined nodes have both.
    pub fn member(
        id: i32,
        controllers: i32,
        is_combined: bool,
        cluster_id: &str,
        rng: &mut SeededRng,
    ) -> Machine {
        let roles = Roles { is_broker: is_combined || id > controllers, is_controller: id <= controllers };
        let settings = settings(id, roles, controllers, false, &[]);
        let directory_id = random_uuid(rng);
        let mut machine = Machine::new(id, SimDisk::new(), cluster_id, settings, Clocks::random(rng));
        machine.format(directory_id, FormatQuorum::Static);
        machine
    }

    pub fn is_broker(&self) -> bool {
        self.settings.identity.is_broker
    }

    pub fn is_controller(&self) -> bool {
        self.settings.identity.is_controller
    }

    fn roles(&self) -> Roles {
        Roles { is_broker: self.is_broker(), is_controller: self.is_controller() }
    }

    /// Sets `controller.quorum.bootstrap.servers` instead of `controller.quorum.voters`: the voters are in the log.
    pub fn use_bootstrap_servers(&mut self, controllers: i32) {
        self.settings = settings(self.id, self.roles(), controllers, true, &[]);
    }

    /// The settings of this node with further ones.
    pub fn settings_with(&self, further: &[(&str, &str)]) -> Settings {
        let controllers = self.settings.quorum.voters.len() as i32;
        settings(self.id, self.roles(), controllers, false, further)
    }

    /// Gives a broker all of [`DIRECTORIES`].
    pub fn add_directories(&mut self, rng: &mut SeededRng) {
        for dir in &DIRECTORIES[1..] {
            format_log_dir(&self.disk, dir, &self.cluster_id, self.id, random_uuid(rng));
        }
        self.settings.log.dirs = DIRECTORIES.map(PathBuf::from).into();
    }

    /// The files of a partition's replica, in whatever log directory it is; empty without one.
    pub fn replica(&self, directory: &str) -> BTreeMap<PathBuf, Vec<u8>> {
        DIRECTORIES.iter().flat_map(|dir| self.disk.image(&Path::new(dir).join(directory))).collect()
    }

    /// Ends the process, and replaces the disk by a new one. It is formatted without voters for a controller that finds them
    /// in the log.
    pub fn replace_disk(&mut self, directory_id: Uuid, quorum: FormatQuorum) {
        self.kill();
        self.disk = SimDisk::new();
        self.format(directory_id, quorum);
    }

    /// This controller as a voter of the quorum.
    pub fn as_voter(&self) -> VoterNode {
        let endpoint = VoterEndpoint { host: host(self.id), port: CONTROLLER_PORT };
        VoterNode {
            key: ReplicaKey::new(self.id, self.directory_id),
            listeners: BTreeMap::from([(CONTROLLER_LISTENER.to_owned(), endpoint)]),
            supported_kraft_versions: (KRAFT_VERSION_0, KRAFT_VERSION_1),
        }
    }

    /// Whether connections to a listener are accepted.
    pub fn is_listening(&self, role: ListenerRole) -> bool {
        let Some(node) = self.node() else { return false };
        match role {
            ListenerRole::Controller => self.is_controller(),
            ListenerRole::Broker => {
                self.is_broker() && matches!(node.phase(), Phase::Running | Phase::ControlledShutdown)
            }
        }
    }
}

/// Host name of a node.
pub fn host(id: i32) -> String {
    format!("node-{id}")
}

/// The node with this host name.
pub fn node_at(host: &str) -> i32 {
    let id = host.strip_prefix("node-").and_then(|id| id.parse().ok());
    id.unwrap_or_else(|| panic!("no node has the host name {host}"))
}

fn settings(
    id: i32,
    roles: Roles,
    controllers: i32,
    has_bootstrap_servers: bool,
    further: &[(&str, &str)],
) -> Settings {
    let roles = [
        (roles.is_broker, "broker", "PLAINTEXT", BROKER_PORT),
        (roles.is_controller, "controller", CONTROLLER_LISTENER, CONTROLLER_PORT),
    ];
    let roles = roles.into_iter().filter(|(has_role, ..)| *has_role);
    let (roles, listeners): (Vec<_>, Vec<_>) =
        roles.map(|(_, role, name, port)| (role, format!("{name}://{}:{port}", host(id)))).unzip();
    let roles = roles.join(",");
    let listeners = listeners.join(",");
    let id = id.to_string();
    let servers = (CONTROLLER..=controllers).map(|id| (id, format!("{}:{CONTROLLER_PORT}", host(id))));
    let (quorum, servers): (_, Vec<String>) = match has_bootstrap_servers {
        true => ("controller.quorum.bootstrap.servers", servers.map(|(_, server)| server).collect()),
        false => ("controller.quorum.voters", servers.map(|(id, server)| format!("{id}@{server}")).collect()),
    };
    let servers = servers.join(",");
    let pairs = [
        ("process.roles", &*roles),
        ("node.id", &id),
        (quorum, &servers),
        ("listeners", &listeners),
        ("controller.listener.names", CONTROLLER_LISTENER),
        ("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"),
        ("log.dirs", DIR),
        ("broker.heartbeat.interval.ms", "500"),
        ("broker.session.timeout.ms", "3000"),
        ("replica.lag.time.max.ms", "2000"),
        ("klamm.log.dir.stall.ms", "2000"),
        ("replica.fetch.wait.max.ms", "200"),
        ("replica.socket.timeout.ms", "2000"),
        // Followers need many fetches to catch up.
        ("replica.fetch.max.bytes", "2000"),
        // Snapshots are frequent, and old records are deleted soon, so that brokers have to copy snapshots.
        ("metadata.log.max.record.bytes.between.snapshots", "3000"),
        ("metadata.max.retention.bytes", "6000"),
    ];
    let pairs = pairs
        .into_iter()
        .chain(further.iter().copied())
        .map(|(name, value)| (name.to_owned(), value.to_owned()));
    Settings::from_properties(&pairs.collect::<Properties>(), &[])
        .unwrap_or_else(|fault| panic!("the settings of node {id} are refused: {fault}"))
}
