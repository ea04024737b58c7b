//! Symbolic links to directories and files that an operator has moved to another disk.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use klamm_base::Uuid;
use klamm_log::disk::real::RealDisk;
use klamm_log::{
    AppendContext, AppendOrigin, Appended, DirKind, Log, LogConfig, LogDir, LogFault, PartitionDir, Writer,
};
use tempfile::TempDir;

use crate::harness::{NOW_MS, TOPIC_ID, Wanted, batch, open_params, tp};

const LOG: &str = "00000000000000000000.log";

/// A log directory with a closed log of three records. `moved` is a link to the path `elsewhere/moved`.
fn with_link(moved: &str) -> TempDir {
    let temp = tempfile::tempdir().expect("a directory");
    let [data, elsewhere] = ["data", "elsewhere"].map(|name| temp.path().join(name));
    let dir = LogDir::open(RealDisk::shared(), &data).expect("free");
    let (mut log, _) =
        dir.create_log(tp(), TOPIC_ID, open_params(&LogConfig::default(), false)).expect("new");
    let (header, bytes) = batch(Wanted { records: 3, ..Wanted::default() });
    let context =
        AppendContext { origin: AppendOrigin::Client, leader_epoch: 0, now_ms: NOW_MS, sync: false };
    let Ok(Appended::New { op, .. }) = log.append(&header, bytes, &context) else { panic!("not appended") };
    let writer = Writer::new();
    writer.submit(op, ());
    writer.turn().iter().for_each(|done| log.advance(&done.progress));
    log.close().expect("closed");
    drop((log, dir));
    fs::create_dir(&elsewhere).expect("a directory");
    let target = elsewhere.join("moved");
    fs::rename(data.join(moved), &target).expect("moved");
    symlink(target, data.join(moved)).expect("linked");
    temp
}

fn open(temp: &Path) -> (LogDir, Result<Vec<PartitionDir>, LogFault>) {
    let dir = LogDir::open(RealDisk::shared(), temp.join("data")).expect("free");
    let found = dir.partition_dirs();
    (dir, found)
}

fn open_log(dir: &LogDir, found: &PartitionDir) -> Result<Log, LogFault> {
    let open = open_params(&LogConfig::default(), true);
    dir.open_log(found, open).map(|(log, _)| log)
}

#[test]
fn links_to_directories_and_files_are_followed() {
    for moved in ["t-0", &format!("t-0/{LOG}"), "t-0/partition.metadata"] {
        let temp = with_link(moved);
        let (dir, found) = open(temp.path());
        let found = found.expect("listed");
        assert_eq!(found.len(), 1, "{moved}");
        assert_eq!(found[0].topic_id, Some(TOPIC_ID), "{moved}");
        let log = open_log(&dir, &found[0]).expect("opened");
        assert_eq!(log.ends().written.offset, 3, "{moved}");
    }
}

/// The disk behind the link may not be mounted yet, so the link must not be replaced by a new log.
#[test]
fn a_link_without_a_target_is_a_fault() {
    for moved in ["t-0", &format!("t-0/{LOG}"), "t-0/partition.metadata"] {
        let temp = with_link(moved);
        fs::rename(temp.path().join("elsewhere"), temp.path().join("unmounted")).expect("renamed");
        let (dir, found) = open(temp.path());
        let opened = found.and_then(|found| open_log(&dir, &found[0]));
        let fault = opened.expect_err("the link has no target");
        assert!(
            fault.path().ends_with(moved) && fault.to_string().contains("symbolic link"),
            "{moved}: {fault}"
        );
        if moved == "t-0" {
            let made = dir.create_log(tp(), TOPIC_ID, open_params(&LogConfig::default(), false));
            assert!(made.is_err(), "a new log has replaced the link");
        }
    }
}

#[test]
fn deleting_a_log_removes_links_but_not_their_other_targets() {
    let temp = with_link("t-0");
    let kept = temp.path().join("kept");
    fs::create_dir(&kept).expect("a directory");
    fs::write(kept.join("file"), "x").expect("a file");
    symlink(&kept, temp.path().join("elsewhere/moved/link")).expect("linked");
    let (dir, found) = open(temp.path());
    let deleted = dir.mark_dir(&found.expect("listed")[0], DirKind::Delete, Uuid([1; 16])).expect("renamed");
    assert!(dir.remove_deleted(&deleted, usize::MAX).expect("removed"));
    assert_eq!(dir.partition_dirs().expect("listed"), []);
    assert!(fs::symlink_metadata(temp.path().join("data").join(&deleted.name)).is_err());
    let left = fs::read_dir(temp.path().join("elsewhere/moved")).expect("a directory").count();
    assert_eq!((left, kept.join("file").exists()), (0, true));
}
