//! Logs that are opened with the summaries of a clean stop.

use std::fs;
use std::path::PathBuf;

use klamm_log::disk::real::RealDisk;
use klamm_log::format::log_summaries::FILE_NAME;
use klamm_log::format::removals::{self, Postponed, Removals};
use klamm_log::{AppendContext, AppendOrigin, Appended, Disk, Log, LogConfig, LogDir, OpenLog, Writer};
use klamm_records::crc::crc32c;
use tempfile::TempDir;

use crate::harness::{NOW_MS, TOPIC_ID, Wanted, batch, open_params, read_all, small_config, tp};

const BROKER_EPOCH: i64 = 7;
const EPOCHS: &str = "leader-epoch-checkpoint";

/// A log directory with one log. The simulated disk has no times of directories.
struct Stopped {
    dir: LogDir,
    end: i64,
    _temp: TempDir,
}

impl Stopped {
    /// A log with this number of batches in leader epoch 3, and none in epoch 5.
    fn with(batches: i32) -> Stopped {
        let temp = tempfile::tempdir().expect("a directory");
        let dir = LogDir::open(RealDisk::shared(), temp.path()).expect("free");
        let (mut log, _) = dir.create_log(tp(), TOPIC_ID, open_params(&small_config(), false)).expect("new");
        (0..batches).for_each(|sequence| append(&mut log, sequence));
        log.begin_leader_epoch(5);
        let mut stopped = Stopped { dir, end: 0, _temp: temp };
        stopped.stop(log);
        stopped
    }

    fn stop(&mut self, mut log: Log) {
        log.close().expect("closed");
        self.end = log.ends().assigned.offset;
        // Changes that follow within the same tick of the kernel's clock must get another time.
        let (changed, clock) =
            (|path: &PathBuf| RealDisk.stat(path).expect("found").changed_ms, self.dir.path().join("clock"));
        while fs::write(&clock, "x").map(|()| changed(&clock)).expect("written") <= changed(&self.path("")) {
            std::thread::yield_now();
        }
        self.dir
            .write_summaries(BROKER_EPOCH, [&log].into_iter(), klamm_log::ON_THIS_THREAD)
            .expect("written");
    }

    /// The log, and whether it has a summary.
    fn start(&self, broker_epoch: i64) -> (Log, bool) {
        let summaries = self.dir.summaries(Some(broker_epoch)).expect("read");
        let mut found = self.dir.partition_names().expect("listed").remove(0);
        let summary = self.dir.identify(&mut found, &summaries).expect("a topic id");
        let has_summary = summary.is_some();
        let open = OpenLog { recovery_point: self.end, ..open_params(&small_config(), true) };
        (self.dir.open_log_to_sync(&found, summary, open).expect("opened").0, has_summary)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join("t-0").join(name)
    }
}

fn append(log: &mut Log, sequence: i32) {
    let timestamp = NOW_MS + i64::from(sequence);
    let (header, bytes) =
        batch(Wanted { producer_id: 1, producer_epoch: 0, sequence, timestamp, ..Wanted::default() });
    let context =
        AppendContext { origin: AppendOrigin::Client, leader_epoch: 3, now_ms: NOW_MS, sync: false };
    let Ok(Appended::New { op, .. }) = log.append(&header, bytes, &context) else { panic!("not appended") };
    let writer = Writer::new();
    writer.submit(op, ());
    writer.turn().iter().for_each(|done| log.advance(&done.progress));
    std::iter::from_fn(|| writer.flush_turn()).for_each(|done| log.advance(&done.progress));
}

fn state(log: &Log) -> String {
    let producers: Vec<_> = log.producers().collect();
    format!("{:?}", (log.topic_id(), log.ends(), log.epochs(), producers, read_all(log, 0)))
}

/// Names and contents of the log's files.
fn files(stopped: &Stopped) -> std::collections::BTreeMap<std::ffi::OsString, Vec<u8>> {
    let entries = fs::read_dir(stopped.path("")).expect("listed").map(|entry| entry.expect("an entry"));
    entries.map(|entry| (entry.file_name(), fs::read(entry.path()).expect("read"))).collect()
}

#[test]
fn a_log_is_the_same_with_and_without_its_summary_and_continues_the_same() {
    for batches in [0, 1, 5, 17] {
        let [with, without] = [BROKER_EPOCH, BROKER_EPOCH + 1].map(|broker_epoch| {
            let mut stopped = Stopped::with(batches);
            let (mut log, has_summary) = stopped.start(broker_epoch);
            assert_eq!(has_summary, broker_epoch == BROKER_EPOCH);
            let opened = state(&log);
            append(&mut log, batches);
            stopped.stop(log);
            (opened, files(&stopped), state(&stopped.start(broker_epoch).0))
        });
        assert_eq!(with, without, "{batches} batches");
    }
}

