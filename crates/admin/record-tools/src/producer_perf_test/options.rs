//! The command line (Kafka: `ProducerPerformance.argParser`, `ConfigPostProcessor`).

use std::time::Duration;

use klamm_base::rng::random_uuid;
use klamm_config::Properties;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches, UsageFault};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::producer_options::{self, CONFIG, PRODUCER_CONFIG, TOPIC};
use klamm_tool_base::exception::Exception;

use super::payloads::{Keys, Payloads, read_file};

const SERVER: ArgOpt = producer_options::SERVER.metavar("BOOTSTRAP-SERVER");
const NUM_RECORDS: ArgOpt =
    ArgOpt::long_only("num-records", ArgTakes::Long, "Number of records.").required().metavar("NUM-RECORDS");
const DELIMITER: ArgOpt = ArgOpt::long_only(
    "payload-delimiter",
    ArgTakes::Value,
    "Regular expression that separates the values in --payload-file; by default a line end.",
)
.metavar("PAYLOAD-DELIMITER");
const THROUGHPUT: ArgOpt = ArgOpt::long_only(
    "throughput",
    ArgTakes::Double,
    "Maximum number of records per second; -1 for no limit.",
)
.required();
const PRODUCER_PROPS: ArgOpt =
    ArgOpt::long_only("producer-props", ArgTakes::Several, "(DEPRECATED) Old name of --command-property.")
        .metavar("PROP-NAME=PROP-VALUE");
const PROPERTY: ArgOpt = ArgOpt::long_only(
    "command-property",
    ArgTakes::Several,
    "Settings of the producer; they override --command-config.",
)
.metavar("PROP-NAME=PROP-VALUE");
const PRINT_METRICS: ArgOpt = ArgOpt::long_only(
    "print-metrics",
    ArgTakes::Nothing,
    "Accepted without effect: this client has no metrics.",
);
const TRANSACTIONAL_ID: ArgOpt = ArgOpt::long_only(
    "transactional-id",
    ArgTakes::Value,
    "Write in transactions with this transactional id.",
)
.metavar("TRANSACTIONAL-ID");
const TRANSACTION_DURATION: ArgOpt = ArgOpt::long_only(
    "transaction-duration-ms",
    ArgTakes::Long,
    "Time after which a transaction is committed, in ms; by default 3000. Without --transactional-id, a \
     random id is used.",
)
.metavar("TRANSACTION-DURATION");
const WARMUP: ArgOpt = ArgOpt::long_only(
    "warmup-records",
    ArgTakes::Long,
    "Number of records at the start that the steady-state results leave out.",
)
.metavar("WARMUP-RECORDS");
const INTERVAL: ArgOpt = ArgOpt::long_only(
    "reporting-interval",
    ArgTakes::Long,
    "Time between progress lines, in ms; by default 5000.",
)
.metavar("INTERVAL-MS");
const KEY_RANGE: ArgOpt =
    ArgOpt::long_only("record-key-range", ArgTakes::Integer, "Number of different keys.")
        .metavar("KEY-RANGE");
const KEY_DISTRIBUTION: ArgOpt = ArgOpt::long_only(
    "key-distribution",
    ArgTakes::OneOf(&["none", "range", "random"]),
    "Keys of the records: none, range (ascending numbers) or random (random numbers).",
);
const SEED: ArgOpt =
    ArgOpt::long_only("random-seed", ArgTakes::Long, "Seed of random keys and values; by default 0.")
        .metavar("RANDOM-SEED");
const RECORD_SIZE: ArgOpt =
    ArgOpt::long_only("record-size", ArgTakes::Integer, "Size of random values, in bytes.")
        .metavar("RECORD-SIZE")
        .required()
        .exclusive(1);
const PAYLOAD_FILE: ArgOpt =
    ArgOpt::long_only("payload-file", ArgTakes::Value, "File with values; each record gets a random one.")
        .metavar("PAYLOAD-FILE")
        .required()
        .exclusive(1);
const MONOTONIC: ArgOpt =
    ArgOpt::long_only("payload-monotonic", ArgTakes::Nothing, "Write ascending numbers as values.")
        .required()
        .exclusive(1);

pub const PARSER: ArgParser = ArgParser {
    prog: "kafka-producer-perf-test",
    description: "Measures throughput and latency of writing to a topic.",
    options: &[
        SERVER,
        TOPIC,
        NUM_RECORDS,
        DELIMITER,
        THROUGHPUT,
        PRODUCER_PROPS,
        PROPERTY,
        PRODUCER_CONFIG,
        CONFIG,
        PRINT_METRICS,
        TRANSACTIONAL_ID,
        TRANSACTION_DURATION,
        WARMUP,
        INTERVAL,
        KEY_RANGE,
        KEY_DISTRIBUTION.metavar("KEY-DISTRIBUTION"),
        SEED,
        RECORD_SIZE,
        PAYLOAD_FILE,
        MONOTONIC,
    ],
    subcommands: &[],
    metavar: None,
};

/// A measurement.
pub struct ProducerTest {
    pub topic: String,
    pub records: u64,
    pub warmup_records: u64,
    /// Records per second; below 0: no limit.
    pub throughput: f64,
    pub reporting_interval: Duration,
    pub payloads: Payloads,
    pub properties: Properties,
    /// `None` without transactions.
    pub transaction_duration: Option<Duration>,
}

