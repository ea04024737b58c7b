//! A partition whose log moves to another log directory of this broker (Kafka: `ReplicaAlterLogDirsThread`).

use std::io::ErrorKind;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use klamm_base::{ErrorCode, Mono, Now, Uuid};
use klamm_log::{
    AppendContext, AppendOrigin, Appended, DiskFault, DiskOp, Log, LogBeginning, LogFault, OpenLog,
    ReadError, Removals, Writer,
};

use klamm_node_host::events::MoveWait;
use klamm_node_host::waiting::gather::Wakes;
use klamm_replica::{Acks, AppendWaiters};

use super::checkpoints;
use crate::partitions::follower::batches_of;
use crate::partitions::partition::{acknowledged_end, tell};
use crate::partitions::{Claim, Directory, Partition, WaitingRequest, log_config};

/// Maximum bytes that one step copies.
const STEP_BYTES: u32 = 4 << 20;

/// The copy of a partition in another directory. Only one thread uses it, so it has a writer of its own.
pub struct Copy {
    pub source: Arc<Partition>,
    pub target: Arc<Directory>,
    log: Log,
    writer: Writer<()>,
    /// Those of the source's log when the copy began.
    truncations: u64,
    removals: Removals,
    /// The last step has copied all that was written when it began.
    has_caught_up: bool,
}

/// Result of [`Copy::step`].
#[derive(Debug)]
pub enum Copied {
    Bytes(usize),
    /// The copy has everything that was written when the step began.
    All,
    /// The source was truncated or has lost tombstones or markers, so the copy must begin again.
    Diverged,
    /// The next batch of the source is damaged, or the copy does not take it.
    Refused,
}

/// Why the next step from `source` to `target` must wait. `partition_epoch` is that in the published image.
pub fn must_wait(
    source: &Partition,
    target: &Directory,
    partition_epoch: i32,
    now: Mono,
) -> Option<MoveWait> {
    if target.is_slow(now) || source.directory.is_slow(now) {
        return Some(MoveWait::Slow);
    } else if source.is_starved() {
        return Some(MoveWait::Starved);
    } else if source.has_isr_beyond(partition_epoch) {
        return Some(MoveWait::Isr);
    }
    target.measure();
    let has_room =
        target.space.has_room(source.size_in_bytes().min(STEP_BYTES.into()) as usize, Claim::Records);
    (!has_room).then_some(MoveWait::Full)
}

impl Copy {
    /// # Errors
    /// The target's disk.
    pub fn begin(
        source: Arc<Partition>,
        target: Arc<Directory>,
        settings: &klamm_settings::Settings,
        unique: Uuid,
        now: Now,
    ) -> Result<Copy, LogFault> {
        let open = OpenLog {
            config: log_config(&source.config(), settings),
            clean: true,
            recovery_point: 0,
            log_start: 0,
            now_ms: now.wall_ms,
            seed: u64::from(source.id.partition as u32),
            sync_recovered: false,
        };
        let truncations = source.lock().log.truncations();
        let removals = source.lock().log.removals();
        let log = target.log_dir.create_future_log(source.name(), source.topic_id(), unique, open)?;
        Ok(Copy { source, target, log, writer: Writer::new(), truncations, removals, has_caught_up: false })
    }

    /// End and size of the copy.
    pub fn progress(&self) -> (i64, u64) {
        (self.log.ends().assigned.offset, self.log.size_in_bytes())
    }

