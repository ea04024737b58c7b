//! The command line.

use std::time::Duration;

use klamm_config::Properties;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches, UsageFault};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::Exception;

pub const TOPIC: ArgOpt = ArgOpt::long_only("topic", ArgTakes::Value, "Topic to read.").required();
const PROTOCOL: ArgOpt = ArgOpt::long_only(
    "group-protocol",
    ArgTakes::Value,
    "Group protocol: CLASSIC (the default) or CONSUMER.",
)
.metavar("GROUP-PROTOCOL");
const REMOTE_ASSIGNOR: ArgOpt = ArgOpt::long_only(
    "group-remote-assignor",
    ArgTakes::Value,
    "With the CONSUMER protocol: the coordinator's assignor.",
)
.metavar("GROUP-REMOTE-ASSIGNOR");
const GROUP: ArgOpt =
    ArgOpt::long_only("group-id", ArgTakes::Value, "Consumer group to join.").required().metavar("GROUP-ID");
const INSTANCE: ArgOpt =
    ArgOpt::long_only("group-instance-id", ArgTakes::Value, "Instance id of a static member.")
        .metavar("GROUP-INSTANCE-ID");
const MAX_MESSAGES: ArgOpt =
    ArgOpt::long_only("max-messages", ArgTakes::Integer, "Number of records; by default -1: no limit.")
        .metavar("MAX-MESSAGES");
const SESSION_TIMEOUT: ArgOpt =
    ArgOpt::long_only("session-timeout", ArgTakes::Integer, "Session timeout, in ms.").metavar("TIMEOUT-MS");
pub const VERBOSE: ArgOpt = ArgOpt::long_only("verbose", ArgTakes::Nothing, "Print each record.");
const AUTO_COMMIT: ArgOpt = ArgOpt::long_only(
    "enable-autocommit",
    ArgTakes::Nothing,
    "Commit offsets at regular intervals instead of after each poll.",
);
const CLOSE_TIMEOUT: ArgOpt = ArgOpt::long_only(
    "close-timeout",
    ArgTakes::Integer,
    "Maximum time for leaving the group, in ms; by default 30000.",
)
.metavar("CLOSE-TIMEOUT-MS");
const RESET: ArgOpt = ArgOpt::long_only(
    "reset-policy",
    ArgTakes::Value,
    "Where to start without a committed offset: earliest (the default), latest or none.",
)
.metavar("RESET-POLICY");
const STRATEGY: ArgOpt = ArgOpt::long_only(
    "assignment-strategy",
    ArgTakes::Value,
    "With the CLASSIC protocol: class of the partition assignor; by default \
     org.apache.kafka.clients.consumer.RangeAssignor.",
)
.metavar("ASSIGNMENT-STRATEGY");
const CONSUMER_CONFIG: ArgOpt =
    ArgOpt::long_only("consumer.config", ArgTakes::Value, "(DEPRECATED) Old name of --command-config.")
        .metavar("CONFIG-FILE");
pub const CONFIG: ArgOpt =
    ArgOpt::long_only("command-config", ArgTakes::Value, "Properties file for the consumer.")
        .metavar("CONFIG-FILE");
pub const SERVER: ArgOpt =
    ArgOpt::long_only("bootstrap-server", ArgTakes::Value, "Brokers to connect to, host:port,host:port.")
        .metavar("HOST1:PORT1[,HOST2:PORT2[...]]")
        .required()
        .exclusive(1);

pub const PARSER: ArgParser = ArgParser {
    prog: "verifiable-consumer",
    description: "Reads a topic in a group, and prints rebalances, records and commits as JSON.",
    options: &[
        TOPIC,
        PROTOCOL,
        REMOTE_ASSIGNOR,
        GROUP,
        INSTANCE,
        MAX_MESSAGES,
        SESSION_TIMEOUT,
        VERBOSE,
        AUTO_COMMIT,
        CLOSE_TIMEOUT,
        RESET,
        STRATEGY,
        CONSUMER_CONFIG,
        CONFIG,
        SERVER,
    ],
    subcommands: &[],
    metavar: None,
};

/// What is read, and how.
pub struct ReadOptions {
    pub topic: String,
    /// Maximum number of records; `None`: no limit.
    pub max: Option<usize>,
    pub is_verbose: bool,
    /// The consumer commits automatically.
    pub commits_itself: bool,
    pub close_timeout: Duration,
    pub properties: Properties,
}

impl ReadOptions {
    /// # Errors
    /// The end of the command: options that are invalid together, a file that cannot be read.
    pub fn new(matches: &Matches, env: &mut Environment<'_>) -> Result<ReadOptions, Exit> {
        let old_config = &CONSUMER_CONFIG;
        if matches.is_given(old_config.long) && matches.is_given(CONFIG.long) {
            let text = "Options --consumer.config and --command-config are mutually exclusive.";
            return Err(UsageFault::Invalid(text).into());
        }
        let integer =
            |option: &ArgOpt| matches.value(option.long).and_then(|value| value.parse::<i32>().ok());
        if matches.is_given(old_config.long) {
            writeln!(
                env.out,
                "Option --consumer.config has been deprecated and will be removed in a future version. Use \
                 --command-config instead."
            )?;
        }
        let file = matches.value(CONFIG.long).or(matches.value(old_config.long));
        let mut properties = file.map(settings::load_properties).transpose()?.unwrap_or_default();
        let commits_itself = matches.is_given(AUTO_COMMIT.long);
        let protocol = matches.value(PROTOCOL.long).unwrap_or("classic").to_uppercase();
        let assignor = match &*protocol {
            "CLASSIC" => {
                let strategy = "org.apache.kafka.clients.consumer.RangeAssignor";
                ("partition.assignment.strategy", Some(matches.value(STRATEGY.long).unwrap_or(strategy)))
            }
            "CONSUMER" => ("group.remote.assignor", matches.value(REMOTE_ASSIGNOR.long)),
            _ => {
                let text =
                    format!("No enum constant org.apache.kafka.clients.consumer.GroupProtocol.{protocol}");
                return Err(Exception::illegal_argument(text).into());
            }
        };
        for (name, value) in [
            ("group.protocol", Some(&*protocol)),
            assignor,
            ("session.timeout.ms", matches.value(SESSION_TIMEOUT.long)),
            ("group.id", matches.value(GROUP.long)),
            ("group.instance.id", matches.value(INSTANCE.long)),
            ("bootstrap.servers", matches.value(SERVER.long)),
            ("enable.auto.commit", Some(if commits_itself { "true" } else { "false" })),
            ("auto.offset.reset", Some(matches.value(RESET.long).unwrap_or("earliest"))),
        ] {
            if let Some(value) = value {
                properties.insert(name.to_owned(), value.to_owned());
            }
        }
        let close_timeout_ms = integer(&CLOSE_TIMEOUT).unwrap_or(30_000);
        Ok(ReadOptions {
            topic: matches.value(TOPIC.long).unwrap_or_default().to_owned(),
            max: integer(&MAX_MESSAGES).and_then(|max| usize::try_from(max).ok()),
            is_verbose: matches.is_given(VERBOSE.long),
            commits_itself,
            close_timeout: Duration::from_millis(u64::try_from(close_timeout_ms).unwrap_or_default()),
            properties,
        })
    }
}