#[test]
fn the_small_files_of_a_log_with_a_summary_are_not_read() {
    let stopped = Stopped::with(5);
    let expected = state(&stopped.start(BROKER_EPOCH).0);
    for name in [EPOCHS, "partition.metadata", "00000000000000000005.snapshot"] {
        fs::write(stopped.path(name), "0\n0\n").expect("overwritten");
    }
    assert_eq!(state(&stopped.start(BROKER_EPOCH).0), expected);
}

#[test]
fn a_summary_is_not_used_after_changes_of_the_files() {
    let stopped = Stopped::with(5);
    let segment = stopped.path("00000000000000000000.log");
    let bytes = fs::read(&segment).expect("read");
    fs::write(&segment, &bytes[..bytes.len() / 5 * 4]).expect("truncated");
    assert_eq!(stopped.start(BROKER_EPOCH).0.ends().assigned.offset, 4);

    let stopped = Stopped::with(5);
    let dir = fs::File::open(stopped.path("")).expect("the directory");
    let modified = dir.metadata().and_then(|found| found.modified()).expect("a time");
    fs::remove_file(stopped.path("00000000000000000000.index")).expect("removed");
    // As a restore with `rsync -a` does.
    dir.set_modified(modified).expect("set");
    assert!(!stopped.start(BROKER_EPOCH).1);
}

#[test]
fn a_log_with_deleted_files_gets_no_summary() {
    let mut stopped = Stopped::with(1);
    let (mut log, deleted) =
        (stopped.start(BROKER_EPOCH).0, stopped.path("00000000000000000000.log.deleted"));
    append(&mut log, 1);
    fs::write(&deleted, "").expect("created");
    stopped.stop(log);
    assert!(!stopped.start(BROKER_EPOCH).1 && !deleted.exists());
}

#[test]
fn an_incomplete_or_damaged_file_is_removed() {
    let stopped = Stopped::with(1);
    let path = stopped.dir.path().join(FILE_NAME);
    let whole = fs::read(&path).expect("read");
    for at in 0..whole.len() {
        let mut damaged = whole.clone();
        damaged[at] ^= 1;
        for bytes in [&whole[..at], &damaged] {
            fs::write(&path, bytes).expect("written");
            assert!(!stopped.start(BROKER_EPOCH).1 && !path.exists(), "byte {at}");
        }
    }
}

#[test]
fn summaries_of_version_0_do_not_hide_the_removals() {
    let mut stopped = Stopped::with(5);
    let (log, _) = stopped.start(BROKER_EPOCH);
    // The open log does not know the file, like a release that writes version 0.
    let stored = Removals { end: 3, id: 9 };
    fs::write(stopped.path(removals::FILE_NAME), removals::encode(stored, Postponed::default()))
        .expect("written");
    stopped.stop(log);
    let path = stopped.dir.path().join(FILE_NAME);
    let mut bytes = fs::read(&path).expect("read");
    bytes.truncate(bytes.len() - 4);
    bytes[..2].fill(0);
    let crc = crc32c(&bytes);
    bytes.extend(crc.to_be_bytes());
    fs::write(&path, bytes).expect("written");

    let (log, has_summary) = stopped.start(BROKER_EPOCH);
    assert!(!has_summary);
    assert_eq!(log.removals(), stored);
    assert_eq!(log.ends().assigned.offset, 5);
}

#[test]
fn a_tiered_log_starts_before_its_first_segment_with_and_without_its_summary() {
    let mut stopped = Stopped::with(17);
    let (mut log, _) = stopped.start(BROKER_EPOCH);
    log.delete_local_below(12, NOW_MS).expect("closed segments").remove().expect("removed");
    let local_start = log.ends().local_log_start;
    stopped.stop(log);
    for has_summary in [true, false] {
        let summaries = stopped.dir.summaries(Some(BROKER_EPOCH + i64::from(!has_summary))).expect("read");
        let mut found = stopped.dir.partition_names().expect("listed").remove(0);
        let summary = stopped.dir.identify(&mut found, &summaries).expect("a topic id");
        assert_eq!(summary.is_some(), has_summary);
        let config = LogConfig { is_tiered: true, ..small_config() };
        let open = OpenLog { recovery_point: stopped.end, log_start: 2, ..open_params(&config, true) };
        let (log, _) = stopped.dir.open_log_to_sync(&found, summary, open).expect("opened");
        assert_eq!((log.ends().log_start, log.ends().local_log_start), (2, local_start));
        assert_eq!((log.epoch_for_offset(2), log.knows_producer(1), local_start > 2), (Some(3), true, true));
    }
}
