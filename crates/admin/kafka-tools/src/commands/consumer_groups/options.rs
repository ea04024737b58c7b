//! What the command line may hold, and which options go together (Kafka: `ConsumerGroupCommandOptions`).

use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};

pub const BOOTSTRAP_SERVER: Opt = Opt::new(
    "bootstrap-server",
    "Brokers to connect to, host:port,host:port. Required, except with --validate-regex.",
)
.takes("server to connect to");
pub const GROUP: Opt = Opt::new("group", "Consumer group; may be repeated.").takes("group id");
pub const TOPIC: Opt = Opt::new(
    "topic",
    "Topic whose offsets to reset or delete, or some of its partitions, such as topic:0,1,2. May be \
     repeated.",
)
.takes("topic");
pub const ALL_TOPICS: Opt = Opt::new("all-topics", "All topics for which the group has committed offsets.");
pub const LIST: Opt = Opt::new("list", "List all consumer groups.");
pub const DESCRIBE: Opt = Opt::new("describe", "Print the committed offsets and the lag of groups.");
pub const ALL_GROUPS: Opt = Opt::new("all-groups", "All consumer groups.");
pub const DELETE: Opt = Opt::new("delete", "Delete groups without members, and their committed offsets.");
pub const TIMEOUT: Opt = Opt::new("timeout", "Maximum time to wait for the cluster, in ms.")
    .takes("timeout (ms)")
    .of(Kind::Long)
    .or("30000");
pub const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the client.").takes("command config property file");
pub const RESET_OFFSETS: Opt = Opt::new(
    "reset-offsets",
    "Change the committed offsets of an inactive group. Without --execute, only print the new offsets.\nNew \
     offsets: one of --to-datetime, --by-duration, --to-earliest, --to-latest, --shift-by, --from-file, \
     --to-current, --to-offset.\nPartitions: --all-topics or --topic, unless --from-file names them.",
);
pub const DELETE_OFFSETS: Opt =
    Opt::new("delete-offsets", "Delete a group's committed offsets for the topics of --topic.");
pub const DRY_RUN: Opt = Opt::new("dry-run", "With --reset-offsets: only print the new offsets.");
pub const EXECUTE: Opt = Opt::new("execute", "With --reset-offsets: change the offsets.");
pub const EXPORT: Opt =
    Opt::new("export", "With --reset-offsets: print the new offsets as CSV, for --from-file.");
pub const TO_OFFSET: Opt = Opt::new("to-offset", "Reset to this offset.").takes("offset").of(Kind::Long);
pub const FROM_FILE: Opt =
    Opt::new("from-file", "Reset to the offsets in a CSV file.").takes("path to CSV file");
pub const TO_DATETIME: Opt = Opt::new(
    "to-datetime",
    "Reset to the first record at or after a time, in the form 'YYYY-MM-DDThh:mm:ss.sss'.",
)
.takes("datetime");
pub const BY_DURATION: Opt =
    Opt::new("by-duration", "Reset to the first record of the last period, in the form 'PnDTnHnMnS'.")
        .takes("duration");
pub const TO_EARLIEST: Opt = Opt::new("to-earliest", "Reset to the start of each partition.");
pub const TO_LATEST: Opt = Opt::new("to-latest", "Reset to the end of each partition.");
pub const TO_CURRENT: Opt = Opt::new("to-current", "Keep the current offsets.");
pub const SHIFT_BY: Opt =
    Opt::new("shift-by", "Move the offsets by this number, backwards if it is negative.")
        .takes("number-of-offsets")
        .of(Kind::Long);
pub const MEMBERS: Opt =
    Opt::new("members", "With --describe: print the members of the group.").only_with(&["describe"]);
pub const VERBOSE: Opt = Opt::new("verbose", "With --describe: print more columns.").only_with(&["describe"]);
pub const OFFSETS: Opt =
    Opt::new("offsets", "With --describe: print the offsets. This is the default.").only_with(&["describe"]);
pub const STATE: Opt = Opt::new(
    "state",
    "With --describe: print the state of the group.\nWith --list: print the states, or list only groups in \
     these states: --state stable,empty.",
)
.may_take("")
.only_with(&["describe", "list"]);
pub const TYPE: Opt = Opt::new(
    "type",
    "With --list: print the types, or list only groups of these types: --type classic,consumer.",
)
.may_take("")
.only_with(&["list"]);
pub const VALIDATE_REGEX: Opt =
    Opt::new("validate-regex", "Check that a regular expression is valid for RE2.").takes("regex");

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
    BY_DURATION,
    TO_EARLIEST,
    TO_LATEST,
    TO_CURRENT,
    SHIFT_BY,
    MEMBERS,
    VERBOSE,
    OFFSETS,
    STATE,
    TYPE,
    VALIDATE_REGEX,
]);

