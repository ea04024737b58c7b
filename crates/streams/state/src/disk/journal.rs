//! The writes that are not in tables yet: one numbered file for each memtable.
//!
//! The journal of fjall, the database around `lsm-tree`, does not suit. It grows to 64 MB whatever the size
//! of a memtable, a start reads all of it with a system call for each key, and a start continues in the next
//! file after a damaged one, which gives a checkpoint without its data.
//!
//! A write is u64 length, u32 checksum and its changes. A change is u32 length, key, u64 length and value. A
//! write without changes ends the file, so a start knows that it has all of it. Files are not synced when
//! they end: most are deleted before they reach the disk.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use bytes::{Buf, BufMut};
use lsm_tree::checksum::ChecksummedWriter;

const FOLDER: &str = "journal";

/// Size of the length and the checksum with which a write begins.
const HEAD_BYTES: usize = 12;

/// Takes the place of the length of the value if a key is deleted.
const DELETED: u64 = u64::MAX;

/// A key and its value; `None` deletes it.
pub type Change<'a> = (&'a [u8], Option<&'a [u8]>);

/// The changes of one write, encoded.
pub struct Changes(Vec<u8>);

pub struct Journal {
    folder: PathBuf,
    number: u64,
    file: File,
}

impl Changes {
    pub fn with_capacity(bytes: usize) -> Changes {
        let mut encoded = Vec::with_capacity(HEAD_BYTES + bytes);
        encoded.resize(HEAD_BYTES, 0);
        Changes(encoded)
    }

    /// Sets a key, or deletes it if the value is `None`.
    pub fn add(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.add_prefixed(&[], key, value);
    }

    /// As [`Changes::add`], for the key that consists of `prefix` and `rest`.
    pub fn add_prefixed(&mut self, prefix: &[u8], rest: &[u8], value: Option<&[u8]>) {
        self.0.put_u32((prefix.len() + rest.len()) as u32);
        self.0.extend_from_slice(prefix);
        self.0.extend_from_slice(rest);
        self.0.put_u64(value.map_or(DELETED, |value| value.len() as u64));
        self.0.extend_from_slice(value.unwrap_or_default());
    }

    pub fn iter(&self) -> impl Iterator<Item = Change<'_>> {
        decode(&self.0[HEAD_BYTES..])
    }
}

pub fn decode(mut bytes: &[u8]) -> impl Iterator<Item = Change<'_>> {
    std::iter::from_fn(move || {
        let length = bytes.try_get_u32().ok()?;
        let key = bytes.split_off(..length as usize)?;
        match bytes.try_get_u64().ok()? {
            DELETED => Some((key, None)),
            length => Some((key, Some(bytes.split_off(..length as usize)?))),
        }
    })
}

/// The changes of the first write, if it is intact.
pub fn first_write(mut bytes: &[u8]) -> Option<&[u8]> {
    let length = bytes.try_get_u64().ok()?;
    let expected = bytes.try_get_u32().ok()?;
    let length = usize::try_from(length).ok()?;
    let changes = bytes.get(..length)?;
    if checksum(changes) == expected { Some(changes) } else { None }
}

/// A part of XXH3. It is not 0 for no bytes, so zeros after a crash are not the end of a file.
pub fn checksum(bytes: &[u8]) -> u32 {
    let mut hasher = ChecksummedWriter::new(io::sink());
    hasher.write_all(bytes).expect("a sink accepts all bytes");
    hasher.checksum().into_u128() as u32
}

/// Receives each change of a write.
type Replay<'a> = dyn FnMut(&mut dyn Iterator<Item = Change<'_>>) + 'a;

impl Journal {
    /// Replays the writes from file `number` on, up to the first that is missing or damaged, and removes the
    /// rest. The result is durable, so that later writes cannot be followed by removed ones.
    pub fn open(stores: &Path, mut number: u64, replay: &mut Replay<'_>) -> io::Result<Journal> {
        let folder = stores.join(FOLDER);
        let first = number;
        fs::create_dir_all(&folder)?;
        let file = loop {
            let path = folder.join(number.to_string());
            let file = File::options().create(true).append(true).open(&path)?;
            let has_ended = recover(&file, &path, replay)?;
            file.sync_all()?;
            if !has_ended {
                break file;
            }
            number += 1;
        };
        for other in file_numbers(&folder)?.into_iter().filter(|other| !(first..=number).contains(other)) {
            let path = folder.join(other.to_string());
            if other > number {
                tracing::warn!("Removing {}, because earlier writes are missing", path.display());
            }
            fs::remove_file(path)?;
        }
        File::open(&folder)?.sync_all()?;
        File::open(stores)?.sync_all()?;
        Ok(Journal { folder, number, file })
    }

    /// Nothing may be appended after an error.
    pub fn append(&mut self, changes: &mut Changes) -> io::Result<()> {
        let (mut head, body) = changes.0.split_at_mut(HEAD_BYTES);
        head.put_u64(body.len() as u64);
        head.put_u32(checksum(body));
        self.file.write_all(&changes.0)
    }

    /// Ends the file, and returns the number of the next.
    pub fn begin_next(&mut self) -> io::Result<u64> {
        self.append(&mut Changes::with_capacity(0))?;
        self.number += 1;
        self.file = File::create(self.folder.join(self.number.to_string()))?;
        Ok(self.number)
    }

    /// Syncs the current file.
    pub fn sync(&self) -> io::Result<()> {
        self.file.sync_data()?;
        File::open(&self.folder)?.sync_all()
    }
}

/// Replays the intact writes of a file, and cuts off the rest. Returns whether it has the write that ends a
/// file.
fn recover(file: &File, path: &Path, replay: &mut Replay<'_>) -> io::Result<bool> {
    let bytes = fs::read(path)?;
    let mut position = 0;
    while let Some(changes) = first_write(&bytes[position..]) {
        if changes.is_empty() {
            return Ok(true);
        }
        replay(&mut decode(changes));
        position += HEAD_BYTES + changes.len();
    }
    if position < bytes.len() {
        tracing::warn!("Truncating {} at an incomplete or damaged write, at byte {position}", path.display());
        file.set_len(position as u64)?;
    }
    Ok(false)
}

/// Removes the files whose writes are in tables.
pub fn remove_before(stores: &Path, number: u64) -> io::Result<()> {
    let folder = stores.join(FOLDER);
    for other in file_numbers(&folder)? {
        if other < number {
            fs::remove_file(folder.join(other.to_string()))?;
        }
    }
    Ok(())
}

/// The numbers of the files of the journal, in no order.
fn file_numbers(folder: &Path) -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name();
        if let Ok(number) = name.to_string_lossy().parse::<u64>() {
            numbers.push(number);
        }
    }
    Ok(numbers)
}