    /// Copies the next records. Blocks on both disks.
    ///
    /// # Errors
    /// The directory that has failed.
    pub fn step(&mut self, now: Now) -> Result<Copied, (Arc<Directory>, LogFault)> {
        let of_target = |fault: LogFault| (self.target.clone(), fault);
        let end = self.log.ends().assigned.offset;
        if end < self.source.log_ends().local_log_start {
            // Retention was faster, or this is the first step.
            let beginning = self.source.lock().log.beginning();
            let beginning = beginning.map_err(|fault| (self.source.directory.clone(), fault))?;
            let old = self.log.truncate_fully(&beginning, now.wall_ms);
            old.and_then(|old| old.remove()).map_err(of_target)?;
            return Ok(Copied::Bytes(0));
        }
        let written = self.source.lock().log.ends().written.offset;
        let had_caught_up = std::mem::take(&mut self.has_caught_up);
        let records = self.source.read_to_copy(end);
        if self.has_diverged() {
            return Ok(Copied::Diverged);
        }
        let records = match records {
            Ok(Some(records)) => records,
            Ok(None) => return Ok(Copied::All),
            Err(Some(fault)) => return Err((self.source.directory.clone(), fault)),
            // The log start has moved.
            Err(None) => return Ok(Copied::Bytes(0)),
        };
        let bytes = records.len();
        let context = AppendContext {
            origin: AppendOrigin::CatchUp,
            leader_epoch: -1,
            now_ms: now.wall_ms,
            sync: false,
        };
        let Some(batches) = batches_of(records) else { return Ok(Copied::Refused) };
        if let Some((first, _)) = batches.first().filter(|(first, _)| first.base_offset < end) {
            // The log start lies inside this batch.
            let old = self.log.truncate_fully(&LogBeginning::at(first.base_offset), now.wall_ms);
            old.and_then(|old| old.remove()).map_err(of_target)?;
        }
        for (header, batch) in batches {
            match self.log.append(&header, batch, &context) {
                Ok(Appended::New { op, .. }) => self.writer.submit(op, ()),
                Ok(_) => {}
                // For example a batch that is larger than a later `segment.bytes`.
                Err(_) => return Ok(Copied::Refused),
            }
        }
        let flushes = std::iter::from_fn(|| self.writer.flush_turn());
        for done in self.writer.turn().into_iter().chain(flushes) {
            self.log.advance(&done.progress);
            if let Some(fault) = done.progress.fault {
                return Err((self.target.clone(), fault));
            }
        }
        // A busy partition has new records at every step.
        self.has_caught_up = self.log.ends().assigned.offset >= written;
        Ok(if had_caught_up && self.has_caught_up { Copied::All } else { Copied::Bytes(bytes) })
    }

    /// The cleaner removes no tombstone or marker during a move, but it may have been writing a segment when the move began.
    fn has_diverged(&self) -> bool {
        let source = self.source.lock();
        source.log.truncations() != self.truncations || source.log.removals() != self.removals
    }

    /// Whether the copy also has the records that were appended to the source, but not yet written at the last step.
    pub fn is_complete(&self) -> bool {
        self.log.ends().assigned.offset >= self.source.lock().log.ends().assigned.offset
    }

    /// Applies the settings that the source has now.
    pub fn configure(&mut self, settings: &klamm_settings::Settings) {
        self.log.update_config(log_config(&self.source.config(), settings));
    }

    /// Syncs the copy and gives it the partition's name. The source takes no more records.
    ///
    /// # Errors
    /// The target's disk. The copy may have the name already, so it must be discarded.
    pub fn make_live(&mut self) -> Result<(), LogFault> {
        // This comes first, so that the checkpoint gets no entry of a partition that cannot be there.
        self.target.log_dir.check_name(&self.source.name())?;
        self.log.advance_log_start(self.source.log_start());
        self.log.set_removals(self.removals)?;
        self.log.close()?;
        if self.log.config().is_tiered || self.log.ends().log_start > 0 {
            // Recovery cannot tell it from the segments.
            checkpoints::add_log_start(&self.target, self.source.name(), self.log.ends().log_start)?;
        }
        self.target.log_dir.make_live(&self.log)
    }

    pub fn into_log(self) -> Log {
        self.log
    }

    /// Gives the copy up; its directory is to be removed.
    ///
    /// # Errors
    /// The target's disk.
    pub fn discard(self, unique: Uuid) -> Result<klamm_log::PartitionDir, LogFault> {
        self.target.log_dir.mark_deleted(self.log.give_up(), unique)
    }
}

impl Partition {
    /// See [`klamm_replica::PartitionState::has_isr_beyond`].
    pub fn has_isr_beyond(&self, partition_epoch: i32) -> bool {
        self.lock().replica.has_isr_beyond(partition_epoch)
    }

    /// Makes appends of clients wait until [`Partition::resume`] is called, here or on the partition that replaces this one.
    pub fn hold_appends(&self) {
        self.lock().holds_appends = true;
    }

