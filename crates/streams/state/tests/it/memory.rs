//! Stores in memory and their limit.

use klamm_streams_state::{State, StateOptions};

use crate::common::{assert_empty, at, batch, open, options, put};

#[test]
fn stores_in_memory_need_no_database() {
    let folder = tempfile::tempdir().unwrap();
    let state = open(folder.path());
    put(&*state.storage("a", 0, true).unwrap(), b"k", b"v", 1);
    state.remove("b", 0).unwrap();
    assert_eq!(state.local().unwrap(), [("a".to_owned(), 0, at(1))]);
    assert!(!folder.path().join("klamm/stores").exists());
}

#[test]
fn stores_in_memory_share_the_limit() {
    let folder = tempfile::tempdir().unwrap();
    let (state, large) = (open(folder.path()), vec![0; 500_000]);
    let (a, b) = (state.storage("a", 0, true).unwrap(), state.storage("b", 0, true).unwrap());
    for position in 0..3 {
        put(&*a, b"k", &large, position);
    }
    let error = b.write(&batch(b"k", &large), &at(1)).unwrap_err();
    assert!(error.to_string().contains("state.memory.bytes=1048576"), "{error}");

    b.clear().unwrap();
    state.remove("a", 0).unwrap();
    put(&*b, b"k", &large, 1);
    assert_empty(&*a);
}

#[cfg(feature = "disk")]
#[test]
fn the_database_takes_its_share_from_the_stores_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let state = open(folder.path());
    state.storage("on disk", 0, false).unwrap();
    let storage = state.storage("a", 0, true).unwrap();
    put(&*storage, b"k", &[0; 100_000], 1);
    assert!(storage.write(&batch(b"l", &[0; 100_000]), &at(2)).is_err());
}

#[test]
fn a_limit_below_one_mebibyte_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let error = State::open(&StateOptions { memory_bytes: 1000, ..options(folder.path()) }).err().unwrap();
    assert!(error.to_string().contains("state.memory.bytes is 1000"), "{error}");
}
