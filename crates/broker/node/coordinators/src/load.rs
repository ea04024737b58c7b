//! Loads a coordinator's log from its start to its end, in slices (Kafka: `CoordinatorLoaderImpl`).
//!
//! Unreadable records are left out and counted, since any client with the right may have written them. A batch with a
//! wrong size ends the load; Kafka's load ends at the first unreadable record.

use bytes::Bytes;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::shard::CoordinatorShard;
use klamm_log::{DiskFault, DiskOp, FileSlice};
use klamm_node_data::partitions::{Partition, Read};
use klamm_node_host::fault::CoordinatorLogFault;
use klamm_records::{
    AnyBatch, BatchFault, BatchView, Batches, ControlRecordType, Limits, Record, RecordFault, Scratch,
};
use klamm_replica::ReadBound;

/// A shard that is being loaded.
#[derive(Debug, Default)]
pub struct Loading<S> {
    pub shard: S,
    /// The next offset to be read; below the log's start at first.
    pub position: i64,
    /// Offset of the last record that was replayed.
    replayed: i64,
    pub tally: LoadProgress,
    /// When the first slice was read.
    pub since: Option<Mono>,
}

/// Progress of a load.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadProgress {
    pub records: u64,
    pub bytes: u64,
    /// Records and batches that were left out, and the first of them.
    pub left_out: u64,
    pub first_left_out: Option<i64>,
}

/// How a slice ended.
#[derive(Debug)]
pub enum LoadEnd {
    /// The log has more slices.
    More,
    /// The rest is not written yet. Progress of the log continues the load.
    Unwritten,
    /// The whole log is loaded.
    Complete,
    /// Another broker leads, or the disk has failed. The shard is given up when the image changes or the directory goes
    /// offline.
    NotHere,
    /// The log cannot be read from this offset on.
    Unreadable(i64, CoordinatorLogFault),
}

impl<S: CoordinatorShard> Loading<S> {
    /// Reads and replays one slice. Blocks on the disk.
    pub fn slice(
        &mut self,
        partition: &Partition,
        bytes_max: u32,
        scratch: &mut Scratch,
        now: Now,
    ) -> LoadEnd {
        // The end does not move, because the coordinator appends nothing before it is loaded.
        let ends = partition.log_ends();
        self.position = self.position.max(ends.log_start);
        if self.position >= ends.assigned.offset {
            return LoadEnd::Complete;
        }
        let read = Read {
            fetch_offset: self.position,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
            bound: ReadBound::LogEnd,
            from_followers: false,
            max_bytes: bytes_max,
            min_one_batch: true,
        };
        let found = match partition.read(&read, None) {
            Ok(found) => found,
            // The log's start has moved meanwhile.
            Err(ErrorCode::OffsetOutOfRange) if self.position < partition.log_start() => {
                return LoadEnd::More;
            }
            Err(
                ErrorCode::NotLeaderOrFollower
                | ErrorCode::UnknownTopicOrPartition
                | ErrorCode::KafkaStorageError,
            ) => return LoadEnd::NotHere,
            Err(error) => return LoadEnd::Unreadable(self.position, CoordinatorLogFault::Refused(error)),
        };
        let Some(slice) = &found.slice else {
            // Compaction may have removed the last records.
            let is_written = ends.written.offset >= ends.assigned.offset;
            return if is_written { LoadEnd::Complete } else { LoadEnd::Unwritten };
        };
        let replayed = read_bytes(slice, partition).map_err(CoordinatorLogFault::Disk).and_then(|bytes| {
            let replayed = self.replay_batches(&bytes, found.high_watermark, scratch, now);
            replayed.map_err(CoordinatorLogFault::Batch)
        });
        replayed.map_or_else(|why| LoadEnd::Unreadable(self.position, why), |()| LoadEnd::More)
    }

    /// Replays the complete batches of a slice; the last one may be cut off.
    fn replay_batches(
        &mut self,
        bytes: &[u8],
        committed: i64,
        scratch: &mut Scratch,
        now: Now,
    ) -> Result<(), BatchFault> {
        for (at, batch) in Batches::new(bytes).enumerate() {
            let batch = match batch {
                Err(BatchFault::Truncated { .. }) if at > 0 => break,
                batch => batch?,
            };
            // The first batch may begin before the requested offset, after compaction or a moved log start.
            if batch.last_offset() >= self.position {
                self.replay_batch(&batch, committed, scratch, now);
                self.position = batch.last_offset() + 1;
            }
        }
        Ok(())
    }

