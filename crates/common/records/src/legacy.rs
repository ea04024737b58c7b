//! Messages of magic 0 and 1, from segments written before Kafka 0.11 (Kafka: `LegacyRecord`, `AbstractLegacyRecordBatch`).
//! Read-only.
//!
//! Layout: offset int64, size int32, CRC-32 uint32 over the rest, magic int8, attributes int8,
//! timestamp int64 (magic 1 only), key, value (int32 length, -1 null). The value of a compressed message is a
//! compressed set of messages; its offset is that of the last one.

use crate::fault::BatchFault;
use crate::prefix::BatchPrefix;
use crate::{
    Attributes, BatchHeader, CompressionType, NO_PARTITION_LEADER_EPOCH, NO_PRODUCER_EPOCH, NO_PRODUCER_ID,
    NO_SEQUENCE, NO_TIMESTAMP, TimestampType,
};

const CRC: usize = 12;
const MAGIC: usize = 16;
pub(crate) const ATTRIBUTES: usize = 17;
pub(crate) const TIMESTAMP: usize = 18;

/// One message, which may contain a compressed set of messages.
#[derive(Clone, Copy, Debug)]
pub struct LegacyBatch<'a> {
    bytes: &'a [u8],
    prefix: BatchPrefix,
}

impl<'a> LegacyBatch<'a> {
    /// # Errors
    /// As [`BatchPrefix::parse`]; [`BatchFault::Truncated`] when the message is incomplete;
    /// [`BatchFault::BadMagic`] for magic 2.
    pub fn parse(bytes: &'a [u8]) -> Result<LegacyBatch<'a>, BatchFault> {
        let prefix = BatchPrefix::parse(bytes)?;
        if prefix.magic > 1 {
            return Err(BatchFault::BadMagic { magic: prefix.magic });
        }
        match bytes.get(..prefix.size_in_bytes) {
            Some(bytes) => Ok(LegacyBatch { bytes, prefix }),
            None => Err(BatchFault::Truncated { needed: prefix.size_in_bytes, available: bytes.len() }),
        }
    }

    pub fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    pub fn magic(&self) -> i8 {
        self.bytes[MAGIC] as i8
    }

    /// The offset of the message, or of the last message inside.
    pub fn offset(&self) -> i64 {
        self.prefix.offset
    }

    pub fn codec(&self) -> Option<CompressionType> {
        CompressionType::from_id(self.bytes[ATTRIBUTES] & 0x07)
    }

    pub fn timestamp_type(&self) -> TimestampType {
        Attributes(i16::from(self.bytes[ATTRIBUTES])).timestamp_type()
    }

    /// The timestamp in ms (of a compressed message: the largest inside); [`NO_TIMESTAMP`] at magic 0.
    pub fn timestamp(&self) -> i64 {
        if self.magic() == 0 {
            return NO_TIMESTAMP;
        }
        i64::from_be_bytes(std::array::from_fn(|i| self.bytes[TIMESTAMP + i]))
    }

    pub(crate) fn header(&self) -> BatchHeader {
        BatchHeader {
            base_offset: self.offset(),
            length: (self.bytes.len() - BatchHeader::LOG_OVERHEAD) as i32,
            partition_leader_epoch: NO_PARTITION_LEADER_EPOCH,
            magic: self.magic(),
            crc: self.stored_crc(),
            attributes: Attributes(i16::from(self.bytes[ATTRIBUTES])),
            last_offset_delta: 0,
            base_timestamp: self.timestamp(),
            max_timestamp: self.timestamp(),
            producer_id: NO_PRODUCER_ID,
            producer_epoch: NO_PRODUCER_EPOCH,
            base_sequence: NO_SEQUENCE,
            record_count: 1,
        }
    }

    fn stored_crc(&self) -> u32 {
        u32::from_be_bytes(std::array::from_fn(|i| self.bytes[CRC + i]))
    }

    /// # Errors
    /// [`BatchFault::BadCrc`].
    pub fn check_crc(&self) -> Result<(), BatchFault> {
        let stored = self.stored_crc();
        let computed = crate::crc::crc32(&self.bytes[MAGIC..]);
        if computed == stored { Ok(()) } else { Err(BatchFault::BadCrc { stored, computed }) }
    }
}
