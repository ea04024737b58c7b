//! The command line of the console consumer (Kafka: `ConsoleConsumerOptions`).

use std::time::Duration;

use klamm_client_core::consumer::{OffsetSpec, StartAt};
use klamm_client_core::registry::Format;
use klamm_config::Properties;
use klamm_java::hash_order;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::registry;
use klamm_tool_base::cluster::settings::command_config;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};
use klamm_tool_base::command_line::log;

use super::formatter::{self, MessageFormatter};
use super::printer::Printer;
use super::schemas::{self, SchemaDecoder};

pub const TOPIC: Opt = Opt::new("topic", "Topic to read.").takes("topic");
const INCLUDE: Opt = Opt::new("include", "Regular expression for the names of the topics to read.")
    .takes("Java regex (String)");
const PARTITION: Opt =
    Opt::new("partition", "Partition to read, without a group. Starts at the end unless --offset is given.")
        .takes("partition")
        .of(Kind::Integer);
const OFFSET: Opt = Opt::new("offset", "Offset to start at with --partition: a number, earliest or latest.")
    .takes("consume offset")
    .or("latest");
pub const CONSUMER_PROPERTY: Opt =
    Opt::new("consumer-property", "(DEPRECATED) Old name of --command-property.").takes("consumer_prop");
pub const COMMAND_PROPERTY: Opt =
    Opt::new("command-property", "Setting of the consumer, key=value.").takes("consumer_prop");
pub const CONSUMER_CONFIG: Opt =
    Opt::new("consumer.config", "(DEPRECATED) Old name of --command-config.").takes("config file");
pub const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the consumer; --command-property overrides it.")
        .takes("config file");
pub const FORMATTER: Opt = Opt::new("formatter", "Class that formats records for the output.")
    .takes("class")
    .or(formatter::DEFAULT_CLASS);
pub const PROPERTY: Opt =
    Opt::new("property", "(DEPRECATED) Old name of --formatter-property.").takes("prop");
pub const FORMATTER_PROPERTY: Opt = Opt::new(
    "formatter-property",
    "Setting of the formatter, key=value:\n print.timestamp=true|false\n print.key=true|false\n \
     print.offset=true|false\n print.delivery=true|false\n print.epoch=true|false\n print.partition=true|false\n \
     print.headers=true|false\n print.value=true|false\n key.separator=<text>\n line.separator=<text>\n \
     headers.separator=<text>\n null.literal=<text>\n key.deserializer=<class>\n \
     value.deserializer=<class>\n headers.deserializer=<class>\nA deserializer gets the settings that begin \
     with its name and a dot, such as key.deserializer.encoding.",
)
.takes("prop");
pub const FORMATTER_CONFIG: Opt =
    Opt::new("formatter-config", "Properties file for the formatter; --formatter-property overrides it.")
        .takes("config file");
const FROM_BEGINNING: Opt =
    Opt::new("from-beginning", "Start at the oldest record if the group has no committed offset.");
pub const MAX_MESSAGES: Opt =
    Opt::new("max-messages", "Exit after this many records.").takes("num_messages").of(Kind::Integer);
pub const TIMEOUT_MS: Opt =
    Opt::new("timeout-ms", "Exit if no record arrives for this many ms.").takes("timeout_ms").of(Kind::Long);
const SKIP_MESSAGE_ON_ERROR: Opt = Opt::new("skip-message-on-error", "Skip records that cannot be printed.");
pub const BOOTSTRAP_SERVER: Opt =
    Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.")
        .takes("server to connect to");
pub const KEY_DESERIALIZER: Opt =
    Opt::new("key-deserializer", "Deserializer class for keys.").takes("deserializer for keys");
pub const VALUE_DESERIALIZER: Opt =
    Opt::new("value-deserializer", "Deserializer class for values.").takes("deserializer for values");
pub const ENABLE_SYSTEST_EVENTS: Opt =
    Opt::new("enable-systest-events", "Log lifecycle events, for system tests.");
