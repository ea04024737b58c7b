//! Files of the write-ahead log: `klamm-wal/<salt>.wal` in a log directory, with the salt as 16 hex digits. Kafka has no
//! such files, and refuses to start while their directory exists.
//!
//! A file is a sequence of groups, followed by zeros or by its content under an earlier name. Numbers are big-endian.
//!
//! | Group | Bytes |
//! |---|---|
//! | salt of the file's name | 8 |
//! | length of the entries | 4 |
//! | CRC-32C of the entries | 4 |
//! | entries, at least one | |
//!
//! | Entry | Bytes |
//! |---|---|
//! | length and name of the partition's directory | 1 + length |
//! | base offset of the segment | 8 |
//! | position in the segment | 4 |
//! | length and bytes of the batches | 4 + length |
//!
//! The salt is random, so neither old groups nor the content of records can be taken for a group.

use klamm_records::crc::crc32c_append;

use super::field;
use super::partition_dir_name::{self, DirKind};
use crate::fault::Malformed;

/// Name of the directory in a log directory.
pub const DIR_NAME: &str = "klamm-wal";

/// No valid file is larger.
pub const BYTES_MAX: u64 = 256 << 20;

pub const GROUP_HEADER_BYTES: usize = 16;

/// Where the bytes of an entry belong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place<'a> {
    /// Name of the partition's directory.
    pub dir: &'a str,
    pub base_offset: i64,
    pub position: u32,
}

/// Bytes that were written to a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry<'a> {
    pub place: Place<'a>,
    pub bytes: &'a [u8],
}

pub fn file_name(salt: u64) -> String {
    format!("{salt:016x}.wal")
}

pub fn salt_of(name: &str) -> Option<u64> {
    let salt = u64::from_str_radix(name.strip_suffix(".wal")?, 16).ok()?;
    (file_name(salt) == name).then_some(salt)
}

/// Appends everything of an entry but its `len` bytes of batches.
pub fn begin_entry(entries: &mut Vec<u8>, place: Place<'_>, len: usize) {
    assert!(place.dir.len() <= u8::MAX.into(), "{} is too long for a directory", place.dir);
    entries.push(place.dir.len() as u8);
    entries.extend_from_slice(place.dir.as_bytes());
    entries.extend_from_slice(&place.base_offset.to_be_bytes());
    entries.extend_from_slice(&place.position.to_be_bytes());
    entries.extend_from_slice(&(len as u32).to_be_bytes());
}

/// The header of a group whose entries are `parts`, one after the other.
pub fn group_header(salt: u64, parts: &[&[u8]]) -> [u8; GROUP_HEADER_BYTES] {
    let len: usize = parts.iter().map(|part| part.len()).sum();
    let crc = parts.iter().fold(0, |crc, part| crc32c_append(crc, part));
    let mut header = [0; GROUP_HEADER_BYTES];
    header[..8].copy_from_slice(&salt.to_be_bytes());
    header[8..12].copy_from_slice(&(len as u32).to_be_bytes());
    header[12..].copy_from_slice(&crc.to_be_bytes());
    header
}

/// The entries of a file. A crash can leave only the last group incomplete; it is ignored.
///
/// # Errors
/// [`Malformed::BadGroup`] for damage that no crash explains.
pub fn decode(salt: u64, file: &[u8]) -> Result<Vec<Entry<'_>>, Malformed> {
    let mut entries = Vec::new();
    let mut position = 0;
    while let Some(mut rest) = group_at(salt, &file[position..]) {
        let next = position + GROUP_HEADER_BYTES + rest.len();
        while !rest.is_empty() {
            entries.push(take_entry(&mut rest).ok_or(Malformed::BadGroup { position: position as u32 })?);
        }
        position = next;
    }
    // Comparing one byte first rules out nearly all positions cheaply.
    let first_byte = salt.to_be_bytes()[0];
    let mut later = position + 1;
    while later < file.len() {
        if file[later] == first_byte && group_at(salt, &file[later..]).is_some() {
            return Err(Malformed::BadGroup { position: position as u32 });
        }
        later += 1;
    }
    Ok(entries)
}

