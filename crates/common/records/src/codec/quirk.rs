//! Forms of streams that some decoders read and others refuse.
//!
//! A consumer cannot get past a batch that its decoder refuses. So a leader refuses these forms from producers. Logs may
//! have them from Kafka or from an earlier version, so everything that reads stored batches accepts them.

use std::fmt;

/// Whether a stream may have a [`Quirk`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quirks {
    Accepted,
    Refused,
}

/// Why some consumers could not read a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quirk {
    /// librdkafka reads only the first member, and skips the records of the others. Python refuses other bytes.
    GzipBytesAfterMember,
    /// zlib refuses them.
    GzipReservedFlags,
    /// librdkafka refuses a second header, and bytes that are too few for a block.
    SnappyBytesAfterBlocks,
    /// librdkafka refuses them.
    Lz4BytesAfterFrame,
    /// The C library takes a stored block without bytes for a block, and Java takes it for the end mark. Java's reader
    /// also ends at a compressed block without bytes.
    Lz4EmptyBlock,
    /// The C library refuses a block with a match close to its end.
    Lz4MatchAtEnd,
    /// The C library reads such a frame only if its buffers happen to be larger than the window.
    ZstdBeyondWindow,
}

impl fmt::Display for Quirk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Quirk::GzipBytesAfterMember => "the gzip stream has bytes after its first member",
            Quirk::GzipReservedFlags => "the gzip header has reserved flags",
            Quirk::SnappyBytesAfterBlocks => {
                "the snappy stream has a second header or bytes after its last block"
            }
            Quirk::Lz4BytesAfterFrame => "the lz4 stream has bytes after its frame",
            Quirk::Lz4EmptyBlock => "the lz4 frame has an empty block",
            Quirk::Lz4MatchAtEnd => "an lz4 block has a match too close to its end",
            Quirk::ZstdBeyondWindow => "a zstd frame needs a larger window than its header says",
        })
    }
}

impl Quirks {
    /// Fails if the stream has the quirk and must not.
    pub(super) fn check(self, quirk: Quirk, is_present: bool) -> Result<(), super::Pull> {
        if is_present && self == Quirks::Refused { Err(super::Pull::Quirk(quirk)) } else { Ok(()) }
    }
}
