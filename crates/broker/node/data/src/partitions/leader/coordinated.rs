//! Access of coordinators to their partition (Kafka: `CoordinatorPartitionWriter`).
//!
//! A coordinator belongs to one leadership of this broker. It is named by the leader epoch in which it began, and lasts
//! until another broker leads the partition or its log fails. Offsets are compared only within one leadership, because
//! another leader may have put its own records in their place.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use klamm_base::{ErrorCode, Now};
use klamm_log::{AppendContext, AppendOrigin, Appended, LogEnds};
use klamm_node_host::waiting::gather::Gather;
use klamm_records::BatchHeader;
use klamm_replica::{Acknowledge, Acks, Leader};

use crate::partitions::partition::State;
use crate::partitions::{Claim, LogOwner, Partition, TransactionCheck, WaitingRequest};

impl Partition {
    /// Leader epoch in which the current leadership of this broker began; `None` while it does not lead.
    pub fn led_since(&self) -> Option<i32> {
        self.lock().replica.leader(-1).ok().map(Leader::first_epoch)
    }

    /// The current leader epoch.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR
    pub fn leader_epoch(&self) -> Result<i32, ErrorCode> {
        self.lock().replica.leader(-1).map(Leader::leader_epoch)
    }

    /// The same for one leadership.
    ///
    /// # Errors
    /// As [`Partition::committed_end`].
    pub fn leader_epoch_since(&self, led_since: i32) -> Result<i32, ErrorCode> {
        let state = self.lock();
        state.check_leadership(led_since)?;
        state.replica.leader(-1).map(Leader::leader_epoch)
    }

    /// Appends a batch that a coordinator of this node has built; returns its first offset. The partition keeps no
    /// waiter for it: the coordinator is called whenever the high watermark moves.
    ///
    /// # Errors
    /// As an append with acks=all; nothing was appended then. NOT_LEADER_OR_FOLLOWER when the leadership has ended.
    pub fn append_as_coordinator(
        self: &Arc<Self>,
        batch: Bytes,
        transaction: TransactionCheck,
        led_since: i32,
        now: Now,
    ) -> Result<i64, ErrorCode> {
        let header = BatchHeader::parse(&batch).map_err(|_| ErrorCode::CorruptMessage)?;
        let size = batch.len() as u64;
        let mut state = self.lock();
        state.check_leadership(led_since)?;
        if !self.admits(&mut state, batch.len(), Claim::Internal, now.mono) {
            // Coordinators keep their state after this error, and their clients try again.
            return Err(ErrorCode::NotEnoughReplicas);
        }
        let context = AppendContext {
            origin: AppendOrigin::Coordinator,
            leader_epoch: state.replica.check_append(Acks::All)?,
            now_ms: now.wall_ms,
            sync: state.acknowledge == Acknowledge::Durable,
        };
        transaction.check(&state.log, &header).map_err(|error| error.code())?;
        let appended = state.log.append(&header, batch, &context).map_err(|error| error.code())?;
        let base_offset = match appended {
            Appended::New { base_offset, op, .. } => {
                self.directory.writer.submit(op, LogOwner::Partition(self.clone()));
                base_offset
            }
            Appended::Duplicate { base_offset, .. } => base_offset,
        };
        self.counters.messages_in.fetch_add(header.record_count.max(0) as u64, Ordering::Relaxed);
        self.counters.bytes_in.fetch_add(size, Ordering::Relaxed);
        Ok(base_offset)
    }

    /// The high watermark: all records below it are committed.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER when the leadership has ended, KAFKA_STORAGE_ERROR, and UNKNOWN_TOPIC_OR_PARTITION for a
    /// deleted topic.
    pub fn committed_end(&self, led_since: i32) -> Result<i64, ErrorCode> {
        let state = self.lock();
        state.check_leadership(led_since)?;
        Ok(state.replica.high_watermark().offset)
    }

    /// Waits until all records below `end` are committed.
    ///
    /// # Errors
    /// As [`Partition::committed_end`], and REQUEST_TIMED_OUT when the disk has stalled.
    pub async fn wait_for_commit(&self, led_since: i32, end: i64) -> Result<(), ErrorCode> {
        // A move between log directories may end the wait without ending the leadership.
        loop {
            let gather = {
                let mut state = self.lock();
                state.check_leadership(led_since)?;
                if end <= state.replica.high_watermark().offset {
                    return Ok(());
                }
                let gather = Gather::new(1);
                state.replica.wait_for_append(
                    Acks::All,
                    end,
                    WaitingRequest { gather: gather.clone(), part: 0 },
                );
                gather
            };
            gather.wait().await;
            if gather.take_failed() == [(0, ErrorCode::RequestTimedOut)] {
                return Err(ErrorCode::RequestTimedOut);
            }
        }
    }

    /// The high watermark and the last stable offset.
    pub fn consumer_ends(&self) -> (i64, i64) {
        let state = self.lock();
        (state.replica.high_watermark().offset, state.visible_ends().last_stable.offset)
    }

    /// The start of the log, and its ends in memory and on the disk.
    pub fn log_ends(&self) -> LogEnds {
        self.lock().log.ends()
    }
}

impl State {
    pub(super) fn check_leadership(&self, led_since: i32) -> Result<(), ErrorCode> {
        if self.deleted {
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        match self.replica.leader(-1)?.first_epoch() == led_since {
            true => Ok(()),
            false => Err(ErrorCode::NotLeaderOrFollower),
        }
    }
}
