//! Starts after a crash, and with damaged files.

use std::fs;
use std::io::ErrorKind;
use std::ops::Bound::Unbounded;
use std::path::Path;

use klamm_base::rng::{Rng, SeededRng};
use klamm_streams_task::storage::Direction;
use lsm_tree::{AbstractTree, Config, SeqNo};

use crate::common::{all, assert_empty, at, batch, open, put};
use crate::disk::{TREE, append, tables};

/// A memtable holds seven writes of [`append`].
const JOURNAL: &str = "klamm/stores/journal";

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
    // Enough for a flush.
    fill(directory, 9);
    assert_eq!(writes_in(directory), 9);
}

#[test]
fn a_torn_journal_gives_an_earlier_state_randomized() {
    for seed in klamm_testing::random::seeds(0..8) {
        let (folder, mut rng) = (tempfile::tempdir().unwrap(), SeededRng::new(seed));
        fill(folder.path(), 6);
        // Each write has between 10,000 and 11,000 bytes. After a power loss, zeros may follow.
        let length = rng.below(60_000);
        let journal = fs::File::options().write(true).open(folder.path().join(JOURNAL).join("0")).unwrap();
        journal.set_len(length).unwrap();
        journal.set_len(length + seed % 2 * 100_000).unwrap();

        let writes = writes_in(folder.path());
        assert!((length as i64 / 11_000..6).contains(&writes), "{writes} writes in {length} bytes");
        append(&*open(folder.path()).storage("a", 0, false).unwrap(), writes, None);
        assert_eq!(writes_in(folder.path()), writes + 1);
    }
}

/// Leaves the files as a crash does before the first flush: two of the journal, and no tables.
fn fill_two_journals(directory: &Path) {
    let (first, saved) = (directory.join(JOURNAL).join("0"), directory.join("saved"));
    let state = open(directory);
    let storage = state.storage("a", 0, false).unwrap();
    fs::hard_link(&first, &saved).unwrap();
    let empty = ["current", "v0"]
        .map(|name| directory.join(TREE).join(name))
        .map(|path| (fs::read(&path).unwrap(), path));
    (0..10).for_each(|number| append(&*storage, number, None));
    drop(state);
    for (bytes, path) in empty {
        fs::write(path, bytes).unwrap();
    }
    fs::rename(saved, first).unwrap();
}

#[test]
fn a_journal_is_not_continued_after_a_gap() {
    type Damage = fn(&mut Vec<u8>);
    // The last 12 bytes are the end of the file.
    let damages: [(Damage, i64); 5] = [
        (|_| {}, 10),
        (|bytes| bytes.truncate(bytes.len() - 12), 7),
        (|bytes| bytes.truncate(25_000), 2),
        (|bytes| bytes[35_000] ^= 1, 3),
        (|bytes| bytes.fill(0), 0),
    ];
    for (damage, writes) in damages {
        let folder = tempfile::tempdir().unwrap();
        fill_two_journals(folder.path());
        let first = folder.path().join(JOURNAL).join("0");
        let mut bytes = fs::read(&first).unwrap();
        damage(&mut bytes);
        fs::write(first, bytes).unwrap();
        assert_eq!(writes_in(folder.path()), writes);

        let state = open(folder.path());
        let storage = state.storage("a", 0, false).unwrap();
        (writes..writes + 9).for_each(|number| append(&*storage, number, None));
        drop(state);
        assert_eq!(writes_in(folder.path()), writes + 9);
    }
}

#[test]
fn without_its_journal_the_state_is_that_of_the_tables() {
    let folder = tempfile::tempdir().unwrap();
    fill(folder.path(), 20);
    fs::remove_dir_all(folder.path().join(JOURNAL)).unwrap();
    assert_eq!(writes_in(folder.path()), 14);
    append(&*open(folder.path()).storage("a", 0, false).unwrap(), 14, None);
    assert_eq!(writes_in(folder.path()), 15);
}

