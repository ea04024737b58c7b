//! `kafka-cluster`: a cluster's id, its nodes and what they serve, and taking a node off its list
//! (Kafka: `ClusterTool`).

mod nodes;

use std::io;

use klamm_client_core::ClientFault;
use klamm_client_core::Cluster;
use klamm_client_core::admin::nodes::{
    ClusterDescription, describe_cluster, unregister_broker, unregister_controller,
};
use klamm_config::Properties;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches};
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::log;
use klamm_tool_base::command_line::sub_commands::{SubCommand, SubCommands};
use klamm_tool_base::exception::Exception;

const CONFIG: ArgOpt =
    ArgOpt::long_only("config", ArgTakes::Value, "(DEPRECATED) Old name of --command-config.");
const COMMAND_CONFIG: ArgOpt =
    ArgOpt::new("command-config", 'c', ArgTakes::Value, "Properties file for the client.");
const SERVER: ArgOpt =
    ArgOpt::new("bootstrap-server", 'b', ArgTakes::Value, "Brokers to connect to, host:port,host:port.")
        .required()
        .exclusive(1);
const CONTROLLER: ArgOpt = ArgOpt::new(
    "bootstrap-controller",
    'C',
    ArgTakes::Value,
    "Controllers to connect to, host:port,host:port.",
)
.required()
.exclusive(1);
const BROKER_ID: ArgOpt = ArgOpt::new("id", 'i', ArgTakes::Integer, "Id of the broker.").required();
const CONTROLLER_ID: ArgOpt = ArgOpt::new("id", 'i', ArgTakes::Integer, "Id of the controller.").required();
const FENCED: ArgOpt =
    ArgOpt::long_only("include-fenced-brokers", ArgTakes::Nothing, "Also list brokers that are fenced.");

const CLUSTER: ArgParser = ArgParser {
    prog: "kafka-cluster",
    description: "Describes a cluster, and unregisters nodes.",
    options: &[],
    subcommands: &[
        ("cluster-id", "Print the id of the cluster."),
        ("unregister", "Unregister a broker."),
        ("unregister-controller", "Unregister a controller."),
        ("list-endpoints", "List the addresses of brokers or controllers."),
        ("api-versions", "List the APIs of brokers or controllers with their versions."),
    ],
    metavar: None,
};

const fn plain(prog: &'static str) -> ArgParser {
    ArgParser {
        prog,
        description: "",
        options: &[SERVER, CONTROLLER, CONFIG, COMMAND_CONFIG],
        subcommands: &[],
        metavar: None,
    }
}

const CLUSTER_ID: ArgParser = plain("kafka-cluster cluster-id");
const API_VERSIONS: ArgParser = plain("kafka-cluster api-versions");
const UNREGISTER: ArgParser = ArgParser {
    options: &[SERVER, CONTROLLER, CONFIG, COMMAND_CONFIG, BROKER_ID],
    ..plain("kafka-cluster unregister")
};
const UNREGISTER_CONTROLLER: ArgParser = ArgParser {
    options: &[SERVER, CONTROLLER, CONFIG, COMMAND_CONFIG, CONTROLLER_ID],
    ..plain("kafka-cluster unregister-controller")
};
const LIST_ENDPOINTS: ArgParser = ArgParser {
    options: &[SERVER, CONTROLLER, CONFIG, COMMAND_CONFIG, FENCED],
    ..plain("kafka-cluster list-endpoints")
};

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::argparse(&CLUSTER).catching(Thrown::MessageAndTrace(""));

