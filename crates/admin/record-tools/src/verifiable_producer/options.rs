//! The command line, and the records that it describes.

use klamm_config::Properties;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches, UsageFault};
use klamm_tool_base::command_line::environment::wall_clock_ms;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::producer_options::{self, CONFIG, PRODUCER_CONFIG, TOPIC};

const SERVER: ArgOpt =
    producer_options::SERVER.metavar("HOST1:PORT1[,HOST2:PORT2[...]]").required().exclusive(1);
const MAX_MESSAGES: ArgOpt =
    ArgOpt::long_only("max-messages", ArgTakes::Integer, "Number of records; by default -1: no limit.")
        .metavar("MAX-MESSAGES");
const THROUGHPUT: ArgOpt = ArgOpt::long_only(
    "throughput",
    ArgTakes::Integer,
    "Maximum number of records per second; by default -1: no limit.",
);
const ACKS: ArgOpt = ArgOpt::long_only(
    "acks",
    ArgTakes::OneOf(&["0", "1", "-1"]),
    "Number of replicas that must acknowledge a record: 0, 1, or by default -1, for all in-sync replicas.",
);
const CREATE_TIME: ArgOpt = ArgOpt::long_only(
    "message-create-time",
    ArgTakes::Long,
    "Timestamp of the first record, in ms since 1970.",
)
.metavar("CREATE-TIME");
const VALUE_PREFIX: ArgOpt = ArgOpt::long_only(
    "value-prefix",
    ArgTakes::Integer,
    "Number that is written before each value, followed by a dot.",
)
.metavar("VALUE-PREFIX");
const REPEATING_KEYS: ArgOpt = ArgOpt::long_only(
    "repeating-keys",
    ArgTakes::Integer,
    "Number of different keys, which are used in turn.",
)
.metavar("REPEATING-KEYS");

pub const PARSER: ArgParser = ArgParser {
    prog: "verifiable-producer",
    description: "Writes ascending numbers, and prints the result of each record as JSON.",
    options: &[
        TOPIC,
        MAX_MESSAGES,
        THROUGHPUT,
        ACKS,
        PRODUCER_CONFIG,
        CREATE_TIME,
        VALUE_PREFIX,
        REPEATING_KEYS,
        CONFIG,
        SERVER,
    ],
    subcommands: &[],
    metavar: None,
};

/// The records to be sent.
pub struct NumberedRecords {
    pub topic: String,
    pub throughput: i32,
    pub properties: Properties,
    /// `None`: no limit.
    max: Option<u64>,
    prefix: Option<i32>,
    keys: Option<u64>,
    create_time_ms: Option<i64>,
    started_ms: i64,
}

impl NumberedRecords {
    /// # Errors
    /// The end of the command: options that are invalid together, a file that cannot be read.
    pub fn new(matches: &Matches, env: &mut Environment<'_>) -> Result<NumberedRecords, Exit> {
        let old_config = &PRODUCER_CONFIG;
        if matches.is_given(old_config.long) && matches.is_given(CONFIG.long) {
            let text = "Options --producer.config and --command-config are mutually exclusive.";
            return Err(UsageFault::Invalid(text).into());
        }
        let integer =
            |option: &ArgOpt| matches.value(option.long).and_then(|value| value.parse::<i32>().ok());
        if matches.is_given(old_config.long) {
            writeln!(
                env.out,
                "Option --producer.config has been deprecated and will be removed in a future version. Use \
                 --command-config instead."
            )?;
        }
        let mut properties = Properties::from([
            ("bootstrap.servers".to_owned(), matches.value(SERVER.long).unwrap_or_default().to_owned()),
            ("acks".to_owned(), matches.value(ACKS.long).unwrap_or("-1").to_owned()),
            ("retries".to_owned(), "0".to_owned()),
        ]);
        if let Some(file) = matches.value(CONFIG.long).or(matches.value(old_config.long)) {
            properties.extend(settings::load_properties(file)?);
        }
        let create_time = matches.value(CREATE_TIME.long).and_then(|time| time.parse().ok());
        Ok(NumberedRecords {
            topic: matches.value(TOPIC.long).unwrap_or_default().to_owned(),
            throughput: integer(&THROUGHPUT).unwrap_or(-1),
            properties,
            max: integer(&MAX_MESSAGES).and_then(|max| u64::try_from(max).ok()),
            prefix: integer(&VALUE_PREFIX),
            keys: integer(&REPEATING_KEYS).and_then(|keys| u64::try_from(keys).ok()).filter(|keys| *keys > 0),
            create_time_ms: create_time.filter(|time| *time != -1),
            started_ms: wall_clock_ms(),
        })
    }

    /// Key and value of the record with this number; `None` after the last one.
    pub fn next(&self, number: u64) -> Option<(Option<String>, String)> {
        if self.max.is_some_and(|max| number >= max) {
            return None;
        }
        let prefix = self.prefix.map_or_else(String::new, |prefix| format!("{prefix}."));
        Some((self.keys.map(|keys| (number % keys).to_string()), format!("{prefix}{number}")))
    }

    /// The next timestamp, if the command line has one. Each is later than the last one by the time since the start,
    /// as in Kafka.
    pub fn next_create_time(&mut self) -> Option<i64> {
        let next = self.create_time_ms;
        self.create_time_ms = next.map(|time| time + wall_clock_ms() - self.started_ms);
        next
    }
}
