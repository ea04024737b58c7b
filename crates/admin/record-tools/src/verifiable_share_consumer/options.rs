//! The command line.

use klamm_client_core::share::AcknowledgeType;
use klamm_config::Properties;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches, UsageFault};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::Exception;

use crate::verifiable_consumer::options::{self as common, CONFIG, TOPIC, VERBOSE};

const SERVER: ArgOpt = ArgOpt { exclusive: None, ..common::SERVER };
const GROUP: ArgOpt =
    ArgOpt::long_only("group-id", ArgTakes::Value, "Share group to join.").required().metavar("GROUP-ID");
const MAX_MESSAGES: ArgOpt = ArgOpt::long_only(
    "max-messages",
    ArgTakes::Integer,
    "Number of successful acknowledgements after which the tool ends; by default -1: no limit.",
)
.metavar("MAX-MESSAGES");
const MODE: ArgOpt = ArgOpt::long_only(
    "acknowledgement-mode",
    ArgTakes::Value,
    "When acknowledgements are sent: auto (with the next poll, the default), sync or async (after each poll).",
)
.metavar("ACKNOWLEDGEMENT-MODE");
const PATTERN: ArgOpt = ArgOpt::long_only(
    "ack-pattern",
    ArgTakes::Value,
    "With the mode sync or async: a list of accept, release, reject and renew. A record gets the entry at its offset \
     modulo the length of the list, and after renew the next one.",
)
.metavar("ACK-PATTERN");
const RESET: ArgOpt = ArgOpt::long_only(
    "offset-reset-strategy",
    ArgTakes::Value,
    "Sets the group's share.auto.offset.reset first: earliest or latest.",
)
.metavar("OFFSET-RESET-STRATEGY");

pub const PARSER: ArgParser = ArgParser {
    prog: "verifiable-share-consumer",
    description: "Reads a topic in a share group, and prints records and acknowledgements as JSON.",
    options: &[TOPIC, GROUP, MAX_MESSAGES, VERBOSE, MODE, PATTERN, RESET, CONFIG, SERVER],
    subcommands: &[],
    metavar: None,
};

/// The names of Java's constants.
pub const TYPES: [(&str, AcknowledgeType); 4] = [
    ("ACCEPT", AcknowledgeType::Accept),
    ("RELEASE", AcknowledgeType::Release),
    ("REJECT", AcknowledgeType::Reject),
    ("RENEW", AcknowledgeType::Renew),
];

/// When acknowledgements are sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Auto,
    Async,
    Sync,
}

/// What is read, and how.
pub struct ReadOptions {
    pub topic: String,
    /// Maximum number of acknowledgements; `None`: no limit.
    pub max: Option<u64>,
    pub is_verbose: bool,
    pub mode: Mode,
    /// Empty: records are accepted implicitly.
    pub pattern: Vec<AcknowledgeType>,
    pub offset_reset: Option<String>,
    pub properties: Properties,
}

impl ReadOptions {
    /// # Errors
    /// The end of the command: options that are invalid together, a file that cannot be read.
    pub fn new(matches: &Matches) -> Result<ReadOptions, Exit> {
        let modes = [("AUTO", Mode::Auto), ("ASYNC", Mode::Async), ("SYNC", Mode::Sync)];
        let class = "tools.VerifiableShareConsumer.AcknowledgementMode";
        let mode = constant(matches.value(MODE.long).unwrap_or("auto"), &modes, class)?;
        let pattern = pattern(matches.value(PATTERN.long).unwrap_or_default(), mode)?;
        let file = matches.value(CONFIG.long).map(settings::load_properties);
        let file = file.transpose().map_err(|thrown| UsageFault::Caught(thrown.message().to_owned()))?;
        let mut properties = file.unwrap_or_default();
        for (name, value) in [
            ("group.id", matches.value(GROUP.long)),
            ("bootstrap.servers", matches.value(SERVER.long)),
            ("share.acknowledgement.mode", (!pattern.is_empty()).then_some("explicit")),
        ] {
            properties.extend(value.map(|value| (name.to_owned(), value.to_owned())));
        }
        Ok(ReadOptions {
            topic: matches.value(TOPIC.long).unwrap_or_default().to_owned(),
            max: matches.value(MAX_MESSAGES.long).and_then(|max| max.parse().ok()),
            is_verbose: matches.is_given(VERBOSE.long),
            mode,
            pattern,
            offset_reset: matches.value(RESET.long).filter(|text| !text.is_empty()).map(str::to_lowercase),
            properties,
        })
    }
}

fn pattern(text: &str, mode: Mode) -> Result<Vec<AcknowledgeType>, Exit> {
    if text.trim_end_matches(',').is_empty() {
        return Ok(Vec::new());
    }
    let words = text.trim_end_matches(',').split(',');
    let kinds = words.map(|word| constant(word.trim(), &TYPES, "clients.consumer.AcknowledgeType"));
    let pattern = kinds.collect::<Result<Vec<_>, _>>()?;
    let refusal = if mode == Mode::Auto {
        "--ack-pattern requires --acknowledgement-mode to be 'sync' or 'async', not 'auto'"
    } else if pattern.iter().all(|kind| *kind == AcknowledgeType::Renew) {
        "--ack-pattern must contain at least one non-RENEW type; a pattern of only 'renew' would re-deliver every record \
         indefinitely without ever resolving it"
    } else {
        return Ok(pattern);
    };
    Err(UsageFault::Invalid(refusal).into())
}

/// The constant of one of Kafka's enums.
fn constant<T: Copy>(word: &str, constants: &[(&str, T)], class: &str) -> Result<T, Exception> {
    let word = word.to_uppercase();
    let found = constants.iter().find(|(name, _)| *name == word).map(|(_, value)| *value);
    found.ok_or_else(|| {
        Exception::illegal_argument(format!("No enum constant org.apache.kafka.{class}.{word}"))
    })
}
