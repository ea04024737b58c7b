//! `kafka-transactions`: describes transactions and their producers, and aborts those that hang
//! (Kafka: `TransactionsCommand`).
//!
//! - [`abort`]: ends transactions; [`find_hanging`]: those that no coordinator will end

mod abort;
mod find_hanging;

use std::collections::BTreeSet;
use std::io;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::transactions::{
    ProducerState, TransactionDescription, TransactionFilter, describe_producers, describe_transaction,
    list_transactions,
};
use klamm_client_core::{ClientFault, Cluster};
use klamm_java::JavaHashMap;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches};
use klamm_tool_base::command_line::environment::wall_clock_ms;
use klamm_tool_base::command_line::exit::{Ending, Exit, KAFKA_VERSION};
use klamm_tool_base::command_line::log;
use klamm_tool_base::command_line::sub_commands::{SubCommand, SubCommands};
use klamm_tool_base::command_line::tables;
use klamm_tool_base::exception::Exception;

const VERSION: ArgOpt = ArgOpt::new("version", 'v', ArgTakes::Nothing, "Print the version.").shown_short();
const COMMAND_CONFIG: ArgOpt = settings::COMMAND_CONFIG.metavar("FILE");
const SERVER: ArgOpt =
    ArgOpt::long_only("bootstrap-server", ArgTakes::Value, "Brokers to connect to, host:port,host:port.")
        .required()
        .metavar("host:port");
const TOPIC: ArgOpt = ArgOpt::long_only("topic", ArgTakes::Value, "Name of the topic.");
const PARTITION: ArgOpt = ArgOpt::long_only("partition", ArgTakes::Integer, "Number of the partition.");
const BROKER_ID: ArgOpt =
    ArgOpt::long_only("broker-id", ArgTakes::Integer, "Id of a broker with a replica of the partition.");
const TRANSACTIONAL_ID: ArgOpt =
    ArgOpt::long_only("transactional-id", ArgTakes::Value, "Transactional id.").required();
const DURATION: ArgOpt = ArgOpt::long_only(
    "duration-filter",
    ArgTakes::Long,
    "Minimum age of a transaction, in ms; negative: no minimum.",
);
const PATTERN: ArgOpt = ArgOpt::long_only(
    "transactional-id-pattern",
    ArgTakes::Value,
    "Regular expression for transactional ids.",
);

const TRANSACTIONS: ArgParser = ArgParser {
    prog: "kafka-transactions.sh",
    description: "Describes transactions and their producers, and aborts hanging transactions.",
    options: &[VERSION, COMMAND_CONFIG, SERVER],
    subcommands: &[
        ("list", "List transactions."),
        ("describe", "Describe a transactional id."),
        ("describe-producers", "Describe the producers of a partition."),
        ("abort", "Abort a hanging transaction in one partition."),
        ("find-hanging", "Find open transactions that no coordinator will complete."),
        ("forceTerminateTransaction", "Abort the transaction of a transactional id, and fence its producer."),
    ],
    metavar: Some("COMMAND"),
};

const fn sub(prog: &'static str, options: &'static [ArgOpt]) -> ArgParser {
    ArgParser { prog, description: "", options, subcommands: &[], metavar: None }
}

const LIST: ArgParser = sub("kafka-transactions.sh list", &[DURATION, PATTERN]);
const DESCRIBE: ArgParser = sub("kafka-transactions.sh describe", &[TRANSACTIONAL_ID]);
const DESCRIBE_PRODUCERS: ArgParser =
    sub("kafka-transactions.sh describe-producers", &[BROKER_ID, TOPIC.required(), PARTITION.required()]);

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::argparse(&TRANSACTIONS);

const COMMANDS: SubCommands = SubCommands {
    main: &TRANSACTIONS,
    parsers: &[
        ("list", &LIST),
        ("describe", &DESCRIBE),
        ("describe-producers", &DESCRIBE_PRODUCERS),
        ("abort", &abort::ABORT),
        ("find-hanging", &find_hanging::FIND_HANGING),
        ("forceTerminateTransaction", &abort::TERMINATE),
    ],
    help_code: 1,
    reads_files: false,
};

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let is_command = |word: &&String| TRANSACTIONS.subcommands.iter().any(|(name, _)| name == word);
    let mut before_command = arguments.iter().take_while(|word| !is_command(word));
    if before_command.any(|word| word == "--version" || word == "-v") {
        return writeln!(env.out, "{KAFKA_VERSION}").map(|()| 0);
    }
    let command = COMMANDS.parse(arguments, env);
    let ended = command.and_then(|command| perform(&command, env)).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(command: &SubCommand, env: &mut Environment<'_>) -> Result<(), Exit> {
    let SubCommand { name, common, matches } = command;
    let properties = settings::bootstrap_properties(common.value(COMMAND_CONFIG.long), common)?;
    let cluster = connect::cluster(&properties, env)?;
    let work = async {
        match *name {
            "list" => list(&cluster, matches, env).await,
            "describe" => describe(&cluster, matches, env).await,
            "describe-producers" => producers(&cluster, matches, env).await,
            "abort" => abort::abort(&cluster, matches).await,
            "find-hanging" => find_hanging::find(&cluster, matches, env).await,
            _ => abort::terminate(&cluster, matches).await,
        }
    };
    connect::block_on(work)?
}