const ISOLATION_LEVEL: Opt = Opt::new(
    "isolation-level",
    "read_committed omits records of open and aborted transactions; read_uncommitted reads all records.",
)
.takes("")
.or("read_uncommitted");
const GROUP: Opt = Opt::new("group", "Consumer group to join.").takes("consumer group id");

pub const PARSER: Parser = Parser::new(&[
    TOPIC,
    INCLUDE,
    PARTITION,
    OFFSET,
    CONSUMER_PROPERTY,
    COMMAND_PROPERTY,
    CONSUMER_CONFIG,
    COMMAND_CONFIG,
    FORMATTER,
    PROPERTY,
    FORMATTER_PROPERTY,
    FORMATTER_CONFIG,
    FROM_BEGINNING,
    MAX_MESSAGES,
    TIMEOUT_MS,
    SKIP_MESSAGE_ON_ERROR,
    BOOTSTRAP_SERVER,
    KEY_DESERIALIZER,
    VALUE_DESERIALIZER,
    ENABLE_SYSTEST_EVENTS,
    ISOLATION_LEVEL,
    GROUP,
]);

/// A valid command line.
pub struct ConsumerCommand {
    options: Options,
    pub partition: Option<i32>,
    pub start: StartAt,
    pub timeout: Option<Duration>,
    pub consumer_properties: Properties,
    pub printer: Printer,
}

impl ConsumerCommand {
    /// Reads and checks, in Kafka's order; warns of old names on standard output.
    ///
    /// # Errors
    /// The end of the command.
    pub fn read(
        format: Option<Format>,
        arguments: &[String],
        env: &mut Environment<'_>,
    ) -> Result<ConsumerCommand, Exit> {
        let options = PARSER.parse(arguments).map_err(|fault| Exit::usage(fault.to_string()))?;
        let purpose = "This tool helps to read data from Kafka topics and outputs it to standard output.";
        checks::maybe_print_help_or_version(&options, &format.map_or(purpose.to_owned(), schemas::purpose))?;
        let partition = check_required(&options)?;
        let command_property = newest(&options, COMMAND_PROPERTY, CONSUMER_PROPERTY)?;
        let command_config = newest(&options, COMMAND_CONFIG, CONSUMER_CONFIG)?;
        say_deprecated(&options, COMMAND_PROPERTY, CONSUMER_PROPERTY, env)?;
        say_deprecated(&options, COMMAND_CONFIG, CONSUMER_CONFIG, env)?;
        let file = self::command_config(&options, &command_config)?;
        let given = checks::parse_key_value_args(&options.values(&command_property), true)?;
        let group = group_id(&options, &file, &given, CONSUMER_CONFIG)?;
        if group.is_some() && partition.is_some() {
            return Err(Exit::usage("Options group and partition cannot be specified together."));
        }
        let mut properties = file;
        properties.extend(given);
        let consumer_properties = consumer_properties(&options, properties, group, env)?;
        let start = start_at(&options)?;
        let timeout_ms = options.number::<i64>(&TIMEOUT_MS)?.and_then(|ms| u64::try_from(ms).ok());
        let printer = printer(format, &options, env)?;
        let timeout = timeout_ms.map(Duration::from_millis);
        Ok(ConsumerCommand { options, partition, start, timeout, consumer_properties, printer })
    }

    /// # Errors
    /// More than one.
    pub fn topic(&self) -> Result<Option<&str>, Exit> {
        Ok(self.options.value(&TOPIC)?)
    }

    /// # Errors
    /// More than one.
    pub fn include(&self) -> Result<Option<&str>, Exit> {
        Ok(self.options.value(&INCLUDE)?)
    }

    /// `None`: without an end.
    ///
    /// # Errors
    /// No number.
    pub fn max_messages(&self) -> Result<Option<u64>, Exit> {
        max_messages(&self.options)
    }

    pub fn skips_errors(&self) -> bool {
        self.options.has(&SKIP_MESSAGE_ON_ERROR)
    }