    /// Ends this partition's role, because its log is complete in another directory soon. Returns the appends that wait for
    /// the ISR; other waiting requests get NOT_LEADER_OR_FOLLOWER.
    ///
    /// Does nothing while the ISR is newer than `partition_epoch`, that of the image with which the next leader begins.
    /// Also does nothing while another thread writes or syncs records, because the copy would lack them.
    pub fn hand_over(
        &self,
        partition_epoch: i32,
        wakes: &mut Wakes,
    ) -> Option<AppendWaiters<WaitingRequest>> {
        let mut state = self.lock();
        let is_writing =
            acknowledged_end(&state.log, state.acknowledge).offset < state.log.ends().assigned.offset;
        if state.replica.has_isr_beyond(partition_epoch) || is_writing {
            return None;
        }
        // The coordinator of an internal partition is loaded again, and fails its own requests.
        let waiting = match self.is_internal {
            true => AppendWaiters::default(),
            false => state.replica.take_replicated_appends(),
        };
        state.replica.resign(ErrorCode::NotLeaderOrFollower, |released| tell(released, wakes));
        state.check_watch(wakes);
        Some(waiting)
    }

    /// Ends this partition's role until an image gives it one.
    pub fn resign(&self, wakes: &mut Wakes) {
        let mut state = self.lock();
        state.tiering.held = None;
        state.replica.resign(ErrorCode::NotLeaderOrFollower, |released| tell(released, wakes));
        state.check_watch(wakes);
    }

    /// Takes appends again, and continues those of [`Partition::hand_over`]. The leader epoch must be the same as then.
    pub fn resume(&self, waiting: AppendWaiters<WaitingRequest>, wakes: &mut Wakes) {
        let mut state = self.lock();
        state.holds_appends = false;
        for (required_offset, request) in waiting.into_waiters() {
            // Later records must not answer for lost ones.
            let is_lost = required_offset > state.log.ends().assigned.offset;
            let lost = is_lost.then_some(ErrorCode::NotLeaderOrFollower);
            match lost.or_else(|| state.replica.append_outcome(Acks::All, required_offset)) {
                Some(error) => request.gather.ended(request.part, error, wakes),
                None => state.replica.wait_for_append(Acks::All, required_offset, request),
            }
        }
    }

    /// The next whole batches from `offset` on; `None` at the written end. An error without a fault: the records are no
    /// longer there.
    fn read_to_copy(&self, offset: i64) -> Result<Option<Bytes>, Option<LogFault>> {
        let view = self.lock().log.view();
        let read = match view.read(offset, STEP_BYTES, view.written(), true) {
            Ok(read) => read,
            Err(ReadError::Fault(fault)) => return Err(Some(fault)),
            Err(_) => return Err(None),
        };
        let Some(slice) = read.slice else { return Ok(None) };
        let mut records = BytesMut::zeroed(slice.len as usize);
        let file =
            slice.source.open().map_err(|fault| (!slice.source.is_outdated()).then(|| fault.into()))?;
        file.read_exact_at(&mut records, slice.position).map_err(|source| {
            // A file that is shorter than before was truncated.
            let is_fault = source.kind() != ErrorKind::UnexpectedEof;
            is_fault.then(|| DiskFault::new(DiskOp::Read, self.directory.path(), source).into())
        })?;
        Ok(Some(records.freeze()))
    }
}

#[cfg(test)]
mod tests {
    use klamm_log::LogDir;
    use klamm_log::disk::sim::SimDisk;
    use klamm_records::{BatchBuilder, BatchOptions, Scratch};

    use klamm_replica::LeaderTerm;

    use super::*;
    use crate::partitions::TransactionCheck;
    use crate::partitions::test_partition::{NOW, lead, partition, settings, write};
    use klamm_node_host::waiting::gather::Gather;

    fn append(partition: &Arc<Partition>, value: &[u8]) {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(1_000, None, Some(value), &[]).expect("a small record fits");
        append_batch(partition, builder);
    }

    fn append_batch(partition: &Arc<Partition>, builder: BatchBuilder) {
        let since = partition.led_since().expect("leads");
        partition
            .append_as_coordinator(builder.build(&mut Scratch::new()), TransactionCheck::Nothing, since, NOW)
            .expect("appended");
        write(partition);
    }

    fn copy(source: &Arc<Partition>) -> Copy {
        let log_dir = LogDir::open(Arc::new(SimDisk::new()), "/other").expect("a new disk");
        let target = Arc::new(Directory::new(log_dir, Uuid([3; 16])));
        Copy::begin(source.clone(), target, &settings(), Uuid([4; 16]), NOW).expect("a good disk")
    }

