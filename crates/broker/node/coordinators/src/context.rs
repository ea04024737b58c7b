//! The settings and the time with which a shard is called.

use klamm_base::Now;
use klamm_coordinator::shard::{CoordinatorShard, Memory};
use klamm_node_data::partitions::TransactionCheck;
use klamm_records::BatchOptions;

/// Context of a call into a shard.
pub struct ShardContext<S: CoordinatorShard> {
    pub settings: S::Settings,
    pub runtime: RuntimeSettings,
    /// What the partition checks of the transaction to which the records of a request belong.
    pub transaction: TransactionCheck,
    pub now: Now,
}

/// How one kind of coordinator uses its log and memory.
#[derive(Clone, Copy, Debug)]
pub struct RuntimeSettings {
    /// Codec and header fields of the batches.
    pub batch: BatchOptions,
    /// Maximum bytes of a batch that compaction can rewrite.
    pub rewritten_batch_max: usize,
    /// How long a response waits for the commit of its records.
    pub commit_timeout_ms: i32,
    /// Bytes that one read of the log returns while it is loaded.
    pub load_buffer_bytes: u32,
    /// Maximum memory of all shards.
    pub memory_max: Memory,
}
