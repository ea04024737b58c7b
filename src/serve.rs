//! `klamm serve`: a node configured by a properties file, `KAFKA_*` variables, or both.
//!
//! As in Kafka's container image, variables override the file, and without either the node has default settings for one
//! machine. The log directories are formatted before the first start in these cases:
//!
//! | Condition | Formatted for |
//! |---|---|
//! | `CLUSTER_ID` is set | this cluster; a directory of another cluster is refused |
//! | no file, or `--default-cluster-id` | the default cluster of Kafka's image |
//! | `--format`, `--format-once` | a new cluster |
//!
//! `kafka-server-start` does not read variables.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use klamm_assembly::{
    Properties, RealDisk, Resolved, Settings, SettingsFindings, StoppedBy, available_memory, bitnami,
    ignored_options, parse_properties, properties_of_variables, text_variables,
};
use klamm_server::listener::host_name;
use klamm_server::logging::{self, Levels};
use klamm_server::{Clock, OsRng};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::print_stream::print;
use klamm_tools::commands::start_check::{self, Configuration};
use klamm_tools::commands::storage::fault::StorageFault;
use klamm_tools::commands::storage::fresh::{Cluster, FirstStart, is_only_controller};

use crate::arguments::{ServeArguments, SettingsArguments};
use crate::fault::{CommandFault, Origin, StartedAs};

/// The cluster id of containers without `CLUSTER_ID`, as in Kafka's image.
const DEFAULT_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";

/// Settings without a file and variables, as in Kafka's image: one node, for clients on the same machine.
const DEFAULTS: [(&str, &str); 12] = [
    ("process.roles", "broker,controller"),
    ("node.id", "1"),
    ("controller.quorum.voters", "1@localhost:9093"),
    ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
    ("advertised.listeners", "PLAINTEXT://localhost:9092"),
    ("controller.listener.names", "CONTROLLER"),
    ("log.dirs", "/tmp/kraft-combined-logs"),
    ("offsets.topic.replication.factor", "1"),
    ("share.coordinator.state.topic.replication.factor", "1"),
    ("share.coordinator.state.topic.min.isr", "1"),
    ("transaction.state.log.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
];

/// The settings that the commands for a stopped node cannot do without.
const NEEDED_SETTINGS: [&str; 3] = ["log.dirs", "log.dir", "metadata.log.dir"];

/// Serves until a signal stops it, and returns that signal.
pub fn run(arguments: &ServeArguments) -> Result<StoppedBy, CommandFault> {
    let variables = match arguments.variables {
        true => text_variables(std::env::vars_os()),
        false => BTreeMap::new(),
    };
    let (settings, origin) = read(arguments, &variables)?;
    let variables = bitnami::translate(&variables).map_err(CommandFault::Variables)?;
    logging::init(Levels::of_variables(|name| variables.get(name).map(String::as_str)));
    logging::adopt_format(settings.observing.log_is_json);
    for option in ignored_options(&text_variables(std::env::vars_os()), settings.observing.http.is_some()) {
        logging::warn("kafka.server.KafkaRaftServer", format_args!("{option}; {}", option.advice()));
    }
    let machine = host_name();
    if let Some(first_start) = first_start(arguments, &variables, &machine)
        && let Some(id) = format(&settings, first_start).map_err(|fault| CommandFault::FormatForServe {
            fault: Box::new(fault),
            origin: origin.clone(),
        })?
    {
        let dirs: Vec<_> = settings.log.dirs.iter().map(|dir| dir.to_string_lossy()).collect();
        logging::note(
            "kafka.tools.StorageTool",
            format_args!("formatted {} for cluster {id}", dirs.join(", ")),
        );
        // A random id would make the other nodes of an existing cluster refuse this one.
        if !matches!(first_start.cluster, Cluster::New)
            && settings.quorum.voters.is_empty()
            && is_only_controller(&settings, &machine)
        {
            let text = "this node founds a quorum, because it is the only bootstrap server. If the cluster exists already, stop it \
                        now: empty its directories, and add the other controllers to controller.quorum.bootstrap.servers";
            logging::warn("kafka.tools.StorageTool", format_args!("{text}"));
        }
    }
    let faulted = settings.clone();
    klamm_assembly::serve(settings, |_| {}).map_err(|fault| CommandFault::Server {
        fault: Box::new(fault),
        started_as: StartedAs::Serve(origin),
        settings: Box::new(faulted),
    })
}

/// How the start formats the log directories, if it does.
fn first_start<'a>(
    arguments: &'a ServeArguments,
    variables: &'a BTreeMap<String, String>,
    machine: &'a str,
) -> Option<FirstStart<'a>> {
    let marker = arguments.format_once.as_deref();
    let cluster = match variables.get("CLUSTER_ID").map(|id| id.trim()).filter(|id| !id.is_empty()) {
        Some(id) => Cluster::Given(id),
        None if arguments.file.is_none() || arguments.default_cluster_id => {
            Cluster::Default(DEFAULT_CLUSTER_ID)
        }
        None if arguments.format || marker.is_some() => Cluster::New,
        None => return None,
    };
    Some(FirstStart { cluster, machine, marker })
}

