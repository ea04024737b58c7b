//! The request that reads one part of a segment, and the checks of its response.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use klamm_log::format::{
    leader_epoch_checkpoint, offset_index, producer_snapshot, time_index, transaction_index,
};
use klamm_records::crc::crc32c;
use klamm_settings::remote::LayoutSettings;

use super::manifest::{IndexKind, Manifest, ManifestFault};
use super::{INDEXES, LOG, Layout, MANIFEST, chunks};
use crate::segment::{RemotePartition, RemoteSegment};
use crate::store::{StoreFault, StoreFaultKind, StoreRequest};

/// What is read of a segment at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    Manifest,
    Index(IndexKind),
    /// A block of its batches, by number; see [`Manifest::block_bytes`].
    Block(u32),
}

/// A part that has passed its checks.
#[derive(Clone, Debug)]
pub enum Loaded {
    Manifest(Arc<Manifest>),
    Bytes(Bytes),
}

impl Loaded {
    /// Bytes of memory that depend on the segment.
    pub(crate) fn size(&self) -> usize {
        match self {
            Loaded::Bytes(bytes) => bytes.len(),
            Loaded::Manifest(manifest) => manifest.chunk_ends.as_deref().map_or(0, size_of_val),
        }
    }
}

/// A read of one part.
#[derive(Clone, Debug)]
pub struct Load {
    key: String,
    location: String,
    range: Option<Range<u64>>,
    part: Part,
    /// Size of the result, if it is known.
    pub len: Option<usize>,
    /// If so, [`Load::decode`] takes too long for a thread that others wait for.
    pub is_compressed: bool,
    /// A larger result is refused, because the cache would evict it before it is used.
    pub(crate) size_max: usize,
    checksum: Option<u32>,
    segment_start: i64,
    segment_size: u32,
}

impl Layout {
    /// The manifest of a layout that stores none.
    pub fn implied_manifest(&self, segment: &RemoteSegment) -> Option<Arc<Manifest>> {
        if self.settings != LayoutSettings::LocalTieredStorage {
            return None;
        }
        Some(Arc::new(Manifest { size: segment.size, ..Manifest::default() }))
    }

    pub fn manifest_load(&self, partition: &RemotePartition, segment: &RemoteSegment) -> Load {
        self.whole(self.key(partition, segment, MANIFEST), Part::Manifest, segment)
    }

    /// `None` for an index that is empty or does not exist.
    pub fn index_load(
        &self,
        (partition, segment): (&RemotePartition, &RemoteSegment),
        manifest: &Manifest,
        kind: IndexKind,
    ) -> Option<Load> {
        let whole = |suffix| self.whole(self.key(partition, segment, suffix), Part::Index(kind), segment);
        if self.settings == LayoutSettings::LocalTieredStorage {
            let is_absent = kind == IndexKind::Transactions && segment.has_no_aborts;
            return if is_absent { None } else { Some(whole(kind.suffix())) };
        }
        let range = manifest.indexes[kind as usize].clone();
        if range.is_empty() {
            return None;
        }
        let len = Some((range.end - range.start) as usize);
        let checksum = manifest.checksums.map(|all| all[kind as usize]);
        Some(Load { range: Some(range), len, checksum, ..whole(INDEXES) })
    }

    pub fn block_load(
        &self,
        partition: &RemotePartition,
        segment: &RemoteSegment,
        manifest: &Manifest,
        number: u32,
    ) -> Load {
        let (original, stored) = manifest.block(number);
        Load {
            range: Some(stored),
            len: Some((original.end - original.start) as usize),
            is_compressed: manifest.chunk_ends.is_some(),
            ..self.whole(self.key(partition, segment, LOG), Part::Block(number), segment)
        }
    }

    /// A load of a whole object.
    fn whole(&self, key: String, part: Part, segment: &RemoteSegment) -> Load {
        let location = format!("{}{key}", self.root);
        Load {
            key,
            location,
            range: None,
            part,
            len: None,
            is_compressed: false,
            size_max: usize::MAX,
            checksum: None,
            segment_start: segment.start,
            segment_size: segment.size,
        }
    }
}

impl Load {
    pub fn request(&self) -> StoreRequest {
        StoreRequest::Get { key: self.key.clone(), range: self.range.clone() }
    }

