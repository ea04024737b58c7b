//! Starts after a crash, and with damaged files.

use std::fs;
use std::io::ErrorKind;
use std::ops::Bound::Unbounded;
use std::path::Path;

use klamm_base::rng::{Rng, SeededRng};
use klamm_streams_task::storage::Direction;

use crate::common::{all, assert_empty, open, put};
use crate::disk::{append, tables};

const JOURNAL: &str = "klamm/stores/0.jnl";

fn fill(directory: &Path, writes: i64) {
    let state = open(directory);
    let storage = state.storage("a", 0, false).unwrap();
    (0..writes).for_each(|number| append(&*storage, number, None));
}

/// Checks that the store has exactly the writes up to its checkpoint, and returns their number.
fn writes_in(directory: &Path) -> i64 {
    let state = open(directory);
    let storage = state.storage("a", 0, false).unwrap();
    let writes = storage.checkpoint().unwrap().map_or(0, |checkpoint| checkpoint.position + 1);
    let keys = all(&*storage).into_iter().map(|entry| entry.0);
    assert!(keys.eq((0..writes * 10).map(|key| key.to_be_bytes().to_vec())));
    writes
}

fn assert_starts_empty_and_works(directory: &Path) {
    assert_empty(&*open(directory).storage("a", 0, false).unwrap());
    fill(directory, 2);
    assert_eq!(writes_in(directory), 2);
}

#[test]
fn a_torn_journal_gives_an_earlier_state_randomized() {
    for seed in klamm_testing::random::seeds(0..8) {
        let (folder, mut rng) = (tempfile::tempdir().unwrap(), SeededRng::new(seed));
        fill(folder.path(), 20);
        // Each write has between 10,000 and 11,000 bytes. The journal is allocated in advance, so zeros may follow.
        let length = rng.below(200_000);
        let journal = fs::File::options().write(true).open(folder.path().join(JOURNAL)).unwrap();
        journal.set_len(length).unwrap();
        journal.set_len(length + seed % 2 * 100_000).unwrap();

        let writes = writes_in(folder.path());
        assert!((length as i64 / 11_000..20).contains(&writes), "{writes} writes in {length} bytes");
        append(&*open(folder.path()).storage("a", 0, false).unwrap(), writes, None);
        assert_eq!(writes_in(folder.path()), writes + 1);
    }
}

#[test]
fn a_database_that_cannot_be_opened_is_discarded() {
    let damages: [fn(&Path); 6] = [
        |folder| fs::write(folder.join("klamm/stores/version"), "nonsense").unwrap(),
        |folder| fs::remove_file(folder.join("klamm/stores/version")).unwrap(),
        |folder| fs::remove_file(folder.join(JOURNAL)).unwrap(),
        |folder| tables(folder).iter().for_each(|table| fs::remove_file(table).unwrap()),
        |folder| tables(folder).iter().for_each(|table| fs::write(table, "short").unwrap()),
        |folder| fs::create_dir(folder.join("klamm/stores/keyspaces/stray")).unwrap(),
    ];
    for damage in damages {
        let folder = tempfile::tempdir().unwrap();
        fill(folder.path(), 20);
        let id = open(folder.path()).process_id();
        damage(folder.path());
        assert_starts_empty_and_works(folder.path());
        assert_eq!(open(folder.path()).process_id(), id);
    }
}

#[test]
fn a_database_of_another_version_is_discarded() {
    let folder = tempfile::tempdir().unwrap();
    fill(folder.path(), 2);
    let database = fjall::Database::builder(folder.path().join("klamm/stores")).open().unwrap();
    let keyspace = database.keyspace("stores", Default::default).unwrap();
    let mut header = keyspace.get([0; 4]).unwrap().unwrap().to_vec();
    header[3] += 1;
    keyspace.insert([0; 4], header).unwrap();
    drop((keyspace, database));
    assert_starts_empty_and_works(folder.path());
}

#[test]
fn damage_that_a_read_finds_is_discarded_at_the_next_start() {
    let folder = tempfile::tempdir().unwrap();
    fill(folder.path(), 20);
    let state = open(folder.path());
    let storage = state.storage("a", 0, false).unwrap();
    for table in tables(folder.path()) {
        let mut bytes = fs::read(&table).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        fs::write(table, bytes).unwrap();
    }
    let error = storage.scan((Unbounded, Unbounded), Direction::Ascending, &mut |_, _| true).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidData, "{error}");
    drop(state);
    assert_starts_empty_and_works(folder.path());
}

#[test]
fn an_error_of_the_system_discards_nothing() {
    let folder = tempfile::tempdir().unwrap();
    put(&*open(folder.path()).storage("a", 0, false).unwrap(), b"k", b"v", 1);
    // Rights would not stop a test that runs as root.
    let (version, saved) = (folder.path().join("klamm/stores/version"), folder.path().join("saved"));
    fs::rename(&version, &saved).unwrap();
    fs::create_dir(&version).unwrap();
    let error = open(folder.path()).storage("a", 0, false).err().unwrap();
    assert!(error.to_string().contains("state.dir"), "{error}");

    fs::remove_dir(&version).unwrap();
    fs::rename(saved, version).unwrap();
    assert_eq!(open(folder.path()).local().unwrap().len(), 1);
}
