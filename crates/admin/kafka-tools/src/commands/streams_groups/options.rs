//! The command line, and which options go together (Kafka: `StreamsGroupCommandOptions`).

use klamm_java::java_list;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Opt, Options, Parser, checks};

use crate::commands::consumer_groups::of_type::{
    check_describe, check_mode, check_takes_one, has_one_action, sorted,
};
use crate::commands::consumer_groups::options::{
    self as common, BY_DURATION, COMMAND_CONFIG, DELETE, DRY_RUN, EXECUTE, EXPORT, FROM_FILE, MEMBERS,
    OFFSETS, SCENARIOS, SHIFT_BY, STATE, TIMEOUT, TO_CURRENT, TO_DATETIME, TO_EARLIEST, TO_LATEST, TO_OFFSET,
    VERBOSE, check_exclusive,
};

const BOOTSTRAP_SERVER: Opt =
    Opt { help: "REQUIRED: Brokers to connect to, host:port,host:port.", ..common::BOOTSTRAP_SERVER };
const GROUP: Opt =
    Opt { help: "Streams group, which is the application.id; may be repeated.", ..common::GROUP };
pub const INPUT_TOPIC: Opt = Opt { name: "input-topic", ..common::TOPIC };
pub const ALL_INPUT_TOPICS: Opt =
    Opt::new("all-input-topics", "All input topics for which the group has committed offsets.");
const ALL_GROUPS: Opt = Opt::new("all-groups", "All streams groups.");
const LIST: Opt = Opt::new("list", "List all streams groups.");
const DESCRIBE: Opt = Opt::new("describe", "Print the lag of the partitions that the active tasks read.");
const DELETE_OFFSETS: Opt =
    Opt::new("delete-offsets", "Delete a group's committed offsets for --input-topic or --all-input-topics.");
const RESET_OFFSETS: Opt = Opt::new(
    "reset-offsets",
    "Change the committed offsets of an inactive group. Needs --execute or --dry-run.\nNew offsets: one of --to-datetime, \
     --by-duration, --to-earliest, --to-latest, --shift-by, --from-file, --to-current, --to-offset.\nPartitions: \
     --all-input-topics or --input-topic, unless --from-file names them.",
);
pub const TOPOLOGY: Opt =
    Opt::new("topology", "With --describe: print the nodes of the topology, if the cluster stores them.")
        .only_with(&["describe"]);
pub const DELETE_TOPIC: Opt = Opt::new(
    "delete-internal-topic",
    "With --reset-offsets and --execute: also delete this topic; may be repeated.",
)
.takes("");
pub const DELETE_ALL_TOPICS: Opt = Opt::new(
    "delete-all-internal-topics",
    "With --delete, or --reset-offsets and --execute: also delete the group's changelogs and repartition topics.",
);

pub const PARSER: Parser = Parser::new(&[
    BOOTSTRAP_SERVER,
    GROUP,
    INPUT_TOPIC,
    ALL_INPUT_TOPICS,
    LIST,
    DESCRIBE,
    ALL_GROUPS,
    DELETE,
    DELETE_OFFSETS,
    TIMEOUT,
    COMMAND_CONFIG,
    STATE,
    MEMBERS,
    OFFSETS,
    TOPOLOGY,
    RESET_OFFSETS,
    TO_OFFSET,
    FROM_FILE,
    TO_DATETIME,
    BY_DURATION,
    TO_EARLIEST,
    TO_LATEST,
    TO_CURRENT,
    SHIFT_BY,
    DELETE_TOPIC,
    DELETE_ALL_TOPICS,
    VERBOSE,
    DRY_RUN,
    EXECUTE,
    EXPORT,
]);

/// Reads the command line, and checks it in Kafka's order.
///
/// # Errors
/// The end of the command.
pub fn parse(arguments: &[String]) -> Result<Options, Exit> {
    let options = PARSER.parse(arguments).map_err(|fault| Exit::line(fault.to_string()))?;
    checks::maybe_print_help_or_version(
        &options,
        "This tool helps to list, describe, delete and manage the offsets of streams groups.",
    )?;
    checks::check_required_args(&options, &[&BOOTSTRAP_SERVER])?;
    check_describe(&options, &[&MEMBERS, &OFFSETS, &STATE, &TOPOLOGY])?;
    check_deletions(&options)?;
    if options.has(&RESET_OFFSETS) {
        check_mode(&options)?;
        check_takes_one(&options, &RESET_OFFSETS, &[&GROUP, &ALL_GROUPS])?;
        check_exclusive(&options, &SCENARIOS)?;
    }
    check_internal_topics(&options)?;
    if (options.has(&DRY_RUN) || options.has(&EXECUTE)) && !options.has(&RESET_OFFSETS) {
        return Err(Exit::usage(format!("Only Option {RESET_OFFSETS} accepts {EXECUTE} or {DRY_RUN}")));
    }
    checks::check_invalid_args(&options, &LIST, &[&MEMBERS, &OFFSETS, &TOPOLOGY])?;
    checks::check_invalid_args(&options, &GROUP, &[&ALL_GROUPS, &LIST])?;
    checks::check_invalid_args(&options, &INPUT_TOPIC, &[&LIST, &DESCRIBE, &DELETE])?;
    match has_one_action(&options) {
        true => Ok(options),
        false => Err(Exit::usage(
            "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets.",
        )),
    }
}

fn check_deletions(options: &Options) -> Result<(), Exit> {
    check_takes_one(options, &DELETE, &[&GROUP, &ALL_GROUPS])?;
    let has_topics = options.has(&INPUT_TOPIC) || options.has(&ALL_INPUT_TOPICS);
    let groups = options.values(&GROUP);
    let message = if options.has(&DELETE) && has_topics {
        "Kafka Streams does not support topic-specific offset deletion from a streams group.".to_owned()
    } else if options.has(&DELETE_OFFSETS) && (!has_topics || groups.is_empty()) {
        let topics = sorted(&[&INPUT_TOPIC, &ALL_INPUT_TOPICS]);
        format!("Option {DELETE_OFFSETS} takes the {GROUP} and one of these options: {topics}")
    } else if options.has(&DELETE_OFFSETS) && groups.len() > 1 {
        format!(
            "Option {DELETE_OFFSETS} supports only one {GROUP} at a time, but found: {}",
            java_list(groups)
        )
    } else {
        return Ok(());
    };
    Err(Exit::usage(message))
}

fn check_internal_topics(options: &Options) -> Result<(), Exit> {
    check_takes_one(options, &DELETE_ALL_TOPICS, &[&RESET_OFFSETS, &DELETE])?;
    let resets = options.has(&RESET_OFFSETS);
    let executes = options.has(&EXECUTE);
    let message = match options.has(&DELETE_ALL_TOPICS) {
        true if resets && !executes => {
            format!("Option {DELETE_ALL_TOPICS} takes {EXECUTE} when {RESET_OFFSETS} is used.")
        }
        false if options.has(&DELETE_TOPIC) && !(resets && executes) => {
            format!("Option {DELETE_TOPIC} takes {RESET_OFFSETS} when {EXECUTE} is used.")
        }
        _ => return Ok(()),
    };
    Err(Exit::usage(message))
}