    #[test]
    fn a_truncated_source_is_copied_again() {
        let source = partition("t", settings().topic_defaults);
        append(&source, b"a");
        append(&source, b"b");
        let mut copy = copy(&source);
        assert!(matches!(copy.step(NOW), Ok(Copied::Bytes(1..))));
        source.lock().log.truncate_to(1, NOW.wall_ms).expect("a good disk");
        append(&source, b"c");
        assert!(matches!(copy.step(NOW), Ok(Copied::Diverged)));
    }

    #[test]
    fn the_copy_of_a_busy_partition_catches_up() {
        let source = partition("t", settings().topic_defaults);
        append(&source, b"a");
        let mut copy = copy(&source);
        assert!(matches!(copy.step(NOW), Ok(Copied::Bytes(1..))));
        append(&source, b"b");
        assert!(matches!(copy.step(NOW), Ok(Copied::All)));
        assert_eq!(copy.progress().0, 2);
    }

    #[test]
    fn an_append_that_waits_for_the_isr_outlasts_the_swap() {
        let lead = |partition: &Partition, isr: &[i32], partition_epoch| {
            let term = LeaderTerm {
                leader_epoch: 1,
                partition_epoch,
                replicas: vec![1, 2],
                isr: isr.to_vec(),
                has_elr: false,
            };
            partition.lead(term, NOW.mono, &mut Wakes::default());
        };
        let [old, new] = [0, 1].map(|_| {
            let partition = partition("t", settings().topic_defaults);
            lead(&partition, &[1, 2], 1);
            append(&partition, b"a");
            partition
        });
        let (gather, wakes) = (Gather::new(1), &mut Wakes::default());
        old.lock().replica.wait_for_append(Acks::All, 1, WaitingRequest { gather: gather.clone(), part: 0 });
        assert!(old.hand_over(0, wakes).is_none(), "the next leader would begin with an older ISR");
        new.resume(old.hand_over(1, wakes).expect("the ISR is not changing"), wakes);
        assert!(!gather.is_complete());
        lead(&new, &[1], 2);
        assert_eq!((gather.is_complete(), gather.take_failed()), (true, vec![]));
    }

    #[test]
    fn a_leader_with_unwritten_records_keeps_its_role() {
        let (source, wakes) = (partition("t", settings().topic_defaults), &mut Wakes::default());
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(1_000, None, None, &[]).expect("a small record fits");
        let (batch, since) = (builder.build(&mut Scratch::new()), source.led_since().expect("leads"));
        source.append_as_coordinator(batch, TransactionCheck::Nothing, since, NOW).expect("appended");
        let mut copy = copy(&source);
        assert!(matches!(copy.step(NOW), Ok(Copied::All)) && !copy.is_complete());
        assert!(source.hand_over(100, wakes).is_none());
        write(&source);
        assert!(source.hand_over(100, wakes).is_some());
        assert!(matches!(copy.step(NOW), Ok(Copied::Bytes(1..))) && copy.is_complete());
    }

    #[test]
    fn the_log_start_may_lie_inside_a_batch() {
        let source = partition("t", settings().topic_defaults);
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for value in [b"a", b"b", b"c"] {
            builder.append(1_000, None, Some(value), &[]).expect("a small record fits");
        }
        append_batch(&source, builder);
        source.lock().log.advance_log_start(2);
        let mut copy = copy(&source);
        assert!((0..9).any(|_| matches!(copy.step(NOW), Ok(Copied::All))));
        copy.make_live().expect("a good disk");
        let log = copy.into_log();
        assert_eq!((log.ends().log_start, log.ends().durable), (2, 3));
    }

    #[test]
    fn the_copy_has_the_records_and_epochs_and_becomes_the_log() {
        let source = partition("t", settings().topic_defaults);
        append(&source, b"a");
        lead(&source, 3);
        append(&source, b"b");
        let mut copy = copy(&source);
        assert!(matches!(copy.step(NOW), Ok(Copied::Bytes(1..))));
        assert!(matches!(copy.step(NOW), Ok(Copied::All)));
        append(&source, b"c");
        assert!(matches!(copy.step(NOW), Ok(Copied::Bytes(1..))));
        let target = copy.target.clone();
        copy.make_live().expect("a good disk");
        let log = copy.into_log();
        assert_eq!((log.ends().durable, log.epochs().len()), (3, 2));
        let dirs = target.log_dir.partition_dirs().expect("a good disk");
        assert_eq!(dirs.iter().map(|dir| &*dir.name).collect::<Vec<_>>(), ["t-0"]);
    }
}