    fn replay_batch(&mut self, batch: &AnyBatch<'_>, committed: i64, scratch: &mut Scratch, now: Now) {
        self.tally.bytes += batch.size_in_bytes() as u64;
        match batch {
            AnyBatch::V2(view) if view.check_crc().is_ok() => {
                if self.replay_records(view, committed, scratch, now).is_err() {
                    self.leave_out(view.header().base_offset);
                }
            }
            // A damaged batch, or one in a format that Kafka has not written since before KRaft.
            other => self.leave_out(other.last_offset()),
        }
    }

    fn replay_records(
        &mut self,
        view: &BatchView<'_>,
        committed: i64,
        scratch: &mut Scratch,
        now: Now,
    ) -> Result<(), RecordFault> {
        let header = view.header();
        let producer_id = header.attributes.is_transactional().then_some(header.producer_id);
        let mut records = view.records(scratch, &Limits::default())?;
        while let Some(record) = records.next() {
            let record = record?;
            if record.offset < self.position {
                continue;
            }
            self.tally.records += 1;
            // Kafka stores and reads records whose offsets do not ascend; the shard gets ascending ones.
            self.replayed = record.offset.min(header.last_offset()).max(self.replayed);
            match (header.attributes.is_control(), ControlRecordType::from_key(record.key)) {
                (true, Some(kind @ (ControlRecordType::Commit | ControlRecordType::Abort))) => {
                    let is_commit = kind == ControlRecordType::Commit;
                    self.shard.replay_end_transaction_marker(self.replayed, header.producer_id, is_commit);
                }
                (true, _) => self.leave_out(record.offset),
                (false, _) if self.replay_record(&record, producer_id, now) => {}
                (false, _) => self.leave_out(record.offset),
            }
            // Committed records need no state for a rollback.
            self.shard.commit(committed);
        }
        Ok(())
    }

    /// False when the record cannot be read.
    fn replay_record(&mut self, record: &Record<'_>, producer_id: Option<i64>, now: Now) -> bool {
        let [key, value] = [record.key, record.value].map(|bytes| bytes.map(Bytes::copy_from_slice));
        let decoded = S::decode(key.as_ref(), value.as_ref());
        let is_readable = decoded.is_some();
        if let Some(decoded) = decoded {
            self.shard.replay(self.replayed, producer_id, decoded, now.wall_ms);
        }
        is_readable
    }

    fn leave_out(&mut self, offset: i64) {
        self.tally.left_out += 1;
        self.tally.first_left_out.get_or_insert(offset);
    }
}

fn read_bytes(slice: &FileSlice, partition: &Partition) -> Result<Vec<u8>, DiskFault> {
    let mut bytes = vec![0; slice.len as usize];
    let read = slice.source.open()?.read_exact_at(&mut bytes, slice.position);
    read.map_err(|source| {
        let dir = partition.directory.path().join(partition.name().to_string());
        DiskFault::new(DiskOp::Read, dir, source)
    })?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use klamm_base::Mono;
    use klamm_coordinator::group::record::GroupRecord;
    use klamm_coordinator::group::records::offsets::{OffsetCommitKey, OffsetCommitValue};
    use klamm_coordinator::group::shard::GroupShard;
    use klamm_records::crc::crc32c;
    use klamm_records::{BatchBuilder, BatchOptions};

    use super::*;

    const CRC: usize = 17;
    const ATTRIBUTES: usize = 21;
    const RECORDS: usize = 61;

    /// Two offsets of a group, of which the second record has the lower offset.
    fn descending(base_offset: i64) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
        for partition in 0..2 {
            let key = OffsetCommitKey { group: "g".to_owned(), topic: "t".to_owned(), partition };
            let (key, value) = GroupRecord::OffsetCommit(key, Some(OffsetCommitValue::default())).encode();
            builder.append(0, Some(&key), value.as_deref(), &[]).expect("fits");
        }
        let mut batch = builder.build(&mut Scratch::new()).to_vec();
        // The length of the record, its attributes and its timestamp come before the offset.
        let length = batch[RECORDS..].iter().take_while(|byte| **byte > 127).count() + 1;
        batch[RECORDS + length + 2] = 100;
        let crc = crc32c(&batch[ATTRIBUTES..]);
        batch[CRC..ATTRIBUTES].copy_from_slice(&crc.to_be_bytes());
        batch
    }

    #[test]
    fn records_whose_offsets_do_not_ascend_are_loaded() {
        let mut loading = Loading::<GroupShard>::default();
        let bytes = [descending(0), descending(2)].concat();
        let now = Now { mono: Mono(1), wall_ms: 1 };
        loading.replay_batches(&bytes, 0, &mut Scratch::new(), now).expect("whole batches");
        assert_eq!((loading.tally.records, loading.tally.left_out, loading.position), (4, 0, 4));
        assert_eq!(loading.shard.metrics().offsets, 2);
    }
}
