//! Batches of records for the log of a coordinator.

use bytes::Bytes;
use klamm_coordinator::shard::{CoordinatorShard, Producer};
use klamm_node_data::partitions::TransactionCheck;
use klamm_records::{BatchBuilder, BatchOptions, Scratch};

use super::context::ShardContext;

/// Maximum bytes of a record besides its key and value: attributes, deltas, lengths.
const RECORD_OVERHEAD: usize = 40;

/// The batch that ends a producer's transaction in a coordinator's partition.
pub struct MarkerBatch {
    pub batch: Bytes,
    /// What the partition checks before it appends the batch.
    pub check: TransactionCheck,
    pub producer_id: i64,
    pub is_commit: bool,
}

/// One batch of all records, in the transaction of `producer`; `None` when it would exceed 2 GiB.
pub fn build<S: CoordinatorShard>(
    records: &[S::Record],
    producer: Option<Producer>,
    context: &ShardContext<S>,
    scratch: &mut Scratch,
) -> Option<Bytes> {
    let options = match producer {
        None => context.runtime.batch,
        Some(Producer { id, epoch }) => BatchOptions {
            producer_id: id,
            producer_epoch: epoch,
            base_sequence: 0,
            transactional: true,
            ..context.runtime.batch
        },
    };
    let mut builder = BatchBuilder::new(options);
    for record in records {
        let (key, value) = S::encode(record, &context.settings);
        builder.append(context.now.wall_ms, Some(&key), value.as_deref(), &[]).ok()?;
    }
    Some(builder.build(scratch))
}

/// Splits records that need not stay together into runs that each fit into a batch of `bytes_max`.
pub fn runs<S: CoordinatorShard>(
    records: Vec<S::Record>,
    settings: &S::Settings,
    bytes_max: usize,
) -> Vec<Vec<S::Record>> {
    let mut runs: Vec<Vec<S::Record>> = Vec::new();
    let mut size = 0;
    for record in records {
        let len = RECORD_OVERHEAD + S::encoded_size(&record, settings);
        size += len;
        match runs.last_mut().filter(|_| size + klamm_records::BatchHeader::SIZE <= bytes_max) {
            Some(run) => run.push(record),
            None => {
                size = len;
                runs.push(vec![record]);
            }
        }
    }
    runs
}