/// Examines settings and data directories without a start (`--check`). Returns the exit code.
pub fn check(arguments: &ServeArguments) -> Result<ExitCode, CommandFault> {
    let variables = text_variables(std::env::vars_os());
    let (properties, origin, unresolved) = properties(arguments, &variables)?;
    let variables = bitnami::translate(&variables).map_err(CommandFault::Variables)?;
    let machine = host_name();
    let configuration = Configuration {
        name: origin.to_string(),
        properties: &properties,
        unresolved: unresolved.as_deref(),
        variables: &variables,
        formats: first_start(arguments, &variables, &machine),
        check_security: &check_files,
        probe_store: if arguments.skip_store { None } else { Some(klamm_assembly::probe_store) },
        memory: available_memory(),
        processors: std::thread::available_parallelism().map_or(1, usize::from),
    };
    let now_ms = Clock::start().now().wall_ms;
    let mut out = Vec::new();
    let err = &mut io::sink();
    let rng = &mut OsRng;
    let mut env = Environment::new(&mut out, err, RealDisk::shared(), rng, now_ms);
    let code = start_check::run(&configuration, &mut env).map_err(CommandFault::System)?;
    print(origin.hidden.hide(&String::from_utf8_lossy(&out)));
    Ok(ExitCode::from(code))
}

/// Reads key stores and logins as a start does, and returns why they cannot be used.
pub fn check_files(settings: &Settings) -> Vec<String> {
    klamm_assembly::check_security(settings)
        .into_iter()
        .chain(klamm_assembly::check_validation(settings))
        .chain(klamm_assembly::check_console(settings))
        .chain(klamm_assembly::check_rest(settings))
        .chain(klamm_assembly::check_store(settings))
        .collect()
}

fn read(
    arguments: &ServeArguments,
    variables: &BTreeMap<String, String>,
) -> Result<(Settings, Origin), CommandFault> {
    let (properties, origin, unresolved) = properties(arguments, variables)?;
    if let Some(text) = unresolved {
        return Err(CommandFault::Provider { origin, text });
    }
    Settings::from_properties(&properties, &[]).map(|settings| (settings, origin.clone())).map_err(|first| {
        let faults = SettingsFindings::of(&properties, &[]).refused;
        CommandFault::Settings { origin, faults: if faults.is_empty() { vec![first] } else { faults } }
    })
}

/// The settings for a command that works on the directories of a stopped node. Accepts those that only Kafka supports,
/// because the file may be meant for it.
pub fn stopped_settings(
    SettingsArguments { file, overrides }: SettingsArguments,
) -> Result<Settings, CommandFault> {
    let arguments = ServeArguments { file, overrides, ..ServeArguments::default() };
    let (properties, origin, unresolved) = properties(&arguments, &text_variables(std::env::vars_os()))?;
    // The operator may lack the node's secrets.
    let is_needed = |name| properties.get(name).is_some_and(|value| value.contains("${"));
    if let Some(text) = unresolved.filter(|_| NEEDED_SETTINGS.into_iter().any(is_needed)) {
        return Err(CommandFault::Provider { origin, text });
    }
    Settings::for_tool(&properties).map_err(|fault| CommandFault::Settings { origin, faults: vec![fault] })
}

