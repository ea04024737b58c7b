//! The groups in the partitions of `__consumer_offsets` on this node, as a coordinator would load them.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use klamm_coordinator::group::shard::{GroupMetrics, GroupShard};
use klamm_coordinator::shard::CoordinatorShard;
use klamm_log::directory::segments::Segments;
use klamm_log::disk::Disk;
use klamm_log::format::partition_dir_name;
use klamm_log::{DirKind, DiskFault, DiskOp, LogFault};
use klamm_records::{BatchView, ControlRecordType, Limits, RecordFault, Scratch};

const TOPIC: &str = "__consumer_offsets";

/// All groups of the node. On a cluster of several brokers, it coordinates only a part of them.
#[derive(Debug, Default)]
pub struct GroupsFound {
    pub metrics: GroupMetrics,
    /// Memory that they need, as it counts for `klamm.group.memory.max.bytes`.
    pub bytes: usize,
}

impl GroupsFound {
    /// Number of groups of any type.
    pub fn count(&self) -> u64 {
        self.metrics.groups.values().sum()
    }
}

/// Reads the partitions one after the other, so that only one is in memory.
///
/// # Errors
/// A directory or a file cannot be read.
pub fn read(disk: &dyn Disk, log_dirs: &[PathBuf], now_ms: i64) -> Result<GroupsFound, LogFault> {
    let mut found = GroupsFound::default();
    let mut scratch = Scratch::new();
    for log_dir in log_dirs {
        for name in partitions(disk, log_dir)? {
            let mut shard = GroupShard::default();
            Segments::open(disk, &log_dir.join(name))?.each_batch(0, |bytes| {
                // A coordinator leaves out what it cannot read.
                let _ = replay(&mut shard, bytes, &mut scratch, now_ms);
                Ok::<_, LogFault>(())
            })?;
            found.bytes += shard.memory().kept;
            found.metrics.add(shard.metrics());
        }
    }
    Ok(found)
}

fn partitions(disk: &dyn Disk, log_dir: &Path) -> Result<Vec<String>, LogFault> {
    let entries = disk.list(log_dir).map_err(|source| DiskFault::new(DiskOp::List, log_dir, source))?;
    let is_live = |name: &String| {
        let parsed = partition_dir_name::parse(name);
        parsed.is_some_and(|(partition, kind)| &*partition.topic == TOPIC && kind == DirKind::Live)
    };
    Ok(entries.into_iter().map(|entry| entry.name).filter(is_live).collect())
}

fn replay(
    shard: &mut GroupShard,
    bytes: &[u8],
    scratch: &mut Scratch,
    now_ms: i64,
) -> Result<(), RecordFault> {
    let Some(view) = BatchView::parse(bytes).ok().filter(|view| view.check_crc().is_ok()) else {
        return Ok(());
    };
    let header = view.header();
    let producer_id = header.attributes.is_transactional().then_some(header.producer_id);
    let mut records = view.records(scratch, &Limits::default())?;
    while let Some(record) = records.next() {
        let record = record?;
        if header.attributes.is_control() {
            let kind = ControlRecordType::from_key(record.key);
            if let Some(kind @ (ControlRecordType::Commit | ControlRecordType::Abort)) = kind {
                let is_commit = kind == ControlRecordType::Commit;
                shard.replay_end_transaction_marker(record.offset, header.producer_id, is_commit);
            }
            continue;
        }
        let [key, value] = [record.key, record.value].map(|bytes| bytes.map(Bytes::copy_from_slice));
        if let Some(decoded) = GroupShard::decode(key.as_ref(), value.as_ref()) {
            shard.replay(record.offset, producer_id, decoded, now_ms);
        }
    }
    shard.commit(header.last_offset() + 1);
    Ok(())
}

#[cfg(test)]
mod tests {
    use klamm_coordinator::group::record::GroupRecord;
    use klamm_coordinator::group::records::offsets::{OffsetCommitKey, OffsetCommitValue};
    use klamm_log::disk::sim::SimDisk;
    use klamm_log::files::log_files::write_file;
    use klamm_records::{BatchBuilder, BatchOptions};

    use super::*;

    /// The record that creates a share group or a streams group, as Kafka writes it: type 11 or 17, and the name.
    fn group_key(record_type: u8, group_id: &str) -> Vec<u8> {
        [&[0, record_type, 0, group_id.len() as u8], group_id.as_bytes()].concat()
    }

    #[test]
    fn groups_of_all_partitions_are_counted() {
        let disk = SimDisk::new();
        let write = |partition: i32, records: &[(Vec<u8>, Option<Vec<u8>>)]| {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            for (key, value) in records {
                builder.append(0, Some(key), value.as_deref(), &[]).expect("fits");
            }
            let dir = Path::new("/data").join(format!("__consumer_offsets-{partition}"));
            disk.create_dir(&dir).expect("created");
            let batch = builder.build(&mut Scratch::new());
            write_file(&disk, &dir.join("00000000000000000000.log"), &batch, false).expect("written");
        };
        let offset = |partition| {
            let key = OffsetCommitKey { group: "g".to_owned(), topic: "t".to_owned(), partition };
            let (key, value) = GroupRecord::OffsetCommit(key, Some(OffsetCommitValue::default())).encode();
            (key.to_vec(), value.map(|value| value.to_vec()))
        };
        write(0, &[offset(0), offset(1), offset(1)]);
        write(7, &[(group_key(11, "s"), Some(vec![0; 15])), (group_key(17, "x"), Some(vec![0; 15]))]);
        disk.create_dir(Path::new("/data/orders-0")).expect("created");
        let found = read(&disk, &["/data".into()], 0).expect("readable");
        assert_eq!((found.count(), found.metrics.offsets), (3, 2));
        let types: Vec<_> = found.metrics.groups.keys().map(|(group_type, _)| *group_type).collect();
        assert_eq!(types, ["classic", "share", "streams"]);
        assert!(found.bytes > 1_000, "{}", found.bytes);
    }
}
