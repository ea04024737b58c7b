//! The lock, the process id, and the files of other programs.

use std::fs;
use std::io::ErrorKind;

use klamm_streams_state::State;

use crate::common::{assert_empty, at, batch, open, options, put};

#[test]
fn one_state_at_a_time_has_the_directory() {
    let folder = tempfile::tempdir().unwrap();
    let first = open(folder.path());
    let storage = first.storage("a", 0, false).unwrap();
    put(&*storage, b"k", b"v", 1);
    let error = State::open(&options(folder.path())).err().unwrap();
    assert_eq!(error.kind(), ErrorKind::ResourceBusy);
    assert!(error.to_string().contains("its own state.dir"), "{error}");

    first.close().unwrap();
    open(folder.path()).storage("a", 0, false).unwrap();
    assert_empty(&*storage);
    assert!(storage.write(&batch(b"k", b"w"), &at(2)).is_err());
    assert!(first.storage("a", 0, false).is_err());
}

#[test]
fn the_process_id_is_random_and_stays() {
    let (one, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let id = open(one.path()).process_id();
    assert_eq!(open(one.path()).process_id(), id);
    assert_ne!(open(other.path()).process_id(), id);

    fs::write(one.path().join("klamm/process-id"), b"\xff").unwrap();
    let replaced = open(one.path()).process_id();
    assert_ne!(replaced, id);
    assert_eq!(open(one.path()).process_id(), replaced);
}

#[test]
fn the_files_of_a_jvm_application_stay() {
    let folder = tempfile::tempdir().unwrap();
    let files = [".lock", "kafka-streams-process-metadata", "0_0/rocksdb/a/CURRENT", "global/.checkpoint"];
    for file in files.map(|file| folder.path().join(file)) {
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, "java").unwrap();
    }
    let state = open(folder.path());
    assert_eq!(state.local().unwrap(), []);
    put(&*state.storage("a", 0, false).unwrap(), b"k", b"v", 1);
    state.remove("a", 0).unwrap();
    for file in files {
        assert_eq!(fs::read(folder.path().join(file)).unwrap(), b"java");
    }
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), files.len() + 1);
}

#[test]
fn an_unusable_directory_is_an_error_that_names_the_setting() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let error = State::open(&options(&file.path().join("app"))).err().unwrap();
    assert!(error.to_string().contains("state.dir"), "{error}");
}