/// The properties of the file, the variables and the command line, or the default ones, with the values of config providers.
/// Also returns why some of these are missing.
pub fn properties(
    arguments: &ServeArguments,
    variables: &BTreeMap<String, String>,
) -> Result<(Properties, Origin, Option<String>), CommandFault> {
    let mut properties = match &arguments.file {
        Some(file) => read_file(file)?,
        None => Properties::new(),
    };
    let from_variables =
        bitnami::translate(variables).and_then(|variables| properties_of_variables(&variables));
    let from_variables = from_variables.map_err(CommandFault::Variables)?;
    let origin = Origin {
        file: arguments.file.clone(),
        variables: !from_variables.is_empty(),
        hidden: Box::default(),
    };
    properties.extend(from_variables);
    if bitnami::is_meant(variables) && origin.file.is_none() {
        properties.extend(Vec::from_iter(bitnami::defaults(&properties)));
    }
    if properties.is_empty() && origin.file.is_none() {
        properties.extend(DEFAULTS.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    properties.extend(arguments.overrides.iter().cloned());
    let (resolved, unresolved) = Resolved::as_far_as_possible(&properties);
    Ok((resolved.properties.clone(), Origin { hidden: Box::new(resolved), ..origin }, unresolved))
}

pub fn read_file(file: &Path) -> Result<Properties, CommandFault> {
    let text = std::fs::read(file).map_err(|source| CommandFault::File { file: file.to_owned(), source })?;
    parse_properties(&text).map_err(|fault| CommandFault::Properties { file: file.to_owned(), fault })
}

/// Formats the log directories unless one of them is formatted. Returns the id of the cluster if it did.
fn format(settings: &Settings, first_start: FirstStart<'_>) -> Result<Option<String>, StorageFault> {
    let now_ms = Clock::start().now().wall_ms;
    let out = &mut io::sink();
    let err = &mut io::sink();
    let rng = &mut OsRng;
    first_start.format(settings, &[], &mut Environment::new(out, err, RealDisk::shared(), rng, now_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variables(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    fn without_file() -> ServeArguments {
        ServeArguments { variables: true, ..ServeArguments::default() }
    }

    #[test]
    fn without_settings_the_node_serves_clients_on_this_machine() {
        let (settings, origin) =
            read(&without_file(), &variables(&[("KAFKA_HEAP_OPTS", "-Xmx1G")])).ok().expect("valid");
        assert_eq!(settings.listeners.advertised[0].host, "localhost");
        assert_eq!(settings.log.dirs, [Path::new("/tmp/kraft-combined-logs")]);
        assert!(origin.file.is_none() && !origin.variables);
    }

    #[test]
    fn without_a_file_variables_must_contain_every_required_setting() {
        let fault = read(&without_file(), &variables(&[("KAFKA_NODE_ID", "1")])).err().expect("no roles");
        assert!(fault.to_string().starts_with("KAFKA_* variables: "), "{fault}");
    }

    #[test]
    fn the_command_line_overrides_variables_and_those_override_the_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("server.properties");
        let base: String = DEFAULTS.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
        std::fs::write(&file, base + "num.partitions=2\nlog.retention.hours=2\n").expect("a file");
        let arguments = ServeArguments {
            file: Some(file),
            overrides: vec![("num.partitions".to_owned(), "4".to_owned())],
            variables: true,
            ..ServeArguments::default()
        };
        let set = variables(&[("KAFKA_NUM_PARTITIONS", "3"), ("KAFKA_LOG_RETENTION_HOURS", "3")]);
        let (settings, origin) = read(&arguments, &set).ok().expect("valid");
        assert_eq!(settings.topics.num_partitions, 4);
        assert_eq!(settings.topic_defaults.retention_ms, 3 * 3_600_000);
        assert!(origin.file.is_some() && origin.variables);
    }
}
