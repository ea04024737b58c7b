//! `kafka-metadata-quorum`: describes the quorum of controllers, and changes its voters (Kafka: `MetadataQuorumCommand`).

mod controller;
mod describe;

use std::io;

use klamm_base::{ErrorCode, Uuid};
use klamm_client_core::admin::nodes::unregister_controller;
use klamm_client_core::admin::quorum::{ControllerEndpoint, add_voter, remove_voter};
use klamm_client_core::{ClientFault, Cluster};
use klamm_java::kafka_uuid;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches};
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::sub_commands::{SubCommand, SubCommands};
use klamm_tool_base::exception::Exception;

const QUORUM: ArgParser = ArgParser {
    prog: "kafka-metadata-quorum",
    description: "Describes the controller quorum, and adds and removes voters.",
    options: &[settings::SERVER.required(), settings::CONTROLLER.required(), settings::COMMAND_CONFIG],
    subcommands: &[
        ("describe", "Describe the quorum."),
        (
            "add-controller",
            "Make a controller a voter. --command-config is the controller's properties file.",
        ),
        ("remove-controller", "Remove a controller from the voters."),
    ],
    metavar: None,
};
const DRY_RUN: ArgOpt =
    ArgOpt::long_only("dry-run", ArgTakes::Nothing, "Only print what the command would do.");
const STATUS: ArgOpt =
    ArgOpt::long_only("status", ArgTakes::Nothing, "Print the leader, the voters and the observers.");
const REPLICATION: ArgOpt =
    ArgOpt::long_only("replication", ArgTakes::Nothing, "Print the progress of each replica.");
const HUMAN_READABLE: ArgOpt =
    ArgOpt::long_only("human-readable", ArgTakes::Nothing, "With --replication: print times as an age.");
const CONTROLLER_ID: ArgOpt =
    ArgOpt::new("controller-id", 'i', ArgTakes::Integer, "Id of the controller.").required();
const DIRECTORY_ID: ArgOpt = ArgOpt::new(
    "controller-directory-id",
    'd',
    ArgTakes::Value,
    "Directory id of the controller, from its meta.properties.",
)
.required();
const UNREGISTER: ArgOpt =
    ArgOpt::long_only("unregister", ArgTakes::Nothing, "Also remove the registration of the controller.");

const DESCRIBE: ArgParser = ArgParser {
    prog: "kafka-metadata-quorum describe",
    description: "",
    options: &[STATUS, REPLICATION, HUMAN_READABLE],
    subcommands: &[],
    metavar: None,
};
const ADD: ArgParser = ArgParser {
    prog: "kafka-metadata-quorum add-controller",
    description: "",
    options: &[DRY_RUN],
    subcommands: &[],
    metavar: None,
};
const REMOVE: ArgParser = ArgParser {
    prog: "kafka-metadata-quorum remove-controller",
    description: "",
    options: &[CONTROLLER_ID, DIRECTORY_ID, DRY_RUN, UNREGISTER],
    subcommands: &[],
    metavar: None,
};

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::argparse(&QUORUM).catching(Thrown::MessageAndTrace(""));