/// The end of a command after an error of the cluster. `refused` is the message of Kafka's admin client for an error
/// code.
fn failed(
    what: impl std::fmt::Display,
    fault: ClientFault,
    call: &str,
    refused: impl Fn(ErrorCode) -> String,
) -> Exit {
    let why = match fault.error_code() {
        Some(error) => refused(error),
        None => Exception::of_fault(fault, call).message().to_owned(),
    };
    Exit::line(format!("{what}: {why}. Enable debug logging for additional detail."))
}

fn number<T: std::str::FromStr>(matches: &Matches, option: &ArgOpt) -> Option<T> {
    matches.value(option.long).and_then(|value| value.parse().ok())
}

/// The partition of `--topic` and `--partition`, which the parser requires.
fn partition_of(matches: &Matches) -> TopicPartition {
    let topic = matches.value(TOPIC.long).unwrap_or_default();
    TopicPartition::new(topic, number(matches, &PARTITION).unwrap_or_default())
}

async fn list(cluster: &Cluster, matches: &Matches, env: &mut Environment<'_>) -> Result<(), Exit> {
    let filter = TransactionFilter {
        duration_ms: number(matches, &DURATION),
        pattern: matches.value(PATTERN.long).map(str::to_owned),
        producer_ids: Vec::new(),
    };
    let mut rows = Vec::new();
    for (broker, transactions) in listed(cluster, &filter, "Failed to list transactions", env).await? {
        for transaction in transactions {
            rows.push(vec![
                transaction.transactional_id,
                broker.to_string(),
                transaction.producer_id.to_string(),
                transaction.transaction_state,
            ]);
        }
    }
    let headers = ["TransactionalId", "Coordinator", "ProducerId", "TransactionState"];
    Ok(tables::write(&headers, &rows, env.out)?)
}

type Listed = Vec<(i32, Vec<klamm_client_core::admin::transactions::TransactionListing>)>;

/// The transactions by the broker that coordinates them. `what` is the message after an error.
async fn listed(
    cluster: &Cluster,
    filter: &TransactionFilter,
    what: &str,
    env: &mut Environment<'_>,
) -> Result<Listed, Exit> {
    const CALL: &str = "listTransactions(api=LIST_TRANSACTIONS)";
    let unnamed = |_| "the brokers are unknown".to_owned();
    let brokers =
        list_transactions(cluster, filter).await.map_err(|fault| failed(what, fault, CALL, unnamed))?;
    let mut listed = Vec::new();
    for (broker, transactions) in brokers {
        let id = broker.id;
        let transactions = match transactions {
            Ok(transactions) => transactions,
            Err(fault) => {
                if let Some(error) = fault.error_code() {
                    let text = format!(
                        "[AdminClient clientId=adminclient-1] The `ListTransactions` request sent to broker {id} failed \
                         because of an unexpected error {}",
                        error.name()
                    );
                    let class = "org.apache.kafka.clients.admin.internals.ListTransactionsHandler";
                    log::error(env, class, text)?;
                }
                let why = |_| {
                    format!(
                        "ListTransactions request sent to broker {id} failed with an unexpected exception"
                    )
                };
                return Err(failed(what, fault, CALL, why));
            }
        };
        listed.push((id, transactions));
    }
    Ok(listed)
}

