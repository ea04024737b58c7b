//! Batches of a segment or snapshot, valid or not (Kafka: `FileRecords`, `FileLogInputStream`).

use std::borrow::Cow;

use klamm_base::ErrorCode;
use klamm_log::disk::Disk;
use klamm_records::header::position;
use klamm_records::{BatchHeader, BatchPrefix};
use klamm_tool_base::exception::{Exception, KAFKA};

use super::path::FilePath;
use super::source::Source;

/// Bytes before those that the length field counts.
const LOG_OVERHEAD: i64 = BatchHeader::LOG_OVERHEAD as i64;
/// Number of bytes that contain the length of a batch of any format.
const PREFIX_BYTES: usize = BatchPrefix::SIZE;
/// Smallest value of the length field.
const LENGTH_MIN: i32 = 14;
const NEWEST_MAGIC: i8 = 2;

/// An open segment.
pub struct Segment {
    source: Source,
    path: String,
}

/// The start of a batch.
#[derive(Clone, Copy, Debug)]
pub struct Head {
    pub position: i64,
    /// Bytes of the whole batch.
    pub size: i64,
    pub magic: i8,
    /// The first offset; of magic 0 and 1 the last.
    pub offset: i64,
    /// `None` for magic 0 and 1.
    pub header: Option<BatchHeader>,
}

impl Head {
    pub fn last_offset(&self) -> i64 {
        self.header.map_or(self.offset, |header| header.last_offset())
    }
}

impl Segment {
    /// # Errors
    /// The file cannot be opened, or is too large for a segment.
    pub fn open(disk: &dyn Disk, path: &FilePath) -> Result<Segment, Exception> {
        let source = Source::open(disk, path)?;
        let path = path.as_str().to_owned();
        let len = source.len();
        if len > i32::MAX as u64 {
            let large =
                format!("The size of segment {path} ({len}) is larger than the maximum allowed segment size");
            return Err(Exception::new(KAFKA, format!("{large} of {}", i32::MAX)));
        }
        Ok(Segment { source, path })
    }

    pub fn len(&self) -> i64 {
        self.source.len().cast_signed()
    }

    /// Where a part of at most `size` bytes from `position` on ends.
    ///
    /// # Errors
    /// The position is behind the end, or a number is negative.
    pub fn slice_end(&self, position: i32, size: i32) -> Result<i64, Exception> {
        let len = self.len();
        let all = format!("FileRecords(size={len}, file={}, start=0, end={})", self.path, i32::MAX);
        let refused = if position < 0 {
            format!("Invalid position: {position} in read from {all}")
        } else if i64::from(position) > len {
            format!("Slice from position {position} exceeds end position of {all}")
        } else if size < 0 {
            format!("Invalid size: {size} in read from {all}")
        } else {
            return Ok(len.min(i64::from(position) + i64::from(size)));
        };
        Err(Exception::illegal_argument(refused))
    }

    /// The batch at `position`; `None` when it does not end before `end`.
    ///
    /// # Errors
    /// The bytes are no batch, or the disk fails.
    pub fn head(&mut self, position: i64, end: i64) -> Result<Option<Head>, Exception> {
        if position >= end - PREFIX_BYTES as i64 {
            return Ok(None);
        }
        let bytes = self.source.read(position.cast_unsigned(), BatchHeader::SIZE)?;
        let Some(prefix) = bytes.first_chunk::<PREFIX_BYTES>() else {
            return Err(corrupt("Unexpected EOF while attempting to read the next batch"));
        };
        let offset = i64::from_be_bytes(std::array::from_fn(|at| prefix[at]));
        let length = i32::from_be_bytes(std::array::from_fn(|at| prefix[position::LENGTH + at]));
        let magic = prefix[position::MAGIC].cast_signed();
        if length < LENGTH_MIN {
            let overhead = format!("smaller than minimum record overhead ({LENGTH_MIN})");
            let path = &self.path;
            return Err(corrupt(format!("Found record size {length} {overhead} in file {path}.")));
        }
        let size = LOG_OVERHEAD + i64::from(length);
        if position > end - size {
            return Ok(None);
        }
        let header = match bytes.first_chunk::<{ BatchHeader::SIZE }>() {
            _ if magic < NEWEST_MAGIC => None,
            Some(head) => Some(BatchHeader::read(head)),
            None => {
                let path = &self.path;
                let why = format!("Failed to load record batch at position {position} from {path}");
                return Err(Exception::new(KAFKA, why));
            }
        };
        Ok(Some(Head { position, size, magic, offset, header }))
    }

    /// All bytes of a batch. Kafka reads formats after the newest that it knows as that one.
    ///
    /// # Errors
    /// The disk fails, or the file has become shorter.
    pub fn load(&mut self, head: &Head) -> Result<Cow<'_, [u8]>, Exception> {
        let size = head.size as usize;
        let bytes = self.source.read(head.position.cast_unsigned(), size)?;
        if bytes.len() < size {
            return Err(corrupt("Unexpected EOF while attempting to read the next batch"));
        }
        if head.magic <= NEWEST_MAGIC {
            return Ok(Cow::Borrowed(bytes));
        }
        let mut bytes = bytes.to_vec();
        bytes[position::MAGIC] = NEWEST_MAGIC.cast_unsigned();
        Ok(Cow::Owned(bytes))
    }
}

/// `org.apache.kafka.common.errors.CorruptRecordException`.
pub fn corrupt(why: impl Into<String>) -> Exception {
    Exception::of_code(ErrorCode::CorruptMessage, Some(why.into()))
}
