//! The command line (Kafka: `ConsumerPerformance.ConsumerPerfOptions`).

use std::io::{self, Write};

use klamm_config::Properties;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::settings::command_config;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};
use klamm_tool_base::exception::Exception;

use klamm_java::time::{DatePattern, PatternFault};

pub const SERVER: Opt = Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.")
    .takes("server to connect to");
pub const TOPIC: Opt = Opt::new("topic", "Topic to read.").takes("topic");
const INCLUDE: Opt = Opt::new("include", "Regular expression for the names of the topics to read.")
    .takes("Java regex (String)");
const GROUP: Opt =
    Opt::new("group", "Consumer group to join; by default perf-consumer- and a random number.").takes("gid");
pub const FETCH_SIZE: Opt = Opt::new("fetch-size", "Maximum number of bytes per partition in a response.")
    .takes("size")
    .of(Kind::Integer)
    .or("1048576");
pub const PROPERTY: Opt =
    Opt::new("command-property", "Setting of the consumer, key=value; overrides --command-config.")
        .takes("prop1=val1");
const FROM_LATEST: Opt = Opt::new(
    "from-latest",
    "Start at the end, instead of at the oldest record, if the group has no committed offset.",
);
pub const SOCKET_BUFFER: Opt = Opt::new("socket-buffer-size", "Size of the TCP receive buffer, in bytes.")
    .takes("size")
    .of(Kind::Integer)
    .or("2097152");
pub const CONSUMER_CONFIG: Opt =
    Opt::new("consumer.config", "(DEPRECATED) Old name of --command-config.").takes("config file");
pub const CONFIG: Opt = Opt::new("command-config", "Properties file for the consumer.").takes("config file");
pub const PRINT_METRICS: Opt =
    Opt::new("print-metrics", "Accepted without effect: this client has no metrics.");
const DETAILED: Opt =
    Opt::new("show-detailed-stats", "Print a line for each reporting interval instead of a summary.");
pub const TIMEOUT: Opt = Opt::new("timeout", "Exit if no record arrives for this many ms.")
    .may_take("milliseconds")
    .of(Kind::Long)
    .or("10000");
pub const MESSAGES: Opt =
    Opt::new("messages", "(DEPRECATED) Old name of --num-records.").takes("count").of(Kind::Long);
pub const NUM_RECORDS: Opt =
    Opt::new("num-records", "REQUIRED: Number of records to read.").takes("count").of(Kind::Long);
pub const INTERVAL: Opt =
    Opt::new("reporting-interval", "With --show-detailed-stats: time between two lines, in ms.")
        .takes("interval_ms")
        .of(Kind::Long)
        .or("5000");
pub const DATE_FORMAT: Opt =
    Opt::new("date-format", "Format of times, a pattern for Java's SimpleDateFormat.")
        .takes("date format")
        .or("yyyy-MM-dd HH:mm:ss:SSS");
pub const HIDE_HEADER: Opt = Opt::new("hide-header", "Print no header.");

pub const PARSER: Parser = Parser::new(&[
    SERVER,
    TOPIC,
    INCLUDE,
    GROUP,
    FETCH_SIZE,
    PROPERTY,
    FROM_LATEST,
    SOCKET_BUFFER,
    CONSUMER_CONFIG,
    CONFIG,
    PRINT_METRICS,
    DETAILED,
    TIMEOUT,
    MESSAGES,
    NUM_RECORDS,
    INTERVAL,
    DATE_FORMAT,
    HIDE_HEADER,
]);

pub enum Topics {
    Named(String),
    /// A pattern of Java.
    Matching(String),
}

/// A valid command line.
pub struct ConsumerTest {
    pub topics: Topics,
    pub measurement: Measurement,
    pub properties: Properties,
}

/// What is measured and printed, also for share groups.
pub struct Measurement {
    pub records: u64,
    pub timeout_ms: i64,
    pub interval_ms: i64,
    pub is_detailed: bool,
    pub has_header: bool,
    pub date_format: DatePattern,
}

