//! The command line of the console share consumer (Kafka: `ConsoleShareConsumerOptions`).

use std::time::Duration;

use klamm_client_core::share::AcknowledgeType;
use klamm_config::Properties;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};

use crate::console_consumer::options::{
    self as common, BOOTSTRAP_SERVER, COMMAND_CONFIG, COMMAND_PROPERTY, CONSUMER_PROPERTY,
    ENABLE_SYSTEST_EVENTS, FORMATTER, FORMATTER_CONFIG, FORMATTER_PROPERTY, KEY_DESERIALIZER, MAX_MESSAGES,
    PROPERTY, TOPIC, VALUE_DESERIALIZER,
};
use crate::console_consumer::printer::Printer;

/// The default of both the group and the client id.
const NAME: &str = "console-share-consumer";

const CONSUMER_CONFIG: Opt = Opt { name: "consumer-config", ..common::CONSUMER_CONFIG };
const TIMEOUT_MS: Opt = common::TIMEOUT_MS.of(Kind::Integer);
const GROUP: Opt =
    Opt::new("group", "Share group to join; by default console-share-consumer.").takes("share group id");
const REJECT: Opt = Opt::new("reject", "Reject each record instead of accepting it.");
const RELEASE: Opt = Opt::new("release", "Release each record, so that it is delivered again.");
const REJECT_ON_ERROR: Opt =
    Opt::new("reject-message-on-error", "Reject records that cannot be printed, and continue.");

pub const PARSER: Parser = Parser::new(&[
    TOPIC,
    CONSUMER_PROPERTY,
    COMMAND_PROPERTY,
    CONSUMER_CONFIG,
    COMMAND_CONFIG,
    FORMATTER,
    PROPERTY,
    FORMATTER_PROPERTY,
    FORMATTER_CONFIG,
    MAX_MESSAGES,
    TIMEOUT_MS,
    REJECT,
    RELEASE,
    REJECT_ON_ERROR,
    BOOTSTRAP_SERVER,
    KEY_DESERIALIZER,
    VALUE_DESERIALIZER,
    GROUP,
    ENABLE_SYSTEST_EVENTS,
]);

/// A valid command line.
pub struct ShareCommand {
    pub topic: String,
    /// `None`: without an end.
    pub max_messages: Option<u64>,
    pub timeout: Option<Duration>,
    /// For the records that were printed.
    pub acknowledgement: AcknowledgeType,
    pub rejects_on_error: bool,
    pub says_events: bool,
    pub properties: Properties,
    pub printer: Printer,
}

impl ShareCommand {
    /// Reads and checks, in Kafka's order; warns of old names on standard output.
    ///
    /// # Errors
    /// The end of the command.
    pub fn read(arguments: &[String], env: &mut Environment<'_>) -> Result<ShareCommand, Exit> {
        let options = PARSER.parse(arguments).map_err(|fault| Exit::usage(fault.to_string()))?;
        checks::maybe_print_help_or_version(
            &options,
            "This tool helps to read data from Kafka topics using share groups and outputs it to standard output.",
        )?;
        let topic = options.value(&TOPIC)?.ok_or(Exit::usage("--topic is a required argument"))?;
        checks::check_required_args(&options, &[&BOOTSTRAP_SERVER])?;
        let acknowledgement = match (options.has(&REJECT), options.has(&RELEASE)) {
            (true, true) => {
                return Err(Exit::usage("At most one of --reject and --release may be specified."));
            }
            (true, false) => AcknowledgeType::Reject,
            (false, true) => AcknowledgeType::Release,
            (false, false) => AcknowledgeType::Accept,
        };
        let properties = properties(&options, env)?;
        let timeout_ms = options.number::<i32>(&TIMEOUT_MS)?.and_then(|ms| u64::try_from(ms).ok());
        Ok(ShareCommand {
            topic: topic.to_owned(),
            printer: common::printer(None, &options, env)?,
            max_messages: common::max_messages(&options)?,
            timeout: timeout_ms.map(Duration::from_millis),
            acknowledgement,
            rejects_on_error: options.has(&REJECT_ON_ERROR),
            says_events: options.has(&ENABLE_SYSTEST_EVENTS),
            properties,
        })
    }
}

fn properties(options: &Options, env: &mut Environment<'_>) -> Result<Properties, Exit> {
    let command_property = common::newest(options, COMMAND_PROPERTY, CONSUMER_PROPERTY)?;
    let command_config = common::newest(options, COMMAND_CONFIG, CONSUMER_CONFIG)?;
    common::say_deprecated(options, COMMAND_PROPERTY, CONSUMER_PROPERTY, env)?;
    common::say_deprecated(options, COMMAND_CONFIG, CONSUMER_CONFIG, env)?;
    let mut properties = settings::command_config(options, &command_config)?;
    let given = checks::parse_key_value_args(&options.values(&command_property), true)?;
    let group = common::group_id(options, &properties, &given, CONSUMER_CONFIG)?;
    properties.extend(given);
    properties.entry("client.id".to_owned()).or_insert_with(|| NAME.to_owned());
    for (name, value) in [
        ("bootstrap.servers", options.value(&BOOTSTRAP_SERVER)?.unwrap_or_default()),
        ("group.id", group.as_deref().unwrap_or(NAME)),
        ("share.acknowledgement.mode", "explicit"),
    ] {
        properties.insert(name.to_owned(), value.to_owned());
    }
    Ok(properties)
}
