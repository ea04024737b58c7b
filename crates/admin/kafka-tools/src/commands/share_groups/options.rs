//! The command line, and which options go together (Kafka: `ShareGroupCommandOptions`).

use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Opt, Options, Parser, checks};

use crate::commands::consumer_groups::of_type::{
    check_describe, check_mode, check_takes_one, has_one_action,
};
use crate::commands::consumer_groups::options::{
    self as common, COMMAND_CONFIG, DRY_RUN, EXECUTE, EXPORT, FROM_FILE, MEMBERS, OFFSETS, STATE, TIMEOUT,
    TO_CURRENT, TO_DATETIME, TO_EARLIEST, TO_LATEST, TO_OFFSET, VERBOSE, check_exclusive,
};

const BOOTSTRAP_SERVER: Opt =
    Opt { help: "REQUIRED: Brokers to connect to, host:port,host:port.", ..common::BOOTSTRAP_SERVER };
const GROUP: Opt =
    Opt { help: "Share group; may be repeated with --describe and --delete.", ..common::GROUP };
const TOPIC: Opt = Opt {
    help: "Topic whose start offsets to reset or delete; may be repeated. A reset may name partitions, such as topic:0,1,2.",
    ..common::TOPIC
};
const ALL_TOPICS: Opt = Opt::new("all-topics", "All topics for which the group has start offsets.");
const ALL_GROUPS: Opt = Opt::new("all-groups", "All share groups.");
const LIST: Opt = Opt::new("list", "List all share groups.");
const DESCRIBE: Opt = Opt::new("describe", "Print the start offsets and the lag of groups.");
const DELETE: Opt = Opt::new("delete", "Delete groups without members, and the state of their records.");
const DELETE_OFFSETS: Opt =
    Opt::new("delete-offsets", "Delete the state of the topics of --topic in a group without members.");
const RESET_OFFSETS: Opt = Opt::new(
    "reset-offsets",
    "Set the start offsets of a group without members. All records from there on are delivered again. Needs --execute or \
     --dry-run.\nNew offsets: one of --to-datetime, --to-earliest, --to-latest, --from-file, --to-current, --to-offset.\n\
     Partitions: --all-topics or --topic, unless --from-file names them.",
);

pub const PARSER: Parser = Parser::new(&[
    BOOTSTRAP_SERVER,
    GROUP,
    TOPIC,
    ALL_TOPICS,
    LIST,
    DESCRIBE,
    ALL_GROUPS,
    DELETE,
    TIMEOUT,
    COMMAND_CONFIG,
    RESET_OFFSETS,
    DELETE_OFFSETS,
    DRY_RUN,
    EXECUTE,
    EXPORT,
    TO_OFFSET,
    FROM_FILE,
    TO_DATETIME,
    TO_EARLIEST,
    TO_LATEST,
    TO_CURRENT,
    MEMBERS,
    OFFSETS,
    STATE,
    VERBOSE,
]);

/// Checks the command line in Kafka's order.
///
/// # Errors
/// The end of the command.
pub fn check(options: &Options) -> Result<(), Exit> {
    checks::maybe_print_help_or_version(
        options,
        "This tool helps to list, describe, delete and manage the offsets of share groups.",
    )?;
    checks::check_required_args(options, &[&BOOTSTRAP_SERVER])?;
    check_describe(options, &[&MEMBERS, &OFFSETS, &STATE])?;
    if options.has(&DELETE) {
        check_delete(options)?;
    }
    if options.has(&DELETE_OFFSETS) && !(options.has(&GROUP) && options.has(&TOPIC)) {
        return Err(Exit::usage(format!(
            "Option {DELETE_OFFSETS} takes the following options: {GROUP}, {TOPIC}"
        )));
    }
    if options.has(&RESET_OFFSETS) {
        check_reset(options)?;
    }
    checks::check_invalid_args(options, &GROUP, &[&ALL_GROUPS, &LIST])?;
    checks::check_invalid_args(options, &TOPIC, &[&LIST, &DESCRIBE, &DELETE])?;
    match has_one_action(options) {
        true => Ok(()),
        false => Err(Exit::usage(
            "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets.",
        )),
    }
}

fn check_delete(options: &Options) -> Result<(), Exit> {
    let rule = match (options.has(&GROUP), options.has(&ALL_GROUPS)) {
        (false, false) => format!("takes the options {GROUP} or {ALL_GROUPS}"),
        (true, true) => format!("takes either {GROUP} or {ALL_GROUPS}, not both"),
        _ if options.has(&TOPIC) || options.has(&ALL_TOPICS) => {
            format!("does not take the options {TOPIC} or {ALL_TOPICS}")
        }
        _ => return Ok(()),
    };
    Err(Exit::usage(format!("Option {DELETE} {rule}.")))
}

fn check_reset(options: &Options) -> Result<(), Exit> {
    check_mode(options)?;
    if !options.has(&GROUP) {
        return Err(Exit::usage(format!("Option {RESET_OFFSETS} takes the option: {GROUP}")));
    }
    let scopes = [&TOPIC, &ALL_TOPICS, &FROM_FILE];
    for choices in
        [&scopes[..], &[&TO_OFFSET, &TO_DATETIME, &TO_EARLIEST, &TO_LATEST, &TO_CURRENT, &FROM_FILE]]
    {
        check_takes_one(options, &RESET_OFFSETS, choices)?;
        check_exclusive(options, choices)?;
    }
    Ok(())
}
