//! A coordinator as the node runs it (Kafka: `CoordinatorShard`, `CoordinatorResult`).
//!
//! ```text
//! request, timer, end of the load ─► decide ─► CoordinatorResult
//!    responses ─► sent at once
//!    records   ─► appended as one batch, then replayed if the result says so
//!    tasks     ─► done outside of the log as soon as the records are appended
//!    after     ─► handed back when the records are committed, or with the error when they are not
//! ```
//!
//! Groups and transactions are such shards. One runtime, in the crate `node`, loads their logs, appends their records,
//! keeps requests until their response is there, and runs the timers.

use std::fmt::Debug;

use bytes::Bytes;
use klamm_base::{ErrorCode, Mono, Now};

/// The state of one partition of an internal topic.
pub trait CoordinatorShard: Debug + Default {
    type Record: Debug;
    type Response: Debug;
    /// What remains to be done when records are committed.
    type After: Debug;
    /// Work outside of the log, such as markers in other partitions.
    type Task: Debug;
    /// Settings that decisions depend on. They may change between two decisions.
    type Settings;

    /// The settings for one decision, which may use what the limits allow.
    fn limited(settings: &Self::Settings, limits: DecisionLimits) -> Self::Settings;

    /// Applies a record of the log. `producer_id` is that of its batch if the batch is transactional.
    fn replay(&mut self, offset: i64, producer_id: Option<i64>, record: Self::Record, now_ms: i64);

    /// A transaction has ended in this partition.
    fn replay_end_transaction_marker(&mut self, _offset: i64, _producer_id: i64, _is_commit: bool) {}

    /// All records below `end` are committed: readers see them.
    fn commit(&mut self, _end: i64) {}

    /// The whole log has been replayed: from now on the shard decides.
    fn loaded(&mut self, settings: &Self::Settings, now: Now) -> CoordinatorResult<Self>;

    /// When the next timer is due.
    fn next_due(&self) -> Option<Mono>;

    /// Runs one timer that is due; `None` when there is none.
    fn advance(&mut self, settings: &Self::Settings, now: Now) -> Option<CoordinatorResult<Self>>;

    /// The records of a result are committed, or were refused. Called once for each entry of
    /// [`CoordinatorResult::after`]. After REQUEST_TIMED_OUT the records are in the log and may still be committed.
    fn after(
        &mut self,
        after: Self::After,
        outcome: Result<(), ErrorCode>,
        settings: &Self::Settings,
        now: Now,
    ) -> CoordinatorResult<Self>;

    /// Another broker leads the partition, or its disk has failed: returns NOT_COORDINATOR for all waiting requests.
    /// `after` has what still waits for a commit.
    fn unload(self, after: Vec<Self::After>) -> Vec<(RequestId, Self::Response)>;

    /// Memory that requests can make grow.
    fn memory(&self) -> Memory;

    /// Key and value of a record in the format of the log.
    fn encode(record: &Self::Record, settings: &Self::Settings) -> (Bytes, Option<Bytes>);

    /// Number of bytes that [`CoordinatorShard::encode`] returns, without encoding.
    fn encoded_size(record: &Self::Record, settings: &Self::Settings) -> usize;

    /// `None` for a record that cannot be read: any client with the right may write into the topic.
    fn decode(key: Option<&Bytes>, value: Option<&Bytes>) -> Option<Self::Record>;
}

/// Id and epoch of a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
}

/// Number of a waiting request, given by the runtime.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// What a decision asks for.
#[derive(Debug)]
pub struct CoordinatorResult<S: CoordinatorShard> {
    pub responses: Vec<(RequestId, S::Response)>,
    pub records: Vec<S::Record>,
    /// The records belong to the open transaction of this producer.
    pub producer: Option<Producer>,
    /// The records change the state only when they are replayed. Otherwise the state has them already.
    pub is_replayed: bool,
    /// The records must be in one batch.
    pub is_atomic: bool,
    pub tasks: Vec<S::Task>,
    pub after: Vec<S::After>,
}

impl<S: CoordinatorShard> Default for CoordinatorResult<S> {
    fn default() -> Self {
        CoordinatorResult {
            responses: Vec::new(),
            records: Vec::new(),
            producer: None,
            is_replayed: false,
            is_atomic: true,
            tasks: Vec::new(),
            after: Vec::new(),
        }
    }
}

impl<S: CoordinatorShard> CoordinatorResult<S> {
    /// Responds to a request and asks for nothing else.
    pub fn respond(request: RequestId, response: S::Response) -> Self {
        CoordinatorResult { responses: vec![(request, response)], ..CoordinatorResult::default() }
    }

    pub fn is_empty(&self) -> bool {
        self.responses.is_empty() && self.records.is_empty() && self.tasks.is_empty() && self.after.is_empty()
    }
}

/// Limits of one decision.
#[derive(Clone, Copy, Debug)]
pub struct DecisionLimits {
    /// Maximum memory of this shard: what the others leave.
    pub memory: Memory,
    /// Maximum bytes of the keys and values in one batch.
    pub records_bytes: usize,
    /// Some records are not committed yet, so memory will become free.
    pub is_committing: bool,
}

/// Memory of one shard, or of several, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Memory {
    /// What stays until it is deleted.
    pub kept: usize,
    /// What uncommitted records have replaced, and what is needed to undo them.
    pub uncommitted: usize,
}
