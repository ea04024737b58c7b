//! `kafka-console-consumer`: shows the records of topics (Kafka: `ConsoleConsumer`).
//!
//! Difference from Kafka 4.4: the records of one poll are written together, not one by one.
//!
//! ```text
//! consumer ─► session: records of one poll as text ─► thread: standard output ─► the next poll commits what was written
//! ```
//!
//! - [`options`]: the command line; [`source`]: a partition, or a member of a group
//! - [`session`]: from the first poll to leaving the group; [`output`]: the thread that writes
//! - [`batch`]: the records of a poll as text; [`schemas`]: data as JSON, for `kafka-avro-console-consumer` and the two
//!   others
//! - [`printer`], [`formatter`]: records as lines; [`deserializer`]: bytes as objects
//! - [`coordinator_records`]: records of Kafka's own topics as JSON

mod batch;
mod coordinator_records;
mod deserializer;
mod formatter;
pub(crate) mod options;
pub(crate) mod output;
pub(crate) mod printer;
mod schemas;
pub(crate) mod session;
mod source;

use std::io;

use klamm_base::TopicPartition;
use klamm_client_core::Cluster;
use klamm_client_core::consumer::Consumer;
use klamm_client_core::group::{GroupConsumer, GroupProtocol, Subscription};
use klamm_client_core::properties::ConsumerSettings;
use klamm_client_core::registry::Format;
use klamm_wire::ApiKey;

use batch::CLASS;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::warnings;
use klamm_tool_base::command_line::exit::{Ending, Exit};
use klamm_tool_base::command_line::log;
use klamm_tool_base::command_line::pattern::JavaPattern;
use klamm_tool_base::command_line::print_stream::print_error;
use klamm_tool_base::exception::Exception;
use options::{ConsumerCommand, PARSER};
use output::Output;
use session::ConsumerSession;
use source::RecordSource;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER);

/// One run of the tool: 0, 1, or 128 and the number of a signal.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    run_for(None, arguments, env)
}

/// Like [`run`]. With a format, the tool is Confluent's consumer for it.
pub fn run_for(format: Option<Format>, arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let command = match ConsumerCommand::read(format, arguments, env) {
        Ok(command) => command,
        Err(exit) => return ENDING.report(Err(exit), env),
    };
    let code = match output::run(env, |output, env| connect::block_on(consume(&command, output, env))?) {
        Ok(code) => code,
        Err(exit) => report(exit, &ENDING, CLASS, env)?,
    };
    if command.says_events() {
        writeln!(env.out, "shutdown_complete")?;
    }
    Ok(code)
}

/// Logs the fault that ended the run, as Kafka does.
pub(crate) fn report(
    exit: Exit,
    ending: &Ending<'_>,
    class: &str,
    env: &mut Environment<'_>,
) -> io::Result<u8> {
    let thrown = match exit {
        Exit::Option(fault) => format!("{}: {fault}", fault.class()),
        Exit::Exception(exception) => exception.to_string(),
        exit => return ending.report(Err(exit), env),
    };
    log::error(env, class, "Unknown error when running consumer: ")?;
    writeln!(env.err, "{thrown}")?;
    Ok(1)
}

async fn consume(command: &ConsumerCommand, output: Output, env: &mut Environment<'_>) -> Result<u8, Exit> {
    let (mut settings, security) = connect::consumer_settings(&command.consumer_properties, env)?;
    let client = format!(
        "Consumer clientId={}, groupId={}",
        settings.cluster.connection.client_id,
        settings.group.as_ref().map_or("null", |group| &group.group_id)
    );
    warnings::log_unreachable_servers(&mut settings.cluster, client.clone());
    let topic = command.topic()?.map(str::to_owned);
    let creates = settings.consumer.create_topics;
    let cluster = Cluster::with_security(settings.cluster.clone(), security);
    let is_classic = settings.group.as_ref().is_some_and(|group| group.protocol == GroupProtocol::Classic);
    if is_classic && command.partition.is_none() && offers_consumer_protocol(&cluster).await {
        writeln!(
            env.err,
            "The consumer rebalance protocol (KIP-848) is production-ready! Set group.protocol=consumer to try it out. \
             See https://kafka.apache.org/documentation/#consumer_rebalance_protocol"
        )?;
    }
    let source = source(command, settings, &cluster)?;
    ConsumerSession::new(command, cluster, source, client, output)?.run(topic.filter(|_| creates), env).await
}

/// Whether the cluster supports the consumer rebalance protocol; false when no node answers. Kafka's tool prints its
/// hint without this check.
async fn offers_consumer_protocol(cluster: &Cluster) -> bool {
    let connection = cluster.any().await;
    connection.is_ok_and(|node| node.ranges().version_of(ApiKey::ConsumerGroupHeartbeat, i16::MAX).is_ok())
}

fn source(
    command: &ConsumerCommand,
    settings: ConsumerSettings,
    cluster: &Cluster,
) -> Result<RecordSource, Exit> {
    let topic = command.topic()?;
    let mut consumer = Consumer::new(cluster.clone(), settings.consumer);
    if let (Some(topic), Some(partition)) = (topic, command.partition) {
        consumer.assign([(TopicPartition::new(topic, partition), command.start)]);
        return Ok(RecordSource::Alone(Box::new(consumer)));
    }
    let subscription = match topic {
        Some(topic) => Subscription::Topics([topic.to_owned()].into()),
        None => Subscription::Matching(pattern(command.include()?.unwrap_or_default())?),
    };
    let group = settings.group.ok_or_else(|| Exception::illegal_argument("group.id is not set"))?;
    Ok(RecordSource::Member(Box::new(GroupConsumer::new(consumer, group, subscription))))
}

pub type Accepts = Box<dyn Fn(&str) -> bool + Send + Sync>;

/// A pattern for whole names. A name that takes too many steps to match is left out, with a message on standard error.
pub fn pattern(text: &str) -> Result<Accepts, Exception> {
    let none = |_| {
        Exception::new(
            "java.util.regex.PatternSyntaxException",
            format!("invalid regular expression: {text}"),
        )
    };
    let pattern = JavaPattern::new(text).map_err(none)?;
    Ok(Box::new(move |name| {
        pattern.matches(name).unwrap_or_else(|exception| {
            print_error(format_args!("{exception}\n"));
            false
        })
    }))
}
