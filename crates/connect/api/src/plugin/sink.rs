//! Connectors that read from Kafka (Kafka: `SinkConnector`, `SinkTask`).

use klamm_base::TopicPartition;

use super::connector::{Connector, Tasks};
use super::context::Context;
use crate::failure::Failure;
use crate::offsets::SinkOffsets;
use crate::record::SinkRecord;
use crate::settings::{Properties, Settings};

/// Writes records to another system. After a failure or a rebalance, it gets the records after the committed offsets again.
///
/// A sink need not retry: after a transient failure, the worker opens a new task. It reports a record that it can never write
/// with [`Context::reject`]; a bad record that a function returns is fatal, because the worker cannot know what was written.
#[expect(async_fn_in_trait, reason = "the futures stay on one thread")]
pub trait Sink: Connector {
    /// Whether [`Sink::flush`] is cheap and changes no output. The worker then commits every second, unless
    /// `offset.flush.interval.ms` is set.
    const FLUSHES_CHEAPLY: bool = false;

    /// Whether the records of each successful [`Sink::put`] are durable without a flush. After a failure, the worker then
    /// commits their offsets, so that the next task repeats only the call that has failed.
    const WRITES_IN_PUT: bool = false;

    /// Whether the task needs `isolation.level=read_committed`, even if the worker's `consumer.isolation.level` is another one.
    /// The connector's `consumer.override.isolation.level` still takes precedence.
    const READS_COMMITTED: bool = false;

    /// Divides the work into tasks. By default there are `tasks.max` equal ones, which share the partitions.
    async fn plan(_settings: &Settings, _context: &Context, tasks: &Tasks) -> Result<(), Failure> {
        tasks.set(vec![Properties::new(); tasks.max()]);
        Ok(())
    }

    /// The task gets these partitions. `offsets` has the committed offsets of those that have one; reading begins at the offsets
    /// that it has after this call.
    async fn assigned(
        &mut self,
        _partitions: &[TopicPartition],
        _offsets: &mut SinkOffsets,
    ) -> Result<(), Failure> {
        Ok(())
    }

    /// Whether the task wants to know of [`Sink::missed`] records. Otherwise the worker warns of them until the task ends.
    fn tracks_gaps(&self) -> bool {
        false
    }

    /// The task will never get some records of these partitions: they were deleted before it has read them, or the log was
    /// truncated. With `auto.offset.reset=earliest`, that includes the records before the start of a new sink. No later offset is
    /// committed before this call has succeeded.
    async fn missed(&mut self, _partitions: &[TopicPartition]) -> Result<(), Failure> {
        Ok(())
    }

    /// Writes records, or keeps them until [`Sink::flush`]. Those of a partition are in their order. While no records arrive, it is
    /// called about once a second without any.
    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure>;

    /// Makes the records durable. `offsets` are the positions after all records so far, and are committed after this call. A sink
    /// that still keeps records must lower or remove the offsets of their partitions.
    async fn flush(&mut self, _offsets: &mut SinkOffsets) -> Result<(), Failure> {
        Ok(())
    }

    /// The task stops, is paused, or gives up partitions, and a [`Sink::flush`] follows. A sink whose flush keeps records can
    /// write them now. More records may arrive later.
    ///
    /// It is not called after a failure, for partitions that are already lost, or while the task has no partitions.
    async fn finish(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// A record that a converter or a transform refuses stops the task, and only one more [`Sink::flush`] follows. A sink whose
    /// flush keeps records must write them now, so that the committed offset is that of the bad record.
    async fn drain(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    /// The task has lost these partitions, and must drop their records. If possible, the worker has flushed and committed before.
    async fn revoked(&mut self, _partitions: &[TopicPartition]) -> Result<(), Failure> {
        Ok(())
    }
}