/// Where to reset offsets to; of these one is given at most.
pub const SCENARIOS: [&Opt; 8] =
    [&TO_OFFSET, &TO_DATETIME, &BY_DURATION, &TO_EARLIEST, &TO_LATEST, &TO_CURRENT, &SHIFT_BY, &FROM_FILE];

/// Reads the command line, and checks the rules that Kafka checks first.
///
/// # Errors
/// The end of the command.
pub fn parse(arguments: &[String], env: &mut Environment<'_>) -> Result<Options, Exit> {
    let options = PARSER.parse(arguments)?;
    checks::maybe_print_help_or_version(
        &options,
        "This tool helps to list, describe, delete and manage the offsets of consumer groups.",
    )?;
    if !options.has(&VALIDATE_REGEX) {
        checks::check_required_args(&options, &[&BOOTSTRAP_SERVER])?;
    }
    check_describe(&options)?;
    check_delete(&options)?;
    check_reset(&options, env)?;
    checks::check_invalid_args(&options, &GROUP, &[&ALL_GROUPS])?;
    checks::check_invalid_args(&options, &GROUP, &[&LIST])?;
    checks::check_invalid_args(&options, &TOPIC, &[&LIST, &DESCRIBE])?;
    Ok(options)
}

/// Exactly one action.
///
/// # Errors
/// The end of the command.
pub fn check_action(options: &Options) -> Result<(), Exit> {
    let actions = [&LIST, &DESCRIBE, &DELETE, &RESET_OFFSETS, &DELETE_OFFSETS, &VALIDATE_REGEX];
    if actions.iter().filter(|action| options.has(action)).count() == 1 {
        return Ok(());
    }
    let names: Vec<String> = actions.iter().map(|action| format!("--{}", action.name)).collect();
    Err(Exit::usage(format!("Command must include exactly one action: {}", names.join(", "))))
}

fn check_scope(options: &Options, action: &Opt) -> Result<(), Exit> {
    if !options.has(action) || options.has(&GROUP) || options.has(&ALL_GROUPS) {
        return Ok(());
    }
    Err(Exit::usage(format!("Option {action} takes one of these options: {GROUP}, {ALL_GROUPS}")))
}

fn check_describe(options: &Options) -> Result<(), Exit> {
    check_scope(options, &DESCRIBE)?;
    if !options.has(&DESCRIBE) {
        return Ok(());
    }
    let views = [&MEMBERS, &OFFSETS, &STATE];
    if views.iter().filter(|view| options.has(view)).count() > 1 {
        return Err(Exit::usage(format!(
            "Option {DESCRIBE} takes at most one of these options: {MEMBERS}, {OFFSETS}, {STATE}"
        )));
    }
    if options.value(&STATE)?.is_some() {
        return Err(Exit::usage(format!("Option {DESCRIBE} does not take a value for {STATE}")));
    }
    Ok(())
}

fn check_delete(options: &Options) -> Result<(), Exit> {
    check_scope(options, &DELETE)?;
    if options.has(&DELETE) && options.has(&TOPIC) {
        return Err(Exit::usage(
            "The consumer does not support topic-specific offset deletion from a consumer group.",
        ));
    }
    if options.has(&DELETE_OFFSETS) && !(options.has(&GROUP) && options.has(&TOPIC)) {
        return Err(Exit::usage(format!(
            "Option {DELETE_OFFSETS} takes the following options: {GROUP}, {TOPIC}"
        )));
    }
    Ok(())
}

fn check_reset(options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    if !options.has(&RESET_OFFSETS) {
        return Ok(());
    }
    match (options.has(&DRY_RUN), options.has(&EXECUTE)) {
        (true, true) => {
            return Err(Exit::usage(format!(
                "Option {RESET_OFFSETS} only accepts one of {EXECUTE} and {DRY_RUN}"
            )));
        }
        (false, false) => writeln!(
            env.err,
            "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command \
             will require either --dry-run or --execute to be specified. You should add the --dry-run option \
             explicitly if you are scripting this command and want to keep the current default behavior without \
             prompting."
        )?,
        _ => {}
    }
    check_scope(options, &RESET_OFFSETS)?;
    check_exclusive(options, &SCENARIOS)
}