    pub fn says_events(&self) -> bool {
        self.options.has(&ENABLE_SYSTEST_EVENTS)
    }
}

/// `None`: without an end.
pub fn max_messages(options: &Options) -> Result<Option<u64>, Exit> {
    Ok(match options.number::<i32>(&MAX_MESSAGES)? {
        None | Some(-1) => None,
        Some(count) => Some(u64::try_from(count).unwrap_or(0)),
    })
}

fn check_required(options: &Options) -> Result<Option<i32>, Exit> {
    checks::check_one_of_args(options, &[&TOPIC, &INCLUDE])?;
    let partition = options.number::<i32>(&PARTITION)?;
    if partition.is_some() && !options.has(&TOPIC) {
        return Err(Exit::usage("The topic is required when partition is specified."));
    }
    if partition.is_some() && options.has(&FROM_BEGINNING) && options.has(&OFFSET) {
        return Err(Exit::usage("Options from-beginning and offset cannot be specified together."));
    }
    if partition.is_none() && options.has(&OFFSET) {
        return Err(Exit::usage("The partition is required when offset is specified."));
    }
    checks::check_required_args(options, &[&BOOTSTRAP_SERVER])?;
    Ok(partition)
}

/// The name that was used. Both together are an error.
pub fn newest(options: &Options, new: Opt, old: Opt) -> Result<Opt, Exit> {
    match (options.has(&old), options.has(&new)) {
        (true, true) => {
            let old = old.name;
            let new = new.name;
            Err(Exit::Usage(format!("Options --{old} and --{new} cannot be specified together.")))
        }
        (true, false) => Ok(old),
        _ => Ok(new),
    }
}

pub fn say_deprecated(options: &Options, new: Opt, old: Opt, env: &mut Environment<'_>) -> Result<(), Exit> {
    if options.has(&old) {
        let old = old.name;
        let new = new.name;
        writeln!(
            env.out,
            "Option --{old} is deprecated and will be removed in a future version. Use --{new} instead."
        )?;
    }
    Ok(())
}

/// A group may be named in three places, which must agree.
pub fn group_id(
    options: &Options,
    file: &Properties,
    given: &Properties,
    config: Opt,
) -> Result<Option<String>, Exit> {
    let option = options.value(&GROUP)?.map(str::to_owned);
    let places = [option, file.get("group.id").cloned(), given.get("group.id").cloned()];
    let mut ids: Vec<String> = Vec::new();
    for id in places.into_iter().flatten() {
        if !ids.contains(&id) {
            ids.push(id);
        }
    }
    if ids.len() > 1 {
        hash_order(&mut ids);
        let ids: Vec<String> = ids.iter().map(|id| format!("'{id}'")).collect();
        return Err(Exit::Usage(format!(
            "The group ids provided in different places (directly using '--group', via '--consumer-property', or via \
             '--{}') do not match. Detected group ids: {}",
            config.name,
            ids.join(", ")
        )));
    }
    Ok(ids.pop())
}

fn consumer_properties(
    options: &Options,
    mut properties: Properties,
    group: Option<String>,
    env: &mut Environment<'_>,
) -> Result<Properties, Exit> {
    const RANDOM_GROUPS: u64 = 100_000;
    let from_beginning = options.has(&FROM_BEGINNING);
    let reset = properties.entry("auto.offset.reset".to_owned());
    let reset = reset.or_insert_with(|| if from_beginning { "earliest" } else { "latest" }.to_owned());
    if from_beginning && reset != "earliest" {
        return Err(Exit::line(format!(
            "Can't simultaneously specify --from-beginning and 'auto.offset.reset={reset}', please remove one option"
        )));
    }
    let mut set = |key: &str, value: String| properties.insert(key.to_owned(), value);
    set("bootstrap.servers", options.value(&BOOTSTRAP_SERVER)?.unwrap_or_default().to_owned());
    let is_random = group.is_none();
    let random = || format!("console-consumer-{}", env.rng.next_u64() % RANDOM_GROUPS);
    set("group.id", group.unwrap_or_else(random));
    properties.entry("client.id".to_owned()).or_insert_with(|| "console-consumer".to_owned());
    if options.has(&ISOLATION_LEVEL) || !properties.contains_key("isolation.level") {
        let level = options.value(&ISOLATION_LEVEL)?.unwrap_or_default();
        properties.insert("isolation.level".to_owned(), level.to_owned());
    }
    if is_random {
        // The group has a random name, because it is not used again.
        properties.entry("enable.auto.commit".to_owned()).or_insert_with(|| "false".to_owned());
    }
    Ok(properties)
}

