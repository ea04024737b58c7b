//! The command line, and which options go together.

use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Opt, Options, Parser, checks};
use klamm_tool_base::exception::Exception;

pub const BOOTSTRAP_SERVER: Opt =
    Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.")
        .takes("server to connect to");
pub const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the client.").takes("command config property file");
pub const ALTER: Opt = Opt::new("alter", "Create or change a subscription.");
pub const DELETE: Opt = Opt::new("delete", "Delete a subscription.");
pub const DESCRIBE: Opt = Opt::new("describe", "Print the settings of one subscription, or of all.");
const LIST: Opt = Opt::new("list", "List the names of the subscriptions.");
pub const NAME: Opt = Opt::new("name", "Name of the subscription.").takes("name");
const GENERATE_NAME: Opt = Opt::new("generate-name", "With --alter: use a random name.");
pub const INTERVAL: Opt =
    Opt::new("interval", "Time between two pushes of a client, in ms. An empty value restores the default.")
        .takes("push interval");
pub const MATCH: Opt = Opt::new(
    "match",
    "Regular expressions that select clients. The keys are client_id, client_instance_id, client_software_name, \
     client_software_version, client_source_address and client_source_port.",
)
.takes("k1=v1,k2=v2")
.separated_by(',');
pub const METRICS: Opt =
    Opt::new("metrics", "Prefixes of the names of metrics; * for all.").takes("m1,m2").separated_by(',');

pub const PARSER: Parser = Parser::new(&[
    BOOTSTRAP_SERVER,
    COMMAND_CONFIG,
    ALTER,
    DELETE,
    DESCRIBE,
    LIST,
    NAME,
    GENERATE_NAME,
    INTERVAL,
    MATCH,
    METRICS,
]);

/// Reads the command line, and checks it in Kafka's order.
///
/// # Errors
/// The end of the command.
pub fn parse(arguments: &[String]) -> Result<Options, Exit> {
    let options = PARSER.parse(arguments).map_err(|fault| Exit::usage(fault.to_string()))?;
    checks::maybe_print_help_or_version(
        &options,
        "This tool helps to manipulate and describe client metrics configurations.",
    )?;
    if [ALTER, DELETE, DESCRIBE, LIST].iter().filter(|action| options.has(action)).count() != 1 {
        return Err(Exit::usage(
            "Command must include exactly one action: --alter, --delete, --describe or --list.",
        ));
    }
    let refuse = |message: &str| Err(Exception::illegal_argument(message).into());
    if !options.has(&BOOTSTRAP_SERVER) {
        return refuse("--bootstrap-server must be specified.");
    }
    checks::check_invalid_args(&options, &LIST, &[&NAME])?;
    for action in [DELETE, DESCRIBE, LIST] {
        checks::check_invalid_args(&options, &action, &[&GENERATE_NAME, &INTERVAL, &MATCH, &METRICS])?;
    }
    if options.has(&ALTER) && options.has(&NAME) == options.has(&GENERATE_NAME) {
        return refuse("One of --name or --generate-name must be specified with --alter.");
    }
    if options.value(&INTERVAL)?.is_some_and(|text| !text.is_empty() && text.parse::<i32>().is_err()) {
        return refuse("Invalid interval value. Enter an integer, or leave empty to reset.");
    }
    if options.has(&DELETE) && !options.has(&NAME) {
        return refuse("A client metrics resource name must be specified with --delete.");
    }
    Ok(options)
}
