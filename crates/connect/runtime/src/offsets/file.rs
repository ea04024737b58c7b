//! The file of a standalone worker: a `HashMap<byte[], byte[]>` in Java's serialization (Kafka: `FileOffsetBackingStore`).

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use bytes::Bytes;

/// The stream's header and the class of the map with its fields, up to the value of `loadFactor`.
const HEAD: &[u8] =
    b"\xac\xed\x00\x05sr\x00\x11java.util.HashMap\x05\x07\xda\xc1\xc3\x16\x60\xd1\x03\x00\x02\
                      F\x00\x0aloadFactorI\x00\x09thresholdxp";
/// Eight bytes follow: the number of buckets, and that of entries.
const SIZES: &[u8] = b"w\x08";
/// An array with the description of its class.
const FIRST_ARRAY: &[u8] = b"ur\x00\x02[B\xac\xf3\x17\xf8\x06\x08\x54\xe0\x02\x00\x00xp";
/// An array that refers to this description.
const LATER_ARRAY: &[u8] = b"uq\x00\x7e\x00\x02";
const NULL: &[u8] = b"p";
const END: &[u8] = b"x";
const LOAD_FACTOR: f32 = 0.75;

/// A missing or empty file has no entries.
pub fn load(path: &Path) -> io::Result<Vec<(Bytes, Bytes)>> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read?,
    };
    if bytes.is_empty() {
        return Ok(Vec::new());
    }
    let damaged = "it is damaged, or not a file of offsets; check offset.storage.file.filename, or restore \
                   the file. Without it, all sources start as new ones, and repeat or skip records";
    decode(&bytes).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, damaged))
}

/// After a crash, the file has either its old or its new content.
pub fn save(path: &Path, entries: &[(Bytes, Bytes)]) -> io::Result<()> {
    let temporary = path.with_added_extension("tmp");
    let mut file = File::create(&temporary)?;
    file.write_all(&encode(entries))?;
    file.sync_all()?;
    fs::rename(&temporary, path)?;
    // The new name is durable only when the folder is synced.
    let folder = match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    File::open(folder)?.sync_all()
}

pub fn encode(entries: &[(Bytes, Bytes)]) -> Vec<u8> {
    let number = |count: usize| u32::try_from(count).unwrap_or(u32::MAX).to_be_bytes();
    // A `HashMap` has at least 16 buckets, and grows when its entries exceed three quarters of that number.
    let buckets = (entries.len() * 4).div_ceil(3).next_power_of_two().max(16);
    let threshold = buckets / 4 * 3;
    let sizes = [number(buckets), number(entries.len())].concat();
    let mut bytes = [HEAD, &LOAD_FACTOR.to_be_bytes(), &number(threshold), SIZES, &sizes].concat();
    for (index, array) in entries.iter().flat_map(|(key, value)| [key, value]).enumerate() {
        bytes.extend_from_slice(if index == 0 { FIRST_ARRAY } else { LATER_ARRAY });
        bytes.extend_from_slice(&number(array.len()));
        bytes.extend_from_slice(array);
    }
    bytes.extend_from_slice(END);
    bytes
}

/// Leaves out the entries with null, which Java keeps for removed offsets.
pub fn decode(bytes: &[u8]) -> Option<Vec<(Bytes, Bytes)>> {
    let mut rest = bytes.strip_prefix(HEAD)?;
    // The load factor and the threshold do not matter.
    rest = rest.get(8..)?;
    rest = rest.strip_prefix(SIZES)?;
    // Nor does the number of buckets.
    rest = rest.get(4..)?;
    let count = read_number(&mut rest)?;
    let mut entries = Vec::new();
    for _ in 0..count {
        let key = read_array(&mut rest)?;
        let value = read_array(&mut rest)?;
        if let (Some(key), Some(value)) = (key, value) {
            entries.push((key, value));
        }
    }
    if rest == END { Some(entries) } else { None }
}

fn read_number(rest: &mut &[u8]) -> Option<usize> {
    let (bytes, after) = rest.split_first_chunk()?;
    *rest = after;
    usize::try_from(u32::from_be_bytes(*bytes)).ok()
}

/// `Some(None)` is Java's null, and `None` means that the file is damaged.
fn read_array(rest: &mut &[u8]) -> Option<Option<Bytes>> {
    if let Some(after) = rest.strip_prefix(NULL) {
        *rest = after;
        return Some(None);
    }
    *rest = rest.strip_prefix(FIRST_ARRAY).or_else(|| rest.strip_prefix(LATER_ARRAY))?;
    let length = read_number(rest)?;
    let content = rest.split_off(..length)?;
    Some(Some(Bytes::copy_from_slice(content)))
}
