//! The command line.

use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Opt, Options, Parser, checks};

use crate::commands::consumer_groups::options::{
    self as common, BY_DURATION, COMMAND_CONFIG, SHIFT_BY, TO_DATETIME, TO_EARLIEST, TO_LATEST, TO_OFFSET,
    check_exclusive,
};

/// The first line is that of Kafka's tool.
const PURPOSE: &str = "This tool helps to quickly reset an application in order to reprocess its data from scratch.
It moves the application's offsets in its input topics, by default to the start, and deletes its changelogs and
repartition topics. This cannot be undone, so try --dry-run first. Stop all instances before.
Output topics and local state remain. Delete the state on each instance with KafkaStreams.cleanUp() or in state.dir;
otherwise the results will be wrong.
";

pub const APPLICATION_ID: Opt =
    Opt::new("application-id", "REQUIRED: The application.id.").takes("id").required();
pub const BOOTSTRAP_SERVER: Opt = Opt::new("bootstrap-server", "Brokers to connect to, host:port,host:port.")
    .takes("server to connect to")
    .or("localhost:9092");
pub const INPUT_TOPICS: Opt =
    Opt::new("input-topics", "Topics whose offsets are reset.").takes("list").separated_by(',');
pub const INTERMEDIATE_TOPICS: Opt = Opt::new(
    "intermediate-topics",
    "(DEPRECATED) Topics that the application writes and reads; it continues at their end.",
)
.takes("list")
.separated_by(',');
pub const INTERNAL_TOPICS: Opt =
    Opt::new("internal-topics", "Delete only these of the internal topics that --dry-run lists.")
        .takes("list")
        .separated_by(',');
pub const FROM_FILE: Opt =
    Opt { help: "Reset to the offsets in a file with lines TOPIC,PARTITION,OFFSET.", ..common::FROM_FILE };
pub const CONFIG_FILE: Opt =
    Opt::new("config-file", "(DEPRECATED) Old name of --command-config.").takes("file name");
pub const FORCE: Opt =
    Opt::new("force", "Remove members that have stopped and whose sessions have not expired yet.");
pub const DRY_RUN: Opt = Opt::new("dry-run", "Only print what would be done.");

pub const PARSER: Parser = Parser::new(&[
    APPLICATION_ID,
    BOOTSTRAP_SERVER,
    INPUT_TOPICS,
    INTERMEDIATE_TOPICS,
    INTERNAL_TOPICS,
    TO_OFFSET,
    TO_DATETIME,
    BY_DURATION,
    TO_EARLIEST,
    TO_LATEST,
    FROM_FILE,
    SHIFT_BY,
    CONFIG_FILE,
    COMMAND_CONFIG,
    FORCE,
    DRY_RUN,
]);

/// # Errors
/// The end of the command.
pub fn parse(arguments: &[String]) -> Result<Options, Exit> {
    let options = PARSER.parse(arguments).map_err(|fault| Exit::usage(fault.to_string()))?;
    checks::maybe_print_help_or_version(&options, PURPOSE)?;
    check_exclusive(
        &options,
        &[&TO_OFFSET, &TO_DATETIME, &BY_DURATION, &TO_EARLIEST, &TO_LATEST, &FROM_FILE, &SHIFT_BY],
    )?;
    checks::check_invalid_args(&options, &CONFIG_FILE, &[&COMMAND_CONFIG])?;
    Ok(options)
}