/// Checks the options, and reads the files that they name.
///
/// # Errors
/// The end of the command.
pub fn read(matches: &Matches, env: &mut Environment<'_>) -> Result<ProducerTest, Exit> {
    let long = |option: &ArgOpt, default: i64| number(matches, option).unwrap_or(default);
    check(matches)?;
    let keys = match (matches.value(KEY_DISTRIBUTION.long), number::<i32>(matches, &KEY_RANGE)) {
        (Some("range"), Some(range)) => Keys::InTurn { range },
        (Some("random"), Some(range)) => Keys::Random { range },
        _ => Keys::None,
    };
    let values = match matches.value(PAYLOAD_FILE.long) {
        Some(path) => read_file(path, matches.value(DELIMITER.long), env)?,
        None => Vec::new(),
    };
    let size = number::<i32>(matches, &RECORD_SIZE).and_then(|size| usize::try_from(size).ok());
    let properties = properties(matches, env)?;
    let is_transactional = properties.contains_key("transactional.id");
    let duration = u64::try_from(long(&TRANSACTION_DURATION, 3000)).unwrap_or_default();
    Ok(ProducerTest {
        topic: matches.value(TOPIC.long).unwrap_or_default().to_owned(),
        records: u64::try_from(long(&NUM_RECORDS, 0)).unwrap_or_default(),
        warmup_records: u64::try_from(long(&WARMUP, 0)).unwrap_or_default(),
        throughput: number(matches, &THROUGHPUT).unwrap_or(-1.0),
        reporting_interval: Duration::from_millis(long(&INTERVAL, 5000).unsigned_abs()),
        payloads: Payloads::new(long(&SEED, 0), keys, values, size),
        properties,
        transaction_duration: is_transactional.then(|| Duration::from_millis(duration)),
    })
}

fn number<T: std::str::FromStr>(matches: &Matches, option: &ArgOpt) -> Option<T> {
    matches.value(option.long).and_then(|value| value.parse().ok())
}

/// Checks values and combinations, in Kafka's order.
fn check(matches: &Matches) -> Result<(), UsageFault> {
    let is_positive = |option: &ArgOpt| number::<i64>(matches, option).is_none_or(|value| value > 0);
    let given = |option: &ArgOpt| matches.is_given(option.long);
    let records = number::<i64>(matches, &NUM_RECORDS).unwrap_or_default();
    let has_keys = !matches!(matches.value(KEY_DISTRIBUTION.long), None | Some("none"));
    let sources = [&SERVER, &PROPERTY, &PRODUCER_PROPS, &PRODUCER_CONFIG, &CONFIG];
    let checks = [
        (is_positive(&NUM_RECORDS), "--num-records should be greater than zero."),
        (
            number::<i64>(matches, &WARMUP).unwrap_or_default().max(0) < records,
            "The value for --warmup-records must be strictly fewer than the number of records in the test, \
             --num-records.",
        ),
        (is_positive(&RECORD_SIZE), "--record-size should be greater than zero."),
        (
            sources.into_iter().any(given),
            "At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or \
             --command-config must be specified.",
        ),
        (
            !(given(&PROPERTY) && given(&PRODUCER_PROPS)),
            "--command-property and --producer-props cannot be specified together.",
        ),
        (
            !(given(&CONFIG) && given(&PRODUCER_CONFIG)),
            "--command-config and --producer.config cannot be specified together.",
        ),
        (is_positive(&TRANSACTION_DURATION), "--transaction-duration-ms should be greater than zero."),
        (is_positive(&INTERVAL), "--reporting-interval should be greater than zero."),
        (is_positive(&KEY_RANGE), "--record-key-range should be greater than zero."),
        (
            !has_keys || given(&KEY_RANGE),
            "--record-key-range is required when --key-distribution is 'range' or 'random'.",
        ),
        (
            has_keys || !given(&KEY_RANGE),
            "--key-distribution must be 'range' or 'random' when --record-key-range is specified.",
        ),
    ];
    match checks.into_iter().find(|(is_valid, _)| !is_valid) {
        Some((_, text)) => Err(UsageFault::Invalid(text)),
        None => Ok(()),
    }
}

/// The settings of the producer.
fn properties(matches: &Matches, env: &mut Environment<'_>) -> Result<Properties, Exit> {
    for (old, new) in [(&PRODUCER_PROPS, &PROPERTY), (&PRODUCER_CONFIG, &CONFIG)] {
        if matches.is_given(old.long) {
            writeln!(
                env.out,
                "Option --{} has been deprecated and will be removed in a future version. Use --{} instead.",
                old.long, new.long
            )?;
        }
    }
    let file = matches.value(CONFIG.long).or(matches.value(PRODUCER_CONFIG.long));
    let mut properties = file.map(settings::load_properties).transpose()?.unwrap_or_default();
    let given = matches.values(PROPERTY.long).iter().chain(matches.values(PRODUCER_PROPS.long));
    for text in given {
        let property = text.trim_end_matches('=').split_once('=').filter(|(_, value)| !value.contains('='));
        let invalid = || Exception::illegal_argument(format!("Invalid property: {text}"));
        let (name, value) = property.ok_or_else(invalid)?;
        properties.insert(name.to_owned(), value.to_owned());
    }
    properties.entry("client.id".to_owned()).or_insert_with(|| "perf-producer-client".to_owned());
    if let Some(servers) = matches.value(SERVER.long) {
        properties.insert("bootstrap.servers".to_owned(), servers.to_owned());
    }
    if let Some(id) = matches.value(TRANSACTIONAL_ID.long) {
        properties.insert("transactional.id".to_owned(), id.to_owned());
    } else if matches.is_given(TRANSACTION_DURATION.long) {
        let random = || format!("performance-producer-{}", random_uuid(env.rng));
        properties.entry("transactional.id".to_owned()).or_insert_with(random);
    }
    Ok(properties)
}
