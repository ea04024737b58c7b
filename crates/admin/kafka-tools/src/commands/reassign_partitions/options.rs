//! The command line of `kafka-reassign-partitions`, and which options go together.

use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};

const VERIFY: Opt = Opt::new(
    "verify",
    "Print the progress of the moves in --reassignment-json-file. When all are complete, remove the \
     throttles.",
);
const GENERATE: Opt =
    Opt::new("generate", "Print a proposal for the replicas of the topics in --topics-to-move-json-file.");
const EXECUTE: Opt = Opt::new("execute", "Start the moves in --reassignment-json-file.");
const CANCEL: Opt = Opt::new("cancel", "Cancel the moves in --reassignment-json-file that are not complete.");
const LIST: Opt = Opt::new("list", "List all partitions that are being moved.");
pub const SERVER: Opt =
    Opt::new("bootstrap-server", "Brokers to connect to, host:port,host:port.").takes("host:port");
pub const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the client.").takes("Admin client property file");
pub const FILE: Opt = Opt::new(
    "reassignment-json-file",
    "JSON file with the new replicas of partitions, and optionally their log directories:\n{\"version\": 1, \
     \"partitions\":\n  [{\"topic\": \"foo\", \"partition\": 1, \"replicas\": [1,2], \"log_dirs\": \
     [\"any\",\"/data\"]}]}",
)
.takes("manual assignment json file path");
pub const TOPICS_FILE: Opt = Opt::new(
    "topics-to-move-json-file",
    "JSON file with the topics for --generate:\n{\"version\": 1, \"topics\": [{\"topic\": \"foo\"}]}",
)
.takes("topics to reassign json file path");
pub const BROKER_LIST: Opt =
    Opt::new("broker-list", "Ids of the brokers for --generate, such as 0,1,2.").takes("brokerlist");
pub const CONTROLLER: Opt = Opt::new(
    "bootstrap-controller",
    "With --cancel or --list: controllers to connect to, host:port,host:port.",
)
.takes("host:port");
pub const DISABLE_RACK_AWARE: Opt =
    Opt::new("disable-rack-aware", "With --generate: ignore the racks of brokers.");
pub const THROTTLE: Opt = Opt::new(
    "throttle",
    "Maximum rate of moved data that each broker sends and receives, in bytes per second. To change it, run \
     --execute again with --additional.",
)
.takes("throttle")
.of(Kind::Long)
.or("-1");
pub const DIRECTORY_THROTTLE: Opt = Opt::new(
    "replica-alter-log-dirs-throttle",
    "Maximum rate at which each broker moves data between its log directories, in bytes per second.",
)
.takes("replicaAlterLogDirsThrottle")
.of(Kind::Long)
.or("-1");
pub const TIMEOUT: Opt =
    Opt::new("timeout", "Maximum time to wait until moves between log directories have started, in ms.")
        .takes("timeout")
        .of(Kind::Long)
        .or("10000");
pub const ADDITIONAL: Opt =
    Opt::new("additional", "With --execute: allow this while other partitions are being moved.");
pub const PRESERVE_THROTTLES: Opt =
    Opt::new("preserve-throttles", "With --cancel or --verify: do not remove the throttles.");
pub const SAME_FACTOR: Opt = Opt::new(
    "disallow-replication-factor-change",
    "With --execute: refuse moves that change the number of replicas.",
);

pub const PARSER: Parser = Parser::new(&[
    VERIFY,
    GENERATE,
    EXECUTE,
    CANCEL,
    LIST,
    SERVER,
    COMMAND_CONFIG,
    FILE,
    TOPICS_FILE,
    BROKER_LIST,
    CONTROLLER,
    DISABLE_RACK_AWARE,
    THROTTLE,
    DIRECTORY_THROTTLE,
    TIMEOUT,
    ADDITIONAL,
    PRESERVE_THROTTLES,
    SAME_FACTOR,
]);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReassignmentAction {
    Generate,
    Execute,
    Verify,
    Cancel,
    List,
}

/// An action with its option, the options that it needs, and those that it may have.
type Row = (ReassignmentAction, Opt, &'static [Opt], &'static [Opt]);

const ACTIONS: [Row; 5] = [
    (
        ReassignmentAction::Generate,
        GENERATE,
        &[TOPICS_FILE, BROKER_LIST],
        &[SERVER, COMMAND_CONFIG, DISABLE_RACK_AWARE],
    ),
    (
        ReassignmentAction::Execute,
        EXECUTE,
        &[FILE],
        &[ADDITIONAL, SERVER, COMMAND_CONFIG, THROTTLE, DIRECTORY_THROTTLE, TIMEOUT, SAME_FACTOR],
    ),
    (ReassignmentAction::Verify, VERIFY, &[FILE], &[SERVER, COMMAND_CONFIG, PRESERVE_THROTTLES]),
    (
        ReassignmentAction::Cancel,
        CANCEL,
        &[FILE],
        &[SERVER, CONTROLLER, COMMAND_CONFIG, PRESERVE_THROTTLES, TIMEOUT],
    ),
    (ReassignmentAction::List, LIST, &[], &[SERVER, CONTROLLER, COMMAND_CONFIG]),
];

/// The one action that is given, with the options that it needs.
///
/// # Errors
/// The end of the command.
pub fn action(options: &Options) -> Result<ReassignmentAction, Exit> {
    checks::maybe_print_help_or_version(
        options,
        "This tool helps to move topic partitions between replicas.",
    )?;
    let given: Vec<&Row> = ACTIONS.iter().filter(|(_, option, ..)| options.has(option)).collect();
    let [(action, option, required, permitted)] = given[..] else {
        return Err(Exit::usage(
            "Command must include exactly one action: --generate, --execute, --verify, --cancel, --list",
        ));
    };
    match (options.has(&SERVER), options.has(&CONTROLLER)) {
        (true, true) => {
            return Err(Exit::usage(
                "Please don't specify both --bootstrap-server and --bootstrap-controller",
            ));
        }
        (false, false) => {
            return Err(Exit::usage("Please specify either --bootstrap-server or --bootstrap-controller"));
        }
        _ => {}
    }
    let required: Vec<&Opt> = required.iter().collect();
    checks::check_required_args(options, &required)?;
    let is_allowed = |other: &Opt| {
        other.name == option.name
            || required.iter().any(|it| it.name == other.name)
            || permitted.iter().any(|it| it.name == other.name)
    };
    match PARSER.options.iter().find(|other| options.has(other) && !is_allowed(other)) {
        Some(other) => Err(Exit::usage(format!("Option \"{other}\" can't be used with action \"{option}\""))),
        None => Ok(*action),
    }
}
