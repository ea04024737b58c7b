//! The command line (Kafka: `ShareConsumerPerformance.ShareConsumerPerfOptions`).

use klamm_config::Properties;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Parser, checks};
use klamm_tool_base::exception::Exception;

use crate::consumer_perf_test::options::{
    self as common, CONFIG, CONSUMER_CONFIG, DATE_FORMAT, HIDE_HEADER, INTERVAL, MESSAGES, Measurement,
    NUM_RECORDS, PRINT_METRICS, PROPERTY, SERVER, SOCKET_BUFFER, TIMEOUT, TOPIC,
};

const GROUP: Opt = Opt::new("group", "Share group to join.").takes("gid").or("perf-share-consumer");
const FETCH_SIZE: Opt = Opt { help: "Maximum number of bytes in a response.", ..common::FETCH_SIZE };
const DETAILED: Opt =
    Opt::new("show-detailed-stats", "Also print a line for each consumer and reporting interval.");
const THREADS: Opt =
    Opt::new("threads", "Number of share consumers.").takes("count").of(Kind::Integer).or("1");
const CONSUMER_STATS: Opt = Opt::new("show-consumer-stats", "Also print a summary for each consumer.");

pub const PARSER: Parser = Parser::new(&[
    SERVER,
    TOPIC,
    GROUP,
    FETCH_SIZE,
    PROPERTY,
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
    THREADS,
    CONSUMER_STATS,
]);

/// A valid command line.
pub struct ShareTest {
    pub topic: String,
    pub consumers: usize,
    pub has_consumer_stats: bool,
    pub asks_for_metrics: bool,
    pub measurement: Measurement,
    pub properties: Properties,
}

impl ShareTest {
    /// Reads the command line, and checks it in Kafka's order.
    ///
    /// # Errors
    /// The end of the command.
    pub fn read(arguments: &[String], env: &mut Environment<'_>) -> Result<ShareTest, Exit> {
        let options = PARSER.parse(arguments).map_err(|fault| Exit::usage(fault.to_string()))?;
        checks::maybe_print_help_or_version(
            &options,
            "This tool is used to verify the share consumer performance.",
        )?;
        checks::check_required_args(&options, &[&TOPIC, &SERVER])?;
        let mut properties = common::given_properties(&options, env)?;
        for (name, option) in [
            ("bootstrap.servers", SERVER),
            ("group.id", GROUP),
            ("receive.buffer.bytes", SOCKET_BUFFER),
            ("fetch.max.bytes", FETCH_SIZE),
        ] {
            properties.insert(name.to_owned(), options.value(&option)?.unwrap_or_default().to_owned());
        }
        properties.insert("check.crcs".to_owned(), "false".to_owned());
        properties.entry("client.id".to_owned()).or_insert_with(|| "perf-share-consumer-client".to_owned());
        let consumers = options.number::<i32>(&THREADS)?.and_then(|count| usize::try_from(count).ok());
        let no_consumer = || Exception::illegal_argument("The number of threads must be greater than 0.");
        Ok(ShareTest {
            topic: options.value(&TOPIC)?.unwrap_or_default().to_owned(),
            consumers: consumers.filter(|count| *count > 0).ok_or_else(no_consumer)?,
            has_consumer_stats: options.has(&CONSUMER_STATS),
            asks_for_metrics: options.has(&PRINT_METRICS),
            measurement: Measurement::read(&options)?,
            properties,
        })
    }
}
