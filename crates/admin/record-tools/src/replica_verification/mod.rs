//! `kafka-replica-verification`: whether all replicas of partitions hold the same batches (Kafka:
//! `ReplicaVerificationTool`). It runs until a signal, or until its output is closed.
//!
//! - [`selection`]: the partitions, their replicas, and the offsets at which the comparison begins
//! - [`fetch`]: requests to all replicas; [`comparison`]: decides from their responses
//! - [`session`]: rounds of both, and the lines that it prints

mod comparison;
mod fetch;
mod selection;
mod session;

use std::io;
use std::sync::atomic::Ordering;

use klamm_client_core::Cluster;
use klamm_config::Properties;

use comparison::Comparison;
use fetch::{Fetcher, Limits};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};
use klamm_tool_base::command_line::log;
use selection::Selection;
use session::Verification;

/// The class that logs.
const CLASS: &str = "org.apache.kafka.tools.ReplicaVerificationTool";

const BROKER_LIST: Opt = Opt::new("broker-list", "REQUIRED: Brokers to connect to, host:port,host:port.")
    .takes("hostname:port,...,hostname:port");
const FETCH_SIZE: Opt = Opt::new("fetch-size", "Maximum number of bytes per partition in a response.")
    .takes("bytes")
    .of(Kind::Integer)
    .or("1048576");
const MAX_WAIT_MS: Opt = Opt::new("max-wait-ms", "Maximum time that a broker waits for new records, in ms.")
    .takes("ms")
    .of(Kind::Integer)
    .or("1000");
const TOPICS_INCLUDE: Opt =
    Opt::new("topics-include", "Regular expression for the names of the topics to compare.")
        .takes("Java regex (String)")
        .or(".*");
const TIME: Opt =
    Opt::new("time", "Start at the first record with this timestamp or a later one, or at the start or end.")
        .takes("timestamp/-1(latest)/-2(earliest)")
        .of(Kind::Long)
        .or("-1");
const REPORT_INTERVAL_MS: Opt =
    Opt::new("report-interval-ms", "Time between two reports of the maximum lag, in ms.")
        .takes("ms")
        .of(Kind::Long)
        .or("30000");
const PARSER: Parser =
    Parser::new(&[BROKER_LIST, FETCH_SIZE, MAX_WAIT_MS, TOPICS_INCLUDE, TIME, REPORT_INTERVAL_MS]);

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 1, or the code of the signal that ended it.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    // Without a signal, only a closed standard output ends it.
    env.checks_output.store(true, Ordering::Relaxed);
    log::warn(env, CLASS, "This tool is deprecated and may be removed in a future major release.")?;
    let ended = perform(arguments, env);
    env.checks_output.store(false, Ordering::Relaxed);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<u8, Exit> {
    let options = PARSER.parse(arguments)?;
    let purpose = "Validate that all replicas for a set of topics have the same data.";
    checks::maybe_print_help_or_version(&options, purpose)?;
    checks::check_required_args(&options, &[&BROKER_LIST])?;
    let servers = options.value(&BROKER_LIST)?;
    settings::validate_servers(servers)?;
    let servers = ("bootstrap.servers".to_owned(), servers.unwrap_or_default().to_owned());
    let cluster = connect::cluster(&Properties::from_iter([servers]), env)?;
    connect::block_on(verify(cluster, &options, env))?
}

async fn verify(cluster: Cluster, options: &Options, env: &mut Environment<'_>) -> Result<u8, Exit> {
    let pattern = options.value(&TOPICS_INCLUDE)?.unwrap_or_default();
    let selection = Selection::find(&cluster, pattern).await?;
    if selection.partitions.is_empty() {
        let text = format!(
            "No topics found. {TOPICS_INCLUDE} if specified, is either filtering out all topics or there is no topic."
        );
        log::error(env, CLASS, text)?;
        return Ok(1);
    }
    let time = options.number(&TIME)?.unwrap_or_default();
    let start = selection.offsets(&cluster, time).await?;
    let report_interval_ms = options.number(&REPORT_INTERVAL_MS)?.unwrap_or_default();
    let limits = Limits {
        bytes_max: options.number(&FETCH_SIZE)?.unwrap_or_default(),
        wait_ms: options.number(&MAX_WAIT_MS)?.unwrap_or_default(),
    };
    let brokers = selection.brokers(&cluster).await?;
    let fetcher = Fetcher { cluster, limits, topic_ids: selection.topic_ids, brokers };
    Verification { fetcher, comparison: Comparison::new(start), report_interval_ms }.run(env).await
}