const COMMANDS: SubCommands = SubCommands {
    main: &CLUSTER,
    parsers: &[
        ("cluster-id", &CLUSTER_ID),
        ("unregister", &UNREGISTER),
        ("unregister-controller", &UNREGISTER_CONTROLLER),
        ("list-endpoints", &LIST_ENDPOINTS),
        ("api-versions", &API_VERSIONS),
    ],
    help_code: 1,
    reads_files: true,
};

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let command = COMMANDS.parse(arguments, env);
    let ended = command.and_then(|command| perform(&command, env)).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(command: &SubCommand, env: &mut Environment<'_>) -> Result<(), Exit> {
    let matches = &command.matches;
    let properties = properties(matches, env)?;
    let cluster = connect::cluster(&properties, env)?;
    let is_controllers = matches.is_given(CONTROLLER.long);
    let id = matches.value("id").and_then(|id| id.parse().ok()).unwrap_or_default();
    let fenced = matches.is_given(FENCED.long);
    if fenced && is_controllers {
        return Err(Exception::illegal_argument(
            "The option --include-fenced-brokers is only supported with --bootstrap-server option",
        )
        .into());
    }
    let work = async {
        match command.name {
            "cluster-id" => match describe(&cluster, false).await?.cluster_id {
                Some(cluster_id) => writeln!(env.out, "Cluster ID: {cluster_id}")?,
                None => writeln!(env.out, "No cluster ID found. The Kafka version is probably too old.")?,
            },
            "unregister" => {
                let done = unregister_broker(&cluster, id).await;
                let done =
                    Unregistering { kind: "Broker", api: "broker", call: "unregisterBroker", id, done };
                done.say(env)?;
            }
            "unregister-controller" => {
                let done = unregister_controller(&cluster, id).await;
                let kind = "Controller";
                let api = "controller";
                let call = "unregisterController";
                Unregistering { kind, api, call, id, done }.say(env)?;
            }
            "list-endpoints" => {
                let text = match describe_cluster(&cluster, fenced).await {
                    Ok(description) => nodes::table(&description.nodes, is_controllers),
                    Err(ClientFault::UnsupportedVersion { .. }) => format!("{}\n", nodes::NO_FENCED),
                    Err(fault) => return Err(thrown(fault, "listNodes").into()),
                };
                write!(env.out, "{text}")?;
            }
            _ => {
                let description = describe(&cluster, false).await?;
                nodes::write_versions(&cluster, &description.nodes, env).await?;
            }
        }
        Ok(())
    };
    connect::block_on(work)?
}

/// The client's settings: those of the file, and the addresses.
fn properties(matches: &Matches, env: &mut Environment<'_>) -> Result<Properties, Exit> {
    let file = match (matches.value(CONFIG.long), matches.value(COMMAND_CONFIG.long)) {
        (Some(_), Some(_)) => {
            return Err(Exit::line("--config and --command-config cannot be specified together."));
        }
        (Some(old), None) => {
            writeln!(
                env.out,
                "Option --config has been deprecated and will be removed in a future version. Use \
                 --command-config instead."
            )?;
            Some(old)
        }
        (None, new) => new,
    };
    Ok(settings::bootstrap_properties(file, matches)?)
}

async fn describe(cluster: &Cluster, fenced: bool) -> Result<ClusterDescription, Exit> {
    let described = describe_cluster(cluster, fenced).await;
    Ok(described.map_err(|fault| thrown(fault, "listNodes"))?)
}

/// What a future throws.
fn thrown(fault: ClientFault, call: &str) -> Exception {
    Exception::of_fault(fault, call).in_future()
}

/// The result of unregistering a node.
struct Unregistering {
    kind: &'static str,
    api: &'static str,
    call: &'static str,
    id: i32,
    done: Result<(), ClientFault>,
}

impl Unregistering {
    fn say(self, env: &mut Environment<'_>) -> Result<(), Exit> {
        let Unregistering { kind, api, call, id, done } = self;
        let is_unsupported = matches!(done, Err(ClientFault::UnsupportedVersion { .. }));
        match done {
            Ok(()) => writeln!(env.out, "{kind} {id} is no longer registered.")?,
            Err(_) if is_unsupported => {
                writeln!(env.out, "The target cluster does not support the {api} unregistration API.")?;
            }
            Err(fault) => {
                if let ClientFault::Refused { message, .. } = &fault {
                    let message = message.as_deref().unwrap_or("null");
                    let text = format!(
                        "[AdminClient clientId=adminclient-1] Unregister {api} request for {api} ID {id} failed: \
                         {message}"
                    );
                    log::error(env, "org.apache.kafka.clients.admin.KafkaAdminClient", text)?;
                }
                return Err(thrown(fault, call).into());
            }
        }
        Ok(())
    }
}