/// At most one of `choices` is given.
///
/// # Errors
/// The end of the command.
pub fn check_exclusive(options: &Options, choices: &[&Opt]) -> Result<(), Exit> {
    (1..choices.len())
        .try_for_each(|next| checks::check_invalid_args(options, choices[next - 1], &choices[next..]))
}

/// The error of a reset without new offsets.
pub fn no_scenario() -> Exit {
    // The order of a set, which differs from run to run in Java.
    let scenarios: Vec<String> = SCENARIOS.iter().map(ToString::to_string).collect();
    Exit::usage(format!(
        "Option '{RESET_OFFSETS}' requires one of the following scenarios: [{}]",
        scenarios.join(", ")
    ))
}

/// The error of a reset without topics.
pub fn no_topics() -> Exit {
    Exit::usage("One of the reset scopes should be defined: --all-topics, --topic.")
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use klamm_base::rng::SeededRng;
    use klamm_log::disk::sim::SimDisk;

    use super::*;

    /// The error of a command line, and the output before it.
    fn end(line: &str) -> (String, String) {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        let (mut out, mut err, mut rng) = (Vec::new(), Vec::new(), SeededRng::new(1));
        let mut env = Environment::new(&mut out, &mut err, Arc::new(SimDisk::new()), &mut rng, 0);
        let parsed = parse(&arguments, &mut env).and_then(|options| check_action(&options));
        let end = match parsed {
            Ok(()) => "fine".to_owned(),
            Err(Exit::Usage(message)) => message,
            Err(Exit::Option(fault)) => format!("thrown: {fault}"),
            Err(other) => format!("{other:?}"),
        };
        (end, String::from_utf8(err).expect("text"))
    }

    #[test]
    fn broken_rules_have_kafkas_messages() {
        let at = |rest: &str| end(&format!("--bootstrap-server s:1 {rest}")).0;
        let actions = "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, \
                       --delete-offsets, --validate-regex";
        assert_eq!(end("--list").0, "Missing required argument \"[bootstrap-server]\"");
        assert_eq!(end("--validate-regex a.*").0, "fine");
        assert_eq!(at(""), actions);
        assert_eq!(at("--list --describe --all-groups"), actions);
        assert_eq!(at("--describe"), "Option [describe] takes one of these options: [group], [all-groups]");
        assert_eq!(at("--delete"), "Option [delete] takes one of these options: [group], [all-groups]");
        let views = "Option [describe] takes at most one of these options: [members], [offsets], [state]";
        assert_eq!(at("--describe --group g --members --state"), views);
        let value = "Option [describe] does not take a value for [state]";
        assert_eq!(at("--describe --group g --state stable"), value);
        let topics = "The consumer does not support topic-specific offset deletion from a consumer group.";
        assert_eq!(at("--delete --group g --topic t"), topics);
        let offsets = "Option [delete-offsets] takes the following options: [group], [topic]";
        assert_eq!(at("--delete-offsets --group g"), offsets);
        let both = "Option [reset-offsets] only accepts one of [execute] and [dry-run]";
        assert_eq!(at("--reset-offsets --group g --dry-run --execute"), both);
        let clash = "Option \"[to-earliest]\" can't be used with option \"[to-latest]\"";
        assert_eq!(at("--reset-offsets --group g --dry-run --to-latest --to-earliest"), clash);
        assert_eq!(at("--list --group g"), "Option \"[group]\" can't be used with option \"[list]\"");
        let groups = "Option \"[group]\" can't be used with option \"[all-groups]\"";
        assert_eq!(at("--describe --group g --all-groups"), groups);
        assert_eq!(at("--list --topic t"), "Option \"[topic]\" can't be used with option \"[list]\"");
        let alone = "thrown: Option(s) [members] are unavailable given other options on the command line";
        assert_eq!(at("--list --members"), alone);
        for line in ["--list --state", "--list --state stable --type", "--describe --group g --state"] {
            assert_eq!(at(line), "fine", "{line}");
        }
    }

    #[test]
    fn a_reset_without_execute_prints_a_warning() {
        let (end, warning) = end("--bootstrap-server s:1 --reset-offsets --group g");
        assert_eq!(end, "fine");
        assert!(warning.starts_with("WARN: No action will be performed as the --execute option is missing."));
        assert_eq!(super::tests::end("--bootstrap-server s:1 --reset-offsets --group g --execute").1, "");
    }
}