    /// Decodes the response. Batches are checked when they are read.
    ///
    /// # Errors
    /// [`StoreFaultKind::Damaged`]; [`StoreFaultKind::Refused`] if the part is encrypted, or too large for
    /// the cache.
    pub fn decode(&self, bytes: Bytes) -> Result<Loaded, StoreFault> {
        let loaded = self.check(bytes)?;
        if loaded.size() > self.size_max {
            return Err(too_large(&self.location, loaded.size()));
        }
        Ok(loaded)
    }

    fn check(&self, bytes: Bytes) -> Result<Loaded, StoreFault> {
        if self.range.as_ref().is_some_and(|range| range.end - range.start != bytes.len() as u64) {
            return Err(damaged(&self.location, "is shorter than it was written"));
        }
        match self.part {
            Part::Manifest => self.decode_manifest(&bytes),
            Part::Index(kind) => match self.check_index(kind, bytes) {
                Some(bytes) => Ok(Loaded::Bytes(bytes)),
                None => Err(damaged(&self.location, &format!("has a damaged .{} file", kind.suffix()))),
            },
            Part::Block(_) if !self.is_compressed => Ok(Loaded::Bytes(bytes)),
            Part::Block(_) => match chunks::decompress(&bytes, self.len.unwrap_or(0)) {
                Some(bytes) => Ok(Loaded::Bytes(bytes.into())),
                None => Err(damaged(&self.location, "has a chunk that cannot be decompressed")),
            },
        }
    }

    fn decode_manifest(&self, bytes: &[u8]) -> Result<Loaded, StoreFault> {
        match Manifest::parse(bytes) {
            Ok(manifest) if manifest.size == self.segment_size => Ok(Loaded::Manifest(Arc::new(manifest))),
            Ok(_) | Err(ManifestFault::Malformed) => Err(damaged(&self.location, "is not the manifest of this segment")),
            Err(ManifestFault::Encrypted) => Err(StoreFault {
                kind: StoreFaultKind::Refused,
                location: self.location.clone(),
                cause: "the segment is encrypted, which Klamm does not support; let a broker of Kafka lead the partition".to_owned(),
            }),
        }
    }

    /// The index without the zeros that Kafka preallocates; `None` if it is damaged.
    fn check_index(&self, kind: IndexKind, bytes: Bytes) -> Option<Bytes> {
        if self.checksum.is_some_and(|checksum| checksum != crc32c(&bytes)) {
            return None;
        }
        let is_valid = match kind {
            IndexKind::Offset => return without_zeros(bytes, offset_index::ENTRY_BYTES),
            IndexKind::Time => return without_zeros(bytes, time_index::ENTRY_BYTES),
            IndexKind::Producers => producer_snapshot::decode(&bytes).is_ok(),
            IndexKind::Epochs => leader_epoch_checkpoint::decode(&bytes).is_ok(),
            IndexKind::Transactions => {
                bytes.len().is_multiple_of(transaction_index::ENTRY_BYTES)
                    && transaction_index::decode(&bytes, self.segment_start).is_ok()
            }
        };
        if is_valid { Some(bytes) } else { None }
    }
}

/// Cuts off the entries of zeros at the end of an index. `None` unless it has whole entries in ascending
/// order.
fn without_zeros(bytes: Bytes, entry_bytes: usize) -> Option<Bytes> {
    if !bytes.len().is_multiple_of(entry_bytes) {
        return None;
    }
    let last_nonzero = bytes.iter().rposition(|byte| *byte != 0);
    let used = last_nonzero.map_or(0, |last| (last + 1).next_multiple_of(entry_bytes));
    // Big-endian bytes have the same order as their numbers, so the entries need not be decoded.
    let is_ascending = bytes.get(..used)?.chunks_exact(entry_bytes).is_sorted();
    if is_ascending { Some(bytes.slice(..used)) } else { None }
}

/// The fault of a read that needs more bytes at the same time than the cache can keep.
pub(crate) fn too_large(location: &str, bytes: usize) -> StoreFault {
    let mebibytes = bytes.div_ceil(1 << 20);
    let cause = format!(
        "a read needs {mebibytes} MiB of chunks and indexes at the same time; set klamm.remote.cache.bytes to at least {}",
        (4 * mebibytes as u64) << 20
    );
    StoreFault { kind: StoreFaultKind::Refused, location: location.to_owned(), cause }
}

/// The fault of an object with wrong content.
pub(crate) fn damaged(location: &str, what: &str) -> StoreFault {
    let cause = format!("the object {what}; restore it from a backup or an earlier version");
    StoreFault { kind: StoreFaultKind::Damaged, location: location.to_owned(), cause }
}
