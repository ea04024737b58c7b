//! The command line (Kafka: `EndToEndLatency.EndToEndLatencyCommandOptions`).

use klamm_config::Properties;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::settings::command_config;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};

const SERVER: Opt = Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.")
    .takes("bootstrap-server");
const TOPIC: Opt =
    Opt::new("topic", "REQUIRED: Topic to use, which is created if it does not exist.").takes("topic-name");
const NUM_RECORDS: Opt =
    Opt::new("num-records", "REQUIRED: Number of records.").takes("count").of(Kind::Integer);
const ACKS: Opt =
    Opt::new("producer-acks", "REQUIRED: Replicas that must acknowledge a record: 1 (the leader) or all.")
        .takes("producer-acks");
const RECORD_SIZE: Opt =
    Opt::new("record-size", "REQUIRED: Size of a value in bytes.").takes("bytes").of(Kind::Integer);
const KEY_SIZE: Opt = size("record-key-size", "Size of a key in bytes.");
const HEADER_KEY_SIZE: Opt = size("record-header-key-size", "Size of a header's key in bytes.");
const HEADER_SIZE: Opt = size("record-header-size", "Size of a header's value in bytes; -1 for null.");
const NUM_HEADERS: Opt =
    Opt::new("num-headers", "Number of headers per record.").may_take("count").of(Kind::Integer).or("0");
const CONFIG: Opt = Opt::new("command-config", "Properties file for the clients.").may_take("config-file");

const fn size(name: &'static str, help: &'static str) -> Opt {
    Opt::new(name, help).may_take("bytes").of(Kind::Integer).or("0")
}

pub const PARSER: Parser = Parser::new(&[
    SERVER,
    TOPIC,
    NUM_RECORDS,
    ACKS,
    RECORD_SIZE,
    KEY_SIZE,
    HEADER_KEY_SIZE,
    HEADER_SIZE,
    NUM_HEADERS,
    CONFIG,
]);

/// A measurement.
pub struct LatencyTest {
    pub topic: String,
    pub records: usize,
    pub key_size: usize,
    pub value_size: usize,
    pub headers: usize,
    pub header_key_size: usize,
    /// `None`: headers without a value.
    pub header_size: Option<usize>,
    pub acks: String,
    /// The settings that all clients share.
    pub properties: Properties,
}

impl LatencyTest {
    /// Reads the command line, and checks it in Kafka's order.
    ///
    /// # Errors
    /// The end of the command.
    pub fn read(arguments: &[String], env: &mut Environment<'_>) -> Result<LatencyTest, Exit> {
        let arguments = named(arguments, env)?;
        let options = PARSER.parse(&arguments).map_err(|fault| Exit::usage(fault.to_string()))?;
        let purpose =
            "This tool measures end-to-end latency in Kafka by sending messages and timing their reception.";
        checks::maybe_print_help_or_version(&options, purpose)?;
        checks::check_required_args(&options, &[&SERVER, &TOPIC, &NUM_RECORDS, &ACKS, &RECORD_SIZE])?;
        let acks = options.value(&ACKS)?.unwrap_or_default().to_owned();
        if !["1", "all"].contains(&&*acks) {
            return Err(Exit::usage(
                "Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' \
                 or 'all'.",
            ));
        }
        let records = at_least(&options, &NUM_RECORDS, 1, "a positive integer")?;
        let value_size = at_least(&options, &RECORD_SIZE, 0, NOT_NEGATIVE)?;
        let key_size = at_least(&options, &KEY_SIZE, 0, NOT_NEGATIVE)?;
        let header_key_size = at_least(&options, &HEADER_KEY_SIZE, 0, NOT_NEGATIVE)?;
        let or_null = "a non-negative integer or -1 for null header value";
        let header_size = at_least(&options, &HEADER_SIZE, -1, or_null)?;
        let headers = at_least(&options, &NUM_HEADERS, 0, NOT_NEGATIVE)?;
        let mut properties = command_config(&options, &CONFIG)?;
        let servers = options.value(&SERVER)?.unwrap_or_default();
        properties.insert("bootstrap.servers".to_owned(), servers.to_owned());
        let size = |number: i32| usize::try_from(number).ok();
        Ok(LatencyTest {
            topic: options.value(&TOPIC)?.unwrap_or_default().to_owned(),
            records: size(records).unwrap_or_default(),
            key_size: size(key_size).unwrap_or_default(),
            value_size: size(value_size).unwrap_or_default(),
            headers: size(headers).unwrap_or_default(),
            header_key_size: size(header_key_size).unwrap_or_default(),
            header_size: size(header_size),
            acks,
            properties,
        })
    }
}

const NOT_NEGATIVE: &str = "a non-negative integer";

fn at_least(options: &Options, option: &Opt, min: i32, what: &str) -> Result<i32, Exit> {
    let number = options.number(option)?.unwrap_or_default();
    match number >= min {
        true => Ok(number),
        false => Err(Exit::usage(format!("Value for --{} must be {what}.", option.name))),
    }
}

/// Arguments without names, as before Kafka 4.2, with their names.
fn named(arguments: &[String], env: &mut Environment<'_>) -> Result<Vec<String>, Exit> {
    const ORDER: [&Opt; 6] = [&SERVER, &TOPIC, &NUM_RECORDS, &ACKS, &RECORD_SIZE, &CONFIG];
    let is_name = |word: &String| ORDER[..5].iter().any(|option| *word == format!("--{}", option.name));
    if arguments.is_empty() || arguments.iter().any(is_name) {
        return Ok(arguments.to_vec());
    }
    if !(5..=6).contains(&arguments.len()) {
        return Err(Exit::line(format!(
            "Invalid number of arguments. Expected 5 or 6 positional arguments, but got {}. Usage: bootstrap-server topic \
             num-records producer-acks record-size [optional] command-config",
            arguments.len()
        )));
    }
    writeln!(
        env.out,
        "WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named \
         arguments instead: --bootstrap-server, --topic, --num-records, --producer-acks, --record-size, --command-config"
    )?;
    let named = ORDER.iter().zip(arguments);
    Ok(named.flat_map(|(option, value)| [format!("--{}", option.name), value.clone()]).collect())
}