const COMMANDS: SubCommands = SubCommands {
    main: &QUORUM,
    parsers: &[("describe", &DESCRIBE), ("add-controller", &ADD), ("remove-controller", &REMOVE)],
    help_code: 0,
    reads_files: true,
};

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let command = COMMANDS.parse(arguments, env);
    let ended = command.and_then(|command| perform(&command, env)).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(command: &SubCommand, env: &mut Environment<'_>) -> Result<(), Exit> {
    let SubCommand { name, common, matches } = command;
    let file = common.value(settings::COMMAND_CONFIG.long);
    if let Some(path) = file
        && !std::path::Path::new(path).exists()
    {
        return Err(Exit::line(format!("Properties file {path} does not exist.")));
    }
    let properties = settings::bootstrap_properties(file, common)?;
    let cluster = connect::cluster(&properties, env)?;
    let dry_run = matches.is_given(DRY_RUN.long);
    match *name {
        "describe" => {
            let is_given = |option: &ArgOpt| matches.is_given(option.long);
            let human_readable = is_given(&HUMAN_READABLE);
            match (is_given(&STATUS), is_given(&REPLICATION)) {
                (true, true) => Err(Exit::line(
                    "Only one of --status or --replication should be specified with describe sub-command",
                )),
                (false, true) => connect::block_on(describe::replication(&cluster, human_readable, env))?,
                (true, false) if human_readable => {
                    Err(Exit::line("The option --human-readable is only supported along with --replication"))
                }
                (true, false) => connect::block_on(describe::status(&cluster, env))?,
                (false, false) => Err(Exit::line(
                    "One of --status or --replication must be specified with describe sub-command",
                )),
            }
        }
        "add-controller" => {
            if !common.is_given(settings::COMMAND_CONFIG.long) {
                let why = "You must supply the configuration file of the controller you are adding when using \
                           add-controller.";
                return Err(Exit::line(why));
            }
            let id = controller::id(&properties)?;
            let directory_id = controller::directory_id(&properties)?;
            let endpoints = controller::endpoints(&properties)?;
            if !dry_run {
                let added = connect::block_on(add_voter(&cluster, id, directory_id, &endpoints))?;
                added.map_err(|fault| Exception::of_fault(fault, "addRaftVoter").in_future())?;
            }
            let endpoints: Vec<String> = endpoints.iter().map(url).collect();
            let verb = if dry_run { "DRY RUN of adding" } else { "Added" };
            let endpoints = endpoints.join(", ");
            Ok(writeln!(
                env.out,
                "{verb} controller {id} with directory id {directory_id} and endpoints: {endpoints}"
            )?)
        }
        _ => remove(&cluster, matches, dry_run, env),
    }
}

fn remove(
    cluster: &Cluster,
    matches: &Matches,
    dry_run: bool,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let id: i32 = matches.value(CONTROLLER_ID.long).and_then(|id| id.parse().ok()).unwrap_or_default();
    if id < 0 {
        return Err(Exit::line(format!("Invalid negative --controller-id: {id}")));
    }
    let directory_id = kafka_uuid(matches.value(DIRECTORY_ID.long).unwrap_or_default())
        .map_err(|fault| Exit::line(format!("Failed to parse --controller-directory-id: {fault}")))?;
    let unregister = matches.is_given(UNREGISTER.long);
    if !dry_run {
        connect::block_on(remove_voter(cluster, id, directory_id))?
            .map_err(|fault| not_removed(fault, id, unregister))?;
    }
    let verb = if dry_run { "DRY RUN of removing " } else { "Removed " };
    writeln!(env.out, "{verb}KRaft controller {id} with directory id {directory_id}")?;
    if unregister {
        if !dry_run {
            let done = connect::block_on(unregister_controller(cluster, id))?;
            done.map_err(|fault| {
                let why = Exception::of_fault(fault, "unregisterController");
                Exit::line(format!(
                    "Failed to unregister controller {id}: {}. {}",
                    why.message(),
                    other_way(id)
                ))
            })?;
        }
        let verb = if dry_run { "DRY RUN of unregistering " } else { "Unregistered " };
        writeln!(env.out, "{verb}KRaft controller {id}")?;
    }
    Ok(())
}

fn not_removed(fault: ClientFault, id: i32, unregister: bool) -> Exit {
    let code = fault.error_code();
    let is_no_voter = matches!(code, Some(ErrorCode::UnsupportedVersion | ErrorCode::VoterNotFound));
    let why = Exception::of_fault(fault, "removeRaftVoter");
    match unregister && is_no_voter {
        true => {
            Exit::line(format!("Failed to remove KRaft voter {id}: {}. {}", why.message(), other_way(id)))
        }
        false => why.in_future().into(),
    }
}

fn other_way(id: i32) -> String {
    format!(
        "To unregister the controller from the cluster, run `kafka-cluster.sh unregister-controller --id {id}`."
    )
}

/// `CONTROLLER://localhost:9093`, with brackets around IPv6 addresses.
fn url(endpoint: &ControllerEndpoint) -> String {
    let ControllerEndpoint { listener, host, port } = endpoint;
    match host.contains(':') {
        true => format!("{listener}://[{host}]:{port}"),
        false => format!("{listener}://{host}:{port}"),
    }
}

/// Empty for the id that stands for none.
fn known(id: Uuid) -> Option<Uuid> {
    (id != Uuid::ZERO).then_some(id)
}
