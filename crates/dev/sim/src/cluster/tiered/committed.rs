//! All batches of a partition that were ever committed, as the disk of its leader has had them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_log::format::{leader_epoch_checkpoint, producer_snapshot, removals};
use klamm_records::{BatchHeader, Batches};

use crate::cluster::member::DIRECTORIES;
use crate::cluster::requests::values;
use crate::cluster::streams::TOPIC;
use crate::machine::Machine;

pub type Batch = (BatchHeader, Bytes);

/// The whole batches at the beginning of these bytes.
pub fn batches_of(bytes: &Bytes) -> impl Iterator<Item = Batch> {
    Batches::new(bytes).map_while(Result::ok).map(|batch| (batch.header(), bytes.slice_ref(batch.bytes())))
}

/// The folder of a replica in one log directory.
pub struct Folder(BTreeMap<PathBuf, Vec<u8>>);

impl Folder {
    /// A machine has several if a directory has failed, or a move was interrupted.
    pub fn all(machine: &Machine, name: &str) -> Vec<Folder> {
        let folders = DIRECTORIES.iter().map(|dir| Folder(machine.disk.image(&Path::new(dir).join(name))));
        folders.filter(|folder| !folder.0.is_empty()).collect()
    }

    /// The batches of the folder that was written last.
    pub fn newest_batches(folders: &[Folder]) -> Vec<Batch> {
        let age =
            |batches: &Vec<Batch>| batches.last().map(|(it, _)| (it.partition_leader_epoch, it.base_offset));
        folders.iter().map(Folder::batches).max_by_key(age).unwrap_or_default()
    }

    fn segments(&self) -> impl Iterator<Item = (i64, &Vec<u8>)> {
        let base = |path: &Path| path.file_name()?.to_str()?.strip_suffix(".log")?.parse().ok();
        self.0.iter().filter_map(move |(path, bytes)| Some((base(path)?, bytes)))
    }

    pub fn first_offset(&self) -> i64 {
        self.segments().next().map_or(0, |(base, _)| base)
    }

    pub fn batches(&self) -> Vec<Batch> {
        let of_segment =
            |(_, bytes): (i64, &Vec<u8>)| Vec::from_iter(batches_of(&Bytes::from(bytes.clone())));
        self.segments().flat_map(of_segment).collect()
    }

    /// The end of what compaction has removed; `i64::MAX` if the file is damaged, because a start then assumes the worst.
    pub fn removed_end(&self) -> i64 {
        match self.file(removals::FILE_NAME) {
            [] => 0,
            bytes => removals::decode(bytes).map_or(i64::MAX, |(removals, _)| removals.end),
        }
    }

    fn file(&self, name: &str) -> &[u8] {
        self.0.iter().find(|(path, _)| path.ends_with(name)).map_or(&[], |(_, bytes)| bytes)
    }
}

/// The batches by their first offset, without gaps.
#[derive(Default)]
pub struct Committed(BTreeMap<i64, Batch>);

impl Committed {
    pub fn end(&self) -> i64 {
        self.0.last_key_value().map_or(0, |(_, (header, _))| header.next_offset())
    }

    /// Adds those batches that continue the log up to the high watermark.
    pub fn extend(&mut self, batches: Vec<Batch>, high_watermark: i64) {
        for (header, bytes) in batches {
            if header.base_offset == self.end() && header.next_offset() <= high_watermark {
                self.0.insert(header.base_offset, (header, bytes));
            }
        }
    }

    pub fn has(&self, (header, bytes): &Batch) -> bool {
        self.0.get(&header.base_offset).is_some_and(|(_, committed)| committed == bytes)
    }

    /// The batches that begin within these offsets.
    fn headers(&self, offsets: Range<i64>) -> impl Iterator<Item = &BatchHeader> {
        self.0.range(offsets.start.min(offsets.end)..offsets.end).map(|(_, (header, _))| header)
    }

    pub fn bytes_from(&self, offset: i64) -> u64 {
        self.headers(offset..i64::MAX).map(|header| header.size_in_bytes() as u64).sum()
    }

    /// Offsets and keys of the records outside transactions.
    pub fn keys(&self) -> BTreeMap<i64, u64> {
        let plain = self.0.values().filter(|(header, _)| !header.attributes.is_transactional());
        plain.flat_map(|(_, bytes)| values(&Records::Bytes(bytes.clone()))).collect()
    }

    /// The last batch of each producer that has one within these offsets.
    pub fn producers(&self, offsets: Range<i64>) -> BTreeMap<i64, &BatchHeader> {
        let mut producers = BTreeMap::new();
        self.headers(offsets).for_each(|header| _ = producers.insert(header.producer_id, header));
        producers
    }

    /// Checks the epochs and the producers of a replica that begins after these offsets (invariant 73).
    pub fn check_beginning(&self, folder: &Folder, offsets: Range<i64>) {
        let epochs = leader_epoch_checkpoint::decode(folder.file(leader_epoch_checkpoint::FILE_NAME));
        let epochs = epochs.expect("a replica begins with its epochs");
        for header in self.headers(offsets.clone()) {
            let epoch = epochs.iter().rfind(|it| it.start_offset <= header.base_offset).map(|it| it.epoch);
            assert_eq!(epoch, Some(header.partition_leader_epoch), "{TOPIC}: {header:?} in {epochs:?}");
        }
        let snapshot = producer_snapshot::decode(folder.file(&format!("{:020}.snapshot", offsets.end)));
        let snapshot = snapshot.expect("a replica begins with its producers");
        for (id, last) in self.producers(offsets) {
            let entry = snapshot.iter().find(|entry| entry.producer_id == id);
            let is_marker = last.attributes.is_control();
            let is_equal = entry.is_some_and(|entry| {
                (is_marker || entry.last_sequence == last.last_sequence())
                    && (entry.current_txn_first_offset >= 0)
                        == (last.attributes.is_transactional() && !is_marker)
            });
            assert!(is_equal, "{TOPIC}: the last batch of a producer is {last:?}, its state is {entry:?}");
        }
    }
}