fn start_at(options: &Options) -> Result<StartAt, Exit> {
    if !options.has(&OFFSET) {
        let from_beginning = options.has(&FROM_BEGINNING);
        return Ok(StartAt::Spec(if from_beginning { OffsetSpec::Earliest } else { OffsetSpec::Latest }));
    }
    let text = options.value(&OFFSET)?.unwrap_or_default();
    match (text.to_lowercase().as_str(), text.parse::<i64>()) {
        ("earliest", _) => Ok(StartAt::Spec(OffsetSpec::Earliest)),
        ("latest", _) => Ok(StartAt::Spec(OffsetSpec::Latest)),
        (_, Ok(offset)) if offset >= 0 => Ok(StartAt::Offset(offset)),
        _ => Err(Exit::Usage(format!(
            "The provided offset value '{text}' is incorrect. Valid values are 'earliest', 'latest', or a \
             non-negative long."
        ))),
    }
}

/// Errors of the options are printed with the usage.
pub fn printer(
    format: Option<Format>,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<Printer, Exit> {
    let class = options.value(&FORMATTER).map_err(|fault| as_usage(fault.into()))?.unwrap_or_default();
    let format =
        if options.has(&FORMATTER) { registry::format_of(class, "MessageFormatter") } else { format };
    let class = if format.is_some() { formatter::DEFAULT_CLASS } else { class };
    if !MessageFormatter::is_class(class) {
        return Err(Exit::usage(class));
    }
    let old_or_new = newest(options, FORMATTER_PROPERTY, PROPERTY)?;
    // Confluent's documentation uses --property, and the line would precede the JSON on standard output.
    if format.is_none() {
        say_deprecated(options, FORMATTER_PROPERTY, PROPERTY, env)?;
    }
    let mut properties = formatter_properties(options, &old_or_new).map_err(as_usage)?;
    let decoder = format.map(|format| SchemaDecoder::take(format, &mut properties)).transpose();
    let decoder = decoder.map_err(|exception| Exit::line(exception.to_string()))?;
    let (formatter, complaints) = MessageFormatter::new(class, &properties).ok_or(Exit::usage(class))?;
    for complaint in complaints {
        let text = format!("Unable to instantiate a deserializer from {}", complaint.class);
        log::error(env, formatter::DEFAULT_CLASS, text)?;
        writeln!(env.err, "{}", complaint.exception)?;
    }
    Ok(Printer { formatter, decoder })
}

fn as_usage(exit: Exit) -> Exit {
    match exit {
        Exit::Option(fault) => Exit::usage(fault.to_string()),
        Exit::Exception(exception) => Exit::usage(exception.message()),
        exit => exit,
    }
}

fn formatter_properties(options: &Options, property: &Opt) -> Result<Properties, Exit> {
    let mut properties = command_config(options, &FORMATTER_CONFIG)?;
    for (option, key) in [(KEY_DESERIALIZER, "key.deserializer"), (VALUE_DESERIALIZER, "value.deserializer")]
    {
        if let Some(class) = options.value(&option)?.filter(|class| !class.is_empty()) {
            properties.insert(key.to_owned(), class.to_owned());
        }
    }
    properties.extend(checks::parse_key_value_args(&options.values(property), true)?);
    Ok(properties)
}
