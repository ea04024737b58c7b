//! The state directory of Streams, as far as Klamm reads it. The tables themselves are read by `lsm-tree`.

use std::fs;

use klamm_base::Uuid;
use klamm_streams_state::fuzzing::{self, Changes, Header, Record, TREE_FOLDER};
use klamm_streams_task::storage::Checkpoint;

use crate::input::{Input, seed};
use crate::parts::{Accepted, Part};

pub const CHECKPOINTS: Part = Part::new("checkpoints", checkpoint, checkpoint_seeds);
pub const JOURNAL: Part = Part::new("journal", journal, journal_seeds);
pub const TABLE_LIST: Part = Part::new("list of tables", table_list, table_list_seeds);

/// The header of the database, and the key and the value of a checkpoint, are written and read again the same.
fn checkpoint(mut input: Input<'_>) -> Accepted {
    let key = input.piece();
    assert!(fuzzing::rewritten_key(key).is_none_or(|again| again == key));
    let bytes = input.rest();
    if let Some(header) = Header::decode(bytes) {
        assert!(bytes.starts_with(&header.encode()));
    }
    let record = Record::decode(bytes)?;
    assert_eq!(Record::decode(&record.encode()), Some(record));
    Some(())
}

/// The input is read as a file, and as the changes of a write with a correct checksum. An incomplete write is not read.
fn journal(input: Input<'_>) -> Accepted {
    let bytes = input.rest();
    assert!(fuzzing::first_write(bytes).is_none_or(|changes| changes.len() < bytes.len()));
    let write =
        [&(bytes.len() as u64).to_be_bytes()[..], &fuzzing::checksum(bytes).to_be_bytes(), bytes].concat();
    assert_eq!(fuzzing::first_write(&write), Some(bytes));
    assert_eq!(fuzzing::first_write(&write[..write.len() - 1]), None);
    let mut again = Changes::with_capacity(bytes.len());
    fuzzing::decode(bytes).for_each(|(key, value)| again.add(key, value));
    assert!(again.iter().eq(fuzzing::decode(bytes)));
    fuzzing::decode(bytes).next().map(drop)
}

/// The beginning of a file `current` that names this list as `v1`.
fn current_of(list: &[u8]) -> Vec<u8> {
    let checksum = fuzzing::list_checksum(list).expect("a checksum");
    [&1_u64.to_le_bytes()[..], &checksum.to_le_bytes()].concat()
}

/// A list is accepted exactly if the file `current` has its number and its checksum.
fn table_list(mut input: Input<'_>) -> Accepted {
    let current = input.piece();
    let list = input.rest();
    let stores = tempfile::tempdir().expect("a temporary folder");
    let tree = stores.path().join(TREE_FOLDER);
    fs::create_dir(&tree).expect("the folder can be created");
    fs::write(tree.join("current"), current).expect("the file can be written");
    fs::write(tree.join("v1"), list).expect("the file can be written");
    let is_accepted = fuzzing::check(stores.path()).is_ok();
    assert_eq!(is_accepted, current.starts_with(&current_of(list)));
    is_accepted.then_some(())
}

fn checkpoint_seeds() -> Vec<Vec<u8>> {
    let checkpoint = Checkpoint {
        layout: "windows".to_owned(),
        topic_id: Some(Uuid([7; 16])),
        position: 12,
        expired_before: Some(5),
        inputs: vec![("clicks".to_owned(), 0, 9)],
        current_at_ms: 1,
    };
    let key: &[u8] = b"\0\0\0\0\0\0\0\x03store";
    vec![seed(&[], &[key], &Record { id: 1, checkpoint }.encode()), seed(&[], &[key], &Header::NEW.encode())]
}

/// A value, and a deletion.
fn journal_seeds() -> Vec<Vec<u8>> {
    vec![b"\0\0\0\x01k\0\0\0\0\0\0\0\x01v\0\0\0\x01d\xff\xff\xff\xff\xff\xff\xff\xff".to_vec()]
}

fn table_list_seeds() -> Vec<Vec<u8>> {
    vec![seed(&[], &[&current_of(b"tables")], b"tables")]
}
