//! Ends transactions: in one partition without its coordinator, or completely.

use klamm_base::ErrorCode;
use klamm_client_core::Cluster;
use klamm_client_core::admin::plans::hanging;
use klamm_client_core::admin::transactions::{OpenTransaction, abort_transaction, terminate_transaction};
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches};
use klamm_tool_base::command_line::exit::Exit;

use super::{PARTITION, TOPIC, failed, number, partition_of, producers_not_described, producers_of, sub};

const START_OFFSET: ArgOpt = ArgOpt::long_only(
    "start-offset",
    ArgTakes::Long,
    "First offset of the transaction, for brokers since 3.0.",
);
const PRODUCER_ID: ArgOpt =
    ArgOpt::long_only("producer-id", ArgTakes::Long, "Producer id, for brokers before 3.0.");
const PRODUCER_EPOCH: ArgOpt =
    ArgOpt::long_only("producer-epoch", ArgTakes::Short, "Producer epoch, for brokers before 3.0.");
const COORDINATOR_EPOCH: ArgOpt =
    ArgOpt::long_only("coordinator-epoch", ArgTakes::Integer, "Coordinator epoch, for brokers before 3.0.");
const ID: ArgOpt = ArgOpt::long_only("transactionalId", ArgTakes::Value, "Transactional id.")
    .required()
    .metavar("TRANSACTIONALID");

pub const ABORT: ArgParser = sub(
    "kafka-transactions.sh abort",
    &[TOPIC.required(), PARTITION.required(), START_OFFSET, PRODUCER_ID, PRODUCER_EPOCH, COORDINATOR_EPOCH],
);
pub const TERMINATE: ArgParser = sub("kafka-transactions.sh forceTerminateTransaction", &[ID]);

pub async fn abort(cluster: &Cluster, matches: &Matches) -> Result<(), Exit> {
    let open = open_transaction(cluster, matches).await?;
    let OpenTransaction { partition, producer_id, producer_epoch, coordinator_epoch } = &open;
    let spec = format!(
        "AbortTransactionSpec(topicPartition={partition}, producerId={producer_id}, producerEpoch={producer_epoch}, \
         coordinatorEpoch={coordinator_epoch})"
    );
    abort_transaction(cluster, &open).await.map_err(|fault| {
        let what = format!("Failed to abort transaction {spec}");
        failed(what, fault, "abortTransaction(api=WRITE_TXN_MARKERS)", |error| {
            let why = match error {
                ErrorCode::ClusterAuthorizationFailed => "due to cluster authorization error".to_owned(),
                ErrorCode::InvalidProducerEpoch => "due an invalid producer epoch".to_owned(),
                ErrorCode::TransactionCoordinatorFenced => format!(
                    "since the provided coordinator epoch {coordinator_epoch} has been fenced by the active coordinator"
                ),
                _ => format!("due to unexpected error: {}", klamm_tool_base::exception::default_message(error)),
            };
            format!("WriteTxnMarkers request with {spec} failed {why}")
        })
    })
}

/// The transaction that the options name: by its first offset, or completely.
async fn open_transaction(cluster: &Cluster, matches: &Matches) -> Result<OpenTransaction, Exit> {
    let partition = partition_of(matches);
    if let Some(start_offset) = number::<i64>(matches, &START_OFFSET) {
        let producers = producers_of(cluster, &partition, None).await.map_err(|fault| {
            let what = format!("Failed to validate producer state for partition {partition}");
            producers_not_described(what, fault, &partition, None)
        })?;
        let producer = hanging::starting_at(producers, start_offset).ok_or_else(|| {
            Exit::line(format!(
                "Could not find any open transactions starting at offset {start_offset} on partition {partition}"
            ))
        })?;
        return Ok(hanging::open_transaction(partition, &producer));
    }
    let Some(producer_id) = number(matches, &PRODUCER_ID) else {
        return Err(Exit::line(
            "The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or \
             with --producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)",
        ));
    };
    let missing = |option: &ArgOpt| Exit::line(format!("Missing required argument --{}", option.long));
    Ok(OpenTransaction {
        partition,
        producer_id,
        producer_epoch: number(matches, &PRODUCER_EPOCH).ok_or_else(|| missing(&PRODUCER_EPOCH))?,
        // A producer whose first transaction hangs has the coordinator epoch -1, which brokers refuse.
        coordinator_epoch: number::<i32>(matches, &COORDINATOR_EPOCH)
            .ok_or_else(|| missing(&COORDINATOR_EPOCH))?
            .max(0),
    })
}

pub async fn terminate(cluster: &Cluster, matches: &Matches) -> Result<(), Exit> {
    let id = matches.value(ID.long).unwrap_or_default();
    terminate_transaction(cluster, id).await.map_err(|fault| {
        let what = format!("Failed to force terminate transactionalId `{id}`");
        failed(what, fault, "fenceProducer(api=INIT_PRODUCER_ID)", |error| {
            let why = match error {
                ErrorCode::ClusterAuthorizationFailed => "cluster authorization failure",
                ErrorCode::TransactionalIdAuthorizationFailed => "transactional ID authorization failure",
                _ => "unexpected error",
            };
            format!("InitProducerId request for transactionalId `{id}` failed due to {why}")
        })
    })
}