/// The entries of the group that `bytes` begin with, if it is complete.
fn group_at(salt: u64, bytes: &[u8]) -> Option<&[u8]> {
    let (header, rest) = bytes.split_first_chunk::<GROUP_HEADER_BYTES>()?;
    if field(header, 0) != salt.to_be_bytes() {
        return None;
    }
    let entries = rest.get(..u32::from_be_bytes(field(header, 8)) as usize)?;
    (!entries.is_empty() && *header == group_header(salt, &[entries])).then_some(entries)
}

fn take_entry<'a>(rest: &mut &'a [u8]) -> Option<Entry<'a>> {
    let dir_len = usize::from(*rest.split_off_first()?);
    let dir = str::from_utf8(rest.split_off(..dir_len)?).ok()?;
    let numbers = rest.split_off(..16)?;
    let base_offset = i64::from_be_bytes(field(numbers, 0));
    let position = u32::from_be_bytes(field(numbers, 8));
    let bytes = rest.split_off(..u32::from_be_bytes(field(numbers, 12)) as usize)?;
    let is_partition = !dir.contains('/') && partition_dir_name::parse(dir)?.1 == DirKind::Live;
    let fits = base_offset >= 0 && u64::from(position) + bytes.len() as u64 <= i32::MAX as u64;
    (is_partition && fits).then_some(Entry { place: Place { dir, base_offset, position }, bytes })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SALT: u64 = 0x0102_0304_0506_0708;

    fn group(salt: u64, dir: &str, bytes: &[u8]) -> Vec<u8> {
        let mut entries = Vec::new();
        begin_entry(&mut entries, Place { dir, base_offset: 7, position: 258 }, bytes.len());
        entries.extend_from_slice(bytes);
        [&group_header(salt, &[&entries])[..], &entries].concat()
    }

    fn contents(file: &[u8]) -> Result<Vec<&[u8]>, Malformed> {
        Ok(decode(SALT, file)?.iter().map(|entry| entry.bytes).collect())
    }

    /// Later releases must read these bytes.
    #[test]
    fn the_layout_is_fixed() {
        let entry = b"\x03t-0\0\0\0\0\0\0\0\x07\0\0\x01\x02\0\0\0\x02ab";
        let header = [
            &b"\x01\x02\x03\x04\x05\x06\x07\x08\0\0\0\x16"[..],
            &klamm_records::crc::crc32c(entry).to_be_bytes(),
        ]
        .concat();
        let file = [&header[..], entry].concat();
        assert_eq!(group(SALT, "t-0", b"ab"), file);
        let place = Place { dir: "t-0", base_offset: 7, position: 258 };
        assert_eq!(decode(SALT, &file), Ok(vec![Entry { place, bytes: b"ab" }]));
        assert_eq!(salt_of("0102030405060708.wal"), Some(SALT));
        assert_eq!([salt_of("0102030405060708.log"), salt_of("+102030405060708.wal")], [None, None]);
    }

    #[test]
    fn a_file_ends_at_an_incomplete_group_or_at_groups_of_its_earlier_name() {
        let (first, second) = (group(SALT, "t-0", b"a"), group(SALT, "t-0", b"b"));
        for kept in 0..second.len() {
            for rest in [Vec::new(), vec![0; 100], group(SALT + 1, "t-0", b"old")] {
                let file = [&first, &second[..kept], &rest].concat();
                assert_eq!(contents(&file), Ok(vec![&b"a"[..]]), "{kept} bytes");
            }
        }
    }

    #[test]
    fn damage_before_the_last_group_is_refused() {
        let first = group(SALT, "t-0", b"a");
        for at in 0..first.len() {
            let mut file = [first.clone(), group(SALT, "t-0", b"b")].concat();
            file[at] ^= 1;
            assert_eq!(contents(&file), Err(Malformed::BadGroup { position: 0 }), "byte {at}");
        }
    }

    #[test]
    fn entries_name_only_directories_of_partitions() {
        for dir in ["", "..", "../t-0", "/t-0", "t", "t-0.0123-delete"] {
            assert!(contents(&group(SALT, dir, b"a")).is_err(), "{dir}");
        }
    }
}