async fn describe(cluster: &Cluster, matches: &Matches, env: &mut Environment<'_>) -> Result<(), Exit> {
    let id = matches.value(TRANSACTIONAL_ID.long).unwrap_or_default();
    let found = describe_transaction(cluster, id).await.map_err(|fault| {
        let what = format!("Failed to describe transaction state of transactional-id `{id}`");
        not_described(what, fault, id)
    })?;
    let TransactionDescription { coordinator, start_time_ms, state, .. } = &found;
    let or_none = |number: Option<i64>| number.map_or_else(|| "None".to_owned(), |number| number.to_string());
    let mut partitions = JavaHashMap::<TopicPartition, ()>::default();
    found.partitions.iter().for_each(|partition| partitions.insert(partition.clone(), ()));
    let partitions: Vec<String> = partitions.iter().map(|(partition, ())| partition.to_string()).collect();
    let row = vec![
        coordinator.id.to_string(),
        id.to_owned(),
        found.producer_id.to_string(),
        found.producer_epoch.to_string(),
        state.clone(),
        found.timeout_ms.to_string(),
        or_none(*start_time_ms),
        or_none(start_time_ms.map(|start| wall_clock_ms() - start)),
        partitions.join(","),
    ];
    let headers = [
        "CoordinatorId",
        "TransactionalId",
        "ProducerId",
        "ProducerEpoch",
        "TransactionState",
        "TransactionTimeoutMs",
        "CurrentTransactionStartTimeMs",
        "TransactionDurationMs",
        "TopicPartitions",
    ];
    Ok(tables::write(&headers, &[row], env.out)?)
}

fn not_described(what: impl std::fmt::Display, fault: ClientFault, id: &str) -> Exit {
    failed(what, fault, "describeTransactions(api=DESCRIBE_TRANSACTIONS)", |error| {
        let why = match error {
            ErrorCode::TransactionalIdAuthorizationFailed => "due to authorization failure",
            ErrorCode::TransactionalIdNotFound => "because the ID could not be found",
            _ => "due to unexpected error",
        };
        format!("DescribeTransactions request for transactionalId `{id}` failed {why}")
    })
}

async fn producers(cluster: &Cluster, matches: &Matches, env: &mut Environment<'_>) -> Result<(), Exit> {
    let partition = partition_of(matches);
    let broker = number(matches, &BROKER_ID);
    let producers = producers_of(cluster, &partition, broker).await.map_err(|fault| {
        let place = broker.map_or_else(|| "leader".to_owned(), |broker| format!("broker {broker}"));
        let what = format!("Failed to describe producers for partition {partition} on {place}");
        producers_not_described(what, fault, &partition, broker)
    })?;
    let row = |producer: ProducerState| {
        let start = producer.current_txn_start_offset;
        vec![
            producer.producer_id.to_string(),
            producer.producer_epoch.to_string(),
            producer.coordinator_epoch.to_string(),
            producer.last_sequence.to_string(),
            producer.last_timestamp.to_string(),
            if start < 0 { "None".to_owned() } else { start.to_string() },
        ]
    };
    let headers = [
        "ProducerId",
        "ProducerEpoch",
        "LatestCoordinatorEpoch",
        "LastSequence",
        "LastTimestamp",
        "CurrentTransactionStartOffset",
    ];
    let rows: Vec<Vec<String>> = producers.into_iter().map(row).collect();
    Ok(tables::write(&headers, &rows, env.out)?)
}

async fn producers_of(
    cluster: &Cluster,
    partition: &TopicPartition,
    broker: Option<i32>,
) -> Result<Vec<ProducerState>, ClientFault> {
    let mut found = describe_producers(cluster, BTreeSet::from([partition.clone()]), broker).await;
    let unknown = || Err(ClientFault::refused(ErrorCode::UnknownServerError));
    found.remove(partition).unwrap_or_else(unknown)
}

fn producers_not_described(
    what: impl std::fmt::Display,
    fault: ClientFault,
    partition: &TopicPartition,
    broker: Option<i32>,
) -> Exit {
    // The client searches for the leader until the timeout.
    let fault = match fault.error_code() {
        Some(ErrorCode::UnknownTopicOrPartition) => ClientFault::TimedOut { api: None },
        _ => fault,
    };
    let api = if broker.is_some() { "DESCRIBE_PRODUCERS" } else { "METADATA" };
    failed(what, fault, &format!("describeProducers(api={api})"), |error| match (error, broker) {
        (ErrorCode::NotLeaderOrFollower, Some(broker)) => {
            format!("Failed to describe active producers for partition {partition} on brokerId {broker}")
        }
        (ErrorCode::InvalidTopicException, _) => format!(
            "Failed to fetch metadata for partition {partition} due to invalid topic `{}`",
            partition.topic
        ),
        (ErrorCode::TopicAuthorizationFailed, _) => format!(
            "Failed to describe active producers for partition {partition} due to authorization failure on topic `{}`",
            partition.topic
        ),
        _ => format!("Failed to describe active producers for partition {partition} due to unexpected error"),
    })
}