impl ConsumerTest {
    /// Reads the command line, and checks it in Kafka's order.
    ///
    /// # Errors
    /// The end of the command.
    pub fn read(arguments: &[String], env: &mut Environment<'_>) -> Result<ConsumerTest, Exit> {
        let options = PARSER.parse(arguments).map_err(|fault| Exit::usage(fault.to_string()))?;
        checks::maybe_print_help_or_version(
            &options,
            "This tool is used to verify the consumer performance.",
        )?;
        checks::check_required_args(&options, &[&SERVER])?;
        checks::check_one_of_args(&options, &[&TOPIC, &INCLUDE])?;
        let mut properties = given_properties(&options, env)?;
        let group = match options.value(&GROUP)? {
            Some(group) => group.to_owned(),
            None => format!("perf-consumer-{}", env.rng.next_u64() % 100_000),
        };
        let reset = if options.has(&FROM_LATEST) { "latest" } else { "earliest" };
        for (name, value) in [
            ("bootstrap.servers", options.value(&SERVER)?.unwrap_or_default()),
            ("group.id", &group),
            ("receive.buffer.bytes", options.value(&SOCKET_BUFFER)?.unwrap_or_default()),
            ("max.partition.fetch.bytes", options.value(&FETCH_SIZE)?.unwrap_or_default()),
            ("auto.offset.reset", reset),
            ("check.crcs", "false"),
        ] {
            properties.insert(name.to_owned(), value.to_owned());
        }
        properties.entry("client.id".to_owned()).or_insert_with(|| "perf-consumer-client".to_owned());
        let topics = match options.value(&TOPIC)? {
            Some(topic) => Topics::Named(topic.to_owned()),
            None => Topics::Matching(options.value(&INCLUDE)?.unwrap_or_default().to_owned()),
        };
        Ok(ConsumerTest { topics, measurement: Measurement::read(&options)?, properties })
    }
}

impl Measurement {
    /// # Errors
    /// The end of the command.
    pub fn read(options: &Options) -> Result<Measurement, Exit> {
        let records = if options.has(&MESSAGES) { &MESSAGES } else { &NUM_RECORDS };
        let interval_ms = options.number(&INTERVAL)?.unwrap_or_default();
        if interval_ms <= 0 {
            return Err(Exception::illegal_argument("Reporting interval must be greater than 0.").into());
        }
        Ok(Measurement {
            records: u64::try_from(options.number::<i64>(records)?.unwrap_or_default()).unwrap_or_default(),
            timeout_ms: options.number(&TIMEOUT)?.unwrap_or_default(),
            interval_ms,
            is_detailed: options.has(&DETAILED),
            has_header: !options.has(&HIDE_HEADER),
            date_format: date_pattern(options.value(&DATE_FORMAT)?.unwrap_or_default())?,
        })
    }

    pub fn warn_if_short(&self, records: u64, out: &mut dyn Write) -> io::Result<()> {
        if records >= self.records {
            return Ok(());
        }
        writeln!(
            out,
            "WARNING: Exiting before consuming the expected number of records: timeout ({} ms) exceeded. You can use the \
             --timeout option to increase the timeout.",
            self.timeout_ms
        )
    }
}

/// Checks the options that have an old name, and reads the properties of the file and of the command line.
///
/// # Errors
/// The end of the command.
pub fn given_properties(options: &Options, env: &mut Environment<'_>) -> Result<Properties, Exit> {
    checks::check_one_of_args(options, &[&MESSAGES, &NUM_RECORDS])?;
    checks::check_invalid_args(options, &CONSUMER_CONFIG, &[&CONFIG])?;
    for (old, new) in [(&MESSAGES, &NUM_RECORDS), (&CONSUMER_CONFIG, &CONFIG)] {
        if options.has(old) {
            writeln!(env.out, "Warning: --{} is deprecated. Use --{} instead.", old.name, new.name)?;
        }
    }
    let mut properties =
        command_config(options, if options.has(&CONSUMER_CONFIG) { &CONSUMER_CONFIG } else { &CONFIG })?;
    properties.extend(checks::parse_key_value_args(&options.values(&PROPERTY), true)?);
    Ok(properties)
}

/// # Errors
/// Java's exception for an invalid pattern.
fn date_pattern(text: &str) -> Result<DatePattern, Exception> {
    DatePattern::new(text).map_err(|fault| match fault {
        PatternFault::UnknownLetter { letter: 'X', count } => {
            Exception::illegal_argument(format!("invalid ISO 8601 format: length={count}"))
        }
        PatternFault::UnknownLetter { letter, .. } => {
            Exception::illegal_argument(format!("Illegal pattern character '{letter}'"))
        }
        PatternFault::OpenQuote => Exception::illegal_argument("Unterminated quote"),
    })
}