#[test]
fn a_start_removes_the_temporary_file_of_a_crash() {
    let folder = tempfile::tempdir().unwrap();
    fill(folder.path(), 2);
    let temporary = folder.path().join(TREE).join(".tmp3VqJwV");
    fs::write(&temporary, "").unwrap();
    assert_eq!(writes_in(folder.path()), 2);
    assert!(!temporary.exists());
}

/// Compactions remove its entries, so its checkpoint must not return.
#[test]
fn a_cleared_store_stays_empty_without_the_journal() {
    let folder = tempfile::tempdir().unwrap();
    fill(folder.path(), 20);
    open(folder.path()).storage("a", 0, false).unwrap().clear().unwrap();
    fs::remove_dir_all(folder.path().join(JOURNAL)).unwrap();
    assert_starts_empty_and_works(folder.path());
}

#[test]
fn a_changed_list_of_tables_is_discarded_randomized() {
    for seed in klamm_testing::random::seeds(0..6) {
        let (folder, mut rng) = (tempfile::tempdir().unwrap(), SeededRng::new(seed));
        fill(folder.path(), 20);
        let files = fs::read_dir(folder.path().join(TREE)).unwrap();
        let list =
            files.flatten().find(|it| it.file_name().to_string_lossy().starts_with('v')).unwrap().path();
        let mut bytes = fs::read(&list).unwrap();
        bytes[rng.below(90) as usize] ^= 1;
        fs::write(list, bytes).unwrap();
        assert_eq!(writes_in(folder.path()), 0);
    }
}

#[test]
fn a_failed_write_ends_all_writes_and_loses_no_earlier_one() {
    let folder = tempfile::tempdir().unwrap();
    let state = open(folder.path());
    let (storage, next) = (state.storage("a", 0, false).unwrap(), folder.path().join(JOURNAL).join("1"));
    (0..7).for_each(|number| append(&*storage, number, None));
    fs::create_dir(&next).unwrap();
    let error = storage.write(&batch(b"k", &[0; 20_000]), &at(7)).unwrap_err();
    assert!(error.to_string().contains("state.dir"), "{error}");

    fs::remove_dir(next).unwrap();
    assert_eq!(storage.write(&batch(b"k", b"v"), &at(8)).unwrap_err().to_string(), error.to_string());
    assert_eq!(all(&*storage).len(), 70);
    assert!(state.close().is_err());
    assert_eq!(writes_in(folder.path()), 7);
}

#[test]
fn a_database_that_cannot_be_opened_is_discarded() {
    let damages: [fn(&Path); 5] = [
        |folder| fs::write(folder.join(TREE).join("current"), "nonsense").unwrap(),
        |folder| fs::remove_file(folder.join(TREE).join("current")).unwrap(),
        |folder| tables(folder).iter().for_each(|table| fs::remove_file(table).unwrap()),
        |folder| tables(folder).iter().for_each(|table| fs::write(table, "short").unwrap()),
        |folder| fs::create_dir(folder.join(TREE).join("tables/stray")).unwrap(),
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
    fill(folder.path(), 10);
    let tree = Config::new(folder.path().join(TREE), Default::default(), Default::default()).open().unwrap();
    let mut header = tree.get([0; 4], SeqNo::MAX).unwrap().unwrap().to_vec();
    header[3] += 1;
    tree.insert(&[0_u8; 4][..], header, 1000);
    tree.flush_active_memtable(0).unwrap();
    drop(tree);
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
    let (version, saved) = (folder.path().join(TREE).join("current"), folder.path().join("saved"));
    fs::rename(&version, &saved).unwrap();
    fs::create_dir(&version).unwrap();
    let error = open(folder.path()).storage("a", 0, false).err().unwrap();
    assert!(error.to_string().contains("state.dir"), "{error}");

    fs::remove_dir(&version).unwrap();
    fs::rename(saved, version).unwrap();
    assert_eq!(open(folder.path()).local().unwrap().len(), 1);
}
