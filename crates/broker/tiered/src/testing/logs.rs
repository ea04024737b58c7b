//! Local logs on a simulated disk, and batches for them.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_base::rng::{Rng, SeededRng};
use klamm_log::disk::sim::SimDisk;
use klamm_log::disk::{Disk, OpenMode};
use klamm_log::{
    AppendContext, AppendOrigin, Appended, ExportedSegment, Log, LogConfig, LogDir, OpenLog, Writer,
};
use klamm_records::{
    BatchBuilder, BatchHeader, BatchOptions, Compression, CompressionType, ControlRecordType, EndTxnMarker,
    Scratch,
};

use super::{partition, sample, within};

fn open(config: LogConfig) -> OpenLog {
    OpenLog {
        config,
        clean: false,
        recovery_point: 0,
        log_start: 0,
        now_ms: 0,
        seed: 1,
        sync_recovered: false,
    }
}

/// A replica that has fetched these batches.
pub fn replica(batches: &[Bytes], segment_bytes: u32, index_interval_bytes: u32) -> Log {
    let dir = LogDir::open(Arc::new(SimDisk::new()), "/data").unwrap();
    let config = LogConfig { segment_bytes, index_interval_bytes, is_tiered: true, ..LogConfig::default() };
    let name = TopicPartition::new("orders", 0);
    let mut log = dir.create_log(name, partition().id.topic_id, open(config)).unwrap().0;
    let writer = Writer::new();
    for batch in batches {
        let context =
            AppendContext { origin: AppendOrigin::Replication, leader_epoch: 0, now_ms: 0, sync: false };
        match log.append(&header(batch), batch.clone(), &context) {
            Ok(Appended::New { op, .. }) => writer.submit(op, ()),
            other => panic!("no append: {other:?}"),
        }
        work(&mut log, &writer);
    }
    close_active(log, &writer)
}

/// A log that is recovered from the batches of Kafka's sample alone.
pub fn sample_log() -> Log {
    let disk = SimDisk::new();
    disk.create_dir(Path::new("/data/orders-0")).unwrap();
    let file = disk.open(Path::new("/data/orders-0/00000000000000000000.log"), OpenMode::CreateOrTruncate);
    file.unwrap().write_at(&sample("plain/segment.log"), 0).unwrap();
    let dir = LogDir::open(Arc::new(disk), "/data").unwrap();
    let (log, _) = dir.open_log(&dir.partition_dirs().unwrap()[0], open(LogConfig::default())).unwrap();
    close_active(log, &Writer::new())
}

fn close_active(mut log: Log, writer: &Writer<()>) -> Log {
    writer.submit(log.roll(log.ends().written.offset, 0).unwrap(), ());
    work(&mut log, writer);
    log
}

fn work(log: &mut Log, writer: &Writer<()>) {
    for done in writer.turn().into_iter().chain(std::iter::from_fn(|| writer.flush_turn())) {
        assert!(done.progress.fault.is_none());
        log.advance(&done.progress);
    }
}

/// All closed segments.
pub fn exports(log: &Log) -> Vec<ExportedSegment> {
    log.view().closed_segments().map(|it| log.closed_segment(it.start).unwrap().export().unwrap()).collect()
}

pub fn header(batch: &[u8]) -> BatchHeader {
    BatchHeader::parse(batch).unwrap()
}

/// Batches of one record with a value of this size, whose timestamp is its offset.
pub fn equal_batches(count: i64, value_bytes: usize) -> Vec<Bytes> {
    let batch = |base_offset: i64| {
        let options = BatchOptions { base_offset, partition_leader_epoch: 0, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        builder.append(base_offset, None, Some(&vec![base_offset as u8; value_bytes]), &[]).unwrap();
        builder.build(&mut Scratch::default())
    };
    (0..count).map(batch).collect()
}

/// Batches of several epochs, with interleaved transactions and timestamps that mostly ascend.
pub fn random_batches(rng: &mut SeededRng, count: usize, value_bytes_max: u64, has_gaps: bool) -> Vec<Bytes> {
    let mut base_offset = 0;
    let mut epoch = 0;
    let next = |_| {
        epoch += i32::from(rng.below(15) == 0);
        let options = BatchOptions { base_offset, partition_leader_epoch: epoch, ..BatchOptions::default() };
        let batch = random_batch(rng, options, value_bytes_max);
        base_offset = header(&batch).next_offset() + i64::from(has_gaps) * within(rng, -8..5).max(0);
        batch
    };
    (0..count).map(next).collect()
}

fn random_batch(rng: &mut SeededRng, mut options: BatchOptions, value_bytes_max: u64) -> Bytes {
    if rng.below(2) == 0 {
        options.producer_id = within(rng, 1..4);
        options.producer_epoch = 0;
        options.transactional = true;
        options.control = rng.below(3) == 0;
        options.base_sequence = if options.control { -1 } else { options.base_offset as i32 };
    } else if value_bytes_max < 1000 && rng.below(4) == 0 {
        options.compression = Compression::of(CompressionType::Lz4);
    }
    let is_marker = options.control;
    let timestamp = 10 * options.base_offset;
    let mut builder = BatchBuilder::new(options);
    if is_marker {
        let kind = if rng.below(3) == 0 { ControlRecordType::Commit } else { ControlRecordType::Abort };
        let value = EndTxnMarker { coordinator_epoch: 0 }.to_value();
        builder.append(timestamp, Some(&kind.key()), Some(&value), &[]).unwrap();
    }
    for _ in 0..if is_marker { 0 } else { within(rng, 1..4) } {
        let value = vec![rng.below(256) as u8; rng.below(value_bytes_max) as usize];
        builder.append(timestamp + within(rng, 0..200), None, Some(&value), &[]).unwrap();
    }
    builder.build(&mut Scratch::default())
}
